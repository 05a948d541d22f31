/* send_window.h: finds how many bytes of large ops a node may have in flight to one leader (N11).
 *
 * An op is answered after its commit, so its latency includes the queues on the way to the leader
 * and from there to the followers. The window halves if most answers are late, and grows while it
 * is full and they are not. An answer is late if:
 *
 *	it took 100 ms more than twice the shortest one, which allows for slow disks; or
 *	heartbeats to a replica are delayed by 100 ms, which could grow into the end of a lease.
 *
 * The shortest latency rises only if even the smallest window stays late. Otherwise a lasting
 * overload would make its own queue count as normal. Each size is judged only by the ops that were
 * sent under it. Pure. */
#ifndef REPLICATION_ROUTER_SEND_WINDOW_H
#define REPLICATION_ROUTER_SEND_WINDOW_H

#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	SEND_WINDOW_MIN_BYTES = MESSAGE_CHUNK_BYTES,
	SEND_WINDOW_FIRST_BYTES = 2 * MESSAGE_CHUNK_BYTES,
	SEND_WINDOW_MAX_BYTES = 64 * MESSAGE_CHUNK_BYTES,
};

struct send_window {
	size_t bytes;
	uint64_t used_ms; /* when at least half of it was last in flight */

	uint64_t shortest_ms;
	uint64_t slow_since_ms;    /* since when the smallest window is late; 0: it is not */
	uint64_t slow_shortest_ms; /* the shortest latency since then */

	/* The answers to the ops that were sent since `since_ms`. */
	struct send_window_round {
		uint64_t since_ms;
		size_t bytes, late_bytes, prompt_bytes;
		bool was_full;
	} round;
};

struct send_window_answer {
	size_t bytes;
	uint64_t sent_ms, now_ms;
	uint64_t heartbeat_delay_ms; /* the longest, of the partition's members */
};

void send_window_init(struct send_window *w, uint64_t now_ms);
/* Returns true if one more op of any size may be sent, and records how much of the window is in
 * use. It is always true if nothing is in flight. */
bool send_window_has_room(struct send_window *w, size_t in_flight_bytes, uint64_t now_ms);
void send_window_answered(struct send_window *w, const struct send_window_answer *a);

#endif
