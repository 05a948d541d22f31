#include "replication/transport/peer_drop.h"

#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"

#include <assert.h>

enum {
	/* A peer's drops form one episode unless they pause for this long. */
	EPISODE_GAP_MILLISECONDS = 10 * 1000,
	/* Its episodes form a series unless they pause for this long, as on a slow link. */
	SERIES_GAP_MILLISECONDS = 60 * 1000,
	SERIES_WARN_MILLISECONDS = 10 * 60 * 1000,
};

static const struct {
	const char *name;
	const char *meaning; /* for people */
} kinds[DROP_KINDS] = {
	[DROP_NONE] = { "none", "" },
	[DROP_STRANGER] = { "stranger", "not a Tidemark frame" },
	[DROP_OTHER_CLUSTER] = { "other-cluster", "from a node of another cluster" },
	[DROP_VERSION] = { "version", "protocol versions differ by more than one" },
	[DROP_MISDIRECTED] = { "misdirected", "addressed to another node or lane" },
	[DROP_UNKNOWN_NODE] = { "unknown-node",
				"sender is not a node of this cluster, or not known yet" },
	[DROP_UNKNOWN_KEY] = { "unknown-key",
			       "encrypted with a cluster key that this node does not have" },
	[DROP_OLD_SESSION] = { "old-session", "from a session before a restart" },
	[DROP_REPLAY] = { "replay", "received twice, or replayed" },
	[DROP_DAMAGED] = { "damaged", "corrupted in transit, or forged" },
	[DROP_UNASKED] = { "unasked", "response without a matching challenge" },
	[DROP_TAKEN] = { "taken", "two processes use the same node ID" },
	[DROP_MALFORMED] = { "malformed", "invalid contents" },
	[DROP_NOWHERE] = { "nowhere", "for a partition or thread that this node does not have" },
	[DROP_INBOX_FULL] = { "inbox-full", "receiving thread overloaded" },
	[DROP_NO_PEER] = { "no-peer", "receiver is not a node of this cluster, or not known yet" },
	[DROP_QUEUE_FULL] = { "queue-full", "send queue full: peer too slow" },
	[DROP_TOO_LATE] = { "too-late", "peer unreachable" },
	[DROP_LOST_PEER] = { "lost-peer", "connection lost" },
};

/* These accompany each restart, pause, addition and removal of a node. DROP_TAKEN is among them
 * because a restarted node may receive the answer to its predecessor's challenge. */
static const bool is_transient[DROP_KINDS] = {
	[DROP_UNKNOWN_NODE] = true, [DROP_OLD_SESSION] = true, [DROP_REPLAY] = true,
	[DROP_UNASKED] = true,      [DROP_TAKEN] = true,       [DROP_NO_PEER] = true,
	[DROP_QUEUE_FULL] = true,   [DROP_TOO_LATE] = true,    [DROP_LOST_PEER] = true,
};

const char *peer_drop_name(enum peer_drop why)
{
	assert(why < DROP_KINDS);
	return kinds[why].name;
}

void peer_drops_init(struct peer_drops *d, struct metrics *m, const char *lane)
{
	*d = (struct peer_drops){ .lane = lane };
	for (unsigned why = DROP_NONE + 1; why < DROP_KINDS; why++) {
		struct buf labels = { 0 };

		metrics_label(&labels, "lane", span_str(lane));
		buf_putc(&labels, ',');
		metrics_label(&labels, "reason", span_str(kinds[why].name));
		buf_putc(&labels, '\0');
		d->counters[why] =
			metrics_counter(m, "tidemark_peer_drops_total", labels.at,
					"Dropped messages between nodes, by `lane` and `reason`.");
		buf_free(&labels);
	}
}

/* One peer is followed at a time; the next one's turn comes when its drops have ended. */
static void extend_episode(struct drop_episode *e, node_id peer, uint64_t now_ms)
{
	if (e->last_ms == 0 || now_ms - e->last_ms >= EPISODE_GAP_MILLISECONDS) {
		if (e->peer.v != peer.v || e->last_ms == 0 ||
		    now_ms - e->last_ms >= SERIES_GAP_MILLISECONDS)
			e->series_ms = now_ms;
		e->peer = peer;
		e->first_ms = now_ms;
	}
	if (e->peer.v == peer.v)
		e->last_ms = now_ms;
}

void peer_drops_count(struct peer_drops *d, enum peer_drop why, node_id peer, uint64_t count,
		      uint64_t now_ms)
{
	assert(why > DROP_NONE && why < DROP_KINDS);
	struct drop_episode *episode = &d->log[why].episode;

	counter_add(d->counters[why], count);
	d->log[why].untold += count;
	extend_episode(episode, peer, now_ms);
	if (d->log[why].told_ms != 0 && now_ms - d->log[why].told_ms < PEER_DROP_LOG_MILLISECONDS)
		return;
	bool persists = now_ms - episode->first_ms >= PEER_DROP_LOG_MILLISECONDS ||
			now_ms - episode->series_ms >= SERIES_WARN_MILLISECONDS;

	log_at(persists || !is_transient[why] ? LOG_LEVEL_WARN : LOG_LEVEL_INFO,
	       "dropped messages between nodes", LOG_STR("lane", d->lane),
	       LOG_STR("reason", kinds[why].name), LOG_STR("meaning", kinds[why].meaning),
	       LOG_U64("peer", (persists ? episode->peer : peer).v),
	       LOG_U64("count", d->log[why].untold), LOG_END);
	d->log[why].told_ms = now_ms;
	d->log[why].untold = 0;
}
