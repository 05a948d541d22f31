/* store_body.c: reads the chunks that are not local. */
#include "storage/state/store_body.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/workpool.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/cold/cold_cursor.h"
#include "storage/state/store_cold.h"
#include "storage/state/store_private.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum { MOVES_FOLLOWED_MAX = 3 };

/* ---- views ---- */

void store_set_cold_cache(struct store *s, struct cold_cache *cache)
{
	s->cold = cache;
}

void store_share_cold_cache(struct store *s, const struct store *from)
{
	s->cold = from->cold;
}

bool store_has_object_stores(const struct store *s)
{
	return cold_cache_has_stores(s->cold);
}

struct store *store_view_open(struct store *s, const char *account, const _Atomic bool *stop)
{
	struct store *view = mem_alloc(sizeof(*view));

	assert(s->cursor == NULL && s->tier == KV_ALL);
	*view = *s;
	if (s->cold != NULL)
		view->cursor = cold_cursor_new(s->cold, account, stop);
	return view;
}

void store_view_close(struct store **view)
{
	if (*view == NULL)
		return;
	cold_cursor_free(&(*view)->cursor);
	free(*view);
	*view = NULL;
}

bool store_is_view(const struct store *s)
{
	return s->cursor != NULL;
}

/* ---- locations ---- */

/* The result refers to `row`. Without the pack's size there is merely no read-ahead. */
static struct cold_location location_of(struct store *s, partition_id p, guid g,
					const Tm__ColdRow *row, struct arena *a)
{
	struct cold_location l = { .body = { .guid = g, .size = row->size },
				   .store = row->pack->store,
				   .partition = p,
				   .offset = row->offset,
				   .chunks = row->chunk_bytes };
	Tm__PackRow *pack = NULL;

	memcpy(l.body.key, row->key.data, sizeof(l.body.key));
	memcpy(l.pack.b, row->pack->id.data, sizeof(l.pack.b));
	if (store_pack_newest(s, p, row->pack, a, &pack) < 0)
		return l;
	const Tm__LostBody *lost = pack_lost_body(pack, g);

	l.pack_bytes = pack->bytes;
	l.is_lost = pack_has_lost(pack, g);
	l.lost_chunk = lost == NULL ? 0 : lost->chunk;
	return l;
}

/* Appends the slice of the chunk, cut at the chunk's end. */
static void put_slice(const struct chunk_slice *c, struct span chunk, struct buf *out)
{
	if (c->offset < chunk.bytes)
		buf_put(out, chunk.at + c->offset, MIN(c->length, chunk.bytes - c->offset));
}

/* Sets *ret to the body's location, or else to NULL and appends the slice of the local chunk. A
 * drain may have moved the body back since the caller missed the chunk, and it may be packed again,
 * so only a snapshot can prove that neither exists. */
static int look_up(struct store *s, const struct chunk_slice *c, struct arena *a, Tm__ColdRow **ret,
		   struct buf *out)
{
	struct store_snapshot *snapshot = NULL;
	struct key k;
	int rc = store_snapshot_open(s, &snapshot);

	*ret = NULL;
	if (rc != OK)
		return rc;
	rc = store_cold(snapshot, c->partition, c->body, a, ret);
	if (rc == ERR_NOT_FOUND) {
		rc = store_lookup(snapshot, TABLE_BODY,
				  key_body(&k, store_pgen(s, c->partition), c->body, false, c->n));
		if (rc == OK)
			put_slice(c, buf_span(&snapshot->value), out);
	}
	store_snapshot_close(&snapshot);
	return rc;
}

static int read_packed(struct store *s, const struct chunk_slice *c, const Tm__ColdRow *row,
		       struct arena *a, struct buf *out)
{
	struct span chunk = span_of(row->header.data, row->header.len);

	if (c->n >= row->n_chunk_bytes)
		return ERR_NOT_FOUND;
	if (c->n == 0 && c->offset + c->length <= chunk.bytes) {
		put_slice(c, chunk, out);
		return OK;
	}
	if (s->cold == NULL)
		return ERR_UNAVAILABLE;
	struct cold_cursor *own = s->cursor == NULL ? cold_cursor_new(s->cold, "", NULL) : NULL;
	const struct cold_location l = location_of(s, c->partition, c->body, row, a);
	int rc = cold_cursor_read(own != NULL ? own : s->cursor, &l, c->n, c->may_wait, &chunk);

	if (rc == OK)
		put_slice(c, chunk, out);
	cold_cursor_free(&own);
	return rc;
}

int store_read_cold(struct store *s, const struct chunk_slice *c, struct buf *out)
{
	Tm__ColdRow *row = NULL;
	struct arena a;

	if (s->tier == KV_MEMORY)
		return ERR_WOULD_WAIT;
	arena_init(&a);
	int rc = look_up(s, c, &a, &row, out);

	/* A body may move while its old pack is being read, and then that pack may be deleted. */
	for (unsigned moves = 0; rc == OK && row != NULL; moves++) {
		const Tm__PackName *tried = row->pack;

		rc = read_packed(s, c, row, &a, out);
		if ((rc != ERR_UNAVAILABLE && rc != ERR_MISSING) || moves == MOVES_FOLLOWED_MAX)
			break;
		int failure = rc;

		rc = look_up(s, c, &a, &row, out);
		if (rc == OK && row != NULL && pack_name_eq(row->pack, tried))
			rc = failure;
	}
	arena_free(&a);
	return rc;
}

bool store_chunk_sum(struct store *s, partition_id p, guid g, bool shape, uint32_t n, uint64_t *ret)
{
	struct bulk_place place;
	struct key k;

	if (!kv_has_bulk(s->state) ||
	    kv_bulk_place(s->state, NULL, key_body(&k, store_pgen(s, p), g, shape, n), &place) !=
		    OK ||
	    bulk_place_is_lost(&place))
		return false;
	*ret = place.sum;
	return true;
}

int store_body_is_cold(struct store *s, partition_id p, guid g)
{
	Tm__ColdRow *row = NULL;
	struct arena a;

	arena_init(&a);
	int rc = store_cold_newest(s, p, g, &a, &row);

	arena_free(&a);
	return rc == ERR_NOT_FOUND ? 0 : rc == OK ? 1 : rc;
}

int store_await_packing(struct store *s, partition_id p, guid g)
{
	uint64_t until_ms = clock_boot_ms() + TEST_BOUND("TIDEMARK_AWAIT_PACKING_MILLISECONDS", 0);

	if (s->tier == KV_MEMORY)
		return ERR_WOULD_WAIT;
	/* The indexer's store has no young rows, and does not serve a test's commands. */
	if (!store_is_view(s) || s->young == NULL)
		return OK;
	workpool_wait_begin();
	while (!s->has_awaited_in_vain && store_body_is_cold(s, p, g) == 0) {
		g_usleep(5 * G_TIME_SPAN_MILLISECOND);
		s->has_awaited_in_vain = clock_boot_ms() >= until_ms;
	}
	workpool_wait_end();
	return OK;
}

int store_preview(struct store *s, partition_id p, guid g, struct buf *out)
{
	Tm__ColdRow *row = NULL;
	struct arena a;

	arena_init(&a);
	int rc = store_cold_newest(s, p, g, &a, &row);

	if (rc == OK)
		buf_put(out, row->preview.data, row->preview.len);
	arena_free(&a);
	return rc;
}

/* ---- lost bodies ---- */

void store_set_suspects(struct store *s, bool (*fn)(void *data, guid body))
{
	s->suspects = fn;
}

bool store_body_is_suspect(const struct store *s, guid g)
{
	return s->suspects != NULL && s->suspects(s->fallback_data, g);
}

int store_fetch_copy(const struct store *s, struct span key, struct buf *ret)
{
	return s->fallback == NULL ? ERR_UNSUPPORTED : s->fallback(s->fallback_data, key, ret);
}

/* ---- prefetching; an error is left to the read that follows ---- */

bool store_plan_read(struct store *view, partition_id p, guid g, uint64_t offset, uint64_t length)
{
	Tm__ColdRow *row = NULL;
	bool fits = true;
	struct arena a;

	assert(store_is_view(view));
	arena_init(&a);
	if (length > 0 && store_cold_newest(view, p, g, &a, &row) == OK && offset < row->size) {
		uint64_t end = offset + MIN(length, row->size - offset);

		if (end > row->header.len) {
			const struct cold_location l = location_of(view, p, g, row, &a);

			fits = cold_cursor_plan(view->cursor, &l,
						(uint32_t)(offset / MESSAGE_CHUNK_BYTES),
						(uint32_t)((end - 1) / MESSAGE_CHUNK_BYTES));
		}
	}
	arena_free(&a);
	return fits;
}

void store_prefetch(struct store *view)
{
	assert(store_is_view(view));
	cold_cursor_prefetch(view->cursor);
}
