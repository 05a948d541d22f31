#include "replication/snapshot/snapshot_work.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <assert.h>

bool snapshot_bounds_take(struct snapshot_bounds *b, uint64_t bytes, uint64_t now_ns)
{
	uint64_t until = atomic_load(&b->paced_ns);
	uint64_t burst_ns = REPLICA_TICK_MILLISECONDS * UINT64_C(1000000);
	uint64_t after, bandwidth = atomic_load(&b->bandwidth);

	if (bandwidth == 0)
		return true;
	do {
		uint64_t from = until + burst_ns < now_ns ? now_ns - burst_ns : until;

		if (from > now_ns)
			return false;
		after = from + bytes * UINT64_C(1000000000) / bandwidth;
	} while (!atomic_compare_exchange_weak(&b->paced_ns, &until, after));
	atomic_fetch_add(&b->sent_bytes, bytes);
	return true;
}

static void deliver(struct message *m, void *receiver)
{
	struct snapshot_work *w =
		(struct snapshot_work *)((char *)m - offsetof(struct snapshot_work, message));

	(void)receiver;
	w->busy = false;
	w->back(w);
}

static void run(struct job *job, unsigned worker)
{
	struct snapshot_work *w = (struct snapshot_work *)job;

	(void)worker;
	w->run(w);
	w->message = (struct message){ .deliver = deliver };
	inbox_force_one(w->home, &w->message);
}

bool snapshot_work_start(struct snapshot_work *w, const struct snapshot_ways *ways,
			 void (*fn)(struct snapshot_work *w), void (*back)(struct snapshot_work *w))
{
	assert(!w->busy);
	w->job = (struct job){ .run = run };
	w->home = ways->home;
	w->run = fn;
	w->back = back;
	w->busy = true;
	if (workpool_offer(ways->pool, &w->job) != OK)
		w->busy = false;
	return w->busy;
}
