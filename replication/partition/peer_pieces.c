#include "replication/partition/peer_pieces.h"

#include "storage/base/bytes.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>

/* A frame of which pieces are missing. */
struct assembly {
	struct assembly *next;
	node_id from;
	struct boot_id boot;
	uint64_t serial;
	uint64_t heard_ms;
	size_t have;
	struct peer_frame *frame;
};

struct peer_desk {
	/* Fixed. */
	struct node *node;
	unsigned loop;

	struct assembly *open; /* the newest first */
	unsigned open_count;
	size_t open_bytes;
	uint64_t serial; /* of the last frame that was cut */
};

struct piece {
	uint16_t loop, partition;
	uint64_t request, number, modseq, serial;
	uint32_t total, offset;
	struct span bytes; /* only on its way in */
};

/* ---- the wire form ---- */

static void piece_put(uint8_t *at, const struct piece *p)
{
	be16_put(at, p->loop);
	be16_put(at + 2, p->partition);
	be64_put(at + 4, p->request);
	be64_put(at + 12, p->number);
	be64_put(at + 20, p->modseq);
	be64_put(at + 28, p->serial);
	be32_put(at + 36, p->total);
	be32_put(at + 40, p->offset);
}

static bool whole_get(const struct transport_message *m, struct piece *p)
{
	const uint8_t *at = m->at, *end = at + m->bytes;
	uint64_t loop, partition = m->to;

	*p = (struct piece){ 0 };
	if (!varint_get(&at, end, &loop) || !varint_get(&at, end, &p->request) ||
	    !varint_get(&at, end, &p->number) || !varint_get(&at, end, &p->modseq) ||
	    (m->target == TO_LOOP && !varint_get(&at, end, &partition)))
		return false;
	p->loop = (uint16_t)loop;
	p->partition = (uint16_t)partition;
	p->bytes = span_of(at, (size_t)(end - at));
	p->total = (uint32_t)p->bytes.bytes;
	return loop <= UINT16_MAX && partition <= UINT16_MAX;
}

static enum peer_frame_kind kind_of(const struct transport_message *m)
{
	return (enum peer_frame_kind)(m->kind % PEER_WHOLE);
}

static bool piece_get(const struct transport_message *m, struct piece *p)
{
	if (m->kind >= PEER_WHOLE)
		return whole_get(m, p);
	if (m->bytes < PEER_PIECE_HEADER_BYTES)
		return false;
	*p = (struct piece){
		.loop = be16_get(m->at),
		.partition = be16_get(m->at + 2),
		.request = be64_get(m->at + 4),
		.number = be64_get(m->at + 12),
		.modseq = be64_get(m->at + 20),
		.serial = be64_get(m->at + 28),
		.total = be32_get(m->at + 36),
		.offset = be32_get(m->at + 40),
		.bytes = span_of(m->at + PEER_PIECE_HEADER_BYTES,
				 m->bytes - PEER_PIECE_HEADER_BYTES),
	};
	size_t bytes = p->bytes.bytes;

	return p->total <= PEER_FRAME_MAX_BYTES && p->offset <= p->total &&
	       bytes <= p->total - p->offset && (bytes > 0 || p->total == 0);
}

/* ---- cutting ---- */

static size_t room_of(enum peer_lane lane)
{
	return transport_message_max(lane) - PEER_PIECE_HEADER_BYTES;
}

enum peer_lane peer_pieces_lane(const struct peer_frame *f)
{
	bool stream = f->kind == PEER_READ_FRAME &&
		      !(f->alone && f->bytes <= PEER_SHORT_ANSWER_MAX_BYTES);

	return stream || f->is_body || f->bytes > room_of(LANE_CONTROL) ? LANE_BULK : LANE_CONTROL;
}

static struct transport_message *message_for(const struct peer_frame *f, size_t bytes)
{
	struct transport_message *m = transport_message_new(bytes);
	bool to_front = peer_frame_is_for_front(f->kind);

	m->node = f->peer.node;
	m->target = to_front ? TO_LOOP : TO_PARTITION;
	m->to = to_front ? (uint16_t)f->peer.loop : f->partition.v;
	m->kind = (uint8_t)f->kind;
	return m;
}

struct transport_message *peer_pieces_whole(const struct peer_frame *f, enum peer_lane lane)
{
	if (f->bytes > room_of(lane))
		return NULL;
	struct transport_message *m = message_for(f, PEER_PIECE_HEADER_BYTES);
	uint8_t *at = m->at;

	assert(m->kind < PEER_WHOLE && f->loop <= UINT16_MAX);
	at += varint_put(at, f->loop);
	at += varint_put(at, f->request);
	at += varint_put(at, f->number);
	at += varint_put(at, f->modseq);
	if (m->target == TO_LOOP)
		at += varint_put(at, f->partition.v);
	m->kind += PEER_WHOLE;
	m->bytes = (size_t)(at - m->at);
	m->tail = span_of(f->at, f->bytes);
	return m;
}

static struct transport_message *cut_one(const struct peer_frame *f, const struct piece *piece,
					 size_t bytes)
{
	struct transport_message *m = message_for(f, PEER_PIECE_HEADER_BYTES + bytes);

	piece_put(m->at, piece);
	memcpy(m->at + PEER_PIECE_HEADER_BYTES, f->at + piece->offset, bytes);
	return m;
}

bool peer_pieces_cut(struct peer_desk *d, const struct peer_frame *f,
		     bool (*put)(void *data, struct transport_message *m, bool first), void *data)
{
	size_t room = room_of(peer_pieces_lane(f));
	struct piece piece = {
		.loop = (uint16_t)d->loop,
		.partition = f->partition.v,
		.request = f->request,
		.number = f->number,
		.modseq = f->modseq,
		.serial = ++d->serial,
		.total = (uint32_t)f->bytes,
	};

	if (f->bytes > PEER_FRAME_MAX_BYTES)
		return false;
	do {
		size_t left = f->bytes - piece.offset;
		size_t bytes = left < room ? left : room;

		if (!put(data, cut_one(f, &piece, bytes), piece.offset == 0))
			return false;
		piece.offset += (uint32_t)bytes;
	} while (piece.offset < piece.total);
	return true;
}

/* ---- putting together ---- */

static void assembly_drop(struct peer_desk *d, struct assembly **at)
{
	struct assembly *a = *at;

	*at = a->next;
	d->open_count--;
	if (a->frame != NULL)
		d->open_bytes -= a->frame->bytes;
	peer_frame_free(a->frame);
	free(a);
}

/* What nothing was heard of for long has lost something on its way; and when there is too much, the
 * oldest goes. */
static void make_room(struct peer_desk *d, size_t bytes, uint64_t now_ms)
{
	struct assembly **at = &d->open;

	while (*at != NULL) {
		if ((*at)->heard_ms + PEER_ASSEMBLY_MILLISECONDS < now_ms)
			assembly_drop(d, at);
		else
			at = &(*at)->next;
	}
	while (d->open != NULL && (d->open_count >= PEER_ASSEMBLIES_MAX ||
				   d->open_bytes + bytes > PEER_ASSEMBLIES_MAX_BYTES)) {
		for (at = &d->open; (*at)->next != NULL;)
			at = &(*at)->next;
		assembly_drop(d, at);
	}
}

static struct assembly **find_assembly(struct peer_desk *d, const struct transport_message *m,
				       uint64_t serial)
{
	struct assembly **at = &d->open;

	while (*at != NULL && !((*at)->from.v == m->node.v && boot_id_eq((*at)->boot, m->boot) &&
				(*at)->serial == serial))
		at = &(*at)->next;
	return at;
}

static uint64_t boot_number(struct boot_id boot)
{
	return be64_get(boot.b);
}

static struct peer_frame *begin_frame(struct peer_desk *d, const struct transport_message *m,
				      const struct piece *piece)
{
	struct peer_frame *f = peer_frame_blank(d->node, kind_of(m), piece->total);

	f->loop = d->loop;
	f->peer = (struct peer_address){ m->node, piece->loop, boot_number(m->boot) };
	f->partition = (partition_id){ piece->partition };
	f->request = piece->request;
	f->number = piece->number;
	f->modseq = piece->modseq;
	return f;
}

static void put_bytes(struct peer_frame *f, const struct piece *piece)
{
	memcpy(f->at + piece->offset, piece->bytes.at, piece->bytes.bytes);
}

static struct assembly **begin_assembly(struct peer_desk *d, const struct transport_message *m,
					const struct piece *piece, uint64_t now_ms)
{
	make_room(d, piece->total, now_ms);
	struct assembly *a = mem_zalloc(1, sizeof(*a));

	a->from = m->node;
	a->boot = m->boot;
	a->serial = piece->serial;
	a->frame = begin_frame(d, m, piece);
	a->next = d->open;
	d->open = a;
	d->open_count++;
	d->open_bytes += piece->total;
	return &d->open;
}

/* Pieces of a frame come in their order, or something was lost. */
static struct peer_frame *put_together(struct peer_desk *d, const struct transport_message *m,
				       const struct piece *piece, uint64_t now_ms)
{
	struct assembly **at = find_assembly(d, m, piece->serial);

	if (*at == NULL && piece->offset == 0)
		at = begin_assembly(d, m, piece, now_ms);
	if (*at == NULL)
		return NULL; /* its beginning was lost */
	if ((*at)->have != piece->offset || (*at)->frame->bytes != piece->total ||
	    (*at)->frame->kind != kind_of(m)) {
		assembly_drop(d, at);
		return NULL;
	}
	put_bytes((*at)->frame, piece);
	(*at)->have += piece->bytes.bytes;
	(*at)->heard_ms = now_ms;
	if ((*at)->have < piece->total)
		return NULL;
	struct peer_frame *whole = (*at)->frame;

	d->open_bytes -= whole->bytes;
	(*at)->frame = NULL;
	assembly_drop(d, at);
	return whole;
}

struct peer_frame *peer_pieces_take(struct peer_desk *d, const struct transport_message *m,
				    uint64_t now_ms)
{
	struct piece piece;

	if (m->kind >= 2 * PEER_WHOLE || kind_of(m) > PEER_LEADER || !piece_get(m, &piece))
		return NULL;
	bool to_front = peer_frame_is_for_front(kind_of(m));
	if (to_front != (m->target == TO_LOOP) || (!to_front && piece.partition != m->to))
		return NULL;
	if (piece.offset > 0 || piece.bytes.bytes < piece.total)
		return put_together(d, m, &piece, now_ms);
	struct peer_frame *f = begin_frame(d, m, &piece);

	put_bytes(f, &piece);
	return f;
}

/* ---- life ---- */

size_t peer_desk_waiting(const struct peer_desk *d)
{
	return d->open_bytes;
}

struct peer_desk *peer_desk_new(struct node *n, unsigned loop)
{
	struct peer_desk *d = mem_zalloc(1, sizeof(*d));

	d->node = n;
	d->loop = loop;
	return d;
}

void peer_desk_free(struct peer_desk **d)
{
	if (*d == NULL)
		return;
	while ((*d)->open != NULL)
		assembly_drop(*d, &(*d)->open);
	free(*d);
	*d = NULL;
}
