/* log.h: the replicated logs of all partitions of this node, made durable by one thread.
 *
 * In the flow: evaluate -> log_entry -> [log] -> committed -> apply. Loops submit writes; the log
 * writer takes everything that came meanwhile, writes ONE batch with sync, then the marks
 * (marks.h), then posts every write back to its home, one list per loop. It does not look into
 * entries, but for a large chunk of a body, which goes ahead into bulk/ (log_bodies.h).
 *
 * Invariants:
 *   LO1  the stored seqs of a partition are contiguous: base.seq + 1 .. last.seq (asserted on
 *        writing, ERR_CORRUPT on reading).
 *   LO2  an adopted version, a cut and the entries of one write become durable together.
 *   LO3  a write is posted back exactly once, in the order of submission of its partition.
 *
 * A full disk fails nothing: the writer keeps the batch and tries the same bytes again every
 * LOG_RETRY_MILLISECONDS; meanwhile log_is_full(). Any other error is final: this and all later
 * writes come back with ERR_IO, and the node must stop. */
#ifndef STORAGE_LOG_LOG_H
#define STORAGE_LOG_LOG_H

#include "storage/base/ids.h"
#include "storage/base/inbox.h"
#include "storage/kv/kv.h"
#include "storage/log/entry.h"

#include <stdbool.h>
#include <stdint.h>

struct histogram;
struct log;
struct log_hold;
struct loop;
struct marks;
struct room;

/* A place in a log. {0, 0} is before the first entry. */
struct log_pos {
	log_seq seq;
	uint64_t version; /* of the entry with that seq */
};

/* Is `a` at least as far as `b`: a higher version, or the same and not a lower seq? */
static inline bool log_pos_reaches(struct log_pos a, struct log_pos b)
{
	return a.version > b.version || (a.version == b.version && a.seq.v >= b.seq.v);
}

/* The configuration that goes with an adopted version, in the words of who adopts it: the log keeps
 * it as it is. */
enum { LOG_CONFIG_MAX_BYTES = 48 };
struct log_config {
	size_t bytes; /* 0: none */
	uint8_t at[LOG_CONFIG_MAX_BYTES];
};

/* One request; owned by the log from log_submit() until `done`. What is asked for takes effect in
 * this order: draw, adopt, begin, cut, entries, truncate. */
struct log_write {
	struct message message; /* the log's */
	partition_id partition;

	/* Who wants to know: `done` runs where `home` is consumed, with its receiver; home NULL: on
	 * the log writer's thread, with NULL. */
	struct inbox *home;
	void (*done)(struct log_write *w, void *receiver);

	bool draw;                      /* a generation that never was before (S9) ... */
	uint32_t generation;            /* ... above this one; on success it is this one */
	uint64_t adopt_version;         /* 0: none */
	struct log_config adopt_config; /* with it; none: what is there stays */
	bool keep_mark;                 /* a mark that says of a loss stays for now (R11) */
	bool begin; /* drop all entries; the log begins anew behind `base` (S8) */
	struct log_pos base;
	bool cut; /* drop the entries above cut_to (R2); it must be in the log */
	struct log_pos cut_to;
	struct log_entry **entries; /* append; the caller holds array and references until done */
	size_t count;
	bool is_saturated; /* the sender's loop has many ops in flight (log_pace.h) */
	bool truncate;     /* drop the entries up to truncate_to, which is durable in state/ */
	struct log_pos truncate_to; /* with the version 0, the log looks that up */
	bool ignore_hold;           /* truncate even the entries that the next backup wants */
	bool rewrite_bounds;        /* write the rows with the log's bounds again (log_repair.h) */
	bool resume_truncations;    /* of all partitions, as far as log_hold.h has delayed them */
	struct kv_erasure *erasure; /* take one step of kv_erase() after the write; or NULL */
	int erasure_result;         /* of that step */

	/* The answer: OK, ERR_IO, ERR_CLOSED (shut down before it was written). */
	int result;
};

/* What a partition's log holds. */
struct log_bounds {
	struct log_pos base;      /* the entry before the first */
	struct log_pos last;      /* == base if there is none */
	uint64_t adopted;         /* highest adopted version; 0: none */
	struct log_config config; /* the last that came with one. After a
				     release that kept none it is of an older version, or none */
	uint32_t generation;      /* the highest that was drawn; 0: none */
};

/* `kv`, `marks` and `b` are the caller's and outlive the log. Large chunks of bodies stand in `b`,
 * or in log/ itself if it is NULL. Reads the bounds of `partitions` partitions. On 0 *ret owns it:
 * log_close(). */
int log_open(struct kv *kv, struct marks *marks, struct bulk *b, unsigned partitions,
	     struct log **ret);
/* Ends the thread after everything that was submitted; with a full disk the rest comes back with
 * ERR_CLOSED. Accepts NULL, leaves NULL. */
void log_close(struct log **l);
/* Start the log writer and the body writer. 0 or ERR_IO. */
int log_start(struct log *l);

/* Thread: the log writer; any, before log_start() or for a partition that has no write under
 * way. */
void log_bounds(const struct log *l, partition_id p, struct log_bounds *ret);

/* Every entry from `from` on (0: from the first that is there), ascending, as stored; the callback
 * takes over the reference if it wants it (and sets *e to NULL). A positive answer ends the
 * reading, a negative one too and is returned. ERR_NOT_FOUND: `from` was truncated, nothing was
 * called. ERR_CORRUPT: a gap, or a row that is none. Thread: any. */
int log_read(struct log *l, partition_id p, log_seq from,
	     int (*fn)(void *data, struct log_entry **e), void *data);

/* The entries behind `after`, up to `last`, as they stand in log/ (log_row.h). ERR_NOT_FOUND: they
 * are not all there any more. Thread: any. */
int log_rows(struct log *l, partition_id p, log_seq after, log_seq last,
	     int (*fn)(void *data, log_seq seq, struct span row), void *data);
/* What stays in the log though it is truncated. */
struct log_hold *log_hold_of(struct log *l);
/* Completes the truncations that the hold has delayed, as far as it now allows. An idle partition
 * would not request them again. Thread: any. */
void log_resume_truncations(struct log *l);

/* Prepare w for the writer's inbox; then log_send() gathers it with the others of the turn. */
void log_write_prepare(struct log *l, struct log_write *w);
void log_send(struct log *l, struct loop *from, struct log_write *w);
struct inbox *log_inbox(struct log *l);
/* Both at once, from any thread. */
void log_submit(struct log *l, struct log_write *w);

/* The disk is full: nothing more is made durable for now. Owners refuse new ops. Thread: any. */
bool log_is_full(const struct log *l);
/* The disk failed; the node must stop. OK or ERR_IO. Thread: any. */
int log_failed(const struct log *l);

/* Since when the writer has been waiting for the disk, for the log's files or the marks
 * (CLOCK_BOOTTIME, ms); 0: it is not. A full disk is not a busy one. Thread: any. */
uint64_t log_busy_since_ms(const struct log *l);

/* Record each write's fsync latency there (NULL: nowhere); before the thread starts. It outlives
 * the log. */
void log_measure(struct log *l, struct histogram *fsync);

/* On a full disk it gives up the reserve of `r` (NULL: there is none). Before the thread starts; it
 * outlives the log. */
void log_use_room(struct log *l, struct room *r);

/* So many loops submit writes, and the writer may wait briefly for them (log_pace.h). By default it
 * never waits. Before the thread starts. */
void log_expect_loops(struct log *l, unsigned loops);

/* For /metrics. Thread: any. */
struct log_figures {
	uint64_t batches;
	uint64_t sync_us; /* the total time of their writes and syncs */
	uint64_t body_runs;
	uint64_t writes;
	uint64_t entries;
	uint64_t bytes;
	uint64_t full_retries;
	uint64_t disk_bytes; /* as log_budget.h counts them */
};
void log_figures(const struct log *l, struct log_figures *ret);

/* ---- without the thread (tests, tests/sim): one turn of the writer ---- */

/* Write everything that is in the inbox as one batch and post it back: OK, or the error of the
 * disk (with ERR_NO_SPACE some writes did not come back; call again). */
int log_step(struct log *l);
/* Sync the marks (the thread does it once a second). */
int log_sync_marks(struct log *l);

#endif
