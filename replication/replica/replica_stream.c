#include "replication/replica/replica_stream.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mistakes.h"

#include <assert.h>
#include <lz4.h>

enum {
	NUMBER_MAX_BYTES = 10,
	ITEM_HEAD_MAX_BYTES = 7 * NUMBER_MAX_BYTES,
	ENTRY_HEAD_MAX_BYTES = 2 * NUMBER_MAX_BYTES,
	ITEMS_MAX_BYTES =
		TRANSPORT_CONTROL_FRAME_MAX_BYTES - TRANSPORT_ENVELOPE_MAX_BYTES - NUMBER_MAX_BYTES,
	/* Entries of flag changes resemble each other and shrink by half. Larger entries mostly
	 * hold mail, whose compression would cost more than sending it. */
	COMPRESSED_ENTRY_MAX_BYTES = 256,
};

/* ---- sending ---- */

static size_t item_max_bytes(const struct replica_message *m)
{
	size_t bytes = ITEM_HEAD_MAX_BYTES;

	for (size_t i = 0; i < m->count; i++)
		bytes += ENTRY_HEAD_MAX_BYTES + m->entries[i]->bytes;
	return bytes;
}

bool replica_stream_has_room(const struct replica_stream *s, const struct replica_message *m)
{
	return s->items.bytes + item_max_bytes(m) <= ITEMS_MAX_BYTES;
}

static uint8_t *put(uint8_t *at, uint64_t number)
{
	return at + varint_put(at, number);
}

static uint8_t *put_append(uint8_t *at, const struct replica_message *m)
{
	uint64_t version = m->config.version;

	assert(m->prev.version <= version && m->committed.v <= m->last.v);
	assert(m->prev.seq.v + m->count <= m->last.v);
	at = put(at, m->prev.seq.v);
	at = put(at, version - m->prev.version);
	at = put(at, m->last.v - m->prev.seq.v);
	at = put(at, mistake_active("stream-commits-all") ? 0 : m->last.v - m->committed.v);
	at = put(at, m->count);
	for (size_t i = 0; i < m->count; i++) {
		const struct log_entry *e = m->entries[i];

		at = put(at, mistake_active("stream-renames-entries") ? 0 : version - e->version);
		at = put(at, e->bytes);
		memcpy(at, e->at, e->bytes);
		at += e->bytes;
	}
	return at;
}

void replica_stream_put(struct replica_stream *s, partition_id p, const struct replica_message *m)
{
	bool is_ack = m->kind == MESSAGE_ACK;

	assert(m->is_steady && (is_ack || m->kind == MESSAGE_APPEND));
	assert(replica_stream_has_room(s, m));
	buf_reserve(&s->items, item_max_bytes(m));
	uint8_t *start = (uint8_t *)s->items.at + s->items.bytes;
	uint8_t *at = put(start, 2 * (uint64_t)p.v + is_ack);

	at = put(at, m->config.version);
	at = is_ack ? put(at, m->verified.v) : put_append(at, m);
	s->items.bytes += (size_t)(at - start);
	s->entry_count += m->count;
}

struct span replica_stream_pack(struct replica_stream *s, struct arena *a)
{
	size_t bytes = s->items.bytes;
	uint8_t *start = arena_alloc(a, NUMBER_MAX_BYTES + bytes);
	uint8_t *at = put(start, bytes);
	int packed = 0;

	assert(bytes > 0);
	if (s->entry_count > 1 && bytes <= s->entry_count * COMPRESSED_ENTRY_MAX_BYTES)
		packed = LZ4_compress_default(s->items.at, (char *)at, (int)bytes, (int)bytes);
	if (packed == 0) {
		at = put(start, 0);
		memcpy(at, s->items.at, bytes);
		packed = (int)bytes;
	}
	buf_reset(&s->items);
	s->entry_count = 0;
	return span_of(start, (size_t)(at + packed - start));
}

/* ---- receiving ---- */

/* Takes a number that is at most `max`. */
static bool get(struct span *in, uint64_t max, uint64_t *ret)
{
	const uint8_t *at = (const uint8_t *)in->at, *end = at + in->bytes;

	if (!varint_get(&at, end, ret) || *ret > max)
		return false;
	*in = span_of(at, (size_t)(end - at));
	return true;
}

int replica_stream_unpack(struct span in, struct arena *a, struct span *ret)
{
	uint64_t bytes;

	if (in.bytes > TRANSPORT_CONTROL_FRAME_MAX_BYTES || !get(&in, ITEMS_MAX_BYTES, &bytes))
		return ERR_BAD_INPUT;
	if (bytes == 0) {
		*ret = in;
		return OK;
	}
	char *items = arena_alloc(a, bytes);

	if (LZ4_decompress_safe(in.at, items, (int)in.bytes, (int)bytes) != (int)bytes)
		return ERR_BAD_INPUT;
	*ret = span_of(items, bytes);
	return OK;
}

static bool get_entry(struct span *in, struct replica_wire *w)
{
	struct replica_message *m = &w->message;
	log_seq seq = { m->prev.seq.v + m->count + 1 };
	uint64_t age, bytes;

	if (!get(in, m->config.version, &age) || !get(in, LOG_ENTRY_MAX_BYTES, &bytes) ||
	    bytes == 0 || bytes > in->bytes)
		return false;
	w->entries[m->count++] =
		log_entry_new(w->partition, seq, m->config.version - age, span_of(in->at, bytes));
	*in = span_of(in->at + bytes, in->bytes - bytes);
	return true;
}

static bool get_append(struct span *in, struct arena *a, struct replica_wire *w)
{
	struct replica_message *m = &w->message;
	uint64_t age, ahead, uncommitted, count;

	if (!get(in, REPLICA_SEQ_MAX, &m->prev.seq.v) || !get(in, m->config.version, &age) ||
	    !get(in, REPLICA_SEQ_MAX - m->prev.seq.v, &ahead) ||
	    !get(in, m->prev.seq.v + ahead, &uncommitted) || !get(in, ahead, &count) ||
	    count > REPLICA_WINDOW_ENTRIES)
		return false;
	m->prev.version = m->config.version - age;
	m->last.v = m->prev.seq.v + ahead;
	m->committed.v = m->last.v - uncommitted;
	w->entries = arena_alloc(a, (count + 1) * sizeof(struct log_entry *));
	m->entries = w->entries;
	while (m->count < count)
		if (!get_entry(in, w))
			return false;
	return true;
}

bool replica_stream_peek(struct span items, partition_id *ret)
{
	uint64_t head;

	if (!get(&items, 2 * UINT16_MAX + 1, &head))
		return false;
	ret->v = (uint16_t)(head / 2);
	return true;
}

int replica_stream_get(struct span *items, struct arena *a, struct replica_wire *ret)
{
	struct replica_wire w = { .message.is_steady = true };
	struct replica_message *m = &w.message;
	struct span in = *items;
	uint64_t head;

	if (!get(&in, 2 * UINT16_MAX + 1, &head) || !get(&in, UINT64_MAX, &m->config.version) ||
	    m->config.version == 0)
		return ERR_BAD_INPUT;
	w.partition.v = (uint16_t)(head / 2);
	m->kind = head % 2 == 1 ? MESSAGE_ACK : MESSAGE_APPEND;
	if (m->kind == MESSAGE_ACK ? !get(&in, REPLICA_SEQ_MAX, &m->verified.v)
				   : !get_append(&in, a, &w)) {
		replica_wire_release(&w);
		return ERR_BAD_INPUT;
	}
	*items = in;
	*ret = w;
	return OK;
}
