/* meter.h: what the clients of one account do by one service on this node, and when they have to
 * wait because that is more than any honest program does.
 *
 * In the flow: commands and bytes of a connection -> [meter] -> how long that connection rests.
 *
 *   MT1  Below the limits no client waits. Above them one is served later: it is refused nothing,
 *        and keeps its connection.
 *   MT2  All connections of the account and service count together, without a lock. When several
 *        count at the same moment, a command more may pass, but none is missing in the figures.
 *
 * Thread: any. The time is that of the loop. */
#ifndef SERVER_NET_METER_H
#define SERVER_NET_METER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct counter;

/* Of one account: */
#define METER_PRESET UINT64_C(0) /* as the configuration says */
#define METER_NONE   UINT64_MAX  /* no limit */

/* The one that counts, as in struct meter_limits. */
static inline uint64_t meter_limit(uint64_t own, uint64_t preset)
{
	if (own == METER_PRESET)
		return preset;
	return own == METER_NONE ? 0 : own;
}

struct meter_limits {
	uint64_t commands; /* a second, on average over METER_CREDIT_SECONDS; 0: any number */
	uint64_t bytes;    /* a day, both ways; beyond them METER_SLOW_BYTES a second. 0: any */
};

struct meter {
	/* Fixed. */
	const char *account, *service;
	struct counter *slowed; /* each time that a client has to wait; may be NULL */

	/* Any thread. */
	_Atomic uint64_t commands, bytes, waits; /* since the day began, in UTC */
	_Atomic uint64_t day_ends_ms;            /* boot time */
	_Atomic uint64_t commands_max, bytes_max;
	_Atomic uint64_t commands_paid, bytes_paid; /* boot time in us, until which they are */
	_Atomic uint32_t connections;
};

void meter_set_limits(struct meter *m, const struct meter_limits *l);
/* Clears today's usage and any delay that it has caused. */
void meter_reset(struct meter *m);

/* One more command, or so many more bytes. In how many ms the client may go on; 0: now. */
uint64_t meter_command(struct meter *m, uint64_t now_ms);
uint64_t meter_bytes(struct meter *m, uint64_t bytes, uint64_t now_ms);
/* The figures begin again if the day is over. */
void meter_look(struct meter *m, uint64_t now_ms);

#endif
