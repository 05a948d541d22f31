/* grammar_import.c: what a session says that brings mail of another server: XIMPORT, and IMPORTED
 * of APPEND. Nobody else may use it; the commands see to that. */
#include "server/imap/syntax/grammar.h"

/* A UID or a UIDVALIDITY, by name. */
static enum parse item(struct cursor *c, struct span *name)
{
	TRY(lex_word(c, name));
	return lex_space(c);
}

/* SP mailbox SP "(" item *(SP item) ")" */
enum parse grammar_import(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_import *args = &cmd->u.import;
	struct span name = { NULL, 0 };
	bool more = false;

	TRY(take_mailbox(c, a, &args->mailbox));
	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	while (more) {
		TRY(item(c, &name));
		if (span_is(name, "UIDVALIDITY"))
			TRY(lex_nz_number(c, &args->uidvalidity));
		else if (span_is(name, "UIDNEXT"))
			TRY(lex_nz_number(c, &args->uidnext));
		else if (span_is(name, "HIGHESTMODSEQ"))
			TRY(lex_modseq(c, &args->highestmodseq));
		else if (span_is(name, "REPLACES"))
			TRY(lex_nz_number(c, &args->replaces));
		else
			return lex_bad(c, "Unknown XIMPORT item");
		TRY(lex_list_more(c, false, &more));
	}
	return args->uidvalidity == 0 ? lex_bad(c, "UIDVALIDITY is missing") : PARSE_OK;
}

static enum parse date(struct cursor *c, struct arena *a, struct imported *ret)
{
	struct span text = { NULL, 0 };

	TRY(lex_quoted(c, a, &text));
	if (imap_date_time_parse(text, &ret->savedate) < 0)
		return lex_bad(c, "Invalid date");
	ret->has_savedate = true;
	return PARSE_OK;
}

enum parse take_imported(struct cursor *c, struct arena *a, struct imported *ret)
{
	struct span name = { NULL, 0 };
	bool more = false;

	TRY(lex_list_more(c, true, &more));
	while (more) {
		TRY(item(c, &name));
		if (span_is(name, "UID"))
			TRY(lex_nz_number(c, &ret->uid));
		else if (span_is(name, "MODSEQ"))
			TRY(lex_modseq(c, &ret->modseq));
		else if (span_is(name, "SAVEDATE"))
			TRY(date(c, a, ret));
		else
			return lex_bad(c, "Unknown IMPORTED item");
		TRY(lex_list_more(c, false, &more));
	}
	return ret->uid == 0 ? lex_bad(c, "UID is missing") : PARSE_OK;
}
