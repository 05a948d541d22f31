/* evaluate_change_mailboxes.c: ChangeMailboxes: several mailboxes are created, changed and deleted
 * in one change.
 *
 *	find the affected mailboxes --> check the final state --> write the records
 *
 * No intermediate state exists, so a crash cannot leave one behind. The op is alone in its batch.
 * The account in memory keeps its old names until the commit, so the final state is the account
 * with the `struct target`s laid over it. */
#include "storage/base/entry_name.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/guest_view.h"
#include "storage/change/rights.h"
#include "storage/change/sharing.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

enum {
	RECORDS_MAX_BYTES = 3 * 1024 * 1024, /* without the copies for the recovery folder */
	TARGET_FIXED_BYTES = 512,            /* of its records, without names and rights */
	NAME_COPIES = 5,                     /* how often a name occurs in a target's records */
	ORDER_BYTES = 16,
};

static const Tm__ChangeMailbox no_change = TM__CHANGE_MAILBOX__INIT;

/* A mailbox that the op affects. */
struct target {
	const Tm__ChangeMailbox *op; /* no_change if it only follows its parent */
	struct mailbox *mailbox;     /* NULL: it is created */
	char *name;                  /* the final one; NULL: it is deleted */
	const Tm__RightsRow *rights; /* of guests */
	uint32_t use;                /* the final special use */
	const Tm__MailboxRow *row;   /* of the record that creates or renames it */
};

struct plan {
	struct evaluation *e;
	struct account *account;
	GPtrArray *targets;     /* those of the op's changes come first, in their order */
	GHashTable *by_mailbox; /* struct mailbox * -> struct target * */
	GTree *by_name;         /* final name -> struct target * */
};

static bool refuse(const struct plan *p, Tm__Outcome why)
{
	(void)evaluated(p->e, why, NULL);
	return false;
}

static struct target *target_at(const struct plan *p, size_t i)
{
	return g_ptr_array_index(p->targets, i);
}

/* A mailbox may be renamed to its own name: its parent is then another mailbox than before. */
static bool is_renamed(const struct target *t)
{
	return t->mailbox != NULL && t->name != NULL &&
	       (t->op->name[0] != '\0' || strcmp(t->name, t->mailbox->name) != 0);
}

/* Returns whether an existing mailbox is deleted or renamed. */
static bool releases_name(const struct target *t)
{
	return t->name == NULL || is_renamed(t);
}

static bool is_subscribed(const struct plan *p, const char *name)
{
	return g_tree_lookup(p->account->subscriptions, name) != NULL;
}

static struct span order_text(const struct target *t, char text[static ORDER_BYTES])
{
	(void)snprintf(text, ORDER_BYTES, "%u", t->op->order);
	return span_str(text);
}

/* ---- the affected mailboxes ---- */

static struct target *add_target(struct plan *p, const Tm__ChangeMailbox *op, struct mailbox *m)
{
	struct target *t = arena_zalloc(p->e->arena, sizeof(*t));

	t->op = op;
	t->mailbox = m;
	if (!op->destroy)
		t->name = eval_strdup(p->e, m == NULL || op->name[0] != '\0' ? op->name : m->name);
	t->use = op->set_use ? op->special_use : m == NULL ? 0 : m->special_use;
	if (m != NULL) {
		t->rights = m->rights;
		(void)g_hash_table_insert(p->by_mailbox, m, t);
	}
	g_ptr_array_add(p->targets, t);
	return t;
}

static bool add_change(struct plan *p, const Tm__ChangeMailbox *op)
{
	struct mailbox *m = account_mailbox(p->account, (mailbox_id){ op->mailbox });
	bool sets_own = op->set_use || op->set_subscribed || op->set_order;

	if (!eval_is_based_on_current(p->e, p->account, op))
		return false;
	if (op->mailbox != 0 && (m == NULL || view_rights(m, p->e->op->asker) == 0))
		return refuse(p, TM__OUTCOME__NO_MAILBOX);
	if (sets_own && asker_is_guest(p->e->op->asker))
		return refuse(p, TM__OUTCOME__NO_PERMISSION);
	if (m == NULL ? op->destroy || op->name[0] == '\0'
		      : g_hash_table_contains(p->by_mailbox, m))
		return refuse(p, TM__OUTCOME__CANNOT);
	(void)add_target(p, op, m);
	return true;
}

/* Returns the nearest ancestor for which the op has a new name, or that it deletes. */
static const struct target *moved_ancestor(const struct plan *p, const struct mailbox *m)
{
	bool is_visible = view_rights(m, p->e->op->asker) != 0;

	while ((m = account_mailbox_above(p->account, m->name)) != NULL) {
		const struct target *t = g_hash_table_lookup(p->by_mailbox, m);

		/* As in a single deletion, a child that the user cannot see is no obstacle. */
		if (t != NULL && (t->op->destroy ? is_visible : t->op->name[0] != '\0'))
			return t;
	}
	return NULL;
}

static bool follow_parent(struct plan *p, struct mailbox *m)
{
	struct target *t = g_hash_table_lookup(p->by_mailbox, m);

	if (t != NULL && (t->op->destroy || t->op->name[0] != '\0'))
		return true;
	const struct target *ancestor = moved_ancestor(p, m);

	if (ancestor == NULL)
		return true;
	if (ancestor->name == NULL)
		return refuse(p, TM__OUTCOME__HAS_CHILDREN);
	char *name = g_strconcat(ancestor->name, m->name + strlen(ancestor->mailbox->name), NULL);

	if (t == NULL)
		t = add_target(p, &no_change, m);
	t->name = eval_strdup(p->e, name);
	g_free(name);
	return true;
}

/* Adds the descendants of the mailboxes that move. Each subtree is walked once. */
static bool add_descendants(struct plan *p)
{
	size_t change_count = p->targets->len;
	bool is_valid = true;

	for (size_t i = 0; i < change_count && is_valid; i++) {
		const struct target *t = target_at(p, i);

		if (t->mailbox == NULL || !(t->op->destroy || t->op->name[0] != '\0') ||
		    moved_ancestor(p, t->mailbox) != NULL)
			continue;
		char *prefix = g_strconcat(t->mailbox->name, "/", NULL);

		for (GTreeNode *n = g_tree_lower_bound(p->account->by_name, prefix);
		     n != NULL && is_valid && g_str_has_prefix(g_tree_node_key(n), prefix);
		     n = g_tree_node_next(n))
			is_valid = follow_parent(p, g_tree_node_value(n));
		g_free(prefix);
	}
	return is_valid;
}

/* ---- the final state ---- */

/* Returns the mailbox that has this name and is not a target, or NULL. */
static const struct mailbox *unaffected(const struct plan *p, const char *name)
{
	const struct mailbox *m = account_mailbox_named(p->account, name);

	return m == NULL || g_hash_table_contains(p->by_mailbox, m) ? NULL : m;
}

static bool check_names(struct plan *p)
{
	for (size_t i = 0; i < p->targets->len; i++) {
		struct target *t = target_at(p, i);

		if (t->mailbox != NULL && releases_name(t) &&
		    (strcmp(t->mailbox->name, "INBOX") == 0 ||
		     (eval_rights(p->e, t->mailbox) & RIGHT_DELETE_MAILBOX) == 0))
			return refuse(p, TM__OUTCOME__NO_PERMISSION);
		if (t->name == NULL)
			continue;
		if (strlen(t->name) > MAILBOX_NAME_MAX_BYTES)
			return refuse(p, TM__OUTCOME__CANNOT);
		if (unaffected(p, t->name) != NULL || g_tree_lookup(p->by_name, t->name) != NULL)
			return refuse(p, TM__OUTCOME__NAME_EXISTS);
		g_tree_insert(p->by_name, t->name, t);
	}
	return true;
}

/* Returns the user's rights to the nearest final ancestor of `name`, and that ancestor's ACL. */
static unsigned parent_rights(const struct plan *p, const char *name, const Tm__RightsRow **ret)
{
	const struct target *t = NULL;
	const struct mailbox *m = NULL;
	char *above = g_strdup(name);

	for (char *slash; t == NULL && m == NULL && (slash = strrchr(above, '/')) != NULL;) {
		*slash = '\0';
		t = g_tree_lookup(p->by_name, above);
		m = unaffected(p, above);
	}
	g_free(above);
	*ret = t != NULL ? t->rights : m != NULL ? m->rights : NULL;
	return m != NULL ? eval_rights(p->e, m) : rights_of(*ret, p->e->op->asker);
}

/* The order of names puts each parent before its children, which inherit its rights. */
static bool check_parents(struct plan *p)
{
	size_t newly_shared = 0;

	for (GTreeNode *n = g_tree_node_first(p->by_name); n != NULL; n = g_tree_node_next(n)) {
		struct target *t = g_tree_node_value(n);
		const Tm__RightsRow *inherited;

		if (t->op->name[0] == '\0')
			continue;
		if ((parent_rights(p, t->name, &inherited) & RIGHT_CREATE) == 0)
			return refuse(p, TM__OUTCOME__NO_PERMISSION);
		if (t->mailbox != NULL)
			continue;
		t->rights =
			sharing_inherited(p->e->rules, p->account->name, inherited, p->e->arena);
		newly_shared += t->rights != NULL;
	}
	for (size_t i = 0; i < p->targets->len && newly_shared > 0; i++)
		newly_shared -= target_at(p, i)->name == NULL && target_at(p, i)->rights != NULL;
	return newly_shared == 0 || eval_may_share_more(p->e, p->account, newly_shared);
}

static bool check_uses(struct plan *p)
{
	uint32_t taken = 0;
	GHashTableIter it;
	gpointer m;

	g_hash_table_iter_init(&it, p->account->by_id);
	while (g_hash_table_iter_next(&it, NULL, &m)) {
		const struct target *t = g_hash_table_lookup(p->by_mailbox, m);

		if (t == NULL || (t->name != NULL && !t->op->set_use))
			taken |= ((const struct mailbox *)m)->special_use;
	}
	for (size_t i = 0; i < p->targets->len; i++) {
		const struct target *t = target_at(p, i);

		if (t->name == NULL || !t->op->set_use)
			continue;
		if ((t->use & taken) != 0 || !eval_knows_uses(p->e, t->use))
			return refuse(p, TM__OUTCOME__USE_ATTR);
		taken |= t->use;
	}
	for (size_t i = 0; i < p->targets->len; i++) {
		struct target *t = target_at(p, i);

		if (t->mailbox == NULL && t->use == 0)
			t->use = eval_obvious_use(p->e, t->name) & ~taken;
		taken |= t->mailbox == NULL ? t->use : 0;
	}
	return true;
}

static bool will_be_subscribed(const struct plan *p, const struct target *t)
{
	return t->op->set_subscribed ? t->op->subscribed != 0
				     : t->mailbox != NULL && is_subscribed(p, t->mailbox->name);
}

/* Returns what a mailbox and its subscription count toward ACCOUNT_NAMES_MAX_BYTES. */
static size_t name_weight(const char *name, bool has_subscription)
{
	return (ACCOUNT_NAME_OVERHEAD_BYTES + strlen(name)) * (has_subscription ? 2 : 1);
}

/* Returns an upper bound for the target's records. */
static size_t logged_bytes(const struct plan *p, const struct target *t)
{
	if (t->op == &no_change && eval_knows(p->e, FEATURE_LARGE_RENAME))
		return eval_rename_bytes(t->mailbox, t->name);
	size_t name_bytes = MAX(t->name == NULL ? 0 : strlen(t->name),
				t->mailbox == NULL ? 0 : strlen(t->mailbox->name));
	bool inherits = t->mailbox == NULL && t->rights != NULL;

	return TARGET_FIXED_BYTES + NAME_COPIES * name_bytes +
	       (inherits ? tm__rights_row__get_packed_size(t->rights) : 0);
}

static bool check_limits(const struct plan *p)
{
	size_t created = 0, deleted = 0, added = 0, freed = 0, annotated = 0, logged = 0;
	char order[ORDER_BYTES];

	for (size_t i = 0; i < p->targets->len; i++) {
		const struct target *t = target_at(p, i);

		created += t->mailbox == NULL;
		deleted += t->name == NULL;
		if (t->name != NULL)
			added += name_weight(t->name, will_be_subscribed(p, t));
		if (t->mailbox != NULL)
			freed += name_weight(t->mailbox->name,
					     !asker_is_guest(p->e->op->asker) &&
						     is_subscribed(p, t->mailbox->name));
		logged += logged_bytes(p, t);
		if (!t->op->set_order)
			continue;
		if (!eval_may_annotate(p->e, p->account, t->op->mailbox, ENTRY_SORT_ORDER,
				       order_text(t, order), &annotated))
			return false;
	}
	bool may_keep = deleted > 0 && p->account->kept != NULL;
	bool may_be_large = !may_keep && eval_knows(p->e, FEATURE_LARGE_RENAME);

	if (logged > (may_be_large ? (size_t)RENAME_RECORDS_MAX_BYTES : RECORDS_MAX_BYTES) ||
	    (added > freed && !account_has_room(p->account, 0, added - freed)))
		return refuse(p, TM__OUTCOME__LIMIT);
	return created <= deleted ||
	       eval_has_room(p->e, p->account,
			     &(struct quota){ { [QUOTA_MAILBOXES] = created - deleted } });
}

/* Loads what the deletions need. EVALUATED with the outcome DONE means that they cannot fail. */
static enum evaluated prepare_deletions(const struct plan *p)
{
	enum evaluated rc = EVALUATED;
	uint64_t kept_count = 0;

	for (size_t i = 0; i < p->targets->len; i++) {
		const struct target *t = target_at(p, i);

		if (t->name != NULL)
			continue;
		if (!t->op->with_mail && view_may_have_mail(t->mailbox, p->e->op->asker))
			return evaluated(p->e, TM__OUTCOME__TOO_MANY, NULL);
		rc = eval_prepare_delete(p->e, t->mailbox, &kept_count);
		if (rc != EVALUATED || p->e->result->outcome != TM__OUTCOME__DONE)
			break;
	}
	return rc;
}

/* ---- the records ---- */

static void write_names(const struct plan *p)
{
	struct evaluation *e = p->e;
	Tm__RenamedMailbox **renamed =
		arena_alloc(e->arena, p->targets->len * sizeof(Tm__RenamedMailbox *));
	size_t count = 0;

	for (size_t i = 0; i < p->targets->len; i++)
		if (target_at(p, i)->name == NULL)
			(void)eval_keep_and_delete(e, p->account, target_at(p, i)->mailbox);
	for (size_t i = 0; i < p->targets->len; i++) {
		struct target *t = target_at(p, i);

		if (!is_renamed(t))
			continue;
		renamed[count] = eval_renamed(e, t->mailbox, t->name);
		t->row = renamed[count++]->row;
	}
	if (count > 0)
		eval_rename(e, p->account, renamed, count);
	for (size_t i = 0; i < p->targets->len; i++) {
		struct target *t = target_at(p, i);

		if (t->mailbox == NULL)
			t->row = eval_create_with_rights(e, p->account, t->name, t->use, t->rights);
	}
}

/* Subscriptions follow the mailboxes. Those in this account are its owner's. */
static void write_subscriptions(const struct plan *p)
{
	for (size_t i = 0; i < p->targets->len && !asker_is_guest(p->e->op->asker); i++) {
		const struct target *t = target_at(p, i);
		bool wanted = will_be_subscribed(p, t);

		if (t->mailbox != NULL && g_tree_lookup(p->by_name, t->mailbox->name) == NULL)
			eval_subscribe_name(p->e, p->account, t->mailbox->name, false);
		if (t->row != NULL)
			eval_subscribe_name(p->e, p->account, t->name, wanted);
		else if (t->name != NULL && wanted != is_subscribed(p, t->name))
			eval_subscribe(p->e, p->account, t->name, wanted, false);
	}
}

static void write_uses_and_orders(const struct plan *p)
{
	char order[ORDER_BYTES];

	for (size_t i = 0; i < p->targets->len; i++) {
		const struct target *t = target_at(p, i);
		bool has_new_use = t->mailbox != NULL && t->use != t->mailbox->special_use;

		if (t->name == NULL || !(has_new_use || t->op->set_order))
			continue;
		Tm__MailboxRow *row = t->row == NULL
					      ? eval_mailbox_row(p->e, t->mailbox)
					      : arena_copy_message(p->e->arena, &t->row->base);

		row->special_use = t->use;
		eval_annotate(p->e, p->account, row, t->op->set_order ? ENTRY_SORT_ORDER : NULL,
			      order_text(t, order));
	}
}

static enum evaluated write_result(const struct plan *p, size_t change_count)
{
	Tm__MailboxesResult *r = arena_alloc(p->e->arena, sizeof(*r));

	tm__mailboxes_result__init(r);
	r->mailboxes = arena_alloc(p->e->arena, change_count * sizeof(*r->mailboxes));
	for (; r->n_mailboxes < change_count; r->n_mailboxes++) {
		const struct target *t = target_at(p, r->n_mailboxes);

		assert(t->mailbox != NULL || t->row != NULL);
		r->mailboxes[r->n_mailboxes] = t->mailbox != NULL ? t->mailbox->id.v : t->row->id;
	}
	p->e->result->what_case = TM__OP_RESULT__WHAT_MAILBOXES;
	p->e->result->mailboxes = r;
	return evaluated(p->e, TM__OUTCOME__DONE, NULL);
}

static enum evaluated carry_out(struct plan *p, const Tm__ChangeMailboxes *op)
{
	for (size_t i = 0; i < op->n_changes; i++)
		if (!add_change(p, op->changes[i]))
			return EVALUATED;
	if (!add_descendants(p) || !check_names(p) || !check_parents(p) || !check_uses(p) ||
	    !check_limits(p))
		return EVALUATED;
	enum evaluated rc = prepare_deletions(p);

	if (rc != EVALUATED || p->e->result->outcome != TM__OUTCOME__DONE)
		return rc;
	write_names(p);
	write_subscriptions(p);
	write_uses_and_orders(p);
	return write_result(p, op->n_changes);
}

static gint compare_final_names(gconstpointer a, gconstpointer b)
{
	return strcmp(a, b);
}

enum evaluated evaluate_change_mailboxes(struct evaluation *e, const Tm__ChangeMailboxes *op)
{
	struct plan p = { .e = e };
	enum evaluated rc = eval_view(e, &p.account);

	if (p.account == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_ATOMIC_SET) || op->n_changes == 0 ||
	    op->n_changes > MAILBOX_CHANGES_MAX)
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (e->batch->op_count > 0)
		return NEXT_BATCH;
	p.targets = g_ptr_array_new();
	p.by_mailbox = g_hash_table_new(NULL, NULL);
	p.by_name = g_tree_new(compare_final_names);
	rc = carry_out(&p, op);
	g_tree_destroy(p.by_name);
	g_hash_table_destroy(p.by_mailbox);
	(void)g_ptr_array_free(p.targets, TRUE);
	return rc;
}
