#include "replication/partition/snapshot_bandwidth.h"

#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/partition/snapshot.h"
#include "replication/transport/heartbeat.h"

#include <glib.h>

static uint64_t longest_heartbeat_delay_ms(const struct owner *o)
{
	const struct node *n = o->node;
	uint64_t longest = 0;

	for (unsigned i = o->index; i < n->partition_count; i += n->loop_count) {
		const struct partition *p = o->partitions[i];

		if (snapshot_hold(p).v == UINT64_MAX)
			continue;
		uint64_t delay =
			heartbeat_delay_ms(peers_heartbeat(n->peers), partition_config(p)->learner);

		longest = MAX(longest, delay);
	}
	return longest;
}

static void add_to_sample(struct owner *o, struct snapshot_bounds *b)
{
	uint64_t delay = longest_heartbeat_delay_ms(o);
	uint64_t known = atomic_load(&b->heartbeat_delay_ms);

	while (delay > known &&
	       !atomic_compare_exchange_weak(&b->heartbeat_delay_ms, &known, delay))
		continue;
	atomic_fetch_add(&b->commit_ms, o->commit_ms);
	atomic_fetch_add(&b->commits, o->commits);
	o->commits = o->commit_ms = 0;
}

void snapshot_bandwidth_tick(struct owner *o)
{
	struct node *n = o->node;
	struct snapshot_bounds *b = &n->snapshot_bounds;

	if (n->options.cluster->snapshot_bytes_per_second != 0)
		return;
	add_to_sample(o, b);
	if (o->index != 0)
		return;
	const struct pace_sample sample = {
		.sent_bytes = atomic_exchange(&b->sent_bytes, 0),
		.commits = atomic_exchange(&b->commits, 0),
		.commit_ms = atomic_exchange(&b->commit_ms, 0),
		.heartbeat_delay_ms = atomic_exchange(&b->heartbeat_delay_ms, 0),
	};

	atomic_store(&b->bandwidth, snapshot_pace_next(&n->snapshot_pace, &sample));
}
