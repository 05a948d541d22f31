/* grammar_notify.c: NOTIFY (RFC 5465 8). Events may also stand without their parentheses, as in the
 * RFC's own examples. */
#include "server/imap/syntax/grammar.h"
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

const struct notify_event_name notify_event_names[NOTIFY_EVENTS] = {
	{ "MessageNew", NOTIFY_MESSAGE_NEW },
	{ "MessageExpunge", NOTIFY_MESSAGE_EXPUNGE },
	{ "FlagChange", NOTIFY_FLAG_CHANGE },
	{ "AnnotationChange", NOTIFY_ANNOTATION_CHANGE },
	{ "MailboxName", NOTIFY_MAILBOX_NAME },
	{ "SubscriptionChange", NOTIFY_SUBSCRIPTION_CHANGE },
	{ "MailboxMetadataChange", NOTIFY_MAILBOX_METADATA },
	{ "ServerMetadataChange", NOTIFY_SERVER_METADATA },
};

static bool is_of_selected(const struct notify_group *g)
{
	return g->of == NOTIFY_SELECTED || g->of == NOTIFY_SELECTED_DELAYED;
}

static enum parse filter(struct cursor *c, struct notify_group *g)
{
	static const struct word_bit filters[] = {
		{ "SELECTED", NOTIFY_SELECTED },
		{ "SELECTED-DELAYED", NOTIFY_SELECTED_DELAYED },
		{ "INBOXES", NOTIFY_PERSONAL }, /* mail can be delivered to any folder */
		{ "PERSONAL", NOTIFY_PERSONAL },
		{ "SUBSCRIBED", NOTIFY_SUBSCRIBED },
		{ "SUBTREE", NOTIFY_SUBTREE },
		{ "MAILBOXES", NOTIFY_MAILBOXES },
		{ NULL, 0 },
	};
	unsigned of = 0;

	TRY(take_word_bit(c, filters, "Unknown mailbox specifier", &of));
	g->of = (enum notify_of)of;
	return PARSE_OK;
}

static enum parse add_name(struct cursor *c, struct arena *a, struct notify_group *g)
{
	struct span raw = { NULL, 0 };

	TRY(lex_astring(c, a, &raw));
	g->names = arena_more(a, g->names, g->name_count, sizeof(*g->names));
	take_name(c, raw, a, &g->names[g->name_count++]);
	return PARSE_OK;
}

/* one-or-more-mailbox */
static enum parse names(struct cursor *c, struct arena *a, struct notify_group *g)
{
	bool more = false;
	char ch = '\0';

	TRY(lex_space(c));
	TRY(lex_peek(c, &ch));
	if (ch != '(')
		return add_name(c, a, g);
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected a mailbox");
	while (more) {
		TRY(add_name(c, a, g));
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}

/* "(" fetch-att *(SP fetch-att) ")" behind the blank after MessageNew, if that is what comes. */
static enum parse attributes(struct cursor *c, struct arena *a, const struct notify_group *g,
			     struct args_notify *args)
{
	struct cursor next = *c;
	char ch = '\0';

	TRY(lex_peek(&next, &ch));
	if (ch != ' ')
		return PARSE_OK;
	TRY(lex_space(&next));
	TRY(lex_peek(&next, &ch));
	if (ch != '(')
		return PARSE_OK;
	if (!is_of_selected(g))
		return lex_bad(c, "Fetch attributes for MessageNew are allowed only with SELECTED");
	*c = next;
	args->has_items = true;
	return fetch_items_parse(c, a, &args->items);
}

static enum parse event(struct cursor *c, struct arena *a, struct notify_group *g,
			struct args_notify *args)
{
	struct span name = { NULL, 0 };

	TRY(lex_atom(c, &name));
	for (size_t i = 0; i < NOTIFY_EVENTS; i++) {
		if (!span_is(name, notify_event_names[i].name))
			continue;
		g->events |= notify_event_names[i].event;
		return notify_event_names[i].event == NOTIFY_MESSAGE_NEW ? attributes(c, a, g, args)
									 : PARSE_OK;
	}
	args->unknown_event = true;
	return PARSE_OK;
}

/* Which events go together (5), and which with SELECTED (6.1). */
static enum parse check(struct cursor *c, const struct notify_group *g)
{
	const unsigned both = NOTIFY_MESSAGE_NEW | NOTIFY_MESSAGE_EXPUNGE;

	if ((g->events & NOTIFY_OF_MESSAGES) != 0 && (g->events & both) != both)
		return lex_bad(c, "Message events require both MessageNew and MessageExpunge");
	if (is_of_selected(g) && (g->events & ~(unsigned)NOTIFY_OF_MESSAGES) != 0)
		return lex_bad(c, "SELECTED allows only message events");
	return PARSE_OK;
}

/* Behind the mailboxes: SP ("(" event *(SP event) ")" / "NONE"), up to the group's end. */
static enum parse events(struct cursor *c, struct arena *a, struct notify_group *g,
			 struct args_notify *args)
{
	bool more = true, none = false, listed = false;
	char ch = '\0';

	TRY(lex_space(c));
	TRY(lex_peek(c, &ch));
	listed = ch == '(';
	if (!listed)
		TRY(lex_word_is(c, "NONE", &none));
	if (none)
		return lex_char(c, ')');
	if (listed)
		TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected an event");
	while (more) {
		TRY(event(c, a, g, args));
		TRY(lex_list_more(c, false, &more));
	}
	TRY(check(c, g));
	return listed ? lex_char(c, ')') : PARSE_OK;
}

static enum parse group(struct cursor *c, struct arena *a, struct args_notify *args)
{
	struct notify_group g = { 0 };

	TRY(lex_char(c, '('));
	TRY(filter(c, &g));
	for (uint32_t i = 0; is_of_selected(&g) && i < args->group_count; i++)
		if (is_of_selected(&args->groups[i]))
			return lex_bad(c, "SELECTED given twice");
	if (g.of == NOTIFY_SUBTREE || g.of == NOTIFY_MAILBOXES)
		TRY(names(c, a, &g));
	TRY(events(c, a, &g, args));
	args->groups = arena_more(a, args->groups, args->group_count, sizeof(g));
	args->groups[args->group_count++] = g;
	return PARSE_OK;
}

enum parse grammar_notify(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_notify *args = &cmd->u.notify;
	struct span word = { NULL, 0 };
	char ch = ' ';

	TRY(lex_space(c));
	TRY(lex_word(c, &word));
	if (span_is(word, "NONE"))
		return PARSE_OK;
	if (!span_is(word, "SET"))
		return lex_bad(c, "Expected SET or NONE");
	TRY(lex_space(c));
	TRY(lex_word_is(c, "STATUS", &args->status));
	if (args->status)
		TRY(lex_space(c));
	while (ch == ' ') {
		TRY(group(c, a, args));
		TRY(lex_peek(c, &ch));
		if (ch == ' ')
			TRY(lex_space(c));
	}
	return PARSE_OK;
}
