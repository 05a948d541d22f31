/* workpool.h: a few threads behind a bounded queue of jobs, in which clients take turns (fair.h).
 * It is for slow work, such as reads that need RocksDB and SASL steps. */
#ifndef STORAGE_BASE_WORKPOOL_H
#define STORAGE_BASE_WORKPOOL_H

#include "storage/base/fair.h"

#include <stddef.h>

enum { WORKPOOL_SUBSTITUTES_MAX = 256 };

struct workpool;

struct job {
	struct fair_item item;
	/* On one of the pool's threads, `worker` = 0 .. threads - 1. May free the job. */
	void (*run)(struct job *j, unsigned worker);
	/* Instead of run() for what still waits when the pool is closed; NULL: nothing to free. */
	void (*drop)(struct job *j);
};

/* Starts `threads` threads. Each lane has room for `capacity` jobs.
 * `name`: of the threads, at most 12 characters. On 0 *ret owns them: workpool_close(). */
int workpool_open(const char *name, unsigned threads, size_t capacity, struct workpool **ret);
/* Queues one of the server's own jobs, which start in order. Returns ERR_BUSY if `capacity` of them
 * wait or the pool is closing; the caller then keeps the job. Thread: any. */
int workpool_offer(struct workpool *p, struct job *j);
/* Does the same for a client's job, which must fit that client's share. */
int workpool_offer_for(struct workpool *p, struct job *j, struct fair_key client);
/* Divides the threads as well, for jobs that a client can stall. Call it before the first job. */
void workpool_share_threads(struct workpool *p, const struct fair_limits *threads);
/* Counts the refused jobs of clients under the pool's name. `m` may be NULL. */
void workpool_measure(struct workpool *p, struct metrics *m);
/* Waiting jobs, about. Thread: any. */
size_t workpool_length(struct workpool *p);

/* A job calls these around a long wait for something other than this node. Meanwhile the pool runs
 * its jobs on one more thread, a substitute, whose `worker` number is not unique. Substitutes are
 * started on demand and reused. On a thread that belongs to no pool, the calls do nothing. */
void workpool_wait_begin(void);
void workpool_wait_end(void);
/* Lowers the number of substitutes from WORKPOOL_SUBSTITUTES_MAX. Call it before the first job. */
void workpool_limit_substitutes(struct workpool *p, unsigned count);

/* Ends the threads after their present jobs, drops what waits. Accepts NULL, leaves NULL.
 * Thread: the one that opened it. */
void workpool_close(struct workpool **p);

#endif
