#include "ops/loadgen/histogram.h"

/* 64 buckets for each power of two above 64; below, one for each value. */
static unsigned bucket_of(uint64_t us)
{
	if (us < 64)
		return (unsigned)us;
	unsigned power = 63 - (unsigned)__builtin_clzll(us); /* at least 6 */

	return (power - 5) * 64 + (unsigned)((us >> (power - 6)) & 63);
}

static uint64_t lowest_of(unsigned bucket)
{
	if (bucket < 64)
		return bucket;
	unsigned power = bucket / 64 + 5;

	return ((uint64_t)64 + bucket % 64) << (power - 6);
}

void histogram_add(struct histogram *h, uint64_t us)
{
	h->buckets[bucket_of(us)]++;
	h->count++;
	if (us > h->max)
		h->max = us;
}

void histogram_merge(struct histogram *into, const struct histogram *from)
{
	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++)
		into->buckets[i] += from->buckets[i];
	into->count += from->count;
	if (from->max > into->max)
		into->max = from->max;
}

uint64_t histogram_quantile(const struct histogram *h, double q)
{
	uint64_t wanted = (uint64_t)(q * (double)h->count), seen = 0;

	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
		seen += h->buckets[i];
		if (seen > wanted)
			return lowest_of(i);
	}
	return h->max;
}
