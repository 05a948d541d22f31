/* quota.h: what an account may have at most: bytes, messages, mailboxes. An account has limits of
 * its own (QuotaRow), or those that the configuration of its partition's leader says.
 * Pure; any thread. */
#ifndef STORAGE_BASE_QUOTA_H
#define STORAGE_BASE_QUOTA_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Their numbers stand in ops (SetQuota.about). */
enum quota_resource { QUOTA_BYTES, QUOTA_MESSAGES, QUOTA_MAILBOXES, QUOTA_RESOURCES };

#define QUOTA_MAX    ((uint64_t)INT64_MAX & ~(uint64_t)1023) /* the highest limit there is */
#define QUOTA_NONE   UINT64_MAX                              /* as much as it likes */
#define QUOTA_PRESET (UINT64_MAX - 1)                        /* as the configuration says */

struct quota {
	uint64_t limit[QUOTA_RESOURCES];
};

/* What the configuration says, which may be read again: never QUOTA_PRESET. */
struct quota_presets {
	_Atomic uint64_t limit[QUOTA_RESOURCES];
};

/* Thread: any. */
static inline void quota_presets_set(struct quota_presets *to, const struct quota *q)
{
	for (int i = 0; i < QUOTA_RESOURCES; i++)
		atomic_store(&to->limit[i], q->limit[i]);
}

/* All the same: QUOTA_PRESET or QUOTA_NONE. */
struct quota quota_all(uint64_t limit);
/* What counts: each limit that is QUOTA_PRESET is that of the configuration. `presets` NULL: quotas
 * are not in force yet, and there is no limit. */
struct quota quota_in_force(const struct quota *own, const struct quota_presets *presets);
/* Convert one limit. NULL stands for QUOTA_PRESET. */
uint64_t quota_of_limit(const Tm__QuotaLimit *l);
Tm__QuotaLimit *quota_to_limit(uint64_t limit, struct arena *a);
/* Absent ones, and all of a row that is NULL, are QUOTA_PRESET. */
struct quota quota_of_row(const Tm__QuotaRow *row);
/* NULL if all are QUOTA_PRESET. */
Tm__QuotaRow *quota_to_row(const struct quota *q, struct arena *a);

/* The resource of which an account uses the largest share: its bytes or its messages. */
struct quota_level {
	enum quota_resource resource;
	uint64_t used, limit;
	uint32_t percent; /* rounded down, at most 100; 0 if neither has a limit above 0 */
};
/* `limits` is a result of quota_in_force(). */
struct quota_level quota_level_of(const struct quota *limits, uint64_t bytes, uint64_t messages);

/* May there be `more`, where `used` are? Nothing more always may. */
static inline bool quota_has_room(uint64_t limit, uint64_t used, uint64_t more)
{
	return more == 0 || limit == QUOTA_NONE || (more <= limit && used <= limit - more);
}

#endif
