#include "storage/cold/cold_cursor.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum {
	PLAN_REQUESTS_MAX = 32,
	PLAN_MAX_BYTES = 16 * 1024 * 1024,
	MERGE_GAP_BYTES = 256 * 1024, /* reading this much costs less than another request */
	TRY_MAX_BYTES = 1024 * 1024,  /* requested by a read that does not wait */
	CLAIMS_MAX = 4 * PLAN_REQUESTS_MAX,
	CLAIMS_MAX_BYTES = 48 * 1024 * 1024,
	FAILURES_MAX = OBJECT_STORES_MAX,
	ATTEMPTS_MAX = 3,
	DENIED_OBJECTS_MAX = 8,
};

/* CR2 */
struct failure {
	struct cold_object object; /* an empty name stands for the whole store */
	uint64_t until_ms;
};

struct cold_cursor {
	struct cold_cache *cache;
	char *account;
	const _Atomic bool *stop;

	GQueue claims; /* struct cold_extent, least recently used first */
	size_t claimed_bytes;
	GArray *failures; /* struct failure, oldest first */
	unsigned denials;
	GArray *plan; /* struct cold_fetch */
	uint64_t planned_bytes;

	/* The last chunk that was read, because readers take a chunk in several slices. */
	bool has_chunk;
	guid body;
	uint32_t chunk;
	struct buf plain;
};

struct cold_cursor *cold_cursor_new(struct cold_cache *cache, const char *account,
				    const _Atomic bool *stop)
{
	struct cold_cursor *c = mem_zalloc(1, sizeof(*c));

	assert(cache != NULL && account != NULL);
	c->cache = cache;
	c->account = g_strdup(account);
	c->stop = stop;
	c->failures = g_array_new(FALSE, FALSE, sizeof(struct failure));
	c->plan = g_array_new(FALSE, FALSE, sizeof(struct cold_fetch));
	return c;
}

/* ---- claims ---- */

static void release_claim(struct cold_cursor *c, struct cold_extent *e)
{
	g_queue_remove(&c->claims, e);
	c->claimed_bytes -= cold_extent_bytes(e);
	cold_cache_release(c->cache, e);
}

/* Takes over a new claim on the extent, which may be NULL, and returns the extent. */
static struct cold_extent *keep_claim(struct cold_cursor *c, struct cold_extent *e)
{
	if (e == NULL)
		return NULL;
	if (g_queue_find(&c->claims, e) != NULL)
		release_claim(c, e);
	while (c->claims.length > 0 && (c->claims.length >= CLAIMS_MAX ||
					c->claimed_bytes + cold_extent_bytes(e) > CLAIMS_MAX_BYTES))
		release_claim(c, g_queue_peek_head(&c->claims));
	g_queue_push_tail(&c->claims, e);
	c->claimed_bytes += cold_extent_bytes(e);
	return e;
}

void cold_cursor_free(struct cold_cursor **cursor)
{
	struct cold_cursor *c = *cursor;

	if (c == NULL)
		return;
	while (c->claims.length > 0)
		release_claim(c, g_queue_peek_head(&c->claims));
	g_array_free(c->failures, TRUE);
	g_array_free(c->plan, TRUE);
	buf_free(&c->plain);
	g_free(c->account);
	free(c);
	*cursor = NULL;
}

/* ---- failures ---- */

static bool has_failed(const struct cold_cursor *c, const struct cold_object *o)
{
	for (guint i = 0; i < c->failures->len; i++) {
		const struct failure *f = &g_array_index(c->failures, struct failure, i);
		bool applies = f->object.name[0] == '\0' ? f->object.store == o->store
							 : cold_object_equals(&f->object, o);

		if (applies && clock_boot_ms() < f->until_ms)
			return true;
	}
	return false;
}

static void record_failure(struct cold_cursor *c, const struct cold_object *o, int rc)
{
	struct failure f = { *o, clock_boot_ms() + cold_cache_timeout_ms(c->cache) };

	if (rc == ERR_CORRUPT) /* the object's other bodies may be intact */
		return;
	/* A policy or an encryption key may deny single objects, but wrong credentials deny all. */
	if (rc == ERR_DENIED ? ++c->denials > DENIED_OBJECTS_MAX
			     : rc != ERR_NOT_FOUND && rc != ERR_UNSUPPORTED)
		f.object.name[0] = '\0';
	if (c->failures->len == FAILURES_MAX)
		g_array_remove_index(c->failures, 0);
	g_array_append_val(c->failures, f);
}

/* ---- reading ---- */

/* Returns false if the store is not configured. */
static bool locate_chunk(const struct cold_cursor *c, const struct cold_location *l, uint32_t n,
			 struct cold_range *ret)
{
	assert(n < pack_chunk_count(l->body.size));
	ret->offset = l->offset;
	for (uint32_t i = 0; i < n; i++)
		ret->offset += l->chunks[i];
	ret->end = ret->offset + l->chunks[n];
	return cold_cache_locate(c->cache, l->store, l->partition, l->pack, &ret->object);
}

/* Returns the request for chunk `n`, which is at `chunk`, and for the chunks after it. */
static struct cold_fetch rest_of_body(const struct cold_location *l, uint32_t n,
				      const struct cold_range *chunk, bool may_wait)
{
	struct cold_fetch f = { *chunk, chunk->end, may_wait ? l->pack_bytes : 0, !may_wait };
	uint64_t limit = chunk->offset + (may_wait ? COLD_EXTENT_MAX_BYTES : TRY_MAX_BYTES);

	while (++n < pack_chunk_count(l->body.size) && f.range.end + l->chunks[n] <= limit)
		f.range.end += l->chunks[n];
	return f;
}

/* One attempt to fill c->plain. `f` begins with the chunk. */
static int load_chunk(struct cold_cursor *c, const struct cold_location *l, uint32_t n,
		      const struct cold_fetch *f, struct cold_wait *w)
{
	const struct cold_range chunk = { f->range.object, f->range.offset, f->needed_end };
	struct cold_extent *e = keep_claim(c, cold_cache_find(c->cache, &chunk));
	struct buf stored = { 0 };

	if (e == NULL && has_failed(c, &chunk.object))
		return ERR_UNAVAILABLE;
	if (e == NULL)
		e = keep_claim(c, cold_cache_fetch(c->cache, f));
	if (e == NULL)
		return ERR_WOULD_WAIT; /* only a prefetch is ever declined */
	if (has_failed(c, &chunk.object))
		w->account = NULL;
	int rc = cold_cache_await(c->cache, e, &chunk, w, &stored);

	buf_reset(&c->plain);
	if (rc == OK && pack_open_chunk(&l->body, n, buf_span(&stored), &c->plain) != OK) {
		cold_cache_discard(c->cache, e);
		g_strlcpy(w->why, "the object is damaged", sizeof(w->why));
		rc = ERR_CORRUPT;
	}
	buf_free(&stored);
	return rc == ERR_WOULD_WAIT && !f->is_prefetch ? ERR_UNAVAILABLE : rc;
}

static int read_from_pack(struct cold_cursor *c, const struct cold_location *l, uint32_t n,
			  bool may_wait, struct span *ret)
{
	struct cold_wait w = { may_wait ? c->account : NULL, c->stop, "" };
	struct cold_range chunk;

	if (c->has_chunk && c->chunk == n && guid_eq(c->body, l->body.guid)) {
		*ret = buf_span(&c->plain);
		return OK;
	}
	if (!locate_chunk(c, l, n, &chunk)) {
		if (!l->is_lost)
			cold_cache_report(c->cache, l->store, chunk.object.name,
					  "the store is not in cold.stores");
		return ERR_UNAVAILABLE;
	}
	struct cold_fetch f = rest_of_body(l, n, &chunk, may_wait);
	int rc = load_chunk(c, l, n, &f, &w);

	/* The extent may be evicted, older than a repair, or longer than a truncated object. */
	f = (struct cold_fetch){ chunk, chunk.end, 0, !may_wait };
	for (int i = 1; i < ATTEMPTS_MAX && (rc == ERR_MISSING || (rc == ERR_CORRUPT && i == 1));
	     i++)
		rc = load_chunk(c, l, n, &f, &w);
	c->has_chunk = rc == OK;
	c->body = l->body.guid;
	c->chunk = n;
	if (rc == OK)
		*ret = buf_span(&c->plain);
	if (l->is_lost ? rc == OK && n == l->lost_chunk : rc == ERR_NOT_FOUND || rc == ERR_CORRUPT)
		cold_cache_suspect(c->cache, l->partition, l->body.guid, n);
	if (rc == OK || rc == ERR_WOULD_WAIT || rc == ERR_UNAVAILABLE)
		return rc;
	if (c->stop != NULL && *c->stop)
		return ERR_CLOSED;
	record_failure(c, &chunk.object, rc);
	if (!l->is_lost && rc != ERR_CLOSED) /* A shutdown cancels the requests. */
		cold_cache_report(c->cache, l->store, chunk.object.name, w.why);
	return ERR_UNAVAILABLE;
}

int cold_cursor_read(struct cold_cursor *c, const struct cold_location *l, uint32_t n,
		     bool may_wait, struct span *ret)
{
	int rc = read_from_pack(c, l, n, may_wait, ret);

	return rc == ERR_UNAVAILABLE && l->is_lost ? ERR_MISSING : rc;
}

/* ---- prefetching ---- */

/* Returns false if the chunk is too far from the request, or would make it too large. */
static bool merge_chunk(struct cold_cursor *c, struct cold_range *into, const struct cold_range *r)
{
	uint64_t offset = MIN(into->offset, r->offset), end = MAX(into->end, r->end);

	if (r->offset > into->end + MERGE_GAP_BYTES || into->offset > r->end + MERGE_GAP_BYTES ||
	    end - offset > COLD_EXTENT_MAX_BYTES || !cold_object_equals(&into->object, &r->object))
		return false;
	c->planned_bytes += (end - offset) - (into->end - into->offset);
	into->offset = offset;
	into->end = end;
	return true;
}

static bool plan_chunk(struct cold_cursor *c, const struct cold_range *r, uint64_t pack_bytes)
{
	if (keep_claim(c, cold_cache_find(c->cache, r)) != NULL)
		return true;
	for (guint i = c->plan->len; i-- > 0;)
		if (merge_chunk(c, &g_array_index(c->plan, struct cold_fetch, i).range, r))
			return true;
	if (c->plan->len == PLAN_REQUESTS_MAX)
		return false;
	struct cold_fetch f = { .range = *r, .object_bytes = pack_bytes, .is_prefetch = true };

	g_array_append_val(c->plan, f);
	c->planned_bytes += r->end - r->offset;
	return true;
}

bool cold_cursor_plan(struct cold_cursor *c, const struct cold_location *l, uint32_t first,
		      uint32_t last)
{
	struct cold_range r;

	assert(first <= last && last < pack_chunk_count(l->body.size));
	if (c->planned_bytes >= PLAN_MAX_BYTES)
		return false;
	if (!locate_chunk(c, l, first, &r) || has_failed(c, &r.object))
		return true;
	for (uint32_t n = first; n <= last && c->planned_bytes < PLAN_MAX_BYTES; n++) {
		r.end = r.offset + l->chunks[n];
		if (!plan_chunk(c, &r, l->pack_bytes))
			return false;
		r.offset = r.end;
	}
	return true;
}

void cold_cursor_prefetch(struct cold_cursor *c)
{
	for (guint i = 0; i < c->plan->len; i++) {
		struct cold_fetch *f = &g_array_index(c->plan, struct cold_fetch, i);

		f->needed_end = f->range.end;
		if (c->plan->len > 2) /* scattered bodies are no sequence */
			f->object_bytes = 0;
		(void)keep_claim(c, cold_cache_fetch(c->cache, f));
	}
	g_array_set_size(c->plan, 0);
	c->planned_bytes = 0;
}
