#include "server/jobs/queue_sweep.h"

#include "storage/base/limits.h"

static void list(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	l->loaded_queues = true;
}

/* It counts nothing, because every round would otherwise be logged. */
static void on_dropped(void *sweep, struct ask *a, const Tm__OpResult *r)
{
	(void)r;
	sweep_next(sweep, a);
}

static void drop_keywords(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *one)
{
	(void)data;
	ask_op(a, one->name, TM__OP__WHAT_CHANGE_QUEUE)->change_queue->action =
		TM__CHANGE_QUEUE__ACTION__DROP_KEYWORDS;
	ask_send_op(a, on_dropped, s);
}

static const struct sweep_kind kind = {
	.seconds = QUEUE_KEYWORD_SECONDS,
	.needs = FEATURE_QUEUES,
	.list = list,
	.account = drop_keywords,
};

struct sweep *queue_sweep_new(struct front *f, unsigned seconds)
{
	return sweep_new(f, &kind, seconds, NULL);
}
