/* command_table.c: one row per command: its name, its kind, its grammar. */
#include "server/imap/syntax/command_table.h"

#include "server/imap/syntax/grammar.h"
#include "storage/base/bisect.h"
#include "storage/base/limits.h"

#include <assert.h>

enum with_uid { UID_NO, UID_MAY };

static const struct command_row {
	const char *name;
	grammar_fn *grammar;
	enum with_uid uid;
} rows[CMD_COUNT] = {
	[CMD_NONE] = { "NONE", NULL, UID_NO },
	[CMD_APPEND] = { "APPEND", grammar_append, UID_NO },
	[CMD_AUTHENTICATE] = { "AUTHENTICATE", grammar_authenticate, UID_NO },
	[CMD_CANCELUPDATE] = { "CANCELUPDATE", grammar_cancelupdate, UID_NO },
	[CMD_CAPABILITY] = { "CAPABILITY", grammar_none, UID_NO },
	[CMD_CHECK] = { "CHECK", grammar_none, UID_NO },
	[CMD_CLOSE] = { "CLOSE", grammar_none, UID_NO },
	[CMD_COMPRESS] = { "COMPRESS", grammar_compress, UID_NO },
	[CMD_COPY] = { "COPY", grammar_copy, UID_MAY },
	[CMD_CREATE] = { "CREATE", grammar_create, UID_NO },
	[CMD_DELETE] = { "DELETE", grammar_mailbox, UID_NO },
	[CMD_DELETEACL] = { "DELETEACL", grammar_rights, UID_NO },
	[CMD_ENABLE] = { "ENABLE", grammar_enable, UID_NO },
	[CMD_ESEARCH] = { "ESEARCH", grammar_esearch, UID_MAY },
	[CMD_EXAMINE] = { "EXAMINE", grammar_select, UID_NO },
	[CMD_EXPUNGE] = { "EXPUNGE", grammar_expunge, UID_MAY },
	[CMD_FETCH] = { "FETCH", grammar_fetch, UID_MAY },
	[CMD_GETQUOTA] = { "GETQUOTA", grammar_getquota, UID_NO },
	[CMD_GETQUOTAROOT] = { "GETQUOTAROOT", grammar_mailbox, UID_NO },
	[CMD_GETMETADATA] = { "GETMETADATA", grammar_getmetadata, UID_NO },
	[CMD_GETACL] = { "GETACL", grammar_mailbox, UID_NO },
	[CMD_ID] = { "ID", grammar_id, UID_NO },
	[CMD_IDLE] = { "IDLE", grammar_none, UID_NO },
	[CMD_LIST] = { "LIST", grammar_list, UID_NO },
	[CMD_LISTRIGHTS] = { "LISTRIGHTS", grammar_rights, UID_NO },
	[CMD_LOGIN] = { "LOGIN", grammar_login, UID_NO },
	[CMD_LOGOUT] = { "LOGOUT", grammar_none, UID_NO },
	[CMD_LSUB] = { "LSUB", grammar_lsub, UID_NO },
	[CMD_MOVE] = { "MOVE", grammar_copy, UID_MAY },
	[CMD_MYRIGHTS] = { "MYRIGHTS", grammar_mailbox, UID_NO },
	[CMD_NAMESPACE] = { "NAMESPACE", grammar_none, UID_NO },
	[CMD_NOOP] = { "NOOP", grammar_none, UID_NO },
	[CMD_NOTIFY] = { "NOTIFY", grammar_notify, UID_NO },
	[CMD_RENAME] = { "RENAME", grammar_rename, UID_NO },
	[CMD_REPLACE] = { "REPLACE", grammar_replace, UID_MAY },
	[CMD_SEARCH] = { "SEARCH", grammar_search, UID_MAY },
	[CMD_SELECT] = { "SELECT", grammar_select, UID_NO },
	[CMD_SETQUOTA] = { "SETQUOTA", grammar_setquota, UID_NO },
	[CMD_SETMETADATA] = { "SETMETADATA", grammar_setmetadata, UID_NO },
	[CMD_SETACL] = { "SETACL", grammar_setacl, UID_NO },
	[CMD_SORT] = { "SORT", grammar_sort, UID_MAY },
	[CMD_STARTTLS] = { "STARTTLS", grammar_none, UID_NO },
	[CMD_STATUS] = { "STATUS", grammar_status, UID_NO },
	[CMD_STORE] = { "STORE", grammar_store, UID_MAY },
	[CMD_SUBSCRIBE] = { "SUBSCRIBE", grammar_mailbox, UID_NO },
	[CMD_THREAD] = { "THREAD", grammar_thread, UID_MAY },
	[CMD_UNAUTHENTICATE] = { "UNAUTHENTICATE", grammar_none, UID_NO },
	[CMD_UNSELECT] = { "UNSELECT", grammar_none, UID_NO },
	[CMD_UNSUBSCRIBE] = { "UNSUBSCRIBE", grammar_mailbox, UID_NO },
	[CMD_XIMPORT] = { "XIMPORT", grammar_import, UID_NO },
};

const char *command_kind_name(enum command_kind kind)
{
	assert(kind < CMD_COUNT);
	return rows[kind].name;
}

/* Rows stand in the order of their first letters. */
static enum command_kind first_row(char letter)
{
	struct bisect b = { .lo = CMD_NONE + 1, .hi = CMD_COUNT };

	while (bisect_next(&b))
		bisect_go(&b, rows[b.at].name[0] < letter);
	return (enum command_kind)b.lo;
}

static enum command_kind find_row(struct span name, bool uid)
{
	char letter = name.bytes == 0 ? '\0' : (char)(name.at[0] & ~0x20);

	for (enum command_kind kind = first_row(letter);
	     kind < CMD_COUNT && rows[kind].name[0] == letter; kind++)
		if (span_is(name, rows[kind].name) && (!uid || rows[kind].uid == UID_MAY))
			return kind;
	return CMD_NONE;
}

/* A tag and what follows it: a blank, or the end of a line that has nothing else. */
static enum parse parse_tag(struct cursor *c, struct imap_command *ret)
{
	struct span tag = { NULL, 0 };
	char ch = '\0';

	TRY(lex_tag(c, &tag));
	TRY(lex_peek(c, &ch));
	if (ch != ' ' && ch != '\r' && ch != '\n')
		return lex_bad(c, "Invalid tag");
	ret->tag = tag;
	return ch == ' ' ? lex_space(c) : lex_bad(c, "Missing command");
}

/* ["UID" SP] name */
static enum parse parse_name(struct cursor *c, struct imap_command *ret)
{
	struct span name = { NULL, 0 };

	TRY(lex_word(c, &name));
	ret->uid = span_is(name, "UID");
	if (ret->uid) {
		TRY(lex_space(c));
		TRY(lex_word(c, &name));
	}
	ret->kind = find_row(name, ret->uid);
	ret->name = command_kind_name(ret->kind);
	return ret->kind == CMD_NONE ? lex_bad(c, "Unknown command") : PARSE_OK;
}

static enum parse parse_head(struct cursor *c, struct imap_command *ret)
{
	*ret = (struct imap_command){ .name = command_kind_name(CMD_NONE) };
	TRY(parse_tag(c, ret));
	return parse_name(c, ret);
}

void command_parse_head(struct span bytes, struct imap_command *ret)
{
	struct cursor c = cursor_of(bytes);

	(void)parse_head(&c, ret);
}

static enum parse parse_all(struct cursor *c, struct arena *a, struct imap_command *ret)
{
	TRY(parse_head(c, ret));
	TRY(rows[ret->kind].grammar(c, a, ret));
	if (!command_awaits_message(ret))
		TRY(lex_end(c));
	return c->at == c->end ? PARSE_OK : lex_bad(c, "Unexpected text at the end of the command");
}

static enum parse conclude(enum parse rc, const struct cursor *c, struct imap_command *ret,
			   const char **ret_why)
{
	if (rc != PARSE_BAD)
		return rc;
	*ret_why = c->why;
	memset(&ret->u, 0, sizeof(ret->u)); /* half filled in: nobody shall use it */
	return PARSE_BAD;
}

enum parse command_parse(struct span bytes, struct dialect dialect, struct arena *a,
			 struct imap_command *ret, const char **ret_why)
{
	struct cursor c = cursor_of(bytes);

	c.dialect = dialect;
	return conclude(parse_all(&c, a, ret), &c, ret, ret_why);
}

/* Each argument needs a separator, so this bounds the parser's memory before it starts. */
static bool has_too_many_separators(struct span bytes)
{
	size_t count = 0;

	for (size_t i = 0; i < bytes.bytes; i++)
		count += bytes.at[i] == ' ' || bytes.at[i] == '(';
	return count > SESSION_LINE_MAX_BYTES;
}

enum parse command_parse_long(struct span bytes, struct dialect dialect, struct arena *a,
			      struct imap_command *ret, const char **ret_why)
{
	static const char too_long[] = "Command too long; only its message sets may exceed 256 KiB";
	struct long_line line = { .counted_to = bytes.at };
	struct cursor c = cursor_of(bytes);

	c.dialect = dialect;
	c.long_line = &line;
	command_parse_head(bytes, ret);
	enum parse rc = has_too_many_separators(bytes) ? lex_bad(&c, "Command too complex")
						       : parse_all(&c, a, ret);

	if (rc != PARSE_BAD && bytes.bytes - line.set_bytes > SESSION_COMMAND_MAX_BYTES)
		rc = lex_bad(&c, too_long);
	return conclude(rc, &c, ret, ret_why);
}
