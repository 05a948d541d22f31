#include "server/jobs/settle_sweep.h"

#include "storage/base/limits.h"

#include <glib.h>

/* `data` has a flag for each partition: none is left there. */
static bool is_left(void *data, unsigned partition)
{
	const bool *done = data;

	return !done[partition];
}

static void end_partition(void *data, unsigned partition, bool whole)
{
	bool *done = data;

	done[partition] = whole;
}

static void list(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	l->unsettled = true;
}

static void settle(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *one)
{
	(void)data;
	(void)ask_op(a, one->name, TM__OP__WHAT_SETTLE_ACCOUNT);
	ask_send_op(a, sweep_on_op, s);
}

static const struct sweep_kind kind = {
	.seconds = SETTLE_SWEEP_SECONDS,
	.needs = FEATURE_SETTLE,
	.said = "folders of older accounts subscribed where nobody had chosen",
	.counted = "accounts",
	.wants = is_left,
	.list = list,
	.account = settle,
	.end_partition = end_partition,
	.free = g_free,
};

struct sweep *settle_sweep_new(struct front *f, unsigned seconds)
{
	return sweep_new(f, &kind, seconds, g_new0(bool, router_partitions(front_router(f))));
}
