/* link_private.h: what link.c and link_frames.c know of each other; the invariants stand in link.c.
 * Thread: the link's. */
#ifndef REPLICATION_TRANSPORT_LINK_PRIVATE_H
#define REPLICATION_TRANSPORT_LINK_PRIVATE_H

#include "replication/transport/handshake.h"
#include "replication/transport/link.h"
#include "replication/transport/link_proof.h"
#include "replication/transport/link_socket.h"
#include "replication/transport/peer_drop.h"
#include "replication/transport/seal.h"

#include <glib.h>

enum { SESSIONS = 2 };

struct link_peer {
	node_id node;
	char address[PEER_ADDRESS_MAX_BYTES + 1]; /* HOST:PORT */
	struct link_socket socket;
	bool watched;           /* LK4 */
	bool attended;          /* LK5 */
	struct link_frame held; /* a sealed frame that the socket did not take yet */
	uint64_t dialled_ms;
	uint64_t waiting_ms;      /* since when something waits for the socket; 0: nothing does */
	uint64_t opened_ms;       /* when a frame of it was opened last */
	struct link_proof *proof; /* NULL: there is none, as is the next */
	struct link_progress progress;
	uint64_t sealed;       /* the data frame that is to be sent; 0: none is */
	bool wanted;           /* fill() has something */
	bool challenging;      /* a challenge has to be sent, until a session comes */
	uint64_t challenge_ms; /* when the next one is due */
	uint64_t challenge_wait_ms;
	bool reply[FRAME_CONFIRM + 1]; /* an answer, a confirmation waits for the socket */
	struct hello replies[FRAME_CONFIRM + 1];
	struct handshake handshake;
	struct seal_session *sessions[SESSIONS];
};

struct lane_def {
	const char *name;
	size_t frame_bytes;     /* the most that its own messages need */
	size_t frame_max_bytes; /* with those of a blocked lane (N9) */
	unsigned nanomsg_max;   /* of its connections */
	int send_bytes;         /* the socket buffer of these */
};

struct link {
	struct link_user user;
	const struct lane_def *lane;
	size_t frame_max_bytes;
	struct seal_end end;
	uint16_t port;
	unsigned channel, channels;
	bool is_patient;
	struct link_door *door;
	uint64_t guard_ms;      /* when it is looked after next */
	uint64_t crowd_told_ms; /* when strangers were last too many */
	uint64_t crowd;         /* who had to go since */
	GHashTable *peers;      /* node -> struct link_peer */
	GPtrArray *open;        /* those with a socket */
	GPtrArray *attended;    /* LK5 */
	unsigned by_nanomsg;    /* of the open ones; at most */
	unsigned nanomsg_max;
	uint64_t look_ms; /* when progress is looked at next */
	int ready_fd;     /* the door's epoll: LK4 */
	struct link_filling frame;
	struct peer_drops drops;
	struct counter *frames_sent, *frames_taken, *bytes_sent, *bytes_taken, *probe_bytes;
	struct counter *handshakes, *redials, *crowds;
	uint64_t now_ms;
};

/* ---- link.c ---- */

struct link_peer *link_peer_of(const struct link *l, node_id node);
/* There is something to do for it: the next link_prepare() looks. */
void link_attend(struct link *l, struct link_peer *p);
/* Lose the frame that the socket did not take yet. */
void link_drop_held(struct link *l, struct link_peer *p);
void link_forget_sessions(struct link_peer *p);
/* Begin to ask who the peer is, unless that is under way. */
void link_challenge_soon(struct link *l, struct link_peer *p);

/* ---- link_frames.c ---- */

/* One that came: open it, and give it to the user or the handshake. */
void link_take_frame(struct link *l, uint8_t *frame, size_t bytes);
bool link_challenge_is_due(const struct link *l, const struct link_peer *p);
/* Does an answer to the peer's handshake, or do data wait? */
bool link_has_frames(const struct link_peer *p);
/* Does the peer's socket matter now? */
bool link_wants_out(const struct link *l, const struct link_peer *p);
/* Fill, seal and send until the socket takes no more, or others have their turn. */
void link_send_frames(struct link *l, struct link_peer *p);

#endif
