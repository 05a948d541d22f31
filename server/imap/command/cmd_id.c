/* cmd_id.c: ID (RFC 2971) and NAMESPACE (RFC 2342).
 *
 * Steps: id_run() and namespace_run() answer at once. */
#include "server/config/config.h"
#include "server/imap/command/commands.h"
#include "server/imap/session/place.h"
#include "storage/base/logfmt.h"
#include "storage/base/name_style.h"

enum { ID_LOGGED_FIELDS = 4 }; /* name, version, os, ... whatever comes first */

/* The client says who it is: worth a line, and no more than that. It may say so a million times,
 * also without a login. */
static void log_client(const struct session *s, const struct args_id *a)
{
	struct log_field fields[ID_LOGGED_FIELDS + 3] = { LOG_SESSION(s->dialog.id) };
	static const char *const keys[] = { "name", "version", "os", "vendor" };
	uint64_t left_out;
	size_t n = 1;

	for (uint32_t i = 0; i < a->count && n <= ID_LOGGED_FIELDS; i++)
		for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++)
			if (span_is(a->fields[i].name, keys[k]) && a->fields[i].value.at != NULL &&
			    n <= ID_LOGGED_FIELDS)
				fields[n++] = LOG_SPAN(keys[k], a->fields[i].value);
	if (n == 1 || !log_enabled(LOG_LEVEL_INFO) || !loop_may_log(s->dialog.loop, &left_out))
		return;
	fields[n++] = LOG_LEFT_OUT(left_out);
	fields[n] = LOG_END;
	log_event(LOG_LEVEL_INFO, "client", fields);
}

static struct span field_of(const struct args_id *a, const char *name)
{
	for (uint32_t i = 0; i < a->count; i++)
		if (span_is(a->fields[i].name, name) && a->fields[i].value.at != NULL)
			return a->fields[i].value;
	return span_str("");
}

/* "Roundcube 1.6.5" */
static void take_program(struct session *s, const struct args_id *a)
{
	struct span name = field_of(a, "name"), version = field_of(a, "version");
	struct buf text = { 0 };

	buf_put_span(&text, name);
	if (name.bytes > 0 && version.bytes > 0) {
		buf_putc(&text, ' ');
		buf_put_span(&text, version);
	}
	visitor_name(&s->dialog.who, s->dialog.client.front, buf_span(&text));
	buf_free(&text);
}

void id_run(struct session *s, struct command *c)
{
	log_client(s, &c->imap->u.id);
	take_program(s, &c->imap->u.id);
	buf_puts(session_out(s), "* ID (\"name\" \"Tidemark\")\r\n");
	session_answer(s, RESPONSE_OK, NULL, "ID completed");
}

/* " ((prefix separator))"; `top` NULL: NIL; "": no prefix. */
static void put_namespace(struct session *s, const char *top)
{
	char separator = name_separator(s->parser.dialect.names);
	struct buf *out = session_out(s);

	if (top == NULL) {
		buf_puts(out, " NIL");
		return;
	}
	buf_puts(out, " ((\"");
	buf_puts(out, top);
	if (*top != '\0')
		buf_putc(out, separator);
	buf_puts(out, "\" ");
	session_put_separator(s);
	buf_puts(out, "))");
}

void namespace_run(struct session *s, struct command *c)
{
	bool sharing = place_sharing(s);
	bool below_inbox = (s->parser.dialect.names & NAMES_BELOW_INBOX) != 0;

	(void)c;
	buf_puts(session_out(s), "* NAMESPACE");
	put_namespace(s, below_inbox ? "INBOX" : "");
	put_namespace(s, sharing ? NAMESPACE_OTHERS : NULL);
	put_namespace(s, sharing && place_shared_accounts(s)->count > 0 ? NAMESPACE_SHARED : NULL);
	buf_puts(session_out(s), "\r\n");
	session_answer(s, RESPONSE_OK, NULL, "NAMESPACE completed");
}
