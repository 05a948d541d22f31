/* seal.h: every frame between nodes is sealed with AES-256-GCM (N4). Pure but for OpenSSL: no
 * sockets, no clock, no random source.
 *
 * A frame is header | what is sealed | GCM tag (16 bytes); the header is authenticated with it.
 * There are two sorts of frames:
 *
 *   data   sealed with a session's key, HKDF(cluster key, sender, receiver, both boot ids, lane),
 *          salted with the two nonces of the handshake that made the session (handshake.h). Each
 *          channel of a lane has one sending thread and its own sessions. The GCM nonce is a
 *          counter: a key belongs to one session and one direction, so no nonce is ever used twice.
 *   hello  a message of the handshake, sealed with HKDF(cluster key, sender, receiver, lane),
 *          salted with 16 random bytes that stand in its header: each has a key of its own.
 *
 * Two cluster keys are live at once; a frame names its key by a fingerprint. A session goes on when
 * the key changes: its data keys are derived anew from the new cluster key, its counter goes on.
 *
 * Thread: the lane's. */
#ifndef REPLICATION_TRANSPORT_SEAL_H
#define REPLICATION_TRANSPORT_SEAL_H

#include "replication/coordinator/coordinator.h"
#include "replication/transport/peer_drop.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	PEER_FRAMES = 2, /* the newest form that this code speaks; peer_frames() */

	SEAL_KEY_BYTES = 32,
	SEAL_NONCE_BYTES = 16, /* of the handshake */
	SEAL_HEADER_BYTES = 44,
	SEAL_COMPACT_HEADER_BYTES = 20,
	SEAL_TAG_BYTES = 16,
	SEAL_OVERHEAD_BYTES = SEAL_HEADER_BYTES + SEAL_TAG_BYTES,
	SEAL_WINDOW_FRAMES = 1024, /* how far frames may overtake each other */
	SEAL_KEYS_MAX = 2,
	SEAL_LANE_BITS = 2, /* of the lane byte; the channel is in the five bits above them */
};

/* An incarnation: one run of one process. */
struct boot_id {
	uint8_t b[16];
};

static inline bool boot_id_eq(struct boot_id a, struct boot_id b)
{
	return memcmp(a.b, b.b, sizeof(a.b)) == 0;
}

/* From 32 hexadecimal digits (struct db_identity); false if it is anything else. */
bool boot_id_parse(const char *hex, struct boot_id *ret);

/* The live cluster keys: the first seals, all of them open. */
struct seal_keys {
	unsigned count;
	struct {
		uint32_t id; /* fingerprint */
		uint8_t key[SEAL_KEY_BYTES];
	} at[SEAL_KEYS_MAX];
};

/* `also` may be NULL. */
void seal_keys_set(struct seal_keys *ret, const uint8_t seals[SEAL_KEY_BYTES],
		   const uint8_t also[SEAL_KEY_BYTES]);

/* One end: this node in one lane. */
struct seal_end {
	uint64_t cluster; /* seal_cluster() of its uuid */
	node_id self;
	struct boot_id boot;
	uint8_t lane;    /* the lane byte: lane and channel */
	uint8_t version; /* peer_frames(); other values are for tests */
	struct seal_keys keys;
};

uint64_t seal_cluster(const char *uuid);

/* ---- the header ---- */

enum frame_kind { FRAME_DATA = 1, FRAME_CHALLENGE, FRAME_ANSWER, FRAME_CONFIRM };

/* Format 1, the same in all versions, big-endian:
 * magic (4) | version (1) | kind (1) | lane (1) | zero (1) | cluster (8) | from (4) | to (4) |
 * key (4) | data: session (8), counter (8); hello: salt (16)
 *
 * Since FEATURE_BODY_LANE, data frames have a compact header, which omits what the session's key
 * already depends on:
 * 0x80 + lane (1) | from (4) | key (4) | the low half of the session (4) | counter (7) */
struct frame_header {
	bool is_compact;
	uint8_t version; /* hello: the sender's; data: what both speak */
	enum frame_kind kind;
	uint8_t lane;
	uint64_t cluster;
	node_id from, to;
	uint32_t key;
	uint64_t session; /* hello: the salt's first half */
	uint64_t counter; /* hello: its second half */
};

void frame_header_put(uint8_t out[static SEAL_HEADER_BYTES], const struct frame_header *h);
/* Read the header of bytes that anybody may have sent, and say whether the frame may be for us.
 * What can be said of a dropped frame stands in *ret anyway (`from` is 0 if it cannot be known). */
enum peer_drop frame_header_get(const struct seal_end *e, struct span frame,
				struct frame_header *ret);
/* Returns the channel that the unverified frame names; 0 if it is no frame. */
unsigned frame_channel(struct span frame);

/* ---- hello ---- */

/* Append the whole frame to *out. `salt` is random and never used again. 0 or ERR_IO (OpenSSL). */
int seal_hello(const struct seal_end *e, node_id to, enum frame_kind kind,
	       const uint8_t salt[static SEAL_NONCE_BYTES], struct span plain, struct buf *out);
/* Open it where it stands; *ret points into it. `h` is its header, which was found good. */
enum peer_drop seal_open_hello(const struct seal_end *e, const struct frame_header *h,
			       uint8_t *frame, size_t bytes, struct span *ret);

/* ---- sessions ---- */

struct seal_session; /* the fields are private to seal.c */

struct seal_session_facts {
	node_id peer;
	struct boot_id peer_boot;
	uint8_t version;                      /* both speak it */
	uint8_t nonces[2 * SEAL_NONCE_BYTES]; /* challenger's, answerer's */
};

/* The caller owns it. Never NULL. */
struct seal_session *seal_session_new(const struct seal_session_facts *f);
void seal_session_free(struct seal_session **s); /* accepts NULL, leaves NULL */
const struct seal_session_facts *seal_session_facts(const struct seal_session *s);
/* What frames of this session are named by. */
uint64_t seal_session_name(const struct seal_session *s);

/* Of the last frame that was sealed in it; 0: none was. */
uint64_t seal_session_counter(const struct seal_session *s);

/* Returns true if the data frame with this header names the session. */
bool seal_session_is_named(const struct seal_session *s, const struct frame_header *h);

/* The contents of a data frame. They are encrypted from where they are, so a large tail is not
 * copied. */
struct frame_contents {
	bool is_compact; /* which header it gets */
	struct span head, tail;
};
size_t seal_frame_bytes(const struct frame_contents *c);
/* Writes the sealed frame to `out`, which has seal_frame_bytes(). 0 or ERR_IO (OpenSSL). */
int seal_frame(const struct seal_end *e, struct seal_session *s, const struct frame_contents *c,
	       uint8_t *out);
/* Open a data frame of this session where it stands; *ret points into it. DROP_NONE only once for
 * each frame. */
enum peer_drop seal_open(const struct seal_end *e, struct seal_session *s,
			 const struct frame_header *h, uint8_t *frame, size_t bytes,
			 struct span *ret);

/* ---- the replay window (in itself; for tests) ---- */

struct replay_window {
	uint64_t newest;                        /* 0: none yet */
	uint64_t seen[SEAL_WINDOW_FRAMES / 64]; /* a ring of bits by counter */
};

/* Neither seen nor behind the window. Counters begin at 1. */
bool replay_window_may(const struct replay_window *w, uint64_t counter);
void replay_window_note(struct replay_window *w, uint64_t counter);

#endif
