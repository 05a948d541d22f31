/* cmd_enable.c: ENABLE (RFC 5161), also while a mailbox is selected (Q2). What is not known is
 * ignored.
 *
 * Steps: enable_run() answers at once. */
#include "server/imap/command/commands.h"
#include "server/imap/session/metadata_news.h"

static bool is_named(const struct command *c, const char *name)
{
	const struct args_enable *a = &c->imap->u.enable;

	for (uint32_t i = 0; i < a->count; i++)
		if (span_is(a->names[i], name))
			return true;
	return false;
}

static void enable(struct session *s, struct command *c)
{
	struct buf *out = session_out(s);
	bool condstore = is_named(c, "CONDSTORE"), qresync = is_named(c, "QRESYNC");
	bool utf8 = is_named(c, "UTF8=ACCEPT");
	bool rev2 = is_named(c, "IMAP4rev2") && session_knows(s, FEATURE_REV2);

	buf_puts(out, "* ENABLED");
	if (condstore)
		buf_puts(out, " CONDSTORE");
	if (qresync)
		buf_puts(out, " QRESYNC");
	if (is_named(c, "METADATA") && s->metadata_news != NULL)
		buf_puts(out, " METADATA");
	if (rev2)
		buf_puts(out, " IMAP4rev2");
	if (utf8)
		buf_puts(out, " UTF8=ACCEPT");
	buf_puts(out, "\r\n");
	if (condstore || qresync)
		session_become_aware(s);
	s->qresync = s->qresync || qresync;
	s->utf8_accept = s->utf8_accept || utf8;
	s->rev2 = s->rev2 || rev2;
	s->parser.dialect.utf8 = s->rev2 || s->utf8_accept;
	if (rev2)
		uidset_clear(&s->selected.recent);
	session_answer(s, RESPONSE_OK, NULL, "ENABLE completed");
}

void enable_run(struct session *s, struct command *c)
{
	if (is_named(c, "METADATA") && s->metadata_news == NULL &&
	    session_knows(s, FEATURE_METADATA))
		metadata_news_enable(s, enable);
	else
		enable(s, c);
}
