/* streams.c: see streams.h.
 *
 * A loop addresses its streams to the first partition that it owns. If both nodes have the same
 * number of loops, the receiving loop owns all partitions of the stream. Otherwise it passes the
 * items of other loops on to them, again as one message for each. */
#include "replication/partition/streams.h"

#include "replication/partition/body_lane.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/replica/replica_stream.h"
#include "replication/transport/transport.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <assert.h>

struct stream {
	node_id peer;
	unsigned loop; /* this loop: the items are for the peer; another: they came from the peer */
	struct replica_stream items;
};

struct streams {
	struct loop_deferred flush; /* first */
	struct owner *owner;
	struct stream *at; /* the first `count` belong to this turn; the others keep their memory */
	size_t count, capacity;
	struct arena packed;   /* of one outgoing message */
	struct arena incoming; /* of one incoming message */
};

/* ---- sending ---- */

static void deliver_passed_on(struct message *message, void *receiver)
{
	const struct owner *o = loop_slot(receiver, LOOP_SLOT_REPLICATION);
	struct transport_message *m = (struct transport_message *)message;

	streams_take(o->streams, m);
	transport_message_free(m);
}

static void flush_stream(struct streams *s, struct stream *stream)
{
	const struct owner *o = s->owner;

	if (stream->items.items.bytes == 0)
		return;
	struct span bytes = replica_stream_pack(&stream->items, &s->packed);
	struct transport_message *m = transport_message_new(bytes.bytes);

	m->node = stream->peer;
	m->target = TO_PARTITION;
	m->to = (uint16_t)stream->loop;
	m->kind = PEER_STREAM;
	memcpy(m->at, bytes.at, bytes.bytes);
	arena_reset(&s->packed);
	if (stream->loop == o->index) {
		struct transport *t = peers_transport(o->node->peers);

		loop_send_forced(o->loop, transport_inbox(t, LANE_CONTROL, m), &m->message);
		return;
	}
	m->message.deliver = deliver_passed_on;
	if (loop_send(o->loop, loop_inbox(o->node->loops[stream->loop]), &m->message) != OK)
		transport_message_free(m); /* the leader notices the loss (R23) */
}

static void flush_all(struct loop_deferred *d)
{
	struct streams *s = (struct streams *)d;

	for (size_t i = 0; i < s->count; i++)
		flush_stream(s, &s->at[i]);
	s->count = 0;
}

static struct stream *find_stream(const struct streams *s, node_id peer, unsigned loop)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->at[i].peer.v == peer.v && s->at[i].loop == loop)
			return &s->at[i];
	return NULL;
}

static struct stream *open_stream(struct streams *s, node_id peer, unsigned loop)
{
	if (s->count == s->capacity) {
		s->at = mem_resize(s->at, ++s->capacity, sizeof(*s->at));
		s->at[s->count] = (struct stream){ 0 };
	}
	struct stream *stream = &s->at[s->count++];

	stream->peer = peer;
	stream->loop = loop;
	loop_defer(s->owner->loop, &s->flush, flush_all);
	return stream;
}

static void add_item(struct streams *s, node_id peer, partition_id p,
		     const struct replica_message *m)
{
	unsigned loop = p.v % s->owner->node->loop_count;
	struct stream *stream = find_stream(s, peer, loop);

	if (stream == NULL)
		stream = open_stream(s, peer, loop);
	if (!replica_stream_has_room(&stream->items, m))
		flush_stream(s, stream);
	if (replica_stream_has_room(&stream->items, m)) /* only a faulty peer sends more */
		replica_stream_put(&stream->items, p, m);
}

void streams_add(struct streams *s, partition_id p, const struct replica_message *m)
{
	assert(s->owner->partitions[p.v] != NULL);
	add_item(s, m->to, p, m);
}

void streams_flush(struct streams *s, node_id peer)
{
	struct stream *stream = find_stream(s, peer, s->owner->index);

	if (stream != NULL)
		flush_stream(s, stream);
}

/* ---- receiving ---- */

/* `items` may be empty. */
static void prefetch_partition_of(const struct owner *o, struct span items)
{
	partition_id p;

	if (replica_stream_peek(items, &p) && p.v < o->node->partition_count &&
	    o->partitions[p.v] != NULL)
		partition_prefetch(o->partitions[p.v]);
}

static int take_stream(struct streams *s, const struct transport_message *m)
{
	const struct owner *o = s->owner;
	struct span items = { 0 };
	struct replica_wire w;
	int rc = replica_stream_unpack(span_of(m->at, m->bytes), &s->incoming, &items);

	while (rc == OK && items.bytes > 0) {
		rc = replica_stream_get(&items, &s->incoming, &w);
		if (rc != OK)
			break;
		prefetch_partition_of(o, items);
		w.message.from = m->node;
		w.message.to.v = o->node->db->identity.node;
		if (w.partition.v >= o->node->partition_count)
			rc = ERR_BAD_INPUT;
		else if (o->partitions[w.partition.v] == NULL)
			add_item(s, m->node, w.partition, &w.message);
		else
			partition_take_message(o->partitions[w.partition.v], &w.message);
		replica_wire_release(&w);
	}
	return rc;
}

static int take_single(struct streams *s, const struct transport_message *m)
{
	struct replica_wire w;
	int rc = m->kind == PEER_BODY_APPEND
			 ? body_lane_get(m, s->owner->node->sent_chunks, &s->incoming, &w)
			 : replica_wire_get(span_of(m->at, m->bytes), &s->incoming, &w);

	if (rc != OK)
		return rc == ERR_NOT_FOUND ? OK : rc; /* N8: the leader sends it again, whole */
	if (w.partition.v == m->to && w.message.from.v == m->node.v)
		partition_take_message(s->owner->partitions[m->to], &w.message);
	replica_wire_release(&w);
	return OK;
}

void streams_take(struct streams *s, const struct transport_message *m)
{
	int rc = m->kind == PEER_STREAM ? take_stream(s, m) : take_single(s, m);

	arena_reset(&s->incoming);
	if (rc != OK)
		log_warn("ignoring an unreadable message from a peer",
			 LOG_PARTITION((partition_id){ m->to }), LOG_U64("node", m->node.v));
}

/* ---- life ---- */

struct streams *streams_new(struct owner *o)
{
	struct streams *s = mem_zalloc(1, sizeof(*s));

	s->owner = o;
	arena_init_large(&s->packed);
	arena_init_large(&s->incoming);
	return s;
}

void streams_free(struct streams **streams)
{
	struct streams *s = *streams;

	if (s == NULL)
		return;
	for (size_t i = 0; i < s->capacity; i++)
		buf_free(&s->at[i].items.items);
	arena_free(&s->packed);
	arena_free(&s->incoming);
	free(s->at);
	free(s);
	*streams = NULL;
}
