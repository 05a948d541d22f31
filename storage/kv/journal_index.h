/* journal_index.h: where the rows of log/ stand in its files: keys in their order, each with a
 * place. What is looked at for longer is a slice: it stays as it was, whatever is put or dropped
 * meanwhile (both share blocks; a shared one is copied before it is changed).
 *
 * Thread: any, one at a time (the caller's lock); a slice is read without. */
#ifndef STORAGE_KV_JOURNAL_INDEX_H
#define STORAGE_KV_JOURNAL_INDEX_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { JOURNAL_KEY_MAX_BYTES = 15, JOURNAL_PREFETCH_KEYS = 32 };

/* A key as two numbers that are ordered as its bytes are. */
struct journal_key {
	uint64_t high, low;
};
struct journal_key journal_key_of(struct span key);

struct journal_place {
	uint32_t segment;
	uint32_t at;
	uint32_t bytes; /* of the whole row */
};

struct journal_entry {
	struct journal_key key;
	struct journal_place place;
};

struct journal_block;
struct journal_index {
	struct journal_block **blocks; /* none is empty */
	/* For each block but the first: a key above those of the block before, and not above its
	 * own. A search reads these, which stand together, and only one block. */
	struct journal_key *borders;
	size_t count, capacity;
};

void journal_index_free(struct journal_index *x); /* slices are released before */
/* True: the key was there, and *old is where. */
bool journal_index_put(struct journal_index *x, struct journal_key key, struct journal_place place,
		       struct journal_place *old);
/* Prefetches what putting these keys will read, if each is the highest of its block. */
void journal_index_prefetch(const struct journal_index *x, const struct journal_key *keys,
			    size_t count);
/* Drop the keys from `lo` to before `hi`; each place is told. */
void journal_index_drop(struct journal_index *x, struct journal_key lo, struct journal_key hi,
			void (*fn)(void *data, const struct journal_place *place), void *data);
bool journal_index_get(const struct journal_index *x, struct journal_key key,
		       struct journal_place *ret);
/* The last one from `lo` to before `hi`. */
bool journal_index_last(const struct journal_index *x, struct journal_key lo, struct journal_key hi,
			struct journal_place *ret);

struct journal_slice {
	struct journal_block **blocks;
	size_t count;
	struct journal_key lo, hi;
	size_t block; /* where journal_slice_next() is */
	unsigned entry;
};

void journal_slice_take(struct journal_index *x, struct journal_key lo, struct journal_key hi,
			struct journal_slice *ret);
void journal_slice_release(struct journal_slice *s);
/* NULL: there are no more. Without the lock. */
const struct journal_entry *journal_slice_next(struct journal_slice *s);

#endif
