/* pack_select.c: scans a partition's messages, by mailbox and UID, for bodies that must move (CP1).
 * Each snapshot serves a bounded number of messages, so a long scan holds no old files. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/mail/shape.h"
#include "storage/packer/pack_private.h"

enum {
	SNAPSHOT_MAX_MESSAGES = 20 * 1000,
	/* Some providers bill a minimum time for each object. The minimum age is one day. */
	REPACK_MIN_AGES = 60,
};

struct walk {
	struct pack_job *job;
	struct pack_batch *batch;             /* NULL: the walk only counts */
	struct message_cursor done;           /* the last message that needs no further visit */
	int64_t dated_before, arrived_before; /* unix seconds, inclusive */
	bool is_full;
	uint64_t due_bodies, due_bytes;

	/* Of the present snapshot. */
	struct store_snapshot *snapshot;
	struct message_cursor cursor;
	size_t visited;
	struct arena scratch;
	struct buf shape;
};

/* ---- packs whose bodies must move ---- */

static int note_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct pack_job *j = data;
	const struct cold_settings *s = &j->settings;
	const struct object_store *store = object_stores_find(j->o.objects, name->store);

	if (row->state != TM__PACK_STATE__PACK_LIVE || store == NULL)
		return OK;
	j->scan.drains = j->scan.drains || object_store_drains(store);
	/* If nothing is ever deleted, repacking would only make the store grow. */
	if (s->write[0] != '\0' && s->keep_rounds > 0 &&
	    2 * row->live_bytes + PACK_HEADER_BYTES < row->bytes &&
	    row->created <=
		    clock_real_seconds() - (int64_t)(REPACK_MIN_AGES * s->min_age_ms / 1000))
		g_hash_table_add(j->scan.sparse, g_memdup2(name->id.data, name->id.len));
	return OK;
}

static bool must_leave_pack(const struct pack_job *j, const Tm__PackName *pack)
{
	const struct object_store *store = object_stores_find(j->o.objects, pack->store);

	return store != NULL &&
	       (object_store_drains(store) || g_hash_table_contains(j->scan.sparse, pack->id.data));
}

/* ---- one message ---- */

/* Returns 1 if the body exceeds the header that would stay local by the minimum size. */
static int is_large_enough(struct walk *w, const struct message_info *m)
{
	const struct pack_job *j = w->job;
	const struct shape *shape;

	if (j->settings.min_bytes == 0 || m->size >= COLD_HEADER_MAX_BYTES + j->settings.min_bytes)
		return 1;
	buf_reset(&w->shape);
	int rc = store_shape(j->o.store, j->o.partition, m, &w->shape);

	if (rc == OK)
		rc = shape_decode_top(buf_span(&w->shape), &w->scratch, &shape);
	if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT || rc == ERR_MISSING)
		return 0; /* it was just deleted, or the scrubber must repair it first */
	return rc != OK ? rc : m->size >= shape->root->header_bytes + j->settings.min_bytes;
}

/* Returns 1 if the body has local chunks that belong into a pack. */
static int is_old_and_local(struct walk *w, const struct message_info *m)
{
	const struct pack_job *j = w->job;

	if (j->settings.write[0] == '\0' || m->size == 0 || m->size < j->settings.min_bytes ||
	    m->size > PACK_BODY_MAX_BYTES || m->internaldate > w->dated_before ||
	    m->savedate > w->arrived_before)
		return 0;
	int rc = store_has_local_chunk(w->snapshot, j->o.partition, m);

	return rc <= 0 ? rc : is_large_enough(w, m);
}

/* Returns 1 if the body must move, and then sets *ret to its location, if it has one. */
static int is_due(struct walk *w, const struct message_info *m, Tm__ColdRow **ret)
{
	const struct pack_job *j = w->job;
	int is_local = is_old_and_local(w, m);

	if (is_local < 0 ||
	    (is_local == 0 && !j->scan.drains && g_hash_table_size(j->scan.sparse) == 0))
		return is_local;
	int rc = store_cold(w->snapshot, j->o.partition, m->guid, &w->scratch, ret);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? is_local : rc;
	return is_local == 1 || must_leave_pack(j, (*ret)->pack);
}

/* A body whose pack row is unreadable counts as not lost, so it is tried. */
static enum body_loss loss_of(struct walk *w, guid body, const Tm__ColdRow *location)
{
	const struct pack_job *j = w->job;
	Tm__PackRow *pack = NULL;

	if (location == NULL ||
	    store_pack(w->snapshot, j->o.partition, location->pack, &w->scratch, &pack) < 0 ||
	    !pack_has_lost(pack, body))
		return BODY_NOT_LOST;
	const struct object_store *store = object_stores_find(j->o.objects, location->pack->store);
	bool drains = store != NULL && object_store_drains(store);

	return drains && !pack->loss->missing && location->n_chunk_bytes > 1 ? BODY_SALVAGEABLE
									     : BODY_LOST;
}

/* Returns false if the batch has no room for the body. */
static bool add_to_batch(struct pack_batch *b, const struct message_info *m, Tm__ColdRow *location,
			 enum body_loss loss)
{
	for (size_t i = 0; i < b->count; i++)
		if (guid_eq(b->items[i].message.guid, m->guid))
			return true;
	if (b->count == PACK_BATCH_MAX_BODIES ||
	    (b->count > 0 && b->bytes + m->size > PACK_BATCH_MAX_BYTES))
		return false;
	struct pack_item *item = &b->items[b->count++];

	item->message = *m;
	item->loss = loss;
	if (location != NULL) {
		location->header.len = 0;
		item->location = arena_copy_message(&b->arena, &location->base);
	}
	b->bytes += m->size;
	return true;
}

static int visit(void *data, const struct message_info *m)
{
	struct walk *w = data;
	struct pack_job *j = w->job;
	Tm__ColdRow *location = NULL;

	arena_reset(&w->scratch);
	int rc = is_due(w, m, &location);

	if (rc < 0)
		return rc;
	enum body_loss loss = rc == 1 ? loss_of(w, m->guid, location) : BODY_NOT_LOST;

	if (loss == BODY_LOST) /* it can move only if a COPY has made it local again */
		rc = store_is_chunk_local(w->snapshot, j->o.partition, m->guid,
					  (uint32_t)location->n_chunk_bytes - 1);
	if (rc < 0)
		return rc;
	if (rc == 1 && w->batch == NULL) {
		if (!j->scan.is_open)
			j->scan.cursor = w->done;
		j->scan.is_open = true;
		w->due_bodies++;
		w->due_bytes += m->size;
	} else if (rc == 1 && !add_to_batch(w->batch, m, location, loss)) {
		w->is_full = true;
		return 1;
	}
	w->done = w->cursor;
	return ++w->visited == SNAPSHOT_MAX_MESSAGES;
}

/* ---- the scan ---- */

/* Visits the messages after w->done, until the batch is full or the partition ends. */
static int walk_messages(struct walk *w)
{
	struct pack_job *j = w->job;
	int64_t now = clock_real_seconds();
	int rc = pack_flush(j);

	if (rc < 0)
		return rc;
	/* With `after: 0`, the date does not matter even if it is in the future. */
	w->dated_before = j->settings.after_ms == 0 ? INT64_MAX
						    : now - (int64_t)(j->settings.after_ms / 1000);
	w->arrived_before = now - (int64_t)(j->settings.min_age_ms / 1000);
	arena_init(&w->scratch);
	do {
		w->cursor = w->done;
		w->visited = 0;
		rc = pack_is_cancelled(j) ? ERR_NOT_LEADER
					  : store_snapshot_open(j->o.store, &w->snapshot);
		if (rc == OK)
			rc = store_partition_messages(w->snapshot, j->o.partition, &w->cursor,
						      visit, w);
		store_snapshot_close(&w->snapshot);
	} while (rc == OK && w->visited == SNAPSHOT_MAX_MESSAGES);
	arena_wipe(&w->scratch);
	buf_free(&w->shape);
	return rc < 0 ? pack_fail(j, rc, "cannot scan the messages (%s)", err_name(rc)) : OK;
}

int pack_scan_begin(struct pack_job *j)
{
	struct pack_scan *scan = &j->scan;
	struct walk w = { .job = j };
	Tm__PartitionRow partition;

	g_hash_table_remove_all(scan->sparse);
	g_ptr_array_set_size(scan->failed_stores, 0);
	*scan = (struct pack_scan){ .sparse = scan->sparse, .failed_stores = scan->failed_stores };
	int rc = pack_flush(j);

	if (rc == OK)
		rc = pack_walk_rows(j, &partition, note_pack, j);
	if (rc == OK)
		rc = walk_messages(&w);
	if (rc < 0)
		return rc;
	j->status.due_bodies = w.due_bodies;
	j->status.due_bytes = w.due_bytes;
	return OK;
}

int pack_scan_next(struct pack_job *j, struct pack_batch *b)
{
	struct walk w = { .job = j, .batch = b, .done = j->scan.cursor };
	int rc = walk_messages(&w);

	j->scan.cursor = w.done;
	b->is_last = rc == OK && !w.is_full;
	return rc;
}
