/* evaluate_expunge.c: Expunge: of EXPUNGE, UID EXPUNGE and CLOSE. */
#include "storage/base/mistakes.h"
#include "storage/base/right_bits.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/outbox.h"

#include <assert.h>

/* What of `in` exists and, if asked for, has \Deleted. */
static bool collect(const struct mailbox_pages *pages, const Tm__Expunge *op, struct uidset *ret)
{
	struct uidset_iter it;
	struct uid_range r;
	struct pages_cursor c;
	const struct page_entry *m;

	pages_start(pages, &c);
	uidset_iter_init(&it, span_of(op->uids.data, op->uids.len));
	while (uidset_iter_next(&it, &r)) {
		pages_seek(&c, r.lo);
		while ((m = op->only_deleted ? pages_next_deleted(&c, r.hi)
					     : pages_next(&c, r.hi)) != NULL)
			uidset_add(ret, m->uid);
	}
	return !it.corrupt;
}

/* The expunge makes a row of table vanished; the one beyond the bound prunes the oldest (a quarter
 * of them at once, so that it happens seldom) and moves the horizon (Q4). */
static void count_vanished(const struct mailbox *m, struct mailbox_counters *c,
			   Tm__MessagesExpunged *x)
{
	c->vanished_rows++;
	if (c->vanished_rows <= VANISHED_MAX_ROWS)
		return;
	uint32_t rows;
	x->prune_to = vanished_oldest(m->vanished, VANISHED_MAX_ROWS / 4, &rows);
	c->vanished_rows -= rows;
	if (x->prune_to > c->horizon)
		c->horizon = x->prune_to;
}

/* Which of them have annotations; returns the octets that these count. */
static uint64_t annotated(struct evaluation *e, const struct mailbox_pages *p,
			  const struct uidset *uids, Tm__MessagesExpunged *x)
{
	struct uidset with = { 0 };
	uint64_t bytes = 0;

	if (p->notes.root == NULL)
		return 0;
	for (uint32_t i = 0; i < uids->count; i++) {
		const struct message_notes *m = notes_from(&p->notes, uids->at[i].lo);

		for (; m != NULL && m->uid <= uids->at[i].hi;
		     m = m->uid == UINT32_MAX ? NULL : notes_from(&p->notes, m->uid + 1)) {
			uidset_add(&with, m->uid);
			bytes += m->bytes;
		}
	}
	if (with.count > 0)
		x->annotated = uidset_encode_arena(&with, e->arena);
	uidset_free(&with);
	return bytes;
}

Tm__Cause *eval_take_out(struct evaluation *e, struct account *a, struct mailbox *m,
			 const struct uidset *uids)
{
	Tm__Cause *cause = arena_alloc(e->arena, sizeof(*cause));
	struct mailbox_pages *now = mailbox_now(m);
	struct mailbox_counters c = now->counters;
	struct usage usage = account_usage_now(a);
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MESSAGES_EXPUNGED);
	Tm__MessagesExpunged *x = r->messages_expunged;
	struct pages_walk w;
	const struct page_entry *p;
	uint64_t notes = annotated(e, now, uids, x);

	bool counts = !mailbox_is_kept(m);
	struct uidset hidden = { 0 };

	x->followed = mailbox_is_followed(m, e->now) && eval_knows(e, FEATURE_NUMBER);
	c.bytes -= notes;
	usage.bytes -= counts ? notes : 0;
	pages_walk_start(now, uids, &w);
	while ((p = pages_walk_next(&w)) != NULL) {
		uint32_t system = flag_sets_system(now->sets, p->set);

		c.exists--;
		c.bytes -= p->size;
		usage.bytes -= counts ? p->size : 0;
		usage.messages -= counts && !mistake_active("expunge-keeps-usage");
		if ((system & FLAG_SEEN) == 0)
			c.unseen--;
		if ((system & FLAG_DELETED) != 0) {
			c.deleted--;
			c.deleted_bytes -= p->size;
			if (x->followed)
				uidset_add(&hidden, p->uid);
		}
	}
	if (usage.is_queue)
		eval_removed_jobs(e, a, account_usage_now(a).bytes - usage.bytes);
	else
		eval_expunged(e, a, account_usage_now(a).bytes - usage.bytes);
	x->account = a->id.v;
	x->mailbox = m->id.v;
	x->modseq = eval_next_modseq(e, a, &c);
	x->uids = uidset_encode_arena(uids, e->arena);
	if (hidden.count > 0)
		x->hidden = uidset_encode_arena(&hidden, e->arena);
	uidset_free(&hidden);
	count_vanished(m, &c, x);
	x->counters = eval_counters(e, &c);
	x->usage = eval_usage(e, &usage);
	tm__cause__init(cause);
	x->cause = eval_records_causes(e) ? cause : NULL;
	eval_add(e, r);
	return cause;
}

enum evaluated evaluate_expunge(struct evaluation *e, const Tm__Expunge *op)
{
	struct mailbox *m;
	struct uidset uids = { 0 };
	enum evaluated rc = eval_own_mailbox(e, op->mailbox, &m);

	if (m == NULL)
		return rc;
	if (!eval_may(e, m, RIGHT_EXPUNGE))
		return EVALUATED;
	if (!collect(mailbox_now(m), op, &uids)) {
		uidset_free(&uids);
		return evaluated(e, TM__OUTCOME__CANNOT, "Invalid set of messages");
	}
	if (outbox_has_any(e->accounts->outbox, m->id, &uids)) {
		uidset_free(&uids);
		return AFTER_MOVE;
	}
	if (uids.count > 0 && e->batch->op_count > 0 &&
	    batch_room(e->batch) < 4096 + 20 * (size_t)uids.count) {
		uidset_free(&uids);
		return NEXT_BATCH;
	}

	rc = mailbox_is_kept(m) ? EVALUATED : eval_prepare_keep(e, m, &uids, 0);
	if (rc != EVALUATED) {
		uidset_free(&uids);
		return rc;
	}
	if (!mailbox_is_kept(m))
		eval_keep(e, m, &uids);

	Tm__UidResult *res = arena_alloc(e->arena, sizeof(*res));
	tm__uid_result__init(res);
	res->mailbox = m->id.v;
	res->uidvalidity = m->uidvalidity;
	res->uids = uidset_encode_arena(&uids, e->arena);
	if (uids.count > 0) {
		res->before = eval_modseq_seen(e, m);
		eval_touch_account(e, m->account, false);
		eval_take_out(e, m->account, m, &uids);
		res->source_modseq = mailbox_now(m)->counters.highestmodseq;
	}
	uidset_free(&uids);
	e->result->what_case = TM__OP_RESULT__WHAT_UIDS;
	e->result->uids = res;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
