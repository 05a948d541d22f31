#include "storage/bodies/bulk_mover.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/chunk_record.h"
#include "storage/bodies/kv_bulk_private.h"
#include "storage/kv/keys.h"

#include <assert.h>
#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <unistd.h>

enum {
	BATCH_MOVES = 32,             /* other writes to bodies wait while so many are checked */
	WRITE_BEHIND_BYTES = 1 << 20, /* a sync of the whole file would hold up those of the log */
};

struct move {
	uint8_t key[CHUNK_RECORD_KEY_MAX_BYTES];
	size_t key_bytes;
	struct chunk_origin from;
	struct bulk_place to;
};

struct bulk_mover {
	struct kv_bulk *k;
	struct buf record;

	/* Of the current file. */
	uint32_t file; /* 0: there is none */
	int fd;        /* -1 after the sync */
	uint64_t bytes, written_behind;
	bool has_failed; /* its sync, which must not be repeated */
	GArray *moves;
	guint committed; /* the first so many moves */
};

static struct span key_of(const struct move *move)
{
	return span_of(move->key, move->key_bytes);
}

bool bulk_mover_takes(struct span key, size_t chunk_bytes)
{
	return chunk_bytes >= BULK_CHUNK_MIN_BYTES && chunk_bytes <= LOG_ENTRY_MAX_BYTES &&
	       key.bytes <= CHUNK_RECORD_KEY_MAX_BYTES;
}

/* ---- changing rows; the caller holds k->moving ---- */

/* BM2. Returns 1 if the chunk is still at its origin, and 0 if it is not. */
static int is_at_origin(struct kv_bulk *k, struct span key, const struct chunk_origin *from,
			uint64_t sum)
{
	if (from->kind == ORIGIN_NOWHERE || mistake_active("bodies-move-unchecked"))
		return 1;
	enum kv_family family = from->kind == ORIGIN_ROW ? KV_BODY : KV_PLACES;
	struct buf row = { 0 };
	uint8_t place[BULK_PLACE_BYTES];
	int rc = k->state->ops->get(k->state, NULL, family, key, &row);

	bulk_place_put(place, &from->place);
	if (rc == OK && from->kind == ORIGIN_ROW)
		rc = bulk_sum(buf_span(&row)) == sum;
	else if (rc == OK)
		rc = span_eq(buf_span(&row), span_of(place, sizeof(place)));
	buf_free(&row);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int put_move(struct kv_bulk *k, struct place_batch *batch, const struct move *move)
{
	int rc = is_at_origin(k, key_of(move), &move->from, move->to.sum);

	if (rc <= 0)
		return rc;
	place_batch_put(batch, key_of(move), &move->to);
	if (move->from.kind == ORIGIN_ROW) {
		kv_batch_delete(batch->rows, KV_BODY, key_of(move));
		bulk_convert_unmark(batch->rows, key_of(move));
	}
	if (move->from.kind == ORIGIN_NOWHERE && k->on_put != NULL)
		k->on_put(k->put_data, key_of(move));
	return OK;
}

static int write_moves(struct kv_bulk *k, const struct move *moves, size_t count)
{
	struct place_batch batch = { .rows = kv_batch_new(k->state) };
	bool takes_rows = false;
	int rc = OK;

	bulk_ledger_save(&k->ledger, k->state, k->bulk);
	pthread_rwlock_wrlock(&k->moving);
	for (size_t i = 0; rc == OK && i < count; i++) {
		rc = put_move(k, &batch, &moves[i]);
		takes_rows = takes_rows || moves[i].from.kind == ORIGIN_ROW;
	}
	place_batch_add_garbage(&batch);
	atomic_fetch_add(&k->row_moves, takes_rows);
	if (rc == OK)
		rc = kv_write(k->state, batch.rows, false);
	atomic_fetch_add(&k->row_moves, takes_rows);
	pthread_rwlock_unlock(&k->moving);
	bulk_sweep_note_places(k->sweep);
	place_batch_free(&batch);
	return noted(k, rc);
}

static struct move move_of(struct span key, const struct chunk_origin *from,
			   const struct bulk_place *to)
{
	struct move move = { .key_bytes = key.bytes, .from = *from, .to = *to };

	assert(key.bytes <= sizeof(move.key));
	memcpy(move.key, key.at, key.bytes);
	return move;
}

int bulk_move_to_place(struct kv *kv, struct span key, const struct bulk_place *from,
		       const struct bulk_place *to)
{
	const struct move move = move_of(key, &(struct chunk_origin){ ORIGIN_PLACE, *from }, to);

	return write_moves(bulk_of(kv), &move, 1);
}

int bulk_move_into_row(struct kv *kv, struct span key, const struct bulk_place *from,
		       struct span chunk)
{
	struct kv_bulk *k = bulk_of(kv);
	struct place_batch batch = { .rows = kv_batch_new(k->state) };

	kv_batch_put(batch.rows, KV_BODY, key, chunk);
	place_batch_delete(&batch, key);
	(void)bulk_convert_mark(batch.rows, key, chunk.bytes);
	pthread_rwlock_wrlock(&k->moving);
	place_batch_add_garbage(&batch);
	int rc = is_at_origin(k, key, &(struct chunk_origin){ ORIGIN_PLACE, *from }, 0);

	if (rc > 0)
		rc = kv_write(k->state, batch.rows, false);
	pthread_rwlock_unlock(&k->moving);
	atomic_store(&k->has_marks, true);
	place_batch_free(&batch);
	return noted(k, rc);
}

/* ---- the file ---- */

static void forget_file(struct bulk_mover *m)
{
	m->file = 0;
	m->bytes = m->written_behind = 0;
	m->has_failed = false;
	m->committed = 0;
	g_array_set_size(m->moves, 0);
}

void bulk_mover_discard(struct bulk_mover *m)
{
	if (m->file == 0)
		return;
	if (m->fd >= 0) {
		assert(m->committed == 0); /* BU2 */
		close(m->fd);
		m->fd = -1;
		bulk_discard_compressed(m->k->bulk, m->file);
	} else { /* a write that has failed may still have taken effect */
		bulk_end_compressed(m->k->bulk, m->file);
		bulk_sweep_request(m->k->sweep);
	}
	forget_file(m);
}

static int sync_file(struct bulk_mover *m)
{
	int rc = m->has_failed ? ERR_IO : OK;

	if (rc == OK && ftruncate(m->fd, (off_t)m->bytes) < 0) /* a write may have been partial */
		rc = file_error();
	if (rc == OK && !mistake_active("bodies-not-synced"))
		rc = file_sync(m->fd);
	m->has_failed = rc < 0;
	return rc;
}

static int close_file(struct bulk_mover *m)
{
	int rc = bulk_fill_compressed(m->k->bulk, m->file, m->bytes);

	m->has_failed = rc < 0;
	if (rc < 0)
		return rc;
	(void)posix_fadvise(m->fd, 0, 0, POSIX_FADV_DONTNEED);
	close(m->fd);
	m->fd = -1;
	CRASH_POINT("compress.synced");
	return OK;
}

int bulk_mover_commit(struct bulk_mover *m)
{
	if (m->moves->len == 0) {
		bulk_mover_discard(m);
		return OK;
	}
	int rc = m->fd >= 0 ? sync_file(m) : OK; /* BU1 */

	pthread_mutex_lock(&m->k->committing); /* BM3 */
	if (rc == OK && m->fd >= 0)
		rc = close_file(m);
	while (rc == OK && m->committed < m->moves->len) {
		guint count = MIN(m->moves->len - m->committed, BATCH_MOVES);

		assert(m->fd < 0 && !m->has_failed);           /* BU1 */
		assert(!bulk_is_settled(m->k->bulk, m->file)); /* BU2 */
		rc = write_moves(m->k, &g_array_index(m->moves, struct move, m->committed), count);
		m->committed += rc == OK ? count : 0;
	}
	if (rc == OK)
		bulk_end_compressed(m->k->bulk, m->file);
	pthread_mutex_unlock(&m->k->committing);
	if (rc < 0)
		return rc;
	CRASH_POINT("compress.placed");
	forget_file(m);
	return OK;
}

/* BM1 */
static bool file_takes(const struct bulk_mover *m, struct span key)
{
	assert(key.bytes >= KEY_GENERATION_BYTES);
	return m->moves->len == 0 || (m->fd >= 0 && m->bytes < bulk_file_bytes(m->k->bulk) &&
				      memcmp(g_array_index(m->moves, struct move, 0).key, key.at,
					     KEY_GENERATION_BYTES) == 0);
}

static int append(struct bulk_mover *m, struct span key, struct span record,
		  const struct chunk_origin *from)
{
	struct chunk_header header;
	bool is_record = chunk_record_header(record, &header);
	int rc = file_takes(m, key) ? OK : bulk_mover_commit(m);

	assert(is_record && span_eq(header.key, key));
	if (rc == OK && m->file == 0)
		rc = bulk_create_compressed(m->k->bulk, &m->file, &m->fd);
	if (rc == OK)
		rc = FAULT_POINT("compress.write");
	if (rc == OK)
		rc = file_write(m->fd, m->bytes, record.at, record.bytes);
	if (rc < 0)
		return rc;
	assert(m->committed == 0); /* BM3: a file with places does not grow */
	const struct bulk_place to = { .file = m->file,
				       .bytes = header.chunk_bytes,
				       .at = m->bytes,
				       .sum = header.chunk_sum,
				       .record_bytes = header.record_bytes };
	struct move move = move_of(key, from, &to);

	g_array_append_val(m->moves, move);
	m->bytes += record.bytes;
	if (m->bytes >= m->written_behind + WRITE_BEHIND_BYTES) {
		uint64_t end = m->bytes - m->bytes % WRITE_BEHIND_BYTES;

		(void)sync_file_range(m->fd, (off_t)m->written_behind,
				      (off_t)(end - m->written_behind), SYNC_FILE_RANGE_WRITE);
		m->written_behind = end;
	}
	CRASH_POINT("compress.written");
	return OK;
}

int bulk_mover_add(struct bulk_mover *m, struct span key, struct span chunk,
		   const struct chunk_origin *from)
{
	uint64_t sum = from->kind == ORIGIN_PLACE ? from->place.sum : bulk_sum(chunk);

	chunk_record_encode(key, chunk, sum, &m->record);
	if (!chunk_record_yields(buf_span(&m->record), chunk)) { /* BM4 */
		log_error("a message was compressed incorrectly, and keeps its original",
			  LOG_STR("hint", "test this machine's memory"));
		return ERR_IO;
	}
	return append(m, key, buf_span(&m->record), from);
}

int bulk_mover_add_record(struct bulk_mover *m, struct span key, struct span record,
			  const struct bulk_place *from)
{
	return append(m, key, record, &(struct chunk_origin){ ORIGIN_PLACE, *from });
}

struct bulk_mover *bulk_mover_new(struct kv *kv)
{
	struct bulk_mover *m = mem_alloc(sizeof(*m));

	assert(kv_has_bulk(kv));
	*m = (struct bulk_mover){ .k = bulk_of(kv),
				  .fd = -1,
				  .moves = g_array_new(FALSE, FALSE, sizeof(struct move)) };
	return m;
}

void bulk_mover_free(struct bulk_mover **m)
{
	if (*m == NULL)
		return;
	bulk_mover_discard(*m);
	g_array_unref((*m)->moves);
	buf_free(&(*m)->record);
	free(*m);
	*m = NULL;
}
