#include "storage/kv/journal_index.h"

#include "storage/base/bisect.h"
#include "storage/base/mem.h"
#include "storage/base/prefetch.h"

#include <assert.h>
#include <string.h>

enum { BLOCK_ENTRIES = 63 }; /* 2 KiB */

struct journal_block {
	uint32_t references; /* the index's and those of slices */
	uint32_t count;
	struct journal_entry at[BLOCK_ENTRIES];
};

struct journal_key journal_key_of(struct span key)
{
	uint8_t b[JOURNAL_KEY_MAX_BYTES + 1] = { 0 };

	assert(key.bytes <= JOURNAL_KEY_MAX_BYTES);
	memcpy(b, key.at, key.bytes);
	b[JOURNAL_KEY_MAX_BYTES] = (uint8_t)key.bytes; /* "a" comes before "a\0" */
	return (struct journal_key){ be64_get(b), be64_get(b + 8) };
}

static bool is_before(struct journal_key a, struct journal_key b)
{
	return a.high < b.high || (a.high == b.high && a.low < b.low);
}

static bool is_same(struct journal_key a, struct journal_key b)
{
	return a.high == b.high && a.low == b.low;
}

/* ---- blocks ---- */

static void block_unref(struct journal_block *b)
{
	if (--b->references == 0)
		free(b);
}

/* The block with this number, which is nobody else's then. */
static struct journal_block *block_own(struct journal_index *x, size_t i)
{
	struct journal_block *shared = x->blocks[i];

	if (shared->references == 1)
		return shared;
	struct journal_block *b = mem_alloc(sizeof(*b));

	*b = *shared;
	b->references = 1;
	shared->references--;
	x->blocks[i] = b;
	return b;
}

static void block_insert(struct journal_index *x, size_t i, struct journal_key border)
{
	struct journal_block *b = mem_alloc(sizeof(*b));

	b->references = 1;
	b->count = 0;
	if (x->count == x->capacity) {
		x->capacity = x->capacity == 0 ? 16 : 2 * x->capacity;
		x->blocks = mem_resize(x->blocks, x->capacity, sizeof(struct journal_block *));
		x->borders = mem_resize(x->borders, x->capacity, sizeof(x->borders[0]));
	}
	memmove(x->borders + i + 1, x->borders + i, (x->count - i) * sizeof(x->borders[0]));
	x->borders[i] = border;
	memmove(x->blocks + i + 1, x->blocks + i, (x->count - i) * sizeof(struct journal_block *));
	x->blocks[i] = b;
	x->count++;
}

/* The block in which the key is, or belongs. */
static size_t block_of(const struct journal_index *x, struct journal_key key)
{
	size_t lo = 0, hi = x->count;

	while (hi - lo > 1) {
		size_t middle = lo + (hi - lo) / 2;

		if (is_before(key, x->borders[middle]))
			hi = middle;
		else
			lo = middle;
	}
	return lo;
}

/* The first entry that is not before the key. */
static unsigned entry_of(const struct journal_block *b, struct journal_key key)
{
	struct bisect in = bisect_all(b->count);

	if (b->count > 0 && is_before(b->at[b->count - 1].key, key))
		return b->count; /* as for most new ones */
	while (bisect_next(&in))
		bisect_go(&in, is_before(b->at[in.at].key, key));
	return (unsigned)in.lo;
}

/* ---- changing ---- */

/* Entries come in ascending order for each partition: so a full block is cut where the new one
 * goes, which leaves full ones behind. */
static void make_room(struct journal_index *x, struct journal_key key, size_t *block,
		      unsigned *entry)
{
	if (x->blocks[*block]->count < BLOCK_ENTRIES)
		return;
	block_insert(x, *block + 1,
		     *entry < BLOCK_ENTRIES ? x->blocks[*block]->at[*entry].key : key);
	struct journal_block *from = block_own(x, *block), *to = x->blocks[*block + 1];

	to->count = from->count - *entry;
	memcpy(to->at, from->at + *entry, to->count * sizeof(to->at[0]));
	from->count = *entry;
	if (to->count == 0) {
		++*block;
		*entry = 0;
	}
}

bool journal_index_put(struct journal_index *x, struct journal_key key, struct journal_place place,
		       struct journal_place *old)
{
	if (x->count == 0)
		block_insert(x, 0, key);
	size_t i = block_of(x, key);
	unsigned k = entry_of(x->blocks[i], key);

	if (k < x->blocks[i]->count && is_same(x->blocks[i]->at[k].key, key)) {
		struct journal_entry *e = &block_own(x, i)->at[k];

		*old = e->place;
		e->place = place;
		return true;
	}
	make_room(x, key, &i, &k);
	struct journal_block *b = block_own(x, i);

	memmove(b->at + k + 1, b->at + k, (b->count - k) * sizeof(b->at[0]));
	b->at[k] = (struct journal_entry){ key, place };
	b->count++;
	return false;
}

void journal_index_prefetch(const struct journal_index *x, const struct journal_key *keys,
			    size_t count)
{
	const struct journal_block *blocks[JOURNAL_PREFETCH_KEYS];

	assert(count <= JOURNAL_PREFETCH_KEYS);
	if (x->count == 0)
		return;
	for (size_t i = 0; i < count; i++) {
		blocks[i] = x->blocks[block_of(x, keys[i])];
		prefetch(blocks[i], sizeof(blocks[i]->count));
	}
	for (size_t i = 0; i < count; i++)
		prefetch(&blocks[i]->at[blocks[i]->count - 1], 2 * sizeof(blocks[i]->at[0]));
}

/* Is something left of the block? */
static bool drop_within(struct journal_index *x, size_t i, struct journal_key lo,
			struct journal_key hi,
			void (*fn)(void *data, const struct journal_place *place), void *data)
{
	struct journal_block *b = x->blocks[i];
	unsigned from = entry_of(b, lo), to = entry_of(b, hi);

	for (unsigned k = from; k < to; k++)
		fn(data, &b->at[k].place);
	if (to - from == b->count) {
		block_unref(b);
		return false;
	}
	if (from < to) {
		b = block_own(x, i);
		memmove(b->at + from, b->at + to, (b->count - to) * sizeof(b->at[0]));
		b->count -= to - from;
	}
	return true;
}

void journal_index_drop(struct journal_index *x, struct journal_key lo, struct journal_key hi,
			void (*fn)(void *data, const struct journal_place *place), void *data)
{
	size_t from = block_of(x, lo), to = from;

	if (!is_before(lo, hi))
		return;
	for (; from < x->count && is_before(x->blocks[from]->at[0].key, hi); from++)
		if (drop_within(x, from, lo, hi, fn, data)) {
			x->borders[to] = x->borders[from];
			x->blocks[to++] = x->blocks[from];
		}
	if (to == from)
		return;
	memmove(x->borders + to, x->borders + from, (x->count - from) * sizeof(x->borders[0]));
	memmove(x->blocks + to, x->blocks + from,
		(x->count - from) * sizeof(struct journal_block *));
	x->count -= from - to;
}

void journal_index_free(struct journal_index *x)
{
	for (size_t i = 0; i < x->count; i++)
		block_unref(x->blocks[i]);
	free(x->blocks);
	free(x->borders);
	*x = (struct journal_index){ 0 };
}

/* ---- looking ---- */

bool journal_index_get(const struct journal_index *x, struct journal_key key,
		       struct journal_place *ret)
{
	if (x->count == 0)
		return false;
	const struct journal_block *b = x->blocks[block_of(x, key)];
	unsigned k = entry_of(b, key);

	if (k == b->count || !is_same(b->at[k].key, key))
		return false;
	*ret = b->at[k].place;
	return true;
}

bool journal_index_last(const struct journal_index *x, struct journal_key lo, struct journal_key hi,
			struct journal_place *ret)
{
	if (x->count == 0)
		return false;
	size_t i = block_of(x, hi);
	unsigned k = entry_of(x->blocks[i], hi);

	if (k == 0 && i == 0)
		return false;
	const struct journal_block *b = x->blocks[k == 0 ? i - 1 : i];
	const struct journal_entry *e = &b->at[k == 0 ? b->count - 1 : k - 1];

	if (is_before(e->key, lo))
		return false;
	*ret = e->place;
	return true;
}

void journal_slice_take(struct journal_index *x, struct journal_key lo, struct journal_key hi,
			struct journal_slice *ret)
{
	size_t from = x->count == 0 ? 0 : block_of(x, lo), to = from;

	while (to < x->count && is_before(x->blocks[to]->at[0].key, hi))
		x->blocks[to++]->references++;
	*ret = (struct journal_slice){ .count = to - from, .lo = lo, .hi = hi };
	if (ret->count == 0)
		return;
	ret->blocks = mem_alloc(ret->count * sizeof(struct journal_block *));
	memcpy(ret->blocks, x->blocks + from, ret->count * sizeof(struct journal_block *));
	ret->entry = entry_of(ret->blocks[0], lo);
}

void journal_slice_release(struct journal_slice *s)
{
	for (size_t i = 0; i < s->count; i++)
		block_unref(s->blocks[i]);
	free(s->blocks);
	*s = (struct journal_slice){ 0 };
}

const struct journal_entry *journal_slice_next(struct journal_slice *s)
{
	while (s->block < s->count && s->entry == s->blocks[s->block]->count) {
		s->block++;
		s->entry = 0;
	}
	if (s->block == s->count)
		return NULL;
	const struct journal_entry *e = &s->blocks[s->block]->at[s->entry++];

	return is_before(e->key, s->hi) ? e : NULL;
}
