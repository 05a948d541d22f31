/* flusher_private.h: the flusher's state, for its files alone:
 *
 *	flusher.c         what was applied is cut into rows, and the log behind what is on the disk
 *	flusher_due.c     which partitions a turn writes, and which may wait
 *	flusher_room.c    when rows have to go to the disk at once, and how room comes back
 *	flusher_reopen.c  state/ is opened again after a disk has refused something
 *	flusher_replace.c a rebuilt state/ replaces a damaged one */
#ifndef STORAGE_STATE_FLUSHER_PRIVATE_H
#define STORAGE_STATE_FLUSHER_PRIVATE_H

#include "storage/base/err.h"
#include "storage/base/workpool.h"
#include "storage/log/entries.h"
#include "storage/state/cut.h"
#include "storage/state/flusher.h"
#include "storage/state/visitor_cache.h"

#include <pthread.h>

/* A written cut whose rows may not be on the disk yet. */
struct written {
	struct written *newer;
	struct log_pos applied;
	size_t entries;
	size_t bytes;
	uint64_t when_ms;
};

struct flush_state {
	struct flush_partition *owner;
	partition_id partition;

	bool is_writing; /* a writer works on it; under the flusher's lock */

	/* Under its lock, or while the gate is held for writing during a turn. */
	pthread_mutex_t lock;
	/* Added, but more belongs to them (entry_group.h): not pending yet, nor counted. The rest
	 * may never come. */
	struct entries group;
	struct entries pending; /* what the loop added */

	/* The flusher's only. */
	struct entries cutting; /* taken from pending, not in state/ yet */
	struct visitor_cache visitors;
	struct written *oldest, *newest;
	struct log_pos persisted; /* as it was read last */
	struct log_pos truncated; /* as asked for */
	struct log_write truncation;
	_Atomic bool truncating; /* the log writer has it */
	bool is_replaced;        /* flushed_seq does not describe the rows of the rebuilt state/ */
};

/* The means of one thread to write flush batches. */
struct flush_writer {
	struct job job; /* first */
	struct flusher *flusher;
	struct cut *cut;
};

/* The step of a turn in which the writers share the partitions. */
struct flush_writing {
	uint64_t now_ms;
	size_t next;      /* the first index of `states` that no writer has taken */
	unsigned helpers; /* that have not finished */
	int result;       /* the first error */
};

struct flusher {
	struct kv *state;
	struct young *young;
	struct deletions *deletions;
	struct log *log;
	struct room *room;
	void (*news)(void *data, partition_id p, const struct cut_news *news, size_t count);
	void *news_data;
	uint32_t flush_ms;
	uint32_t unflushed_seconds;
	unsigned opens_max;           /* that fail */
	struct flush_writer *writers; /* the first one is used by the thread that runs the turn */
	unsigned writer_count;
	struct workpool *helpers; /* run the other writers; NULL: there are none */

	pthread_mutex_t lock;
	pthread_cond_t changed; /* any of what follows */
	struct flush_state **states;
	size_t state_count, state_capacity;
	struct flush_state *current; /* the flusher works on it: wait */
	struct flush_writing writing;
	uint64_t asked, all_asked, persist_asked, answered;
	uint64_t held_at; /* when that is answered nothing more is done; 0: go on */
	int answer;
	bool stopping;
	bool started;
	pthread_t thread;
	pthread_rwlock_t gate;
	pthread_mutex_t holder; /* from flusher_hold() to flusher_go_on() */

	/* Held during flusher_step(). Another thread that holds it may act as the flusher. */
	pthread_mutex_t turn;

	/* The flusher's only. */
	struct key key;
	struct buf row;
	struct arena arena;
	uint64_t next_cut_ms;
	unsigned next_phase;
	uint64_t busy_ms; /* when a turn last found new entries */
	uint64_t next_check_ms;
	uint64_t next_look_ms;
	uint64_t copying_bytes; /* as kv_tidy() says */
	uint64_t next_open_ms;  /* state/, again; */
	unsigned failed_opens;  /* lately, and not for want of room */

	_Atomic int error; /* final */
	_Atomic uint64_t unflushed_entries;
	_Atomic size_t pending_bytes;
	_Atomic size_t late_bytes; /* the part of it that the last turn left waiting */
	_Atomic uint64_t cuts, entries, rows, bytes, forced_flushes, truncations, cut_ns,
		full_retries, reopened, unflushed_bytes, queue_changes;
};

static inline void flusher_count(_Atomic uint64_t *c, uint64_t n)
{
	atomic_fetch_add_explicit(c, n, memory_order_relaxed);
}

static inline uint64_t flusher_counted(const _Atomic uint64_t *c)
{
	return atomic_load_explicit(c, memory_order_relaxed);
}

/* Errors that may pass. */
static inline bool flusher_passes(int rc)
{
	return rc == ERR_NO_SPACE || rc == ERR_NO_MEMORY;
}

/* ---- flusher.c ---- */

/* Returns the partition's state, or NULL if it is not registered. The caller holds the lock. */
const struct flush_state *flusher_find(const struct flusher *fl, partition_id p);
/* The i-th partition becomes the current one; false: there are no more. A slot may be empty. */
bool flusher_enter(struct flusher *fl, size_t i, struct flush_state **ret);
/* The partition gets no further cut; its entries stay in the log. */
void flusher_give_up(struct flusher *fl, struct flush_state *s, int rc);
/* What has come to the disk since? That part of the log may go. */
void flusher_check_partitions(struct flusher *fl);

/* ---- flusher_due.c ---- */

/* Moves the pending entries of the partitions that are due to `cutting`, all as of one moment.
 * Returns the number of partitions that have entries there. */
size_t flusher_take_due(struct flusher *fl, uint64_t now_ms, bool is_periodic, bool takes_all);

/* ---- flusher_room.c ---- */

int flusher_persist_if_due(struct flusher *fl, uint64_t now_ms, bool persist);
void flusher_look_at_room(struct flusher *fl);

/* ---- flusher_reopen.c ---- */

/* OK: it is open again. ERR_NO_SPACE: not yet; ERR_IO: it can't be. */
int flusher_open_again(struct flusher *fl, uint64_t now_ms);

#endif
