#include "storage/log/log_runs.h"

#include "storage/base/err.h"
#include "storage/log/log_repair.h"

#include <string.h>

/* Where the version of `end` begins: *before is the entry before that. False: unreadable. */
static bool find_first(struct log *l, partition_id p, struct log_pos base, struct log_pos end,
		       struct log_pos *before)
{
	struct log_pos low = base;
	uint64_t high = end.seq.v;

	while (low.version != end.version && high - low.seq.v > 1) {
		log_seq middle = { low.seq.v + (high - low.seq.v) / 2 };
		uint64_t version = 0;

		if (log_stored_version(l, p, middle, &version) < 0)
			return false;
		if (version == end.version)
			high = middle.v;
		else
			low = (struct log_pos){ middle, version };
	}
	*before = low;
	return true;
}

void log_runs_find(struct log *l, partition_id p, struct log_pos end, struct log_runs *ret)
{
	struct log_bounds bounds;

	log_bounds(l, p, &bounds);
	*ret = (struct log_runs){ .base = end };
	while (ret->base.seq.v > bounds.base.seq.v && ret->count < LOG_RUNS_MAX) {
		struct log_pos before;

		if (!find_first(l, p, bounds.base, ret->base, &before))
			return;
		memmove(ret->first + 1, ret->first, ret->count * sizeof(ret->first[0]));
		ret->first[0] = (struct log_pos){ { before.seq.v + 1 }, ret->base.version };
		ret->count++;
		ret->base = before;
	}
}
