/* worker.h: a thread that drives its share of the clients with one epoll, and tallies. It touches
 * its clients and its tally only, and neither of them between two slices. */
#ifndef OPS_LOADGEN_WORKER_H
#define OPS_LOADGEN_WORKER_H

#include "ops/loadgen/load.h"

#include <pthread.h>

struct slice {
	uint64_t answered, longest_us;
};

struct tally {
	struct histogram latencies[KINDS_MAX];
	struct histogram recent;  /* the latencies of the current slice of a paced run */
	struct histogram opening; /* from connect() until the client is ready */
	uint64_t counted, others; /* answers that count, and others, in the time measured */
	uint64_t resumed;         /* counted logins that resumed a TLS session */
	uint64_t refused;         /* answered NO, ever */
	uint64_t broken;          /* connections that were lost */
	uint64_t first_open_us, last_open_us;
	struct slice *course; /* of the time measured, one per SLICE_MS */
	unsigned slices;
};

struct worker {
	struct load *load;
	pthread_t thread;
	pthread_barrier_t *ready; /* after connecting, and before and after each slice */
	int epoll;
	unsigned first, step; /* clients first, first + step, ... are its */
	unsigned closed;      /* of them have no connection */
	unsigned opening;     /* of them are not ready yet */
	unsigned due;         /* open loop or rotation: whose turn it is */
	struct tally tally;
};

/* The thread's function; `arg` is a struct worker. */
void *worker_run(void *arg);

/* Tell that something came that is no answer: notifications of an idling client. */
void worker_notified(struct client *c, uint64_t latency_us);

#endif
