/* grammar_rights.c: SETACL, DELETEACL, LISTRIGHTS (RFC 4314 7). */
#include "server/imap/syntax/grammar.h"
#include "server/imap/syntax/rights_text.h"
#include "storage/base/limits.h"

enum parse grammar_rights(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_rights *args = &cmd->u.rights;

	TRY(take_mailbox(c, a, &args->mailbox));
	TRY(lex_space(c));
	TRY(lex_astring(c, a, &args->identifier));
	if (args->identifier.bytes == 0 || args->identifier.bytes > RIGHTS_IDENTIFIER_MAX_BYTES)
		return lex_bad(c, "Invalid identifier");
	return PARSE_OK;
}

enum parse grammar_setacl(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_rights *args = &cmd->u.rights;
	struct span text = { NULL, 0 };

	TRY(grammar_rights(c, a, cmd));
	TRY(lex_space(c));
	TRY(lex_astring(c, a, &text));
	args->mode = STORE_REPLACE;
	if (text.bytes > 0 && (text.at[0] == '+' || text.at[0] == '-')) {
		args->mode = text.at[0] == '+' ? STORE_ADD : STORE_REMOVE;
		text = span_of(text.at + 1, text.bytes - 1);
	}
	return rights_text_get(text, &args->rights) ? PARSE_OK : lex_bad(c, "Unknown access right");
}
