/* indexer_private.h: the indexer's inside; for indexer*.c alone.
 *
 *   indexer.c             one thread: what it does next
 *   indexer_queue.c       the mailboxes that wait for their turn
 *   indexer_group.c       all threads together
 *   indexer_mailbox.c     the mails of one mailbox
 *   indexer_sorted.c      what SORT compares of them
 *   indexer_cold.c        the limit on reads from object stores
 *   indexer_erase.c       its part of an erasure pass
 *   indexer_partition.c   what a partition has that is not in the index, and the other way round
 *   indexer_sweep.c       the hourly removal of deleted mailboxes and expunged messages
 *
 * Thread: the indexer's, if nothing else is said. */
#ifndef STORAGE_INDEXER_INDEXER_PRIVATE_H
#define STORAGE_INDEXER_INDEXER_PRIVATE_H

#include "storage/base/hash_key.h"
#include "storage/base/thread.h"
#include "storage/index/index_copy.h"
#include "storage/indexer/indexer.h"

#include <pthread.h>

/* A mailbox with mails that are not in the index yet. */
struct waiting {
	struct mailbox_key key; /* first */
	account_id account;
	uint64_t messages;
	uint64_t first_ms; /* boot time: since when the first of them waits */
	uint64_t due_ms;   /* boot time: when its turn comes; 0: now */
	uint64_t number;   /* orders those with the same due_ms */
	bool must_sort;    /* it lacks sort keys, even of older mails */
	bool needs_store;  /* its next body is cold */
};

/* An account with segments that may have to be merged. */
struct unmerged {
	struct mailbox_key key; /* first; of no mailbox, but of the account */
	unsigned segments;      /* since the last time */
};

/* The cold bodies that were read since the last pause. */
struct cold_burst {
	unsigned bodies;
	uint64_t bytes;
	uint64_t resume_ms; /* boot time: the end of that pause */
};

/* While this stays the same, a partition's rows only advance. */
struct rows_version {
	uint32_t generation;
	uint32_t epoch; /* of state/, which may fall back when it is reopened */
};

/* Why the next sweep visits a partition. */
enum sweep_reason {
	SWEEP_MAILBOXES = 1, /* one was deleted, or may have another UIDVALIDITY */
	SWEEP_ALL = 2,       /* its changes are unknown */
	SWEEP_RETRY = 4,     /* some messages could not be indexed, so it is looked through again */
};

struct sweep {
	uint8_t *reasons;   /* by partition: a set of enum sweep_reason */
	GHashTable *shrunk; /* the accounts that have lost messages */
	uint64_t next_ms;   /* boot time: when the next sweep begins */

	/* The running sweep visits the partitions, and then the accounts. */
	bool visits_partitions;
	unsigned next_partition;
	GArray *accounts; /* struct mailbox_key */
};

struct note;

struct indexer_group {
	unsigned count;
	struct indexer *at[INDEX_SHARDS_MAX]; /* by shard */

	pthread_mutex_t lock;
	pthread_cond_t changed;
	_Atomic bool is_pausing; /* the first thread has the index to itself, or waits for that */
	unsigned working;        /* other threads between indexer_enter() and indexer_leave() */
};

/* One thread with its shard of the index. The functions of indexer.h take the first one. */
struct indexer {
	struct indexer_options o;
	struct indexer_group *group;
	unsigned shard;
	struct store *store; /* our own, without young (IX2) */
	uint64_t quiet_ms;
	pthread_t thread;
	bool started;
	_Atomic bool stopping;
	_Atomic bool must_rebuild;

	pthread_mutex_t lock; /* for naps alone: nobody else waits for it (IX2) */
	pthread_cond_t changed;

	_Atomic(struct index_erasure *) erasure; /* the eraser sets it, the thread takes it */

	/* The flusher adds, the thread takes all. */
	_Atomic(struct note *) notes;
	_Atomic unsigned note_count;
	_Atomic uint32_t *looked_at; /* generation of each partition; 0: look again */

	/* The thread's. */
	struct rows_version *aligned; /* by partition, those for which IX7 holds; {0}: none */
	GHashTable *waiting;          /* struct waiting */
	GTree *turns;                 /* the same, in the order of their turns */
	uint64_t queued;              /* the last struct waiting.number */
	GHashTable *unmerged;         /* struct unmerged */
	_Atomic uint64_t messages;    /* in all of them and in notes; anyone reads */
	_Atomic uint64_t oldest_ms; /* the first of all first_ms; 0: nothing waits; anyone reads */
	uint64_t next_age_ms;       /* when it is looked for again */
	uint64_t next_look_ms;      /* while mailboxes have their turns */
	uint32_t index_resets;      /* text_index_resets() at the last look */
	struct sweep sweep;
	unsigned naps_in_need; /* one after the other */
	_Atomic uint64_t given_up;
	bool hurries; /* the mailbox at hand is wanted (text_index_want()) */
	struct thread_pace pace;
	struct cold_burst cold;
	struct arena arena; /* of the mail at hand */
	struct buf shape;
	partition_id partition;
	struct store *bodies; /* a view of `store` while a segment is written */
	guid guid;
};

/* Creates the group's next shard, without starting its thread. */
int indexer_shard_new(const struct indexer_options *o, struct indexer_group *g,
		      struct indexer **ret);
void indexer_shard_free(struct indexer *x);
void *indexer_run(void *data); /* the thread of a shard */

/* All threads except the first one use the index only between these two calls. */
void indexer_enter(struct indexer *x);
void indexer_leave(struct indexer *x);
/* Between these two calls, the first thread has the whole index to itself (IX4). */
void indexer_pause_others(struct indexer *x);
void indexer_resume_others(struct indexer *x);

/* Makes `p` the partition at hand, until text_index_release(). Returns false if the partition has
 * to be left alone (IX5). */
bool indexer_claim(struct indexer *x, partition_id p);
/* Establishes IX7 for the partition at hand, unless it holds already. */
int indexer_align(struct indexer *x);
/* Returns whether rows of the partition may have vanished since then (IX3). */
bool indexer_rows_are_replaced(const struct indexer *x, partition_id p);
/* What the index writes, and then merges, needs some for a while that others must not lack. */
bool indexer_has_room(const struct indexer *x);
/* After each piece of work: deliveries come first. */
void indexer_give_way(void *indexer);

void indexer_queue_init(struct indexer *x);
void indexer_queue_free(struct indexer *x);
/* Queues a mailbox, or adds the messages to a queued one. Its turn is postponed to news->due_ms,
 * unless it has come already. */
void indexer_wait(struct indexer *x, const struct waiting *news);
/* Takes the mailbox whose turn it is, and sets x->hurries. Returns false if there is none. */
bool indexer_take_next(struct indexer *x, struct waiting *ret);

/* Takes a mailbox's turn (IX8), and lowers w->messages to those that remain.
 * ERR_BUSY: it needs another turn.
 * ERR_WOULD_WAIT, ERR_UNAVAILABLE: the next body is cold, and may not or cannot be read now. */
int indexer_mailbox(struct indexer *x, struct waiting *w);

/* Returns OK if the message's body may be read now, ERR_WOULD_WAIT during a pause, or an error. */
int indexer_cold_admit(struct indexer *x, const struct message_info *info);
bool indexer_cold_is_paused(const struct indexer *x, uint64_t now_ms);
/* Queues a mailbox again whose next body was not admitted, or could not be read. */
void indexer_cold_defer(struct indexer *x, struct waiting *w, bool has_failed);

/* Which segments are rewritten, in addition to neighbours of a similar size. */
enum merge_scope { MERGE_NEIGHBOURS, MERGE_HALF_DELETED, MERGE_ANY_DELETED };
/* All slices of an account's merges that are due. ERR_BUSY: more urgent work waits. */
int indexer_merge(struct indexer *x, partition_id p, account_id a, enum merge_scope scope);
/* The merges of one account, while no mailbox has its turn. False: none is due. */
bool indexer_merge_next(struct indexer *x);

/* The chunks that a mailbox lacks, whatever its UIDVALIDITY is; are there any? */
int indexer_sort(struct indexer *x, struct indexed_mailbox m);
bool indexer_must_sort(const struct indexer *x, struct indexed_mailbox m, uint32_t uidnext);
/* Returns whether the new UIDs (known, last] justify a look at the chunks, which are large. */
bool indexer_may_have_to_sort(uint32_t known, uint32_t last);

/* Partitions whose rows are others than the last time. False: there was none, or too much waits. */
bool indexer_look(struct indexer *x);
/* Removes a partition's deleted mailboxes and accounts and its old UIDVALIDITYs from the index.
 * Calls `each_account`, which may be NULL, for the remaining accounts, under the claim. */
int indexer_forget(struct indexer *x, partition_id p,
		   int (*each_account)(struct indexer *x, partition_id p, account_id a));
/* Makes indexer_look() compare all partitions with the index again. */
void indexer_look_again(struct indexer *x);

void indexer_sweep_init(struct indexer *x);
void indexer_sweep_free(struct indexer *x);
/* Makes the next sweep visit a partition of this thread. */
void indexer_sweep_later(struct indexer *x, partition_id p, enum sweep_reason reason);
void indexer_sweep_count_expunged(struct indexer *x, partition_id p, account_id a,
				  uint32_t messages);
/* Visits one partition or account, if a sweep is due or running. Returns false otherwise. */
bool indexer_sweep_step(struct indexer *x);

/* Takes the step that indexer_erase() waits for. False: there is none. */
bool indexer_serve_erasure(struct indexer *x);

#endif
