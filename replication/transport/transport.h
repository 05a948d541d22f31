/* transport.h: messages between nodes, in two lanes (N1, N2): control (log entries, acks, ops and
 * their results) and bulk (chunks of bodies, snapshots, streamed answers). The transport carries
 * bytes from a loop of one node to a loop or partition of another, and does not know what is in
 * them.
 *
 * A lane consists of channels (N7), each with its own connections and sessions. Channel k of
 * one node talks to channel k of another, so two nodes use as many channels as both have.
 *
 * In the flow: a loop -> transport_inbox() -> the lane -> nanomsg -> the peer's lane -> the inbox
 * of the loop that the peer's `route` names.
 *
 * A message arrives once or not at all. It is lost when its peer is not there for a second, does
 * not keep up, dies or restarts; nobody is told, but it is counted (tidemark_peer_drops_total). So
 * whatever must happen is repeated by its own sender. Messages of one thread to one loop or
 * partition of a peer in one lane arrive in order, except for a moment when a connection breaks or
 * the number of channels changes: do not rely on it.
 *
 *   N2  Sending never blocks. A message is dropped if it has waited for a second in which no
 *       frame has reached the peer, or does not fit into the peer's queue: 8 MiB for each control
 *       channel, 24 MiB for each bulk one.
 *   N3  A connection that makes no progress is reopened. Heartbeats report the last frame received
 *       on each channel, which reveals a silent failure within about a second (link_proof.h).
 *   N5  An incoming connection is unauthenticated until a frame proves the cluster key. The number
 *       of these is limited, and the address that has the most loses one first (link_door.h).
 *   N6  Dedicated threads resolve host names, because an unresponsive DNS server would block
 *       nanomsg and curl, and delay all heartbeats. The last address of each name is cached in
 *       DIR/addresses, and so survives a restart.
 *   N7  A lane has up to 32 channels, which share its port. Each loop runs one control channel
 *       itself, so an entry usually passes from the leader's loop to the follower's without another
 *       thread. The bulk lane has one channel, with its own thread, for every two loops. Heartbeats
 *       announce the number of channels, and the number of the receiving partition or loop selects
 *       one. A node with more than 16 peers uses only one for each, which limits its connections.
 *
 * Channels, N8 and the compact frame headers (seal.h) are used once protocol 7 is finalized. Until
 * then, the first loop runs the whole control lane. */
#ifndef REPLICATION_TRANSPORT_TRANSPORT_H
#define REPLICATION_TRANSPORT_TRANSPORT_H

#include "replication/transport/link.h"
#include "storage/base/ids.h"
#include "storage/base/inbox.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct transport; /* the fields are private to transport.c */

enum transport_target { TO_PARTITION, TO_LOOP };
enum { TRANSPORT_PROBE = 63 }; /* a kind of message that is never delivered */

/* On its way out `node` is who it is for, on its way in who it is from. */
struct transport_message {
	struct message message; /* first; set by transport_message_new() */
	node_id node;
	enum transport_target target;
	uint16_t to;  /* partition, or loop of the receiving node */
	uint8_t kind; /* the sender's and the receiver's matter */
	/* Optional: the message continues with `tail`, which is not copied. Freeing it calls
	 * release(owner), on any thread. On its way in, only copy_large() sets a tail. */
	struct span tail;
	void (*release)(void *owner);
	void *owner;
	/* Only on its way in. */
	uint8_t version;          /* of the protocol that both nodes speak */
	struct boot_id boot;      /* the sender's incarnation; a probe has the receiver's */
	_Atomic uint64_t *budget; /* private, as is the next */
	uint64_t queued_ms;
	size_t bytes;
	uint8_t at[];
};

struct transport_options {
	const char *cluster; /* uuid */
	node_id self;
	struct boot_id boot;
	uint8_t version; /* 0: peer_frames(); others are for tests */
	bool by_lines;   /* no socket is nanomsg's (tests) */
	bool is_patient; /* a stall drops no message and ends no connection (tests) */
	struct seal_keys keys;
	const char *bind_host; /* an address of this machine, or "*" */
	uint16_t control_port; /* 0: one that is free (tests) */
	uint16_t bulk_port;
	unsigned channels[LANES]; /* of each lane; 0 is 1 */
	/* Each channel of the control lane is the guest of one of these loops, which start after
	 * transport_start() and end before transport_stop(). NULL: each has a thread of its own, as
	 * those of the bulk lane have. */
	struct loop *const *control_hosts;
	/* Where a message that came goes: an inbox, whose receiver's thread will call `deliver`
	 * with it; NULL: there is no such partition or loop. Thread: the lane's. */
	struct inbox *(*route)(void *data, const struct transport_message *m);
	/* Returns a new message with these contents, which have just arrived, so that they are
	 * copied only once, to where they will stay. If it is or returns NULL, the transport copies
	 * them. Called for messages of 32 KiB and more. Thread: the lane's. */
	struct transport_message *(*copy_large)(uint8_t kind, struct span contents);
	/* The message belongs to it: transport_message_free(). Thread: the inbox's. */
	void (*deliver)(struct message *m, void *receiver);
	/* Returns how many channels the peer has (heartbeat_channels()). NULL: one. Thread: any. */
	unsigned (*peer_channels)(void *data, node_id peer, enum peer_lane lane);
	/* Implemented by lane_health_route(). May be NULL. Thread: any. */
	enum peer_lane (*choose_lane)(void *data, node_id peer, enum peer_lane lane);
	/* Returns true if all peers can read compact frames. May be NULL. Thread: a lane's. */
	bool (*is_compact)(void *data);
	/* What the heartbeats know of the lane (heartbeat_proof()). May be NULL. Thread: the
	 * lane's. */
	struct link_proof *(*proof)(void *data, node_id peer, enum peer_lane lane);
	void *data;
	struct metrics *metrics; /* may be NULL */
};

/* Bind the ports; nothing moves yet. Errors as of link_open(). On 0 the caller owns *ret. */
int transport_open(const struct transport_options *o, struct transport **ret);
/* Start the lanes. 0 or ERR_IO. */
int transport_start(struct transport *t);
/* Send what waits, for at most TRANSPORT_CLOSE_MILLISECONDS, and end the lanes. Messages that
 * are sent later stay in the inboxes; transport_close() frees them. */
void transport_stop(struct transport *t);
/* After transport_stop() (or without a start), and after every message that was delivered has been
 * freed. Accepts NULL, leaves NULL. */
void transport_close(struct transport **t);
uint16_t transport_port(const struct transport *t, enum peer_lane lane); /* tests */

/* ---- the map; thread: any ---- */

/* The peer is reached at these addresses ("HOST:PORT") from now on. ERR_BAD_INPUT: it is none. */
int transport_set_peer(struct transport *t, node_id peer, const char *control, const char *bulk);
void transport_remove_peer(struct transport *t, node_id peer);
/* From now on these keys are live. First every node opens with the new one as well, then every
 * node seals with it, then the old one goes: nothing is lost meanwhile. */
void transport_set_keys(struct transport *t, const struct seal_keys *keys);
/* The peer is back after a silence (heartbeat.h): make new connections if there are old ones. */
void transport_redial(struct transport *t, node_id peer);

/* ---- messages; thread: any ---- */

/* The largest message that a lane carries, with its tail. */
size_t transport_message_max(enum peer_lane lane);
/* With room for `bytes`, not cleared; the other fields are for the caller to fill. Never NULL. */
struct transport_message *transport_message_new(size_t bytes);
void transport_message_free(struct transport_message *m);
/* Returns where to send this message, whose `node` and `to` are set: by loop_send(), or
 * inbox_offer(). The lane owns it from then on. What a loop sends in one turn to one peer leaves in
 * one frame for each channel. While `lane` is blocked, the other lane takes the message (N9). */
struct inbox *transport_inbox(struct transport *t, enum peer_lane lane,
			      const struct transport_message *m);
/* Sends a message of `bytes` zeros in this lane, even if it is blocked, and returns its
 * channel. Successive values of `turn` cover all channels that carry messages to the peer. `boot`
 * is the peer's current incarnation. */
unsigned transport_probe(struct transport *t, node_id peer, struct boot_id boot,
			 enum peer_lane lane, unsigned turn, size_t bytes);

#endif
