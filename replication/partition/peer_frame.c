#include "replication/partition/peer_frame.h"

#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "storage/base/encode.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <string.h>

enum {
	LOSSY_ONE_IN = 8,
	READER_BYTES = 8, /* in a hint */
};

void peer_frame_take(struct peer_frame *f)
{
	switch (f->kind) {
	case PEER_OP:
	case PEER_READ:
	case PEER_READ_CREDIT:
	case PEER_READ_CANCEL:
	case PEER_WATCH:
	case PEER_UNWATCH: remote_take_frame(f->node, f); break;
	case PEER_OP_RESULT:
	case PEER_READ_FRAME:
	case PEER_READ_STATE:
	case PEER_HINT:
	case PEER_LEADER: f->node->door->frame(f->node->routers[f->loop], f); break;
	}
}

static void deliver(struct message *m, void *receiver)
{
	struct peer_frame *f = (struct peer_frame *)m;

	(void)receiver;
	peer_frame_take(f);
	peer_frame_free(f);
}

static void drop(struct message *m)
{
	peer_frame_free((struct peer_frame *)m);
}

struct peer_frame *peer_frame_blank(struct node *n, enum peer_frame_kind kind, size_t bytes)
{
	struct peer_frame *f = mem_alloc(sizeof(*f) + bytes);

	*f = (struct peer_frame){
		.message = { .deliver = deliver, .drop = drop },
		.node = n,
		.kind = kind,
		.bytes = bytes,
	};
	return f;
}

static struct peer_frame *make(struct node *n, enum peer_frame_kind kind, unsigned loop,
			       struct peer_address to, size_t bytes)
{
	struct peer_frame *f = peer_frame_blank(n, kind, bytes);

	f->loop = loop;
	f->peer = to;
	return f;
}

struct peer_frame *peer_frame_new(struct node *n, enum peer_frame_kind kind, unsigned loop,
				  struct peer_address to, const ProtobufCMessage *m)
{
	uint8_t room[ENCODE_ROOM_BYTES];
	struct span s = { 0 };
	bool small = m == NULL || encode_into(m, room, &s);
	struct peer_frame *f =
		make(n, kind, loop, to, small ? s.bytes : protobuf_c_message_get_packed_size(m));

	if (!small)
		encode_sized(m, f->at, f->bytes);
	else if (s.bytes > 0)
		memcpy(f->at, s.at, s.bytes);
	return f;
}

struct peer_frame *peer_frame_again(struct node *n, unsigned loop, struct peer_address to,
				    uint64_t request, struct span result)
{
	struct peer_frame *f = make(n, PEER_OP_RESULT, loop, to, result.bytes);

	f->request = request;
	if (result.bytes > 0) /* a plain DONE has no bytes */
		memcpy(f->at, result.at, result.bytes);
	return f;
}

/* ---- on its way ---- */

/* Every message alike, on whatever loop it is. */
static bool is_lost(const struct node *n)
{
	return n->options.lossy && random() % LOSSY_ONE_IN == 0;
}

static struct peer_frame *doubled(const struct peer_frame *f)
{
	if (!f->node->options.lossy || random() % LOSSY_ONE_IN != 0)
		return NULL;
	struct peer_frame *copy = mem_alloc(sizeof(*f) + f->bytes);

	memcpy(copy, f, sizeof(*f) + f->bytes);
	return copy;
}

/* Between loops of this node: from now on it is the receiver's, and comes from the sender. */
static struct inbox *turn_over(struct peer_frame *f)
{
	unsigned to = f->peer.loop;

	f->peer.loop = f->loop;
	f->loop = to;
	return loop_inbox(f->node->loops[to]);
}

static void force(struct peer_frame *f)
{
	struct loop *from = f->node->loops[f->loop];

	if (f->peer.node.v != 0)
		peers_force(f->node->peers, f);
	else
		loop_send_forced(from, turn_over(f), &f->message);
}

static bool send(struct peer_frame *f)
{
	struct loop *from = f->node->loops[f->loop];

	if (f->peer.node.v != 0)
		return peers_send(f->node->peers, f);
	return loop_send(from, turn_over(f), &f->message) == 0;
}

bool peer_frame_send(struct peer_frame *f)
{
	if (is_lost(f->node)) {
		peer_frame_free(f);
		return true;
	}
	struct peer_frame *copy = doubled(f);
	if (!send(f)) {
		peer_frame_free(copy);
		return false;
	}
	if (copy != NULL)
		force(copy);
	return true;
}

void peer_frame_force(struct peer_frame *f)
{
	if (is_lost(f->node)) {
		peer_frame_free(f);
		return;
	}
	struct peer_frame *copy = doubled(f);

	force(f);
	if (copy != NULL)
		force(copy);
}

void peer_frame_free(struct peer_frame *f)
{
	free(f);
}

void peer_hint(struct node *n, unsigned loop, struct peer_address to, partition_id p,
	       const struct hint *h)
{
	struct peer_frame *f = make(n, PEER_HINT, loop, to, h->reader_count * READER_BYTES);

	f->partition = p;
	f->number = h->mailbox.v;
	f->modseq = h->newest.v;
	f->request = h->before.v;
	for (size_t i = 0; i < h->reader_count; i++)
		be64_put(f->at + i * READER_BYTES, h->readers[i]);
	if (to.node.v == 0 && to.loop == loop && !n->options.route_remote) {
		n->door->frame(n->routers[loop], f);
		peer_frame_free(f);
	} else {
		peer_frame_force(f);
	}
}

size_t peer_hint_readers(const struct peer_frame *f)
{
	return f->bytes < READER_BYTES ? 1 : f->bytes / READER_BYTES;
}

uint64_t peer_hint_reader(const struct peer_frame *f, size_t i)
{
	return f->bytes < READER_BYTES ? READER_ALL : be64_get(f->at + i * READER_BYTES);
}
