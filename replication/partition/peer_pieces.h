/* peer_pieces.h: the wire form of a peer_frame.h frame: one message of the transport, or, if it is
 * larger than its lane carries, several, which come together again in any order of frames, but each
 * frame's in its own; of what was lost nothing remains. No sockets and no clock.
 *
 * Before the bytes of each message, big-endian: loop of the sender (2) | partition (2) | request
 * (8) | number (8) | modseq (8) | serial (8) | bytes of the whole frame (4) | where this piece
 * begins (4).
 *
 * Since FEATURE_BODY_LANE, a frame that fits one message has PEER_WHOLE added to its kind, and only
 * these varints before its bytes: loop of the sender | request | number | modseq | partition, if
 * the message is for a loop.
 *
 * Thread: the loop's whose desk it is. */
#ifndef REPLICATION_PARTITION_PEER_PIECES_H
#define REPLICATION_PARTITION_PEER_PIECES_H

#include "replication/partition/peer_frame.h"
#include "replication/transport/transport.h"

enum { PEER_PIECE_HEADER_BYTES = 44, PEER_WHOLE = 16 };

/* What one loop cuts and puts together. */
struct peer_desk;

struct peer_desk *peer_desk_new(struct node *n, unsigned loop);
void peer_desk_free(struct peer_desk **d); /* accepts NULL, leaves NULL */

/* The lane that it goes by: control what is short, bulk what would hold that up. */
enum peer_lane peer_pieces_lane(const struct peer_frame *f);
/* Returns the frame as one message, whose tail points into the frame. Returns NULL if it does not
 * fit the lane. */
struct transport_message *peer_pieces_whole(const struct peer_frame *f, enum peer_lane lane);
/* Cut f, which stays the caller's: `put` gets each message, in order. False: it is larger than
 * PEER_FRAME_MAX_BYTES, or `put` said so of the first message (which then is still put's). */
bool peer_pieces_cut(struct peer_desk *d, const struct peer_frame *f,
		     bool (*put)(void *data, struct transport_message *m, bool first), void *data);

/* A message has come, which stays the caller's. The frame that it makes whole, for
 * peer_frame_take() and peer_frame_free(); NULL: pieces are missing, or it is none. */
struct peer_frame *peer_pieces_take(struct peer_desk *d, const struct transport_message *m,
				    uint64_t now_ms);
/* Bytes of frames of which pieces are missing (tests). */
size_t peer_desk_waiting(const struct peer_desk *d);

#endif
