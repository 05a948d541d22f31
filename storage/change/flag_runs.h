/* flag_runs.h: the leader decides where the flag history of a mailbox begins a new row.
 *
 * A run is a series of flag changes in one mailbox without a long pause. Each run has a row of
 * table flag_log, so the first change after a pause is appended without reading anything. The log
 * record names the run, because the rows must not depend on when a replica writes them (W5).
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_FLAG_RUNS_H
#define STORAGE_CHANGE_FLAG_RUNS_H

#include "storage/base/limits.h"
#include "storage/base/time_units.h"

#include <stdint.h>

/* A mailbox's latest run; {0} after a load, which only begins a row too many. */
struct flag_run {
	uint64_t first_modseq;
	int64_t last_seconds; /* unix time of its latest change */
};

/* Adds the change with the modseq `seq`, or begins a new run. Returns FlagsChanged.run. */
static inline uint64_t flag_run_add(struct flag_run *run, uint64_t seq, int64_t now)
{
	int64_t last = run->last_seconds;

	run->last_seconds = now;
	if (run->first_modseq != 0 && seq >= run->first_modseq &&
	    now - last <= FLAG_RUN_PAUSE_SECONDS && now / HOUR_SECONDS == last / HOUR_SECONDS)
		return seq - run->first_modseq + 2;
	run->first_modseq = seq;
	return 1;
}

#endif
