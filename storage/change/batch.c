#include "storage/change/batch.h"

#include "storage/base/encode.h"
#include "storage/base/mem.h"
#include "storage/base/prefetch.h"
#include "storage/change/account.h"
#include "storage/change/threads.h"

#include <assert.h>
#include <stdlib.h>

enum {
	BATCH_POOL_MAX = 256,        /* each busy partition has a batch in flight */
	ENTRY_OVERHEAD_BYTES = 1024, /* of the entry around its changes */
	CHANGE_OVERHEAD_BYTES = 16,  /* tag and length of one */
};

struct batch *batch_take(struct batch_pool *pool, struct partition *p, partition_id id)
{
	struct batch *b = pool->first;

	if (b != NULL) {
		pool->first = b->next;
		pool->count--;
		prefetch(pool->first, offsetof(struct batch, ops) + sizeof(b->ops[0]));
	} else {
		b = mem_alloc(sizeof(*b));
		memset(b, 0, offsetof(struct batch, ops));
		arena_init(&b->arena);
		b->threads = threads_new();
	}
	b->partition = p;
	b->id = id;
	b->next = NULL;
	b->packed_bytes = ENTRY_OVERHEAD_BYTES;
	b->has_large = false;
	b->is_closed = false;
	b->evaluated = false;
	b->logging = false;
	b->orphan = false;
	b->op_count = 0;
	b->piece = NULL;
	b->touched = NULL;
	b->touched_accounts = NULL;
	b->notices = NULL;
	b->notices_end = &b->notices;
	tm__log_entry__init(&b->entry);
	b->entry.changes = b->changes;
	return b;
}

static void batch_destroy(struct batch *b)
{
	arena_free(&b->arena);
	threads_free(&b->threads);
	free(b);
}

void batch_give_back(struct batch_pool *pool, struct batch *b)
{
	assert(b->touched == NULL && b->touched_accounts == NULL);
	log_entry_unref(&b->sealed);
	arena_reset(&b->arena);
	threads_clear(b->threads);
	if (pool->count >= BATCH_POOL_MAX) {
		batch_destroy(b);
		return;
	}
	b->next = pool->first;
	pool->first = b;
	pool->count++;
}

void batch_pool_free(struct batch_pool *pool)
{
	while (pool->first != NULL) {
		struct batch *b = pool->first;

		pool->first = b->next;
		batch_destroy(b);
	}
	pool->count = 0;
}

void batch_prefetch(const struct batch *b)
{
	enum { RECORDS_BYTES = 640, CHANGE_BYTES = 192, JOB_BYTES = 256 };

	prefetch(b, offsetof(struct batch, ops) + sizeof(b->ops[0]));
	prefetch(b->changes, sizeof(b->changes[0]));
	prefetch(b->ops, b->op_count * sizeof(b->ops[0]));
	for (size_t i = 0; i < b->entry.n_changes; i++) /* its records precede it in the arena */
		prefetch((const void *)((uintptr_t)b->entry.changes[i] - RECORDS_BYTES),
			 RECORDS_BYTES + CHANGE_BYTES);
	log_entry_prefetch(b->sealed);
	for (unsigned i = 0; i < b->op_count; i++)
		prefetch(b->ops[i].job, JOB_BYTES);
	if (b->touched != NULL)
		prefetch(b->touched, sizeof(*b->touched));
	if (b->touched_accounts != NULL)
		prefetch(b->touched_accounts, sizeof(*b->touched_accounts));
}

bool batch_is_full(const struct batch *b)
{
	return b->is_closed || b->op_count == BATCH_OPS_MAX || batch_room(b) < 4096;
}

size_t batch_room(const struct batch *b)
{
	return b->packed_bytes >= LOG_ENTRY_MAX_BYTES ? 0 : LOG_ENTRY_MAX_BYTES - b->packed_bytes;
}

void batch_add_change(struct batch *b, Tm__Change *c)
{
	uint8_t room[ENCODE_ROOM_BYTES];
	struct span s;

	assert(b->entry.n_changes < BATCH_OPS_MAX);
	if (encode_into(&c->base, room, &s)) {
		b->encoded[b->entry.n_changes] = arena_copy_bytes(&b->arena, s);
	} else {
		b->has_large = true;
		s.bytes = tm__change__get_packed_size(c);
	}
	b->changes[b->entry.n_changes++] = c;
	b->packed_bytes += s.bytes + CHANGE_OVERHEAD_BYTES;
}

static struct log_entry *seal_piece(const struct batch *b, log_seq seq, uint64_t version)
{
	Tm__Record record = TM__RECORD__INIT, *records = &record;
	Tm__Change change = TM__CHANGE__INIT, *changes = &change;
	Tm__LogEntry entry = TM__LOG_ENTRY__INIT;

	record.what_case = TM__RECORD__WHAT_ENTRY_PIECE;
	record.entry_piece = b->piece;
	change.n_records = 1;
	change.records = &records;
	entry.n_changes = 1;
	entry.changes = &changes;
	return log_entry_pack(b->id, seq, version, &entry);
}

/* Of changes that are encoded already. */
static struct log_entry *seal_encoded(struct batch *b, log_seq seq, uint64_t version)
{
	Tm__EncodedEntry entry = TM__ENCODED_ENTRY__INIT;

	entry.when = b->entry.when;
	entry.n_changes = b->entry.n_changes;
	entry.changes = b->encoded;
	struct log_entry *e =
		log_entry_alloc(b->id, seq, version, tm__encoded_entry__get_packed_size(&entry));
	tm__encoded_entry__pack(&entry, e->at);
	return e;
}

void batch_seal(struct batch *b, log_seq seq, uint64_t version, int64_t now)
{
	assert(b->sealed == NULL);
	if (b->piece != NULL) { /* of an entry that has its time already */
		b->sealed = seal_piece(b, seq, version);
		return;
	}
	b->entry.when = now;
	if (b->has_large)
		b->sealed = log_entry_pack(b->id, seq, version, &b->entry);
	else
		b->sealed = seal_encoded(b, seq, version);
}

const Tm__PutChunk *batch_chunk(const struct batch *b)
{
	const Tm__Op *op = b->op_count == 1 ? b->ops[0].job->op : NULL;

	if (op == NULL || op->what_case != TM__OP__WHAT_PUT_CHUNK || op->put_chunk->shape)
		return NULL;
	return op->put_chunk;
}

bool batch_is_large(const struct batch *b)
{
	return b->packed_bytes > LOG_ENTRY_MAX_BYTES;
}

uint32_t batch_cut(struct batch *b, int64_t now, Tm__EntryPiece **ret)
{
	enum { PIECE_BYTES = LOG_ENTRY_MAX_BYTES - ENTRY_OVERHEAD_BYTES };
	b->entry.when = now;
	struct span whole = encode_arena(&b->arena, &b->entry.base);
	size_t bytes = whole.bytes;
	uint32_t count = (uint32_t)((bytes + PIECE_BYTES - 1) / PIECE_BYTES);
	Tm__EntryPiece *pieces = arena_alloc(&b->arena, count * sizeof(*pieces));

	assert(count <= LOG_GROUP_MAX_ENTRIES);
	for (uint32_t i = 0; i < count; i++) {
		size_t from = (size_t)i * PIECE_BYTES;

		tm__entry_piece__init(&pieces[i]);
		pieces[i].index = i;
		pieces[i].count = count;
		pieces[i].bytes.data = (uint8_t *)(uintptr_t)whole.at + from;
		pieces[i].bytes.len = bytes - from < PIECE_BYTES ? bytes - from : PIECE_BYTES;
	}
	*ret = pieces;
	return count;
}
