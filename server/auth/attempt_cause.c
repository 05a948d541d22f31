/* attempt_cause.c: why somebody could not log in, as the operator may know it (activity.h). What
 * the client is told says less. */
#include "server/auth/attempt.h"
#include "server/front/activity.h"

#include <glib.h>
#include <string.h>

/* As what they are told by `tidemark account show`. */
static const char *const causes[OUTCOMES] = {
	[AUTH_FAILED] = "password",         [AUTH_NOT_ALLOWED] = "not-allowed",
	[AUTH_BLOCKED] = "blocked",         [AUTH_EXPIRED] = "expired",
	[AUTH_UNAVAILABLE] = "unavailable", [AUTH_MALFORMED] = "malformed",
	[AUTH_CANCELLED] = "cancelled",     [AUTH_UNSUPPORTED] = "mechanism",
	[AUTH_NEEDS_TLS] = "tls",           [AUTH_TOO_MANY] = "too-many",
};

/* A proof does not reveal which password the client has used, so it may also be a wrong one. */
const char *attempt_scram_cause(const struct auth_attempt *t, const Tm__AccountRow *row,
				bool has_verifier)
{
	if (row == NULL || !g_str_has_prefix(t->mechanism, "SCRAM-"))
		return NULL;
	if (!has_verifier && (attempt_has_password(row) || auth_has_external_server(t->auth)))
		return "scram-no-verifier";
	return row->n_app_passwords > 0 ? "scram-app-password" : NULL;
}

static const char *cause_of(const struct auth_attempt *t, enum auth_outcome outcome)
{
	bool by_token = strcmp(t->mechanism, "XOAUTH2") == 0 ||
			strcmp(t->mechanism, "OAUTHBEARER") == 0 ||
			strcmp(t->mechanism, IMPORT_MECHANISM) == 0;

	if (t->cause != NULL)
		return t->cause;
	if (outcome == AUTH_FAILED && by_token)
		return "token";
	if (outcome == AUTH_FAILED && t->scram_cause != NULL)
		return t->scram_cause;
	if (outcome == AUTH_FAILED && !t->is_there)
		return t->elsewhere ? "refused-elsewhere" : "no-account";
	return causes[outcome];
}

void attempt_remember(const struct auth_attempt *t, enum auth_outcome outcome)
{
	const char *detail = t->detail != NULL ? t->detail : t->why;
	struct activity *a = front_options(t->peer.front)->activity;
	const struct activity_event e = {
		.kind = ACTIVITY_FAILURE,
		.account_id = t->who.id,
		.what = cause_of(t, outcome),
		.service = t->peer.service,
		.address = t->address,
		.detail = span_str(detail == NULL ? "" : detail),
	};

	if (attempt_name(t).bytes == 0)
		return;
	if (t->is_there)
		activity_note(a, span_str(t->key), &e);
	else
		activity_note_stranger(a, attempt_name(t), &e);
}
