/* log_sizes.h: how many bytes of log/ each partition's newest entries occupy, to within
 * LOG_SIZES_STEP_BYTES and one entry. Their chunks in bulk/ are not included (log_bulk.h).
 *
 * Pure. Thread: the log writer. */
#ifndef STORAGE_LOG_LOG_SIZES_H
#define STORAGE_LOG_LOG_SIZES_H

#include "storage/base/ids.h"

#include <stddef.h>

enum { LOG_SIZES_STEP_BYTES = 16 * 1024 };
enum { LOG_ROW_OVERHEAD_BYTES = 32 }; /* about, for its key and header */

/* Of one partition. {0} is an empty log. */
struct log_sizes {
	struct size_step *steps; /* ascending; the last one may still grow */
	size_t count;
	uint64_t dropped_bytes; /* the running total before the first step */
};

void log_sizes_clear(struct log_sizes *s); /* also frees its memory */
/* Adds the next entry, whose row has a value of so many bytes. */
void log_sizes_add(struct log_sizes *s, log_seq seq, size_t value_bytes);
/* The entries after `last` were discarded. */
void log_sizes_cut(struct log_sizes *s, log_seq last);
/* The entries up to `base` were truncated. */
void log_sizes_truncate(struct log_sizes *s, log_seq base);

/* Returns the bytes of the entries after `seq`. */
uint64_t log_sizes_after(const struct log_sizes *s, log_seq seq);
/* Returns the last entry that must be truncated so that at most `bytes` remain, or 0. */
log_seq log_sizes_excess(const struct log_sizes *s, uint64_t bytes);

#endif
