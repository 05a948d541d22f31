/* evaluate_move.c: the source's side of a MOVE to another account: its messages go into the outbox,
 * and when it is known what became of them they are expunged, or stay (outbox.h). */
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/mistakes.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/outbox.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"

enum { MOVE_FIXED_BYTES = 4096 };

static enum evaluated uid_result(struct evaluation *e, Tm__UidResult *r, Tm__Outcome outcome)
{
	e->result->what_case = TM__OP_RESULT__WHAT_UIDS;
	e->result->uids = r;
	return evaluated(e, outcome, NULL);
}

static Tm__UidResult *new_result(struct evaluation *e)
{
	Tm__UidResult *r = arena_alloc(e->arena, sizeof(*r));

	tm__uid_result__init(r);
	return r;
}

static void note(struct evaluation *e, struct account *a, ProtobufCBinaryData move,
		 Tm__OutboxRow *row)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_OUTBOX_CHANGED);

	r->outbox_changed->move = move;
	r->outbox_changed->row = row;
	/* Later ops of the account look at what is committed. */
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

/* The newest modseq of the messages: whoever has read them before knows whether he has to again. */
static uint64_t newest(const struct mailbox_pages *pages, const struct uidset *uids)
{
	struct pages_walk w;
	const struct page_entry *m;
	uint64_t q = 0;

	pages_walk_start(pages, uids, &w);
	while ((m = pages_walk_next(&w)) != NULL)
		q = m->modseq > q ? m->modseq : q;
	return q;
}

static ProtobufCBinaryData pack_asker(struct evaluation *e, const Tm__Asker *a)
{
	struct span packed = a == NULL ? (struct span){ 0 } : encode_arena(e->arena, &a->base);

	return (ProtobufCBinaryData){ packed.bytes, (uint8_t *)(uintptr_t)packed.at };
}

static enum evaluated begin(struct evaluation *e, const Tm__BeginMove *op, struct mailbox *m,
			    const struct uidset *uids)
{
	Tm__OutboxRow *row = arena_alloc(e->arena, sizeof(*row));
	Tm__UidResult *res = new_result(e);
	struct own_state *own;
	enum evaluated rc = eval_own(e, m, false, &own);

	if (rc != EVALUATED)
		return rc;
	tm__outbox_row__init(row);
	row->account = m->account->id.v;
	row->owner = m->account->name;
	row->mailbox = m->id.v;
	row->uids = op->uids;
	row->to_account = op->to_account;
	row->to_mailbox = op->to_mailbox;
	row->asker = pack_asker(e, op->asker);
	row->reader = pack_asker(e, e->op->asker);
	note(e, m->account, op->move, row);
	res->modseq = newest(own_pages(own, mailbox_now(m)), uids);
	return uid_result(e, res, TM__OUTCOME__DONE);
}

static bool some_are_gone(const struct evaluation *e, struct mailbox *m, const struct uidset *uids,
			  Tm__UidResult *res)
{
	struct uidset missing = { 0 };

	pages_missing(mailbox_now(m), uids, &missing);
	bool some = missing.count > 0;

	if (some)
		res->uids = uidset_encode_arena(&missing, e->arena);
	uidset_free(&missing);
	return some;
}

static enum evaluated begin_or_refuse(struct evaluation *e, const Tm__BeginMove *op,
				      struct mailbox *m, const struct uidset *uids)
{
	Tm__UidResult *res = new_result(e);

	if (some_are_gone(e, m, uids, res))
		return uid_result(e, res, TM__OUTCOME__GONE);
	if (outbox_has_any(e->accounts->outbox, m->id, uids) && !mistake_active("moved-by-two"))
		return AFTER_MOVE;
	if (e->batch->op_count > 0 && batch_room(e->batch) < MOVE_FIXED_BYTES + op->uids.len)
		return NEXT_BATCH;
	if (outbox_count(e->accounts->outbox) >= OUTBOX_MOVES_MAX)
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "Too many concurrent moves to other accounts, try again later");
	return begin(e, op, m, uids);
}

/* What MOVE needs at the source (RFC 6851 4.2). */
enum evaluated evaluate_begin_move(struct evaluation *e, const Tm__BeginMove *op)
{
	struct mailbox *m;
	struct uidset uids = { 0 };
	enum evaluated rc = eval_own_mailbox(e, op->mailbox, &m);

	if (m == NULL)
		return rc;
	if (!eval_may(e, m, mailbox_move_needs(m)))
		return EVALUATED;
	if (!eval_knows(e, FEATURE_SHARING) || op->move.len != sizeof(client_id) ||
	    uidset_decode(span_of(op->uids.data, op->uids.len), COPY_MESSAGES_MAX, &uids) != OK)
		return evaluated(e, TM__OUTCOME__CANNOT, "Invalid move");
	if (uids.count == 0 || uidset_size(&uids) > COPY_MESSAGES_MAX)
		rc = evaluated(e, TM__OUTCOME__TOO_MANY, "Too many messages in one command");
	else
		rc = begin_or_refuse(e, op, m, &uids);
	uidset_free(&uids);
	return rc;
}

/* After an accepted loss some may not be there. */
static void expunge(struct evaluation *e, struct mailbox *m, const struct outgoing *o,
		    Tm__UidResult *res)
{
	struct uidset there = { 0 }, missing = { 0 };

	uidset_copy(&there, &o->uids);
	pages_missing(mailbox_now(m), &there, &missing);
	uidset_subtract(&there, &missing);
	eval_keep(e, m, &there); /* KM6 */
	if (there.count > 0) {
		Tm__Cause *cause = eval_take_out(e, m->account, m, &there);

		cause->kind = TM__CAUSE_KIND__MOVED_OUT;
		cause->account = eval_strdup(e, eval_history_text(e, o->row->to_account));
		cause->name = eval_strdup(e, eval_history_text(e, o->row->to_mailbox));
	}
	res->source_modseq = mailbox_now(m)->counters.highestmodseq;
	uidset_free(&there);
	uidset_free(&missing);
}

enum evaluated evaluate_end_move(struct evaluation *e, const Tm__EndMove *op)
{
	struct account *a;
	struct mailbox *m = NULL;
	Tm__UidResult *res = new_result(e);
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	const struct outgoing *o = outbox_find(e->accounts->outbox, op->move);
	if (o == NULL) /* somebody else was faster */
		return uid_result(e, res, TM__OUTCOME__DONE);
	if (op->arrived) {
		rc = eval_mailbox(e, a, o->mailbox.v, &m);
		if (rc != EVALUATED)
			return rc;
	}
	size_t bytes = MOVE_FIXED_BYTES + o->row->uids.len;

	if (e->batch->op_count > 0 && batch_room(e->batch) < bytes)
		return NEXT_BATCH;
	if (m != NULL && (rc = eval_prepare_keep(e, m, &o->uids, bytes)) != EVALUATED)
		return rc;
	note(e, a, op->move, NULL);
	if (m != NULL)
		expunge(e, m, o, res);
	return uid_result(e, res, TM__OUTCOME__DONE);
}
