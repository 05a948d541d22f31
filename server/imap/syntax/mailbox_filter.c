#include "server/imap/syntax/mailbox_filter.h"

#include "server/imap/syntax/grammar.h"

static enum parse add_name(struct cursor *c, struct arena *a, struct mailbox_filter *f,
			   uint32_t *capacity)
{
	struct span raw = { NULL, 0 };

	TRY(lex_astring(c, a, &raw));
	if (f->count == *capacity) {
		struct mailbox_name *old = f->names;

		*capacity = *capacity == 0 ? 1 : 2 * *capacity;
		f->names = arena_alloc(a, *capacity * sizeof(old[0]));
		if (old != NULL)
			memcpy(f->names, old, f->count * sizeof(old[0]));
	}
	take_name(c, raw, a, &f->names[f->count++]);
	return PARSE_OK;
}

/* SP one-or-more-mailbox */
static enum parse take_names(struct cursor *c, struct arena *a, struct mailbox_filter *f)
{
	uint32_t capacity = 0;
	bool list = false, more = false;

	TRY(lex_space(c));
	TRY(lex_if_char(c, '(', &list));
	do {
		TRY(add_name(c, a, f, &capacity));
		if (list)
			TRY(lex_list_more(c, false, &more));
	} while (more);
	return PARSE_OK;
}

enum parse mailbox_filter_parse(struct cursor *c, struct arena *a, struct mailbox_filter *ret)
{
	static const struct word_bit kinds[] = {
		{ "SELECTED", FILTER_SELECTED },   { "INBOXES", FILTER_INBOXES },
		{ "PERSONAL", FILTER_PERSONAL },   { "SUBSCRIBED", FILTER_SUBSCRIBED },
		{ "SUBTREE", FILTER_SUBTREE },     { "SUBTREE-ONE", FILTER_SUBTREE_ONE },
		{ "MAILBOXES", FILTER_MAILBOXES }, { NULL, 0 },
	};
	unsigned kind = 0;

	TRY(take_word_bit(c, kinds, "Unknown mailbox specifier", &kind));
	*ret = (struct mailbox_filter){ .kind = (enum mailbox_filter_kind)kind };
	return kind >= FILTER_SUBTREE ? take_names(c, a, ret) : PARSE_OK;
}
