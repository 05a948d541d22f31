/* sent.h: how many mails an account's scripts, or its JMAP clients, have sent in the last hour and
 * day: a line of text, "HOUR COUNT COUNT ...", in hexadecimal: the hour since 1970, then how many
 * in it, in the one before, and so on. People can set annotations by hand: what is none counts as
 * nothing. Pure; any thread. */
#ifndef SERVER_SIEVE_SENT_H
#define SERVER_SIEVE_SENT_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/entry_name.h"

#include <stdint.h>

/* An annotation of the account. */
#define SENT_ENTRY ENTRY_SIEVE_SENT

enum { SENT_HOURS = 25 }; /* a day, wherever in an hour it begins */

struct sent {
	int64_t now;
	uint32_t count[SENT_HOURS]; /* this hour's first */
};

void sent_parse(struct span text, int64_t now, struct sent *ret);
void sent_put(const struct sent *s, struct buf *out);
/* Of the hour that began first only the part counts that is still within. */
uint64_t sent_within(const struct sent *s, unsigned hours);
/* Would so many more be beyond one of these limits? 0: there is none. */
bool sent_is_too_much(const struct sent *s, size_t more, uint64_t hour_max, uint64_t day_max);
void sent_add(struct sent *s, uint32_t count);
/* So many were not sent after all. */
void sent_take_back(struct sent *s, uint32_t count);

#endif
