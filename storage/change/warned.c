#include "storage/change/warned.h"

#include "storage/change/evaluate_parts.h"

enum { SUSPENDED_PERCENT = 101 };

static uint32_t percent_of(const struct evaluation *e, const struct account *a,
			   const struct usage *u)
{
	const struct quota limits = quota_in_force(&a->quota, e->presets);

	return quota_level_of(&limits, u->bytes, u->messages).percent;
}

bool warned_is_due(const struct evaluation *e, const struct account *a, uint32_t percent)
{
	const struct usage now = account_usage_now(a);

	return eval_knows(e, FEATURE_WARNINGS) && now.warned < percent &&
	       percent <= percent_of(e, a, &now);
}

uint32_t warned_after(const struct evaluation *e, const struct usage *next)
{
	if (!eval_knows(e, FEATURE_WARNINGS))
		return 0;
	if (e->imports || e->op->what_case == TM__OP__WHAT_IMPORT_MAILBOX)
		return SUSPENDED_PERCENT;
	/* An import uses COPY for a message that the source has in several folders. */
	if (next->warned == SUSPENDED_PERCENT && e->op->what_case == TM__OP__WHAT_COPY)
		return SUSPENDED_PERCENT;
	if (e->op->what_case == TM__OP__WHAT_APPEND && e->op->append->quota_warning != 0)
		return e->op->append->quota_warning;
	if (next->warned == 0)
		return 0;
	const struct account *a = accounts_find(e->accounts, e->op->account);
	const struct usage before = account_usage_now(a);

	if (next->messages == before.messages &&
	    (next->bytes == before.bytes || next->warned == SUSPENDED_PERCENT))
		return next->warned;
	/* The usage before the change matters if the quota has been raised. */
	return MIN(next->warned, MIN(percent_of(e, a, &before), percent_of(e, a, next)));
}
