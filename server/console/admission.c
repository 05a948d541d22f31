/* admission.c: finds the user of a request, and checks the user's rights (WC2).
 *
 *	VISIT_NEW         a password, a provider's response, a token or a cookie is checked, which
 *	                  may suspend the request
 *	VISIT_IDENTIFIED  the result of that check becomes r->user
 *	VISIT_ADMITTED    the request is routed, again after each suspension */
#include "server/admin/dispatch.h"
#include "server/admin/token_check.h"
#include "server/auth/login_share.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"

static const char session_ended[] = "not signed in, or the session has ended";

/* ---- VISIT_NEW ---- */

static struct fair_key sign_in_key(const struct request *r, const char *name)
{
	const struct visit *v = r->gate_state;
	const struct auth_peer peer = { .address = v->client, .shared = v->is_shared };

	return login_share_key(v->console->options.auth, &peer, name);
}

/* These requests count as another client, so that a silent provider leaves the address its slots
 * for passwords and tokens. */
static bool take_provider_slot(struct request *r)
{
	struct fair_key key = sign_in_key(r, "");

	key.client = ~key.client;
	return console_take_slot(r, key);
}

static bool take_session_slot(struct request *r)
{
	const struct console_session *s = &((struct visit *)r->gate_state)->session;
	enum fair_lane lane = s->is_staff ? FAIR_RESERVED : FAIR_USERS;

	return console_take_slot(r, s->token[0] != '\0' ? fair_key_of(lane, "", s->name)
							: fair_account_key(lane, s->name));
}

/* An operator's token from a file needs no slot and no leader, so it works in any outage. */
static void check_token(struct account_routes *routes, struct request *r, struct span token)
{
	struct visit *v = r->gate_state;

	if (token.bytes > ADMIN_TOKEN_MAX_BYTES || !access_take_token(v->access, r, token)) {
		r->user = (struct admin_user){ .right = ADMIN_NOTHING };
		return;
	}
	memmove(v->session.token, token.at, token.bytes);
	if (r->token != TOKEN_UNCHECKED)
		return;
	enum admin_right claimed = r->user.right;

	r->user.right = ADMIN_NOTHING; /* in case there is no slot */
	if (v->session.id != 0 ? take_session_slot(r)
			       : console_take_slot(r, sign_in_key(r, r->user.name))) {
		r->user.right = claimed;
		token_check_start(routes, r, token);
	}
}

static void begin_provider_sign_in(struct account_routes *routes, struct request *r)
{
	if (take_provider_slot(r))
		session_begin_provider(routes, r);
}

/* This runs again once the provider has answered. */
static void check_provider_response(struct account_routes *routes, struct request *r)
{
	const struct visit *v = r->gate_state;

	if ((v->slot != NULL || take_provider_slot(r)) && flow_redeem(routes, r, FLOW_SIGN_IN))
		console_log_in(routes, r, v->flow.name, NULL);
}

static void check_sign_in(struct account_routes *routes, struct request *r)
{
	json_t *body = request_body(r);
	const char *name = NULL, *password = NULL, *code = NULL, *token = NULL;

	if (json_unpack(body, "{s:s !}", "token", &token) == 0)
		check_token(routes, r, span_str(token));
	else if (json_object_get(body, "flow_token") != NULL)
		check_provider_response(routes, r);
	else if (json_unpack(body, "{s:s, s:s, s?s !}", "name", &name, "password", &password,
			     "code", &code) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":..,\"password\":..} or "
			      "{\"token\":..}");
	else if (console_take_slot(r, sign_in_key(r, name)))
		console_log_in(routes, r, name, password);
	json_decref(body);
}

static void identify(struct account_routes *routes, struct request *r, const char *method)
{
	struct visit *v = r->gate_state;
	const struct operation *o = dispatch_operation(r, method);

	v->stage = VISIT_IDENTIFIED;
	v->signs_in = o != NULL && o->run == session_post;
	v->login.outcome = AUTH_CANCELLED; /* until a login has ended */
	if (v->signs_in)
		check_sign_in(routes, r);
	else if (o != NULL && o->run == session_delete)
		session_delete(routes, r);
	else if (o != NULL && o->run == session_begin_provider)
		begin_provider_sign_in(routes, r);
	else if (access_bearer(r).bytes > 0)
		check_token(routes, r, access_bearer(r));
	else if (!cookie_read(r))
		request_error(r, HTTP_UNAUTHORIZED, session_ended);
	else if (v->session.token[0] != '\0')
		check_token(routes, r, span_str(v->session.token));
	else if (take_session_slot(r))
		console_log_in(routes, r, v->session.name, NULL);
}

/* ---- VISIT_IDENTIFIED ---- */

/* An application password belongs to a mail client, so it never carries a role. */
static void take_role(struct request *r)
{
	const struct visit *v = r->gate_state;
	const struct console_login *l = &v->login;
	const char *at = strrchr(l->name, '@');
	unsigned role = v->session.by_app_password ? TM__ACCOUNT_ROLE__ROLE_USER : l->role;

	r->user = (struct admin_user){ .right = ADMIN_SELF };
	(void)g_snprintf(r->user.name, sizeof(r->user.name), "account:%s", l->name);
	r->own_key = l->key;
	if (role == TM__ACCOUNT_ROLE__ROLE_OPERATOR)
		r->user.right = ADMIN_ALL;
	else if (role == TM__ACCOUNT_ROLE__ROLE_SUPPORT)
		r->user.right = ADMIN_SUPPORT;
	else if (role == TM__ACCOUNT_ROLE__ROLE_DOMAIN_ADMIN && at != NULL)
		(void)admin_user_narrow(&r->user, at + 1);
}

static void accept_password(struct request *r)
{
	struct visit *v = r->gate_state;

	if (v->login.outcome != AUTH_DONE) {
		console_refuse_login(r, HTTP_UNAUTHORIZED, "wrong name or password");
	} else if (v->login.by_master) {
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "a master user cannot sign in to the console as another user");
	} else {
		v->session.by_app_password = v->login.by_app_password;
		v->session.cannot_send = v->login.cannot_send;
		take_role(r);
	}
}

static void accept_provider_user(struct request *r)
{
	struct visit *v = r->gate_state;
	const struct console_login *l = &v->login;

	if (l->outcome == AUTH_DONE) {
		v->session.by_provider = true;
		v->session.cannot_send = l->cannot_send;
		take_role(r);
	} else if (l->outcome == AUTH_EXPIRED) {
		request_json(r, HTTP_UNAUTHORIZED,
			     json_pack("{s:s, s:b}", "error", l->why, "fresh_required", true));
	} else {
		char *unknown = g_strdup_printf("there is no account for %s", v->flow.name);

		console_refuse_login(r, HTTP_UNAUTHORIZED,
				     l->outcome == AUTH_NOT_ALLOWED ? l->why : unknown);
		g_free(unknown);
	}
}

static void accept_ticket(struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->login.outcome == AUTH_UNAVAILABLE)
		console_refuse_login(r, HTTP_UNAUTHORIZED, session_ended);
	else if (v->login.outcome != AUTH_DONE ||
		 v->login.access_version != v->session.access_version ||
		 (v->session.by_provider && v->console->options.openid.issuer == NULL))
		request_error(r, HTTP_UNAUTHORIZED, session_ended);
	else
		take_role(r);
}

static void accept_user(struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->flow.id != 0)
		accept_provider_user(r);
	else if (v->login.outcome != AUTH_CANCELLED)
		(v->signs_in ? accept_password : accept_ticket)(r);
	else if (r->user.right == ADMIN_NOTHING)
		access_refuse(v->access, r, HTTP_UNAUTHORIZED,
			      "this token is unknown or revoked, or its domain has been deleted");
}

/* ---- all stages ---- */

bool console_admit(struct account_routes *routes, struct request *r, const char *method)
{
	struct visit *v = r->gate_state;

	if (r->too_big)
		request_error(r, HTTP_CONTENT_TOO_LARGE, "request body too large");
	else if (r->bad_path)
		request_error(r, HTTP_NOT_FOUND, "not found");
	else if (v->flow.refusal != 0)
		access_refuse(v->access, r, v->flow.refusal, v->flow.fault.text);
	else if (!v->is_api)
		console_file_route(r, method);
	else if (v->stage == VISIT_NEW)
		identify(routes, r, method);
	if (r->suspended || r->status != 0)
		return false;
	if (v->stage == VISIT_IDENTIFIED)
		accept_user(r);
	v->stage = VISIT_ADMITTED;
	if (r->status != 0 || !console_admit_factor(routes, r, method) ||
	    (request_below(r, OWN_ACCOUNT_PATH) != NULL && !me_admit(r)))
		return false;
	if (!dispatch_permits(r, method))
		access_refuse(v->access, r, HTTP_FORBIDDEN,
			      "your role does not allow this request");
	return r->status == 0 && console_admit_app_password(routes, r, method);
}
