/* kv_rocksdb.h: state/ as kv.h wants it, over RocksDB: four families, without a WAL. Open after
 * forking. */
#ifndef STORAGE_KV_KV_ROCKSDB_H
#define STORAGE_KV_KV_ROCKSDB_H

#include "storage/base/buf.h"
#include "storage/kv/kv.h"

enum { ROCKS_OPEN_FILES = 1024 };

/* A writable instance deletes every table and blob file that its manifest does not list. */
enum rocks_access {
	ROCKS_CREATE, /* creates the store if there is none; the directory's parent must exist */
	ROCKS_WRITE,  /* the store must exist */
	ROCKS_READ,   /* changes no file, and opens the store even if tables are damaged */
};

struct kv_rocksdb_options {
	const char *dir;
	enum rocks_access access;
	size_t cache_bytes;    /* block cache */
	size_t buffer_bytes;   /* of rows that are not on the disk yet; 0: as state/ */
	unsigned open_files;   /* tables and blob files; 0: ROCKS_OPEN_FILES */
	unsigned threads;      /* for flushes and compactions */
	bool tolerates_damage; /* open it even if a table is damaged, but without compactions */
	bool ignores_filters;  /* RK5; a store that is written then makes no compactions */
	bool uses_zstd;        /* for the tables' rows instead of LZ4, which is faster */
	bool whole_indexes; /* write tables as 0.14.0 does, which cannot verify partitioned ones */
};

/* Returns the number of `threads` with which a store runs so many compactions at a time. */
unsigned kv_rocksdb_threads_for(unsigned compactions);
/* On failure `why` has RocksDB's own words. On 0 *ret owns it: kv_close(). */
int kv_rocksdb_open(const struct kv_rocksdb_options *o, struct kv **ret, struct buf *why);
/* Evicts the cached blocks that are not in use. Does nothing if `kv` has another back end. */
void kv_rocksdb_drop_cache(struct kv *kv);
/* All rows of a log/ from before it had files of its own; for log_upgrade.h. As kv_iterate(). */
int kv_rocksdb_read_log(const char *dir, kv_row_fn fn, void *data, struct buf *why);

/* Takes one step toward freeing the space of the bodies whose deletions are flushed. Works like
 * kv_erase(), but rewrites only the bodies' files, and only the kinds with enough garbage. If it is
 * thorough, any garbage is enough. */
int kv_rocksdb_reclaim(struct kv *kv, struct kv_erasure *e, bool is_thorough);

#endif
