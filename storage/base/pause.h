/* pause.h: the ways in which deliveries send mail for an account, each of which can be paused
 * (storage/change/pauses.h). Pure; any thread. */
#ifndef STORAGE_BASE_PAUSE_H
#define STORAGE_BASE_PAUSE_H

#include "proto/row.pb-c.h"

/* These bits are stored. */
enum pause {
	PAUSE_FORWARDING = 1 << 0,
	PAUSE_FILTERS = 1 << 1, /* pause_sending_actions in the user's scripts */
	PAUSE_VACATION = 1 << 2,
	PAUSE_ALL = PAUSE_FORWARDING | PAUSE_FILTERS | PAUSE_VACATION,
};

/* These Sieve actions send mail. The list ends with NULL. */
static const char *const pause_sending_actions[] = { "redirect", "notify", "vacation", "reject",
						     NULL };

/* Returns the bits that securing or a block has paused. */
static inline uint32_t pause_in_force(const Tm__AccountRow *row)
{
	return row->block_pauses ? PAUSE_ALL : row->paused;
}

#endif
