/* kv_rocks_private.h: the inside of kv_rocksdb.h; for kv_rocks*.c alone. */
#ifndef STORAGE_KV_KV_ROCKS_PRIVATE_H
#define STORAGE_KV_KV_ROCKS_PRIVATE_H

#include "storage/kv/rocks.h"

enum { ROCKS_TIERS = KV_MEMORY + 1 };

struct kv_rocksdb {
	struct kv kv;

	/* Fixed at open. */
	char *dir;
	size_t buffer_bytes;
	unsigned threads, open_files;
	bool tolerates_damage, uses_zstd, whole_indexes;
	bool owns_cache;
	bool beside; /* opened by kv_reopen(), with the other one's cache */
	rocksdb_cache_t *cache;
	rocksdb_readoptions_t *newest[ROCKS_TIERS];
	struct kv_rocksdb *rebuilds; /* the store whose kv_create_beside() created it, or NULL */
	bool lacks_intact_data;      /* which that store has; set before kv_replace() */

	_Atomic(struct rocks *) now;
	_Atomic bool is_rebuilding; /* the store of kv_create_beside() exists */
	_Atomic bool deleted;       /* bodies, since room is scarce, as far as we know */

	/* Held by the thread that relies on RocksDB's options for blob garbage collection. */
	pthread_mutex_t blob_options;
	bool was_collecting_reset; /* an erasure step has turned it off; under that lock */

	/* The flusher's. */
	double collects;  /* from so much of the blob files, the oldest; see kv_rocks_tidy() */
	bool hurries;     /* as set_hurry() was told */
	bool rests;       /* as kv_rest() was told */
	uint64_t leaving; /* the last blob file of a pass, see begin_pass(); 0: none is under way */
	unsigned next;    /* ... the partition whose turn it is */
	uint64_t copying; /* ... and how much room it may take */
	bool is_wary;     /* ... one found none */
	struct rocks *older; /* in whose places others came */
};

static inline struct kv_rocksdb *kv_rocks_of(struct kv *kv)
{
	return (struct kv_rocksdb *)kv;
}

/* Until kv_rocks_leave() it is not closed. One that is replaced at this moment sees the number
 * rise, or we see the other one. */
struct rocks *kv_rocks_enter(struct kv_rocksdb *k);
void kv_rocks_leave(struct rocks *r);

/* ---- kv_rocks_read.c: of struct kv_ops ---- */

int kv_rocks_snapshot(struct kv *kv, struct kv_snapshot **ret);
void kv_rocks_release(struct kv *kv, struct kv_snapshot *s);
int kv_rocks_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
		 struct buf *ret);
int kv_rocks_get_tier(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key,
		      struct buf *ret);
int kv_rocks_get_many(struct kv *kv, enum kv_tier t, enum kv_family f, const struct span *keys,
		      size_t count, kv_found_fn fn, void *data);
int kv_rocks_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		     struct kv_range range, kv_row_fn fn, void *data);
int kv_rocks_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data);
bool kv_rocks_figure(struct kv *kv, const char *name, uint64_t *ret);

/* ---- kv_rocks_files.c: likewise ---- */

size_t kv_rocks_files(struct kv *kv, struct kv_file **ret);
/* Works like kv_rocks_files(), but leaves the sizes of the blob files 0, which cost a call each. */
size_t kv_rocks_file_names(struct kv *kv, struct kv_file **ret);

/* ---- kv_rocks_replaced.c ---- */

struct aside_item;
/* Keeps the store aside that `rebuilt` is about to replace. *ret may be set after an error too. */
int kv_rocks_keep_replaced(const struct kv_rocksdb *rebuilt, struct aside_item *ret);

/* ---- kv_rocks_tidy.c: of struct kv_ops ---- */

uint64_t kv_rocks_tidy(struct kv *kv, bool hurry);
void kv_rocks_rest(struct kv *kv, bool rests);
/* Makes compactions copy the live values out of this share of the blob files, the oldest. */
void kv_rocks_collect_blobs(struct rocks *r, double share);

/* ---- kv_rocks_erase.c: likewise ---- */

int kv_rocks_erase(struct kv *kv, struct kv_erasure *e);
/* Makes an erasure that is in progress start again when it meets this store. */
int kv_rocks_mark_rebuilt(const struct rocks *r);

#endif
