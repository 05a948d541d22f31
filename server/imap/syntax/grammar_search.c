/* grammar_search.c: SEARCH and UID SEARCH (RFC 3501 6.4.4, 4466 2.6, ESEARCH 4731, SEARCHRES 5182,
 * PARTIAL 9394), ESEARCH over several mailboxes (7377), and CANCELUPDATE (5267). The keys are
 * search_program.c's. */
#include "server/imap/syntax/grammar.h"
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

enum parse take_partial(struct cursor *c, struct partial_range *ret)
{
	bool negative = false;

	TRY(lex_if_char(c, '-', &ret->backwards));
	TRY(lex_nz_number(c, &ret->from));
	TRY(lex_char(c, ':'));
	TRY(lex_if_char(c, '-', &negative));
	if (negative != ret->backwards)
		return lex_bad(c, "Both ends of a PARTIAL range must have the same sign");
	return lex_nz_number(c, &ret->to);
}

/* "(" fetch-att *(SP fetch-att) ")" behind UPDATE, if that is what comes (RFC 5465 7). */
static enum parse update_items(struct cursor *c, struct arena *a, struct args_search *args)
{
	struct cursor next = *c;
	bool more = false;
	char ch = '\0';

	TRY(lex_peek(&next, &ch));
	if (ch != ' ')
		return PARSE_OK;
	TRY(lex_list_more(&next, false, &more));
	TRY(lex_peek(&next, &ch));
	if (ch != '(')
		return PARSE_OK;
	*c = next;
	args->has_items = true;
	return fetch_items_parse(c, a, &args->items);
}

static enum parse return_option(struct cursor *c, struct arena *a, struct args_search *args)
{
	static const struct word_bit options[] = {
		{ "MIN", SEARCH_RETURN_MIN },
		{ "MAX", SEARCH_RETURN_MAX },
		{ "ALL", SEARCH_RETURN_ALL },
		{ "COUNT", SEARCH_RETURN_COUNT },
		{ "PARTIAL", SEARCH_RETURN_PARTIAL },
		{ "SAVE", SEARCH_RETURN_SAVE },
		{ "UPDATE", SEARCH_RETURN_UPDATE },
		{ "CONTEXT", SEARCH_RETURN_CONTEXT },
		{ "RELEVANCY", SEARCH_RETURN_RELEVANCY },
		{ NULL, 0 },
	};
	const unsigned lists = SEARCH_RETURN_ALL | SEARCH_RETURN_PARTIAL;
	unsigned bit = 0;

	TRY(take_word_bit(c, options, "Unknown SEARCH return option", &bit));
	if ((bit & lists) != 0 && (args->want & lists & ~(bit & SEARCH_RETURN_ALL)) != 0)
		return lex_bad(c, "Only one of PARTIAL and ALL is allowed"); /* RFC 9394, 3.1 */
	args->want |= bit;
	if (bit == SEARCH_RETURN_UPDATE)
		return update_items(c, a, args);
	if (bit != SEARCH_RETURN_PARTIAL)
		return PARSE_OK;
	TRY(lex_space(c));
	return take_partial(c, &args->partial);
}

enum parse take_search_return(struct cursor *c, struct arena *a, struct args_search *args)
{
	bool more = false;

	args->extended = true;
	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	if (!more)
		args->want = SEARCH_RETURN_ALL; /* RFC 4731, 3.1 */
	while (more) {
		TRY(return_option(c, a, args));
		TRY(lex_list_more(c, false, &more));
	}
	return lex_space(c);
}

/* ["RETURN" options SP] ["CHARSET" SP astring SP] search-key *(SP search-key) */
static enum parse take_search(struct cursor *c, struct arena *a, struct args_search *args)
{
	bool taken = false;

	TRY(lex_word_is(c, "RETURN", &taken));
	if (taken)
		TRY(take_search_return(c, a, args));
	TRY(lex_word_is(c, "CHARSET", &taken));
	if (taken) {
		TRY(lex_space(c));
		TRY(lex_astring(c, a, &args->program.charset));
		TRY(lex_space(c));
	}
	return search_program_parse(c, a, &args->program);
}

enum parse grammar_search(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	TRY(lex_space(c));
	return take_search(c, a, &cmd->u.search);
}

/* SP "(" source-mbox ")" SP; no scope-options are defined (RFC 7377 4). */
static enum parse take_sources(struct cursor *c, struct arena *a, struct args_search *args)
{
	struct mailbox_filter all[SEARCH_SOURCES_MAX];
	bool more = false;

	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected a mailbox specifier");
	while (more) {
		if (args->source_count == SEARCH_SOURCES_MAX)
			return lex_bad(c, "Too many mailbox specifiers");
		TRY(mailbox_filter_parse(c, a, &all[args->source_count++]));
		TRY(lex_list_more(c, false, &more));
	}
	args->sources = arena_alloc(a, args->source_count * sizeof(*all));
	memcpy(args->sources, all, args->source_count * sizeof(*all));
	return lex_space(c);
}

/* Its answers are always ESEARCH responses with UIDs (RFC 7377 2.1). */
enum parse grammar_esearch(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_search *args = &cmd->u.search;
	bool has_sources = false;

	cmd->uid = true;
	args->extended = true;
	TRY(lex_space(c));
	TRY(lex_word_is(c, "IN", &has_sources));
	if (has_sources)
		TRY(take_sources(c, a, args));
	TRY(take_search(c, a, args));
	if (args->want == 0)
		args->want = SEARCH_RETURN_ALL;
	return PARSE_OK;
}

/* RFC 5267 4.3.5: 1*(SP quoted) */
enum parse grammar_cancelupdate(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_tags *args = &cmd->u.tags;
	struct span tags[CONTEXTS_MAX];
	char ch = ' ';

	for (; ch == ' ' && args->count < CONTEXTS_MAX; args->count++) {
		TRY(lex_space(c));
		TRY(lex_quoted(c, a, &tags[args->count]));
		TRY(lex_peek(c, &ch));
	}
	args->at = arena_alloc(a, sizeof(tags));
	memcpy(args->at, tags, args->count * sizeof(*tags));
	return PARSE_OK;
}
