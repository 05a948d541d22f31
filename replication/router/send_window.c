#include "replication/router/send_window.h"

#include <assert.h>
#include <glib.h>

enum {
	QUEUE_MILLISECONDS = 100,
	SHORTEST_FIRST_MILLISECONDS = 25, /* the first answers may already come through a queue */
	SHORTEST_MAX_MILLISECONDS = 500,  /* a longer latency is never taken for the disks' own */
	SLOW_MILLISECONDS = 2000,
	UNUSED_MILLISECONDS = 2000,
};
static_assert(4 * QUEUE_MILLISECONDS + HEARTBEAT_MILLISECONDS < LEASE_MILLISECONDS,
	      "a queue may still grow while its delay is being reported");

static void begin_round(struct send_window *w, size_t bytes, uint64_t now_ms)
{
	w->bytes = CLAMP(bytes, SEND_WINDOW_MIN_BYTES, SEND_WINDOW_MAX_BYTES);
	w->round = (struct send_window_round){ .since_ms = now_ms };
}

void send_window_init(struct send_window *w, uint64_t now_ms)
{
	*w = (struct send_window){ .used_ms = now_ms, .shortest_ms = SHORTEST_FIRST_MILLISECONDS };
	begin_round(w, SEND_WINDOW_FIRST_BYTES, now_ms);
}

/* An unused window shrinks, because other nodes may have filled the link meanwhile. */
bool send_window_has_room(struct send_window *w, size_t in_flight_bytes, uint64_t now_ms)
{
	while (w->bytes > SEND_WINDOW_FIRST_BYTES && now_ms >= w->used_ms + UNUSED_MILLISECONDS) {
		begin_round(w, MAX(w->bytes / 2, SEND_WINDOW_FIRST_BYTES), now_ms);
		w->used_ms += UNUSED_MILLISECONDS;
	}
	if (in_flight_bytes >= w->bytes / 2)
		w->used_ms = now_ms;
	if (in_flight_bytes < w->bytes)
		return true;
	w->round.was_full = true;
	return false;
}

/* Returns the part of the latency that is attributed to queues. */
static uint64_t queueing_ms(const struct send_window *w, uint64_t latency_ms)
{
	return latency_ms - MIN(latency_ms, 2 * w->shortest_ms);
}

static void update_shortest(struct send_window *w, uint64_t latency_ms, uint64_t now_ms)
{
	w->shortest_ms = MIN(w->shortest_ms, latency_ms);
	if (w->bytes > SEND_WINDOW_MIN_BYTES || queueing_ms(w, latency_ms) <= QUEUE_MILLISECONDS) {
		w->slow_since_ms = 0;
		return;
	}
	if (w->slow_since_ms == 0) {
		w->slow_since_ms = now_ms;
		w->slow_shortest_ms = SHORTEST_MAX_MILLISECONDS;
	}
	w->slow_shortest_ms = MIN(w->slow_shortest_ms, latency_ms);
	if (now_ms >= w->slow_since_ms + SLOW_MILLISECONDS)
		w->shortest_ms = w->slow_shortest_ms;
}

void send_window_answered(struct send_window *w, const struct send_window_answer *a)
{
	assert(a->sent_ms <= a->now_ms);
	struct send_window_round *round = &w->round;
	uint64_t latency_ms = a->now_ms - a->sent_ms;

	update_shortest(w, latency_ms, a->now_ms);
	uint64_t queue_ms = MAX(queueing_ms(w, latency_ms), a->heartbeat_delay_ms);

	if (a->sent_ms < round->since_ms)
		return;
	round->bytes += a->bytes;
	if (queue_ms > QUEUE_MILLISECONDS)
		round->late_bytes += a->bytes;
	else if (queue_ms <= QUEUE_MILLISECONDS / 4)
		round->prompt_bytes += a->bytes;

	if (round->late_bytes > w->bytes / 2)
		begin_round(w, w->bytes / 2, a->now_ms);
	else if (round->bytes < w->bytes)
		return;
	else if (!round->was_full)
		begin_round(w, w->bytes, a->now_ms);
	else if (round->prompt_bytes > round->bytes / 2)
		begin_round(w, 2 * w->bytes, a->now_ms);
	else
		begin_round(w, w->bytes + MESSAGE_CHUNK_BYTES, a->now_ms);
}
