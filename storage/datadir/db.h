/* db.h: a node's data directory: who we are, log/ and state/, marks, and the threads over them.
 *
 *	DIR/lock    held while we run
 *	DIR/node    identity: format, cluster uuid, node id, number of partitions
 *	DIR/marks   marks.h
 *	DIR/log/    kv_journal.h; large chunks of bodies stand in DIR/bulk/, bulk.h
 *	DIR/state/  RocksDB; DIR/reserve is for a full disk, room.h
 *	DIR/aside/  aside.h
 *	DIR/words/  the search index, text_index.h: made out of state/ by indexer.h
 *
 * Where the rules of storage stand, each marked by its name:
 *	S1  pure cut: rows and the partition row that says C in one batch   flusher.h, cut.h
 *	S2  records carry final values; only the flusher reads              cut.h, overlay.h
 *	S3  what is pending can be read                                     young.h, store_message.c
 *	S4  one loader: a snapshot, then the entries above its C            load.h
 *	S5  nothing that is not committed is applied, also at start         partition.h
 *	S6  the log is cut up to what is on the disk, not what is applied   flusher.c, kv.h
 *	S7  the log that is not flushed is bounded; how a flush is forced   flusher.h, kv.h
 *	S8  how log and state join at start                                 db.h (enum seam), log.h
 *	S9  generations of a partition's rows                               generation.h, store.h
 *	S10 a partition's rows for a learner                                row_stream.h
 *	S11 results of ops are looked up for a while after a start          dedup.h
 *	S12 what is collected is looked at again when it goes               janitor.h
 *	S13 pending is bounded: evaluation waits                            flusher.h
 *	S16 flag changes are written late                                   flusher_due.c
 *	S17 the log that is retained for others has a budget                log_budget.h
 *
 * DIR/node has format 1 on a standalone node and 2 on a cluster node. The --from of `tidemark node
 * init` converts the first into the second, and `tidemarkd --restored` converts a backup that has
 * all partitions back. The log's files and rows, the keys of state/, snapshots, DIR/marks and
 * DIR/etcd have format 1. Older directories are completed as follows:
 *
 *   - A log that is still a RocksDB is converted at startup (log_upgrade.h).
 *   - A log that has only the version of a configuration gets the rest at its next change.
 *   - Missing column families are created when state/ is opened.
 *
 * Thread: main. Call db_open() after forking. */
#ifndef STORAGE_DATADIR_DB_H
#define STORAGE_DATADIR_DB_H

#include "storage/base/buf.h"
#include "storage/datadir/identity.h"
#include "storage/indexer/indexer.h"
#include "storage/kv/keys.h"
#include "storage/log/log.h"
#include "storage/state/flusher.h"
#include "storage/state/store.h"
#include "storage/state/young.h"

struct bulk_reader;
struct cold_cache;
struct object_stores;

/* What becomes of DIR/words. */
enum db_index { DB_INDEX_LEFT, DB_INDEX_KEPT_UP, DB_INDEX_REMOVED };

struct db_options {
	const char *dir;
	unsigned partitions; /* for a new directory; 0: 256. An old one keeps its own */
	size_t cache_bytes;  /* block cache of state/; 0: 64 MiB */
	unsigned open_files; /* of state/; 0: ROCKS_OPEN_FILES */
	unsigned cores;      /* from which the numbers of threads are derived; 0: one */
	bool must_exist;     /* a directory without a node is an error (ops/check) */
	bool read_only;      /* no file changes, and db_start() must not be called */
	bool accepts_loss;   /* a state/ that would be refused is used or replaced (safeguard.h) */
	bool has_replicas;   /* as well, because other nodes have the data */
	uint32_t flush_ms;   /* of the flusher; 0: FLUSH_MILLISECONDS */
	enum db_index index;
	struct index_sizes index_sizes; /* without a number of compactions, one for each indexer */
	bool tolerates_damage;          /* open state/ even if tables are damaged, to repair it */
	bool ignores_filters;           /* set by db_open() when it has met a damaged one (RK5) */
	struct object_stores *objects;  /* outlives the db; NULL: there are no stores */
};

struct db {
	struct db_identity identity;
	struct bulk *bulk; /* NULL: of a simulation */
	struct room *room; /* as well */
	struct kv *log_kv;
	struct kv *state_kv;
	struct marks *marks;
	struct young *young;
	struct gone_rows *gone;
	struct deletions *deletions;
	struct log *log;
	struct store *store;
	struct flusher *flusher;
	struct text_index *index;      /* NULL: there is none, or it could not be opened */
	struct indexer *indexer;       /* as well */
	struct object_stores *objects; /* as in db_options */
	struct cold_cache *cold;       /* NULL without `objects` */
	struct bulk_reader *bulk_hold; /* prevents the removal of files from bulk/; or NULL */
	bool has_whole_indexes;        /* state/ was opened to write the tables of 0.14.0 */
	int lock_fd;                   /* -1: none */
	bool stepped; /* no threads: log_step() and flusher_step() are somebody else's (tests/sim)
		       */
};

/* Opens or makes all of it; no thread runs yet. On failure `why` has one line for people. ERR_BUSY:
 * another process holds the lock; ERR_BAD_INPUT: an identity of another format. On 0 *ret owns it:
 * db_close(). ERR_CORRUPT: see safeguard.h. */
int db_open(const struct db_options *o, struct db **ret, struct buf *why);
/* Returns a db without any part, for db_close(). */
struct db *db_new(void);
/* Put a node's parts together over stores that are open already; takes them over, also on failure.
 * tests/sim brings a simulated disk. The result is `stepped`. */
int db_assemble(const struct db_identity *id, struct kv *log_kv, struct kv *state_kv,
		struct marks *marks, struct db **ret);
/* Start log writer and flusher. */
int db_start(struct db *db);
/* A last cut and flush, then everything is closed. Loops have ended or are quiet. Accepts NULL,
 * leaves NULL. */
void db_close(struct db **db);

/* The disk is full, or nearly: what adds to it is refused. Thread: any. */
bool db_is_short(const struct db *db);

/* After db_close(): something still waits for a disk, and exit() would wait for it; nothing is lost
 * if the process ends without that. */
bool db_left_threads(void);

/* How log and state of a partition join (rules S8, R11). */
enum seam {
	SEAM_FINE,    /* replay base.seq < C .. last */
	SEAM_BEHIND,  /* the log ends below C: begin it anew at C (log_write.begin) */
	SEAM_DAMAGED, /* the log begins above C, or has another version at C */
};
struct db_partition {
	struct pgen p;
	struct log_bounds log;
	struct log_pos applied; /* C */
	struct log_pos mark;    /* what was acknowledged once */
	enum seam seam;
	bool installing;    /* S9: the log's new beginning is what was missing; SEAM_BEHIND */
	bool short_of_mark; /* max(log end, C) does not reach the mark: damaged (R11) */
	bool mark_damaged; /* the mark is gone or cannot be read: whether it is reached is not known
			    */
};
/* After db_open(), before anything is written. */
int db_partition(struct db *db, partition_id p, struct db_partition *ret);

#endif
