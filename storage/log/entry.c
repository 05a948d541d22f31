/* entry.c: log entries, counted by reference. */
#include "storage/log/entry.h"

#include "storage/base/decode.h"
#include "storage/base/direct_write.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/base/huge_pool.h"
#include "storage/base/mem.h"
#include "storage/base/prefetch.h"
#include "storage/log/wire_walk.h"

#include <assert.h>
#include <stdlib.h>

/* The byte at `chunk_at` begins a page, unless that is 0. */
static struct log_entry *make(partition_id p, log_seq seq, uint64_t version, size_t bytes,
			      size_t chunk_at)
{
	size_t all = sizeof(struct log_entry) + bytes + (chunk_at > 0 ? DIRECT_PAGE_BYTES : 0);
	bool is_huge = chunk_at > 0 && bytes >= MESSAGE_CHUNK_BYTES && all <= HUGE_BLOCK_BYTES;
	struct log_entry *e = is_huge ? huge_take() : mem_alloc(all);

	atomic_init(&e->refs, 1);
	e->is_huge = is_huge;
	e->has_sum = false;
	e->may_wait = false;
	e->partition = p;
	e->seq = seq;
	e->version = version;
	e->place = (struct bulk_place){ 0 };
	atomic_init(&e->placed, false);
	e->flag_scope = 0;
	e->bytes = bytes;
	e->at = (uint8_t *)(e + 1);
	if (chunk_at > 0)
		e->at += direct_gap((uintptr_t)e->at + chunk_at);
	return e;
}

struct log_entry *log_entry_alloc(partition_id p, log_seq seq, uint64_t version, size_t bytes)
{
	return make(p, seq, version, bytes, 0);
}

void log_entry_prefetch(const struct log_entry *e)
{
	enum { FLAG_CHANGE_BYTES = 150 };

	if (e != NULL)
		prefetch(e, sizeof(*e) + FLAG_CHANGE_BYTES);
}

struct log_entry *log_entry_ref(struct log_entry *e)
{
	uint32_t before = atomic_fetch_add_explicit(&e->refs, 1, memory_order_relaxed);

	assert(before > 0);
	return e;
}

void log_entry_unref(struct log_entry **e)
{
	if (*e == NULL)
		return;
	uint32_t before = atomic_fetch_sub_explicit(&(*e)->refs, 1, memory_order_acq_rel);

	assert(before > 0);
	if (before == 1 && (*e)->is_huge)
		huge_give(*e);
	else if (before == 1)
		free(*e);
	*e = NULL;
}

/* ---- the chunk of a body ---- */

/* LogEntry.changes, Change.records, Record.chunk_stored, ChunkStored.bytes */
static const uint8_t chunk_fields[] = { 1, 1, 1, 4 };
enum { CHUNK_LEVELS = sizeof(chunk_fields), FIELD_HEAD_MAX_BYTES = 11 };

/* The entry, what it has at each level, and last the chunk itself. */
static bool find_chunk(struct span entry, struct span at[static CHUNK_LEVELS + 1])
{
	at[0] = entry;
	if (entry.bytes < BULK_CHUNK_MIN_BYTES)
		return false;
	for (size_t i = 0; i < CHUNK_LEVELS; i++) {
		struct wire_walk w = wire_walk_start(at[i], chunk_fields[i]);

		if (!wire_walk_next(&w, &at[i + 1]) || at[i + 1].bytes < BULK_CHUNK_MIN_BYTES)
			return false;
	}
	return entry.bytes - at[CHUNK_LEVELS].bytes < BULK_CHUNK_MIN_BYTES;
}

bool log_entry_chunk(const struct log_entry *e, struct span *ret)
{
	struct span at[CHUNK_LEVELS + 1];

	if (!find_chunk(log_entry_span(e), at))
		return false;
	*ret = at[CHUNK_LEVELS];
	return true;
}

/* Number and length of a field, which stand before it. */
static size_t head_put(uint8_t out[static FIELD_HEAD_MAX_BYTES], size_t level, size_t bytes)
{
	out[0] = (uint8_t)(chunk_fields[level] << 3 | 2);
	return 1 + varint_put(out + 1, bytes);
}

static uint8_t *put_before(uint8_t *to, const char *from, size_t bytes)
{
	memcpy(to - bytes, from, bytes);
	return to - bytes;
}

/* The same entry without its chunk, written from `end` to its beginning, where *ret is then. False:
 * it was not made by us. */
static bool leave_out_chunk(const struct span at[static CHUNK_LEVELS + 1], uint8_t *end,
			    struct span *ret)
{
	uint8_t head[FIELD_HEAD_MAX_BYTES], *ends[CHUNK_LEVELS], *to = end;

	for (size_t i = 0; i < CHUNK_LEVELS; i++) {
		const char *behind = at[i + 1].at + at[i + 1].bytes;

		ends[i] = to;
		to = put_before(to, behind, (size_t)(at[i].at + at[i].bytes - behind));
	}
	for (size_t i = CHUNK_LEVELS; i-- > 0;) {
		size_t bytes = head_put(head, i, at[i + 1].bytes);
		size_t before = (size_t)(at[i + 1].at - at[i].at);

		if (before < bytes || memcmp(at[i + 1].at - bytes, head, bytes) != 0)
			return false;
		to = put_before(to, at[i].at, before - bytes);
		if (i > 0)
			to = put_before(to, (const char *)head,
					head_put(head, i - 1, (size_t)(ends[i] - to)));
	}
	*ret = span_of(to, (size_t)(end - to));
	return true;
}

static Tm__ChunkStored *first_chunk(const Tm__LogEntry *m)
{
	if (m->n_changes == 0 || m->changes[0]->n_records == 0 ||
	    m->changes[0]->records[0]->what_case != TM__RECORD__WHAT_CHUNK_STORED)
		return NULL;
	return m->changes[0]->records[0]->chunk_stored;
}

/* The log writer would have to fetch the chunk from memory for it, while the disk waits. */
static void take_sum(struct log_entry *e)
{
	struct span chunk;

	e->has_sum = log_entry_chunk(e, &chunk);
	if (e->has_sum)
		e->sum = bulk_sum(chunk);
}

struct log_entry *log_entry_new(partition_id p, log_seq seq, uint64_t version, struct span bytes)
{
	struct span at[CHUNK_LEVELS + 1];
	size_t chunk_at = find_chunk(bytes, at) ? (size_t)(at[CHUNK_LEVELS].at - bytes.at) : 0;
	struct log_entry *e = make(p, seq, version, bytes.bytes, chunk_at);

	if (bytes.bytes > 0)
		memcpy(e->at, bytes.at, bytes.bytes);
	take_sum(e);
	return e;
}

struct log_entry *log_entry_join(const struct span parts[static 3], uint64_t sum)
{
	size_t bytes = parts[0].bytes + parts[1].bytes + parts[2].bytes;
	struct log_entry *e = make((partition_id){ 0 }, (log_seq){ 0 }, 0, bytes, parts[0].bytes);
	struct span chunk;

	for (size_t i = 0, at = 0; i < 3; at += parts[i++].bytes)
		if (parts[i].bytes > 0)
			memcpy(e->at + at, parts[i].at, parts[i].bytes);
	e->has_sum = log_entry_chunk(e, &chunk) && chunk.bytes == parts[1].bytes &&
		     chunk.at == (const char *)e->at + parts[0].bytes;
	e->sum = sum;
	return e;
}

/* Takes the pieces of an encoded entry, and only counts those before the chunk. */
struct chunk_finder {
	ProtobufCBuffer buffer; /* first */
	size_t before;
	bool found;
};

static void count_piece(ProtobufCBuffer *buffer, size_t bytes, const uint8_t *piece)
{
	struct chunk_finder *f = (struct chunk_finder *)buffer;

	(void)piece;
	f->found = f->found || bytes >= BULK_CHUNK_MIN_BYTES;
	f->before += f->found ? 0 : bytes;
}

struct log_entry *log_entry_pack(partition_id p, log_seq seq, uint64_t version,
				 const Tm__LogEntry *m)
{
	const Tm__ChunkStored *c = first_chunk(m);
	struct chunk_finder f = { .buffer.append = count_piece };

	if (c != NULL && c->bytes.len >= BULK_CHUNK_MIN_BYTES)
		tm__log_entry__pack_to_buffer(m, &f.buffer);
	struct log_entry *e = make(p, seq, version, tm__log_entry__get_packed_size(m), f.before);

	encode_sized(&m->base, e->at, e->bytes);
	take_sum(e);
	return e;
}

/* NULL: it has to be decoded as a whole. */
static Tm__LogEntry *decode_around_chunk(const struct log_entry *e, struct arena *a)
{
	struct span at[CHUNK_LEVELS + 1], rest;

	if (!find_chunk(log_entry_span(e), at))
		return NULL;
	size_t room = e->bytes - at[CHUNK_LEVELS].bytes;
	uint8_t *memory = arena_alloc(a, room);

	if (!leave_out_chunk(at, memory + room, &rest))
		return NULL;
	Tm__LogEntry *m = decode_arena(&tm__log_entry__descriptor, a, rest);
	Tm__ChunkStored *c = m == NULL ? NULL : first_chunk(m);

	if (c == NULL || c->bytes.len > 0)
		return NULL;
	c->bytes = (ProtobufCBinaryData){ at[CHUNK_LEVELS].bytes,
					  (uint8_t *)(uintptr_t)at[CHUNK_LEVELS].at };
	return m;
}

int log_entry_decode(const struct log_entry *e, struct arena *a, Tm__LogEntry **ret)
{
	Tm__LogEntry *m = decode_around_chunk(e, a);

	if (m == NULL)
		m = decode_arena(&tm__log_entry__descriptor, a, log_entry_span(e));
	if (m == NULL)
		return ERR_CORRUPT;
	*ret = m;
	return OK;
}
