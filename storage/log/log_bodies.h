/* log_bodies.h: keeps the chunks of large bodies out of the log writer's batches.
 *
 * The log writer parks each write that has a chunk here. A second thread, the body writer, writes
 * the parked chunks to bulk/ as one run with one sync, while the log writer continues with other
 * partitions. The parked writes then join a batch, in which their rows only name the chunks.
 *
 * A run starts as soon as a client waits for a parked write. Until then, chunks that are marked
 * `may_wait` accumulate for at most BODY_RUN_MILLISECONDS, or up to BODY_RUN_BYTES.
 *
 * Invariants:
 *   LB1  a write with a chunk is released only after that chunk was synced (BU1).
 *   LB2  the writes of a partition are released in order, so a write without a chunk is parked
 *        while an earlier one of its partition is.
 *   LB3  at most one run is in progress, and only the body writer appends to bulk/ during a run.
 *
 * A run of 512 KiB or more is written with direct I/O (direct_write.h), from memory in huge pages
 * (huge_pool.h).
 *
 * Thread: the log writer, unless a function names another. */
#ifndef STORAGE_LOG_LOG_BODIES_H
#define STORAGE_LOG_LOG_BODIES_H

#include "storage/log/log.h"
#include "storage/log/log_bulk.h"

struct log_bodies; /* opaque */

/* `chunks` outlives it. Never NULL. */
struct log_bodies *log_bodies_new(struct log_bulk *chunks, unsigned partitions);
/* Starts the body writer, which sends `wake` to `to` after each run. Without it, the caller writes
 * each run with log_bodies_write(). 0 or ERR_IO. */
int log_bodies_start(struct log_bodies *b, struct room *r, struct inbox *to, struct message *wake);
/* Ends the body writer, and appends all remaining writes to *ret, although they are not written. */
void log_bodies_stop(struct log_bodies *b, struct message_list *ret);
void log_bodies_free(
	struct log_bodies **b); /* after log_bodies_stop(); accepts NULL, leaves NULL */

/* Takes the write over and returns true, unless it can join a batch immediately. */
bool log_bodies_park(struct log_bodies *b, struct log_write *w, uint64_t now_ms);
/* Returns the milliseconds until a run is due; -1 if none is parked or one is in progress. */
int64_t log_bodies_due_in_ms(const struct log_bodies *b, uint64_t now_ms);
/* Starts a run with all parked writes, unless there are none or a run is in progress. */
void log_bodies_begin_run(struct log_bodies *b);
/* Makes one attempt to write the run in progress, if there is one. After ERR_NO_SPACE the run is
 * still in progress. `r` gives up its reserve, and may be NULL. Thread: the body writer, if it was
 * started. */
int log_bodies_write(struct log_bodies *b, struct room *r);
/* If a run has ended, appends the writes that no longer have to wait to *ret. They belong in the
 * next batch. Returns ERR_IO instead of OK if the run has failed; all writes are released then. */
int log_bodies_release(struct log_bodies *b, struct message_list *ret);
bool log_bodies_is_empty(const struct log_bodies *b);

/* As log_is_full() and log_busy_since_ms(), and the number of runs. Thread: any. */
bool log_bodies_is_full(const struct log_bodies *b);
uint64_t log_bodies_busy_since_ms(const struct log_bodies *b);
uint64_t log_bodies_runs(const struct log_bodies *b);

#endif
