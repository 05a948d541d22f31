/* confirmation.c: users give their password again before they change their credentials, so that a
 * stolen cookie gives no lasting access. The password is checked by a login, which throttles and
 * logs guesses.
 *
 * Users who came through the identity provider authenticate there again, and get a confirmation to
 * send in place of the password. It is sealed for their session, and stays out of the cookie. */
#include "server/admin/reports/admin_json.h"
#include "server/admin/routes/app_password_routes.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"
#include "storage/base/clock.h"
#include "storage/base/wipe.h"

enum { CONFIRMATION_SECONDS = 600 };

#define CONFIRMATION_SEAL   "console confirmation key"
#define CONFIRMATION_PREFIX "confirmed-by-provider:"

void console_answer_confirmation(struct request *r)
{
	const struct visit *v = r->gate_state;
	json_t *sealed = console_seal_json(
		v, CONFIRMATION_SEAL,
		json_pack("{s:I, s:I}", "session", (json_int_t)v->session.id, "expires",
			  (json_int_t)clock_real_seconds() + CONFIRMATION_SECONDS));

	request_json(r, HTTP_OK,
		     json_pack("{s:s+, s:i}", "confirmation", CONFIRMATION_PREFIX,
			       json_string_value(sealed), "seconds", CONFIRMATION_SECONDS));
	json_decref(sealed);
}

static bool check_confirmation(struct request *r, const char *sealed)
{
	struct visit *v = r->gate_state;
	json_t *j = console_unseal(v, CONFIRMATION_SEAL, span_str(sealed));

	v->is_confirmed = clock_real_seconds() < admin_json_number(j, "expires") &&
			  (uint64_t)admin_json_number(j, "session") == v->session.id;
	if (!v->is_confirmed)
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "the confirmation has expired; cancel, and start again");
	json_decref(j);
	return v->is_confirmed;
}

bool console_confirm_password(struct account_routes *routes, struct request *r,
			      const char *password, const char *if_wrong)
{
	struct visit *v = r->gate_state;
	const struct console_login *l = &v->login;

	if (g_str_has_prefix(password, CONFIRMATION_PREFIX))
		return check_confirmation(r, password + strlen(CONFIRMATION_PREFIX));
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
