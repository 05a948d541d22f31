/* periodic.h: a thread that works in rounds, and waits between them until it is woken or stopped.
 *
 * Invariants:
 *   PT1  a wake-up is never lost: a round begins after it, unless the thread is stopped.
 *   PT2  a cancellation ends every wait, but never interrupts a round.
 *
 * Threads: one owner starts, stops and frees it. The other functions are for any thread. */
#ifndef STORAGE_BASE_PERIODIC_H
#define STORAGE_BASE_PERIODIC_H

#include <stdbool.h>
#include <stdint.h>

struct periodic; /* opaque */

/* Does the work, and returns the milliseconds from its end until the next round. */
typedef uint64_t periodic_round(void *data);
#define PERIODIC_UNTIL_WOKEN UINT64_MAX

/* Starts no thread yet. `name` is a literal of at most 15 characters, which `top` shows. */
struct periodic *periodic_new(const char *name, periodic_round *round, void *data);
/* Begins the first round immediately. Returns ERR_IO if the system has no more threads. */
int periodic_start(struct periodic *p);

/* Ends the wait for the next round. Several wake-ups during a round cause one further round. */
void periodic_wake(struct periodic *p);
/* Lets the thread end after its current round, and does not wait for that. */
void periodic_cancel(struct periodic *p);
/* A long round checks this between its steps. */
bool periodic_is_canceled(const struct periodic *p);
/* Waits within a round, regardless of wake-ups. Returns false as soon as the thread is canceled. */
bool periodic_rest(struct periodic *p, uint64_t ms);
/* Waits for a flag that a round sets, and checks it whenever one ends. Returns the flag, which is
 * still false if the time has run out or the thread is canceled. */
bool periodic_await(struct periodic *p, const _Atomic bool *flag, uint64_t ms);

/* Cancels the thread and waits for its end. It may be stopped already, or never have started. */
void periodic_stop(struct periodic *p);
/* Works like periodic_stop() for a round that can hang. Returns false if the thread has not ended
 * in time. It is then abandoned, and neither `p` nor its data may be freed. */
bool periodic_stop_within(struct periodic *p, uint64_t ms);
/* Frees it after it was stopped. Accepts NULL, leaves NULL. */
void periodic_free(struct periodic **p);

#endif
