/* alias_counters.h: divides a domain's limits for forwards among its aliases.
 *
 *   ALC1  An alias's own count is charged twice against the limit, so it gets about half of what
 *         the other aliases leave.
 *   ALC2  Only the busiest aliases have a count. A further one takes over the lowest count, so that
 *         aliases cannot clear their counts by displacing each other.
 *
 * The stored form is the line of the total (send_counter.h), and a line for each of those aliases
 * with its hexadecimal hash and its counter. Pure; any thread. */
#ifndef STORAGE_BASE_ALIAS_COUNTERS_H
#define STORAGE_BASE_ALIAS_COUNTERS_H

#include "storage/base/send_counter.h"

enum { ALIAS_COUNTERS_MAX = 16 };

/* Before FEATURE_ALIAS_FIELD, this and the alias's hexadecimal hash end CountRecipients.domain. */
#define ALIAS_COUNTERS_SEPARATOR "\n"

struct alias_counters {
	struct send_counter total;
	size_t count;
	struct alias_counter {
		uint64_t alias;
		struct send_counter counter;
	} at[ALIAS_COUNTERS_MAX];
};

/* These two also work for a plain counter, which has only the total. */
void alias_counters_parse(struct span text, int64_t now, struct alias_counters *ret);
void alias_counters_put(const struct alias_counters *c, struct buf *out);

bool alias_counters_allow(const struct alias_counters *c, uint64_t alias, uint32_t more,
			  struct send_limits defaults);
/* Counts the recipients regardless of the limits. */
void alias_counters_add(struct alias_counters *c, uint64_t alias, uint32_t count);
/* Counts all the recipients, or returns false and counts none if they would exceed the share. */
bool alias_counters_take(struct alias_counters *c, uint64_t alias, uint32_t count,
			 struct send_limits defaults);

#endif
