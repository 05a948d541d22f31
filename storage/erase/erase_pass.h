/* erase_pass.h: one pass over the data directory. It leaves no file that contains a row, a log
 * entry or a word that was deleted from state/ before the pass began.
 *
 * The pass consists of parts, each of which advances in short steps. A part that has to wait does
 * not stop the later ones, which may free the space that it needs.
 *
 * Deleted data leaves each kind of file as follows:
 *
 *   SST           Each family is compacted to the last level, one key range at a time, while the
 *                 flusher keeps writing (kv_rocks_erase.c).
 *   blobs         Further compactions copy the live bodies out of the oldest files, in batches that
 *                 fit into the free space.
 *   MANIFEST      It quotes the first and last keys of former tables, and keys contain names.
 *                 RocksDB is reopened, and writes a new one.
 *   words/        The indexer deletes the rows of deleted accounts and words.before. The files are
 *                 then rewritten like those of state/.
 *   log/          All logs are truncated, the remaining entries move to new files, and all reused
 *                 files are deleted.
 *   bulk/         Each file that contains a deleted chunk is emptied and removed (bulk_sweep.h).
 *                 Compressed files are spared unless their group is marked (erase_facts.h).
 *   aside/        Items are marked, and deleted later (erase_aside.h).
 *   copy          The pass waits until the backup that reads the copy has ended.
 *
 * A compaction that meets a damaged block changes nothing, and the pass waits for the rebuild. A
 * rebuild can copy rows that are deleted meanwhile, so the pass never ends during one, and rewrites
 * the new store from its beginning. The empty file state/REBUILT records this across restarts. Each
 * rebuild also counts as a deletion, like a snapshot from another replica.
 *
 * Thread: the eraser's, unless stated otherwise. */
#ifndef STORAGE_ERASE_ERASE_PASS_H
#define STORAGE_ERASE_ERASE_PASS_H

#include "storage/backup/data_copy.h"
#include "storage/erase/erase_aside.h"
#include "storage/erase/erasure_file.h"

struct erase_pass; /* opaque; it is reused for each pass */

struct erase_pass_options {
	struct db *db;
	struct data_copy *copy;
	const char *dir;
	struct erasure_state *state; /* receives the progress that survives a restart */
	const _Atomic bool *cancel;  /* when it becomes true, no further step may follow */
	struct erase_aside *aside;
};

struct erase_pass *erase_pass_new(const struct erase_pass_options *o); /* never NULL */
/* After db_close(), because other threads may still use it after a canceled step. */
void erase_pass_free(struct erase_pass *p);

struct erase_step {
	enum { PASS_ADVANCED, PASS_WAITS, PASS_ENDED } outcome;
	const char *activity; /* a constant text for people */
	int error;            /* why it waits */
	uint64_t written_bytes;
	/* state/ is done, and bulk/ must wait for the log, which an absent standby can retain for
	 * days. Other threads may change both until a later step clears this. */
	bool awaits_log;
};
/* Takes the next step; the one after PASS_ENDED starts a new pass. An urgent pass gives up the log
 * that is retained for the next backup, and on a full disk the search index. */
struct erase_step erase_pass_step(struct erase_pass *p, bool is_urgent);
/* Limits the next pass to bulk/. Call it before the first step. */
void erase_pass_limit_to_bulk(struct erase_pass *p);

/* Returns the last log entry that the pass wants truncated, or 0. Thread: any. */
log_seq erase_pass_log_limit(const struct erase_pass *p, partition_id id);

#endif
