/* send_counter.h: counts the recipients of the last hour and day, and enforces the limits on them.
 * All sending limits use it:
 *
 *   submissions by SMTP and JMAP    the account's annotation ENTRY_SUBMITTED
 *   the same for a whole domain     a row of the directory
 *   forwards by a domain's aliases  another row
 *   forwards and automatic replies  the account's annotation ENTRY_SIEVE_SENT
 *
 * The op CountRecipients changes a counter. JMAP and Sieve instead write the account's counter in
 * the conditional SetMetadata that records their message, so that both take effect or neither.
 *
 * The stored form is a line of hexadecimal numbers: the hour since 1970, the counts, the time of
 * the last refusal, and the two own limits. Releases before protocol 10 ignore and omit the last
 * three. Any other text is an empty counter. Pure; any thread. */
#ifndef STORAGE_BASE_SEND_COUNTER_H
#define STORAGE_BASE_SEND_COUNTER_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdint.h>

enum { SEND_COUNTER_HOURS = 25 }; /* a day, wherever in an hour it begins */
enum send_period { SEND_HOUR, SEND_DAY, SEND_PERIODS };

/* Appended to a domain, in CountRecipients and in the row's key, for the counter of its aliases. */
#define SEND_COUNTER_ALIASES "/aliases"

/* Values of an own limit. */
#define SEND_LIMIT_DEFAULT UINT64_C(0)
#define SEND_LIMIT_NONE    UINT64_MAX

/* Limits from the configuration, in which 0 means no limit. */
struct send_limits {
	uint64_t max[SEND_PERIODS];
};

struct send_counter {
	int64_t now;                        /* unix seconds */
	uint32_t count[SEND_COUNTER_HOURS]; /* the current hour first */
	int64_t refused;                    /* unix seconds, up to a minute early; 0: never */
	uint64_t own[SEND_PERIODS];         /* these replace the configured limits */
};

void send_counter_parse(struct span text, int64_t now, struct send_counter *ret);
void send_counter_put(const struct send_counter *c, struct buf *out);

/* Returns the recipients of the period. Its oldest hour counts in proportion to the overlap. */
uint64_t send_counter_used(const struct send_counter *c, enum send_period p);
/* Returns the limit that applies, or 0 if there is none. */
uint64_t send_counter_limit(const struct send_counter *c, enum send_period p,
			    struct send_limits defaults);
bool send_counter_allows(const struct send_counter *c, uint32_t more, struct send_limits defaults);

/* Counts the recipients regardless of the limits. */
void send_counter_add(struct send_counter *c, uint32_t count);
/* Counts all the recipients, or returns false and counts none if they would exceed a limit. */
bool send_counter_take(struct send_counter *c, uint32_t count, struct send_limits defaults);
/* Subtracts recipients whose message was not sent after all. */
void send_counter_refund(struct send_counter *c, uint32_t count);
/* Records a refusal. Returns false if a recent one is recorded, so that nothing has changed. */
bool send_counter_refuse(struct send_counter *c);
/* Clears the counts and the refusal, and keeps the own limits. */
void send_counter_reset(struct send_counter *c);

#endif
