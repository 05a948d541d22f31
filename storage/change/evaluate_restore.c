#include "storage/change/evaluate_restore.h"

#include "storage/change/evaluate_parts.h"

#include <string.h>

/* This must equal CLOSED in ops/python/tidemark/backup/account_settings.py. */
static char closed_reason[] = "This account is being restored";

void restore_close_account(Tm__AccountRow *row, char *origin)
{
	row->origin = origin;
	row->restoring = true;
	row->blocked = closed_reason;
}

bool restore_is_unfinished(const struct evaluation *e, const Tm__AccountRow *row)
{
	return eval_knows(e, FEATURE_RESTORE_SETTINGS)
		       ? row->restoring
		       : g_str_has_prefix(row->blocked, closed_reason);
}

enum feature restore_newest_feature(const Tm__AccountRow *saved)
{
	enum feature newest = FEATURE_RESTORE_SETTINGS;

	if (saved->queue != NULL)
		newest = MAX(newest, FEATURE_QUEUES);
	if (saved->binding != NULL)
		newest = MAX(newest, FEATURE_BINDING);
	if (saved->provider_link != NULL)
		newest = MAX(newest, FEATURE_OPENID);
	return newest;
}

/* RV2 */
static Tm__AccountRow restored_account_row(const Tm__AccountRow *now, const Tm__AccountRow *saved)
{
	Tm__AccountRow row = *saved;

	row.id = now->id;
	row.name = now->name;
	row.current_name = now->current_name;
	row.n_former_names = now->n_former_names;
	row.former_names = now->former_names;
	row.names_version = now->names_version;
	row.created = now->created;
	row.settled = now->settled;
	row.has_kept = now->has_kept;
	row.kept_until = now->kept_until;
	row.followed = now->followed;
	row.follower_came = now->follower_came;
	row.suspended = now->suspended;
	row.ended_sessions = now->ended_sessions;
	row.access_version = now->access_version + 1;
	row.restoring = false;
	return row;
}

enum evaluated evaluate_restore_account(struct evaluation *e, const Tm__RestoreAccount *op)
{
	Tm__SetMetadata annotations = TM__SET_METADATA__INIT;
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (op->row == NULL || !eval_knows(e, restore_newest_feature(op->row)))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	if (!a->row->restoring || strcmp(a->row->origin, op->row->origin) != 0)
		return evaluated(e, TM__OUTCOME__CHANGED, NULL); /* RV3 */
	if (e->batch->op_count > 0)
		return NEXT_BATCH; /* The records may need most of a log entry. */
	annotations.n_entries = op->n_entries;
	annotations.entries = op->entries;
	rc = evaluate_set_metadata(e, &annotations);
	if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
		return rc;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);
	Tm__AccountRow row = restored_account_row(a->row, op->row);

	r->account_changed->row = arena_copy_message(e->arena, &row.base);
	if (row.queue != NULL) { /* QA1 */
		struct usage usage = account_usage_now(a);

		usage.is_queue = true;
		r->account_changed->usage = eval_usage(e, &usage);
	}
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

bool restore_domain_row(Tm__DomainRow *d, const Tm__DomainRow *saved)
{
	const Tm__DomainRow now = *d;

	if (!now.restoring || saved == NULL || saved->limits == NULL ||
	    saved->created != now.created)
		return false; /* RV3 */
	*d = *saved;          /* RV2 */
	d->name = now.name;
	d->number = now.number;
	d->deleted = now.deleted;
	d->totals = now.totals;
	d->revision = now.revision + 1;
	d->applied = now.applied;
	d->adopted = now.adopted;
	d->members_to_delete = now.members_to_delete;
	d->restoring = false;
	if (now.suspension != TM__SUSPENSION__NOT_SUSPENDED) /* by the operator, meanwhile */
		d->suspension = now.suspension;
	d->state = d->suspension == TM__SUSPENSION__NOT_SUSPENDED
			   ? TM__DOMAIN_STATE__DOMAIN_ACTIVE
			   : TM__DOMAIN_STATE__DOMAIN_SUSPENDED;
	return true;
}
