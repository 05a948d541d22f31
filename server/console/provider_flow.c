/* provider_flow.c: one trip of the browser to the identity provider and back.
 *
 * The page gets the provider's URL and a flow token, which it keeps in its tab. It then sends that
 * token with the provider's response, to any node.
 *
 *   PF1  A flow token is sealed like a cookie, and expires. It serves one purpose and, except for a
 *        sign-in, one session.
 *   PF2  The state, the nonce and the PKCE verifier are keyed hashes of the flow's id. A response
 *        therefore fits only the tab that has asked for it, and no browser sees the verifier.
 *   PF3  A response has an effect only after the account's link has accepted its flow (OL4).
 *   PF4  A provider redeems a code once. If a sign-in still needs the second factor, the page gets
 *        a flow token that contains the proven user. */
#include "server/admin/reports/admin_json.h"
#include "server/admin/routes/account_password.h"
#include "server/auth/account_name.h"
#include "server/console/console_private.h"
#include "storage/base/base64.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"

#include <assert.h>

enum { FLOW_MILLISECONDS = 10 * 60 * 1000, HASH_BYTES = 32 };

#define FLOW_SEAL "console flow key"

/* A call of server/users/openid.h on the console's pool. It is in the arena of the pending request,
 * whose ask is never sent. */
struct provider_call {
	struct job job; /* first */
	struct pending *pending;
	struct arena *arena;
	struct openid_request request;
	char *flow_token; /* for the answer, if the flow begins */
	char *code;       /* otherwise */

	int rc;
	struct token_fault fault;
	char *url;
	struct openid_user user;
};

bool console_has_provider(const struct console *c)
{
	return c->options.openid.issuer != NULL && console_knows(c, FEATURE_OPENID);
}

/* Returns false after answering the request. */
static bool require_provider(struct request *r)
{
	const struct visit *v = r->gate_state;

	if (v->console->options.openid.issuer == NULL)
		request_error(r, HTTP_CONFLICT, "this server has no identity provider");
	else if (!console_has_provider(v->console))
		request_error(
			r, HTTP_CONFLICT,
			"not available until all nodes are upgraded and the cluster is finalized");
	return r->status == 0;
}

/* ---- flow tokens ---- */

json_t *flow_token_json(const struct visit *v)
{
	const struct provider_flow *f = &v->flow;
	json_t *j = json_pack("{s:I, s:I, s:i, s:I, s:b, s:s, s:s, s:s, s:I}", "id",
			      (json_int_t)f->id, "issued", (json_int_t)f->issued_ms, "purpose",
			      (int)f->purpose, "session", (json_int_t)v->session.id, "fresh",
			      f->is_fresh, "redirect", f->redirect_uri, "name", f->name, "sub",
			      f->subject, "authenticated", (json_int_t)f->authenticated);

	return console_seal_json(v, FLOW_SEAL, j);
}

/* PF1 */
static bool open_flow_token(struct visit *v, const char *token, enum flow_purpose purpose)
{
	json_t *j = console_unseal(v, FLOW_SEAL, span_str(token));
	struct provider_flow *f = &v->flow;

	*f = (struct provider_flow){
		.id = (uint64_t)admin_json_number(j, "id"),
		.issued_ms = admin_json_number(j, "issued"),
		.purpose = purpose,
		.is_fresh = json_is_true(json_object_get(j, "fresh")),
		.authenticated = admin_json_number(j, "authenticated"),
	};
	(void)g_strlcpy(f->redirect_uri, admin_json_text(j, "redirect"), sizeof(f->redirect_uri));
	(void)g_strlcpy(f->name, admin_json_text(j, "name"), sizeof(f->name));
	(void)g_strlcpy(f->subject, admin_json_text(j, "sub"), sizeof(f->subject));
	bool is_valid = j != NULL && admin_json_number(j, "purpose") == purpose &&
			(uint64_t)admin_json_number(j, "session") == v->session.id &&
			(int64_t)(clock_real_us() / 1000) < f->issued_ms + FLOW_MILLISECONDS;

	json_decref(j);
	return is_valid;
}

/* PF2 */
static char *derive_from_flow(const struct visit *v, const char *purpose, struct arena *a)
{
	uint8_t id[sizeof(v->flow.id)], hash[HASH_BYTES];
	struct buf text = { 0 };

	be64_put(id, v->flow.id);
	auth_sign_session(v->console->options.auth, purpose, span_of(id, sizeof(id)), hash);
	base64url_put(&text, span_of(hash, sizeof(hash)));
	char *copy = arena_strdup(a, buf_span(&text));

	buf_free(&text);
	return copy;
}

static bool is_state_of_flow(const struct visit *v, const char *state)
{
	struct arena a;

	arena_init(&a);
	bool is_same = strcmp(state, derive_from_flow(v, "openid state", &a)) == 0;

	arena_free(&a);
	return is_same;
}

/* ---- calls to the provider ---- */

/* A refusal does not end the session that has asked for a confirmation. */
static int refusal_status(const struct visit *v)
{
	return v->signs_in ? HTTP_UNAUTHORIZED : HTTP_FORBIDDEN;
}

/* For the callbacks of pending_resume(), which run on other threads. */
static void refuse_later(struct visit *v, int status, const char *why)
{
	v->flow.refusal = status;
	(void)g_strlcpy(v->flow.fault.text, why, sizeof(v->flow.fault.text));
}

static void take_proven_user(struct request *r, const struct openid_user *user)
{
	struct visit *v = r->gate_state;
	struct buf name = { 0 };

	if (!provider_subject_is_valid(user->subject)) {
		refuse_later(v, refusal_status(v), "the token's subject (sub) is not valid");
	} else if (user->name != NULL &&
		   account_name_normalise(span_str(user->name), &name) != OK) {
		refuse_later(v, refusal_status(v),
			     "the provider's name for this user cannot be that of an account");
	} else {
		buf_putc(&name, '\0');
		(void)g_strlcpy(v->flow.name, name.at, sizeof(v->flow.name));
		(void)g_strlcpy(v->flow.subject, user->subject, sizeof(v->flow.subject));
		v->flow.authenticated = user->authenticated;
		if (v->signs_in)
			v->stage = VISIT_NEW; /* the login follows */
	}
	buf_free(&name);
}

static void take_call_result(struct request *r, void *data)
{
	const struct provider_call *c = data;
	struct visit *v = r->gate_state;

	if (c->rc == ERR_DENIED)
		refuse_later(v, refusal_status(v), c->fault.text);
	else if (c->rc != OK)
		refuse_later(v, HTTP_SERVICE_UNAVAILABLE, c->fault.text);
	else if (c->code == NULL)
		request_json(r, HTTP_OK,
			     json_pack("{s:s, s:s}", "url", c->url, "flow_token", c->flow_token));
	else
		take_proven_user(r, &c->user);
}

static void end_provider_call(struct provider_call *c)
{
	struct ask *unsent = c->pending->ask;

	pending_resume(c->pending, take_call_result, c);
	ask_drop(&unsent);
}

static void run_provider_call(struct job *job, unsigned worker)
{
	struct provider_call *c = (struct provider_call *)job;

	(void)worker;
	c->rc = c->code == NULL
			? openid_authorization_url(&c->request, c->arena, &c->url, &c->fault)
			: openid_redeem(&c->request, c->code, c->arena, &c->user, &c->fault);
	end_provider_call(c);
}

static void drop_provider_call(struct job *job)
{
	struct provider_call *c = (struct provider_call *)job;

	c->rc = ERR_BUSY;
	(void)g_strlcpy(c->fault.text, "too many requests wait for the identity provider",
			sizeof(c->fault.text));
	end_provider_call(c);
}

/* Suspends the request. Without a code, the flow begins. */
static void call_provider(struct account_routes *routes, struct request *r, const char *code)
{
	const struct visit *v = r->gate_state;
	struct pending *p = pending_about_all(routes, r);

	assert(v->slot != NULL);
	if (p == NULL)
		return;
	struct arena *a = ask_arena(p->ask);
	struct provider_call *c = arena_alloc(a, sizeof(*c));
	json_t *token = code == NULL ? flow_token_json(v) : NULL;

	*c = (struct provider_call){
		.job = { .run = run_provider_call, .drop = drop_provider_call },
		.pending = p,
		.arena = a,
		.request = { .options = &v->console->options.openid,
			     .is_canceled = &v->console->is_stopping,
			     .redirect_uri = arena_strdup(a, span_str(v->flow.redirect_uri)),
			     .state = derive_from_flow(v, "openid state", a),
			     .nonce = derive_from_flow(v, "openid nonce", a),
			     .verifier = derive_from_flow(v, "openid verifier", a),
			     .fresh_since = v->flow.is_fresh ? v->flow.issued_ms / 1000 : 0,
			     .needs_name = v->flow.purpose != FLOW_CONFIRM },
		.flow_token =
			token == NULL ? NULL : arena_strdup(a, span_str(json_string_value(token))),
		.code = code == NULL ? NULL : arena_strdup(a, span_str(code)),
	};
	json_decref(token);
	if (workpool_offer_for(v->console->provider_calls, &c->job, v->slot_key) != OK)
		drop_provider_call(&c->job);
}

/* ---- the steps of a flow ---- */

void flow_begin(struct account_routes *routes, struct request *r, enum flow_purpose purpose,
		bool is_fresh)
{
	struct visit *v = r->gate_state;

	if (!require_provider(r))
		return;
	v->flow = (struct provider_flow){ .id = account_password_number(),
					  .issued_ms = (int64_t)(clock_real_us() / 1000),
					  .purpose = purpose,
					  .is_fresh = is_fresh };
	if (browser_start_page(r, v->flow.redirect_uri))
		call_provider(routes, r, NULL);
	else
		request_error(r, HTTP_BAD_REQUEST, "the Host or Origin header is not valid");
}

bool flow_redeem(struct account_routes *routes, struct request *r, enum flow_purpose purpose)
{
	struct visit *v = r->gate_state;

	if (v->flow.subject[0] != '\0')
		return true;
	if (!require_provider(r))
		return false;
	json_t *body = request_body(r);
	const char *token = NULL, *state = "", *code = "", *issuer = NULL, *factor_code = NULL;

	if (json_unpack(body, "{s:s, s?s, s?s, s?s, s?s !}", "flow_token", &token, "state", &state,
			"authorization_code", &code, "iss", &issuer, "code", &factor_code) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"flow_token\":..,\"state\":..,"
			      "\"authorization_code\":..}");
	else if (!open_flow_token(v, token, purpose))
		access_refuse(v->access, r, refusal_status(v),
			      "this sign-in has expired or was begun elsewhere; start again");
	else if (v->flow.subject[0] != '\0') /* PF4 */
		assert(purpose == FLOW_SIGN_IN);
	else if (!is_state_of_flow(v, state))
		access_refuse(v->access, r, refusal_status(v),
			      "the provider's response belongs to another sign-in (state)");
	else if (issuer != NULL && strcmp(issuer, v->console->options.openid.issuer) != 0)
		access_refuse(v->access, r, refusal_status(v),
			      "the response is from another provider (iss)"); /* RFC 9207 */
	else
		call_provider(routes, r, code);
	json_decref(body);
	return !r->suspended && r->status == 0;
}

/* ---- the account's link (PF3) ---- */

static void take_link_outcome(struct request *r, void *data)
{
	Tm__Outcome outcome = *(const Tm__Outcome *)data;
	struct visit *v = r->gate_state;

	if (outcome == TM__OUTCOME__DONE)
		v->flow.is_accepted = true;
	else if (outcome == TM__OUTCOME__CHANGED)
		refuse_later(v, refusal_status(v),
			     "the provider's response has already been used; start again");
	else if (outcome == TM__OUTCOME__NAME_EXISTS)
		request_error(r, HTTP_CONFLICT, "the account is already linked");
	else if (outcome != TM__OUTCOME__NO_PERMISSION)
		request_error(r, HTTP_UNAUTHORIZED, "the account has changed; sign in again");
	else
		refuse_later(v, refusal_status(v),
			     v->signs_in ? AUTH_NOT_LINKED
					 : "you have signed in to the provider as another user");
}

static void on_link_used(void *pending, struct ask *a, const Tm__OpResult *r)
{
	Tm__Outcome outcome = r->outcome;

	(void)a;
	if (outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__CHANGED ||
	    outcome == TM__OUTCOME__NAME_EXISTS || outcome == TM__OUTCOME__NO_PERMISSION ||
	    outcome == TM__OUTCOME__SIGNED_OUT)
		pending_resume(pending, take_link_outcome, &outcome);
	else
		pending_failed(pending, outcome);
}

bool flow_use_link(struct account_routes *routes, struct request *r,
		   Tm__ChangeProviderLink__Action action)
{
	const struct visit *v = r->gate_state;
	Tm__ConsoleSession flow = TM__CONSOLE_SESSION__INIT;
	Tm__Asker asker = TM__ASKER__INIT;

	assert(v->flow.subject[0] != '\0' && v->login.outcome == AUTH_DONE);
	if (v->flow.is_accepted)
		return true;
	struct pending *p = pending_about_all(routes, r);

	if (p == NULL)
		return false;
	struct arena *a = ask_arena(p->ask);
	Tm__Op *op = ask_op(p->ask, v->login.key, TM__OP__WHAT_CHANGE_PROVIDER_LINK);
	Tm__ChangeProviderLink *change = op->change_provider_link;

	asker.account = v->login.account;
	asker.credentials = v->login.credentials;
	op->asker = arena_copy_message(a, &asker.base);
	flow.id = v->flow.id;
	flow.issued_ms = v->flow.issued_ms;
	change->action = action;
	change->issuer = arena_strdup(a, span_str(v->console->options.openid.issuer));
	change->subject = arena_strdup(a, span_str(v->flow.subject));
	change->flow = arena_copy_message(a, &flow.base);
	ask_needs(p->ask, FEATURE_OPENID);
	ask_send_op(p->ask, on_link_used, p);
	return false;
}
