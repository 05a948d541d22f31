/* peers.h: this node among the others: transport and heartbeats, opened and closed together, and
 * who gets what comes.
 *
 * In the flow: router.c, remote.c -> peer_frame -> [peers] -> transport -> the other node's [peers]
 * -> on the loop that it is for: peer_frame_take(), or the partition. */
#ifndef REPLICATION_PARTITION_PEERS_H
#define REPLICATION_PARTITION_PEERS_H

#include "replication/partition/peer_frame.h"
#include "replication/transport/seal.h"
#include "storage/base/buf.h"

struct heartbeat;
struct metrics;
struct peers;
struct transport;

/* What transport_message.kind says, beside enum peer_frame_kind (all below 32). To a partition, and
 * in the control lane, if nothing else is said. */
enum peer_message_kind {
	PEER_REPLICA = 32,  /* replica_wire.h */
	PEER_SNAPSHOT = 33, /* up to PEER_SNAPSHOT_LAST; pieces in the bulk lane */
	PEER_SNAPSHOT_LAST = 39,
	PEER_PLACE = 40,
	PEER_LEAVE = 41,
	PEER_SIGN_OUT = 42, /* sign_out.h */
	/* Since FEATURE_REPAIR. */
	PEER_REJOIN = 43,          /* takes back PEER_LEAVE */
	PEER_REPAIR_REQUEST = 44,  /* repair_link.h; in the bulk lane */
	PEER_REPAIR_RESPONSE = 45, /* likewise */
	/* Since FEATURE_STREAMS. */
	PEER_STREAM = 46, /* streams.h */
	/* To nodes that know FEATURE_DISKS. */
	PEER_DISK = 50, /* disk_report.h; to partition 0 */
	/* Since FEATURE_BODY_LANE. */
	PEER_BODY_APPEND = 60, /* body_lane.h; in the bulk lane */
			       /* 63 is TRANSPORT_PROBE. */
};

struct peers_options {
	struct seal_keys keys;
	const char *bind_host;                            /* an address of this machine, or "*" */
	uint16_t control_port, bulk_port, heartbeat_port; /* 0: one that is free (tests) */
	struct metrics *metrics;                          /* may be NULL */
};

/* Bind; nothing moves yet. The node's loops and owners exist. On failure `why` has a line for
 * people. On 0 the caller owns *ret. Thread: main, as of start and close. */
int peers_open(struct node *n, const struct peers_options *o, struct peers **ret, struct buf *why);
/* The marks of all partitions have been set (heartbeat.h). 0 or ERR_IO. */
int peers_start(struct peers *p);
/* Nothing comes or goes any more. */
void peers_stop(struct peers *p);
/* After peers_stop() (or without a start), and after the loops have ended and what was in their
 * inboxes was dropped. Accepts NULL, leaves NULL. */
void peers_close(struct peers **p);

/* ---- thread: any ---- */

/* The peer is reached at "HOST:CONTROL,BULK,HEARTBEAT" from now on (what its row says).
 * ERR_BAD_INPUT.
 */
int peers_set(struct peers *p, node_id node, const char *address);
void peers_remove(struct peers *p, node_id node);
void peers_set_keys(struct peers *p, const struct seal_keys *keys);

struct transport *peers_transport(const struct peers *p);
struct heartbeat *peers_heartbeat(const struct peers *p);

/* ---- thread: loop f->loop ---- */

/* The frame goes to its peer, or is lost. Taken over. False: there is no room now, and the caller
 * keeps it. */
bool peers_send(struct peers *p, struct peer_frame *f);
void peers_force(struct peers *p, struct peer_frame *f);

#endif
