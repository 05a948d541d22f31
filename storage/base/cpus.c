#include "storage/base/cpus.h"

#include <glib.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

/* Returns the number in word `index` of the file. Returns 0 if there is none, as for "max". */
static int64_t read_number(const char *dir, const char *name, unsigned index)
{
	char *path = g_build_filename(dir, name, NULL);
	char *text = NULL;
	int64_t number = 0;

	if (g_file_get_contents(path, &text, NULL, NULL)) {
		char **words = g_strsplit(text, " ", 0);

		if (index < g_strv_length(words))
			number = g_ascii_strtoll(words[index], NULL, 10);
		g_strfreev(words);
	}
	g_free(text);
	g_free(path);
	return number;
}

static unsigned quota_in(const char *dir, bool is_v2)
{
	int64_t quota = read_number(dir, is_v2 ? "cpu.max" : "cpu.cfs_quota_us", 0);
	int64_t period = read_number(dir, is_v2 ? "cpu.max" : "cpu.cfs_period_us", is_v2);

	if (quota <= 0 || period <= 0)
		return UINT_MAX;
	return (unsigned)MIN((quota - 1) / period + 1, UINT_MAX);
}

/* A container may have its own cgroup mounted as the root, so missing levels are skipped. */
static unsigned lowest_quota(const char *root, const char *cgroup, bool is_v2)
{
	char *dir = g_strconcat(root, "/sys/fs/cgroup", is_v2 ? "" : "/cpu", cgroup, "/", NULL);
	char *below_mount = dir + strlen(dir) - strlen(cgroup) - 1;
	unsigned lowest = UINT_MAX;

	for (char *slash; (slash = strrchr(below_mount, '/')) != NULL;) {
		*slash = '\0';
		unsigned quota = quota_in(dir, is_v2);

		lowest = MIN(lowest, quota);
	}
	g_free(dir);
	return lowest;
}

/* A line of /proc/self/cgroup is ID:CONTROLLERS:PATH. Version 2 names no controllers. */
static unsigned quota_of_line(const char *root, const char *line)
{
	char **fields = g_strsplit(line, ":", 3);
	unsigned quota = UINT_MAX;

	if (g_strv_length(fields) == 3) {
		char *controllers = g_strconcat(",", fields[1], ",", NULL);
		bool is_v2 = fields[1][0] == '\0';

		if (is_v2 || strstr(controllers, ",cpu,") != NULL)
			quota = lowest_quota(root, fields[2], is_v2);
		g_free(controllers);
	}
	g_strfreev(fields);
	return quota;
}

unsigned cpus_quota(const char *root)
{
	char *path = g_strconcat(root, "/proc/self/cgroup", NULL);
	char *text = NULL;
	unsigned lowest = UINT_MAX;

	if (g_file_get_contents(path, &text, NULL, NULL)) {
		char **lines = g_strsplit(text, "\n", 0);

		for (char **line = lines; *line != NULL; line++) {
			unsigned quota = quota_of_line(root, *line);

			lowest = MIN(lowest, quota);
		}
		g_strfreev(lines);
	}
	g_free(text);
	g_free(path);
	return lowest;
}

unsigned cpus_allowed(void)
{
	cpu_set_t set;
	long cores = sched_getaffinity(getpid(), sizeof(set), &set) == 0
			     ? CPU_COUNT(&set)
			     : sysconf(_SC_NPROCESSORS_ONLN);
	unsigned quota = cpus_quota("");

	return cores < 1 ? 1 : MIN((unsigned)cores, quota);
}
