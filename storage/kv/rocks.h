/* rocks.h: one RocksDB over a directory of its own, as kv_rocksdb.c uses it, and how another takes
 * its place.
 *
 * Invariants:
 *   RK1  no thread writes while one has it flushed: else a flush of all families leaves out one
 *        that was empty when it began, and what is on the disk is not the state of one moment.
 *        Writes may be concurrent; RocksDB starts its own flushes between groups of writes.
 *   RK2  after an error in the background nothing is written to it and nothing flushed any more.
 *        What RocksDB 7.8 does then by itself can end in a flush that never returns, and a quota
 *        that is reached it holds to be lasting. Reads go on, and what it had in memory is brought
 *        to another one, which is opened over the same files (rocks_copy.h).
 *   RK3  it is closed when nobody uses it any more, by a thread of its own if it is broken: that
 *        may take forever.
 *   RK4  a compaction that meets what cannot be read fails each time, and with it all writes: the
 *        next one makes none. Whoever wants what cannot be read is told; all else goes on.
 *   RK5  a damaged filter costs no rows. RocksDB refuses a whole table if a partition of its filter
 *        is damaged, so a read that meets one breaks the instance, and the next ignores filters.
 *
 * To flush all families atomically (S7), the node requests the compaction of an empty family, which
 * flushes all of them as a side effect. RocksDB's C functions for flushing would flush them
 * separately, or only one of them.
 *
 * A failed instance keeps its directory, state.gone-N, until its last read has ended and it is
 * closed. Its hard links keep tables on the disk meanwhile. Deleting them earlier would free
 * little, because most are open, and a read may still need the others. Its flushes and compactions
 * are cancelled immediately, because they would wait for space while their half-written files
 * occupy the disk.
 *
 * Thread: any. */
#ifndef STORAGE_KV_ROCKS_H
#define STORAGE_KV_ROCKS_H

#include "storage/base/buf.h"
#include "storage/kv/kv.h"
#include "storage/kv/kv_rocksdb.h"

#include <pthread.h>
#include <rocksdb/c.h>
#include <stdatomic.h>

enum { ROCKS_FAMILIES = KV_FAMILIES_STORED + 1 }; /* the last is "default", and empty */
enum { ROCKS_QUIETEST_LOG = 5 }; /* HEADER_LEVEL, the highest valid info log level */
/* An empty file in a store that was rebuilt after the last erasure started (kv_rocks_erase.c). */
#define ROCKS_REBUILT_FILE "REBUILT"

struct rocks {
	/* Fixed at open. */
	rocksdb_t *db;
	rocksdb_options_t *options[ROCKS_FAMILIES];
	rocksdb_column_family_handle_t *handles[ROCKS_FAMILIES];
	rocksdb_writeoptions_t *unsynced;
	rocksdb_readoptions_t *persisted;
	struct tombstones *tombstones; /* rocks_tombstones.h */
	int dir_fd;
	unsigned flush_threads, compaction_threads; /* its share of the process's */
	bool still;                                 /* RK4 */
	bool is_read_only;

	/* Set before others see it. */
	uint32_t number; /* among the instances of its store */
	uint32_t epoch;  /* kv_epoch() */

	/* Shared. */
	_Atomic uint32_t users;
	_Atomic int broken; /* OK, ERR_NO_SPACE, ERR_IO, ERR_CORRUPT */
	_Atomic bool buried;
	_Atomic bool damaged; /* a read has failed */

	/* Under `lock`. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	unsigned writers; /* in rocks_write() */
	bool taken;       /* RK1: no further write begins */
	bool flushing;    /* ... and a thread waits for RocksDB */
	uint64_t flushes;
	struct rocks_range {
		enum kv_family family;
		struct buf lo, hi;
		bool whole;
	} compacted; /* after the flush at hand; lo empty: nothing */

	/* Whoever replaced it. */
	char *away; /* where its directory is now; NULL: where it was */
	struct rocks *older;
};

struct rocks_options {
	const char *dir;
	enum rocks_access access;
	rocksdb_cache_t *cache;
	size_t buffer_bytes; /* 0: as state/ */
	unsigned threads;
	unsigned open_files;           /* 0: ROCKS_OPEN_FILES */
	bool still;                    /* no compactions */
	bool ignores_filters;          /* RK5; `still` implies it */
	bool uses_zstd, whole_indexes; /* as in kv_rocksdb_options */
	bool lenient; /* open it even if a table is damaged; reads of that table fail */
};

const char *rocks_family_name(unsigned family);
/* RocksDB's words become a code of ours; takes the string. */
int rocks_err(char *text, struct buf *why);
/* Works like rocks_err() for the error of a read, and records the damage that it reveals. */
int rocks_read_err(struct rocks *r, char *text);

/* On 0 *ret owns it. */
int rocks_open(const struct rocks_options *o, struct rocks **ret, struct buf *why);
/* Nobody uses it, or will. Waits for some seconds at most; what is left then, the process takes
 * with it (rocks_unburied()). */
void rocks_close(struct rocks *r);
/* Closes it later, and deletes its directory, which is at `away` now. rocks_close() is called all
 * the same, at the end. */
void rocks_bury(struct rocks *r, const char *away);
/* How many cannot be closed, or not yet: exit() would wait for their threads. */
unsigned rocks_unburied(void);
/* How many of these still have their directory. One that cannot be closed loses it nevertheless. */
unsigned rocks_undeleted(void);

/* OK, ERR_NO_SPACE (not now, whatever the reason is). `tombstones` lists the batch's range
 * deletions (tombstone_list_put()). */
int rocks_write(struct rocks *r, rocksdb_writebatch_t *batch, struct span tombstones);
/* All families at once. OK: everything that was written before is on the disk. */
int rocks_flush(struct rocks *r);
/* The same, and what was deleted of a range leaves the disk. `whole`: also tables that have nothing
 * deleted are written anew, so that their values leave old blob files (kv_rocks_tidy()). */
int rocks_compact(struct rocks *r, enum kv_family f, struct kv_range range, bool whole);
/* Rewrites all tables that overlap a range, including its upper bound, down to the last level.
 * Unlike rocks_compact(), it lets other threads write meanwhile. A tombstone may quote range.lo.
 * Returns ERR_CLOSED if *cancel (which may be NULL) became true. */
int rocks_rewrite(struct rocks *r, enum kv_family f, struct kv_range range,
		  const _Atomic bool *cancel);
/* Flushes, and on OK keeps all writers waiting until rocks_resume(). If `is_replaced`, they then
 * fail with ERR_NO_SPACE, and repeat their write on the new instance. */
int rocks_pause(struct rocks *r);
void rocks_resume(struct rocks *r, bool is_replaced);
/* How much of the tables of bodies may be written anew at a time, when all of one partition are. */
bool rocks_tables_beside(struct rocks *r, uint64_t *ret);
/* The oldest blob files that have `least` to `most` bytes together, as many as can be: the number
 * of the last of them; 0: none. */
uint64_t rocks_oldest_blobs(struct rocks *r, uint64_t least, uint64_t most);
/* How many of RocksDB's `files` blob files are those up to `last`. There may be more in the
 * directory, which only somebody who reads still has. */
uint64_t rocks_blobs_left(struct rocks *r, uint64_t files, uint64_t last);
/* Everything that was written before, as a RocksDB of its own at `to`, where nothing is yet. Its
 * tables are links. */
int rocks_checkpoint(struct rocks *r, const char *to);
/* Why nothing is taken any more, or OK. Looks for errors in the background as well. */
int rocks_broken(struct rocks *r);

#endif
