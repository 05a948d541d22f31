/* evaluate_kept.c: the mailbox with what was deleted lately is made and removed (kept.h). Messages
 * come there by eval_keep(), in evaluate_copy.c. */
#include "storage/base/crash_point.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/limits.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/outbox.h"

#include <stdio.h>

enum { NAMES_TRIED = 9 };

/* People may have one of that name. NULL: and of all others that were tried. */
static const char *free_name(struct evaluation *e, const struct account *a, const char *wanted)
{
	char name[MAILBOX_NAME_MAX_BYTES + 1];

	if (account_mailbox_named(a, wanted) == NULL)
		return eval_strdup(e, wanted);
	for (int i = 2; i <= NAMES_TRIED; i++) {
		int n = snprintf(name, sizeof(name), "%s %d", wanted, i);

		if (n > 0 && (size_t)n < sizeof(name) && account_mailbox_named(a, name) == NULL)
			return eval_strdup(e, name);
	}
	return NULL;
}

static void note_in_row(struct evaluation *e, struct account *a, bool has, int64_t until)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);

	r->account_changed->row = arena_copy_message(e->arena, &a->row->base);
	r->account_changed->row->has_kept = has;
	r->account_changed->row->kept_until = until;
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

static enum evaluated begin(struct evaluation *e, struct account *a, const char *wanted)
{
	const char *name = free_name(e, a, wanted);

	if (name == NULL || !account_has_room(a, 2, 2 * strlen(name)))
		return evaluated(
			e, TM__OUTCOME__LIMIT,
			"The account has no room or no unused name for the Deleted mail folder");
	(void)eval_create(e, a, name, USE_KEPT);
	eval_subscribe(e, a, name, true, false); /* else programs do not show it */
	note_in_row(e, a, true, 0);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

bool eval_delete_kept(struct evaluation *e, struct account *a)
{
	if (outbox_has_mailbox(e->accounts->outbox, a->kept->id))
		return false;
	if (g_tree_lookup(a->subscriptions, a->kept->name) != NULL)
		eval_subscribe(e, a, a->kept->name, false, false);
	(void)eval_delete(e, a, a->kept);
	return true;
}

static enum evaluated end(struct evaluation *e, struct account *a)
{
	if (!eval_delete_kept(e, a))
		return AFTER_MOVE;
	note_in_row(e, a, false, 0);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

static int64_t left_seconds(void)
{
	return TEST_BOUND("TIDEMARK_KEPT_LEFT_SECONDS", KEPT_LEFT_SECONDS);
}

static bool is_over(const struct evaluation *e, const struct account *a)
{
	return a->row->kept_until != 0 && a->row->kept_until <= e->now - expiry_lag(left_seconds());
}

enum evaluated evaluate_keep_deleted(struct evaluation *e, const Tm__KeepDeleted *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_KEPT))
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "Not available until the cluster is finalized");
	bool wants = op->name[0] != '\0' && a->row->queue == NULL; /* QA2 */

	if (a->kept == NULL && wants)
		return begin(e, a, op->name);
	if (a->kept != NULL && !wants && (!op->later || is_over(e, a)))
		return end(e, a);
	if (a->kept != NULL && wants != (a->row->kept_until == 0))
		note_in_row(e, a, wants, wants ? 0 : e->now + left_seconds());
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
