/* evaluate_rights.c: what others than the owner may do, and SetRights, which changes that.
 *
 * Rights change as names do: the op is the last of its account in a batch, and memory has them when
 * the record is committed. So what is evaluated after SETACL was answered goes by the new ones. */
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"
#include "storage/change/sharing.h"

unsigned eval_rights(const struct evaluation *e, const struct mailbox *m)
{
	return mailbox_rights(m, e->op->asker);
}

bool eval_may(struct evaluation *e, const struct mailbox *m, unsigned needs)
{
	unsigned has = eval_rights(e, m);

	if ((has & needs) == needs)
		return true;
	if ((has & (RIGHT_LOOKUP | RIGHT_READ)) != 0)
		(void)evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
	else
		(void)evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	return false;
}

bool eval_may_create(struct evaluation *e, const struct account *a, const char *name)
{
	const struct mailbox *above = account_mailbox_above(a, name);

	if (!asker_is_guest(e->op->asker) && (above == NULL || !mailbox_is_kept(above)))
		return true;
	if (above != NULL && (eval_rights(e, above) & RIGHT_CREATE) != 0)
		return true;
	(void)evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
	return false;
}

bool eval_may_share_more(struct evaluation *e, const struct account *a, size_t more)
{
	GHashTableIter it;
	gpointer value;
	size_t shared = 0;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value))
		shared += ((const struct mailbox *)value)->rights != NULL;
	if (sharing_has_room(e->rules, a->name, shared + more - 1))
		return true;
	(void)evaluated(e, TM__OUTCOME__LIMIT,
			"The account has reached its limit of shared mailboxes");
	return false;
}

static size_t row_bytes(const Tm__RightsRow *row)
{
	return row == NULL ? 0 : tm__rights_row__get_packed_size(row);
}

/* Whoever gets something for the first time was told before (NoteShare). Such a note goes when he
 * has nothing as of a later listseq (server/jobs/share_sweep.h): perhaps it has gone already. */
static bool is_noted(const struct account *a, const Tm__SetRights *op)
{
	return op->listseq == 0 || op->listseq == account_usage_now(a).listseq ||
	       account_gives(a, op->entry->identifier, op->entry->account) != 0;
}

void eval_replace_rights(struct evaluation *e, struct mailbox *m, Tm__RightsRow *row)
{
	struct account *a = m->account;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_RIGHTS_CHANGED);
	Tm__RightsChanged *c = r->rights_changed;
	struct mailbox_counters counters = mailbox_now(m)->counters;

	(void)eval_next_modseq(e, a, &counters); /* so that those who watch it ask */
	c->account = a->id.v;
	c->mailbox = m->id.v;
	c->row = row;
	c->counters = eval_counters(e, &counters);
	c->usage = eval_next_listseq(e, a);
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

enum evaluated evaluate_set_rights(struct evaluation *e, const Tm__SetRights *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	struct mailbox *m = account_mailbox_named(a, op->name);
	if (m == NULL)
		return evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	if (!eval_may(e, m, RIGHT_ADMINISTER))
		return EVALUATED;
	if (op->entry != NULL && !is_noted(a, op))
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	if (!eval_knows(e, FEATURE_SHARING) || op->entry == NULL)
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "Not available until the cluster is finalized");

	rc = eval_pages(e, m); /* its HIGHESTMODSEQ will change */
	if (rc != EVALUATED)
		return rc;

	Tm__RightsRow *row =
		rights_set(m->rights, op, eval_knows(e, FEATURE_PAUSES) ? e->now : 0, e->arena);
	if (row_bytes(row) > RIGHTS_MAX_BYTES && row_bytes(row) > row_bytes(m->rights))
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "The mailbox's access control list is too large");
	if (row_bytes(row) + row_bytes(m->rights) + 1024 > batch_room(e->batch) &&
	    e->batch->op_count > 0)
		return NEXT_BATCH;
	bool begins = m->rights == NULL && row != NULL; /* to be shared */
	if (begins && !eval_may_share_more(e, a, 1))
		return EVALUATED;
	const struct mailbox_counters *now = &mailbox_now(m)->counters;
	bool own = begins ? eval_wants_own_seen(e, m) : now->own_seen;
	rc = eval_may_set_seen(e, m, own);
	if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
		return rc;

	eval_replace_rights(e, m, row);
	eval_set_seen(e, m, own, mailbox_now(m)->counters.seen_chosen);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* What is shared with "anyone" or with a group stands in accounts of the system's own, one in each
 * partition, whose names no account can have (node_system_account()). */
static bool make_system_account(struct evaluation *e, struct account *a)
{
	static const Tm__CreateAccount empty = TM__CREATE_ACCOUNT__INIT;

	if (a->state != ACCOUNT_ABSENT || a->name[0] != '/')
		return false;
	eval_create_account(e, a, &empty);
	return true;
}

/* Is it as the op wants it already? */
static bool is_as_said(const struct share_note *known, const Tm__NoteShare *op)
{
	if (op->forget)
		return known == NULL || known->account != op->account ||
		       known->listseq != op->listseq;
	return known != NULL && (known->account > op->account ||
				 (known->account == op->account && known->listseq >= op->listseq));
}

static Tm__ShareRow *share_row(struct evaluation *e, const Tm__NoteShare *op)
{
	Tm__ShareRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__share_row__init(row);
	row->when = e->now;
	row->account = op->account;
	row->listseq = op->listseq;
	return row;
}

enum evaluated evaluate_note_share(struct evaluation *e, const Tm__NoteShare *op)
{
	struct account *a;

	if (!eval_knows(e, FEATURE_SHARING))
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "Not available until the cluster is finalized");
	a = accounts_get(e->accounts, e->op->account, e->now_ms);
	if (a->names_in_flight) /* perhaps it is being made */
		return NEXT_BATCH;
	if (op->forget || !make_system_account(e, a)) {
		enum evaluated rc = eval_account(e, &a);

		if (a == NULL)
			return rc;
	}
	const struct share_note *known = g_tree_lookup(a->shares, op->owner);
	if (is_as_said(known, op))
		return evaluated(e, TM__OUTCOME__DONE, NULL);
	if (known == NULL &&
	    (!account_has_room(a, 1, strlen(op->owner)) ||
	     (a->name[0] == '/' && g_tree_nnodes(a->shares) >= SHARES_WITH_ALL_MAX)))
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "Too many accounts share mailboxes with this user or group");

	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_SHARE_NOTED);
	Tm__ShareNoted *s = r->share_noted;

	s->account = a->id.v;
	s->owner = eval_strdup(e, op->owner);
	s->row = op->forget ? NULL : share_row(e, op);
	s->usage = eval_next_listseq(e, a);
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
