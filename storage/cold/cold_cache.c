#include "storage/cold/cold_cache.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/log_limit.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/base/thread.h"
#include "storage/base/workpool.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

enum {
	FETCH_QUEUE_MAX = 1024,
	READ_AHEAD_MIN_BYTES = 512 * 1024,
	READ_AHEAD_GAP_BYTES = 32 * 1024, /* between two ranges that count as sequential */
	READ_AHEAD_CACHE_PARTS = 8,       /* a read-ahead takes at most this part of the cache */
	/* A silent store ends the request first, so that it counts as down for the next read. */
	WAIT_GRACE_MILLISECONDS = 500,
};
static_assert((int)COLD_WAITING_MAX <= (int)WORKPOOL_SUBSTITUTES_MAX, "each has a substitute");

static const struct fair_limits wait_limits = {
	.lanes[FAIR_USERS] = { .capacity = COLD_WAITING_MAX,
			       .client_max = COLD_WAITING_PER_ACCOUNT },
};

enum extent_state { EXTENT_LOADING, EXTENT_READY, EXTENT_GONE };

/* The extents of one object that are loading or ready. */
struct cached_object {
	struct cold_object object; /* first */
	GQueue extents;
};

struct cold_extent {
	struct job job; /* first */

	/* Fixed at creation. */
	struct cold_cache *cache;
	struct cold_range range;
	bool is_prefetch;

	/* Under the cache's lock. */
	enum extent_state state;
	unsigned claims;
	unsigned readers; /* threads in cold_cache_await(), which prevent eviction by CC2 */
	char *bytes;      /* of a ready extent */
	int error;        /* of one that is gone */
	char *why;
	GList in_object, in_order;
	pthread_cond_t loaded;
};

struct cold_cache {
	/* Fixed at open. */
	struct object_stores *objects;
	char *cluster;
	struct workpool *threads; /* NULL: fetches run on the caller's thread */
	struct histogram *read_seconds;
	struct gauge *waiting_gauge;
	struct counter *failures;

	_Atomic bool closing;

	/* Under the lock. */
	pthread_mutex_t lock;
	GHashTable *cached;        /* a set of struct cached_object */
	GQueue unclaimed, claimed; /* the ready extents, least recently used first */
	uint64_t bytes, limit_bytes;
	unsigned prefetches, waiting;
	struct fair_pool *waits;
	struct log_limit log_limit;
	cold_suspect_fn *observer;
	void *observer_data;
};

/* ---- extents; all functions of this section need the lock ---- */

size_t cold_extent_bytes(const struct cold_extent *e)
{
	return (size_t)(e->range.end - e->range.offset);
}

static uint64_t memory_of(const struct cold_extent *e)
{
	return cold_extent_bytes(e) + sizeof(*e) + sizeof(struct cached_object);
}

static GQueue *order_of(struct cold_cache *c, const struct cold_extent *e)
{
	return e->claims > 0 ? &c->claimed : &c->unclaimed;
}

static void extent_free(struct cold_extent *e)
{
	assert(e->state == EXTENT_GONE && e->claims == 0);
	pthread_cond_destroy(&e->loaded);
	g_free(e->why);
	free(e);
}

/* Removes the extent from the cache, and frees it unless it is claimed. */
static void evict(struct cold_cache *c, struct cold_extent *e, int error)
{
	struct cached_object *o = g_hash_table_lookup(c->cached, &e->range.object);

	assert(e->state != EXTENT_GONE && o != NULL);
	if (e->state == EXTENT_READY)
		g_queue_unlink(order_of(c, e), &e->in_order);
	g_queue_unlink(&o->extents, &e->in_object);
	if (g_queue_is_empty(&o->extents))
		g_hash_table_remove(c->cached, o);
	c->bytes -= memory_of(e);
	g_clear_pointer(&e->bytes, free);
	e->state = EXTENT_GONE;
	e->error = error;
	if (e->claims == 0)
		extent_free(e);
}

/* CC1 */
static void trim(struct cold_cache *c)
{
	while (c->bytes > c->limit_bytes && !g_queue_is_empty(&c->unclaimed))
		evict(c, g_queue_peek_head(&c->unclaimed), ERR_MISSING);
}

/* CC2. Returns false if there is no room for `bytes` more. */
static bool make_room(struct cold_cache *c, uint64_t bytes)
{
	uint64_t limit = c->limit_bytes + COLD_WORKING_BYTES;

	trim(c);
	for (GList *l = c->claimed.head; l != NULL && c->bytes + bytes > limit;) {
		struct cold_extent *e = l->data;

		l = l->next;
		if (e->readers == 0)
			evict(c, e, ERR_MISSING);
	}
	return c->bytes + bytes <= limit;
}

/* Also makes the extent the most recently used one. */
static void set_claims(struct cold_cache *c, struct cold_extent *e, unsigned claims)
{
	if (e->state == EXTENT_READY)
		g_queue_unlink(order_of(c, e), &e->in_order);
	e->claims = claims;
	if (e->state == EXTENT_READY)
		g_queue_push_tail_link(order_of(c, e), &e->in_order);
}

static GList *extents_of(const struct cold_cache *c, const struct cold_object *object)
{
	const struct cached_object *o = g_hash_table_lookup(c->cached, object);

	return o == NULL ? NULL : o->extents.head;
}

/* Extends the range in the direction in which it continues an extent. */
static void add_read_ahead(const struct cold_cache *c, uint64_t object_bytes, struct cold_range *r)
{
	uint64_t most = MIN(c->limit_bytes / READ_AHEAD_CACHE_PARTS, COLD_EXTENT_MAX_BYTES);

	for (GList *l = extents_of(c, &r->object); l != NULL; l = l->next) {
		const struct cold_extent *e = l->data;
		uint64_t bytes = MIN(MAX(2 * cold_extent_bytes(e), READ_AHEAD_MIN_BYTES), most);

		if (r->offset >= e->range.offset &&
		    r->offset <= e->range.end + READ_AHEAD_GAP_BYTES) {
			r->end = MAX(r->end, MIN(r->offset + bytes, object_bytes));
			return;
		}
		if (r->end <= e->range.end && r->end + READ_AHEAD_GAP_BYTES >= e->range.offset) {
			r->offset = MIN(r->offset, r->end - MIN(bytes, r->end));
			return;
		}
	}
}

/* ---- fetching ---- */

static void finish_fetch(struct cold_extent *e, int rc, char *bytes, const char *why)
{
	struct cold_cache *c = e->cache;

	pthread_mutex_lock(&c->lock);
	c->prefetches -= e->is_prefetch;
	e->bytes = bytes;
	pthread_cond_broadcast(&e->loaded);
	if (rc == OK) {
		e->state = EXTENT_READY;
		g_queue_push_tail_link(order_of(c, e), &e->in_order);
		trim(c);
	} else {
		e->why = g_strdup(why);
		evict(c, e, rc);
	}
	pthread_mutex_unlock(&c->lock);
}

/* Evicts a queued extent that lost its last claim, and returns whether it did. */
static bool drop_if_unwanted(struct cold_extent *e)
{
	struct cold_cache *c = e->cache;

	pthread_mutex_lock(&c->lock);
	bool is_unwanted = e->claims == 0;

	if (is_unwanted) {
		c->prefetches -= e->is_prefetch;
		evict(c, e, ERR_CLOSED);
	}
	pthread_mutex_unlock(&c->lock);
	return is_unwanted;
}

static void run_fetch(struct job *job, unsigned worker)
{
	struct cold_extent *e = (struct cold_extent *)job;
	const struct cold_object *o = &e->range.object;
	struct object_call call = { .cancel = &e->cache->closing };

	(void)worker;
	if (drop_if_unwanted(e))
		return;
	char *bytes = mem_alloc(cold_extent_bytes(e));

	workpool_wait_begin();
	int rc = object_get(o->store, o->name, e->range.offset, cold_extent_bytes(e), bytes, &call);

	workpool_wait_end();
	finish_fetch(e, rc, bytes, call.why);
}

static void drop_fetch(struct job *job)
{
	finish_fetch((struct cold_extent *)job, ERR_CLOSED, NULL, "the node is stopping");
}

/* Needs the lock. */
static struct cold_extent *extent_new(struct cold_cache *c, const struct cold_range *r,
				      bool is_prefetch)
{
	struct cold_extent *e = mem_alloc(sizeof(*e));
	pthread_condattr_t attr;

	*e = (struct cold_extent){ .job = { .run = run_fetch, .drop = drop_fetch },
				   .cache = c,
				   .range = *r,
				   .is_prefetch = is_prefetch,
				   .claims = 1,
				   .in_object.data = e,
				   .in_order.data = e };
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&e->loaded, &attr);
	pthread_condattr_destroy(&attr);
	c->bytes += memory_of(e);
	c->prefetches += is_prefetch;
	trim(c);
	struct cached_object *o = g_hash_table_lookup(c->cached, &r->object);

	if (o == NULL) {
		o = g_new0(struct cached_object, 1);
		o->object = r->object;
		g_hash_table_add(c->cached, o);
	}
	g_queue_push_head_link(&o->extents, &e->in_object);
	return e;
}

struct cold_extent *cold_cache_fetch(struct cold_cache *c, const struct cold_fetch *f)
{
	uint64_t limit_bytes = object_stores_settings(c->objects).cache_bytes;
	struct cold_range r = f->range;
	struct cold_extent *e = NULL;

	assert(r.offset < f->needed_end && f->needed_end <= r.end);
	pthread_mutex_lock(&c->lock);
	c->limit_bytes = limit_bytes;
	if (f->object_bytes > 0)
		add_read_ahead(c, f->object_bytes, &r);
	if (!f->is_prefetch || c->prefetches < COLD_PREFETCHES_MAX) {
		bool fits = make_room(c, r.end - r.offset);

		if (!fits)
			r = (struct cold_range){ r.object, f->range.offset, f->needed_end };
		if (fits || !f->is_prefetch)
			e = extent_new(c, &r, f->is_prefetch);
	}
	pthread_mutex_unlock(&c->lock);
	if (e != NULL && c->threads == NULL)
		run_fetch(&e->job, 0);
	else if (e != NULL && workpool_offer(c->threads, &e->job) != OK)
		finish_fetch(e, ERR_BUSY, NULL, "too many requests are queued");
	return e; /* NOLINT(clang-analyzer-unix.Malloc): the caller's claim prevents freeing it */
}

struct cold_extent *cold_cache_find(struct cold_cache *c, const struct cold_range *r)
{
	uint64_t limit_bytes = object_stores_settings(c->objects).cache_bytes;
	struct cold_extent *found = NULL;

	pthread_mutex_lock(&c->lock);
	c->limit_bytes = limit_bytes;
	trim(c);
	for (GList *l = extents_of(c, &r->object); l != NULL; l = l->next) {
		struct cold_extent *e = l->data;

		if (e->range.offset > r->offset || e->range.end < r->end)
			continue;
		/* An abandoned request may hang although the store answers again. */
		if (e->state == EXTENT_LOADING && e->claims == 0)
			continue;
		found = e;
		if (e->state == EXTENT_READY)
			break;
	}
	if (found != NULL)
		set_claims(c, found, found->claims + 1);
	pthread_mutex_unlock(&c->lock);
	return found;
}

void cold_cache_release(struct cold_cache *c, struct cold_extent *e)
{
	pthread_mutex_lock(&c->lock);
	assert(e->claims > 0);
	set_claims(c, e, e->claims - 1);
	if (e->claims == 0 && e->state == EXTENT_GONE)
		extent_free(e);
	trim(c);
	pthread_mutex_unlock(&c->lock);
}

void cold_cache_discard(struct cold_cache *c, struct cold_extent *e)
{
	pthread_mutex_lock(&c->lock);
	assert(e->claims > 0);
	if (e->state == EXTENT_READY)
		evict(c, e, ERR_MISSING);
	pthread_mutex_unlock(&c->lock);
}

/* ---- waiting; the static functions need the lock ---- */

static void wait_a_moment(struct cold_cache *c, struct cold_extent *e)
{
	struct timespec at = thread_deadline_ms(OBJECT_CANCEL_MILLISECONDS);

	pthread_cond_timedwait(&e->loaded, &c->lock, &at);
}

static int fail_wait(struct cold_wait *w, int rc, const char *why)
{
	g_strlcpy(w->why, why == NULL ? "" : why, sizeof(w->why));
	return rc;
}

static int wait_until_loaded(struct cold_cache *c, struct cold_extent *e, struct cold_wait *w)
{
	uint64_t began_ns = clock_boot_ns();
	uint64_t until_ms = clock_boot_ms() + cold_cache_timeout_ms(c) + WAIT_GRACE_MILLISECONDS;
	int rc = OK;

	if (w->account == NULL)
		return ERR_WOULD_WAIT;
	struct fair_share *share =
		fair_claim(c->waits, fair_account_key(FAIR_USERS, w->account), 1);

	if (share == NULL)
		return fail_wait(w, ERR_TOO_BIG, "too many reads are waiting");
	gauge_set(c->waiting_gauge, ++c->waiting);
	e->readers++;
	pthread_mutex_unlock(&c->lock); /* starting a thread takes a while */
	workpool_wait_begin();
	pthread_mutex_lock(&c->lock);
	while (rc == OK && e->state == EXTENT_LOADING) {
		if (w->stop != NULL && *w->stop)
			rc = ERR_CLOSED;
		else if (clock_boot_ms() >= until_ms)
			rc = fail_wait(w, ERR_TIMED_OUT, "no answer within cold.timeout");
		else
			wait_a_moment(c, e);
	}
	workpool_wait_end();
	e->readers--;
	fair_release(c->waits, &share, 1);
	gauge_set(c->waiting_gauge, --c->waiting);
	histogram_record_ns(c->read_seconds, clock_boot_ns() - began_ns);
	return rc;
}

int cold_cache_await(struct cold_cache *c, struct cold_extent *e, const struct cold_range *r,
		     struct cold_wait *w, struct buf *out)
{
	assert(e->range.offset <= r->offset && r->end <= e->range.end);
	pthread_mutex_lock(&c->lock);
	int rc = e->state == EXTENT_LOADING ? wait_until_loaded(c, e, w) : OK;

	if (rc == OK && e->state == EXTENT_GONE)
		rc = fail_wait(w, e->error, e->why);
	if (rc == OK)
		buf_put(out, e->bytes + (r->offset - e->range.offset), r->end - r->offset);
	pthread_mutex_unlock(&c->lock);
	return rc;
}

void cold_cache_report(struct cold_cache *c, const char *store, const char *object, const char *why)
{
	uint64_t left_out = 0;

	counter_add(c->failures, 1);
	pthread_mutex_lock(&c->lock);
	bool may_log = log_limit_allows(&c->log_limit, clock_boot_ms(), &left_out);

	pthread_mutex_unlock(&c->lock);
	if (may_log)
		log_warn("cannot read a cold body", LOG_STR("store", store),
			 LOG_STR("object", object), LOG_STR("why", why), LOG_LEFT_OUT(left_out));
}

void cold_cache_observe(struct cold_cache *c, cold_suspect_fn *fn, void *data)
{
	if (c == NULL)
		return;
	pthread_mutex_lock(&c->lock);
	c->observer = fn;
	c->observer_data = data;
	pthread_mutex_unlock(&c->lock);
}

void cold_cache_suspect(struct cold_cache *c, partition_id p, guid body, uint32_t chunk)
{
	pthread_mutex_lock(&c->lock);
	if (c->observer != NULL)
		c->observer(c->observer_data, p, body, chunk);
	pthread_mutex_unlock(&c->lock);
}

/* ---- objects and settings ---- */

bool cold_cache_has_stores(const struct cold_cache *c)
{
	return c != NULL && object_stores_exist(c->objects);
}

uint64_t cold_cache_timeout_ms(const struct cold_cache *c)
{
	return object_stores_settings(c->objects).timeout_ms;
}

bool cold_cache_locate(const struct cold_cache *c, const char *store, partition_id p, pack_id id,
		       struct cold_object *ret)
{
	ret->store = object_stores_find(c->objects, store);
	pack_object_name(ret->name, c->cluster, p, id);
	return ret->store != NULL;
}

bool cold_object_equals(const struct cold_object *a, const struct cold_object *b)
{
	return a->store == b->store && strcmp(a->name, b->name) == 0;
}

static guint hash_object(gconstpointer object)
{
	return g_str_hash(((const struct cold_object *)object)->name);
}

static gboolean are_same_object(gconstpointer a, gconstpointer b)
{
	return cold_object_equals(a, b);
}

/* ---- life ---- */

int cold_cache_open(struct object_stores *objects, const char *cluster, bool has_threads,
		    struct cold_cache **ret)
{
	struct workpool *threads = NULL;
	int rc = has_threads ? workpool_open("cold-fetch", 1, FETCH_QUEUE_MAX, &threads) : OK;

	if (rc != OK)
		return rc;
	if (threads != NULL) /* each request is a wait, so the pool grows as far as it is used */
		workpool_limit_substitutes(threads, COLD_FETCH_THREADS - 1);
	struct cold_cache *c = mem_zalloc(1, sizeof(*c));

	c->objects = objects;
	c->cluster = g_strdup(cluster);
	c->threads = threads;
	pthread_mutex_init(&c->lock, NULL);
	c->cached = g_hash_table_new_full(hash_object, are_same_object, g_free, NULL);
	c->waits = fair_new(&wait_limits);
	*ret = c;
	return OK;
}

void cold_cache_measure(struct cold_cache *c, struct metrics *m)
{
	fair_measure(c->waits, m, "cold");
	c->read_seconds = metrics_histogram(m, "tidemark_cold_read_seconds", "",
					    "Time that reads waited for an object store.");
	c->waiting_gauge = metrics_gauge(m, "tidemark_cold_waiting", "",
					 "Reads that are waiting for an object store.");
	c->failures = metrics_counter(m, "tidemark_cold_read_failures_total", "",
				      "Reads of cold bodies that failed.");
}

void cold_cache_close(struct cold_cache **cache)
{
	struct cold_cache *c = *cache;

	if (c == NULL)
		return;
	c->closing = true;
	workpool_close(&c->threads);
	c->limit_bytes = 0;
	trim(c);
	assert(c->bytes == 0);
	g_hash_table_destroy(c->cached);
	fair_free(&c->waits);
	pthread_mutex_destroy(&c->lock);
	g_free(c->cluster);
	free(c);
	*cache = NULL;
}
