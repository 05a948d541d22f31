#include "server/admin/routes/dkim_routes.h"

#include "server/admin/reports/dns_records.h"
#include "server/admin/routes/key_request.h"
#include "server/keys/dkim.h"
#include "server/keys/key_material.h"

static void list_dkim_key(json_t *list, const char *domain, const Tm__DkimKey *key,
			  const char *state)
{
	if (key != NULL)
		(void)json_array_append_new(
			list, json_pack("{s:s, s:s, s:I, s:o}", "selector", key->selector, "state",
					state, "created", (json_int_t)key->created, "record",
					dns_dkim_record(domain, key)));
}

static Tm__Outcome answer_dkim_keys(struct key_request *q, const Tm__DkimRow *keys)
{
	json_t *list = json_array();

	if (keys != NULL) {
		list_dkim_key(list, q->domain, keys->active, "active");
		list_dkim_key(list, q->domain, keys->next, "next");
		list_dkim_key(list, q->domain, keys->retired, "retired");
	}
	return key_request_answer(q, json_pack("{s:o}", "keys", list));
}

static Tm__Outcome answer_dkim_step(struct key_request *q, enum dkim_step step)
{
	const Tm__DkimRow *keys;
	Tm__Outcome outcome = dkim_apply(q->keys, q->domain, step, q->arena, &keys);

	if (outcome == TM__OUTCOME__DOMAIN_REFUSES)
		return key_request_refuse(q, HTTP_CONFLICT,
					  "the domain has no next key; begin a rotation first");
	return outcome == TM__OUTCOME__DONE ? answer_dkim_keys(q, keys) : outcome;
}

static Tm__Outcome import_dkim_key(struct key_request *q)
{
	const char *selector, *pem;
	const Tm__DkimRow *keys;
	Tm__DkimKey *key;

	if (json_unpack(q->body, "{s:s, s:s!}", "selector", &selector, "key", &pem) != 0)
		return key_request_refuse(q, HTTP_BAD_REQUEST,
					  "the body must be {\"selector\": NAME, \"key\": PEM}");
	const char *mistake = dkim_key_parse(q->domain, selector, pem, q->arena, &key);

	if (mistake != NULL)
		return key_request_refuse(q, HTTP_BAD_REQUEST, "%s", mistake);
	Tm__Outcome outcome = dkim_import(q->keys, q->domain, key, q->arena, &keys);

	return outcome == TM__OUTCOME__DONE ? answer_dkim_keys(q, keys) : outcome;
}

static Tm__Outcome read_dkim_keys(struct key_request *q)
{
	return answer_dkim_step(q, DKIM_READ);
}

static Tm__Outcome add_next_key(struct key_request *q)
{
	return answer_dkim_step(q, DKIM_ROTATE);
}

static Tm__Outcome activate_next_key(struct key_request *q)
{
	return answer_dkim_step(q, DKIM_ACTIVATE);
}

void dkim_get(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, read_dkim_keys);
}

void dkim_rotate(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->generator, add_next_key);
}

void dkim_activate(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, activate_next_key);
}

void dkim_upload(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->generator, import_dkim_key);
}
