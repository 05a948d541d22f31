#include "storage/kv/room.h"

#include "storage/base/disk_reserve.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { SCARCE_PARTS = 2 }; /* reserves that are free beside it; and it is over with twice that */
enum { FILES_LOW = 64 };   /* that can still be made: each flush makes some */

struct room {
	char path[PATH_MAX];

	/* Under `lock`. */
	pthread_mutex_t lock;
	int fd; /* of the reserve; -1: there is none */
	uint64_t reserve_bytes;
	bool refused; /* since the last look */

	_Atomic bool is_short, is_scarce;
	_Atomic uint64_t free_bytes, total_bytes, held_bytes, missing_bytes;
	_Atomic uint64_t missing_files;
	_Atomic uint64_t left_bytes; /* may come until the next look before it is short */
};

struct room *room_new(const char *dir)
{
	struct room *r = mem_zalloc(1, sizeof(*r));
	struct stat st;

	(void)snprintf(r->path, sizeof(r->path), "%s/reserve", dir);
	pthread_mutex_init(&r->lock, NULL);
	r->fd = open(r->path, O_RDWR | O_CLOEXEC);
	if (r->fd >= 0 && fstat(r->fd, &st) == 0)
		r->reserve_bytes = (uint64_t)st.st_size;
	atomic_store(&r->held_bytes, r->reserve_bytes);
	atomic_store(&r->left_bytes, UINT64_MAX);
	return r;
}

void room_free(struct room **ret)
{
	struct room *r = *ret;

	if (r == NULL)
		return;
	if (r->fd >= 0)
		close(r->fd);
	pthread_mutex_destroy(&r->lock);
	free(r);
	*ret = NULL;
}

bool room_is_short(const struct room *r)
{
	return r != NULL && atomic_load_explicit(&r->is_short, memory_order_relaxed);
}

bool room_is_scarce(const struct room *r)
{
	return r != NULL && atomic_load_explicit(&r->is_scarce, memory_order_relaxed);
}

/* Others need some as well, and it was counted a moment ago. */
bool room_has(const struct room *r, uint64_t bytes)
{
	return r == NULL || atomic_load(&r->total_bytes) == 0 ||
	       bytes < atomic_load(&r->free_bytes) / 2;
}

void room_owe(struct room *r, uint64_t bytes)
{
	if (r == NULL)
		return;
	uint64_t left = atomic_load(&r->left_bytes);

	while (!atomic_compare_exchange_weak(&r->left_bytes, &left,
					     left > bytes ? left - bytes : 0))
		continue;
	if (left < bytes) {
		atomic_store(&r->is_short, true);
		atomic_store(&r->is_scarce, true);
	}
}

/* ---- the reserve; under the lock ---- */

static bool give_up_reserve(struct room *r)
{
	bool had = r->reserve_bytes > 0;

	if (r->fd >= 0) {
		bool emptied = ftruncate(r->fd, 0) == 0;

		close(r->fd);
		had = (unlink(r->path) == 0 || emptied) && had;
	}
	r->fd = -1;
	r->reserve_bytes = 0;
	atomic_store(&r->held_bytes, 0);
	return had;
}

/* All of it or nothing. Its blocks are taken, so that nobody else has them; `more` has to be there
 * as well: a quota shows in no other way. */
static bool make_reserve(struct room *r, uint64_t bytes, uint64_t more)
{
	if (r->reserve_bytes == bytes)
		return true;
	if (r->fd < 0)
		r->fd = open(r->path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (r->fd < 0 || posix_fallocate(r->fd, 0, (off_t)(bytes + more)) != 0 ||
	    ftruncate(r->fd, (off_t)bytes) < 0) {
		give_up_reserve(r);
		return false;
	}
	r->reserve_bytes = bytes;
	atomic_store(&r->held_bytes, bytes);
	return true;
}

bool room_refused(struct room *r)
{
	if (r == NULL)
		return false;
	atomic_store(&r->is_short, true);
	atomic_store(&r->is_scarce, true);
	pthread_mutex_lock(&r->lock);
	r->refused = true;
	bool more = give_up_reserve(r);
	pthread_mutex_unlock(&r->lock);
	return more;
}

/* ---- looking ---- */

/* How much has to be free before growth goes on; without the reserve, room for that as well. */
static uint64_t wanted(const struct room *r, uint64_t reserve, bool is_short)
{
	uint64_t low = reserve / ROOM_LOW_PART;

	return (is_short ? 2 * low : low) + (r->reserve_bytes == reserve ? 0 : reserve);
}

/* A file system may have room and take no more files; one that has no such limit says 0. */
static uint64_t files_missing(const struct statvfs *fs, bool is_short)
{
	uint64_t need = is_short ? 2 * FILES_LOW : FILES_LOW;

	return fs->f_files == 0 || fs->f_favail >= need ? 0 : need - fs->f_favail;
}

static void judge(struct room *r, const struct statvfs *fs, uint64_t owed)
{
	uint64_t total = (uint64_t)fs->f_blocks * fs->f_frsize;
	uint64_t available = (uint64_t)fs->f_bavail * fs->f_frsize;
	uint64_t reserve = disk_reserve_bytes(total);
	bool was = atomic_load(&r->is_short);
	uint64_t files = files_missing(fs, was);

	uint64_t plenty = SCARCE_PARTS * reserve;
	if (atomic_load(&r->is_scarce))
		plenty *= 2;
	uint64_t need = wanted(r, reserve, was) + owed;
	bool enough = available >= need && files == 0 && !r->refused &&
		      make_reserve(r, reserve, reserve / ROOM_LOW_PART);

	r->refused = false;
	atomic_store(&r->free_bytes, available);
	atomic_store(&r->total_bytes, total);
	atomic_store(&r->missing_bytes, available < need ? need - available : 0);
	atomic_store(&r->missing_files, files);
	atomic_store(&r->left_bytes, enough ? available - need : 0);
	atomic_store(&r->is_short, !enough);
	atomic_store(&r->is_scarce, !enough || available < plenty + owed);
}

void room_look(struct room *r, uint64_t owed)
{
	char dir[PATH_MAX];
	struct statvfs fs;

	if (r == NULL)
		return;
	(void)snprintf(dir, sizeof(dir), "%.*s", (int)(sizeof(dir) - 1), r->path);
	*strrchr(dir, '/') = '\0';
	if (statvfs(dir, &fs) < 0)
		return;
	pthread_mutex_lock(&r->lock);
	judge(r, &fs, owed);
	pthread_mutex_unlock(&r->lock);
}

void room_figures(const struct room *r, struct room_figures *ret)
{
	*ret = (struct room_figures){ 0 };
	if (r == NULL)
		return;
	ret->free_bytes = atomic_load(&r->free_bytes);
	ret->total_bytes = atomic_load(&r->total_bytes);
	ret->reserve_bytes = atomic_load(&r->held_bytes);
	ret->missing_bytes = atomic_load(&r->missing_bytes);
	ret->missing_files = atomic_load(&r->missing_files);
}
