/* grammar_quota.c: GETQUOTA, SETQUOTA (RFC 9208, section 7). */
#include "server/imap/syntax/grammar.h"

static enum parse root(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	cmd->u.quota = (struct args_quota){ .limits = quota_all(QUOTA_NONE) };
	TRY(lex_space(c));
	return lex_astring(c, a, &cmd->u.quota.root);
}

enum parse grammar_getquota(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	return root(c, a, cmd);
}

/* resource-name SP resource-limit */
static enum parse resource(struct cursor *c, struct args_quota *args)
{
	static const char *const names[QUOTA_RESOURCES] = { [QUOTA_BYTES] = "STORAGE",
							    [QUOTA_MESSAGES] = "MESSAGE",
							    [QUOTA_MAILBOXES] = "MAILBOX" };
	struct span name = { NULL, 0 };
	uint64_t limit = 0;
	int i = 0;

	TRY(lex_atom(c, &name));
	TRY(lex_space(c));
	TRY(lex_number64(c, &limit));
	while (i < QUOTA_RESOURCES && !span_is(name, names[i]))
		i++;
	if (i == QUOTA_RESOURCES)
		args->unknown = true;
	else if (args->limits.limit[i] != QUOTA_NONE)
		return lex_bad(c, "Resource given twice");
	else
		args->limits.limit[i] = limit;
	return PARSE_OK;
}

enum parse grammar_setquota(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	bool more = false;

	TRY(root(c, a, cmd));
	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	while (more) {
		TRY(resource(c, &cmd->u.quota));
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}
