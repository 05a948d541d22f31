/* managesieve_scripts.c: the commands about scripts. What comes in is looked at by a worker first
 * (sieve.h), then kept (scripts.h).
 *
 *	PUTSCRIPT ----> check ----> scripts_ask() ----> answer
 *	CHECKSCRIPT --> check ----------------------------^
 *	others -------------------> scripts_ask() --------' */
#include "server/managesieve/managesieve_private.h"

#include <assert.h>

static const struct {
	const char *code, *text;
} refusals[] = {
	[SCRIPTS_MISSING] = { "NONEXISTENT", "There is no script of that name" },
	[SCRIPTS_EXISTS] = { "ALREADYEXISTS", "A script with that name already exists" },
	[SCRIPTS_IN_USE] = { "ACTIVE", "The active script cannot be deleted" },
	[SCRIPTS_TOO_MANY] = { "QUOTA/MAXSCRIPTS", "Too many scripts" },
	[SCRIPTS_TOO_BIG] = { "QUOTA/MAXSIZE", "The script is too big" },
	[SCRIPTS_FULL] = { "QUOTA", "The account's storage limit for scripts would be exceeded" },
};

static const char *done_text(enum managesieve_verb v)
{
	switch (v) {
	case MANAGESIEVE_HAVESPACE: return "There is enough space for the script";
	case MANAGESIEVE_PUTSCRIPT: return "Script stored";
	case MANAGESIEVE_CHECKSCRIPT: return "The script is valid";
	case MANAGESIEVE_LISTSCRIPTS: return "Scripts listed";
	case MANAGESIEVE_SETACTIVE: return "Active script changed";
	case MANAGESIEVE_GETSCRIPT: return "Script retrieved";
	case MANAGESIEVE_DELETESCRIPT: return "Script deleted";
	case MANAGESIEVE_RENAMESCRIPT: return "Script renamed";
	case MANAGESIEVE_AUTHENTICATE:
	case MANAGESIEVE_STARTTLS:
	case MANAGESIEVE_LOGOUT:
	case MANAGESIEVE_CAPABILITY:
	case MANAGESIEVE_NOOP:
	case MANAGESIEVE_UNAUTHENTICATE:
	case MANAGESIEVE_UNKNOWN:
	case MANAGESIEVE_VERBS: break;
	}
	return "Done";
}

/* ---- answers ---- */

/* The next line of `text`, which loses it, without its end. */
static struct span take_line(struct span *text)
{
	const char *lf = memchr(text->at, '\n', text->bytes);
	size_t n = lf == NULL ? text->bytes : (size_t)(lf - text->at);
	struct span line = span_of(text->at, n);

	n += lf != NULL;
	*text = span_of(text->at + n, text->bytes - n);
	return line;
}

/* What a worker has said of the script, with CRLF between the lines (RFC 5804 2.6). A mistake has
 * the script's name before the number of its line: Roundcube marks the lines that it finds so. */
static void answer_lines(struct managesieve_session *s, const char *status, const char *code,
			 struct span text)
{
	struct span name = code == NULL ? s->name : (struct span){ 0 };
	struct buf out = { 0 };

	while (text.bytes > 0) {
		struct span line = take_line(&text);

		if (out.bytes > 0)
			buf_puts(&out, "\r\n");
		if (name.bytes > 0 && line.bytes > 5 && memcmp(line.at, "line ", 5) == 0) {
			buf_put_span(&out, name);
			buf_puts(&out, ": ");
		}
		buf_put_span(&out, line);
	}
	managesieve_reply(s, status, code,
			  out.bytes > 0 ? buf_span(&out) : span_str("The script is invalid"));
	buf_free(&out);
}

/* What the script's writer should know comes with the OK. */
static void answer_done(struct managesieve_session *s)
{
	if (s->warnings.bytes > 0)
		answer_lines(s, "OK", "WARNINGS", s->warnings);
	else
		managesieve_ok(s, done_text(s->command.verb));
}

static void answer_failed(struct managesieve_session *s, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__SIGNED_OUT || outcome == TM__OUTCOME__NO_ACCOUNT)
		managesieve_bye(s, NULL,
				"Signed out by the operator, or because the password was changed");
	else if (outcome == TM__OUTCOME__UNKNOWN_FATE)
		managesieve_bye(s, "TRYLATER",
				"It is unknown whether the command was executed; please check");
	else if (outcome == TM__OUTCOME__NO_PERMISSION)
		managesieve_no(
			s, NULL,
			"This login may not send mail, but this or another script could do so");
	else if (outcome == TM__OUTCOME__CANNOT)
		managesieve_no(s, NULL,
			       "Scripts cannot be changed until all nodes are upgraded (tidemark "
			       "node finalize)");
	else
		managesieve_no(s, "TRYLATER", "Temporarily unavailable, try again later");
}

static void put_list(struct buf *out, const struct script_list *l)
{
	for (size_t i = 0; i < l->count; i++) {
		managesieve_put_string(out, l->at[i].name);
		buf_puts(out, l->at[i].active ? " ACTIVE\r\n" : "\r\n");
	}
}

/* A literal: clients expect one. */
static void put_script(struct buf *out, struct span text)
{
	buf_printf(out, "{%zu}\r\n", text.bytes);
	buf_put_span(out, text);
	buf_puts(out, "\r\n");
}

static void on_scripts(void *data, const struct scripts_result *r)
{
	struct managesieve_session *s = data;

	s->call = NULL;
	if (r->answer == SCRIPTS_FAILED) {
		answer_failed(s, r->outcome);
	} else if (r->answer != SCRIPTS_DONE) {
		managesieve_no(s, refusals[r->answer].code, refusals[r->answer].text);
	} else {
		if (r->list != NULL)
			put_list(dialog_out(&s->dialog), r->list);
		if (r->text.at != NULL)
			put_script(dialog_out(&s->dialog), r->text);
		answer_done(s);
	}
	dialog_go_on(&s->dialog);
}

/* ---- asking ---- */

static void ask(struct managesieve_session *s, enum scripts_verb verb)
{
	const struct scripts_wish wish = {
		.verb = verb,
		.account = s->dialog.who.account,
		.asker = &s->dialog.who.asker,
		.name = s->name,
		.to = s->text,
		.text = s->text,
		.bytes = s->command.number,
	};

	dialog_wait(&s->dialog);
	s->call = scripts_ask(s->dialog.client.front, &wish, on_scripts, s);
}

static void on_checked(void *data, enum sieve_verdict v, struct span text)
{
	struct managesieve_session *s = data;

	s->check = NULL;
	if (!dialog_is_heard(&s->dialog)) { /* then it is not stored, either */
		dialog_go_on(&s->dialog);
		return;
	}
	if (v == SIEVE_GOOD && s->command.verb == MANAGESIEVE_PUTSCRIPT) {
		s->warnings = arena_copy(dialog_arena(&s->dialog), text);
		ask(s, SCRIPTS_PUT);
		return;
	}
	if (v == SIEVE_GOOD) {
		s->warnings = text;
		answer_done(s);
	} else if (v == SIEVE_BAD) {
		answer_lines(s, "NO", NULL, text);
	} else {
		managesieve_no(s, "TRYLATER", "The script cannot be checked now, try again later");
	}
	dialog_go_on(&s->dialog);
}

/* An empty one is valid: people empty the editor. CHECKSCRIPT knows no quota (RFC 5804 2.12). */
static void check(struct managesieve_session *s, struct span text)
{
	if (text.bytes > SCRIPT_MAX_BYTES && s->command.verb == MANAGESIEVE_PUTSCRIPT) {
		managesieve_no(s, "QUOTA/MAXSIZE", refusals[SCRIPTS_TOO_BIG].text);
	} else {
		struct arena *a = dialog_arena(&s->dialog);

		dialog_wait(&s->dialog);
		s->text = text.bytes == 0 ? span_str("") : arena_copy(a, text);
		s->check = sieve_check(managesieve_of(s)->sieve, conn_loop(s->dialog.conn),
				       s->dialog.who.account, s->text, on_checked, s);
	}
}

/* As it is kept, in the arena; false: it is answered. */
static bool take_name(struct managesieve_session *s, struct span raw, struct span *ret)
{
	struct buf name = { 0 };
	bool good = script_name_put(raw, &name);

	if (good)
		*ret = arena_copy(dialog_arena(&s->dialog), buf_span(&name));
	else
		managesieve_no(s, NULL, "The name of the script is invalid");
	buf_free(&name);
	return good;
}

void managesieve_run_script(struct managesieve_session *s)
{
	const struct managesieve_command *c = &s->command;
	enum managesieve_verb v = c->verb;
	bool nameless = v == MANAGESIEVE_LISTSCRIPTS || v == MANAGESIEVE_CHECKSCRIPT ||
			(v == MANAGESIEVE_SETACTIVE && c->args[0].bytes == 0);

	s->name = s->text = s->warnings = (struct span){ 0 };
	if (!nameless && !take_name(s, c->args[0], &s->name))
		return;
	switch (v) {
	case MANAGESIEVE_HAVESPACE: ask(s, SCRIPTS_HAVE_SPACE); return;
	case MANAGESIEVE_PUTSCRIPT: check(s, c->args[1]); return;
	case MANAGESIEVE_CHECKSCRIPT: check(s, c->args[0]); return;
	case MANAGESIEVE_LISTSCRIPTS: ask(s, SCRIPTS_LIST); return;
	case MANAGESIEVE_SETACTIVE: ask(s, SCRIPTS_ACTIVATE); return;
	case MANAGESIEVE_GETSCRIPT: ask(s, SCRIPTS_GET); return;
	case MANAGESIEVE_DELETESCRIPT: ask(s, SCRIPTS_DELETE); return;
	case MANAGESIEVE_RENAMESCRIPT:
		if (take_name(s, c->args[1], &s->text))
			ask(s, SCRIPTS_RENAME);
		return;
	case MANAGESIEVE_AUTHENTICATE:
	case MANAGESIEVE_STARTTLS:
	case MANAGESIEVE_LOGOUT:
	case MANAGESIEVE_CAPABILITY:
	case MANAGESIEVE_NOOP:
	case MANAGESIEVE_UNAUTHENTICATE:
	case MANAGESIEVE_UNKNOWN:
	case MANAGESIEVE_VERBS: break;
	}
	assert(false && "a command that is not about scripts");
}

void managesieve_drop_script(struct managesieve_session *s)
{
	if (s->check == NULL && s->call == NULL)
		return;
	sieve_check_drop(&s->check);
	scripts_drop(&s->call);
	dialog_go_on(&s->dialog);
}
