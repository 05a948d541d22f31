/* fine_timer.h: a timer of a loop that counts in microseconds; those of loop.h count in
 * milliseconds.
 * Thread: the loop's. */
#ifndef STORAGE_BASE_FINE_TIMER_H
#define STORAGE_BASE_FINE_TIMER_H

#include "storage/base/loop.h"

struct fine_timer; /* opaque */

/* NULL: no descriptors. */
struct fine_timer *fine_timer_new(struct loop *l, void (*fn)(void *data), void *data);
/* Makes it fire once at that boot time, unless it is already set to fire earlier. */
void fine_timer_fire_by(struct fine_timer *t, uint64_t at_us);
/* Accepts NULL. */
void fine_timer_cancel(struct fine_timer *t);
/* Accepts NULL, leaves NULL. */
void fine_timer_free(struct fine_timer **t);

#endif
