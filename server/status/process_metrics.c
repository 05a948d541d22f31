#include "server/status/process_metrics.h"

#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/hex.h"
#include "storage/base/metrics.h"

#include <dirent.h>
#include <elf.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* ---- the process ---- */

/* /proc/self/statm: pages in all, pages in memory. */
static double memory(bool resident)
{
	unsigned long long pages[2] = { 0, 0 };
	FILE *f = fopen("/proc/self/statm", "re");

	if (f == NULL)
		return 0;
	if (fscanf(f, "%llu %llu", &pages[0], &pages[1]) != 2)
		pages[0] = pages[1] = 0;
	(void)fclose(f);
	return (double)pages[resident ? 1 : 0] * (double)sysconf(_SC_PAGESIZE);
}

static double virtual_bytes(void *data)
{
	(void)data;
	return memory(false);
}

static double resident_bytes(void *data)
{
	(void)data;
	return memory(true);
}

static double cpu_seconds(void *data)
{
	struct timespec t = { 0 };

	(void)data;
	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double open_files(void *data)
{
	DIR *dir = opendir("/proc/self/fd");
	double count = -1; /* the directory's own */

	(void)data;
	if (dir == NULL)
		return 0;
	for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir))
		count += e->d_name[0] != '.';
	(void)closedir(dir);
	return count;
}

static double max_files(void *data)
{
	struct rlimit l = { 0 };

	(void)data;
	(void)getrlimit(RLIMIT_NOFILE, &l);
	return (double)l.rlim_cur;
}

static const struct {
	enum metric_kind kind;
	const char *name, *help;
	double (*value)(void *data);
} rows[] = {
	{ METRIC_COUNTER, "process_cpu_seconds_total", "CPU time used by the process.",
	  cpu_seconds },
	{ METRIC_GAUGE, "process_open_fds", "Open file descriptors.", open_files },
	{ METRIC_GAUGE, "process_max_fds", "Maximum number of open file descriptors.", max_files },
	{ METRIC_GAUGE, "process_virtual_memory_bytes",
	  "Size of the process's virtual address space.", virtual_bytes },
	{ METRIC_GAUGE, "process_resident_memory_bytes", "Resident memory of the process.",
	  resident_bytes },
};

/* ---- the program ---- */

/* The linker's note: 20 bytes that no other build has. */
static int find_build_id(struct dl_phdr_info *info, size_t bytes, void *data)
{
	(void)bytes;
	for (unsigned i = 0; i < info->dlpi_phnum; i++) {
		const ElfW(Phdr) *segment = &info->dlpi_phdr[i];
		uintptr_t at = info->dlpi_addr + segment->p_vaddr;

		for (uintptr_t end = at + segment->p_memsz;
		     segment->p_type == PT_NOTE && at + sizeof(ElfW(Nhdr)) <= end;) {
			const ElfW(Nhdr) *note = (const ElfW(Nhdr) *)at;
			uintptr_t id = at + sizeof(*note) + ((note->n_namesz + 3) & ~3u);

			if (note->n_type == NT_GNU_BUILD_ID && note->n_descsz >= 6) {
				*(struct span *)data = span_of((const void *)id, 6);
				return 1;
			}
			at = id + ((note->n_descsz + 3) & ~3u);
		}
	}
	return 1; /* the first is the program; libraries are others' */
}

static void put_build(struct buf *labels)
{
	struct span id = { 0 };

	(void)dl_iterate_phdr(find_build_id, &id);
	buf_printf(labels, "version=\"" TIDEMARK_VERSION "\",protocol=\"%d\",build=\"",
		   peer_protocol());
	hex_put(labels, id.at, id.bytes);
	buf_puts(labels, "\"");
	buf_putc(labels, '\0');
}

void process_metrics_register(struct metrics *m)
{
	struct buf labels = { 0 };

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		metrics_callback(m, rows[i].kind, rows[i].name, "", rows[i].help, rows[i].value,
				 NULL);
	gauge_set(metrics_gauge(m, "process_start_time_seconds", "",
				"Start time of the process, in seconds since 1970."),
		  clock_real_seconds());
	put_build(&labels);
	gauge_set(metrics_gauge(m, "tidemark_build_info", labels.at,
				"Always 1. `version` is the release, `protocol` is the newest "
				"cluster protocol that this node supports, and `build` is the same "
				"for identical builds."),
		  1);
	buf_free(&labels);
}
