/* pop3_commands.c: which command may be given when, and those that need no file of their own. */
#include "server/pop3/pop3_private.h"

/* It was none. */
static void refuse(struct pop3_session *s, const char *text)
{
	pop3_err(s, NULL, text);
	dialog_count_bad(&s->dialog);
}

static void apop(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	pop3_err(s, NULL, "APOP is not available, use USER and PASS, or AUTH");
}

static void stls(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	if (dialog_offers_tls(&s->dialog)) {
		pop3_ok(s, "Begin TLS negotiation");
		dialog_start_tls(&s->dialog);
	} else {
		pop3_err(s, NULL,
			 conn_is_tls(s->dialog.conn) ? "TLS is already active"
						     : "TLS is not available");
	}
}

/* Names, passwords and messages are UTF-8 in any case. */
static void utf8(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	pop3_ok(s, "UTF-8 enabled");
}

static void noop(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	pop3_ok(s, "NOOP completed");
}

static void quit(struct pop3_session *s, const struct pop3_command *c)
{
	(void)c;
	if (s->state == TRANSACTION) {
		pop3_update(s, true);
		return;
	}
	pop3_ok(s, "Bye");
	dialog_close(&s->dialog);
}

enum { BEFORE = 1 << AUTHORIZATION, AFTER = 1 << TRANSACTION };

static const struct {
	unsigned states;
	void (*run)(struct pop3_session *s, const struct pop3_command *c);
} commands[POP3_VERBS] = {
	[POP3_USER] = { BEFORE, pop3_user },
	[POP3_PASS] = { BEFORE, pop3_pass },
	[POP3_AUTH] = { BEFORE, pop3_auth },
	[POP3_APOP] = { BEFORE, apop },
	[POP3_STLS] = { BEFORE, stls },
	[POP3_UTF8] = { BEFORE, utf8 },
	[POP3_CAPA] = { BEFORE | AFTER, pop3_capa },
	[POP3_QUIT] = { BEFORE | AFTER, quit },
	[POP3_STAT] = { AFTER, pop3_stat },
	[POP3_LIST] = { AFTER, pop3_list },
	[POP3_UIDL] = { AFTER, pop3_list },
	[POP3_RETR] = { AFTER, pop3_retr },
	[POP3_TOP] = { AFTER, pop3_retr },
	[POP3_DELE] = { AFTER, pop3_dele },
	[POP3_RSET] = { AFTER, pop3_rset },
	[POP3_NOOP] = { AFTER, noop },
};

static void take_command(struct pop3_session *s, struct span line)
{
	struct pop3_command c;

	pop3_parse(line, &c);
	s->verb = c.verb;
	if (c.verb == POP3_UNKNOWN)
		refuse(s, "Unknown command");
	else if ((commands[c.verb].states & (1u << s->state)) == 0)
		refuse(s, s->state == AUTHORIZATION ? "Log in first" : "Already logged in");
	else if (c.fault != NULL)
		refuse(s, c.fault);
	else
		commands[c.verb].run(s, &c);
}

/* Programs and people that send LF alone are understood. */
void pop3_take_line(struct dialog *d, enum line how, struct span line)
{
	struct pop3_session *s = pop3_session_of(d);

	s->begun = s->complete = false;
	s->verb = POP3_UNKNOWN;
	if (how == LINE_TOO_LONG)
		refuse(s, "Line too long");
	else
		take_command(s, line);
}
