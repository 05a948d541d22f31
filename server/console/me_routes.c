/* me_routes.c: the routes below /me, with which users manage their own accounts. */
#include "server/admin/routes/account_password.h"
#include "server/admin/routes/account_show.h"
#include "server/admin/routes/app_password_routes.h"
#include "server/admin/routes/secure_route.h"
#include "server/config/client_settings.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"

static json_t *own_account_json(const struct request *r, json_t *account)
{
	static const char *const keys[] = { "name",
					    "quota",
					    "folders",
					    "sessions",
					    "more_sessions",
					    "logins",
					    "failures",
					    "app_passwords",
					    "second_factor",
					    "provider_link",
					    "password",
					    "password_set",
					    "password_set_by",
					    "password_last_used",
					    "paused",
					    "scope",
					    "forwarding" };
	json_t *j = json_object(), *folder;
	size_t at;

	(void)r;
	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
		(void)json_object_set(j, keys[i], json_object_get(account, keys[i]));
	json_array_foreach (json_object_get(j, "folders"), at, folder)
		(void)json_array_clear(json_object_get(folder, "shared_with"));
	return j;
}

void me_get(struct account_routes *a, struct request *r)
{
	r->refine = own_account_json;
	account_show(a, r);
}

void me_get_settings(struct account_routes *a, struct request *r)
{
	struct client_server servers[CLIENT_SERVERS_MAX];
	const struct visit *v = r->gate_state;
	size_t count = config_client_servers(console_config(v->console), servers);
	json_t *list = json_array();

	(void)a;
	for (size_t i = 0; i < count; i++)
		(void)json_array_append_new(
			list, json_pack("{s:s, s:s, s:i, s:s}", "protocol", servers[i].protocol,
					"host", servers[i].host, "port", (int)servers[i].port,
					"security", servers[i].security));
	request_json(
		r, HTTP_OK,
		json_pack("{s:s%, s:o}", "username", r->name.at, r->name.bytes, "servers", list));
}

static void set_own_password(struct account_routes *routes, struct request *r, struct span name,
			     const char *old, const struct account_secret *secret)
{
	if (!console_confirm_password(routes, r, old, "the old password is wrong"))
		return;
	struct pending *p = pending_about(routes, r, name);

	if (p != NULL)
		account_password_set(p, r, NULL, secret);
}

void me_put_password(struct account_routes *a, struct request *r)
{
	const struct visit *v = r->gate_state;
	json_t *body = request_body(r);
	struct account_secret secret = { .none = false };
	const char *old = NULL;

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
	else if (account_secret_check(r, a->auth, &secret))
		set_own_password(a, r, r->name, old, &secret);
	json_decref(body);
}

void me_post_secure(struct account_routes *a, struct request *r)
{
	const struct visit *v = r->gate_state;
	json_t *body = request_body(r);
	struct account_secret secret = { .none = false };
	const char *old = NULL;

	if (r->by_app_password)
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "an application password cannot secure the account");
	else if (json_unpack(body, "{s:s, s?s !}", "old_password", &old, "password",
			     &secret.password) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"old_password\":..}, and optionally "
			      "\"password\"");
	else if (secret.password != NULL && !r->account_has_password)
		access_refuse(
			v->access, r, HTTP_FORBIDDEN,
			"another server checks the password of this account; change it there");
	else if (g_strcmp0(secret.password, old) == 0)
		request_error(r, HTTP_BAD_REQUEST, "the new password must differ from the old one");
	else if ((secret.password == NULL || account_secret_check(r, a->auth, &secret)) &&
		 console_confirm_password(a, r, old, "the old password is wrong"))
		secure_account(a, r, secret.password, false);
	json_decref(body);
}

/* Returns false after answering the request. */
static bool may_change_app_passwords(struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->session.by_app_password)
		access_refuse(
			v->access, r, HTTP_FORBIDDEN,
			"an application password cannot create or revoke application passwords");
	return !v->session.by_app_password;
}

/* A hash would let a user choose a weak application password, or one that is costly to check. */
void me_post_app_password(struct account_routes *a, struct request *r)
{
	if (!may_change_app_passwords(r))
		return;
	json_t *body = request_body(r);

	if (json_object_get(body, "hash") != NULL)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":\"phone\",\"password\":..}");
	else if (console_confirm_app_password(a, r))
		app_password_post(a, r);
	json_decref(body);
}

void me_delete_app_password(struct account_routes *a, struct request *r)
{
	if (may_change_app_passwords(r))
		app_password_delete(a, r);
}

/* Whatever role the account has, it acts here as its owner. The login has resolved its name. */
static void act_as_owner(struct request *r)
{
	struct visit *v = r->gate_state;

	r->user.right = ADMIN_SELF;
	r->account = g_strdup(v->login.name);
	r->account_name = g_strdup(v->login.name);
	r->account_key = g_strdup(v->login.key);
	r->account_id = v->session.account;
	r->account_has_password = v->login.has_password;
	r->name = span_str(r->account);
	tm__asker__init(&v->self);
	v->self.account = v->session.account;
	v->self.credentials = v->session.credentials;
	r->self = &v->self;
	r->by_app_password = v->session.by_app_password;
	r->cannot_send = v->session.cannot_send;
}

bool me_admit(struct request *r)
{
	const struct visit *v = r->gate_state;

	if (r->own_key == NULL)
		access_refuse(v->access, r, HTTP_FORBIDDEN, "a token has no account of its own");
	else if (r->self == NULL)
		act_as_owner(r);
	return r->status == 0;
}
