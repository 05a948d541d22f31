/* undelivered.h: the rate limit for history events about messages that were discarded, refused or
 * deferred. Such messages count for no quota, so only this limit keeps a sender from filling the
 * history with them. The limit for each sender leaves room for the messages of other senders.
 *
 * The counters exist only in the leader's memory. Pure. */
#ifndef STORAGE_CHANGE_UNDELIVERED_H
#define STORAGE_CHANGE_UNDELIVERED_H

#include <stdint.h>

enum { UNDELIVERED_BUCKETS = 61 };

/* One account's events in the current hour. {0} is a new one. */
struct undelivered {
	uint32_t hour; /* since 1970 */
	uint16_t events;
	uint8_t by_sender[UNDELIVERED_BUCKETS]; /* by the hash of the envelope sender */
};

/* Counts an event at the unix time `now`. Returns how many events of this sender the hour had room
 * for, including this one. 0 means that the event must not be recorded. */
unsigned undelivered_admit(struct undelivered *u, const char *sender, int64_t now);

#endif
