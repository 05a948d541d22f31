#include "replication/partition/disk_probe.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/periodic.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BLOCK_BYTES = 4096, STOP_MILLISECONDS = 2000 };

/* An operator may mount each of these separately. The search index is not needed for mail. */
static const char *const folders[] = { ".", "log", "bulk", "state" };
enum { FOLDERS = G_N_ELEMENTS(folders) };

struct disk_probe {
	/* Fixed at start. */
	char *dir;
	struct periodic *thread;

	/* The thread only. */
	int fds[FOLDERS]; /* -1: none */
	bool has_existed[FOLDERS];
	unsigned absences[FOLDERS]; /* consecutive probes that have missed the folder */
	unsigned failures;

	/* The thread writes, anyone reads. */
	_Atomic enum disk_health result;
	_Atomic uint64_t began_ms;  /* of the probe in progress; 0: there is none */
	_Atomic uint64_t failed_ms; /* since when the result is DISK_FAILING; 0: it is not */
	_Atomic uint64_t syncs, sync_us;
};

/* Returns a descriptor, or -1 with errno. */
static int open_unnamed(const char *folder)
{
	int fd = open(folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

	if (fd >= 0 || errno != EOPNOTSUPP)
		return fd;
	char path[PATH_MAX];

	(void)g_snprintf(path, sizeof(path), "%s/.probe", folder);
	fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	if (fd >= 0)
		(void)unlink(path);
	return fd;
}

static enum disk_health health_of_errno(void)
{
	if (file_error() == ERR_NO_SPACE)
		return DISK_UNWRITABLE;
	return errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == EACCES ||
			       errno == EPERM || errno == ENOENT
		       ? DISK_UNKNOWN
		       : DISK_FAILING;
}

/* A file is not used again after an error, because a second sync would not report it. */
static enum disk_health probe_folder(const char *folder, int *fd)
{
	uint64_t block[BLOCK_BYTES / sizeof(uint64_t)] = { clock_boot_ms() };

	if (*fd < 0)
		*fd = open_unnamed(folder);
	if (*fd < 0)
		return health_of_errno();
	if (file_write(*fd, 0, block, sizeof(block)) == OK && file_sync(*fd) == OK)
		return DISK_WORKING;
	enum disk_health health = health_of_errno();

	(void)close(*fd);
	*fd = -1;
	return health;
}

/* Returns true if a missing folder does not exist yet, or if a repair may be replacing it. */
static bool may_be_absent(struct disk_probe *p, size_t index, const char *folder)
{
	if (!p->has_existed[index])
		return true;
	if (++p->absences[index] == DISK_PROBE_FAILURES_MIN)
		log_warn("a folder of the data directory has disappeared", LOG_STR("path", folder));
	return p->absences[index] < DISK_PROBE_FAILURES_MIN;
}

/* Returns the first result that is not DISK_WORKING. */
static enum disk_health probe_file_systems(struct disk_probe *p)
{
	dev_t devices[FOLDERS];
	size_t count = 0;

	for (size_t i = 0; i < FOLDERS; i++) {
		char folder[PATH_MAX];
		struct stat st;
		size_t k = 0;

		(void)g_snprintf(folder, sizeof(folder), "%s/%s", p->dir, folders[i]);
		if (stat(folder, &st) < 0) {
			if (i == 0 || errno != ENOENT)
				return health_of_errno();
			if (may_be_absent(p, i, folder))
				continue;
			return DISK_UNKNOWN;
		}
		p->has_existed[i] = true;
		p->absences[i] = 0;
		while (k < count && devices[k] != st.st_dev)
			k++;
		if (k < count)
			continue;
		devices[count++] = st.st_dev;
		uint64_t began_ns = clock_boot_ns();
		enum disk_health health = probe_folder(folder, &p->fds[i]);

		if (health != DISK_WORKING)
			return health;
		atomic_fetch_add(&p->sync_us, (clock_boot_ns() - began_ns) / 1000);
		atomic_fetch_add(&p->syncs, 1);
	}
	return DISK_WORKING;
}

static uint64_t probe_once(void *data)
{
	struct disk_probe *p = data;

	atomic_store(&p->began_ms, clock_boot_ms());
	enum disk_health health = probe_file_systems(p), before = atomic_load(&p->result);

	p->failures = health == DISK_FAILING ? p->failures + 1 : 0;
	if (health == DISK_FAILING && p->failures < DISK_PROBE_FAILURES_MIN)
		health = DISK_UNKNOWN;
	if (health == DISK_FAILING && before != DISK_FAILING) {
		log_error("test writes to the disk fail", LOG_STR("data", p->dir));
		atomic_store(&p->failed_ms, clock_boot_ms());
	} else if (health != DISK_FAILING) {
		atomic_store(&p->failed_ms, 0);
	}
	atomic_store(&p->result, health);
	atomic_store(&p->began_ms, 0);
	return DISK_PROBE_MILLISECONDS;
}

static void probe_free(struct disk_probe *p)
{
	for (size_t i = 0; i < FOLDERS; i++)
		if (p->fds[i] >= 0)
			(void)close(p->fds[i]);
	periodic_free(&p->thread);
	g_free(p->dir);
	g_free(p);
}

struct disk_probe *disk_probe_start(const char *dir)
{
	struct disk_probe *p = g_new0(struct disk_probe, 1);

	assert(dir != NULL);
	p->dir = g_strdup(dir);
	p->thread = periodic_new("disk-probe", probe_once, p);
	for (size_t i = 0; i < FOLDERS; i++)
		p->fds[i] = -1;
	if (periodic_start(p->thread) == OK)
		return p;
	probe_free(p);
	return NULL;
}

void disk_probe_stop(struct disk_probe **pp)
{
	struct disk_probe *p = g_steal_pointer(pp);

	/* A thread that hangs in a write keeps its memory. */
	if (p != NULL && periodic_stop_within(p->thread, STOP_MILLISECONDS))
		probe_free(p);
}

/* Returns since when the probe in progress is overdue, or 0. */
static uint64_t hanging_since_ms(const struct disk_probe *p)
{
	uint64_t began_ms = atomic_load(&p->began_ms);
	uint64_t due_ms = began_ms + DISK_PROBE_HANG_MILLISECONDS;

	return began_ms != 0 && clock_boot_ms() >= due_ms ? due_ms : 0;
}

enum disk_health disk_probe_health(const struct disk_probe *p)
{
	if (p == NULL)
		return DISK_UNKNOWN;
	return hanging_since_ms(p) != 0 ? DISK_HANGING : atomic_load(&p->result);
}

uint64_t disk_probe_broken_since_ms(const struct disk_probe *p)
{
	if (p == NULL)
		return 0;
	uint64_t failed_ms = atomic_load(&p->failed_ms);

	return failed_ms != 0 ? failed_ms : hanging_since_ms(p);
}

void disk_probe_count_syncs(const struct disk_probe *p, uint64_t *count, uint64_t *us)
{
	if (p == NULL)
		return;
	*count += atomic_load(&p->syncs);
	*us += atomic_load(&p->sync_us);
}
