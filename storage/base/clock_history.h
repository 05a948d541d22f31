/* clock_history.h: the earliest clocks that a node has seen, from which expiry_clock.h derives how
 * much too old a timestamp may look. The module is pure: the caller passes the time.
 *
 * A clock is described by its offset from the uptime, which changes only when the clock is set.
 * All values are seconds.
 *
 *   CH1  The readings are sorted by offset, and also by when they were last seen. A reading is
 *        dropped once a clock that is at least as early has been seen more recently.
 *   CH2  Merging readings never reduces a lag.
 *
 * Thread: any, one at a time. */
#ifndef STORAGE_BASE_CLOCK_HISTORY_H
#define STORAGE_BASE_CLOCK_HISTORY_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	CLOCK_READINGS_MAX = 32,
	CLOCK_TOLERANCE_SECONDS = 60,          /* smaller jumps and differences are ignored */
	CLOCK_PEER_SECONDS = 5,                /* for which a peer's reading is current */
	CLOCK_JUMP_REPORT_SECONDS = 24 * 3600, /* for which a jump is reported */
};

/* One moment on the clocks of clock.h. */
struct clock_sample {
	int64_t uptime, time;
};

struct clock_reading {
	int64_t offset;
	int64_t seen; /* as uptime; negative if that was before the machine started */
};

/* Only the functions below change it. */
struct clock_history {
	int64_t offset; /* of this node's clock */
	size_t count;
	struct clock_reading readings[CLOCK_READINGS_MAX];
	bool has_peer;
	struct clock_reading peer; /* the earliest one, unless it is no longer current */
	int64_t jump, jumped_at;
	uint64_t changes;
};

struct clock_figures {
	int64_t jump;     /* the recent jump of this node's clock; negative: back; 0: none */
	int64_t ahead;    /* of the earliest peer's clock; 0: not ahead */
	uint64_t changes; /* grows whenever the history should be saved */
};

void clock_history_init(struct clock_history *h, struct clock_sample now);
/* Records a jump, if this node's clock has made one since the previous call. */
void clock_history_observe(struct clock_history *h, struct clock_sample now);
/* Records that a peer's clock shows `time` now. */
void clock_history_note_peer(struct clock_history *h, struct clock_sample now, int64_t time);

/* Returns by how much this node's clock is ahead of the earliest one that was seen in the last
 * `period`, or 0. */
int64_t clock_history_lag(const struct clock_history *h, struct clock_sample now, int64_t period);
struct clock_figures clock_history_figures(const struct clock_history *h, struct clock_sample now);

void clock_history_put(const struct clock_history *h, struct clock_sample now, struct buf *out);
/* Continues a saved history as if no time had passed, because a stop cannot be told from a jump.
 * Returns false, and changes nothing, if the bytes are damaged. */
bool clock_history_restore(struct clock_history *h, struct clock_sample now, struct span saved);

#endif
