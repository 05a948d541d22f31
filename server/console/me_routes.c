/* me_routes.c: the routes below /me, with which users manage their own accounts. */
#include "server/admin/routes/account_password.h"
#include "server/admin/routes/account_show.h"
#include "server/admin/routes/app_password_routes.h"
#include "server/config/client_settings.h"
#include "server/console/console_private.h"

static json_t *own_account_json(const struct request *r, json_t *account)
{
	static const char *const keys[] = {
		"name",          "quota",  "folders",  "sessions",
		"more_sessions", "logins", "failures", "app_passwords"
	};
	json_t *j = json_object(), *folder;
	size_t at;

	(void)r;
	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
		(void)json_object_set(j, keys[i], json_object_get(account, keys[i]));
	json_array_foreach (json_object_get(j, "folders"), at, folder)
		(void)json_array_clear(json_object_get(folder, "shared_with"));
	return j;
}

static void show_own_account(struct account_routes *routes, struct request *r, const char *method,
			     struct span name)
{
	(void)method;
	r->refine = own_account_json;
	account_show(routes, r, name);
}

static void show_client_settings(struct account_routes *routes, struct request *r,
				 const char *method, struct span name)
{
	struct client_server servers[CLIENT_SERVERS_MAX];
	const struct visit *v = r->gate_state;
	size_t count = config_client_servers(console_config(v->console), servers);
	json_t *list = json_array();

	(void)routes;
	(void)method;
	for (size_t i = 0; i < count; i++)
		(void)json_array_append_new(
			list, json_pack("{s:s, s:s, s:i, s:s}", "protocol", servers[i].protocol,
					"host", servers[i].host, "port", (int)servers[i].port,
					"security", servers[i].security));
	request_json(r, HTTP_OK,
		     json_pack("{s:s%, s:o}", "username", name.at, name.bytes, "servers", list));
}

/* The old password is checked by a login, so that guesses are throttled and logged. The request is
 * then routed again. */
static void set_own_password(struct account_routes *routes, struct request *r, struct span name,
			     const char *old, const struct account_secret *secret)
{
	struct visit *v = r->gate_state;
	const struct console_login *l = &v->login;
	struct pending *p = NULL;

	if (!v->checks_old_password) {
		v->checks_old_password = true;
		console_log_in(routes, r, r->account_name, old);
	} else if (l->outcome != AUTH_DONE || l->by_app_password || l->by_master ||
		   l->account != v->session.account) {
		console_refuse_login(r, HTTP_FORBIDDEN, "the old password is wrong");
	} else {
		p = pending_about(routes, r, name);
	}
	if (p != NULL)
		account_password_set(p, NULL, secret);
}

static void change_own_password(struct account_routes *routes, struct request *r,
				const char *method, struct span name)
{
	const struct visit *v = r->gate_state;
	json_t *body = request_body(r);
	struct account_secret secret = { .none = false };
	const char *old = NULL;

	(void)method;
	if (v->session.by_app_password)
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "an application password cannot change the password");
	else if (!v->login.has_password)
		access_refuse(
			v->access, r, HTTP_FORBIDDEN,
			"another server checks the password of this account; change it there");
	else if (json_unpack(body, "{s:s, s:s !}", "old_password", &old, "password",
			     &secret.password) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"old_password\":..,\"password\":..}");
	else if (account_secret_check(r, routes->auth, &secret))
		set_own_password(routes, r, name, old, &secret);
	json_decref(body);
}

/* A hash would let a user choose a weak application password, or one that is costly to check. */
static void own_app_passwords(struct account_routes *routes, struct request *r, const char *method,
			      struct span name)
{
	const struct visit *v = r->gate_state;
	json_t *body = request_body(r);

	if (v->session.by_app_password && !request_is_get(method))
		access_refuse(
			v->access, r, HTTP_FORBIDDEN,
			"an application password cannot create or revoke application passwords");
	else if (json_object_get(body, "hash") != NULL)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":\"phone\"}");
	else
		app_password_route(routes, r, method, name, request_below(r, "/me/app-passwords"));
	json_decref(body);
}

static const struct me_page {
	const char *path, *methods;
	void (*run)(struct account_routes *routes, struct request *r, const char *method,
		    struct span name);
} me_pages[] = {
	{ "/me", "GET, HEAD", show_own_account },
	{ "/me/password", "PUT", change_own_password },
	{ "/me/settings", "GET, HEAD", show_client_settings },
	{ "/me/sign-out", "POST", account_kick },
	{ "/me/vacation", "GET, HEAD, PUT", me_vacation_route },
};

/* Whatever role the account has, it acts here as its owner. The login has resolved its name. */
static void act_as_owner(struct request *r)
{
	struct visit *v = r->gate_state;

	r->user.right = ADMIN_SELF;
	r->account = g_strdup(v->login.name);
	r->account_name = g_strdup(v->login.name);
	r->account_key = g_strdup(v->login.key);
	tm__asker__init(&v->self);
	v->self.account = v->session.account;
	v->self.credentials = v->session.credentials;
	r->self = &v->self;
}

void me_route(struct account_routes *routes, struct request *r, const char *method)
{
	const struct visit *v = r->gate_state;
	size_t i = 0;

	if (r->own_key == NULL) {
		access_refuse(v->access, r, HTTP_FORBIDDEN, "a token has no account of its own");
		return;
	}
	if (r->self == NULL)
		act_as_owner(r);
	while (i < G_N_ELEMENTS(me_pages) && strcmp(r->path.at, me_pages[i].path) != 0)
		i++;
	if (request_below(r, "/me/app-passwords") != NULL)
		own_app_passwords(routes, r, method, span_str(r->account));
	else if (i == G_N_ELEMENTS(me_pages))
		request_error(r, HTTP_NOT_FOUND, "not found");
	else if (!request_method_in(me_pages[i].methods, method))
		request_not_allowed(r, me_pages[i].methods);
	else
		me_pages[i].run(routes, r, method, span_str(r->account));
}
