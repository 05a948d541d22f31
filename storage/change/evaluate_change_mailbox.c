/* evaluate_change_mailbox.c: ChangeMailbox: name, subscription, special use and order of one
 * mailbox change together or not at all.
 *
 *	is there room for the rest? --> create, rename or delete --> the rest, which cannot fail
 *
 * It is alone in its batch. Names change in memory only with the commit, so behind a create or a
 * rename the records say what the mailboxes are called. */
#include "storage/base/entry_name.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/guest_view.h"
#include "storage/change/rights.h"

#include <stdio.h>
#include <string.h>

struct mailbox_change {
	struct evaluation *e;
	const Tm__ChangeMailbox *op;
	struct account *account;
	struct mailbox *mailbox; /* NULL: it is created */
	char order[16];
};

static bool is_done(const struct evaluation *e, enum evaluated rc)
{
	return rc == EVALUATED && e->result->outcome == TM__OUTCOME__DONE;
}

/* ---- subscriptions ---- */

/* Those in this account are its owner's. */
static bool is_subscribed(const struct mailbox_change *c, const char *name)
{
	return !asker_is_guest(c->e->op->asker) &&
	       g_tree_lookup(c->account->subscriptions, name) != NULL;
}

/* Of a name whose mailbox has its new row in another record. */
static void set_subscription(const struct mailbox_change *c, const char *name, bool on)
{
	if (is_subscribed(c, name) != on)
		eval_subscribe_name(c->e, c->account, name, on);
}

/* No new name is one of the old ones: the rename would have been refused. */
static void move_subscriptions(const struct mailbox_change *c, const Tm__MailboxRenamed *r)
{
	for (size_t i = 0; i < r->n_mailboxes; i++) {
		const Tm__RenamedMailbox *one = r->mailboxes[i];
		bool is_said = c->op->set_subscribed && one->row->id == c->op->mailbox;

		set_subscription(c, one->row->name,
				 is_said ? c->op->subscribed : is_subscribed(c, one->old_name));
		set_subscription(c, one->old_name, false);
	}
}

/* ---- the rest ---- */

/* False: the answer is said. */
static bool may_do_rest(const struct mailbox_change *c)
{
	const Tm__ChangeMailbox *op = c->op;
	const char *name = c->mailbox == NULL || op->name[0] != '\0' ? op->name : c->mailbox->name;
	Tm__Outcome why = TM__OUTCOME__DONE;
	size_t annotated = 0;

	if (asker_is_guest(c->e->op->asker) && (op->set_use || op->set_subscribed || op->set_order))
		why = TM__OUTCOME__NO_PERMISSION;
	else if (op->set_use && (!eval_knows_uses(c->e, op->special_use) ||
				 eval_use_is_taken(c->account, op->special_use, c->mailbox)))
		why = TM__OUTCOME__USE_ATTR;
	else if (op->subscribed && !account_has_room(c->account, 2, 2 * strlen(name)))
		why = TM__OUTCOME__LIMIT;
	if (why != TM__OUTCOME__DONE) {
		(void)evaluated(c->e, why, NULL);
		return false;
	}
	return !op->set_order || eval_may_annotate(c->e, c->account, op->mailbox, ENTRY_SORT_ORDER,
						   span_str(c->order), &annotated);
}

/* `row`: the mailbox as it is by now. */
static void set_use_and_order(const struct mailbox_change *c, const Tm__MailboxRow *row)
{
	if (!c->op->set_order && (!c->op->set_use || c->op->special_use == row->special_use))
		return;
	Tm__MailboxRow *now = arena_copy_message(c->e->arena, &row->base);

	if (c->op->set_use)
		now->special_use = c->op->special_use;
	eval_annotate(c->e, c->account, now, c->op->set_order ? ENTRY_SORT_ORDER : NULL,
		      span_str(c->order));
}

/* ---- names ---- */

static enum evaluated create(const struct mailbox_change *c)
{
	Tm__CreateMailbox op = TM__CREATE_MAILBOX__INIT;

	op.name = c->op->name;
	op.special_use = c->op->special_use;
	enum evaluated rc = evaluate_create_mailbox(c->e, &op);

	if (!is_done(c->e, rc))
		return rc;
	set_subscription(c, op.name, c->op->subscribed);
	set_use_and_order(c, c->e->records[0]->mailbox_created->row);
	return rc;
}

/* The mailbox itself is the first of those that move. */
static enum evaluated move(const struct mailbox_change *c)
{
	Tm__RenameMailbox op = TM__RENAME_MAILBOX__INIT;

	if (strcmp(c->mailbox->name, "INBOX") == 0) /* by IMAP its mail would go, and it stays */
		return evaluated(c->e, TM__OUTCOME__NO_PERMISSION, NULL);
	op.from = c->mailbox->name;
	op.to = c->op->name;
	enum evaluated rc = evaluate_rename_mailbox(c->e, &op);

	if (!is_done(c->e, rc))
		return rc;
	const Tm__MailboxRenamed *renamed = c->e->records[0]->mailbox_renamed;

	move_subscriptions(c, renamed);
	set_use_and_order(c, renamed->mailboxes[0]->row);
	return rc;
}

static enum evaluated stay(const struct mailbox_change *c)
{
	if (c->op->set_subscribed && c->op->subscribed != is_subscribed(c, c->mailbox->name))
		eval_subscribe(c->e, c->account, c->mailbox->name, c->op->subscribed, false);
	set_use_and_order(c, eval_mailbox_row(c->e, c->mailbox));
	return evaluated(c->e, TM__OUTCOME__DONE, NULL);
}

static bool has_child(const struct mailbox_change *c)
{
	char *below = g_strconcat(c->mailbox->name, "/", NULL);
	bool found = false;

	for (GTreeNode *n = g_tree_lower_bound(c->account->by_name, below);
	     n != NULL && !found && g_str_has_prefix(g_tree_node_key(n), below);
	     n = g_tree_node_next(n))
		found = view_rights(g_tree_node_value(n), c->e->op->asker) != 0;
	g_free(below);
	return found;
}

static enum evaluated destroy(const struct mailbox_change *c)
{
	Tm__DeleteMailbox op = TM__DELETE_MAILBOX__INIT;

	if (!eval_may(c->e, c->mailbox, RIGHT_DELETE_MAILBOX))
		return EVALUATED;
	if (strcmp(c->mailbox->name, "INBOX") == 0)
		return evaluated(c->e, TM__OUTCOME__NO_PERMISSION, NULL);
	if (has_child(c))
		return evaluated(c->e, TM__OUTCOME__HAS_CHILDREN, NULL);
	if (!c->op->with_mail && view_may_have_mail(c->mailbox, c->e->op->asker))
		return evaluated(c->e, TM__OUTCOME__TOO_MANY, NULL);
	op.name = c->mailbox->name;
	enum evaluated rc = evaluate_delete_mailbox(c->e, &op);

	if (is_done(c->e, rc))
		set_subscription(c, op.name, false);
	return rc;
}

bool eval_is_based_on_current(struct evaluation *e, const struct account *a,
			      const Tm__ChangeMailbox *op)
{
	for (size_t i = 0; i < op->n_based_on; i++) {
		const struct mailbox *m =
			account_mailbox(a, (mailbox_id){ op->based_on[i]->mailbox });

		if (m == NULL || m->changed_row != op->based_on[i]->changed) {
			(void)evaluated(e, TM__OUTCOME__CHANGED, NULL);
			return false;
		}
	}
	return true;
}

enum evaluated evaluate_change_mailbox(struct evaluation *e, const Tm__ChangeMailbox *op)
{
	struct mailbox_change c = { .e = e, .op = op };
	enum evaluated rc = eval_view(e, &c.account);

	if (c.account == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_EMAILS))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (e->batch->op_count > 0)
		return NEXT_BATCH;
	c.mailbox = account_mailbox(c.account, (mailbox_id){ op->mailbox });
	if (op->mailbox != 0 && (c.mailbox == NULL || view_rights(c.mailbox, e->op->asker) == 0))
		return evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	(void)snprintf(c.order, sizeof(c.order), "%u", op->order);
	if (!eval_is_based_on_current(e, c.account, op) || !may_do_rest(&c))
		return EVALUATED;
	if (c.mailbox == NULL)
		return create(&c);
	if (op->destroy)
		return destroy(&c);
	return op->name[0] == '\0' || strcmp(op->name, c.mailbox->name) == 0 ? stay(&c) : move(&c);
}
