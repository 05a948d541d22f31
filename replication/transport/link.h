/* link.h: one lane's nanomsg sockets, and sealed frames over them (N1 to N5): a PULL socket that is
 * bound, a PUSH socket to each peer that is needed, a handshake with each, and a count of
 * everything that was dropped. What is in a frame is its user's.
 *
 * In the flow: transport.c, heartbeat.c -> [link] -> nanomsg -> the peer's [link] -> its user.
 *
 * Thread: one, which drives it by turns. */
#ifndef REPLICATION_TRANSPORT_LINK_H
#define REPLICATION_TRANSPORT_LINK_H

#include "replication/transport/link_proof.h"
#include "replication/transport/peer_drop.h"
#include "replication/transport/seal.h"
#include "storage/base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct link; /* the fields are private to link.c */
struct door_caller;
struct metrics;

enum peer_lane { LANE_HEARTBEAT, LANE_CONTROL, LANE_BULK, LANES };

/* "heartbeat", "control", "bulk". */
const char *peer_lane_name(enum peer_lane lane);

/* The contents of a frame that is being filled. */
struct link_filling {
	struct buf bytes;
	struct span tail; /* follows `bytes`, and stays the user's */
	bool is_compact;  /* the peer can read the compact header (seal.h) */
};

/* What the user of a link does. Called from within a turn. */
struct link_user {
	/* Put what the next frame to `to` shall hold into *frame, which is empty: at most `room`
	 * bytes. False: there is nothing (any more). */
	bool (*fill)(void *data, node_id to, size_t room, struct link_filling *frame);
	/* The frame's tail is no longer needed. May be NULL if fill() never sets one. */
	void (*sealed)(void *data);
	/* Takes over a new connection that belongs to another channel, for that channel's
	 * link_adopt(). May be NULL if the lane has one channel. */
	void (*pass_on)(void *data, unsigned channel, struct door_caller *c);
	/* A frame came and was opened. `plain` is the user's to change until it returns. */
	void (*take)(void *data, const struct seal_session_facts *from, struct span plain);
	/* The peer was met for the first time, or as a new incarnation. May be NULL. */
	void (*met)(void *data, const struct seal_session_facts *peer);
	/* Where this lane and the heartbeats tell each other what arrives; it outlives the link.
	 * May be NULL, or return it: then a connection that is lost silently is not noticed. */
	struct link_proof *(*proof)(void *data, node_id peer);
	void *data;
};

struct link_options {
	enum peer_lane lane;
	unsigned channel;    /* only channel 0 listens */
	unsigned channels;   /* of the lane, which share its nanomsg sockets; 0 is 1 */
	const char *cluster; /* uuid */
	node_id self;
	struct boot_id boot;
	uint8_t version; /* 0: peer_frames() */
	struct seal_keys keys;
	const char *bind_host;  /* an address of this machine, or "*" */
	uint16_t bind_port;     /* 0: one that is free (tests) */
	size_t frame_max_bytes; /* 0: what the lane allows, which is also the most */
	bool by_lines;          /* no socket is nanomsg's (tests) */
	bool is_patient;        /* a connection that is not writable stays open (tests) */
	struct link_user user;
	struct metrics *metrics; /* may be NULL */
};

/* Bind. 0; ERR_IO (no descriptors, no random numbers), ERR_EXISTS (the port is in use),
 * ERR_BAD_INPUT (no such address). On 0 the caller owns *ret. The thread may change once, before
 * the first turn. */
int link_open(const struct link_options *o, struct link **ret);
/* Accepts NULL, leaves NULL. What nanomsg has not handed to TCP yet is lost: see link_is_idle(). */
void link_close(struct link **l);
uint16_t link_port(const struct link *l);
/* At most this many plain bytes fit into a frame of a lane. Only a message of the control lane that
 * takes the bulk lane instead (N9) may exceed it, because older releases would reject the frame. */
size_t link_room(enum peer_lane lane);

/* The peer is in the map, at "HOST:PORT"; a new address is dialled at once. ERR_BAD_INPUT: not such
 * an address. What is known of a removed peer's sessions is forgotten: it is met anew if it comes
 * back. */
int link_set_peer(struct link *l, node_id peer, const char *address);
void link_remove_peer(struct link *l, node_id peer);
/* From now on these keys are live. */
void link_set_keys(struct link *l, const struct seal_keys *keys);
/* fill() has something for this peer. False: it is not in the map. */
bool link_want(struct link *l, node_id peer);
/* It has nothing any more: all went into the frame that is being filled. */
void link_had_all(struct link *l, node_id peer);
/* ... what it had has become too old. */
void link_unwant(struct link *l, node_id peer);
/* Give up the connection to the peer and make a new one, if there is one: TCP would wait as long
 * again as the peer was away. */
void link_redial(struct link *l, node_id peer);

/* Forgets the sessions with any other incarnation of the peer than this one. */
void link_expect_boot(struct link *l, node_id peer, struct boot_id boot);

/* A turn: link_prepare(), a wait until link_ready_fd() is readable or the time is over,
 * link_woke(), link_take(). A thread that does nothing else calls link_turn(). */

/* Send what is wanted to those who take it. Returns how long to wait for the next turn at most, in
 * ms: `timeout_ms` (-1: none) or less. */
int64_t link_prepare(struct link *l, int64_t timeout_ms);
/* Readable: something came, or somebody takes more. The link's, fixed. Thread: any. */
int link_ready_fd(const struct link *l);
/* The wait is over, whatever for: it is later now. */
void link_woke(struct link *l);
/* Take what came. */
void link_take(struct link *l);
/* Takes over a connection from link_user.pass_on(), and the frames that it has brought. */
void link_adopt(struct link *l, struct door_caller *c);
/* All of these, with a wait that ends as well when `wake_fd` becomes readable. Returns whether it
 * is. */
bool link_turn(struct link *l, int wake_fd, int64_t timeout_ms);
unsigned link_peer_count(const struct link *l);
/* CLOCK_BOOTTIME as of the last link_woke(). */
uint64_t link_now_ms(const struct link *l);
/* Nothing waits for a socket (handshakes with peers that do not answer apart). */
bool link_is_idle(const struct link *l);
/* Where the user counts what it drops itself. */
void link_count_drop(struct link *l, enum peer_drop why, node_id peer, uint64_t count);
/* Counts the padding of a probe, so that it can be told apart from the cost of real work. */
void link_count_probe(struct link *l, size_t bytes);

#endif
