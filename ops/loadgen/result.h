/* result.h: the JSON line that a run ends with. */
#ifndef OPS_LOADGEN_RESULT_H
#define OPS_LOADGEN_RESULT_H

#include "ops/loadgen/process.h"
#include "ops/loadgen/worker.h"

/* `before` and `after` are the server's, at the edges of the time measured; `idle` is from before
 * the connections were opened. `total` is the sum over the workers. */
struct result {
	const struct load *load;
	const struct tally *total;
	struct usage idle, before, after;
};

void result_print(const struct result *r);

#endif
