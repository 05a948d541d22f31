/* heartbeat.h: the heartbeats' own thread, and what loops learn from it (L1 to L6). Every 100 ms
 * one beat goes to each peer, whatever the number of partitions, and each beat is answered at once.
 *
 * Two things are shared, both by sequentially consistent atomics:
 *
 *   what we promised   the heartbeat thread notes the promise to a peer, then reads the marks, then
 *                      answers. A loop that wants to take over marks it as open
 *                      (heartbeat_mark()), then looks at the promise (heartbeat_promised_ms()). One
 *                      of them sees the other: either the answer lists the exception, or the loop
 *                      waits the promise out.
 *   what they promised a loop that leads names the partition with the members whose promise it
 *                      needs (heartbeat_name()), and reads which of its beats they answered
 *                      (heartbeat_counted_ms()). An answer counts only if its beat was sent after
 *                      this version was named, if it does not except the partition, and in this
 *                      incarnation (a session is sealed for it).
 *
 * The rules themselves (700 ms, 1 s, who must have answered) are the replica's.
 *
 *   L6  A node never promises a partition while it starts to take it over. The order of the writes
 *       and reads under "what we promised" ensures this.
 *
 * Thread: any, if nothing else is said; wait-free where reads and ops pass, but for
 * heartbeat_name(), which takes a short lock. */
#ifndef REPLICATION_TRANSPORT_HEARTBEAT_H
#define REPLICATION_TRANSPORT_HEARTBEAT_H

#include "replication/transport/link.h"
#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

struct heartbeat; /* the fields are private to heartbeat.c */
struct loop;

enum { HEARTBEAT_MEMBERS_MAX = FOLLOWERS_MAX + 2 }; /* of two configurations, ourselves not */

struct heartbeat_options {
	struct link_options link; /* lane, user and frame size are set by heartbeat.c */
	unsigned partitions;
	/* Watched: one that takes nothing from its inbox for 3 s is stuck. */
	struct loop *const *loops;
	unsigned loop_count;
	/* Since when the oldest write that is not on the disk yet is being written, in ms of
	 * CLOCK_BOOTTIME; 0: there is none. 3 s of it are stuck. May be NULL. */
	uint64_t (*disk_busy_since_ms)(void *data);
	/* Returns how many syncs have ended since the start, and their total time. May be NULL.
	 * Thread: the heartbeats'. */
	void (*count_syncs)(void *data, uint64_t *ret_count, uint64_t *ret_us);
	/* Nothing can be made durable for now. May be NULL. Thread: the heartbeats'. */
	bool (*disk_is_full)(void *data);
	/* It is, or soon will be. May be NULL. Thread: the heartbeats'. */
	bool (*disk_is_scarce)(void *data);
	/* The peer is heard again after a second or more (transport_redial() belongs here). May be
	 * NULL. Thread: the heartbeats'. */
	void (*peer_back)(void *data, node_id peer);
	/* The peer has answered a beat that heartbeat_round() asked for; what it said can be read.
	 * May be NULL. Thread: the heartbeats'. */
	void (*round_answered)(void *data, node_id peer);
	/* Returns how many channels of the lane the peers may use. NULL: one. Thread: the
	 * heartbeats'. */
	unsigned (*channels)(void *data, enum peer_lane lane);
	/* Returns true if all nodes know lane probes (lane_health.h). NULL: they do not.
	 * Thread: the heartbeats', as for the next two. */
	bool (*may_probe)(void *data);
	/* The same for verdicts on links and on slowness (link_health.h, slow_health.h). */
	bool (*may_judge_links)(void *data);
	/* Implemented by transport_probe(). */
	unsigned (*send_probe)(void *data, node_id peer, enum peer_lane lane, unsigned turn,
			       bool is_large);
	void *data;
};

/* Bind; nothing moves yet. Errors as of link_open(). On 0 the caller owns *ret. */
int heartbeat_open(const struct heartbeat_options *o, struct heartbeat **ret);
/* Marks of all partitions that are on this disk must have been set. 0 or ERR_IO. */
int heartbeat_start(struct heartbeat *h);
/* End the thread. */
void heartbeat_stop(struct heartbeat *h);
/* After heartbeat_stop() (or without a start), and after the loops have ended. Accepts NULL, leaves
 * NULL. */
void heartbeat_close(struct heartbeat **h);
uint16_t heartbeat_port(const struct heartbeat *h);

/* Beat for this peer ("HOST:PORT") from now on. ERR_BAD_INPUT; ERR_TOO_BIG: more than
 * HEARTBEAT_PEERS_MAX in one life of the process. */
int heartbeat_set_peer(struct heartbeat *h, node_id peer, const char *address);
void heartbeat_remove_peer(struct heartbeat *h, node_id peer);
void heartbeat_set_keys(struct heartbeat *h, const struct seal_keys *keys);

/* Where that lane, which is none of ours, and the heartbeats tell each other what arrives. NULL:
 * there are HEARTBEAT_PEERS_MAX others. Lives as long as we do. It is an array with one element for
 * each channel. */
struct link_proof *heartbeat_proof(struct heartbeat *h, node_id peer, enum peer_lane lane);
/* Returns how many channels of that lane the peer has announced; at least 1. */
unsigned heartbeat_channels(const struct heartbeat *h, node_id peer, enum peer_lane lane);

/* ---- as a leader; thread: the partition's loop ---- */

/* From now on beats to `members` name the partition with this version; the same again changes
 * nothing, and anything else makes what was answered before void. Who does not
 * lead it uses no lease, and the others may take over at once (R12). */
enum heartbeat_lead {
	HEARTBEAT_LEADS,
	HEARTBEAT_YIELDS,
	HEARTBEAT_GONE, /* its copy has stopped: it can't follow either */
};
void heartbeat_name(struct heartbeat *h, partition_id p, uint64_t version, enum heartbeat_lead lead,
		    const node_id *members, unsigned count);
/* Beat at once, and not at the next tick: a read without a lease waits for such a round. What asks
 * while one begins takes part in it. */
void heartbeat_round(struct heartbeat *h);
/* We do not lead it (any more). */
void heartbeat_unname(struct heartbeat *h, partition_id p);
/* The send time, in ms of CLOCK_BOOTTIME, of the newest beat whose answer by `member` counts for
 * the partition in the version that is named; 0: none, or nothing is named, or we say ourselves
 * that we have stopped. */
uint64_t heartbeat_counted_ms(const struct heartbeat *h, node_id member, partition_id p);

/* ---- as a follower; thread: the partition's loop ---- */

/* `adopted` is the highest version that this replica has adopted; 0: it has none of it. `open`: of
 * this partition we promise nothing, whether we take it over, lead it, or do not know enough. */
void heartbeat_mark(struct heartbeat *h, partition_id p, uint64_t adopted, bool open);
/* We promised not to take over anything of this leader before then (ms of CLOCK_BOOTTIME); 0:
 * nothing was promised. Look after heartbeat_mark(), and wait. */
uint64_t heartbeat_promised_ms(const struct heartbeat *h, node_id leader);
/* The leader itself says that it has stopped: with this partition in this version, or with all. */
bool heartbeat_leader_stopped(const struct heartbeat *h, node_id leader, partition_id p,
			      uint64_t version);
/* The same, and it could not follow another one now: its disk or a loop hangs, or its copy of the
 * partition has stopped. */
bool heartbeat_leader_is_stuck(const struct heartbeat *h, node_id leader, partition_id p,
			       uint64_t version);
/* The version in which it says to lead the partition, or to have stopped; 0: it does not. */
uint64_t heartbeat_leader_names(const struct heartbeat *h, node_id leader, partition_id p);

/* ---- everyone ---- */

/* All peers that it beats for; returns how many. `ret` has HEARTBEAT_PEERS_MAX places. */
unsigned heartbeat_peers(const struct heartbeat *h, node_id *ret);
/* Since when nothing was heard of the peer, in ms of CLOCK_BOOTTIME; never earlier than our start,
 * its coming into the map or leaving it, or the last time that we were late ourselves. Never in the
 * map: now. */
uint64_t heartbeat_silent_since_ms(const struct heartbeat *h, node_id peer);
/* The send time, in ms of CLOCK_BOOTTIME, of the newest beat that the peer has answered: it heard
 * us, and we heard it. 0: none, or the peer has restarted since. */
uint64_t heartbeat_answered_ms(const struct heartbeat *h, node_id peer);
/* Returns by how much beats to the peer currently take longer than at best. Returns 0 for a peer
 * that has not answered for HEARTBEAT_SILENT_MILLISECONDS. */
uint64_t heartbeat_delay_ms(const struct heartbeat *h, node_id peer);
/* It runs in this incarnation, as far as we know. False: it was never met. */
bool heartbeat_peer_boot(const struct heartbeat *h, node_id peer, struct boot_id *ret);
/* We are about to stop, and say so from now on, at once for the first time. Silent peers then
 * cause no warning. */
void heartbeat_leave(struct heartbeat *h);
/* The peer says so: nobody should give it anything to lead. */
bool heartbeat_peer_leaves(const struct heartbeat *h, node_id peer);
/* The peer says that its disk or a loop hangs. */
bool heartbeat_peer_is_stuck(const struct heartbeat *h, node_id peer);
/* The peer says that its disk is full. */
bool heartbeat_peer_is_full(const struct heartbeat *h, node_id peer);
/* ... or nearly. */
bool heartbeat_peer_is_scarce(const struct heartbeat *h, node_id peer);
/* Makes all beats report that this node runs Sieve scripts. Thread: main, before the start. */
void heartbeat_announce_sieve(struct heartbeat *h);
/* Returns true if a peer has reported that in the last five seconds. With `or_unheard`, a peer
 * that was added in that time and has sent no beat yet counts too. */
bool heartbeat_peer_has_sieve(const struct heartbeat *h, bool or_unheard);
/* Are we stuck ourselves, and say so? (Tests.) */
bool heartbeat_is_stopped(const struct heartbeat *h);

#endif
