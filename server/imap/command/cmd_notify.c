/* cmd_notify.c: NOTIFY (RFC 5465): from now on the session is told of what it names, and of nothing
 * else; server/imap/session/notify.h does that.
 *
 * Steps: notify_run() looks whether all is possible; set() after the annotations are known, if they
 * are watched; on_set() answers. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/session/metadata_news.h"
#include "server/imap/session/notify.h"
#include "storage/base/limits.h"

static const char *bad_event_code(struct session *s, struct command *c)
{
	struct buf *text = &session_scratch(s)->text;

	buf_reset(text);
	buf_puts(text, "BADEVENT (");
	for (size_t i = 0; i < NOTIFY_EVENTS; i++)
		buf_printf(text, "%s%s", i == 0 ? "" : " ", notify_event_names[i].name);
	buf_putc(text, ')');
	return answer_keep(c, text);
}

static void on_set(struct session *s, struct command *c)
{
	Tm__Outcome outcome = notify_end_set(s);

	(void)c;
	if (outcome == TM__OUTCOME__DONE)
		session_answer(s, RESPONSE_OK, NULL, "NOTIFY completed");
	else if (outcome == TM__OUTCOME__LIMIT)
		session_answer(s, RESPONSE_NO, "NOTIFICATIONOVERFLOW", "Too many mailboxes");
	else
		answer_failed(s, outcome, "", ABOUT_MAILBOX);
}

static void set(struct session *s, struct command *c)
{
	notify_set(s, &c->imap->u.notify, on_set);
}

static bool has_too_many_names(const struct args_notify *a)
{
	size_t count = 0;

	for (uint32_t i = 0; i < a->group_count; i++)
		count += a->groups[i].name_count;
	return count > NOTIFY_NAMES_MAX;
}

static bool wants_metadata(const struct args_notify *a)
{
	unsigned events = 0;

	for (uint32_t i = 0; i < a->group_count; i++)
		events |= a->groups[i].events;
	return (events & (NOTIFY_MAILBOX_METADATA | NOTIFY_SERVER_METADATA)) != 0;
}

void notify_run(struct session *s, struct command *c)
{
	const struct args_notify *a = &c->imap->u.notify;

	if (a->unknown_event) {
		session_answer(s, RESPONSE_NO, bad_event_code(s, c), "Unknown event");
	} else if (!session_knows(s, FEATURE_NEWS)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "NOTIFY is not available until all nodes are upgraded "
			       "(tidemark node finalize)");
	} else if (has_too_many_names(a)) {
		session_answer(s, RESPONSE_NO, "NOTIFICATIONOVERFLOW", "Too many mailbox names");
	} else if (a->group_count == 0) {
		notify_none(s);
		session_answer(s, RESPONSE_OK, NULL, "NOTIFY completed");
	} else {
		if ((a->items.simple & FETCH_MODSEQ) != 0)
			session_become_aware(s);
		if (wants_metadata(a) && s->metadata_news == NULL)
			metadata_news_enable(s, set);
		else
			set(s, c);
	}
}
