/* sweep.h: what is looked after in the background, round after round: the accounts of the
 * partitions that this node leads, one after the other.
 *
 *   SW1  One question is under way at a time, so a sweep disturbs nobody.
 *   SW2  Each account (or partition) is handed over once in a round. Who has it calls sweep_next()
 *        when it is done, from within the callback of its last ask, or at once.
 *   SW3  What does not answer is left for the next round.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_SWEEP_H
#define SERVER_JOBS_SWEEP_H

#include "server/front/ask.h"
#include "server/front/front.h"

struct sweep;

struct sweep_kind {
	unsigned seconds; /* between two rounds */
	enum feature needs;
	const char *said, *counted; /* the log's line if something was done, and its field */

	bool all_partitions; /* also those that other nodes lead */
	/* May be NULL: all. */
	bool (*wants)(void *data, unsigned partition);
	/* One of these two. Of a partition; or what is to be listed of it, and of each account. */
	void (*partition)(void *data, struct sweep *s, unsigned partition);
	void (*list)(const struct front *f, Tm__ListAccounts *l);
	void (*account)(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *one);
	/* May be NULL. `whole`: all of it answered. */
	void (*end_partition)(void *data, unsigned partition, bool whole);
	/* May be NULL. It is called after the last partition, and calls sweep_rest() in the end. */
	void (*end_round)(void *data, struct sweep *s);
	void (*free)(void *data); /* may be NULL */
};

/* `seconds` instead of those of the kind; 0: as it says. It owns `data` from now on. Never NULL. */
struct sweep *sweep_new(struct front *f, const struct sweep_kind *k, unsigned seconds, void *data);
void sweep_free(struct sweep **s); /* accepts NULL, leaves NULL */

struct front *sweep_front(const struct sweep *s);
/* Ends the round, and waits for the next. */
void sweep_rest(struct sweep *s);
/* So much was done. */
void sweep_count(struct sweep *s, unsigned done);
/* For ask_send_op(), if it is all that there is to do for an account: counts it, and goes on. */
void sweep_on_op(void *sweep, struct ask *a, const Tm__OpResult *r);
/* Continues the sweep. `a` is the ask of the finished account, or NULL after a whole partition.
 * Not inlined, because tests/measure/counts recognizes a running sweep by this function. */
__attribute__((noinline)) void sweep_next(struct sweep *s, struct ask *a);

#endif
