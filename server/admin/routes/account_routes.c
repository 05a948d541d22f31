#include "server/admin/routes/account_routes.h"

#include "server/admin/pending.h"
#include "server/admin/restrictions.h"
#include "server/admin/routes/access_routes.h"
#include "server/admin/routes/account_list.h"
#include "server/admin/routes/account_password.h"
#include "server/admin/routes/account_secret.h"
#include "server/admin/routes/account_settings.h"
#include "server/admin/routes/account_show.h"
#include "server/admin/routes/addresses_route.h"
#include "server/admin/routes/app_password_routes.h"
#include "server/admin/routes/erase_routes.h"
#include "server/admin/routes/history_route.h"
#include "server/admin/routes/keep_route.h"
#include "server/admin/routes/names_route.h"
#include "server/admin/routes/pace_route.h"
#include "server/admin/routes/quota_routes.h"
#include "server/admin/routes/rename_routes.h"
#include "server/admin/routes/restore_route.h"
#include "server/admin/routes/role_route.h"
#include "server/admin/routes/trace_route.h"
#include "server/auth/account_name.h"
#include "server/auth/auth.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/change/account.h"

#include <glib.h>
#include <jansson.h>
#include <string.h>

static void delete_account(struct account_routes *a, struct request *r, struct span name)
{
	struct pending *p = pending_about(a, r, name);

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
		account_password_set(p, &create, s);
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
		account_password_set(p, NULL, s);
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

/* ---- groups ---- */

static void put_groups(struct account_routes *a, struct request *r, const char *method,
		       struct span name)
{
	json_t *body = request_body(r);
	Tm__AccountRow row = TM__ACCOUNT_ROW__INIT;
	struct arena arena;

	(void)method;
	arena_init(&arena);
	bool is_valid = json_object_size(body) == 1 &&
			account_groups_take(json_object_get(body, "groups"), &arena, &row);
	struct pending *p = is_valid ? pending_about(a, r, name) : NULL;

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

void account_kick(struct account_routes *a, struct request *r, const char *method, struct span name)
{
	struct pending *p = pending_about(a, r, name);

	(void)method;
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

static void allow_import(struct account_routes *a, struct request *r, const char *method,
			 struct span name)
{
	struct pending *p = pending_about(a, r, name);

	(void)method;
	if (p != NULL)
		restrictions_allow_import(p, r->user.right, import_secret);
}

/* ---- routes ---- */

static void route_account(struct account_routes *a, struct request *r, const char *method,
			  struct span name)
{
	if (request_is_get(method))
		account_show(a, r, name);
	else if (strcmp(method, "PUT") == 0)
		take_password(a, r, &name);
	else
		delete_account(a, r, name);
}

/* What there is below /accounts/NAME, but for application passwords. */
static const struct page {
	const char *path;
	const char *methods; /* no others reach run() */
	void (*run)(struct account_routes *a, struct request *r, const char *method,
		    struct span name);
} pages[] = {
	{ "", "GET, HEAD, PUT, DELETE", route_account },
	{ "/access", "PUT", access_route },
	{ "/addresses", "GET, HEAD, PUT", addresses_route },
	{ "/erase", "POST", erase_route },
	{ "/groups", "PUT", put_groups },
	{ "/history", "GET, HEAD", history_route },
	{ "/import", "POST", allow_import },
	{ "/keep-deleted", "GET, HEAD, PUT", keep_route },
	{ "/kick", "POST", account_kick },
	{ "/limits", "GET, HEAD, PUT", pace_route },
	{ "/names", "GET, HEAD, PUT", names_route },
	{ "/quota", "GET, HEAD, PUT, DELETE", quota_route },
	{ "/rename", "POST", rename_route },
	{ "/restore", "POST", restore_route },
	{ "/role", "PUT", role_route },
	{ "/trace", "GET, HEAD", trace_route },
};

/* No account has a slash in its name. */
static void route_one(struct account_routes *a, struct request *r, const char *method,
		      const char *name)
{
	static const char apps[] = "/app-passwords";
	const struct page *page = &pages[0];
	const char *path = name + strcspn(name, "/");
	struct span account = span_of(name, (size_t)(path - name));

	if (!pending_resolve(a, r, &account))
		return;
	if (strncmp(path, apps, sizeof(apps) - 1) == 0) {
		path += sizeof(apps) - 1;
		if (*path == '\0' || *path == '/') {
			app_password_route(a, r, method, account, path);
			return;
		}
	}
	for (size_t i = 1; i < sizeof(pages) / sizeof(pages[0]); i++)
		if (strcmp(path, pages[i].path) == 0)
			page = &pages[i];
	if (page == &pages[0] && *path != '\0')
		request_error(r, HTTP_NOT_FOUND,
			      "no such route; note that account names cannot contain a slash");
	else if (request_method_in(page->methods, method))
		page->run(a, r, method, account);
	else
		request_not_allowed(r, page->methods);
}

bool account_route(struct account_routes *a, struct request *r, const char *method)
{
	const char *rest = request_below(r, "/accounts");

	if (rest == NULL || r->bad_path || strcmp(rest, "/") == 0)
		return false;
	if (*rest == '/')
		route_one(a, r, method, rest + 1);
	else if (strcmp(method, "POST") == 0)
		take_password(a, r, NULL);
	else if (request_is_get(method))
		account_list_route(a, r);
	else
		request_not_allowed(r, "GET, HEAD, POST");
	return true;
}
