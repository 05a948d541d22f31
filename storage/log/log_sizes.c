#include "storage/log/log_sizes.h"

#include "storage/base/bisect.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct size_step {
	log_seq last;
	uint64_t total_bytes; /* the running total, including that entry */
};

/* Returns the running total after the first `count` steps. */
static uint64_t total_of_steps(const struct log_sizes *s, size_t count)
{
	return count == 0 ? s->dropped_bytes : s->steps[count - 1].total_bytes;
}

static size_t steps_up_to(const struct log_sizes *s, log_seq seq)
{
	struct bisect b = bisect_all(s->count);

	while (bisect_next(&b))
		bisect_go(&b, s->steps[b.at].last.v <= seq.v);
	return b.lo;
}

void log_sizes_clear(struct log_sizes *s)
{
	free(s->steps);
	*s = (struct log_sizes){ 0 };
}

void log_sizes_add(struct log_sizes *s, log_seq seq, size_t value_bytes)
{
	uint64_t total = total_of_steps(s, s->count);

	assert(s->count == 0 || s->steps[s->count - 1].last.v < seq.v);
	if (s->count == 0 || total - total_of_steps(s, s->count - 1) >= LOG_SIZES_STEP_BYTES)
		s->steps = mem_resize(s->steps, ++s->count, sizeof(s->steps[0]));
	s->steps[s->count - 1] =
		(struct size_step){ seq, total + value_bytes + LOG_ROW_OVERHEAD_BYTES };
}

void log_sizes_cut(struct log_sizes *s, log_seq last)
{
	s->count = steps_up_to(s, last);
}

void log_sizes_truncate(struct log_sizes *s, log_seq base)
{
	size_t dropped = steps_up_to(s, base);

	if (dropped == 0)
		return;
	s->dropped_bytes = total_of_steps(s, dropped);
	s->count -= dropped;
	memmove(s->steps, s->steps + dropped, s->count * sizeof(s->steps[0]));
}

uint64_t log_sizes_after(const struct log_sizes *s, log_seq seq)
{
	return total_of_steps(s, s->count) - total_of_steps(s, steps_up_to(s, seq));
}

log_seq log_sizes_excess(const struct log_sizes *s, uint64_t bytes)
{
	uint64_t total = total_of_steps(s, s->count);
	struct bisect b = bisect_all(s->count);

	if (total - s->dropped_bytes <= bytes)
		return (log_seq){ 0 };
	while (bisect_next(&b))
		bisect_go(&b, total - s->steps[b.at].total_bytes > bytes);
	return s->steps[b.lo].last;
}
