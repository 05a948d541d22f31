#include "server/admin/routes/saved_settings.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/domain_json.h"
#include "server/admin/reports/row_json.h"
#include "server/admin/reports/scope_json.h"
#include "server/admin/routes/access_routes.h"
#include "server/admin/routes/account_settings.h"
#include "server/admin/routes/domain_change.h"
#include "server/admin/routes/keep_route.h"
#include "server/admin/routes/key_request.h"
#include "server/admin/sender_audit.h"
#include "server/auth/password_hash.h"
#include "server/directory/name_change.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/entry_name.h"
#include "storage/base/limits.h"
#include "storage/base/name_style.h"
#include "storage/change/domain_rows.h"
#include "storage/change/kept.h"
#include "storage/change/logins.h"
#include "storage/change/provider_link.h"
#include "storage/change/second_factor.h"

static const char invalid_content[] =
	"invalid request body: \"content\" must have the settings from tidemarkd --get-settings";

static void *content_of(json_t *body, const ProtobufCMessageDescriptor *type, struct arena *a)
{
	return json_object_size(body) == 1
		       ? row_from_json(type, json_object_get(body, "content"), a)
		       : NULL;
}

/* ---- accounts ---- */

/* Verifiers are checked whenever they are used. */
static bool has_valid_credentials(const Tm__AccountRow *row)
{
	for (size_t i = 0; i < row->n_app_passwords; i++)
		if (password_hash_fault(span_str(row->app_passwords[i]->hash)) != NULL ||
		    scope_name(row->app_passwords[i]->scope) == NULL)
			return false;
	for (size_t i = 0; i < row->n_revoked_app_passwords; i++)
		if (password_hash_fault(span_str(row->revoked_app_passwords[i])) != NULL)
			return false;
	return row->n_app_passwords <= APP_PASSWORDS_MAX &&
	       row->n_revoked_app_passwords <= REVOKED_APP_PASSWORDS_MAX &&
	       row->n_verifiers <= SCRAM_HASHES &&
	       (row->hash[0] == '\0' || password_hash_fault(span_str(row->hash)) == NULL) &&
	       (row->provider_link == NULL || provider_link_is_valid(row->provider_link)) &&
	       (row->second_factor == NULL || second_factor_is_valid(row->second_factor));
}

static bool is_valid_retention(uint32_t own)
{
	json_t *days = own == 0 ? json_null() : json_integer(own - 1);
	bool is_valid = keep_json_take(days, &own);

	json_decref(days);
	return is_valid;
}

/* Applies the rules of the routes that change single settings. */
static bool has_valid_settings(Tm__AccountRow *row, struct arena *a)
{
	Tm__ChangeAccount unused = TM__CHANGE_ACCOUNT__INIT;
	json_t *access =
		json_pack("{s:s?, s:o}", "blocked", row->blocked[0] == '\0' ? NULL : row->blocked,
			  "networks", admin_json_strings(row->networks, row->n_networks));
	json_t *groups = admin_json_strings(row->groups, row->n_groups);
	bool is_valid =
		access_json_take(access, a, &unused) && account_groups_take(groups, a, row) &&
		is_valid_retention(row->keep_deleted) &&
		(row->queue == NULL || (row->keep_deleted == KEEP_NO_DAYS &&
					is_valid_retention(row->queue->former_keep_deleted))) &&
		row->names <= NAME_STYLES && scope_name(row->scope) != NULL &&
		(!account_is_bound(row) || binding_is_entry_id(row->binding->entry));

	json_decref(access);
	json_decref(groups);
	return is_valid;
}

/* These annotations are lines of text, some of which end up in SMTP commands. */
static bool is_valid_server_entry(const Tm__SetMetadataEntry *e)
{
	for (size_t i = 0; i < e->value.len; i++)
		if (g_ascii_iscntrl(e->value.data[i]) && e->value.data[i] != '\n')
			return false;
	return g_utf8_validate_len((const char *)e->value.data, e->value.len, NULL) &&
	       strspn(e->name, G_CSET_a_2_z G_CSET_DIGITS "/-") == strlen(e->name) &&
	       (entry_name_is_within(e->name, ENTRY_SENDING, 1) ||
		strcmp(e->name, ENTRY_SIEVE_SENT) == 0);
}

static bool is_valid_account(const Tm__RestoreAccount *op, struct arena *a)
{
	if (op == NULL || op->row == NULL)
		return false;
	for (size_t i = 0; i < op->n_entries; i++)
		if (!is_valid_server_entry(op->entries[i]))
			return false;
	return has_valid_credentials(op->row) && has_valid_settings(op->row, a);
}

static struct span saved_addresses(const Tm__RestoreAccount *op)
{
	for (size_t i = op->n_entries; i-- > 0;)
		if (strcmp(op->entries[i]->name, ENTRY_ADDRESSES) == 0)
			return span_of(op->entries[i]->value.data, op->entries[i]->value.len);
	return span_str("");
}

/* The name sweep makes up for a failure, unless another account has been bound to the entry. */
static void on_entry_claimed(void *pending, struct ask *a, const Tm__OpResult *r)
{
	(void)r;
	name_change_end(a, TM__OUTCOME__DONE, pending_changed, pending);
}

static void on_restored_row(void *pending, struct ask *a, const Tm__ReadFrame *f)
{
	Tm__NameRow row = TM__NAME_ROW__INIT;

	if (f->account == NULL || !account_is_bound(f->account)) {
		on_entry_claimed(pending, a, NULL);
		return;
	}
	row.key = f->account->name;
	name_ask_put(a, f->account->binding->entry, &row, 0);
	ask_send_op(a, on_entry_claimed, pending);
}

static void on_account_restored(void *pending, struct ask *a, const Tm__OpResult *r)
{
	const struct pending *p = pending;

	if (r->outcome == TM__OUTCOME__DONE)
		name_read_key(a, p->key, &(struct name_query){ 0 }, on_restored_row, pending);
	else if (r->outcome == TM__OUTCOME__CHANGED)
		pending_error(pending, HTTP_CONFLICT,
			      "the account is not being restored from this backup");
	else if (r->outcome == TM__OUTCOME__LIMIT || r->outcome == TM__OUTCOME__TOO_MANY_ENTRIES)
		pending_error(pending, HTTP_BAD_REQUEST, invalid_content);
	else
		pending_changed(pending, a, r);
}

void saved_account_put(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	struct pending *p = NULL;
	struct arena arena;

	arena_init(&arena);
	const Tm__RestoreAccount *op = content_of(body, &tm__restore_account__descriptor, &arena);

	if (is_valid_account(op, &arena))
		p = pending_about(a, r, r->name);
	else
		request_error(r, HTTP_BAD_REQUEST, invalid_content);
	if (p != NULL) {
		ask_op(p->ask, p->key, TM__OP__WHAT_RESTORE_ACCOUNT)->restore_account =
			arena_copy_message(ask_arena(p->ask), &op->base);
		p->change = "settings of an account restored";
		ask_needs(p->ask, FEATURE_RESTORE_SETTINGS);
		sender_audit_send_op(p, r, saved_addresses(op), on_account_restored);
	}
	arena_wipe(&arena);
	json_decref(body);
}

/* ---- domains ---- */

/* Checks and normalizes the row's addresses. Returns the mistake, or NULL. */
static const char *check_saved_domain(char *name, Tm__DomainRow *row, struct arena *a)
{
	Tm__ChangeDomain checked = TM__CHANGE_DOMAIN__INIT;

	if (row == NULL || row->limits == NULL)
		return invalid_content;
	json_t *j = json_pack("{s:o, s:s?}", "catch_all",
			      admin_json_strings(row->catch_all, row->n_catch_all), "alias_of",
			      row->alias_of[0] == '\0' ? NULL : row->alias_of);

	checked.name = name;
	const char *fault = domain_json_take_settings(j, a, &checked);

	json_decref(j);
	row->n_catch_all = checked.n_catch_all;
	row->catch_all = checked.catch_all;
	row->alias_of = checked.alias_of;
	return fault;
}

static void send_saved_domain(struct account_routes *a, struct request *r,
			      Tm__ChangeDomain__Action action)
{
	Tm__ChangeDomain op = TM__CHANGE_DOMAIN__INIT;
	Tm__DomainLimits no_limits = TM__DOMAIN_LIMITS__INIT;
	json_t *body = request_body(r);
	struct arena arena;

	arena_init(&arena);
	op.name = r->domain;
	op.action = action;
	op.limits = &no_limits;
	op.restored = content_of(body, &tm__domain_row__descriptor, &arena);
	const char *fault = check_saved_domain(r->domain, op.restored, &arena);
	struct pending *p = fault == NULL ? pending_about_all(a, r) : NULL;

	if (fault != NULL)
		request_error(r, HTTP_BAD_REQUEST, fault);
	if (p != NULL) {
		op.alias_of = op.restored->alias_of; /* so that its target is checked */
		domain_change_start(p, &op);
	}
	arena_free(&arena);
	json_decref(body);
}

void saved_domain_post(struct account_routes *a, struct request *r)
{
	send_saved_domain(a, r, TM__CHANGE_DOMAIN__ACTION__ADD);
}

void saved_domain_put(struct account_routes *a, struct request *r)
{
	send_saved_domain(a, r, TM__CHANGE_DOMAIN__ACTION__RESTORE);
}

/* ---- DKIM keys ---- */

/* The texts end up in DNS records and in the MTA's files. Accepts NULL. */
static bool is_valid_dkim_key(const Tm__DkimKey *key, bool signs)
{
	return key == NULL ||
	       (g_regex_match_simple("^[a-z0-9-]{1,17}\\z", key->selector, 0, 0) &&
		g_regex_match_simple("^[A-Za-z0-9+/=]{1,2000}\\z", key->public_key, 0, 0) &&
		g_str_has_prefix(key->private_key, "-----BEGIN PRIVATE KEY-----\n") == signs);
}

/* Replaces a key that a request for the DNS records has generated since the restore began. */
static Tm__Outcome write_saved_dkim(struct key_request *q)
{
	Tm__DkimRow *keys = content_of(q->body, &tm__dkim_row__descriptor, q->arena);
	Tm__ChangeDirectory change = TM__CHANGE_DIRECTORY__INIT;
	const Tm__DomainRow *d;

	if (keys == NULL || keys->active == NULL || !is_valid_dkim_key(keys->active, true) ||
	    !is_valid_dkim_key(keys->next, true) || !is_valid_dkim_key(keys->retired, false))
		return key_request_refuse(q, HTTP_BAD_REQUEST, "%s", invalid_content);
	Tm__Outcome outcome = domain_keys_find(q->keys, q->domain, q->arena, &d);

	if (outcome != TM__OUTCOME__DONE)
		return outcome;
	if (!d->restoring)
		return key_request_refuse(q, HTTP_CONFLICT, "the domain is not being restored");
	change.key = dkim_row_key(q->arena, q->domain);
	outcome = directory_client_row(q->keys->client, domain_home(q->arena, q->domain),
				       change.key, q->arena, &change.row);
	change.expected = change.row->version;
	change.row->dkim = keys;
	if (outcome == TM__OUTCOME__DONE)
		outcome = domain_keys_change(q->keys, d, &change, q->arena);
	if (outcome == TM__OUTCOME__DONE)
		pending_no_content(q->pending);
	return outcome;
}

void saved_dkim_put(struct account_routes *a, struct request *r)
{
	key_request_start(a, r, r->options->keys->requests, write_saved_dkim);
}
