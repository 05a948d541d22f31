/* cmd_auth.c: LOGIN and AUTHENTICATE: the dialog does it, here are the answers.
 *
 * Steps: login_run() or authenticate_run() begins; login_answer() ends it, after a success on the
 * loop of the account. */
#include "server/imap/command/commands.h"

static const struct {
	enum response_status status;
	const char *code;
} answers[] = {
	[AUTH_FAILED] = { RESPONSE_NO, "AUTHENTICATIONFAILED" },
	[AUTH_NOT_ALLOWED] = { RESPONSE_NO, "AUTHORIZATIONFAILED" },
	[AUTH_BLOCKED] = { RESPONSE_NO, "CONTACTADMIN" },
	[AUTH_EXPIRED] = { RESPONSE_NO, "EXPIRED" },
	[AUTH_UNAVAILABLE] = { RESPONSE_NO, "UNAVAILABLE" },
	[AUTH_MALFORMED] = { RESPONSE_BAD, NULL },
	[AUTH_CANCELLED] = { RESPONSE_BAD, NULL },
	[AUTH_UNSUPPORTED] = { RESPONSE_NO, "CANNOT" },
	[AUTH_NEEDS_TLS] = { RESPONSE_NO, "PRIVACYREQUIRED" },
	[AUTH_TOO_MANY] = { RESPONSE_NO, "LIMIT" },
};

static void answer_done(struct session *s, struct command *c)
{
	session_answer(s, RESPONSE_OK, capabilities_code(s, c), auth_outcome_text(AUTH_DONE, NULL));
}

void login_answer(struct session *s, enum auth_outcome how, const char *text)
{
	if (how != AUTH_DONE)
		session_answer(s, answers[how].status, answers[how].code, text);
	else if (router_leads_account(front_router(s->dialog.client.front), s->dialog.who.account))
		session_go_to(s, s->dialog.who.account, answer_done);
	else /* the move gains less here, so it waits for SELECT */
		answer_done(s, s->command);
}

void login_run(struct session *s, struct command *c)
{
	dialog_log_in(&s->dialog, c->imap->u.login.user, c->imap->u.login.password);
}

void authenticate_run(struct session *s, struct command *c)
{
	const struct args_authenticate *a = &c->imap->u.authenticate;
	struct span initial = { 0 };

	if (a->has_initial)
		initial = a->initial.bytes > 0 ? a->initial : span_str("");
	dialog_authenticate(&s->dialog, a->mechanism, initial);
}
