/* cmd_import.c: XIMPORT: a mailbox becomes what it is on another server, for the tool that brings
 * its mail (ops/import); to everybody else there is no such command.
 *
 *	XIMPORT mailbox (UIDVALIDITY n)                           before its messages come
 *	XIMPORT mailbox (UIDVALIDITY n REPLACES n)                where a copy had the name
 *	APPEND mailbox (flags) "date" IMPORTED (UID n MODSEQ n) {n+}
 *	UID EXPUNGE set                                           gone there, \Deleted or not
 *	UID STORE set (IMPORTED modseq) FLAGS.SILENT (flags)      changed there
 *	XIMPORT mailbox (UIDVALIDITY n UIDNEXT n HIGHESTMODSEQ n) when all is there
 *
 * Steps: import_run() sends the op, on_imported() answers. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/session/place.h"

static void on_imported(struct session *s, struct command *c, const Tm__OpResult *r)
{
	(void)c;
	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE)
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
	else
		session_answer(s, RESPONSE_OK, NULL, "XIMPORT completed");
}

void import_run(struct session *s, struct command *c)
{
	const struct args_import *a = &c->imap->u.import;
	Tm__ImportMailbox *what = arena_alloc(&c->arena, sizeof(*what));
	Tm__Op *op;

	if (!s->imports) {
		session_answer(s, RESPONSE_BAD, NULL, "Unknown command");
		return;
	}
	if (a->mailbox.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, &a->mailbox);
		return;
	}
	if (!session_knows(s, FEATURE_IMPORT)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "Importing from other servers is not available until all nodes are "
			       "upgraded and the cluster is finalized");
		return;
	}
	tm__import_mailbox__init(what);
	what->name = arena_strdup(&c->arena, a->mailbox.utf8);
	what->uidvalidity = a->uidvalidity;
	what->uidnext = a->uidnext;
	what->highestmodseq = a->highestmodseq.v;
	what->replaces = a->replaces;
	op = session_op(s);
	op->what_case = TM__OP__WHAT_IMPORT_MAILBOX;
	op->import_mailbox = what;
	session_send_op(s, on_imported);
}
