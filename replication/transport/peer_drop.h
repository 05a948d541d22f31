/* peer_drop.h: why something that nodes said to each other was dropped. Every drop is counted, and
 * told once per reason and minute; nothing else ever happens because of one: the protocols above
 * repeat what they need (N2). The drops that a restart causes are a warning only if they continue
 * for a minute, or recur for ten. */
#ifndef REPLICATION_TRANSPORT_PEER_DROP_H
#define REPLICATION_TRANSPORT_PEER_DROP_H

#include "replication/coordinator/coordinator.h"

#include <stdint.h>

struct counter;
struct metrics;

enum peer_drop {
	DROP_NONE, /* not dropped */

	/* A frame that came; in the order in which they are looked for. */
	DROP_STRANGER,      /* not a frame of ours: short, or without the magic */
	DROP_OTHER_CLUSTER, /* of a cluster with another uuid */
	DROP_VERSION,       /* of a protocol more than one version away */
	DROP_MISDIRECTED,   /* for another node or another lane, or back to its sender */
	DROP_UNKNOWN_NODE,  /* of a node that the map does not have (any more) */
	DROP_UNKNOWN_KEY,   /* sealed with none of the cluster keys that are live here */
	DROP_OLD_SESSION,   /* sealed for an earlier incarnation, of the sender or of us */
	DROP_REPLAY,        /* came before, or far behind later ones */
	DROP_DAMAGED,       /* does not open: changed on its way, or forged */
	DROP_UNASKED,       /* an answer to a challenge that is not open: late, or a replay */
	DROP_TAKEN,         /* the node id is in use twice */
	DROP_MALFORMED,     /* opened, but what is in it contradicts itself */
	DROP_NOWHERE,       /* for a partition or loop that is not here */
	DROP_INBOX_FULL,    /* the receiver does not keep up */

	/* A message that was to go. */
	DROP_NO_PEER,    /* to a node that the map does not have */
	DROP_QUEUE_FULL, /* the peer does not keep up */
	DROP_TOO_LATE,   /* it waited too long: the peer cannot be reached */
	DROP_LOST_PEER,  /* the connection broke in the moment of sending */
	DROP_KINDS
};

/* "stranger", "other-cluster", ..., for tests. Thread: any. */
const char *peer_drop_name(enum peer_drop why);

/* Consecutive drops for one reason and one peer. */
struct drop_episode {
	node_id peer;
	uint64_t first_ms, last_ms;
	uint64_t series_ms; /* when the first of this peer's recent episodes began */
};

/* The book of one lane. Thread: the lane's. */
struct peer_drops {
	const char *lane;
	struct counter *counters[DROP_KINDS];
	struct {
		uint64_t told_ms; /* 0: never */
		uint64_t untold;
		struct drop_episode episode;
	} log[DROP_KINDS];
};

/* `m` may be NULL. The name of the lane is a constant. */
void peer_drops_init(struct peer_drops *d, struct metrics *m, const char *lane);
/* Count `count` things and tell, if it is time. `peer` is who it is from (as it claims) or for; 0:
 * unknown. */
void peer_drops_count(struct peer_drops *d, enum peer_drop why, node_id peer, uint64_t count,
		      uint64_t now_ms);

#endif
