/* pop3.c: the session: from the greeting to the end.
 *
 *	AUTHORIZATION --login, INBOX is read--> TRANSACTION --QUIT--> UPDATE --> the end
 *
 * A session whose connection is gone lingers until the messages that were retrieved are marked as
 * \Seen; nothing is deleted without QUIT. */
#include "server/pop3/pop3_limits.h"
#include "server/pop3/pop3_private.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>

static const struct dialog_protocol protocol;

/* ---- the process-wide part ---- */

static struct counter *command_counter(struct metrics *m, enum pop3_verb v, const char *outcome)
{
	char label[64];

	(void)g_snprintf(label, sizeof(label), "command=\"%s\",outcome=\"%s\"", pop3_verb_name(v),
			 outcome);
	return metrics_counter(m, "tidemark_pop3_commands_total", label,
			       "POP3 commands answered, by `command` and `outcome`.");
}

static void register_metrics(struct pop3 *p, struct metrics *m)
{
	for (enum pop3_verb v = 0; v < POP3_VERBS; v++) {
		p->commands[v][0] = command_counter(m, v, "ok");
		p->commands[v][1] = command_counter(m, v, "err");
	}
	p->retrieved = metrics_counter(m, "tidemark_pop3_messages_retrieved_total", NULL,
				       "Whole messages sent by POP3.");
	p->deleted = metrics_counter(m, "tidemark_pop3_messages_deleted_total", NULL,
				     "Messages deleted by POP3.");
}

struct pop3 *pop3_create(const struct pop3_options *o)
{
	struct pop3 *p = g_new0(struct pop3, 1);

	dialog_service_init(&p->dialog, &protocol, o->accounts,
			    metrics_gauge(o->metrics, "tidemark_pop3_sessions", NULL,
					  "Open POP3 connections."));
	dialog_service_measure(&p->dialog, o->metrics);
	p->hostname = g_strdup(o->hostname);
	register_metrics(p, o->metrics);
	return p;
}

void pop3_free(struct pop3 **p)
{
	if (*p == NULL)
		return;
	g_free((*p)->hostname);
	g_free(*p);
	*p = NULL;
}

struct pop3 *pop3_of(const struct pop3_session *s)
{
	return (struct pop3 *)s->dialog.service;
}

struct pop3_session *pop3_session_of(struct dialog *d)
{
	assert(d->service->protocol == &protocol);
	return (struct pop3_session *)d;
}

/* ---- answers ---- */

void pop3_ok(struct pop3_session *s, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	char *text = g_strdup_vprintf(fmt, args);
	va_end(args);
	buf_printf(dialog_out(&s->dialog), "+OK %s\r\n", text);
	g_free(text);
	counter_add(pop3_of(s)->commands[s->verb][0], 1);
}

void pop3_err(struct pop3_session *s, const char *code, const char *text)
{
	struct buf *out = dialog_out(&s->dialog);

	buf_puts(out, "-ERR ");
	if (code != NULL)
		buf_printf(out, "[%s] ", code);
	buf_printf(out, "%s\r\n", text);
	counter_add(pop3_of(s)->commands[s->verb][1], 1);
}

/* ---- the dialog ---- */

static void greet(struct dialog *d)
{
	const struct pop3 *p = pop3_of(pop3_session_of(d));

	buf_printf(dialog_out(d), "+OK %s Tidemark POP3 ready\r\n", p->hostname);
}

/* Unasked the client takes it for the answer to what it says next. Who is silent, or talks
 * nonsense, is left without a word (RFC 1939 3). */
static void bye(struct dialog *d, enum dialog_end why, const char *text)
{
	struct pop3_session *s = pop3_session_of(d);
	bool within_answer = s->begun && !s->complete;

	if (!dialog_is_waiting(d))
		s->verb = POP3_UNKNOWN; /* no command is answered by it */
	if (why == DIALOG_UNKNOWN)
		pop3_err(s, "SYS/TEMP", "It is unknown whether the messages were deleted");
	else if (!within_answer && why != DIALOG_SILENT && why != DIALOG_NONSENSE)
		pop3_err(s, "SYS/TEMP", text);
}

static void closed(struct dialog *d, enum conn_end why)
{
	const struct pop3_session *s = pop3_session_of(d);

	if (d->who.account != NULL)
		log_info("logged out", LOG_SESSION(d->id), LOG_STR("service", "pop3"),
			 LOG_STR("account", d->who.name), LOG_STR("why", conn_end_name(why)),
			 LOG_U64("retrieved", s->retrieved), LOG_U64("deleted", s->deleted));
}

static void end(struct dialog *d)
{
	struct pop3_session *s = pop3_session_of(d);

	if (s->state == TRANSACTION && s->seen.count > 0)
		pop3_update(s, false);
	if (dialog_is_waiting(d))
		return;
	maildrop_free(&s->drop);
	uidset_free(&s->seen);
	uidset_free(&s->todo);
	part_text_free(&s->part);
}

static const struct dialog_protocol protocol = {
	.name = "pop3",
	.session_bytes = sizeof(struct pop3_session),
	.line_max_bytes = POP3_LINE_MAX_BYTES,
	.idle_seconds = POP3_IDLE_MAX_SECONDS,
	.greet = greet,
	.line = pop3_take_line,
	.login_done = pop3_login_done,
	.bye = bye,
	.closed = closed,
	.end = end,
};
