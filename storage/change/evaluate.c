/* evaluate.c: which function decides an op, and which ops guests may ask for. */
#include "storage/change/evaluate_parts.h"
#include "storage/change/guest_view.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"

static enum evaluated dispatch(struct evaluation *e)
{
	const Tm__Op *op = e->op;

	switch (op->what_case) {
	case TM__OP__WHAT_PUT_CHUNK: return evaluate_put_chunk(e, op->put_chunk);
	case TM__OP__WHAT_APPEND: return evaluate_append(e, op->append);
	case TM__OP__WHAT_COPY: return evaluate_copy(e, op->copy);
	case TM__OP__WHAT_COPY_IN: return evaluate_copy_in(e, op->copy_in);
	case TM__OP__WHAT_BEGIN_MOVE: return evaluate_begin_move(e, op->begin_move);
	case TM__OP__WHAT_END_MOVE: return evaluate_end_move(e, op->end_move);
	case TM__OP__WHAT_STORE_FLAGS: return evaluate_store_flags(e, op->store_flags);
	case TM__OP__WHAT_STORE_NOTES: return evaluate_store_notes(e, op->store_notes);
	case TM__OP__WHAT_EXPUNGE: return evaluate_expunge(e, op->expunge);
	case TM__OP__WHAT_CLAIM_RECENT: return evaluate_claim_recent(e, op->claim_recent);
	case TM__OP__WHAT_CREATE_MAILBOX: return evaluate_create_mailbox(e, op->create_mailbox);
	case TM__OP__WHAT_IMPORT_MAILBOX: return evaluate_import_mailbox(e, op->import_mailbox);
	case TM__OP__WHAT_DELETE_MAILBOX: return evaluate_delete_mailbox(e, op->delete_mailbox);
	case TM__OP__WHAT_RENAME_MAILBOX: return evaluate_rename_mailbox(e, op->rename_mailbox);
	case TM__OP__WHAT_SUBSCRIBE: return evaluate_subscribe(e, op->subscribe);
	case TM__OP__WHAT_SET_METADATA: return evaluate_set_metadata(e, op->set_metadata);
	case TM__OP__WHAT_CREATE_ACCOUNT: return evaluate_create_account(e, op->create_account);
	case TM__OP__WHAT_CHANGE_ACCOUNT: return evaluate_change_account(e, op->change_account);
	case TM__OP__WHAT_DELETE_ACCOUNT: return evaluate_delete_account(e);
	case TM__OP__WHAT_SETTLE_ACCOUNT: return evaluate_settle_account(e);
	case TM__OP__WHAT_SET_QUOTA: return evaluate_set_quota(e, op->set_quota);
	case TM__OP__WHAT_SET_RIGHTS: return evaluate_set_rights(e, op->set_rights);
	case TM__OP__WHAT_NOTE_SHARE: return evaluate_note_share(e, op->note_share);
	case TM__OP__WHAT_FORGET_GUEST: return evaluate_forget_guest(e, op->forget_guest);
	case TM__OP__WHAT_FOLLOW_ACCOUNT: return evaluate_follow_account(e);
	case TM__OP__WHAT_NOTE_HISTORY: return evaluate_note_history(e, op->note_history);
	case TM__OP__WHAT_KEEP_DELETED: return evaluate_keep_deleted(e, op->keep_deleted);
	case TM__OP__WHAT_CHANGE_EMAILS: return evaluate_change_emails(e, op->change_emails);
	case TM__OP__WHAT_CHANGE_MAILBOX: return evaluate_change_mailbox(e, op->change_mailbox);
	case TM__OP__WHAT_WITHDRAW: /* partition_evaluate.c: it is a matter of dedup alone */
	case TM__OP__WHAT__NOT_SET:
	case _TM__OP__WHAT__CASE_IS_INT_SIZE: break;
	}
	return evaluated(e, TM__OUTCOME__CANNOT, "Unknown operation");
}

/* What somebody else than the owner may ask for at all; rights decide on it. */
static bool is_for_guests(const Tm__Op *op)
{
	switch ((int)op->what_case) {
	case TM__OP__WHAT_APPEND:
	case TM__OP__WHAT_COPY:
	case TM__OP__WHAT_COPY_IN:
	case TM__OP__WHAT_BEGIN_MOVE:
	case TM__OP__WHAT_STORE_FLAGS:
	case TM__OP__WHAT_STORE_NOTES:
	case TM__OP__WHAT_EXPUNGE:
	case TM__OP__WHAT_CLAIM_RECENT:
	case TM__OP__WHAT_CREATE_MAILBOX:
	case TM__OP__WHAT_DELETE_MAILBOX:
	case TM__OP__WHAT_RENAME_MAILBOX:
	case TM__OP__WHAT_SET_METADATA:
	case TM__OP__WHAT_SET_RIGHTS:
	case TM__OP__WHAT_FOLLOW_ACCOUNT:
	case TM__OP__WHAT_CHANGE_EMAILS:
	case TM__OP__WHAT_CHANGE_MAILBOX:
	case TM__OP__WHAT_NOTE_SHARE: return true;
	default: return false;
	}
}

static bool is_import(const Tm__Op *op)
{
	switch ((int)op->what_case) {
	case TM__OP__WHAT_APPEND:
		return op->append->n_messages > 0 && op->append->messages[0]->uid != 0;
	case TM__OP__WHAT_STORE_FLAGS: return op->store_flags->modseq != 0;
	case TM__OP__WHAT_EXPUNGE: return op->expunge->imported;
	default: return false;
	}
}

/* ---- states ---- */

static Tm__EmailState *state_of(struct evaluation *e, struct account_moment m)
{
	Tm__EmailState *s = arena_alloc(e->arena, sizeof(*s));

	tm__email_state__init(s);
	s->uidvalidity = m.uidvalidity;
	s->number = m.number;
	s->subscribed = e->op->asker == NULL ? 0 : e->op->asker->subscribed;
	return s;
}

/* What the guest has read counts for the guest's state. */
static enum evaluated load_own(struct evaluation *e, const struct account *a, const struct guest *g)
{
	enum evaluated rc = EVALUATED;
	struct own_state *own;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (rc == EVALUATED && g_hash_table_iter_next(&it, NULL, &value))
		if (guest_needs_own(value, g) && (rc = eval_pages(e, value)) == EVALUATED)
			rc = eval_own(e, value, false, &own);
	return rc;
}

/* Names change in memory only with the commit, so the records have to tell. */
static struct account_moment guest_after(const struct evaluation *e, const struct account *a,
					 const struct guest *g)
{
	const struct mailbox *gone = NULL;

	for (unsigned i = 0; i < e->record_count; i++)
		if (e->records[i]->what_case == TM__RECORD__WHAT_MAILBOX_DELETED)
			gone = account_mailbox(
				a, (mailbox_id){ e->records[i]->mailbox_deleted->mailbox });
	struct account_moment s = guest_moment(a, g, gone);

	for (unsigned i = 0; i < e->record_count; i++) {
		const Tm__Record *r = e->records[i];

		if (r->what_case == TM__RECORD__WHAT_MAILBOX_CREATED)
			guest_moment_add(&s, g, r->mailbox_created->row,
					 r->mailbox_created->rights);
		else if (r->what_case == TM__RECORD__WHAT_MAILBOX_RENAMED)
			s.number = r->mailbox_renamed->mailboxes[0]->row->changed;
	}
	return s;
}

/* The owner sees each number that the op has drawn, so the last one is the new state. */
static enum evaluated dispatch_with_state(struct evaluation *e, const Tm__EmailState *expected)
{
	const struct guest g = { e->op->asker, e->reader, true };
	bool is_guest = asker_is_guest(e->op->asker);
	struct account *a;
	enum evaluated rc = eval_view(e, &a);

	if (a == NULL || (is_guest && (rc = load_own(e, a, &g)) != EVALUATED))
		return rc;
	struct account_moment now = is_guest ? guest_moment(a, &g, NULL) : account_moment_now(a);
	Tm__EmailState *before = state_of(e, now);

	if (expected == NULL ||
	    (expected->uidvalidity == now.uidvalidity && expected->number == now.number &&
	     expected->subscribed == before->subscribed))
		rc = dispatch(e);
	else
		rc = evaluated(e, TM__OUTCOME__CHANGED, NULL);
	if (e->record_count > 0 && is_guest)
		now = guest_after(e, a, &g);
	else if (e->record_count > 0)
		now.number = number_next(a) - 1;
	e->result->before = before;
	e->result->after = state_of(e, now);
	return rc;
}

enum evaluated evaluate_op(struct evaluation *e)
{
	e->imports = is_import(e->op);
	e->record_count = 0;
	e->needs_account = NULL;
	e->needs_mailbox = NULL;
	tm__op_result__init(e->result);
	if (asker_is_guest(e->op->asker) && !is_for_guests(e->op))
		return evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
	return e->op->state == NULL ? dispatch(e) : dispatch_with_state(e, e->op->state->expected);
}
