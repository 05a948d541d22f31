/* evaluate_emails.c: ChangeEmails: ops on messages in groups, one for each Email, that happen whole
 * or not at all. The functions that decide these ops otherwise do it here, too. But IMAP leaves out
 * flags that may not be changed, and messages that have gone: here both refuse the group, and
 * so do messages that \Deleted hides.
 *
 * A small one shares its batch with others. If a part of it does not fit, all of it is taken back,
 * and begins the next batch. */
#include "storage/base/err.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/guest_view.h"
#include "storage/change/op_table.h"
#include "storage/change/rights.h"
#include "storage/change/undo.h"

enum { FEW_CHANGES = 64 }; /* more would too often be evaluated twice */

/* DONE if all are there, and \Deleted hides none. */
static enum evaluated find_messages(struct evaluation *e, struct account *a, uint64_t mailbox,
				    ProtobufCBinaryData named)
{
	struct uidset uids = { 0 };
	struct pages_walk w;
	const struct page_entry *p;
	struct mailbox *m;
	uint64_t shown = 0;
	enum evaluated rc = eval_mailbox(e, a, mailbox, &m);

	if (m == NULL)
		return rc;
	if (uidset_decode(span_of(named.data, named.len), COPY_MESSAGES_MAX, &uids) == OK) {
		pages_walk_start(mailbox_now(m), &uids, &w);
		while ((p = pages_walk_next(&w)) != NULL)
			shown += (flag_sets_system(mailbox_now(m)->sets, p->set) & FLAG_DELETED) ==
				 0;
	}
	bool are_there = shown > 0 && shown == uidset_size(&uids);

	uidset_free(&uids);
	return evaluated(e, are_there ? TM__OUTCOME__DONE : TM__OUTCOME__GONE, NULL);
}

static enum evaluated change_flags(struct evaluation *e, const Tm__StoreFlags *op)
{
	if (op->system == 0 && op->n_keywords == 0) /* it needs no right to change anything */
		return evaluated(e, TM__OUTCOME__DONE, NULL);
	enum evaluated rc = evaluate_store_flags(e, op);

	if (rc != EVALUATED || e->result->what_case != TM__OP_RESULT__WHAT_STORE)
		return rc;
	if (e->result->store->remaining.len > 0)
		return e->batch->op_count > 0 ? NEXT_BATCH
					      : evaluated(e, TM__OUTCOME__TOO_MANY, NULL);
	return rc;
}

/* ---- rights ---- */

/* A mailbox that the guest does not see any more has no messages. */
static Tm__Outcome guest_may_in(const struct evaluation *e, const struct account *a,
				uint64_t mailbox, unsigned needs)
{
	const struct mailbox *m = account_mailbox(a, (mailbox_id){ mailbox });

	if (m == NULL || !view_reads(m, e->op->asker))
		return TM__OUTCOME__GONE;
	return (view_rights(m, e->op->asker) & needs) == needs ? TM__OUTCOME__DONE
							       : TM__OUTCOME__NO_PERMISSION;
}

/* ---- all of them ---- */

static enum evaluated change(struct evaluation *e, struct account *a, const Tm__Op *op)
{
	const struct op_step step = op_as_step(op);

	if (step.kind == STEP_FORBIDDEN)
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (step.kind == STEP_NAMES_MESSAGES) {
		Tm__Outcome may = asker_is_guest(e->op->asker)
					  ? guest_may_in(e, a, step.mailbox, step.rights)
					  : TM__OUTCOME__DONE;

		if (may != TM__OUTCOME__DONE)
			return evaluated(e, may, NULL);
		enum evaluated rc = find_messages(e, a, step.mailbox, step.uids);

		if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
			return rc;
	}
	if (op->what_case == TM__OP__WHAT_STORE_FLAGS)
		return change_flags(e, op->store_flags);
	return op_dispatch(e, op);
}

/* Octets of the records from this one on. */
static size_t record_bytes(const struct evaluation *e, unsigned from)
{
	size_t bytes = 0;

	for (; from < e->record_count; from++)
		bytes += tm__record__get_packed_size(e->records[from]) + sizeof(uint64_t);
	return bytes;
}

/* One Email. *ret is DONE, or why nothing of it was done. *logged are the octets of all so far. */
static enum evaluated change_email(struct evaluation *e, struct account *a,
				   const Tm__EmailChange *c, size_t *logged, Tm__Outcome *ret)
{
	enum evaluated rc = EVALUATED;
	struct undo u;

	*ret = TM__OUTCOME__DONE;
	undo_begin(e, a, &u);
	for (size_t i = 0; i < c->n_ops && rc == EVALUATED && *ret == TM__OUTCOME__DONE; i++) {
		tm__op_result__init(e->result);
		rc = change(e, a, c->ops[i]);
		*ret = e->result->outcome;
	}
	size_t bytes = *logged + record_bytes(e, u.record_count);

	if (rc == EVALUATED && e->batch->op_count > 0 && bytes > batch_room(e->batch) / 2)
		rc = NEXT_BATCH;
	if (rc == EVALUATED && *ret == TM__OUTCOME__DONE && !eval_fits(e, bytes))
		*ret = TM__OUTCOME__TOO_MANY;
	if (*ret == TM__OUTCOME__DONE)
		*logged = bytes;
	undo_end(e, &u, rc == EVALUATED && *ret == TM__OUTCOME__DONE);
	return rc;
}

/* A copy that was undone has left a number that is not given yet. A guest's state does not rise
 * with copies to other mailboxes; of those in the batch it is not known where they went. */
static bool was_copied_since(const struct account *a, const Tm__Asker *who, uint64_t number)
{
	uint64_t copied = MIN(a->copied_number, number_next(a) - 1);

	if (asker_is_guest(who) && copied <= a->number)
		copied = MIN(copied, view_arrived(a, who));
	return number != 0 && copied > number;
}

/* What has to be loaded is asked for one by one, and then all begins again. */
static enum evaluated change_all(struct evaluation *e, struct account *a,
				 const Tm__ChangeEmails *op, Tm__EmailsResult *r)
{
	enum evaluated rc = EVALUATED;
	size_t logged = 0;
	struct undo u;

	r->outcomes = arena_alloc(e->arena, (op->n_changes + 1) * sizeof(*r->outcomes));
	if (was_copied_since(a, e->op->asker, op->read_at))
		while (r->n_outcomes < op->n_changes)
			r->outcomes[r->n_outcomes++] = TM__OUTCOME__GONE;
	undo_begin(e, a, &u);
	for (; r->n_outcomes < op->n_changes && rc == EVALUATED; r->n_outcomes++)
		rc = change_email(e, a, op->changes[r->n_outcomes], &logged,
				  &r->outcomes[r->n_outcomes]);
	undo_end(e, &u, rc == EVALUATED);
	return rc;
}

enum evaluated evaluate_change_emails(struct evaluation *e, const Tm__ChangeEmails *op)
{
	struct account *a;
	enum evaluated rc = eval_view(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_EMAILS) || op->n_changes > EMAIL_CHANGES_MAX)
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (view_is_read_only(a, e->op->asker))
		return evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
	if (e->batch->op_count > 0 && op->n_changes > FEW_CHANGES)
		return NEXT_BATCH;
	Tm__EmailsResult *r = arena_alloc(e->arena, sizeof(*r));

	tm__emails_result__init(r);
	rc = change_all(e, a, op, r);
	if (rc != EVALUATED)
		return rc;
	tm__op_result__init(e->result);
	e->result->what_case = TM__OP_RESULT__WHAT_EMAILS;
	e->result->emails = r;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
