#include "server/admin/routes/app_password_routes.h"

#include "server/admin/audit_entry.h"
#include "server/admin/pending.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/audit_json.h"
#include "server/admin/reports/scope_json.h"
#include "server/admin/routes/account_password.h"
#include "server/admin/routes/account_secret.h"
#include "server/auth/password_hash.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/wipe.h"
#include "storage/change/account.h"

#include <glib.h>
#include <string.h>

/* One that is added or revoked, in the arena of its ask. */
struct app {
	struct pending *pending;
	const char *said; /* for the log */
	char *name;
	char password[GENERATED_PASSWORD_LENGTH + 1]; /* that was made up; else empty */
	uint64_t number;      /* AccountRow.password after a revocation; otherwise 0 */
	uint64_t credentials; /* likewise, for request.renewed */
};

/* ---- listing ---- */

json_t *app_passwords_json(const Tm__AccountRow *row)
{
	json_t *list = json_array();

	for (size_t i = 0; i < row->n_app_passwords; i++) {
		const Tm__AppPassword *a = row->app_passwords[i];

		(void)json_array_append_new(
			list, json_pack("{s:s, s:s, s:I, s:o, s:o}", "name", a->name, "scope",
					scope_name(a->scope), "created", (json_int_t)a->created,
					"created_by", audit_person_json(a->created_by), "last_used",
					admin_json_or_null(a->last_used)));
	}
	return list;
}

static json_t *list_of(const struct pending *p, const Tm__AccountRow *row)
{
	(void)p;
	return json_pack("{s:o}", "app_passwords", app_passwords_json(row));
}

/* ---- adding and revoking ---- */

static void answer_app(struct request *r, void *data)
{
	const struct app *app = data;

	r->renewed = app->credentials;
	request_gathered(r, HTTP_OK,
			 json_pack("{s:s, s:s*}", "name", app->name, "password",
				   app->password[0] == '\0' ? NULL : app->password));
}

/* A revocation ends all sessions. The owner's console session continues with the new credentials,
 * unless another change has followed. */
static void on_row_after_revocation(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct app *app = data;

	(void)a;
	if (f->account != NULL && f->account->password == app->number)
		app->credentials = account_credentials(f->account);
	pending_resume(app->pending, answer_app, app);
}

static void on_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct app *app = data;
	struct pending *p = app->pending;

	if (r->outcome == TM__OUTCOME__DONE)
		log_info(app->said, LOG_STR("account", p->name), LOG_STR("name", app->name));
	if (r->outcome == TM__OUTCOME__DONE && app->number != 0 && p->self != NULL) {
		(void)ask_read(a, p->key, TM__READ__WHAT_ACCOUNT_ROW);
		ask_send_read(a, on_row_after_revocation, app);
	} else if (r->outcome == TM__OUTCOME__DONE) {
		pending_resume(p, answer_app, app);
	} else if (r->outcome == TM__OUTCOME__NAME_EXISTS) {
		pending_error(p, HTTP_CONFLICT,
			      "an application password with this name already exists");
	} else if (r->outcome == TM__OUTCOME__NO_MAILBOX) {
		pending_error(p, HTTP_NOT_FOUND, "no such application password");
	} else if (r->outcome == TM__OUTCOME__LIMIT) {
		pending_error(p, HTTP_CONFLICT,
			      "the account has too many application passwords, or too many with "
			      "hashes imported from another server");
	} else {
		pending_op_failed(p, r);
	}
}

static struct app *app_of(struct pending *p, const char *name, const char *said)
{
	struct app *app = arena_zalloc(ask_arena(p->ask), sizeof(*app));

	app->pending = p;
	app->said = said;
	app->name = arena_strdup(ask_arena(p->ask), span_str(name));
	return app;
}

/* The op, but for what happens to the password. */
static Tm__ChangeAccount *change_of(const struct app *app)
{
	struct pending *p = app->pending;
	Tm__Op *op = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT);
	Tm__ChangeAccount *c = op->change_account;

	op->asker = p->self;
	c->app_password = arena_alloc(ask_arena(p->ask), sizeof(*c->app_password));
	tm__app_password__init(c->app_password);
	c->app_password->name = app->name;
	/* An older leader would take it for a change of the password, to none. */
	ask_needs(p->ask, FEATURE_LOGINS);
	return c;
}

/* Of what another server has, or of one that is made up. The password itself is not kept. */
static char *hash_of(struct app *app, const char *given)
{
	struct buf password = { 0 }, hash = { 0 };

	if (given == NULL) {
		account_password_generate(app->password, GENERATED_PASSWORD_LENGTH);
		password_hash_make(span_str(app->password), &hash);
	} else if (password_hash_is_plain(span_str(given), &password)) {
		password_hash_make(buf_span(&password), &hash);
	} else {
		buf_puts(&hash, given);
	}
	char *copy = arena_strdup(ask_arena(app->pending->ask), buf_span(&hash));
	buf_wipe(&password);
	buf_free(&hash);
	return copy;
}

static void add(struct pending *p, struct request *r, const char *name, const char *hash,
		Tm__LoginScope scope)
{
	struct app *app = app_of(p, name, "application password added");
	Tm__ChangeAccount *change = change_of(app);

	change->audit = audit_entry_take(r, ask_arena(p->ask));
	change->app_password->hash = hash_of(app, hash);
	if (hash != NULL)
		ask_needs(p->ask, password_hash_feature(span_str(hash)));
	change->app_password->scope = scope;
	if (scope != TM__LOGIN_SCOPE__SCOPE_ALL)
		ask_needs(p->ask, FEATURE_LOGIN_SCOPES);
	ask_send_op(p->ask, on_changed, app);
}

/* People see it in a list, and type it. */
static bool is_app_name(const char *name)
{
	size_t n = name == NULL ? 0 : strlen(name);

	for (const char *p = name; n > 0 && *p != '\0'; p++)
		if ((unsigned char)*p < ' ' || *p == '/' || *p == 0x7f)
			return false;
	return n > 0 && n <= ACCOUNT_NAME_MAX_BYTES && g_utf8_validate(name, -1, NULL);
}

void app_password_delete(struct account_routes *a, struct request *r)
{
	if (!is_app_name(r->item)) {
		request_not_allowed(r, "DELETE");
		return;
	}
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	struct app *app = app_of(p, r->item, "application password revoked");
	app->number = account_password_number();
	change_of(app)->password = app->number;
	ask_send_op(p->ask, on_changed, app);
}

/* ---- what is asked ---- */

/* {"name":"phone"}, perhaps with a "scope", or the "hash" that it had on another server. */
void app_password_post(struct account_routes *a, struct request *r)
{
	json_t *j = request_body(r);
	const char *name = json_string_value(json_object_get(j, "name"));
	const struct account_secret s = { .hash = account_secret_hash(j) };
	Tm__LoginScope scope = TM__LOGIN_SCOPE__SCOPE_ALL;
	size_t known = (s.hash == NULL ? 1u : 2u) +
		       (scope_json_take(json_object_get(j, "scope"), &scope) ? 1u : 0u);
	struct pending *p;

	if (json_object_size(j) != known || !is_app_name(name))
		request_error(
			r, HTTP_BAD_REQUEST,
			"invalid request body: send {\"name\":\"phone\"} with no slash in the "
			"name; add \"hash\" to import a password hash from another server, or "
			"\"scope\":\"" LOGIN_SCOPES "\"");
	else if (s.hash != NULL && account_secret_fault(&s) != NULL)
		request_error(r, HTTP_BAD_REQUEST, account_secret_fault(&s));
	else if ((p = pending_about(a, r, r->name)) != NULL)
		add(p, r, name, s.hash, scope);
	json_decref(j);
}

void app_password_list(struct account_routes *a, struct request *r)
{
	pending_tell_account(pending_about(a, r, r->name), list_of);
}
