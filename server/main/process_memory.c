#include "server/main/process_memory.h"

#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <glib.h>
#include <jansson.h>
#include <sys/resource.h>
#include <unistd.h>

/* ---- limits ---- */

/* Returns UINT64_MAX if the file is missing or contains no number, such as "max". */
static uint64_t limit_in_file(const char *root, const char *group, const char *name)
{
	char *path = g_build_filename(root, group, name, NULL), *text = NULL;
	guint64 bytes = UINT64_MAX;

	if (g_file_get_contents(path, &text, NULL, NULL))
		(void)g_ascii_string_to_unsigned(g_strstrip(text), 10, 1, UINT64_MAX, &bytes, NULL);
	g_free(text);
	g_free(path);
	return bytes;
}

/* Above memory.high, the kernel throttles the process. The limits of each ancestor apply too.
 * Shortens `group`, which begins with a slash. */
static uint64_t limit_of_group(const char *root, char *group)
{
	static const char *const files[] = { "memory.max", "memory.high", "memory.limit_in_bytes" };
	uint64_t bytes = UINT64_MAX;

	for (;;) {
		for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
			uint64_t limit = limit_in_file(root, group, files[i]);

			bytes = MIN(bytes, limit);
		}
		char *slash = strrchr(group, '/');

		if (slash == NULL)
			return bytes;
		*slash = '\0';
	}
}

/* A line of /proc/self/cgroup is "0::GROUP" in version 2, and "N:memory:GROUP" in version 1. */
static uint64_t cgroup_limit(void)
{
	uint64_t bytes = UINT64_MAX;
	char *text = NULL;

	if (!g_file_get_contents("/proc/self/cgroup", &text, NULL, NULL))
		return bytes;
	char **lines = g_strsplit(text, "\n", -1);

	for (char **line = lines; *line != NULL; line++) {
		char *old = strstr(*line, ":memory:");
		uint64_t limit = UINT64_MAX;

		if (g_str_has_prefix(*line, "0::"))
			limit = limit_of_group("/sys/fs/cgroup", *line + strlen("0::"));
		else if (old != NULL)
			limit = limit_of_group("/sys/fs/cgroup/memory", old + strlen(":memory:"));
		bytes = MIN(bytes, limit);
	}
	g_strfreev(lines);
	g_free(text);
	return bytes;
}

/* In an LXC container, only /proc/meminfo shows the container's memory instead of the host's. */
static uint64_t machine_bytes(void)
{
	uint64_t host = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
	uint64_t shown = 0;
	char *text = NULL;

	if (g_file_get_contents("/proc/meminfo", &text, NULL, NULL) &&
	    g_str_has_prefix(text, "MemTotal:"))
		shown = g_ascii_strtoull(text + strlen("MemTotal:"), NULL, 10) * 1024;
	g_free(text);
	return shown == 0 ? host : MIN(shown, host);
}

uint64_t process_memory_max_bytes(void)
{
	uint64_t machine = machine_bytes();
	uint64_t bytes = cgroup_limit();
	struct rlimit l;

	if (getrlimit(RLIMIT_AS, &l) == 0)
		bytes = MIN(bytes, l.rlim_cur);
	if (getrlimit(RLIMIT_DATA, &l) == 0)
		bytes = MIN(bytes, l.rlim_cur);
	return MIN(bytes, machine);
}

/* ---- exhaustion ---- */

static void log_exhaustion(void)
{
	log_error("out of memory; exiting: give the process more memory, or lower the options in "
		  "the section memory");
}

/* GLib ends the process after each of its errors. */
static void on_glib_error(const char *domain, GLogLevelFlags level, const char *text, void *data)
{
	if (strstr(text, "failed to allocate") != NULL)
		mem_exhausted();
	g_log_default_handler(domain, level, text, data);
}

void process_memory_log_exhaustion(void)
{
	mem_on_exhausted(log_exhaustion);
	/* Otherwise Jansson would return NULL, and values would be missing from responses. */
	json_set_alloc_funcs(mem_alloc, free);
	(void)g_log_set_handler("GLib", G_LOG_LEVEL_ERROR | G_LOG_FLAG_FATAL, on_glib_error, NULL);
}
