#include "ops/loadgen/process.h"

#include <ctype.h>
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	PROCESSES_MAX = 32768,
	ANCESTORS_MAX = 16,
	LOOK_MS = 250, /* how often, when waiting for quiet */
	QUIET_MS = 20, /* of processor time between two looks */
	QUIET_WAIT_MAX_MS = 60 * 1000,
};

struct process {
	int pid, parent;
	unsigned long ticks;
};

static int read_process(int pid, struct process *p)
{
	char path[64], line[1024];
	unsigned long ticks[4] = { 0 };
	FILE *f;
	int found = 0;

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	f = fopen(path, "re");
	if (f == NULL)
		return 0;
	if (fgets(line, sizeof(line), f) != NULL && strrchr(line, ')') != NULL)
		found = sscanf(strrchr(line, ')') + 1,
			       " %*c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu %lu %lu",
			       &p->parent, &ticks[0], &ticks[1], &ticks[2], &ticks[3]) == 5;
	(void)fclose(f);
	p->pid = pid;
	p->ticks = ticks[0] + ticks[1] + ticks[2] + ticks[3];
	return found;
}

static uint64_t read_pss_kb(int pid)
{
	char path[64], line[256];
	unsigned long kb = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "/proc/%d/smaps_rollup", pid);
	f = fopen(path, "re");
	if (f == NULL)
		return 0;
	while (fgets(line, sizeof(line), f) != NULL)
		if (sscanf(line, "Pss: %lu", &kb) == 1)
			break;
	(void)fclose(f);
	return kb;
}

static unsigned read_all(struct process *all)
{
	DIR *proc = opendir("/proc");
	struct dirent *e;
	unsigned n = 0;

	if (proc == NULL)
		return 0;
	while (n < PROCESSES_MAX && (e = readdir(proc)) != NULL)
		if (isdigit((unsigned char)e->d_name[0]))
			n += (unsigned)read_process((int)strtol(e->d_name, NULL, 10), &all[n]);
	(void)closedir(proc);
	return n;
}

static const struct process *find(const struct process *all, unsigned n, int pid)
{
	for (unsigned i = 0; i < n; i++)
		if (all[i].pid == pid)
			return &all[i];
	return NULL;
}

static int belongs(const struct process *all, unsigned n, const struct process *p, const int *pids,
		   unsigned count)
{
	for (unsigned depth = 0; p != NULL && depth < ANCESTORS_MAX; depth++) {
		for (unsigned i = 0; i < count; i++)
			if (p->pid == pids[i])
				return 1;
		p = p->parent > 1 ? find(all, n, p->parent) : NULL;
	}
	return 0;
}

struct usage process_usage(const int *pids, unsigned count, int memory)
{
	struct usage u = { 0 };
	struct process *all = count > 0 ? calloc(PROCESSES_MAX, sizeof(*all)) : NULL;

	if (all == NULL)
		return u;
	unsigned n = read_all(all);

	for (unsigned i = 0; i < n; i++) {
		if (!belongs(all, n, &all[i], pids, count))
			continue;
		u.cpu_seconds += (double)all[i].ticks / (double)sysconf(_SC_CLK_TCK);
		if (memory)
			u.pss_kb += read_pss_kb(all[i].pid);
	}
	free(all);
	return u;
}

void process_wait_quiet(const int *pids, unsigned count)
{
	double before = process_usage(pids, count, 0).cpu_seconds;

	for (unsigned waited = 0; count > 0 && waited < QUIET_WAIT_MAX_MS; waited += LOOK_MS) {
		(void)nanosleep(&(struct timespec){ .tv_nsec = LOOK_MS * 1000000L }, NULL);
		double now = process_usage(pids, count, 0).cpu_seconds;

		if (now - before <= QUIET_MS / 1000.0)
			return;
		before = now;
	}
}
