/* evaluate_emails.c: ChangeEmails: ops on messages in groups, one for each Email, that happen whole
 * or not at all. The functions that decide these ops otherwise do it here, too. But IMAP leaves out
 * flags that may not be changed, and messages that have gone: here both refuse the group, and
 * so do messages that \Deleted hides.
 *
 * A small one shares its batch with others. If a part of it does not fit, all of it is taken back,
 * and begins the next batch. */
#include "storage/base/err.h"
#include "storage/change/email_keywords.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/guest_view.h"
#include "storage/change/new_copies.h"
#include "storage/change/op_table.h"
#include "storage/change/rights.h"
#include "storage/change/undo.h"

enum { FEW_CHANGES = 64 }; /* more would too often be evaluated twice */

/* DONE if all are there, \Deleted hides none, and none is among those that were `copied`. */
static enum evaluated find_messages(struct evaluation *e, struct account *a, uint64_t mailbox,
				    ProtobufCBinaryData named, message_filter copied)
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
	bool are_there = shown > 0 && shown == uidset_size(&uids) &&
			 (message_filter_of(m->id, &uids) & copied) == 0;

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

static enum evaluated change(struct evaluation *e, struct account *a, const Tm__Op *op,
			     message_filter copied)
{
	const struct op_step step = op_as_step(op);

	tm__op_result__init(e->result);
	if (step.kind == STEP_FORBIDDEN)
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (step.kind == STEP_NAMES_MESSAGES) {
		Tm__Outcome may = asker_is_guest(e->op->asker)
					  ? guest_may_in(e, a, step.mailbox, step.rights)
					  : TM__OUTCOME__DONE;

		if (may != TM__OUTCOME__DONE)
			return evaluated(e, may, NULL);
		enum evaluated rc = find_messages(e, a, step.mailbox, step.uids, copied);

		if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
			return rc;
	}
	if (op->what_case == TM__OP__WHAT_STORE_FLAGS)
		return change_flags(e, op->store_flags);
	return op_dispatch(e, op);
}

static bool has_succeeded(const struct evaluation *e, enum evaluated rc)
{
	return rc == EVALUATED && e->result->outcome == TM__OUTCOME__DONE;
}

/* Applies the mode and the flags of `flags` to all messages of the Email. */
static enum evaluated store_in_all(struct evaluation *e, struct account *a,
				   const Tm__KeywordsUpdate *update, Tm__StoreFlags flags,
				   message_filter copied)
{
	enum evaluated rc = EVALUATED;
	Tm__Op op = TM__OP__INIT;

	op.what_case = TM__OP__WHAT_STORE_FLAGS;
	op.store_flags = &flags;
	for (size_t i = 0; i < update->n_messages && has_succeeded(e, rc); i++) {
		flags.mailbox = update->messages[i]->mailbox;
		flags.uids = update->messages[i]->uids;
		rc = change(e, a, &op, copied);
	}
	return rc;
}

/* Only the difference is stored, so a guest needs no right for a keyword that stays as it is. The
 * first pass has no flags; it checks that the messages exist. */
static enum evaluated update_keywords(struct evaluation *e, struct account *a,
				      const Tm__KeywordsUpdate *update, message_filter copied)
{
	Tm__StoreFlags add = TM__STORE_FLAGS__INIT, remove = TM__STORE_FLAGS__INIT;
	enum evaluated rc = store_in_all(e, a, update, add, copied);

	if (has_succeeded(e, rc))
		rc = eval_keywords_difference(e, a, update, &add, &remove);
	if (has_succeeded(e, rc))
		rc = store_in_all(e, a, update, add, 0);
	return has_succeeded(e, rc) ? store_in_all(e, a, update, remove, 0) : rc;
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
				   const Tm__EmailChange *c, message_filter copied, size_t *logged,
				   Tm__Outcome *ret)
{
	enum evaluated rc = EVALUATED;
	struct undo u;

	tm__op_result__init(e->result);
	undo_begin(e, a, &u);
	if (c->keywords != NULL)
		rc = update_keywords(e, a, c->keywords, copied);
	for (size_t i = 0; i < c->n_ops && has_succeeded(e, rc); i++)
		rc = change(e, a, c->ops[i], copied);
	*ret = e->result->outcome;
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

/* What has to be loaded is asked for one by one, and then all begins again. */
static enum evaluated change_all(struct evaluation *e, struct account *a,
				 const Tm__ChangeEmails *op, Tm__EmailsResult *r)
{
	enum evaluated rc = EVALUATED;
	message_filter copied =
		op->read_at == 0 ? 0 : new_copies_since(a, e->op->asker, op->read_at);
	size_t logged = 0;
	struct undo u;

	r->outcomes = arena_alloc(e->arena, (op->n_changes + 1) * sizeof(*r->outcomes));
	undo_begin(e, a, &u);
	for (; r->n_outcomes < op->n_changes && rc == EVALUATED; r->n_outcomes++)
		rc = change_email(e, a, op->changes[r->n_outcomes], copied, &logged,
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
