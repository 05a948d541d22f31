/* kept_days.h: for how long people find what they have deleted (accounts.keep-deleted). Pure. */
#ifndef SERVER_CONFIG_KEPT_DAYS_H
#define SERVER_CONFIG_KEPT_DAYS_H

#include "server/config/config.h"
#include "storage/base/time_units.h"

#include <stdint.h>

enum { RETENTION_MAX_DAYS = 36500 };

/* Retention is counted in days, so such a period is a mistake, such as 6m for six months. */
static inline bool retention_is_too_short(uint64_t ms)
{
	return ms != 0 && ms < UINT64_C(3600) * 1000;
}

/* Returns a configured retention period in days, rounded up. A period that is too short becomes the
 * longest one, which deletes nothing. Unlike 0, it leaves the folder for deleted mail enabled. */
static inline uint32_t retention_days(uint64_t ms)
{
	return retention_is_too_short(ms)
		       ? RETENTION_MAX_DAYS
		       : (uint32_t)((ms + DAY_MILLISECONDS - 1) / DAY_MILLISECONDS);
}

/* In days; 0: there is no mailbox for it. `own`: as the account has it in its AccountRow. */
static inline uint32_t kept_days(const struct config *c, uint32_t own)
{
	return own != 0 ? own - 1 : retention_days(c->accounts.keep_deleted_ms);
}

#endif
