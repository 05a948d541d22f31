/* log_keep.h: how much of a log is usually kept behind what is in state/, so that a follower that
 * was away for a moment finds what it lacks: about LOG_KEEP_BYTES, and nothing when there was
 * nothing new for LOG_KEEP_SECONDS. Pure. */
#ifndef REPLICATION_PARTITION_LOG_KEEP_H
#define REPLICATION_PARTITION_LOG_KEEP_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stddef.h>

enum { LOG_KEEP_STEPS = 16 };

struct log_keep {
	uint64_t steps[LOG_KEEP_STEPS]; /* seqs, ascending; `bytes / LOG_KEEP_STEPS` lie between */
	unsigned count;
	size_t since; /* the last step */
	uint64_t started_ms, added_ms;
	uint64_t releases; /* eraser_log_releases() when the partition last looked */
	log_seq released;  /* the last entry that it had applied when that number changed */
	log_seq shared;    /* the last one that it had applied while no replica was absent */
	bool has_failed_replica, has_failed_standby; /* the budget has, during this absence */
};

/* An entry of so many bytes was added; `keep` bytes are to be kept. */
void log_keep_add(struct log_keep *k, log_seq seq, size_t bytes, size_t keep, uint64_t now_ms);
/* What is above seq was dropped. */
void log_keep_cut(struct log_keep *k, log_seq seq);
/* Entries up to here need not be kept; 0: all that is known must be. */
log_seq log_keep_from(const struct log_keep *k, uint64_t now_ms);

#endif
