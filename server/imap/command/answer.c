#include "server/imap/command/answer.h"

#include "storage/base/name_style.h"

static const struct {
	const char *code;
	const char *text;
} outcomes[] = {
	[TM__OUTCOME__DONE] = { NULL, "Done" },
	[TM__OUTCOME__NO_ACCOUNT] = { "NONEXISTENT", "No such account" },
	[TM__OUTCOME__SIGNED_OUT] = { "EXPIRED", "Signed out by the operator, or because the "
						 "password was changed" },
	[TM__OUTCOME__NO_MAILBOX] = { "NONEXISTENT", "No such mailbox" },
	[TM__OUTCOME__NAME_EXISTS] = { "ALREADYEXISTS", "Mailbox already exists" },
	[TM__OUTCOME__HAS_CHILDREN] = { "HASCHILDREN", "Mailbox has child mailboxes" },
	[TM__OUTCOME__NO_PERMISSION] = { "NOPERM", "Permission denied" },
	[TM__OUTCOME__CANNOT] = { "CANNOT", "Operation not allowed on this mailbox" },
	[TM__OUTCOME__LIMIT] = { "LIMIT", "Server limit reached" },
	[TM__OUTCOME__OVER_QUOTA] = { "OVERQUOTA", "Quota exceeded" },
	[TM__OUTCOME__GONE] = { "EXPUNGEISSUED", "Some of the messages no longer exist" },
	[TM__OUTCOME__CHUNKS_MISSING] = { "UNAVAILABLE",
					  "The upload was interrupted; nothing was changed" },
	[TM__OUTCOME__TOO_BIG] = { "TOOBIG", "Message too large" },
	[TM__OUTCOME__TOO_MANY] = { "LIMIT", "Too many messages in one command" },
	[TM__OUTCOME__UNAVAILABLE] = { "UNAVAILABLE",
				       "Temporarily unavailable; nothing was changed" },
	[TM__OUTCOME__UNKNOWN_FATE] = { "UNAVAILABLE",
					"It is unknown whether the change was made; please check" },
	[TM__OUTCOME__WITHDRAWN] = { "UNAVAILABLE",
				     "Temporarily unavailable; nothing was changed" },
	[TM__OUTCOME__NOT_LEADER] = { "UNAVAILABLE",
				      "Temporarily unavailable; nothing was changed" },
	[TM__OUTCOME__CHANGED] = { "UNAVAILABLE", "The account is being changed, try again" },
	[TM__OUTCOME__WASTE] = { "LIMIT", "Deleted mail and unfinished uploads are still using too "
					  "much space; please try again in a few minutes" },
	[TM__OUTCOME__DOMAIN_REFUSES] = { "LIMIT", "Domain limit reached" },
	[TM__OUTCOME__NO_ROOM] = { "UNAVAILABLE", "Disk full; nothing was changed" },
	[TM__OUTCOME__USE_ATTR] = { "USEATTR", "Special use already assigned or not supported" },
	[TM__OUTCOME__TOO_MANY_NOTES] = { "ANNOTATE TOOMANY", "Too many annotations" },
	[TM__OUTCOME__TOO_MANY_ENTRIES] = { "METADATA TOOMANY", "Too many metadata entries" },
};

static size_t index_of(Tm__Outcome outcome)
{
	size_t i = (size_t)outcome;

	return i < sizeof(outcomes) / sizeof(outcomes[0]) ? i : TM__OUTCOME__UNAVAILABLE;
}

const char *answer_code(Tm__Outcome outcome, enum answer_about about)
{
	if (outcome == TM__OUTCOME__NO_MAILBOX && about == ABOUT_TARGET)
		return "TRYCREATE";
	return outcomes[index_of(outcome)].code;
}

const char *answer_text(Tm__Outcome outcome)
{
	return outcomes[index_of(outcome)].text;
}

/* The selected mailbox was opened READ-ONLY, since its reader may change nothing in it. */
static bool is_read_only(const struct session *s, Tm__Outcome outcome)
{
	return outcome == TM__OUTCOME__NO_PERMISSION && s->selected.read_only &&
	       (s->command->def->needs & WRITES_SELECTED) != 0;
}

void answer_failed(struct session *s, Tm__Outcome outcome, const char *text,
		   enum answer_about about)
{
	bool ours = text == NULL || *text == '\0';

	if (is_read_only(s, outcome)) {
		session_answer(s, RESPONSE_NO, "READ-ONLY", "Mailbox is read-only");
		return;
	}
	session_answer(s, RESPONSE_NO, answer_code(outcome, about),
		       ours ? answer_text(outcome) : command_text(s->command, "%s", text));
}

bool answer_without_news(struct session *s)
{
	if (s->sync.outcome == TM__OUTCOME__DONE)
		return false;
	answer_failed(s, s->sync.outcome, NULL, ABOUT_MAILBOX);
	return true;
}

const char *answer_name_code(const struct mailbox_name *name)
{
	bool limit = name->fault == MAILBOX_NAME_TOO_LONG || name->fault == MAILBOX_NAME_TOO_DEEP;

	return limit ? "LIMIT" : "CANNOT";
}

void answer_bad_name(struct session *s, const struct mailbox_name *name)
{
	session_answer(s, RESPONSE_NO, answer_name_code(name),
		       mailbox_name_fault_text(name->fault));
}

void answer_no_place(struct session *s)
{
	answer_failed(s, TM__OUTCOME__NO_MAILBOX, NULL, ABOUT_MAILBOX);
}

void answer_no_level(struct session *s)
{
	unsigned names = s->parser.dialect.names;

	session_answer(s, RESPONSE_NO, "CANNOT",
		       (names & NAMES_BELOW_INBOX) != 0
			       ? command_text(s->command,
					      "Mailboxes cannot be created at this level; mailbox "
					      "names must begin with %s",
					      name_styles[names])
			       : "Mailboxes cannot be created at this level");
}

void answer_put_mailbox_id(const struct session *s, struct buf *out, const char *account,
			   uint64_t mailbox)
{
	partition_id p = router_partition(session_router(s), account);

	buf_putc(out, 'F');
	buf_put_u64(out, p.v);
	buf_putc(out, '-');
	buf_put_u64(out, mailbox);
}

const char *answer_keep(struct command *c, const struct buf *b)
{
	return arena_strdup(&c->arena, buf_span(b));
}
