/* indexer.h: keeps the search index (storage/index) up with the mails of this node, behind
 * everything else: threads of low priority, which divide the partitions among them.
 *
 * In the flow: flusher -> [new mails, by mailbox -> their bodies out of state/] -> text_index. A
 * mailbox has its turn when INDEX_TURN_MESSAGES wait or nothing came for INDEX_QUIET_MILLISECONDS,
 * so an import is indexed while it comes in. One that a client has just searched comes before all
 * others (index_wanted.h), and merges come last.
 * A partition whose rows are others than the last time (at the start, after a transfer) is looked
 * through as a whole; so is one of which too many mailboxes waited to be remembered.
 *
 *	IX1  What is in it was in state/, so it was committed: a UID below UIDNEXT gets no other
 *	     mail while UIDVALIDITY is the same.
 *	IX2  It reads state/ only, never young: it may be stopped for long wherever it is, and
 *	     nobody shall wait for a lock of it.
 *	IX3  If the partition's rows were replaced while it read them, what it made of them is
 *	     thrown away: those that were not found may only have moved.
 *	IX4  Only the first thread repairs, erases or clears the index, while the others pause.
 *	IX5  It leaves a partition alone while a snapshot replaces its index (index_copy.h).
 *	IX6  A mailbox is indexed only up to its first unavailable body, and is retried later.
 *	IX7  A message that state/ lacks counts as expunged only after the index has forgotten all
 *	     mailboxes in which it is ahead of these rows. It is ahead after a crash, when state/
 *	     has been reopened, and while a partition is on other nodes.
 *	IX8  Mailboxes take turns in the order in which they become due. A turn is one segment, or
 *	     for a searched mailbox the mails that it has at that time. So arriving mail delays
 *	     neither other mailboxes nor the scans and sweeps for long.
 *	IX9  The mailboxes of a queue count as deleted. When an account's mark changes, the next
 *	     sweep begins immediately, and its partition is looked through.
 *
 * When other threads need all cores, each indexer takes 5% of one. A mailbox in which a search had
 * to read more than 100 unindexed messages is indexed at full speed. Indexing pauses while the disk
 * is full. The rows of deleted mailboxes, old UIDVALIDITY values and departed partitions are
 * removed within an hour (indexer_sweep.c).
 *
 * Packed bodies are read in bursts of at most 128 bodies or 8 MiB, at up to a quarter of
 * cold.bandwidth. The retry of IX6 follows after a minute. */
#ifndef STORAGE_INDEXER_INDEXER_H
#define STORAGE_INDEXER_INDEXER_H

#include "storage/index/text_index.h"
#include "storage/kv/room.h"
#include "storage/state/cut.h"
#include "storage/state/store.h"

struct indexer; /* opaque */
struct object_stores;

struct indexer_options {
	struct kv *state;
	const struct store *store; /* says which generations are valid */
	struct text_index *index;
	struct room *room;             /* may be NULL */
	struct object_stores *objects; /* may be NULL */
	unsigned threads;              /* 0: one */
};

/* On 0 *ret owns it: indexer_close(). Thread: main. */
int indexer_open(const struct indexer_options *o, struct indexer **ret);
int indexer_start(struct indexer *x); /* the threads; 0 or ERR_IO */
void indexer_stop(struct indexer *x); /* ends them immediately; accepts NULL */
/* After the flusher has ended. Accepts NULL, leaves NULL. */
void indexer_close(struct indexer **x);

/* flusher_options.news; `indexer` is one. */
void indexer_note(void *indexer, partition_id p, const struct cut_news *news, size_t count);

/* One step of the index's part of an erasure pass. */
struct index_erasure {
	struct kv_erasure *progress;
	bool includes_messages; /* not only deleted mailboxes and accounts */
	bool may_clear;         /* without free space, delete the whole index */

	int result; /* as of kv_erase() */
	_Atomic bool is_done;
};
/* Lets the indexer's first thread take the step. `e` is the indexer's until e->is_done, or until
 * indexer_stop(). Thread: any one. */
void indexer_erase(struct indexer *x, struct index_erasure *e);

/* Asks the indexer to delete the index and to build it again. Thread: any. */
void indexer_rebuild(struct indexer *x);
/* Returns true from indexer_rebuild() until the old index is deleted. Thread: any. */
bool indexer_rebuild_is_pending(const struct indexer *x);

struct indexer_figures {
	struct text_index_figures index;
	uint64_t waiting;   /* mails, as far as it knows */
	uint64_t behind_ms; /* since when the first of them waits */
};
/* Thread: any. */
void indexer_figures(struct indexer *x, struct indexer_figures *ret);
/* How often the index was removed for its room. Never waits. Thread: any. */
uint64_t indexer_given_up(const struct indexer *x);

#endif
