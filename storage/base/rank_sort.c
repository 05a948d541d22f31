#include "storage/base/rank_sort.h"

#include <stdbool.h>
#include <string.h>

enum {
	FEW = 48,    /* are inserted one by one */
	MANY = 4096, /* pay for wide digits, whose table takes longer to clear and add up */
	DIGIT_BITS = 8,
	WIDE_DIGIT_BITS = 11,
};

struct digit {
	uint64_t lowest; /* of all ranks */
	unsigned shift, values;
};

static void insert_each(struct ranked *at, uint32_t count)
{
	for (uint32_t i = 1; i < count; i++) {
		struct ranked one = at[i];
		uint32_t to = i;

		for (; to > 0 && at[to - 1].rank > one.rank; to--)
			at[to] = at[to - 1];
		at[to] = one;
	}
}

static unsigned digit_of(struct digit d, struct ranked r)
{
	return (unsigned)((r.rank - d.lowest) >> d.shift) & (d.values - 1);
}

static void sort_by_digit(const struct ranked *from, struct ranked *to, uint32_t count,
			  struct digit d)
{
	uint32_t next[1 << WIDE_DIGIT_BITS], before = 0;

	memset(next, 0, d.values * sizeof(next[0]));
	for (uint32_t i = 0; i < count; i++)
		next[digit_of(d, from[i])]++;
	for (unsigned v = 0; v < d.values; v++) {
		uint32_t here = next[v];

		next[v] = before;
		before += here;
	}
	for (uint32_t i = 0; i < count; i++)
		to[next[digit_of(d, from[i])]++] = from[i];
}

void rank_sort(struct ranked *at, struct ranked *spare, uint32_t count)
{
	unsigned bits = count < MANY ? DIGIT_BITS : WIDE_DIGIT_BITS;
	struct digit d = { .lowest = UINT64_MAX, .values = 1u << bits };
	struct ranked *from = at, *to = spare;
	uint64_t highest = 0;
	bool sorted = true;

	if (count <= FEW) {
		insert_each(at, count);
		return;
	}
	for (uint32_t i = 0; i < count; i++) {
		uint64_t rank = at[i].rank;

		sorted = sorted && rank >= highest;
		d.lowest = rank < d.lowest ? rank : d.lowest;
		highest = rank > highest ? rank : highest;
	}
	for (; !sorted && d.shift < 64 && (highest - d.lowest) >> d.shift != 0; d.shift += bits) {
		struct ranked *done = to;

		sort_by_digit(from, to, count, d);
		to = from;
		from = done;
	}
	if (from != at)
		memcpy(at, from, count * sizeof(*at));
}
