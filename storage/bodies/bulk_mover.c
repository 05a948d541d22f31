#include "storage/bodies/bulk_mover.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/body_owners.h"
#include "storage/bodies/bulk_groups.h"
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
	unsigned group; /* of the new file */
};

/* The current file of a group. */
struct mover_file {
	struct kv_bulk *k;
	unsigned group;
	uint32_t file; /* 0: there is none */
	int fd;        /* -1 after the sync */
	uint64_t bytes, written_behind;
	bool has_failed; /* its sync, which must not be repeated */
	GArray *moves;
	guint committed; /* the first so many moves */
	bool has_label;  /* a write of it was attempted */
};

struct bulk_mover {
	struct kv_bulk *k;
	struct buf record;
	struct body_owners owners;
	uint8_t generation[KEY_GENERATION_BYTES]; /* of all current files */
	struct mover_file files[GROUPS];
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

/* BG1: the body may have got another owner since it was copied. If the chunk is deleted or
 * replaced, nothing records that any more. */
static int put_move(struct kv_bulk *k, struct place_batch *batch, const struct move *move)
{
	int rc = is_at_origin(k, key_of(move), &move->from, move->to.sum);

	if (move->group != GROUP_EVERYONE &&
	    (rc == 0 || bulk_groups_is_shared(k->state, key_of(move))) &&
	    !mistake_active("bodies-shared-unchecked"))
		bulk_groups_put_label(batch->rows, key_of(move), move->to.file, GROUP_EVERYONE);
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

/* If it `labels`, the file first gets the group of the moves. */
static int write_moves(struct kv_bulk *k, const struct move *moves, size_t count, bool labels)
{
	struct place_batch batch = { .rows = kv_batch_new(k->state) };
	bool takes_rows = false;
	int rc = OK;

	if (labels)
		bulk_groups_put_label(batch.rows, key_of(moves), moves->to.file, moves->group);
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

	/* The body may have got another owner since the file was written. */
	return write_moves(bulk_of(kv), &move, 1, bulk_is_compressed(to->file));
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

/* ---- the file of one group ---- */

static void forget_file(struct mover_file *f)
{
	f->file = 0;
	f->bytes = f->written_behind = 0;
	f->has_failed = f->has_label = false;
	f->committed = 0;
	g_array_set_size(f->moves, 0);
}

static void discard_file(struct mover_file *f)
{
	if (f->file == 0)
		return;
	if (f->fd >= 0) {
		assert(f->committed == 0); /* BU2 */
		close(f->fd);
		f->fd = -1;
		bulk_discard_compressed(f->k->bulk, f->file);
	} else { /* a write that has failed may still have taken effect */
		bulk_end_compressed(f->k->bulk, f->file);
		bulk_sweep_request(f->k->sweep);
	}
	forget_file(f);
}

static int sync_file(struct mover_file *f)
{
	int rc = f->has_failed ? ERR_IO : OK;

	if (rc == OK && ftruncate(f->fd, (off_t)f->bytes) < 0) /* a write may have been partial */
		rc = file_error();
	if (rc == OK && !mistake_active("bodies-not-synced"))
		rc = file_sync(f->fd);
	f->has_failed = rc < 0;
	return rc;
}

static int close_file(struct mover_file *f)
{
	int rc = bulk_fill_compressed(f->k->bulk, f->file, f->bytes);

	f->has_failed = rc < 0;
	if (rc < 0)
		return rc;
	(void)posix_fadvise(f->fd, 0, 0, POSIX_FADV_DONTNEED);
	close(f->fd);
	f->fd = -1;
	CRASH_POINT("compress.synced");
	return OK;
}

static int commit_file(struct mover_file *f)
{
	if (f->moves->len == 0) {
		discard_file(f);
		return OK;
	}
	int rc = f->fd >= 0 ? sync_file(f) : OK; /* BU1 */

	pthread_mutex_lock(&f->k->committing); /* BM3 */
	if (rc == OK && f->fd >= 0)
		rc = close_file(f);
	while (rc == OK && f->committed < f->moves->len) {
		guint count = MIN(f->moves->len - f->committed, BATCH_MOVES);

		assert(f->fd < 0 && !f->has_failed);           /* BU1 */
		assert(!bulk_is_settled(f->k->bulk, f->file)); /* BU2 */
		rc = write_moves(f->k, &g_array_index(f->moves, struct move, f->committed), count,
				 f->group != GROUP_EVERYONE && !f->has_label); /* BG2 */
		f->has_label = true;
		f->committed += rc == OK ? count : 0;
	}
	if (rc == OK)
		bulk_end_compressed(f->k->bulk, f->file);
	pthread_mutex_unlock(&f->k->committing);
	if (rc < 0)
		return rc;
	CRASH_POINT("compress.placed");
	forget_file(f);
	return OK;
}

static bool has_room(const struct mover_file *f)
{
	return f->moves->len == 0 || (f->fd >= 0 && f->bytes < bulk_file_bytes(f->k->bulk));
}

static int append_to_file(struct mover_file *f, struct span key, struct span record,
			  const struct chunk_origin *from)
{
	struct chunk_header header;
	bool is_record = chunk_record_header(record, &header);
	int rc = has_room(f) ? OK : commit_file(f);

	assert(is_record && span_eq(header.key, key));
	if (rc == OK && f->file == 0)
		rc = bulk_create_compressed(f->k->bulk, &f->file, &f->fd);
	if (rc == OK)
		rc = FAULT_POINT("compress.write");
	if (rc == OK)
		rc = file_write(f->fd, f->bytes, record.at, record.bytes);
	if (rc < 0)
		return rc;
	assert(f->committed == 0); /* BM3: a file with places does not grow */
	const struct bulk_place to = { .file = f->file,
				       .bytes = header.chunk_bytes,
				       .at = f->bytes,
				       .sum = header.chunk_sum,
				       .record_bytes = header.record_bytes };
	struct move move = move_of(key, from, &to);

	move.group = f->group;
	g_array_append_val(f->moves, move);
	f->bytes += record.bytes;
	if (f->bytes >= f->written_behind + WRITE_BEHIND_BYTES) {
		uint64_t end = f->bytes - f->bytes % WRITE_BEHIND_BYTES;

		(void)sync_file_range(f->fd, (off_t)f->written_behind,
				      (off_t)(end - f->written_behind), SYNC_FILE_RANGE_WRITE);
		f->written_behind = end;
	}
	CRASH_POINT("compress.written");
	return OK;
}

/* ---- all groups ---- */

void bulk_mover_discard(struct bulk_mover *m)
{
	for (unsigned i = 0; i < GROUPS; i++)
		discard_file(&m->files[i]);
	body_owners_reset(&m->owners);
}

int bulk_mover_commit(struct bulk_mover *m)
{
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < GROUPS; i++)
		rc = commit_file(&m->files[i]);
	body_owners_reset(&m->owners);
	return rc;
}

/* A write that began before groups were allowed records no sharing, so it has to end first. */
static unsigned group_of(struct bulk_mover *m, struct span key)
{
	if (!bulk_has_groups(m->k->bulk))
		return GROUP_EVERYONE;
	pthread_rwlock_rdlock(&m->k->moving);
	pthread_rwlock_unlock(&m->k->moving);
	return body_owners_group(&m->owners, key);
}

static int append(struct bulk_mover *m, struct span key, struct span record,
		  const struct chunk_origin *from)
{
	assert(key.bytes >= KEY_GENERATION_BYTES);
	if (memcmp(m->generation, key.at, KEY_GENERATION_BYTES) != 0) { /* BM1 */
		int rc = bulk_mover_commit(m);

		if (rc < 0)
			return rc;
		memcpy(m->generation, key.at, KEY_GENERATION_BYTES);
	}
	return append_to_file(&m->files[group_of(m, key)], key, record, from);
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
	*m = (struct bulk_mover){ .k = bulk_of(kv), .owners = { .state = bulk_of(kv)->state } };
	for (unsigned i = 0; i < GROUPS; i++)
		m->files[i] = (struct mover_file){
			.k = m->k,
			.group = i,
			.fd = -1,
			.moves = g_array_new(FALSE, FALSE, sizeof(struct move)),
		};
	return m;
}

void bulk_mover_free(struct bulk_mover **m)
{
	if (*m == NULL)
		return;
	bulk_mover_discard(*m);
	for (unsigned i = 0; i < GROUPS; i++)
		g_array_unref((*m)->files[i].moves);
	buf_free(&(*m)->record);
	free(*m);
	*m = NULL;
}
