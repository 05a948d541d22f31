/* throttle.h: failed logins cost time, and more each time, without letting anybody lock out anybody
 * else. An attempt counts from the moment in which its name is known, so many at once gain nothing:
 *   the pair (account, address)   the first THROTTLE_PAIR_FREE failures are free; further attempts
 *                                 wait, each twice as long as the one before, at most `max_ms`
 *   the address                   likewise, after THROTTLE_ADDRESS_FREE failures with any names
 * Of those that wait THROTTLE_PAIR_WAITING and THROTTLE_ADDRESS_WAITING may do so; the rest is
 * refused at once, unlooked at, but for a newcomer now and then: a user who shares the address with
 * somebody who guesses finds a place. Those of a pair are looked at one after the other, so that
 * many connections guess no faster than one.
 *
 * A user at another address waits for nothing. Who has logged in from this address before does not
 * wait for its failures with other accounts, and at most THROTTLE_KNOWN_MAX_MILLISECONDS for those
 * of the pair. This machine's own address brings all sorts of people (a webmail, a proxy): it may
 * fail more often, and costs no more than that either. Failures are forgotten by halves, every
 * THROTTLE_HALF_SECONDS. The table is bounded: the oldest entry of a bucket goes first.
 *
 * Thread: any (a short lock). IPv6 addresses count by their /64. */
#ifndef SERVER_AUTH_THROTTLE_H
#define SERVER_AUTH_THROTTLE_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

struct throttle;

/* `first_ms`: the first delay; `max_ms`: the longest; `known_pairs`: how many successful pairs
 * the table holds, and at least as many other entries. Never NULL. */
struct throttle *throttle_create(uint64_t first_ms, uint64_t max_ms, size_t known_pairs);
/* Accepts NULL, leaves NULL. */
void throttle_free(struct throttle **t);
/* A reload. */
void throttle_set(struct throttle *t, uint64_t first_ms, uint64_t max_ms);

/* What counts as one address, as a number: the same as long as the process lives. */
uint64_t throttle_address(const struct throttle *t, const char *address);

/* Returns whether at least THROTTLE_PAIR_FREE logins from this address have failed recently. */
bool throttle_is_failing(struct throttle *t, const char *address, uint64_t now_ms);

/* Where an attempt comes from. */
struct throttle_from {
	const char *address;   /* without the port */
	bool shared;           /* a webmail, a proxy; this machine always is */
	uint32_t delay_max_ms; /* caps the delay of this attempt; 0: no cap */
};

/* An attempt's place. All its fields are throttle.c's; {0} before and after. */
struct throttle_turn {
	uint64_t pair, address; /* keys; 0: none */
	uint64_t began_ms, at_ms;
	bool shared, newcomer, waits, waits_at_address, looked_at;
};

enum throttle_end {
	THROTTLE_RIGHT,
	THROTTLE_WRONG,  /* also if it was broken off */
	THROTTLE_NOTHING /* it could not be looked at */
};

#define THROTTLE_REFUSED UINT64_MAX

/* May this attempt be looked at? 0: now. THROTTLE_REFUSED: never, and it is over. Else ask
 * throttle_again() after so many milliseconds. */
uint64_t throttle_begin(struct throttle *t, struct throttle_turn *turn, struct span account,
			const struct throttle_from *from, uint64_t now_ms);
uint64_t throttle_again(struct throttle *t, struct throttle_turn *turn, uint64_t now_ms);
/* How it ended. Has no effect on one that is over or never began. */
void throttle_over(struct throttle *t, struct throttle_turn *turn, enum throttle_end how,
		   uint64_t now_ms);

#endif
