/* kv_bulk.c: kv.h over another one, and bulk.h. */
#include "storage/bodies/kv_bulk.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/bulk_groups.h"
#include "storage/bodies/kv_bulk_private.h"
#include "storage/kv/kv_rocks_replaced.h"
#include "storage/kv/kv_rocksdb.h"

#include <assert.h>
#include <stdatomic.h>

enum { PAGE_PLACES = 64 };

static struct kv_bulk *kv_bulk_wrap(struct kv *state, struct bulk *b);

/* ---- snapshots ---- */

static int snapshot_take(struct kv *kv, struct kv_snapshot **ret)
{
	struct kv_bulk *k = bulk_of(kv);
	struct bulk_snapshot *s = mem_zalloc(1, sizeof(*s));

	bulk_enter(k->bulk, &s->reader);
	int rc = noted(k, k->state->ops->snapshot(k->state, &s->state));
	if (rc < 0) {
		bulk_leave(k->bulk, &s->reader);
		free(s);
		return rc;
	}
	*ret = (struct kv_snapshot *)s;
	return OK;
}

static void snapshot_release(struct kv *kv, struct kv_snapshot *snapshot)
{
	struct bulk_snapshot *s = (struct bulk_snapshot *)snapshot;
	struct kv_bulk *k = bulk_of(kv);

	k->state->ops->release(k->state, s->state);
	bulk_leave(k->bulk, &s->reader);
	free(s);
}

/* ---- bodies ---- */

/* `wanted` is as for bulk_read_prefix(), or 0 for the whole chunk. */
static int bytes_read(struct kv_bulk *k, struct span key, const struct bulk_place *p, size_t wanted,
		      struct buf *ret)
{
	buf_reset(ret);
	buf_reserve(ret, p->bytes);
	int rc = bulk_read_prefix(k->bulk, p, wanted > 0 ? wanted : p->bytes, ret->at, &ret->bytes);

	if (rc < 0 && rc != ERR_NO_MEMORY && !bulk_place_is_lost(p))
		k->kv.unreadable = true;
	if (rc < 0 && rc != ERR_NO_MEMORY && k->on_damage != NULL)
		k->on_damage(k->damage_data, key);
	return rc;
}

struct asked {
	const struct kv_snapshot *snapshot; /* NULL: the newest */
	enum kv_tier tier;
	struct span key;
	size_t wanted; /* of a chunk in bulk/, at least; 0: all */
};

static int state_get(struct kv_bulk *k, const struct asked *a, enum kv_family f, struct buf *ret)
{
	return a->snapshot != NULL ? k->state->ops->get(k->state, a->snapshot, f, a->key, ret)
				   : k->state->ops->get_tier(k->state, a->tier, f, a->key, ret);
}

static int place_get(struct kv_bulk *k, const struct asked *a, struct buf *ret)
{
	struct bulk_place p;
	int rc = state_get(k, a, KV_PLACES, ret);

	if (rc < 0)
		return rc;
	if (!bulk_place_get(buf_span(ret), &p))
		return ERR_CORRUPT;
	return a->tier == KV_MEMORY ? ERR_WOULD_WAIT : bytes_read(k, a->key, &p, a->wanted, ret);
}

/* Between the looks it may have been moved from KV_PLACES to KV_BODY: hence the third. A place
 * also stands in for an unreadable row in KV_BODY, because a later put may have written it. */
static int look_for_body(struct kv_bulk *k, const struct asked *a, struct buf *ret)
{
	struct bulk_reader reader;
	int rc = state_get(k, a, KV_BODY, ret);

	if (rc != ERR_NOT_FOUND && rc != ERR_CORRUPT && rc != ERR_IO)
		return noted(k, rc);
	bulk_enter(k->bulk, &reader);
	int placed = place_get(k, a, ret);

	bulk_leave(k->bulk, &reader);
	if (placed != ERR_NOT_FOUND)
		rc = placed;
	else if (rc == ERR_NOT_FOUND && a->snapshot == NULL)
		rc = state_get(k, a, KV_BODY, ret);
	return noted(k, rc);
}

/* This order cannot miss a chunk that moves from KV_PLACES to KV_BODY. */
static int look_for_row(struct kv_bulk *k, const struct asked *a, struct buf *ret)
{
	int rc = state_get(k, a, KV_PLACES, ret);

	return rc == ERR_NOT_FOUND ? state_get(k, a, KV_BODY, ret) : rc;
}

typedef int (*lookup_fn)(struct kv_bulk *k, const struct asked *a, struct buf *ret);

/* A lookup can miss a chunk that the conversion moves meanwhile. It is then repeated in a
 * snapshot. */
static int look_up(struct kv_bulk *k, const struct asked *a, lookup_fn fn, struct buf *ret)
{
	unsigned before = atomic_load(&k->row_moves);
	struct kv_snapshot *s = NULL;
	int rc = fn(k, a, ret);

	if (rc != ERR_NOT_FOUND || a->snapshot != NULL ||
	    (before % 2 == 0 && before == atomic_load(&k->row_moves)) ||
	    mistake_active("bodies-missed-in-transit"))
		return rc;
	if (a->tier == KV_MEMORY)
		return ERR_WOULD_WAIT;
	rc = snapshot_take(&k->kv, &s);
	if (rc < 0)
		return rc;
	rc = fn(k, &(struct asked){ state_snapshot(s), KV_ALL, a->key, a->wanted }, ret);
	snapshot_release(&k->kv, s);
	return rc;
}

static int body_get(struct kv_bulk *k, const struct asked *a, struct buf *ret)
{
	return look_up(k, a, look_for_body, ret);
}

static int get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
	       struct buf *ret)
{
	struct kv_bulk *k = bulk_of(kv);
	struct asked a = { .snapshot = state_snapshot(s), .tier = KV_ALL, .key = key };

	return f == KV_BODY ? body_get(k, &a, ret) : noted(k, state_get(k, &a, f, ret));
}

static int get_tier(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key,
		    struct buf *ret)
{
	struct kv_bulk *k = bulk_of(kv);
	struct asked a = { .tier = t, .key = key };

	return f == KV_BODY ? body_get(k, &a, ret) : noted(k, state_get(k, &a, f, ret));
}

static int get_prefix(struct kv *kv, enum kv_tier t, struct span key, size_t wanted,
		      struct buf *ret)
{
	return body_get(bulk_of(kv), &(struct asked){ .tier = t, .key = key, .wanted = wanted },
			ret);
}

static int has_row(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key)
{
	struct kv_bulk *k = bulk_of(kv);
	struct asked a = { .snapshot = state_snapshot(s), .tier = KV_ALL, .key = key };
	struct buf value = { 0 };
	int rc = f == KV_BODY ? look_up(k, &a, look_for_row, &value) : state_get(k, &a, f, &value);

	buf_free(&value);
	return noted(k, rc);
}

/* The log still refers to the place, so its file exists (BU2). */
static int get_place(struct kv *kv, struct span key, const struct bulk_place *p, struct buf *ret)
{
	return bytes_read(bulk_of(kv), key, p, 0, ret);
}

/* Up to 64 bodies; which of them were in state/ itself. */
struct bodies {
	uint64_t found;
	size_t first;
	kv_found_fn fn;
	void *data;
};

static int body_found(void *data, size_t i, struct span value)
{
	struct bodies *b = data;

	b->found |= (uint64_t)1 << i;
	return b->fn(b->data, b->first + i, value);
}

static int get_bodies(struct kv_bulk *k, enum kv_tier t, const struct span *keys, size_t count,
		      struct bodies *b)
{
	struct buf value = { 0 };
	int rc = k->state->ops->get_many(k->state, t, KV_BODY, keys, count, body_found, b);

	for (size_t i = 0; rc == OK && i < count; i++) {
		struct asked a = { .tier = t, .key = keys[i] };

		if ((b->found >> i & 1) != 0)
			continue;
		rc = body_get(k, &a, &value);
		if (rc == OK)
			rc = b->fn(b->data, b->first + i, buf_span(&value));
		else if (rc == ERR_NOT_FOUND)
			rc = OK;
	}
	buf_free(&value);
	return rc;
}

static int get_many(struct kv *kv, enum kv_tier t, enum kv_family f, const struct span *keys,
		    size_t count, kv_found_fn fn, void *data)
{
	struct kv_bulk *k = bulk_of(kv);
	int rc = OK;

	if (f != KV_BODY)
		return noted(k, k->state->ops->get_many(k->state, t, f, keys, count, fn, data));
	for (size_t done = 0; rc == OK && done < count; done += 64) {
		struct bodies b = { .first = done, .fn = fn, .data = data };

		rc = get_bodies(k, t, keys + done, count - done < 64 ? count - done : 64, &b);
	}
	return noted(k, rc);
}

static int last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data)
{
	struct kv_bulk *k = bulk_of(kv);

	assert(f != KV_BODY);
	return noted(k, k->state->ops->last(k->state, f, range, fn, data));
}

/* ---- walking over bodies: two families as one ---- */

struct merge {
	struct kv_bulk *k;
	const struct kv_snapshot *snapshot;
	kv_row_fn fn;
	kv_place_fn place_fn; /* NULL: fn gets the chunks in bulk/ too */
	void *data;
	int answer; /* of fn; not OK: it is over */

	/* Places, some at a time. */
	struct buf from; /* where the next page begins */
	struct span hi;
	bool no_more; /* pages */
	struct buf keys;
	struct placed {
		size_t key_at, key_bytes;
		struct bulk_place place;
	} page[PAGE_PLACES];
	size_t count, next;
	struct buf value;
};

static int page_take(void *data, struct span key, struct span value)
{
	struct merge *m = data;
	struct placed *p = &m->page[m->count];

	*p = (struct placed){ .key_at = m->keys.bytes, .key_bytes = key.bytes };
	if (!bulk_place_get(value, &p->place))
		return ERR_CORRUPT;
	buf_put_span(&m->keys, key);
	return ++m->count == PAGE_PLACES;
}

static struct span page_key(const struct merge *m, size_t i)
{
	return span_of(m->keys.at + m->page[i].key_at, m->page[i].key_bytes);
}

static int page_fill(struct merge *m)
{
	struct kv *state = m->k->state;

	buf_reset(&m->keys);
	m->count = 0;
	m->next = 0;
	int rc = state->ops->iterate(state, m->snapshot, KV_PLACES,
				     (struct kv_range){ buf_span(&m->from), m->hi }, page_take, m);
	m->no_more = m->count < PAGE_PLACES;
	if (rc == OK && !m->no_more)
		kv_key_above(&m->from, page_key(m, m->count - 1));
	return rc;
}

/* Hand out the places whose keys are below `key` (NULL: all); one that is the same is left out. */
static int places_before(struct merge *m, const struct span *key)
{
	int rc = OK;

	while (rc == OK && m->answer == OK) {
		if (m->next == m->count) {
			if (m->no_more)
				return OK;
			rc = page_fill(m);
			continue;
		}
		struct span mine = page_key(m, m->next);
		int order = key == NULL ? -1 : span_compare(mine, *key);

		if (order > 0)
			return OK;
		const struct bulk_place *place = &m->page[m->next].place;

		if (order < 0 && m->place_fn != NULL)
			m->answer = m->place_fn(m->data, mine, place);
		else if (order < 0 && (rc = bytes_read(m->k, mine, place, 0, &m->value)) == OK)
			m->answer = m->fn(m->data, mine, buf_span(&m->value));
		m->next++;
	}
	return rc;
}

static int merge_row(void *data, struct span key, struct span value)
{
	struct merge *m = data;
	int rc = places_before(m, &key);

	if (rc == OK && m->answer == OK)
		m->answer = m->fn(m->data, key, value);
	return rc < 0 ? rc : m->answer;
}

static int bodies_iterate(struct kv_bulk *k, const struct kv_snapshot *s, struct kv_range range,
			  kv_row_fn fn, kv_place_fn place_fn, void *data)
{
	struct merge m = {
		.k = k, .snapshot = s, .fn = fn, .place_fn = place_fn, .data = data, .hi = range.hi
	};

	buf_put_span(&m.from, range.lo);
	int rc = k->state->ops->iterate(k->state, s, KV_BODY, range, merge_row, &m);
	if (rc == OK)
		rc = places_before(&m, NULL);
	buf_free(&m.from);
	buf_free(&m.keys);
	buf_free(&m.value);
	return rc < 0 ? rc : m.answer < 0 ? m.answer : OK;
}

static int iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		   struct kv_range range, kv_row_fn fn, void *data)
{
	struct kv_bulk *k = bulk_of(kv);
	struct kv_snapshot *own = NULL;
	int rc = OK;

	if (f != KV_BODY)
		return noted(
			k, k->state->ops->iterate(k->state, state_snapshot(s), f, range, fn, data));
	if (s == NULL)
		rc = snapshot_take(kv, &own);
	if (rc == OK)
		rc = bodies_iterate(k, state_snapshot(s == NULL ? own : s), range, fn, NULL, data);
	if (own != NULL)
		snapshot_release(kv, own);
	return noted(k, rc);
}

/* ---- writing ---- */

static struct kv_batch *batch_new(struct kv *kv)
{
	struct bulk_batch *b = mem_zalloc(1, sizeof(*b));

	b->head.kv = kv;
	b->state.rows = kv_batch_new(bulk_of(kv)->state);
	return &b->head;
}

static void batch_free(struct kv_batch *b)
{
	place_batch_free(&batch_of(b)->state);
	kv_bulk_forget_shared(batch_of(b));
	free(b);
}

static void batch_clear(struct kv_batch *batch)
{
	struct bulk_batch *b = batch_of(batch);

	b->has_bodies = b->has_places = b->has_marks = b->has_ranges = false;
	place_batch_clear(&b->state);
	kv_bulk_forget_shared(b);
}

void kv_bulk_watch_puts(struct kv *kv, void (*fn)(void *data, struct span key), void *data)
{
	bulk_of(kv)->on_put = fn;
	bulk_of(kv)->put_data = data;
}

static void note_put(struct kv_batch *b, struct span key)
{
	const struct kv_bulk *k = bulk_of(b->kv);

	batch_of(b)->has_bodies = true;
	if (k->on_put != NULL)
		k->on_put(k->put_data, key);
}

static void batch_put(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
		      struct span tail)
{
	struct kv_batch *rows = batch_of(b)->state.rows;

	assert(f != KV_PLACES); /* BI1 */
	rows->kv->ops->batch_put(rows, f, key, head, tail);
	if (f != KV_BODY)
		return;
	if (bulk_convert_mark(rows, key, head.bytes + tail.bytes))
		batch_of(b)->has_marks = true;
	note_put(b, key);
}

static void batch_put_place(struct kv_batch *b, enum kv_family f, struct span key,
			    const struct bulk_place *p)
{
	assert(f == KV_BODY);
	place_batch_put(&batch_of(b)->state, key, p);
	batch_of(b)->has_places = true;
	note_put(b, key);
}

static void batch_delete(struct kv_batch *b, enum kv_family f, struct span key)
{
	struct kv_batch *rows = batch_of(b)->state.rows;

	rows->kv->ops->batch_delete(rows, f, key);
	if (f != KV_BODY)
		return;
	batch_of(b)->has_bodies = true;
	place_batch_delete(&batch_of(b)->state, key);
	if (bulk_has_groups(bulk_of(b->kv)->bulk))
		bulk_groups_forget_chunk(rows, key);
	bulk_sweep_hint(bulk_of(b->kv)->sweep);
}

static void batch_delete_range(struct kv_batch *b, enum kv_family f, struct kv_range r)
{
	struct kv_batch *rows = batch_of(b)->state.rows;

	rows->kv->ops->batch_delete_range(rows, f, r);
	if (f != KV_BODY)
		return;
	batch_of(b)->has_bodies = batch_of(b)->has_ranges = true;
	place_batch_delete_range(&batch_of(b)->state, r);
	if (bulk_has_groups(bulk_of(b->kv)->bulk))
		bulk_groups_delete_range(rows, r);
}

static int write_batch(struct kv *kv, struct kv_batch *batch, bool sync)
{
	struct kv_bulk *k = bulk_of(kv);
	struct bulk_batch *b = batch_of(batch);

	bulk_ledger_save(&k->ledger, k->state, k->bulk);
	if (!b->has_bodies)
		return noted(k, k->state->ops->write(k->state, b->state.rows, sync));
	if (b->state.garbage != NULL || b->shared != NULL)
		pthread_rwlock_wrlock(&k->moving);
	else
		pthread_rwlock_rdlock(&k->moving); /* BM2 */
	place_batch_add_garbage(&b->state);
	kv_bulk_add_shared(b);
	int rc = k->state->ops->write(k->state, b->state.rows, sync);

	pthread_rwlock_unlock(&k->moving);
	if (b->has_marks)
		atomic_store(&k->has_marks, true);
	if (b->has_places)
		bulk_sweep_note_places(k->sweep);
	if (b->has_ranges)
		bulk_sweep_request(k->sweep);
	return noted(k, rc);
}

static int flush(struct kv *kv)
{
	struct kv_bulk *k = bulk_of(kv);

	return noted(k, k->state->ops->flush(k->state));
}

static uint64_t tidy(struct kv *kv, bool hurry)
{
	struct kv_bulk *k = bulk_of(kv);
	uint64_t wanted = k->state->ops->tidy(k->state, hurry);

	if (hurry)
		bulk_sweep_expect_deletions(k->sweep, false);
	bulk_sweep_hurry(k->sweep, hurry);
	bulk_ledger_save(&k->ledger, k->state, k->bulk);
	return hurry && bulk_sweep_lacks_room(k->sweep) ? UINT64_MAX : wanted;
}

/* What the rows refer to when they are copied, is not removed before it is linked. */
static int copy(struct kv *kv, const char *to)
{
	struct kv_bulk *k = bulk_of(kv);
	struct bulk_reader reader;

	pthread_mutex_lock(&k->committing); /* BM3 */
	bulk_enter(k->bulk, &reader);
	int rc = noted(k, k->state->ops->copy(k->state, to));
	if (rc == OK)
		rc = bulk_link(k->bulk, to);
	bulk_leave(k->bulk, &reader);
	pthread_mutex_unlock(&k->committing);
	return rc;
}

static bool figure(struct kv *kv, const char *name, uint64_t *ret)
{
	struct kv_bulk *k = bulk_of(kv);

	return k->state->ops->figure(k->state, name, ret);
}

/* ---- erasure ---- */

int kv_bulk_note_erasure(struct kv_bulk *k, int rc)
{
	if (rc == ERR_CORRUPT || (rc < 0 && kv_is_damaged(k->state)))
		atomic_store(&k->delays_erasure, true);
	return noted(k, rc);
}

static int erase_state(struct kv *kv, struct kv_erasure *e)
{
	return kv_bulk_note_erasure(bulk_of(kv), kv_erase(bulk_of(kv)->state, e));
}

static int new_manifest(struct kv *kv)
{
	return kv_bulk_note_erasure(bulk_of(kv), kv_new_manifest(bulk_of(kv)->state));
}

void kv_bulk_expect_deletions(struct kv *kv, bool expects)
{
	bulk_sweep_expect_deletions(bulk_of(kv)->sweep, expects);
}

int kv_bulk_reclaim(struct kv *kv, struct kv_erasure *e, bool is_thorough)
{
	if (e->stage == 0 && !is_thorough)
		bulk_sweep_request(bulk_of(kv)->sweep);
	return noted(bulk_of(kv), kv_rocksdb_reclaim(bulk_of(kv)->state, e, is_thorough));
}

/* ---- opened again ---- */

static int must_reopen(struct kv *kv)
{
	return kv_must_reopen(bulk_of(kv)->state);
}

/* Takes over `state`, which is to replace the store of `k`. */
static struct kv *wrap_successor(const struct kv_bulk *k, struct kv *state)
{
	struct kv_bulk *next = kv_bulk_wrap(state, k->bulk);

	next->ledger.last_ambiguous = atomic_load(&k->ledger.last_ambiguous);
	next->ledger.is_indexed = atomic_load(&k->ledger.is_indexed);
	return &next->kv;
}

static int reopen(struct kv *kv, struct kv **ret)
{
	struct kv_bulk *k = bulk_of(kv);
	int rc = kv_reopen(k->state, ret);

	if (rc == OK)
		*ret = wrap_successor(k, *ret);
	return rc;
}

static int replace(struct kv *kv, struct kv **with)
{
	struct kv_bulk *k = bulk_of(kv), *next = bulk_of(*with);

	int rc = kv_replace(k->state, &next->state);

	if (rc < 0)
		return rc;
	atomic_store(&k->ledger.saved, 0);
	atomic_store(&k->delays_erasure, false);
	kv_close(with);
	return OK;
}

static uint32_t epoch(struct kv *kv)
{
	return kv_epoch(bulk_of(kv)->state);
}

/* ---- damage ---- */

static bool state_is_damaged(struct kv *kv)
{
	return kv_is_damaged(bulk_of(kv)->state);
}

static size_t state_files(struct kv *kv, struct kv_file **ret)
{
	return kv_files(bulk_of(kv)->state, ret);
}

static int state_create_beside(struct kv *kv, struct kv **ret)
{
	int rc = kv_create_beside(bulk_of(kv)->state, ret);

	if (rc == OK)
		*ret = wrap_successor(bulk_of(kv), *ret);
	return rc;
}

void kv_bulk_set_doubt(struct kv *kv, bool has_doubt)
{
	atomic_store(&bulk_of(kv)->has_doubt, has_doubt);
	if (!has_doubt)
		atomic_store(&bulk_of(kv)->delays_erasure, false);
}

bool kv_bulk_is_in_doubt(struct kv_bulk *k)
{
	return atomic_load(&k->has_doubt) || kv_is_damaged(k->state);
}

bool kv_bulk_delays_erasure(struct kv *kv)
{
	return atomic_load(&bulk_of(kv)->delays_erasure);
}

void kv_bulk_protect_replaced(struct kv *rebuilt)
{
	assert(kv_has_bulk(rebuilt));
	kv_rocks_protect_replaced(bulk_of(rebuilt)->state);
}

void kv_bulk_drop_cache(struct kv *kv)
{
	kv_rocksdb_drop_cache(bulk_of(kv)->state);
}

int kv_bulk_stored(struct kv *kv, const struct kv_snapshot *s, struct kv_range range, kv_row_fn fn,
		   kv_place_fn place_fn, void *data)
{
	struct kv_bulk *k = bulk_of(kv);

	assert(s != NULL);
	return noted(k, bodies_iterate(k, state_snapshot(s), range, fn, place_fn, data));
}

/* ---- life ---- */

static void close_all(struct kv *kv)
{
	struct kv_bulk *k = bulk_of(kv);

	bulk_sweep_free(&k->sweep);
	kv_close(&k->state);
	pthread_mutex_destroy(&k->committing);
	pthread_rwlock_destroy(&k->moving);
	free(k);
}

static const struct kv_ops ops = {
	.close = close_all,
	.snapshot = snapshot_take,
	.release = snapshot_release,
	.get = get,
	.get_tier = get_tier,
	.has = has_row,
	.get_prefix = get_prefix,
	.get_place = get_place,
	.get_many = get_many,
	.iterate = iterate,
	.last = last,
	.batch_new = batch_new,
	.batch_free = batch_free,
	.batch_clear = batch_clear,
	.batch_put = batch_put,
	.batch_put_place = batch_put_place,
	.batch_delete = batch_delete,
	.batch_delete_range = batch_delete_range,
	.write = write_batch,
	.flush = flush,
	.tidy = tidy,
	.copy = copy,
	.figure = figure,
	.must_reopen = must_reopen,
	.reopen = reopen,
	.replace = replace,
	.epoch = epoch,
	.erase = erase_state,
	.new_manifest = new_manifest,
	.is_damaged = state_is_damaged,
	.files = state_files,
	.create_beside = state_create_beside,
};

static struct kv_bulk *kv_bulk_wrap(struct kv *state, struct bulk *b)
{
	struct kv_bulk *k = mem_zalloc(1, sizeof(*k));

	k->kv = (struct kv){ .ops = &ops };
	k->state = state;
	k->bulk = b;
	pthread_mutex_init(&k->committing, NULL);
	pthread_rwlock_init(&k->moving, NULL);
	k->sweep = bulk_sweep_new(&k->kv);
	return k;
}

struct kv *kv_bulk_new(struct kv *state, struct bulk *b)
{
	struct kv_bulk *k = kv_bulk_wrap(state, b);

	bulk_ledger_load(&k->ledger, state, b);
	return &k->kv;
}

struct kv *kv_bulk_new_read_only(struct kv *state, struct bulk *b)
{
	return &kv_bulk_wrap(state, b)->kv;
}

struct bulk *kv_bulk_files(struct kv *kv)
{
	return kv_has_bulk(kv) ? bulk_of(kv)->bulk : NULL;
}

bool kv_has_bulk(const struct kv *kv)
{
	return kv->ops == &ops;
}
