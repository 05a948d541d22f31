/* threads.h: which conversation the ids of messages belong to (RFC 8474, 5.2; K3): account and hash
 * of a Message-ID -> thread. Rows of table threadref hold all of them; here is what ops ask for
 * now, and what they wait for (load.h). A row, once there, never changes.
 *
 * The receipts of deliveries (evaluate_receipt.h) are cached and loaded in the same way, so that a
 * delivery waits for one load at most. Their `thread` is Receipt.check.
 *
 * Batches have one of their own, with what their ops found out: it reaches the partition's when
 * they are committed.
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_THREADS_H
#define STORAGE_CHANGE_THREADS_H

#include "proto/record.pb-c.h"
#include "storage/base/ids.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct threads; /* opaque */

struct thread_key {
	uint64_t account;
	uint64_t hash; /* of the message id (storage/mail/shape.h), or Receipt.key */
	bool is_receipt;
};

enum thread_answer {
	THREAD_UNKNOWN, /* not in memory: a row may hold it */
	THREAD_NONE,    /* no message of the account has named it yet */
	THREAD_KNOWN,   /* *thread is it */
};

struct threads *threads_new(void);
/* Accepts NULL, leaves *t == NULL. */
void threads_free(struct threads **t);
void threads_clear(struct threads *t);

enum thread_answer threads_look(const struct threads *t, struct thread_key k, uint64_t *thread);
void threads_put(struct threads *t, struct thread_key k, uint64_t thread);
/* There is no row, but what a committed record said meanwhile holds. */
void threads_put_none(struct threads *t, struct thread_key k);
/* What the record of entry `seq` says, if it adds messages or a receipt. */
void threads_apply(struct threads *t, const Tm__Record *r, log_seq seq);

/* Reads a row if that needs no disk; else THREAD_UNKNOWN. */
typedef enum thread_answer thread_row_fn(void *data, struct thread_key k, uint64_t *thread);
void threads_read_by(struct threads *t, thread_row_fn *fn, void *data);
/* Have it looked up. False: it needs the disk, and is wanted with the next load. */
bool threads_find(struct threads *t, struct thread_key k);

/* To be looked up with the next load; more than once is once. */
void threads_want(struct threads *t, struct thread_key k);
size_t threads_wanted(const struct threads *t);
/* Write the wanted ones to `out`, which has room for them; none are wanted then. */
void threads_take_wanted(struct threads *t, struct thread_key *out);

/* Forget what was put before the last but THREADS_KEEP_SECONDS calls. Each second. What entries
 * above `stored` said stays: a load may not find its rows yet. */
void threads_age(struct threads *t, log_seq stored);

#endif
