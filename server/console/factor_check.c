/* factor_check.c: demands the second factor at a sign-in, and has the account's leader check codes
 * (storage/change/second_factor.h). */
#include "server/admin/dispatch.h"
#include "server/console/console_private.h"
#include "server/console/console_routes.h"
#include "server/front/activity.h"
#include "storage/change/second_factor.h"

/* ---- a code ---- */

/* Authenticator apps and the list of recovery codes show them in groups. */
static char *normalize_code(struct arena *a, const char *typed)
{
	char *code = arena_zalloc(a, RECOVERY_CODE_CHARACTERS + 2);

	for (size_t n = 0; *typed != '\0' && n <= RECOVERY_CODE_CHARACTERS; typed++)
		if (g_ascii_isalnum(*typed))
			code[n++] = g_ascii_tolower(*typed);
	return code;
}

static void copy_factor_result(struct request *r, void *result)
{
	struct visit *v = r->gate_state;

	v->factor_result = *(const Tm__FactorResult *)result;
}

static void on_code_checked(void *pending, struct ask *a, const Tm__OpResult *r)
{
	(void)a;
	if (r->outcome == TM__OUTCOME__DONE && r->factor != NULL)
		pending_resume(pending, copy_factor_result, r->factor);
	else if (r->outcome == TM__OUTCOME__SIGNED_OUT)
		pending_error(pending, HTTP_UNAUTHORIZED, "the account has changed; sign in again");
	else
		pending_failed(pending, r->outcome);
}

static void send_code(struct pending *p, const struct console_login *l,
		      const Tm__ChangeFactor *change, const char *code)
{
	struct arena *arena = ask_arena(p->ask);
	Tm__Op *op = ask_op(p->ask, l->key, TM__OP__WHAT_CHANGE_FACTOR);
	Tm__Asker asker = TM__ASKER__INIT;

	asker.account = l->account;
	asker.credentials = l->credentials;
	op->asker = arena_copy_message(arena, &asker.base);
	op->change_factor = arena_copy_message(arena, &change->base);
	op->change_factor->code = normalize_code(arena, code);
	ask_needs(p->ask, FEATURE_SECOND_FACTOR);
	ask_send_op(p->ask, on_code_checked, p);
}

static void refuse_code(struct request *r)
{
	const struct visit *v = r->gate_state;
	const Tm__FactorResult *result = &v->factor_result;
	int status = v->signs_in ? HTTP_UNAUTHORIZED : HTTP_FORBIDDEN;
	long long minutes = (result->locked_seconds + 59) / 60;
	char locked[128];

	(void)g_snprintf(locked, sizeof(locked),
			 "too many wrong codes; try again in %lld minute%s, or use a recovery code",
			 minutes, minutes == 1 ? "" : "s");
	if (result->verdict == TM__CODE_VERDICT__CODE_LOCKED)
		access_refuse(v->access, r, HTTP_TOO_MANY_REQUESTS, locked);
	else if (result->verdict == TM__CODE_VERDICT__CODE_USED)
		access_refuse(v->access, r, status,
			      "this code has already been used; wait for the next one");
	else
		access_refuse(v->access, r, status, "the code is wrong or no longer valid");
	if (v->login.has_second_factor)
		activity_note(v->console->options.activity, span_str(v->login.key),
			      &(struct activity_event){ .kind = ACTIVITY_FAILURE,
							.account_id = { v->login.account },
							.what = "code",
							.service = "console",
							.address = v->client });
}

bool console_check_code(struct account_routes *routes, struct request *r,
			const Tm__ChangeFactor *change, const char *code)
{
	struct visit *v = r->gate_state;

	if (!v->checks_code) {
		v->checks_code = true;
		struct pending *p = pending_about_all(routes, r);

		if (p != NULL)
			send_code(p, &v->login, change, code);
		return false;
	}
	if (v->factor_result.verdict == TM__CODE_VERDICT__CODE_ACCEPTED)
		return true;
	refuse_code(r);
	return false;
}

/* ---- admission ---- */

static bool check_sign_in_code(struct account_routes *routes, struct request *r)
{
	const struct visit *v = r->gate_state;
	const Tm__ChangeFactor sign_in = TM__CHANGE_FACTOR__INIT;
	json_t *body = request_body(r);
	const char *code = json_string_value(json_object_get(body, "code"));
	bool is_accepted = code != NULL && console_check_code(routes, r, &sign_in, code);

	if (code == NULL)
		request_json(r, HTTP_UNAUTHORIZED,
			     json_pack("{s:s, s:b, s:o*}", "error",
				       "this account has a second factor; add its \"code\"",
				       "code_required", true, "flow_token",
				       v->session.by_provider ? flow_token_json(v) : NULL));
	json_decref(body);
	return is_accepted;
}

bool console_must_enroll(const struct request *r)
{
	const struct visit *v = r->gate_state;
	uint64_t roles = console_config(v->console)->console.second_factor_roles;

	return r->own_key != NULL && !v->login.has_second_factor &&
	       (roles >> MIN(v->login.role, TM__ACCOUNT_ROLE__ROLE_OPERATOR) & 1) != 0 &&
	       console_knows(v->console, FEATURE_SECOND_FACTOR);
}

static bool is_for_enrollment(const struct operation *o)
{
	return o != NULL && (o->run == session_post || o->run == session_get ||
			     o->run == me_begin_factor || o->run == me_enable_factor ||
			     o->run == me_begin_confirmation || o->run == me_finish_confirmation);
}

bool console_admit_factor(struct account_routes *routes, struct request *r, const char *method)
{
	const struct visit *v = r->gate_state;

	if (v->signs_in && v->login.has_second_factor)
		return check_sign_in_code(routes, r);
	if (!console_must_enroll(r))
		return true;
	if (v->session.by_app_password)
		access_refuse(v->access, r, HTTP_UNAUTHORIZED,
			      "this account needs a second factor; sign in with its main password");
	else if (!is_for_enrollment(dispatch_operation(r, method)))
		request_json(r, HTTP_FORBIDDEN,
			     json_pack("{s:s, s:b}", "error",
				       "your role requires a second factor; set one up first",
				       "must_enroll", true));
	return r->status == 0;
}
