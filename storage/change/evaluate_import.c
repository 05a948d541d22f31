/* evaluate_import.c: ImportMailbox: a mailbox is here as another server has it, so that clients
 * which know it from there find what they expect.
 *
 * Said before its messages come (evaluate_append.c), it makes the mailbox, or gives it its
 * UIDVALIDITY; said when they are there, it raises UIDNEXT and HIGHESTMODSEQ. What was expunged on
 * the other server before it was read has never been here, so nobody knows when it went: the
 * horizon moves, and a client that knows an older state is told of every UID that does not exist
 * (Q4).
 *
 * A UIDVALIDITY must never come back to a name with other mail (M5). So it has to be above that of
 * all gone mailboxes of the name, unless the last one was a copy with nothing else in it: what has
 * the name on the other server now is known there by name and UIDVALIDITY. And only a mailbox that
 * nothing has ever been in, and that is as old as its account, can get another one. New mailboxes
 * of the partition get higher ones, so it must leave room for them. */
#include "storage/change/evaluate_parts.h"

#include <string.h>

enum { UIDVALIDITIES_LEFT = 1 << 20 };

const char eval_no_imports[] = "Importing from other servers is not available until all nodes are "
			       "upgraded and the cluster is finalized";

const char eval_modseq_too_high[] = "The imported mod-sequence is too high: it would leave none "
				    "for later changes";

bool eval_may_import_modseq(uint64_t q)
{
	return q <= INT64_MAX / 2;
}

static enum evaluated result(struct evaluation *e, const struct mailbox *m, uint32_t uidvalidity)
{
	Tm__MailboxResult *r = arena_alloc(e->arena, sizeof(*r));

	tm__mailbox_result__init(r);
	r->mailbox = m->id.v;
	r->uidvalidity = uidvalidity;
	e->result->what_case = TM__OP_RESULT__WHAT_MAILBOX;
	e->result->mailbox = r;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

static enum evaluated make(struct evaluation *e, struct account *a, const Tm__ImportMailbox *op)
{
	uint32_t gone = account_tombstone(a, op->name);

	if (gone >= op->uidvalidity && gone != op->replaces)
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "A mailbox with this name was deleted, and its UIDVALIDITY was "
				 "not lower");
	if (!account_has_room(a, 1, strlen(op->name)))
		return evaluated(e, TM__OUTCOME__LIMIT, "Too many mailboxes");
	return eval_create_as(e, a, op->name, op->uidvalidity);
}

/* Was it made with the account, and has nothing ever been in it? */
static bool is_untouched(const struct account *a, const struct mailbox *m)
{
	return mailbox_now(m)->counters.uidnext == 1 && m->created == a->row->created;
}

static enum evaluated take_over(struct evaluation *e, struct account *a, const struct mailbox *m,
				const Tm__ImportMailbox *op)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MAILBOX_RENAMED);
	Tm__MailboxRenamed *out = r->mailbox_renamed;
	Tm__RenamedMailbox *one = arena_alloc(e->arena, sizeof(*one));

	tm__renamed_mailbox__init(one);
	one->old_name = eval_strdup(e, m->name);
	one->row = eval_mailbox_row(e, m);
	one->row->uidvalidity = op->uidvalidity;
	if (op->uidvalidity > e->accounts->work.last_uidvalidity)
		e->accounts->work.last_uidvalidity = op->uidvalidity;
	out->account = a->id.v;
	out->n_mailboxes = 1;
	out->mailboxes = arena_alloc(e->arena, sizeof(one));
	out->mailboxes[0] = one;
	out->usage = eval_next_listseq(e, a);
	out->partition = eval_partition_row(e);
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return result(e, m, op->uidvalidity);
}

/* As an expunge of nothing, after which older ones are not known one by one any more. */
static void raise_to(struct evaluation *e, struct account *a, struct mailbox *m,
		     const struct mailbox_counters *c)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MESSAGES_EXPUNGED);
	Tm__MessagesExpunged *x = r->messages_expunged;
	struct usage usage;

	eval_touch_account(e, a, false);
	usage = account_usage_now(a);
	x->account = a->id.v;
	x->mailbox = m->id.v;
	x->modseq = c->highestmodseq;
	x->prune_to = c->horizon;
	x->counters = eval_counters(e, c);
	x->usage = eval_usage(e, &usage);
	eval_add(e, r);
}

static enum evaluated settle(struct evaluation *e, struct account *a, struct mailbox *m,
			     const Tm__ImportMailbox *op)
{
	struct mailbox_counters c = mailbox_now(m)->counters;

	/* Without mod-sequences there it may be that all is right but \Recent. */
	bool told = op->uidnext == 0 || c.recent_from == c.uidnext;
	if (told && op->uidnext <= c.uidnext && op->highestmodseq <= c.horizon)
		return result(e, m, m->uidvalidity);
	if (op->uidnext > c.uidnext)
		c.uidnext = op->uidnext;
	if (op->highestmodseq > c.highestmodseq)
		c.highestmodseq = op->highestmodseq;
	if (c.given != 0 && c.highestmodseq > c.given)
		c.given = c.highestmodseq;
	c.apart = number_next(a);
	c.recent_from = c.uidnext; /* somebody has been told of them */
	c.horizon = c.highestmodseq;
	c.vanished_rows = 0;
	raise_to(e, a, m, &c);
	return result(e, m, m->uidvalidity);
}

enum evaluated evaluate_import_mailbox(struct evaluation *e, const Tm__ImportMailbox *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_IMPORT))
		return evaluated(e, TM__OUTCOME__CANNOT, eval_no_imports);
	if (op->uidvalidity == 0)
		return evaluated(e, TM__OUTCOME__CANNOT, "Invalid UIDVALIDITY");
	if (!eval_may_import_modseq(op->highestmodseq))
		return evaluated(e, TM__OUTCOME__LIMIT, eval_modseq_too_high);
	struct mailbox *m = account_mailbox_named(a, op->name);

	rc = m == NULL ? EVALUATED : eval_pages(e, m);
	if (rc != EVALUATED)
		return rc;
	if (m != NULL && m->uidvalidity == op->uidvalidity)
		return settle(e, a, m, op);
	if (op->uidvalidity > UINT32_MAX - UIDVALIDITIES_LEFT)
		return evaluated(e, TM__OUTCOME__LIMIT, "The UIDVALIDITY is too high");
	if (m == NULL)
		return make(e, a, op);
	if (!is_untouched(a, m))
		return evaluated(e, TM__OUTCOME__NAME_EXISTS,
				 "The mailbox exists with another UIDVALIDITY");
	return take_over(e, a, m, op);
}
