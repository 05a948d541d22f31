/* evaluate.c: the checks that all ops share, and the JMAP state before and after an op. */
#include "storage/change/evaluate_parts.h"
#include "storage/change/guest_view.h"
#include "storage/change/notices.h"
#include "storage/change/op_table.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"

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
	GHashTable *gone = g_hash_table_new(NULL, NULL);

	for (unsigned i = 0; i < e->record_count; i++)
		if (e->records[i]->what_case == TM__RECORD__WHAT_MAILBOX_DELETED)
			(void)g_hash_table_add(
				gone,
				account_mailbox(
					a,
					(mailbox_id){ e->records[i]->mailbox_deleted->mailbox }));
	struct account_moment s = guest_moment(a, g, gone);

	g_hash_table_destroy(gone);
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
		rc = op_dispatch(e, e->op);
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
	e->imports = op_is_import(e->op);
	e->record_count = 0;
	e->needs_account = NULL;
	e->needs_mailbox = NULL;
	tm__op_result__init(e->result);
	if (asker_is_guest(e->op->asker) && op_access_of(e->op) == OP_OWNER_ONLY)
		return evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
	enum evaluated rc = e->op->state == NULL ? op_dispatch(e, e->op)
						 : dispatch_with_state(e, e->op->state->expected);

	if (rc == EVALUATED)
		notices_collect(e);
	return rc;
}
