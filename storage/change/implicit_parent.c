#include "storage/change/implicit_parent.h"

#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/rights.h"

#include <assert.h>

/* A guest must not learn that a hidden mailbox exists. */
static bool has_visible_child(const struct account *a, const char *name, const Tm__Asker *who)
{
	char *prefix = g_strconcat(name, "/", NULL);
	bool has = false;

	for (GTreeNode *at = g_tree_lower_bound(a->by_name, prefix);
	     !has && at != NULL && g_str_has_prefix(g_tree_node_key(at), prefix);
	     at = g_tree_node_next(at))
		has = (mailbox_rights(g_tree_node_value(at), who) & RIGHT_LOOKUP) != 0;
	g_free(prefix);
	return has;
}

bool implicit_parent_is_usable(const struct account *a, const char *name, const Tm__Asker *who)
{
	const unsigned needed = RIGHT_CREATE | RIGHT_INSERT;

	if (account_mailbox_named(a, name) != NULL || !has_visible_child(a, name, who))
		return false;
	const struct mailbox *above = account_mailbox_above(a, name);

	return above == NULL ? !asker_is_guest(who)
			     : (mailbox_rights(above, who) & needed) == needed;
}

/* An import creates its mailboxes itself, with their former UIDVALIDITY. A step of ChangeEmails
 * cannot be evaluated again by itself. */
enum evaluated eval_missing_target(struct evaluation *e, const struct account *a, uint64_t id,
				   char *name)
{
	Tm__CreateMailbox create = TM__CREATE_MAILBOX__INIT;
	bool is_step = e->op->what_case == TM__OP__WHAT_CHANGE_EMAILS;

	if (id != 0 || e->imports || is_step || !implicit_parent_is_usable(a, name, e->op->asker))
		return evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	assert(e->record_count == 0);
	create.name = name;
	enum evaluated rc = evaluate_create_mailbox(e, &create);

	return e->record_count > 0 ? AFTER_RECORDS : rc;
}
