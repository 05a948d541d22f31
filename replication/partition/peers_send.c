/* peers_send.c: frames on their way out: cut into pieces, each to the lane that takes it. */
#include "replication/partition/peer_pieces.h"
#include "replication/partition/peers_private.h"
#include "replication/partition/shared.h"
#include "replication/transport/transport.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"

struct sending {
	struct loop *loop;
	struct transport *transport;
	enum peer_lane lane;
	bool forced;
};

static bool send_frame_piece(void *data, struct transport_message *m, bool first)
{
	const struct sending *s = data;
	struct inbox *to = transport_inbox(s->transport, s->lane, m);

	if (!s->forced && first && loop_send(s->loop, to, &m->message) != 0) {
		transport_message_free(m);
		return false;
	}
	if (s->forced || !first)
		loop_send_forced(s->loop, to, &m->message);
	return true;
}

static void release_frame(void *frame)
{
	peer_frame_free(frame);
}

/* Takes the frame over, unless it returns false. */
static bool send_whole(const struct sending *s, struct peer_frame *f, struct transport_message *m)
{
	struct inbox *to = transport_inbox(s->transport, s->lane, m);

	if (s->forced) {
		loop_send_forced(s->loop, to, &m->message);
	} else if (loop_send(s->loop, to, &m->message) != OK) {
		transport_message_free(m);
		return false;
	}
	/* The message stays on this loop until the end of the turn. */
	m->release = release_frame;
	m->owner = f;
	return true;
}

static bool send_pieces(struct peers *p, struct peer_frame *f, bool forced)
{
	struct sending s = {
		.loop = p->node->loops[f->loop],
		.transport = p->transport,
		.lane = peer_pieces_lane(f),
		.forced = forced,
	};

	if (node_knows(p->node, FEATURE_BODY_LANE)) {
		struct transport_message *m = peer_pieces_whole(f, s.lane);

		if (m != NULL)
			return send_whole(&s, f, m);
	}
	if (f->bytes > PEER_FRAME_MAX_BYTES) {
		log_error("message to another node dropped: too large", LOG_U64("kind", f->kind),
			  LOG_U64("bytes", f->bytes));
	} else if (!peer_pieces_cut(p->desks[f->loop], f, send_frame_piece, &s)) {
		return false;
	}
	peer_frame_free(f);
	return true;
}

bool peers_send(struct peers *p, struct peer_frame *f)
{
	return send_pieces(p, f, false);
}

void peers_force(struct peers *p, struct peer_frame *f)
{
	(void)send_pieces(p, f, true);
}
