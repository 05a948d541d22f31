/* bulk_files.c: links, trims and removes whole files of bulk.h. */
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/bodies/bulk_private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TRIMMED_SUFFIX ".bulk.new"
enum { TRIM_PAGE_BYTES = 4096 };

static uint64_t made_ns(const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) < 0 || (st.stx_mask & STATX_BTIME) == 0)
		return 0;
	return (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
}

/* Under the lock: what is removed meanwhile is none of ours any more. */
static int link_all(const struct bulk *b, const char *to, struct buf *sizes)
{
	char from[PATH_MAX], path[PATH_MAX];

	for (size_t i = 0; i < b->count; i++) {
		file_path(from, b->dir, b->files[i].number, SUFFIX);
		file_path(path, to, b->files[i].number, SUFFIX);
		if (link(from, path) < 0) {
			if (errno != ENOENT || access(from, F_OK) == 0)
				return file_error();
			continue; /* the rows of the copy show what is missing */
		}
		buf_printf(sizes, "%s %llu %llu\n", strrchr(path, '/') + 1,
			   (unsigned long long)b->files[i].bytes,
			   (unsigned long long)made_ns(path));
	}
	return OK;
}

int bulk_link(struct bulk *b, const char *to)
{
	char dir[PATH_MAX - 32], path[PATH_MAX];
	struct buf sizes = { 0 };

	(void)snprintf(dir, sizeof(dir), "%s/bulk", to);
	(void)snprintf(path, sizeof(path), "%s/sizes", dir);
	int rc = file_make_dir(dir);

	if (rc == OK)
		rc = bulk_refresh_files(b);
	pthread_mutex_lock(&b->lock);
	if (rc == OK)
		rc = link_all(b, dir, &sizes);
	pthread_mutex_unlock(&b->lock);
	if (rc == OK)
		rc = file_replace(path, sizes.at, sizes.bytes);
	buf_free(&sizes);
	return rc;
}

uint64_t bulk_now(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint64_t now = ++b->now;
	pthread_mutex_unlock(&b->lock);
	return now;
}

/* The writer may still have it open: it gives its room back at once, unless a copy has it, too. */
static int file_remove(const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0 && st.st_nlink == 1 && truncate(path, 0) < 0)
		return -1;
	return unlink(path);
}

/* The caller holds the lock. */
static bool has_reader_before(const struct bulk *b, uint64_t since)
{
	for (const struct bulk_reader *r = b->readers; r != NULL; r = r->next)
		if (r->began < since)
			return true;
	return false;
}

bool bulk_remove(struct bulk *b, uint32_t file, uint64_t since)
{
	char path[PATH_MAX];

	pthread_mutex_lock(&b->lock);
	bool read = has_reader_before(b, since);

	for (size_t i = 0; !read && i < b->count; i++)
		if (b->files[i].number == file) {
			b->count--;
			memmove(b->files + i, b->files + i + 1,
				(b->count - i) * sizeof(b->files[0]));
		}
	pthread_mutex_unlock(&b->lock);
	if (read)
		return false;
	file_path(path, b->dir, file, TRIMMED_SUFFIX); /* a crash may have left it */
	(void)unlink(path);
	file_path(path, b->dir, file, SUFFIX);
	/* If it cannot be removed, the next listing finds it. */
	if (file_remove(path) == 0)
		CRASH_POINT("bulk.removed");
	return true;
}

/* Copies a place page by page, so that a bad sector costs no more than its own bytes. */
static int copy_damaged_place(int from, int to, const struct bulk_place *p)
{
	char page[TRIM_PAGE_BYTES];
	int rc = OK;

	for (uint64_t at = p->at, end = at + p->bytes; rc == OK && at < end; at += sizeof(page)) {
		ssize_t bytes = pread(from, page, MIN(sizeof(page), end - at), (off_t)at);

		if (bytes > 0)
			rc = file_write(to, at, page, (size_t)bytes);
		else if (bytes < 0 && errno != EIO)
			rc = file_error();
	}
	return rc;
}

static int write_trimmed(int from, const char *path, const struct bulk_place *kept, size_t count)
{
	int to = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int rc = to < 0 ? file_error() : OK;

	for (size_t i = 0; rc == OK && i < count; i++)
		rc = copy_damaged_place(from, to, &kept[i]);
	if (rc == OK)
		rc = file_sync(to);
	if (to >= 0)
		close(to);
	return rc;
}

/* The old file is not changed, because a copy of the data directory may have a link to it. */
int bulk_trim(struct bulk *b, uint32_t file, uint64_t since, const struct bulk_place *kept,
	      size_t count)
{
	char path[PATH_MAX], trimmed[PATH_MAX];
	struct stat st;

	assert(bulk_is_settled(b, file) && count > 0);
	pthread_mutex_lock(&b->lock);
	bool read = has_reader_before(b, since);
	pthread_mutex_unlock(&b->lock);
	if (read)
		return ERR_BUSY;
	file_path(path, b->dir, file, SUFFIX);
	file_path(trimmed, b->dir, file, TRIMMED_SUFFIX);
	int old = open(path, O_RDWR | O_CLOEXEC);

	if (old < 0)
		return errno == ENOENT ? OK : file_error();
	int rc = write_trimmed(old, trimmed, kept, count);

	pthread_mutex_lock(&b->lock); /* for link_all() */
	struct bulk_file *listed = bulk_listed_file(b, file);

	if (rc == OK)
		rc = file_rename(trimmed, path);
	if (listed != NULL && stat(path, &st) == 0)
		listed->bytes = (uint64_t)st.st_size;
	pthread_mutex_unlock(&b->lock);
	if (rc < 0)
		(void)unlink(trimmed);
	else if (fstat(old, &st) == 0 && st.st_nlink == 0 && ftruncate(old, 0) < 0)
		rc = file_error(); /* the writer may still have it open */
	close(old);
	return rc;
}
