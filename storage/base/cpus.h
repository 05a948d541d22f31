/* cpus.h: the number of CPU cores that this process may use, from which thread counts are derived.
 * In a container, it can be much smaller than the number of the host's cores. Thread: any. */
#ifndef STORAGE_BASE_CPUS_H
#define STORAGE_BASE_CPUS_H

/* Returns the smaller of the CPU affinity and the CPU quota of the process, and at least 1. */
unsigned cpus_allowed(void);
/* Returns the lowest CPU quota of the process's cgroup (version 1 or 2) and its ancestors in cores,
 * rounded up, or UINT_MAX if there is none. `root` is "", except in tests: it precedes /proc and
 * /sys. */
unsigned cpus_quota(const char *root);

/* Returns the size of a pool with one thread for every `cores_per_thread` cores, rounded up, but
 * with at least `least` threads. */
static inline unsigned threads_for_cores(unsigned cores, unsigned cores_per_thread, unsigned least)
{
	unsigned threads = (cores + cores_per_thread - 1) / cores_per_thread;

	return threads > least ? threads : least;
}

#endif
