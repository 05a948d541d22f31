#include "replication/partition/body_lane.h"

#include "replication/partition/peers.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <assert.h>

enum { FLAG_MAY_WAIT = 1, FLAG_OMITTED = 2 };
enum {
	HEAD_BYTES = 1 + 8 + 8 + 4 + 4 + 2,
	CHUNK_ID_BYTES = sizeof(guid) + 4,
	APPEND_MAX_BYTES = 1024, /* without entries */
	ENTRY_MAX_BYTES = TRANSPORT_BULK_FRAME_MAX_BYTES - TRANSPORT_ENVELOPE_MAX_BYTES -
			  HEAD_BYTES - APPEND_MAX_BYTES,
};
static_assert(ENTRY_MAX_BYTES > MESSAGE_CHUNK_BYTES + 1024, "a whole chunk fits");

bool body_lane_carries(const struct log_entry *e)
{
	struct span chunk;

	return e->bytes <= ENTRY_MAX_BYTES && log_entry_chunk(e, &chunk);
}

static void release_entry(void *entry)
{
	struct log_entry *e = entry;

	log_entry_unref(&e);
}

/* The message takes the reference over. */
static void lend_entry(struct transport_message *m, struct log_entry *e)
{
	m->tail = log_entry_span(e);
	m->release = release_entry;
	m->owner = e;
}

/* ---- out ---- */

struct transport_message *body_lane_put(const struct replica_message *m, partition_id p,
					const struct chunk_id *held, bool may_wait)
{
	assert(m->kind == MESSAGE_APPEND && m->count == 1);
	struct log_entry *e = m->entries[0];
	struct replica_message empty = *m;
	struct buf rest = { 0 };
	struct span chunk;
	bool has_chunk = log_entry_chunk(e, &chunk);

	assert(has_chunk && e->bytes <= ENTRY_MAX_BYTES);
	size_t before = (size_t)(chunk.at - (const char *)e->at);
	size_t after = e->bytes - before - chunk.bytes;

	empty.count = 0;
	replica_wire_put(&empty, p, &rest);
	size_t append_bytes = rest.bytes;

	assert(append_bytes <= APPEND_MAX_BYTES);
	if (held != NULL) {
		uint8_t number[4];

		be32_put(number, held->number);
		buf_put(&rest, e->at, before);
		buf_put(&rest, held->guid.b, sizeof(guid));
		buf_put(&rest, number, sizeof(number));
		buf_put(&rest, chunk.at + chunk.bytes, after);
	}
	struct transport_message *t = transport_message_new(HEAD_BYTES + rest.bytes);

	t->node = m->to;
	t->target = TO_PARTITION;
	t->to = p.v;
	t->kind = PEER_BODY_APPEND;
	t->at[0] = (may_wait ? FLAG_MAY_WAIT : 0) | (held != NULL ? FLAG_OMITTED : 0);
	be64_put(t->at + 1, e->version);
	be64_put(t->at + 9, e->has_sum ? e->sum : bulk_sum(chunk));
	be32_put(t->at + 17, (uint32_t)before);
	be32_put(t->at + 21, (uint32_t)after);
	be16_put(t->at + 25, (uint16_t)append_bytes);
	memcpy(t->at + HEAD_BYTES, rest.at, rest.bytes);
	buf_free(&rest);
	if (held == NULL)
		lend_entry(t, log_entry_ref(e));
	return t;
}

/* ---- in ---- */

/* A PEER_BODY_APPEND that is being decoded. */
struct body_append {
	uint8_t flags;
	uint64_t version, sum;
	struct span append;
	struct span parts[3]; /* of the entry; the second is the chunk or its id */
	struct log_entry *entry;
};

/* Reads the message up to the entry, and returns the bytes after that in *ret_entry. */
static bool get_head(struct span in, struct body_append *ret, struct span *ret_entry)
{
	const uint8_t *at = (const uint8_t *)in.at;

	if (in.bytes < HEAD_BYTES || in.bytes - HEAD_BYTES < be16_get(at + 25))
		return false;
	*ret = (struct body_append){ .flags = at[0],
				     .version = be64_get(at + 1),
				     .sum = be64_get(at + 9),
				     .append = span_of(at + HEAD_BYTES, be16_get(at + 25)),
				     .parts[0].bytes = be32_get(at + 17),
				     .parts[2].bytes = be32_get(at + 21) };
	*ret_entry = span_of(ret->append.at + ret->append.bytes,
			     in.bytes - HEAD_BYTES - ret->append.bytes);
	return true;
}

static bool split_entry(struct body_append *b, struct span entry)
{
	size_t before = b->parts[0].bytes, after = b->parts[2].bytes;

	if (before > entry.bytes || after > entry.bytes - before)
		return false;
	b->parts[0].at = entry.at;
	b->parts[1] = span_of(entry.at + before, entry.bytes - before - after);
	b->parts[2].at = entry.at + entry.bytes - after;
	return true;
}

/* The frame was authenticated, so the leader's checksum is valid for the chunk. */
struct transport_message *body_lane_copy(uint8_t kind, struct span contents)
{
	struct body_append b;
	struct span entry;

	if (kind != PEER_BODY_APPEND || !get_head(contents, &b, &entry) ||
	    (b.flags & FLAG_OMITTED) != 0 || entry.bytes > ENTRY_MAX_BYTES ||
	    !split_entry(&b, entry))
		return NULL;
	struct transport_message *m = transport_message_new(contents.bytes - entry.bytes);

	memcpy(m->at, contents.at, m->bytes);
	lend_entry(m, log_entry_join(b.parts, b.sum));
	return m;
}

/* I3: the result must be the leader's entry. */
static void complete_entry(void *data, struct span chunk)
{
	struct body_append *b = data;

	b->parts[1] = chunk;
	if (b->parts[0].bytes + chunk.bytes + b->parts[2].bytes <= ENTRY_MAX_BYTES &&
	    bulk_sum(chunk) == b->sum)
		b->entry = log_entry_join(b->parts, b->sum);
}

static int get_without_chunk(struct body_append *b, struct span entry, struct sent_chunks *sent)
{
	struct chunk_id id;

	if ((b->flags & FLAG_OMITTED) == 0 || !split_entry(b, entry) ||
	    b->parts[1].bytes != CHUNK_ID_BYTES)
		return ERR_BAD_INPUT;
	memcpy(id.guid.b, b->parts[1].at, sizeof(guid));
	id.number = be32_get((const uint8_t *)b->parts[1].at + sizeof(guid));
	sent_chunks_read(sent, &id, complete_entry, b);
	return b->entry == NULL ? ERR_NOT_FOUND : OK;
}

int body_lane_get(const struct transport_message *m, struct sent_chunks *sent, struct arena *a,
		  struct replica_wire *ret)
{
	struct body_append b;
	struct replica_wire w;
	struct span entry;

	if (!get_head(span_of(m->at, m->bytes), &b, &entry) ||
	    replica_wire_get(b.append, a, &w) != OK)
		return ERR_BAD_INPUT;
	int rc = w.message.kind == MESSAGE_APPEND && w.message.count == 0 ? OK : ERR_BAD_INPUT;

	if (rc == OK && m->owner != NULL)
		b.entry = log_entry_ref(m->owner);
	else if (rc == OK)
		rc = get_without_chunk(&b, entry, sent);
	if (rc != OK) {
		replica_wire_release(&w);
		return rc;
	}
	b.entry->partition = w.partition; /* no other thread has seen it yet */
	b.entry->seq.v = w.message.prev.seq.v + 1;
	b.entry->version = b.version;
	b.entry->may_wait = (b.flags & FLAG_MAY_WAIT) != 0;
	w.entries = arena_alloc(a, sizeof(struct log_entry *));
	w.entries[0] = b.entry;
	w.message.entries = w.entries;
	w.message.count = 1;
	*ret = w;
	return OK;
}
