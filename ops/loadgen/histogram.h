/* histogram.h: latencies in microseconds, with an error of at most 1/64 of the value. */
#ifndef OPS_LOADGEN_HISTOGRAM_H
#define OPS_LOADGEN_HISTOGRAM_H

#include <stdint.h>

enum { HISTOGRAM_BUCKETS = 64 * 60 };

struct histogram {
	uint64_t buckets[HISTOGRAM_BUCKETS];
	uint64_t count;
	uint64_t max;
};

void histogram_add(struct histogram *h, uint64_t us);
void histogram_merge(struct histogram *into, const struct histogram *from);
/* The value below which the part `q` (0 to 1) of all values lie; 0: there are none. */
uint64_t histogram_quantile(const struct histogram *h, double q);

#endif
