/* sort_index.c: rows by UID, and texts each stored once.
 *
 * Invariant: rows ascend by uid, and none is above `known`. */
#include "storage/mailbox/sort_index.h"

#include "storage/base/bisect.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/mailbox/kept_orders.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <xxhash.h>

enum {
	TEXT_TAIL_BYTES = 8,    /* a hash, behind what is left of a long text */
	TIDY_SPARE_ROWS = 1024, /* of messages that are gone */
};

struct text {
	size_t at; /* in the pool */
	uint32_t bytes;
};

/* Where a text's number stands. */
struct bucket {
	uint32_t text; /* 0: free */
	uint32_t hash; /* its lower half */
};

/* An answer to THREAD: all that it depends on is which messages it is about. */
struct threads {
	struct uidset uids;
	struct buf answer;
};

struct sort_index {
	_Atomic uint32_t refs;
	_Atomic size_t bytes; /* as of the last unlock */
	pthread_mutex_t lock;

	/* Of who has the lock. */
	uint32_t known;
	struct sort_row *rows;
	uint32_t row_count, row_capacity;
	uint64_t *parents;
	uint32_t parent_count, parent_capacity;
	struct text *texts; /* 0: the empty one */
	uint32_t text_count, text_capacity;
	struct buf pool;
	struct bucket *buckets; /* by hash */
	uint32_t bucket_count;
	uint64_t seed; /* unknown to who writes mail */
	struct kept_orders kept;
	struct threads threads[THREADS_KINDS];
};

/* ---- life ---- */

struct sort_index *sort_index_new(void)
{
	struct sort_index *x = mem_zalloc(1, sizeof(*x));

	atomic_init(&x->refs, 1);
	pthread_mutex_init(&x->lock, NULL);
	x->seed = (uintptr_t)x;
	return x;
}

struct sort_index *sort_index_ref(struct sort_index *x)
{
	atomic_fetch_add(&x->refs, 1);
	return x;
}

static void free_contents(struct sort_index *x)
{
	free(x->rows);
	free(x->parents);
	free(x->texts);
	free(x->buckets);
	buf_free(&x->pool);
	kept_orders_free(&x->kept);
	for (unsigned i = 0; i < THREADS_KINDS; i++) {
		uidset_free(&x->threads[i].uids);
		buf_free(&x->threads[i].answer);
	}
}

void sort_index_unref(struct sort_index **xx)
{
	struct sort_index *x = *xx;

	*xx = NULL;
	if (x == NULL || atomic_fetch_sub(&x->refs, 1) != 1)
		return;
	free_contents(x);
	pthread_mutex_destroy(&x->lock);
	free(x);
}

size_t sort_index_bytes(const struct sort_index *x)
{
	return atomic_load(&x->bytes);
}

void sort_index_lock(struct sort_index *x)
{
	pthread_mutex_lock(&x->lock);
}

void sort_index_unlock(struct sort_index *x)
{
	size_t bytes = sizeof(*x) + x->row_capacity * sizeof(*x->rows) +
		       x->parent_capacity * sizeof(*x->parents) +
		       x->text_capacity * sizeof(*x->texts) +
		       x->bucket_count * sizeof(*x->buckets) + x->pool.capacity +
		       kept_orders_bytes(&x->kept);

	for (unsigned i = 0; i < THREADS_KINDS; i++)
		bytes += x->threads[i].uids.capacity * sizeof(struct uid_range) +
			 x->threads[i].answer.capacity;
	atomic_store(&x->bytes, bytes);
	pthread_mutex_unlock(&x->lock);
}

/* ---- texts ---- */

struct span sort_index_text(const struct sort_index *x, uint32_t n)
{
	return span_of(x->pool.at + x->texts[n].at, x->texts[n].bytes);
}

/* Where a text stands or belongs. */
static struct bucket *find_bucket(const struct sort_index *x, struct span s, uint32_t hash)
{
	uint32_t mask = x->bucket_count - 1;

	for (uint32_t i = hash;; i++) {
		struct bucket *b = &x->buckets[i & mask];

		if (b->text == 0 || (b->hash == hash && span_eq(sort_index_text(x, b->text), s)))
			return b;
	}
}

static void grow_buckets(struct sort_index *x)
{
	struct bucket *old = x->buckets;
	uint32_t count = x->bucket_count;

	x->bucket_count = count == 0 ? 64 : count * 2;
	x->buckets = mem_zalloc(x->bucket_count, sizeof(*x->buckets));
	for (uint32_t i = 0; i < count; i++) {
		uint32_t at = old[i].hash & (x->bucket_count - 1);

		if (old[i].text == 0)
			continue;
		while (x->buckets[at].text != 0)
			at = (at + 1) & (x->bucket_count - 1);
		x->buckets[at] = old[i];
	}
	free(old);
}

static uint32_t put_text(struct sort_index *x, struct span s)
{
	if (x->text_count == x->text_capacity) {
		x->text_capacity = x->text_capacity == 0 ? 64 : x->text_capacity * 2;
		x->texts = mem_resize(x->texts, x->text_capacity, sizeof(*x->texts));
	}
	x->texts[x->text_count] = (struct text){ x->pool.bytes, (uint32_t)s.bytes };
	buf_put_span(&x->pool, s);
	return x->text_count++;
}

struct span sort_text_cut(struct span text, char *room)
{
	const size_t begins = SORT_TEXT_MAX_BYTES - TEXT_TAIL_BYTES;

	if (text.bytes <= SORT_TEXT_MAX_BYTES)
		return text;
	memcpy(room, text.at, begins);
	be64_put((uint8_t *)room + begins, XXH64(text.at, text.bytes, 0));
	return span_of(room, SORT_TEXT_MAX_BYTES);
}

static uint32_t hash_of(const struct sort_index *x, struct span s)
{
	return (uint32_t)XXH3_64bits_withSeed(s.at, s.bytes, x->seed);
}

void sort_index_expect(struct sort_index *x, const struct span *texts, uint32_t count)
{
	while ((x->text_count + count) * 2 >= x->bucket_count)
		grow_buckets(x);
	for (uint32_t i = 0; i < count; i++)
		__builtin_prefetch(&x->buckets[hash_of(x, texts[i]) & (x->bucket_count - 1)]);
}

uint32_t sort_index_intern(struct sort_index *x, struct span s)
{
	char room[SORT_TEXT_MAX_BYTES];

	s = sort_text_cut(s, room);
	if (x->text_count == 0)
		(void)put_text(x, span_of("", 0));
	if (s.bytes == 0)
		return 0;
	if (x->text_count * 2 >= x->bucket_count)
		grow_buckets(x);
	uint32_t hash = hash_of(x, s);
	struct bucket *b = find_bucket(x, s, hash);

	if (b->text == 0)
		*b = (struct bucket){ put_text(x, s), hash };
	return b->text;
}

uint32_t sort_index_texts(const struct sort_index *x)
{
	return x->text_count;
}

/* ---- rows ---- */

uint32_t sort_index_known(const struct sort_index *x)
{
	return x->known;
}

void sort_index_know(struct sort_index *x, uint32_t uid)
{
	if (uid > x->known)
		x->known = uid;
}

static void put_parents(struct sort_index *x, const uint64_t *parents, uint32_t count)
{
	if (count == 0)
		return;
	while (x->parent_capacity - x->parent_count < count) {
		x->parent_capacity = x->parent_capacity == 0 ? 256 : x->parent_capacity * 2;
		x->parents = mem_resize(x->parents, x->parent_capacity, sizeof(*x->parents));
	}
	memcpy(x->parents + x->parent_count, parents, count * sizeof(*parents));
	x->parent_count += count;
}

void sort_index_add_row(struct sort_index *x, const struct sort_row *r, const uint64_t *parents)
{
	assert(x->row_count == 0 || r->uid > x->rows[x->row_count - 1].uid);
	if (x->row_count == x->row_capacity) {
		x->row_capacity = x->row_capacity == 0 ? 64 : x->row_capacity * 2;
		x->rows = mem_resize(x->rows, x->row_capacity, sizeof(*x->rows));
	}
	x->rows[x->row_count] = *r;
	x->rows[x->row_count++].parents_at = x->parent_count;
	put_parents(x, parents, r->parent_count);
	sort_index_know(x, r->uid);
}

void sort_index_add(struct sort_index *x, const struct sort_facts *f)
{
	struct sort_row r = { .uid = f->uid,
			      .size = f->size,
			      .arrival = f->arrival,
			      .sent = f->sent,
			      .parent_count = f->parent_count,
			      .message_id = f->message_id,
			      .reply = f->reply };

	for (unsigned i = 0; i < SORT_TEXTS; i++)
		r.texts[i] = sort_index_intern(x, f->texts[i]);
	sort_index_add_row(x, &r, f->parents);
}

const uint64_t *sort_index_parents(const struct sort_index *x, const struct sort_row *r)
{
	return x->parents + r->parents_at;
}

static void add_again(struct sort_index *x, const struct sort_index *from, const struct sort_row *r)
{
	struct sort_facts f = { .uid = r->uid,
				.size = r->size,
				.arrival = r->arrival,
				.sent = r->sent,
				.reply = r->reply,
				.message_id = r->message_id,
				.parents = sort_index_parents(from, r),
				.parent_count = r->parent_count };

	for (unsigned i = 0; i < SORT_TEXTS; i++)
		f.texts[i] = sort_index_text(from, r->texts[i]);
	sort_index_add(x, &f);
}

void sort_index_tidy(struct sort_index *x, uint32_t exists, bool (*has)(void *data, uint32_t uid),
		     void *data)
{
	if (x->row_count / 2 < exists || x->row_count - exists < TIDY_SPARE_ROWS)
		return;
	struct sort_index *left = sort_index_new();

	left->known = x->known;
	for (uint32_t i = 0; i < x->row_count; i++)
		if (has(data, x->rows[i].uid))
			add_again(left, x, &x->rows[i]);
	free_contents(x);
	memcpy(&x->known, &left->known, sizeof(*x) - offsetof(struct sort_index, known));
	pthread_mutex_destroy(&left->lock);
	free(left);
}

/* The first row with a UID from `uid` on. */
static uint32_t find_row(const struct sort_index *x, uint32_t uid)
{
	struct bisect b = bisect_all(x->row_count);

	while (bisect_next(&b))
		bisect_go(&b, x->rows[b.at].uid < uid);
	return (uint32_t)b.lo;
}

const struct sort_row *sort_index_row(const struct sort_index *x, uint32_t uid)
{
	uint32_t i = find_row(x, uid);

	return i < x->row_count && x->rows[i].uid == uid ? &x->rows[i] : NULL;
}

uint32_t sort_index_count(const struct sort_index *x, const struct uidset *uids)
{
	uint32_t count = 0;

	for (uint32_t r = 0; r < uids->count; r++) {
		uint32_t hi = uids->at[r].hi;

		count += (hi == UINT32_MAX ? x->row_count : find_row(x, hi + 1)) -
			 find_row(x, uids->at[r].lo);
	}
	return count;
}

uint32_t sort_index_rows(struct sort_index *x, const struct uidset *uids,
			 const struct sort_row ***ret)
{
	uint64_t most = uidset_size(uids);
	uint32_t count = 0;

	if (most > x->row_count)
		most = x->row_count;
	*ret = mem_zalloc(most + 1, sizeof(**ret));
	for (uint32_t r = 0; r < uids->count; r++)
		for (uint32_t i = find_row(x, uids->at[r].lo);
		     i < x->row_count && x->rows[i].uid <= uids->at[r].hi; i++)
			(*ret)[count++] = &x->rows[i];
	return count;
}

/* ---- orders ---- */

uint32_t sort_index_sorted(struct sort_index *x, const uint8_t *keys, size_t key_count,
			   const struct uidset *uids, const uint32_t **ret)
{
	return kept_orders_get(&x->kept, x, span_of(keys, key_count), uids, ret);
}

/* ---- threads ---- */

bool sort_index_threads(const struct sort_index *x, enum thread_kind kind,
			const struct uidset *uids, struct buf *out)
{
	const struct threads *t = &x->threads[kind];

	if (t->answer.bytes == 0 || !uidset_eq(&t->uids, uids))
		return false;
	buf_put_span(out, buf_span(&t->answer));
	return true;
}

void sort_index_keep_threads(struct sort_index *x, enum thread_kind kind, const struct uidset *uids,
			     struct span answer)
{
	struct threads *t = &x->threads[kind];

	uidset_copy(&t->uids, uids);
	buf_reset(&t->answer);
	buf_put_span(&t->answer, answer);
}
