/* log_pace.c: a partition that appears in every n-th batch adds its gap of n once in n batches. The
 * average sum of the gaps in a batch is therefore the number of busy partitions. */
#include "storage/log/log_pace.h"

#include <glib.h>
#include <stdbool.h>

enum {
	RECENT_BATCHES = 16,
	SATURATED_BATCHES = 32,
	WANTED_MIN = 3,
	/* A loop submits the writes of a whole turn together, so few loops need no waiting. */
	PER_LOOP_MIN = 2,
	PER_LOOP_MAX = 8,
	WAIT_PER_WRITE_MICROSECONDS = 125,
	WAIT_MIN_MICROSECONDS = 2000,
	WAIT_MAX_MICROSECONDS = 8000,
};

void log_pace_note(struct log_pace *p, uint64_t *last_batch)
{
	uint64_t gap = p->batch + 1 - *last_batch;

	if (*last_batch != 0 && gap <= RECENT_BATCHES)
		p->gaps += (uint32_t)gap;
	*last_batch = p->batch + 1;
}

void log_pace_note_saturation(struct log_pace *p)
{
	p->saturated_until = p->batch + SATURATED_BATCHES;
}

static bool is_saturated(const struct log_pace *p)
{
	return p->batch < p->saturated_until;
}

void log_pace_end_batch(struct log_pace *p)
{
	p->recent -= (p->recent + RECENT_BATCHES - 1) / RECENT_BATCHES;
	p->recent += p->gaps;
	p->gaps = 0;
	p->batch++;
}

unsigned log_pace_wanted(const struct log_pace *p)
{
	unsigned half = p->recent / RECENT_BATCHES / 2;
	unsigned per_loop =
		is_saturated(p) ? CLAMP(p->loops, PER_LOOP_MIN, PER_LOOP_MAX) : PER_LOOP_MIN;
	unsigned wanted = MIN(half, p->loops * per_loop);

	return wanted < WANTED_MIN ? 0 : wanted;
}

unsigned log_pace_limit_us(const struct log_pace *p)
{
	unsigned wanted = is_saturated(p) ? log_pace_wanted(p) : 0;

	return CLAMP(wanted * WAIT_PER_WRITE_MICROSECONDS, WAIT_MIN_MICROSECONDS,
		     WAIT_MAX_MICROSECONDS);
}
