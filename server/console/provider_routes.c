/* provider_routes.c: the routes that begin and finish a flow (provider_flow.c), except for the end
 * of a sign-in, which is POST /session. */
#include "server/auth/account_name.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"

void session_begin_provider(struct account_routes *a, struct request *r)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	int is_fresh = false;

	if (json_unpack(body, "{s?b !}", "fresh", &is_fresh) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {} or {\"fresh\":true}");
	else
		flow_begin(a, r, FLOW_SIGN_IN, is_fresh);
	json_decref(body);
}

/* ---- confirmations ---- */

void me_begin_confirmation(struct account_routes *a, struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->session.by_provider)
		flow_begin(a, r, FLOW_CONFIRM, true);
	else
		request_error(r, HTTP_CONFLICT, "this session confirms with the password");
}

/* A change of the link would have ended the session, so the link's user is the session's. */
void me_finish_confirmation(struct account_routes *a, struct request *r)
{
	if (flow_redeem(a, r, FLOW_CONFIRM) &&
	    flow_use_link(a, r, TM__CHANGE_PROVIDER_LINK__ACTION__USE))
		console_answer_confirmation(r);
}

/* ---- linking ---- */

void me_begin_link(struct account_routes *a, struct request *r)
{
	const struct visit *v = r->gate_state;
	json_t *body = request_body(r);
	const char *password = NULL;

	if (json_unpack(body, "{s:s !}", "password", &password) != 0)
		request_error(r, HTTP_BAD_REQUEST, "invalid request body: send {\"password\":..}");
	else if (v->session.by_app_password)
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "an application password cannot link the account");
	else if (console_confirm_password(a, r, password, WRONG_PASSWORD))
		flow_begin(a, r, FLOW_LINK, true);
	json_decref(body);
}

/* A sign-in finds the account by the provider's name, so a link to another name would be void. */
void me_finish_link(struct account_routes *a, struct request *r)
{
	const struct visit *v = r->gate_state;

	if (!flow_redeem(a, r, FLOW_LINK))
		return;
	if (!account_name_same(v->flow.name, v->login.name)) {
		char *why = g_strdup_printf(
			"the provider knows you as %s, which is not this account", v->flow.name);

		access_refuse(v->access, r, HTTP_FORBIDDEN, why);
		g_free(why);
	} else if (flow_use_link(a, r, TM__CHANGE_PROVIDER_LINK__ACTION__ADD)) {
		r->status = HTTP_NO_CONTENT;
	}
}
