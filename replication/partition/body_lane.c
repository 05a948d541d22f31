#include "replication/partition/body_lane.h"

#include "replication/partition/peers.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <assert.h>

enum { FLAG_MAY_WAIT = 1, FLAG_OMITTED = 2 };
enum {
	HEAD_BYTES = 1 + 8 + 2,
	OMITTED_BYTES = sizeof(guid) + 4 + 8 + 4,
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

static void put_without_chunk(struct buf *out, const struct log_entry *e, const struct chunk_id *id)
{
	uint8_t head[OMITTED_BYTES];
	struct span chunk;
	bool has_chunk = log_entry_chunk(e, &chunk);

	assert(has_chunk && e->has_sum);
	size_t before = (size_t)(chunk.at - (const char *)e->at), end = before + chunk.bytes;

	memcpy(head, id->guid.b, sizeof(guid));
	be32_put(head + sizeof(guid), id->number);
	be64_put(head + sizeof(guid) + 4, e->sum);
	be32_put(head + sizeof(guid) + 12, (uint32_t)before);
	buf_put(out, head, sizeof(head));
	buf_put(out, e->at, before);
	buf_put(out, e->at + end, e->bytes - end);
}

struct transport_message *body_lane_put(const struct replica_message *m, partition_id p,
					const struct chunk_id *held, bool may_wait)
{
	assert(m->kind == MESSAGE_APPEND && m->count == 1);
	struct log_entry *e = m->entries[0];
	struct replica_message empty = *m;
	struct buf rest = { 0 };

	empty.count = 0;
	replica_wire_put(&empty, p, &rest);
	size_t append_bytes = rest.bytes;

	assert(append_bytes <= APPEND_MAX_BYTES && e->bytes <= ENTRY_MAX_BYTES);
	if (held != NULL)
		put_without_chunk(&rest, e, held);
	struct transport_message *t = transport_message_new(HEAD_BYTES + rest.bytes);

	t->node = m->to;
	t->target = TO_PARTITION;
	t->to = p.v;
	t->kind = PEER_BODY_APPEND;
	t->at[0] = (may_wait ? FLAG_MAY_WAIT : 0) | (held != NULL ? FLAG_OMITTED : 0);
	be64_put(t->at + 1, e->version);
	be16_put(t->at + 9, (uint16_t)append_bytes);
	memcpy(t->at + HEAD_BYTES, rest.at, rest.bytes);
	buf_free(&rest);
	if (held == NULL) {
		t->tail = log_entry_span(e);
		t->release = release_entry;
		t->owner = log_entry_ref(e);
	}
	return t;
}

/* An entry whose chunk is looked up. */
struct completion {
	partition_id partition;
	struct log_pos pos;
	struct span before, after;
	struct log_entry *entry;
};

static void complete_entry(void *data, struct span chunk)
{
	struct completion *c = data;

	if (c->before.bytes + chunk.bytes + c->after.bytes <= LOG_ENTRY_MAX_BYTES)
		c->entry = log_entry_join(c->partition, c->pos.seq, c->pos.version,
					  (struct span[]){ c->before, chunk, c->after });
}

static int get_without_chunk(struct span in, struct sent_chunks *sent, struct completion *c)
{
	const uint8_t *at = (const uint8_t *)in.at;
	struct chunk_id id;

	if (in.bytes < OMITTED_BYTES)
		return ERR_BAD_INPUT;
	size_t before = be32_get(at + sizeof(guid) + 12), rest = in.bytes - OMITTED_BYTES;

	if (before == 0 || before > rest)
		return ERR_BAD_INPUT;
	memcpy(id.guid.b, at, sizeof(guid));
	id.number = be32_get(at + sizeof(guid));
	c->before = span_of(at + OMITTED_BYTES, before);
	c->after = span_of(at + OMITTED_BYTES + before, rest - before);
	sent_chunks_read(sent, &id, complete_entry, c);
	if (c->entry != NULL &&
	    !(c->entry->has_sum && c->entry->sum == be64_get(at + sizeof(guid) + 4)))
		log_entry_unref(&c->entry); /* I3: it must be the leader's entry */
	return c->entry == NULL ? ERR_NOT_FOUND : OK;
}

int body_lane_get(struct span in, struct sent_chunks *sent, struct arena *a,
		  struct replica_wire *ret)
{
	const uint8_t *at = (const uint8_t *)in.at;
	struct replica_wire w;

	if (in.bytes < HEAD_BYTES || (size_t)HEAD_BYTES + be16_get(at + 9) >= in.bytes)
		return ERR_BAD_INPUT;
	struct span append = span_of(at + HEAD_BYTES, be16_get(at + 9));
	struct span entry = span_of(append.at + append.bytes, in.bytes - HEAD_BYTES - append.bytes);
	int rc = replica_wire_get(append, a, &w);

	if (rc != OK)
		return rc;
	struct completion c = { .partition = w.partition,
				.pos = { { w.message.prev.seq.v + 1 }, be64_get(at + 1) } };

	if (w.message.kind != MESSAGE_APPEND || w.message.count > 0 ||
	    entry.bytes > LOG_ENTRY_MAX_BYTES)
		rc = ERR_BAD_INPUT;
	else if ((at[0] & FLAG_OMITTED) != 0)
		rc = get_without_chunk(entry, sent, &c);
	else
		c.entry = log_entry_new(c.partition, c.pos.seq, c.pos.version, entry);
	if (rc != OK) {
		replica_wire_release(&w);
		return rc;
	}
	c.entry->may_wait = (at[0] & FLAG_MAY_WAIT) != 0;
	w.entries = arena_alloc(a, sizeof(struct log_entry *));
	w.entries[0] = c.entry;
	w.message.entries = w.entries;
	w.message.count = 1;
	*ret = w;
	return OK;
}
