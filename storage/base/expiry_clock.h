/* expiry_clock.h: the clock for everything that deletes by age.
 *
 * Timestamps come from the system clock of whichever node led at the time, and any such clock may
 * have been wrong.
 *
 *   EC1  Data that is retained for a period is judged by the earliest clock that this node has seen
 *        in that period: its own before a jump, or a peer's. That clock is advanced by the time
 *        that has really passed. Nothing that it has dated can therefore expire early.
 *   EC2  A jump or a difference stops mattering one period after it was last seen, because all that
 *        was dated before is then old enough.
 *   EC3  The time for which the node was stopped counts as a jump (storage/datadir/clock_watch.h).
 *   EC4  Erasure, and freeing space on a full disk, use the system clock and are never delayed.
 *
 * The state belongs to the process, like the system clock. Until expiry_clock_start(), as in tools
 * and simulators, both clocks are equal.
 *
 * Thread: any; a short lock. */
#ifndef STORAGE_BASE_EXPIRY_CLOCK_H
#define STORAGE_BASE_EXPIRY_CLOCK_H

#include "storage/base/clock_history.h"

/* Returns the unix time before which a timestamp is certainly older than the period. */
int64_t expiry_cutoff(int64_t period_seconds);
/* Returns by how many seconds that is earlier than by the system clock; usually 0. */
int64_t expiry_lag(int64_t period_seconds);

/* Returns the current moment, and copies the history as of then. */
struct clock_sample expiry_clock_history(struct clock_history *ret);
struct clock_figures expiry_clock_figures(void);

/* `saved` is from clock_history_put(), or empty. Returns false if it is damaged, and starts
 * without it. */
bool expiry_clock_start(struct span saved);
/* Records the unix time with which a peer has just answered a request that was sent at `sent_ms` of
 * CLOCK_BOOTTIME. A time of 0 means that the peer does not report it. */
void expiry_clock_note_peer(int64_t time, uint64_t sent_ms);

#endif
