/* warned.h: ensures that an account gets one quota warning each time it crosses a threshold.
 *
 * The warning for T percent is due while UsageRow.warned < T <= the percentage in use. The log
 * entry that stores the warning also raises `warned` to T, so no retry, restart or failover can
 * repeat it. Each change that takes the usage below `warned` lowers `warned`.
 *
 * An import suspends the warnings until the next ordinary change, because a warning would take a
 * UID in INBOX that the next pass of the import needs.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_WARNED_H
#define STORAGE_CHANGE_WARNED_H

#include "storage/change/evaluate.h"

/* Returns whether the warning for this percentage is due. */
bool warned_is_due(const struct evaluation *e, const struct account *a, uint32_t percent);
/* Returns UsageRow.warned for a record that changes the usage of the op's account to `next`. */
uint32_t warned_after(const struct evaluation *e, const struct usage *next);

#endif
