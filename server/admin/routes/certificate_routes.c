#include "server/admin/routes/certificate_routes.h"

#include "server/admin/routes/key_request.h"
#include "server/keys/host_owner.h"
#include "server/keys/key_material.h"
#include "storage/change/domain_rows.h"

/* Every node holds every certificate, and Postfix's table has a copy for each name. The operator
 * has no limits. */
enum { CUSTOMER_MAX_CERTIFICATES = 20, CUSTOMER_MAX_NAMES = 20 };

static json_t *certificate_json(const Tm__CertificateRow *c)
{
	json_t *names = json_array();

	for (size_t i = 0; i < c->n_names; i++)
		(void)json_array_append_new(names, json_string(c->names[i]));
	return json_pack("{s:s, s:o, s:I, s:I}", "name", c->names[0], "names", names, "expires",
			 (json_int_t)c->expires, "uploaded", (json_int_t)c->uploaded);
}

static Tm__Outcome list_certificates(struct key_request *q)
{
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;
	Tm__DirectoryPage *page;
	const Tm__DomainRow *d;
	Tm__Outcome outcome = domain_keys_find(q->keys, q->domain, q->arena, &d);

	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	json_t *list = json_array();

	query.prefix = certificate_row_key(q->arena, q->domain, "");
	do {
		outcome = directory_client_page(q->keys->client, domain_home(q->arena, q->domain),
						0, &query, q->arena, &page);
		for (size_t i = 0; i < page->n_entries; i++) {
			(void)json_array_append_new(
				list, certificate_json(page->entries[i]->row->certificate));
			query.after = page->entries[i]->key;
		}
	} while (page->more);
	if (outcome == TM__OUTCOME__DONE)
		return key_request_answer(q, json_pack("{s:o}", "certificates", list));
	json_decref(list);
	return outcome;
}

/* Finds an earlier upload with another type of key by its first name. A failed read costs only the
 * warning. */
static bool supersedes_other_type(struct key_request *q, const Tm__CertificateRow *c)
{
	const Tm__CertificateRow *earlier[CUSTOMER_MAX_NAMES];
	size_t count = 0;

	for (size_t i = 0; i < MIN(c->n_names, CUSTOMER_MAX_NAMES); i++) {
		Tm__DirectoryRow *row;

		if (directory_client_row(q->keys->client, domain_home(q->arena, q->domain),
					 certificate_row_key(q->arena, q->domain, c->names[i]),
					 q->arena, &row) != TM__OUTCOME__DONE)
			break;
		if (row->certificate != NULL)
			earlier[count++] = row->certificate;
	}
	return certificate_row_hides_other_type(c, earlier, count);
}

static json_t *upload_json(const Tm__CertificateRow *c, bool supersedes)
{
	json_t *answer = certificate_json(c), *warnings = json_array();
	const char *doubt = certificate_row_doubt(c);

	if (doubt != NULL)
		(void)json_array_append_new(warnings, json_string(doubt));
	if (supersedes)
		(void)json_array_append_new(
			warnings,
			json_string("it supersedes a certificate with another type of key, "
				    "because a name cannot have both RSA and ECDSA"));
	if (json_array_size(warnings) > 0)
		(void)json_object_set(answer, "warnings", warnings);
	json_decref(warnings);
	return answer;
}

/* Stores the certificate under `name`, or deletes that if `certificate` is NULL. */
static Tm__Outcome change_certificate(struct key_request *q, const char *name,
				      Tm__CertificateRow *certificate)
{
	Tm__ChangeDirectory change = TM__CHANGE_DIRECTORY__INIT;
	Tm__DirectoryRow *row = NULL;
	const Tm__DomainRow *d;
	Tm__Outcome outcome = domain_keys_find(q->keys, q->domain, q->arena, &d);

	change.key = certificate_row_key(q->arena, q->domain, name);
	if (outcome == TM__OUTCOME__DONE)
		outcome = directory_client_row(q->keys->client, domain_home(q->arena, q->domain),
					       change.key, q->arena, &row);
	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	if (certificate == NULL && row->certificate == NULL)
		return key_request_refuse(q, HTTP_NOT_FOUND, "no such certificate");
	bool supersedes = certificate != NULL && supersedes_other_type(q, certificate);

	row->certificate = certificate;
	change.expected = row->version;
	change.row = certificate == NULL ? NULL : row;
	change.certificates_max = q->pending->right == ADMIN_ALL ? 0 : CUSTOMER_MAX_CERTIFICATES;
	outcome = domain_keys_change(q->keys, d, &change, q->arena);
	if (outcome == TM__OUTCOME__TOO_MANY)
		return key_request_refuse(q, HTTP_CONFLICT,
					  "the domain has reached its limit of %d certificates",
					  CUSTOMER_MAX_CERTIFICATES);
	if (outcome == TM__OUTCOME__DONE && certificate != NULL)
		return key_request_answer(q, upload_json(certificate, supersedes));
	if (outcome == TM__OUTCOME__DONE)
		pending_no_content(q->pending);
	return outcome;
}

static Tm__Outcome upload_certificate(struct key_request *q)
{
	bool is_operator = q->pending->right == ADMIN_ALL;
	const char *chain, *key;
	Tm__CertificateRow c;

	if (json_unpack(q->body, "{s:s, s:s!}", "certificate", &chain, "key", &key) != 0)
		return key_request_refuse(q, HTTP_BAD_REQUEST,
					  "the body must be {\"certificate\": PEM, \"key\": PEM}");
	const char *mistake = certificate_row_parse(chain, key, q->arena, &c);

	if (mistake != NULL)
		return key_request_refuse(q, HTTP_BAD_REQUEST, "%s", mistake);
	if (!is_operator && c.n_names > CUSTOMER_MAX_NAMES)
		return key_request_refuse(q, HTTP_BAD_REQUEST,
					  "the certificate has more than %d names",
					  CUSTOMER_MAX_NAMES);
	for (size_t i = 0; i < c.n_names; i++) {
		Tm__Outcome outcome = host_check_owner(q->keys, q->domain, c.names[i], q->arena);

		if (outcome == TM__OUTCOME__DOMAIN_REFUSES && is_operator)
			outcome = host_check_aliases(q->keys, q->domain, c.names[i], q->arena);
		if (outcome == TM__OUTCOME__DONE && !is_operator)
			outcome = host_check_reserved(q->keys, c.names[i], q->arena);
		if (outcome == TM__OUTCOME__DOMAIN_REFUSES)
			return key_request_refuse(q, HTTP_FORBIDDEN,
						  "the certificate's name %s matches a host that "
						  "does not belong to %s",
						  c.names[i], q->domain);
		if (outcome != TM__OUTCOME__DONE)
			return outcome;
	}
	return change_certificate(q, c.names[0], &c);
}

static Tm__Outcome delete_certificate(struct key_request *q)
{
	return change_certificate(q, q->item, NULL);
}

void certificates_get(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, list_certificates);
}

void certificates_post(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, upload_certificate);
}

void certificates_delete(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, delete_certificate);
}
