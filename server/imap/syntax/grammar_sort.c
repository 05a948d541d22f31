/* grammar_sort.c: SORT and THREAD with their UID forms (RFC 5256, 5957, ESORT 5267). */
#include "server/imap/syntax/grammar.h"
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

static enum parse take_key(struct cursor *c, struct arena *a, struct note_list *notes, uint8_t *ret)
{
	static const struct word_bit keys[] = {
		{ "ANNOTATION", SORT_NOTE },
		{ "ARRIVAL", SORT_ARRIVAL },
		{ "CC", SORT_CC },
		{ "DATE", SORT_DATE },
		{ "DISPLAYFROM", SORT_DISPLAY_FROM },
		{ "DISPLAYTO", SORT_DISPLAY_TO },
		{ "FROM", SORT_FROM },
		{ "RELEVANCY", SORT_RELEVANCY },
		{ "SIZE", SORT_SIZE },
		{ "SUBJECT", SORT_SUBJECT },
		{ "TO", SORT_TO },
		{ NULL, 0 },
	};
	bool reverse = false;
	unsigned key = 0;

	TRY(lex_word_is(c, "REVERSE", &reverse));
	if (reverse)
		TRY(lex_space(c));
	TRY(take_word_bit(c, keys, "Unknown sort criterion", &key));
	*ret = (uint8_t)(key | (reverse ? SORT_REVERSE : 0));
	if (key != SORT_NOTE)
		return PARSE_OK;
	if (notes->count == 0)
		notes->at = arena_alloc(a, SORT_CRITERIA_MAX * sizeof(*notes->at));
	TRY(lex_space(c));
	return note_sort_parse(c, a, &notes->at[notes->count++]);
}

/* "(" key *(SP key) ")" */
static enum parse take_keys(struct cursor *c, struct arena *a, struct args_search *args)
{
	uint8_t keys[SORT_CRITERIA_MAX];
	size_t n = 0;
	bool more = false;

	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Missing sort criterion");
	while (more) {
		if (n == SORT_CRITERIA_MAX)
			return lex_bad(c, "Too many sort criteria");
		TRY(take_key(c, a, &args->notes, &keys[n++]));
		TRY(lex_list_more(c, false, &more));
	}
	args->keys = arena_copy(a, span_of(keys, n));
	return PARSE_OK;
}

/* SP charset 1*(SP search-key) */
static enum parse take_criteria(struct cursor *c, struct arena *a, struct search_program *ret)
{
	TRY(lex_space(c));
	TRY(lex_astring(c, a, &ret->charset));
	TRY(lex_space(c));
	return search_program_parse(c, a, ret);
}

enum parse grammar_sort(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_search *args = &cmd->u.search;
	bool extended = false;
	char ch = '\0';

	TRY(lex_space(c));
	TRY(lex_peek(c, &ch));
	if (ch != '(')
		TRY(lex_word_is(c, "RETURN", &extended));
	if (extended)
		TRY(take_search_return(c, a, args));
	TRY(take_keys(c, a, args));
	return take_criteria(c, a, &args->program);
}

enum parse grammar_thread(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	static const struct word_bit kinds[] = {
		{ "ORDEREDSUBJECT", THREADS_ORDEREDSUBJECT },
		{ "REFERENCES", THREADS_REFERENCES },
		{ "REFS", THREADS_REFS },
		{ NULL, 0 },
	};
	struct args_search *args = &cmd->u.search;
	unsigned kind = 0;

	TRY(lex_space(c));
	TRY(take_word_bit(c, kinds, "Unknown threading algorithm", &kind));
	args->thread = (enum thread_kind)kind;
	return take_criteria(c, a, &args->program);
}
