/* confirmation.c: users give their password again before they change their credentials, so that a
 * stolen cookie gives no lasting access. The password is checked by a login, which throttles and
 * logs guesses. */
#include "server/admin/routes/app_password_routes.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"
#include "storage/base/wipe.h"

bool console_confirm_password(struct account_routes *routes, struct request *r,
			      const char *password, const char *if_wrong)
{
	struct visit *v = r->gate_state;
	const struct console_login *l = &v->login;

	if (!v->checks_password) {
		v->checks_password = true;
		console_log_in(routes, r, l->name, password);
		return false;
	}
	v->is_confirmed = l->outcome == AUTH_DONE && !l->by_app_password && !l->by_master &&
			  l->account == v->session.account &&
			  l->credentials == v->session.credentials;
	if (!v->is_confirmed)
		console_refuse_login(r, HTTP_FORBIDDEN, if_wrong);
	return v->is_confirmed;
}

/* The admin API's handler does not know the key. */
static void remove_password_from_body(struct request *r, json_t *body)
{
	(void)json_object_del(body, "password");
	size_t bytes = json_dumpb(body, NULL, 0, JSON_COMPACT);

	buf_wipe(&r->body);
	buf_reserve(&r->body, bytes);
	r->body.bytes = json_dumpb(body, r->body.at, bytes, JSON_COMPACT);
}

bool console_confirm_app_password(struct account_routes *routes, struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->is_confirmed)
		return true;
	json_t *body = request_body(r);
	const char *password = json_string_value(json_object_get(body, "password"));
	bool is_confirmed = false;

	if (password == NULL)
		request_error(
			r, HTTP_BAD_REQUEST,
			"invalid request body: to create an application password for your own "
			"account, add your \"password\"");
	else
		is_confirmed = console_confirm_password(routes, r, password, WRONG_PASSWORD);
	if (is_confirmed)
		remove_password_from_body(r, body);
	json_decref(body);
	return is_confirmed;
}

bool console_admit_app_password(struct account_routes *routes, struct request *r,
				const char *method)
{
	struct path_parameters path;
	const struct operation *o = operation_find(r->options->api, method, r->path.at, &path);

	if (r->own_key == NULL || o == NULL || o->run != app_password_post)
		return true;
	return pending_resolve(routes, r, &path.name) &&
	       (g_strcmp0(r->own_key, r->account_key) != 0 ||
		console_confirm_app_password(routes, r));
}
