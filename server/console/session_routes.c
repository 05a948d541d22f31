/* session_routes.c: /session signs in, describes the session, and signs out. */
#include "server/admin/routes/account_password.h"
#include "server/admin/stored_token.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"
#include "server/front/activity.h"
#include "storage/base/clock.h"

static void start_session(struct request *r)
{
	struct visit *v = r->gate_state;
	struct console_session *s = &v->session;
	const struct console_login *l = &v->login;
	char token_name[ADMIN_TOKEN_NAME_MAX_BYTES + 1];

	s->id = account_password_number();
	s->issued_ms = (int64_t)(clock_real_us() / 1000);
	s->expires =
		(s->issued_ms + (int64_t)console_config(v->console)->console.session_ms + 999) /
		1000;
	s->is_staff = r->user.right == ADMIN_ALL || r->user.right == ADMIN_SUPPORT;
	(void)g_strlcpy(s->name, r->own_key != NULL ? l->name : r->user.name, sizeof(s->name));
	s->is_local = r->own_key == NULL && r->token == TOKEN_DECIDED;
	s->is_replicated =
		console_knows(v->console, FEATURE_SIGN_OUTS) && !s->is_local &&
		(r->own_key != NULL || stored_token_name(span_str(s->token), token_name));
	if (r->own_key != NULL)
		(void)g_strlcpy(s->key, r->own_key, sizeof(s->key));
	s->account = l->account;
	s->credentials = l->credentials;
	s->access_version = l->access_version;
	v->cookie = COOKIE_SET;
	if (r->own_key != NULL)
		activity_note(v->console->options.activity, span_str(l->key),
			      &(struct activity_event){ .kind = ACTIVITY_LOGIN,
							.account_id = { l->account },
							.what = "login",
							.service = "console",
							.address = v->client });
}

static json_t *session_json(const struct request *r)
{
	const struct visit *v = r->gate_state;
	const struct console_options *o = &v->console->options;
	bool is_account = r->own_key != NULL;

	return json_pack(
		"{s:s, s:s, s:s?, s:b, s:b, s:b, s:i, s:I, s:I, s:s, s:b, s:b, s:b}", "name",
		is_account ? v->login.name : r->user.name, "role", admin_user_role(&r->user),
		"domain", r->user.right == ADMIN_DOMAIN ? r->user.domain : NULL, "account",
		is_account, "app_password", v->session.by_app_password, "can_change_password",
		v->login.has_password && !v->session.by_app_password, "min_password_length",
		(int)auth_min_password_length(o->auth), "expires", (json_int_t)v->session.expires,
		"node", (json_int_t)o->node, "version", TIDEMARK_VERSION, "must_enroll",
		console_must_enroll(r), "by_provider", v->session.by_provider, "cannot_send",
		v->session.cannot_send);
}

void session_get(struct account_routes *a, struct request *r)
{
	(void)a;
	request_json(r, HTTP_OK, session_json(r));
}

/* Master users and administrators have their power from the configuration, which the leader does
 * not consult. Like accounts with a role, they must be linked explicitly. */
void session_post(struct account_routes *a, struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->session.by_provider &&
	    !flow_use_link(a, r,
			   pending_is_privileged(a, v->login.name)
				   ? TM__CHANGE_PROVIDER_LINK__ACTION__USE
				   : TM__CHANGE_PROVIDER_LINK__ACTION__SIGN_IN))
		return;
	start_session(r);
	session_get(a, r);
}

/* It does not check the account or the token again, so it also works during an outage. */
void session_delete(struct account_routes *a, struct request *r)
{
	struct visit *v = r->gate_state;

	v->cookie = COOKIE_CLEAR;
	if (!cookie_read(r)) {
		r->status = HTTP_NO_CONTENT;
		return;
	}
	console_sign_out(v->console, &v->session);
	r->user.right = ADMIN_SELF; /* for the audit log */
	(void)g_snprintf(r->user.name, sizeof(r->user.name), "%s%s",
			 v->session.token[0] == '\0' ? "account:" : "", v->session.name);
	console_spread_sign_out(a, r);
}
