#include "server/admin/routes/account_routes.h"

#include "server/admin/pending.h"
#include "server/admin/restrictions.h"
#include "server/admin/routes/account_password.h"
#include "server/admin/routes/account_secret.h"
#include "server/admin/routes/account_settings.h"
#include "server/auth/account_name.h"
#include "server/auth/auth.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/change/account.h"

#include <glib.h>
#include <jansson.h>
#include <string.h>

void account_delete(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL)
		restrictions_delete_account(p, r->user.right);
}

/* ---- passwords ---- */

/* Returns false after answering the request if the resolved name is in use in a less obvious
 * way. */
static bool check_new_name(struct request *r)
{
	if (r->is_alias)
		request_error(r, HTTP_CONFLICT, "an alias already has this name");
	else if (r->account_name != NULL && strcmp(r->account_name, r->account) != 0)
		request_error(r, HTTP_CONFLICT,
			      "this is a former name of a renamed account; release it first");
	return r->status == 0;
}

static void create_account(struct account_routes *a, struct request *r,
			   const struct account_secret *s, const json_t *body)
{
	Tm__CreateAccount create = TM__CREATE_ACCOUNT__INIT;
	struct arena arena;
	struct buf normal = { 0 };
	const char *fault = account_name_normalise(span_str(s->name), &normal) == OK
				    ? account_name_fault(buf_span(&normal))
				    : "invalid account name";
	struct span name = buf_span(&normal);
	struct pending *p = NULL;

	arena_init(&arena);
	if (fault != NULL)
		request_error(r, HTTP_BAD_REQUEST, fault);
	else if (!admin_user_has(&r->user, name))
		request_error(r, HTTP_FORBIDDEN,
			      "this token is restricted to the accounts of a different domain");
	else if (account_settings_take(r, body, &arena, &create) && pending_resolve(a, r, &name) &&
		 check_new_name(r))
		p = pending_about(a, r, name);
	if (p != NULL)
		account_password_set(p, r, &create, s);
	arena_free(&arena);
	buf_free(&normal);
}

static void change_password(struct account_routes *a, struct request *r, struct span name,
			    const struct account_secret *s)
{
	if (r->own_key != NULL && g_strcmp0(r->own_key, r->account_key) == 0) {
		request_error(r, HTTP_FORBIDDEN,
			      "to change your own password, you must give the old one");
		return;
	}
	struct pending *p = pending_about(a, r, name);

	if (p != NULL)
		account_password_set(p, r, NULL, s);
}

/* `name`: of an account that there is; NULL: it is made, and named in the body. */
static void take_password(struct account_routes *a, struct request *r, const struct span *name)
{
	json_t *root = NULL;
	struct account_secret s;

	if (!account_secret_take(r, name == NULL, &root, &s)) {
		request_error(
			r, HTTP_BAD_REQUEST,
			name == NULL
				? "invalid request body: send {\"name\":..,\"password\":..}, or "
				  "\"hash\" instead of \"password\""
				: "invalid request body: send {\"password\":..} or {\"hash\":..}");
	} else if (account_secret_check(r, a->auth, &s)) {
		if (name == NULL)
			create_account(a, r, &s, root);
		else
			change_password(a, r, *name, &s);
	}
	json_decref(root);
}

void account_post(struct account_routes *a, struct request *r)
{
	take_password(a, r, NULL);
}

void account_put(struct account_routes *a, struct request *r)
{
	take_password(a, r, &r->name);
}

/* ---- groups ---- */

void account_put_groups(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	Tm__AccountRow row = TM__ACCOUNT_ROW__INIT;
	struct arena arena;

	arena_init(&arena);
	bool is_valid = json_object_size(body) == 1 &&
			account_groups_take(json_object_get(body, "groups"), &arena, &row);
	struct pending *p = is_valid ? pending_about(a, r, r->name) : NULL;

	if (!is_valid)
		request_error(r, HTTP_BAD_REQUEST, "send {\"groups\":[\"NAME\",..]}");
	if (p != NULL) {
		const Tm__AccountRow *copy = arena_copy_message(ask_arena(p->ask), &row.base);
		Tm__ChangeAccount *c =
			ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT)->change_account;

		c->set_groups = true;
		c->n_groups = copy->n_groups;
		c->groups = copy->groups;
		p->change = "groups of an account changed";
		ask_send_op(p->ask, pending_changed, p);
	}
	arena_free(&arena);
	json_decref(body);
}

/* ---- sessions, imports ---- */

void account_kick(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	Tm__Op *op = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT);
	Tm__ChangeAccount *c = op->change_account;

	op->asker = p->self;
	c->sign_out = true;
	c->password = account_password_number();
	ask_needs(p->ask, FEATURE_LOGINS); /* else it would have no password */
	p->change = "sessions of an account ended";
	ask_send_op(p->ask, pending_changed, p);
}

/* With what ops/import logs in. */
static json_t *import_secret(const struct pending *p, const Tm__AccountRow *row)
{
	struct buf secret = { 0 };

	auth_allow_import(p->accounts->auth, span_str(p->given), (account_id){ row->id },
			  account_credentials(row), &secret);
	log_info("import allowed", LOG_STR("account", p->name));
	json_t *j = json_pack("{s:s%}", "secret", secret.at, secret.bytes);
	buf_free(&secret);
	return j;
}

void account_allow_import(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL)
		restrictions_allow_import(p, r->user.right, import_secret);
}
