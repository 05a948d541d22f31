/* evaluate_quota.c: what an account may have. Usage is exact and that of the op before, so of many
 * who add at the same moment nobody gets past a limit. */
#include "storage/base/crash_point.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"

static uint64_t used(const struct account *a, enum quota_resource r)
{
	struct usage now = account_usage_now(a);

	switch (r) {
	case QUOTA_BYTES: return now.bytes;
	case QUOTA_MESSAGES: return now.messages;
	case QUOTA_MAILBOXES: return g_hash_table_size(a->by_id) - kept_left_out(a);
	case QUOTA_RESOURCES: break;
	}
	return 0;
}

bool eval_has_room(struct evaluation *e, const struct account *a, const struct quota *more)
{
	static const char *const texts[QUOTA_RESOURCES] = {
		[QUOTA_BYTES] = "Quota exceeded: storage limit reached",
		[QUOTA_MESSAGES] = "Quota exceeded: message limit reached",
		[QUOTA_MAILBOXES] = "Quota exceeded: mailbox limit reached",
	};

	struct quota q = quota_in_force(&a->quota, e->presets);

	for (enum quota_resource r = 0; r < QUOTA_RESOURCES; r++)
		if (!quota_has_room(q.limit[r], used(a, r), more->limit[r])) {
			(void)evaluated(e, TM__OUTCOME__OVER_QUOTA, texts[r]);
			return false;
		}
	return true;
}

bool eval_has_slack(const struct evaluation *e, const struct account *a)
{
	static const uint64_t slack[] = {
		[QUOTA_BYTES] = 100 * UINT64_C(1024), [QUOTA_MESSAGES] = 100
	};
	struct quota q = quota_in_force(&a->quota, e->presets);

	for (enum quota_resource r = 0; r < G_N_ELEMENTS(slack); r++)
		if (used(a, r) > q.limit[r] && used(a, r) - q.limit[r] >= slack[r])
			return false;
	return true;
}

bool eval_may_waste(struct evaluation *e, struct account *a, uint64_t bytes)
{
	struct quota q = quota_in_force(&a->quota, e->presets);
	uint64_t taken = used(a, QUOTA_BYTES) + waste_bytes(&a->waste, e->now);
	int64_t oldest_job = e->accounts->oldest_job;

	if (oldest_job != 0 &&
	    e->now - oldest_job > TEST_BOUND("TIDEMARK_JOB_OVERDUE_SECONDS", JOB_OVERDUE_SECONDS))
		taken += waste_bytes(&a->removed_jobs, e->now);
	return q.limit[QUOTA_BYTES] == QUOTA_NONE ||
	       quota_has_room(q.limit[QUOTA_BYTES] + WASTE_SLACK_BYTES, taken, bytes);
}

void eval_waste(struct evaluation *e, struct account *a, uint64_t bytes)
{
	waste_add(&a->waste, bytes, e->now);
	waste_add(&e->accounts->waste, bytes, e->now);
}

void eval_expunged(struct evaluation *e, struct account *a, uint64_t bytes)
{
	waste_add(&e->accounts->waste, waste_expunged(&a->waste, bytes, e->now), e->now);
}

void eval_removed_jobs(struct evaluation *e, struct account *a, uint64_t bytes)
{
	waste_add(&a->removed_jobs, bytes, e->now);
	e->accounts->newest_job = e->now;
	if (e->accounts->oldest_job == 0)
		e->accounts->oldest_job = e->now;
}

enum evaluated evaluate_set_quota(struct evaluation *e, const Tm__SetQuota *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (e->presets == NULL)
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "Quotas are not available until all nodes are upgraded and the "
				 "cluster is finalized");
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_QUOTA_CHANGED);
	struct quota given = quota_of_row(op->limits);
	struct quota next = a->quota;

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		if ((op->about & 1u << i) != 0)
			next.limit[i] = given.limit[i];
	r->quota_changed->account = a->id.v;
	r->quota_changed->row = quota_to_row(&next, e->arena);
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
