/* snapshot_sender.h: one stream of a partition's rows to a learner (S10).
 *
 * In the flow: snapshot.c -> [sender] -> pieces -> the learner's receiver -> credits -> [sender].
 *
 * The learner says what it has, and how far may be sent; pieces go out in order within that window,
 * as fast as bandwidth and credits allow. After a gap, or silence, the sender goes back to what the
 * learner has: it keeps the places of the pieces in the window, not the pieces.
 *
 * A chunk that is unreadable here is fetched from another replica, or else is sent as lost.
 *
 * Thread: the partition's loop; steps run on reader threads. */
#ifndef REPLICATION_SNAPSHOT_SNAPSHOT_SENDER_H
#define REPLICATION_SNAPSHOT_SNAPSHOT_SENDER_H

#include "replication/snapshot/snapshot_wire.h"
#include "replication/snapshot/snapshot_work.h"

struct snapshot_sender;

/* What the learner understands. */
struct snapshot_format {
	bool has_index;       /* pieces of the search index */
	bool has_lost_chunks; /* otherwise a chunk that no replica has ends it with ERR_MISSING */
};

/* `hold`: a seq that surely is in state/. Never NULL. */
struct snapshot_sender *snapshot_sender_new(const struct snapshot_ways *w, node_id to,
					    struct snapshot_id id, log_seq hold,
					    struct snapshot_format format, uint64_t now_ms);
/* False: a step is under way; call again later. Then *s is NULL. */
bool snapshot_sender_free(struct snapshot_sender **s);
/* No step is under way and none will be. Thread: any. */
void snapshot_sender_stop(struct snapshot_sender *s);

void snapshot_sender_take(struct snapshot_sender *s, const struct snapshot_credit *c,
			  uint64_t now_ms);
void snapshot_sender_tick(struct snapshot_sender *s, uint64_t now_ms);

struct snapshot_id snapshot_sender_id(const struct snapshot_sender *s);
node_id snapshot_sender_to(const struct snapshot_sender *s);
/* It holds nothing: ended, by us or the learner, or the store failed. */
bool snapshot_sender_has_ended(const struct snapshot_sender *s);
int snapshot_sender_result(const struct snapshot_sender *s); /* an error ended it, or OK */
log_seq snapshot_sender_hold(const struct snapshot_sender *s);
int snapshot_sender_percent(const struct snapshot_sender *s);

#endif
