/* eraser_private.h: the eraser's state, shared by its files.
 *
 *   eraser.c          the thread and its rounds; requests
 *   eraser_pending.c  which deletions are pending, and since when */
#ifndef STORAGE_ERASE_ERASER_PRIVATE_H
#define STORAGE_ERASE_ERASER_PRIVATE_H

#include "storage/erase/aside_keeper.h"
#include "storage/erase/erase_pass.h"
#include "storage/erase/eraser.h"
#include "storage/erase/sweeper.h"

#include <pthread.h>

/* What other threads and the eraser's thread exchange about one partition. */
struct partition_signals {
	_Atomic uint64_t round;   /* that awaits the leader; 0: none. Changed under the lock */
	_Atomic uint64_t seq;     /* that the rows here must reach; 0: they have */
	_Atomic bool was_in_sync; /* since the last update of the pending deletions */

	/* Under the lock. */
	bool is_optional; /* the partition had no rows here when the collection began */
	bool is_answered; /* by the leader, with: */
	log_seq leader_seq;
};

struct eraser {
	/* Fixed. */
	struct db *db;
	const char *dir;
	struct erase_pass *pass;
	struct erase_aside *aside;
	struct aside_keeper *keeper;
	struct sweeper *sweeper;
	struct partition_signals *signals;

	/* Main's. */
	pthread_t thread;
	bool is_started;

	/* Shared, under `lock`. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct erasure_settings new_settings;
	struct erasure_requests requests; /* `state` has a copy for the file */
	struct eraser_figures figures;
	int64_t oldest_deletion; /* pending or running */
	const char *activity;
	const char *blocker; /* what the items in DIR/aside wait for; NULL: none blocks */
	_Atomic bool is_stopping;
	_Atomic bool is_urgent; /* the current or last pass */
	_Atomic uint64_t collection_began_ms;

	/* The thread's. */
	struct erasure_settings settings;
	struct erasure_state state;
	struct aside_backlog backlog;
	uint64_t round;
	bool *is_unchecked; /* by partition: it was not compared with the file yet */
	bool *lost_account; /* by partition: deletions.h has reported the deletion and its time */
	bool *must_recount; /* by partition: deletions.h may have missed a deletion */
	struct buf saved;   /* the contents of the file */
	uint64_t next_save_ms;
	struct reclaimer reclaimer;
};

/* Reads the file, or assumes that nothing was ever erased. */
void eraser_load(struct eraser *e);
/* Brings e->state up to date with the deletions and the partitions. */
void eraser_update_pending(struct eraser *e, int64_t now);
/* Writes the file if e->state has changed. New times in `in_sync_at` alone are written once an
 * hour, or if `is_final`. */
void eraser_save(struct eraser *e, bool is_final);
/* Returns since when the oldest copy of a partition has been out of sync, or 0 (ER3). */
int64_t eraser_oldest_copy(const struct eraser *e);

/* ER4: returns whether the partition's last recorded collection does not cover the last request. */
bool eraser_lacks_collection(const struct eraser *e, partition_id p);

/* Returns whether a request waits for a round. The lock is not held. */
bool eraser_has_open_request(struct eraser *e);

#endif
