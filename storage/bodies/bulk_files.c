/* bulk_files.c: creates, links, trims and removes whole files of bulk.h. */
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/bulk_private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TRIM_PAGE_BYTES = 4096 };

/* ---- new compressed files ---- */

void bulk_set_gate(struct bulk *b, const struct compression_gate *gate)
{
	assert(atomic_load(&b->gate) == NULL);
	atomic_store(&b->gate, gate);
}

bool bulk_compresses(struct bulk *b)
{
	const struct compression_gate *gate = atomic_load(&b->gate);

	if (!atomic_load(&b->compresses) && gate != NULL && gate->is_open(gate->data))
		atomic_store(&b->compresses, true);
	return atomic_load(&b->compresses);
}

bool bulk_has_groups(struct bulk *b)
{
	const struct compression_gate *gate = atomic_load(&b->gate);

	if (!atomic_load(&b->has_groups) && gate != NULL && gate->allows_groups != NULL &&
	    gate->allows_groups(gate->data))
		atomic_store(&b->has_groups, true);
	return atomic_load(&b->has_groups);
}

void bulk_inherit_groups(struct bulk *b)
{
	atomic_store(&b->are_groups_announced, true);
	atomic_store(&b->has_groups, true);
}

int bulk_create_compressed(struct bulk *b, uint32_t *ret_file, int *ret_fd)
{
	const struct compression_gate *gate = atomic_load(&b->gate);
	char path[PATH_MAX];

	assert(atomic_load(&b->compresses));
	int rc = atomic_load(&b->is_announced) ? OK : gate->announce(gate->data);

	if (rc == OK && bulk_has_groups(b) && !atomic_load(&b->are_groups_announced)) {
		rc = gate->announce_groups(gate->data); /* BG3 */
		if (rc == OK)
			atomic_store(&b->are_groups_announced, true);
	}
	if (rc < 0)
		return rc;
	atomic_store(&b->is_announced, true);
	pthread_mutex_lock(&b->lock);
	uint32_t file = ++b->highest | BULK_COMPRESSED;

	(void)bulk_list_file(b, file);
	pthread_mutex_unlock(&b->lock);
	int fd = open(bulk_path(path, b->dir, file), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0) {
		rc = file_error();
		pthread_mutex_lock(&b->lock);
		bulk_unlist_file(b, file);
		pthread_mutex_unlock(&b->lock);
		return rc;
	}
	*ret_file = file;
	*ret_fd = fd;
	return OK;
}

int bulk_fill_compressed(struct bulk *b, uint32_t file, uint64_t bytes)
{
	char path[PATH_MAX];
	struct stat st;

	pthread_mutex_lock(&b->lock);
	bulk_list_file(b, file)->bytes = bytes;
	pthread_mutex_unlock(&b->lock);
	/* The originals are about to be deleted, so the file must not have been removed. */
	if (stat(bulk_path(path, b->dir, file), &st) < 0 || (uint64_t)st.st_size != bytes)
		return ERR_IO;
	return file_sync_dir(b->dir);
}

void bulk_end_compressed(struct bulk *b, uint32_t file)
{
	pthread_mutex_lock(&b->lock);
	bulk_list_file(b, file)->ended = true;
	pthread_mutex_unlock(&b->lock);
}

void bulk_discard_compressed(struct bulk *b, uint32_t file)
{
	bulk_end_compressed(b, file);
	(void)bulk_remove(b, file);
}

/* ---- links ---- */

static uint64_t made_ns(const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) < 0 || (st.stx_mask & STATX_BTIME) == 0)
		return 0;
	return (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
}

static int link_all(struct bulk *b, const char *to, struct buf *sizes)
{
	char from[PATH_MAX], path[PATH_MAX];

	pthread_mutex_lock(&b->lock);
	size_t count = b->count;
	g_autofree struct bulk_file *files = g_memdup2(b->files, count * sizeof(*files));
	pthread_mutex_unlock(&b->lock);
	for (size_t i = 0; i < count; i++) {
		if (bulk_is_compressed(files[i].number) && !files[i].ended && files[i].bytes == 0)
			continue;
		if (link(bulk_path(from, b->dir, files[i].number),
			 bulk_path(path, to, files[i].number)) < 0) {
			if (errno != ENOENT || access(from, F_OK) == 0)
				return file_error();
			continue; /* the rows of the copy show what is missing */
		}
		buf_printf(sizes, "%s %llu %llu\n", strrchr(path, '/') + 1,
			   (unsigned long long)files[i].bytes, (unsigned long long)made_ns(path));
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

	pthread_mutex_lock(&b->directory_lock);
	if (rc == OK)
		rc = bulk_refresh_files(b);
	if (rc == OK)
		rc = link_all(b, dir, &sizes);
	pthread_mutex_unlock(&b->directory_lock);
	if (rc == OK)
		rc = file_replace(path, sizes.at, sizes.bytes);
	buf_free(&sizes);
	return rc;
}

/* ---- removal ---- */

static const char *trimmed_path(char ret[static PATH_MAX], const struct bulk *b, uint32_t file)
{
	bulk_path(ret, b->dir, file);
	(void)g_strlcat(ret, ".new", PATH_MAX);
	return ret;
}

/* The writer may still have it open: it gives its room back at once, unless a copy has it, too. */
static int file_remove(const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0 && st.st_nlink == 1 && truncate(path, 0) < 0)
		log_warn("cannot truncate a file before its removal", LOG_STR("path", path),
			 LOG_ERR(file_error()));
	return unlink(path) == 0 || errno == ENOENT ? OK : file_error();
}

int bulk_remove(struct bulk *b, uint32_t file)
{
	char path[PATH_MAX];

	assert(bulk_is_settled(b, file)); /* BU2 */
	pthread_mutex_lock(&b->directory_lock);
	pthread_mutex_lock(&b->lock);
	bulk_unlist_file(b, file);
	pthread_mutex_unlock(&b->lock);
	(void)unlink(trimmed_path(path, b, file)); /* a crash may have left it */
	int rc = file_remove(bulk_path(path, b->dir, file));

	if (rc == OK)
		CRASH_POINT("bulk.removed");
	pthread_mutex_unlock(&b->directory_lock);
	return rc;
}

/* Copies a place page by page, so that a bad sector costs no more than its own bytes. */
static int copy_damaged_place(int from, int to, const struct bulk_place *p)
{
	char page[TRIM_PAGE_BYTES];
	int rc = OK;

	for (uint64_t at = p->at, end = bulk_place_end(p); rc == OK && at < end;
	     at += sizeof(page)) {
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
int bulk_trim(struct bulk *b, uint32_t file, const struct bulk_place *kept, size_t count)
{
	char path[PATH_MAX], trimmed[PATH_MAX];
	struct stat st;

	assert(bulk_is_settled(b, file) && count > 0); /* BU2 */
	int old = open(bulk_path(path, b->dir, file), O_RDWR | O_CLOEXEC);

	if (old < 0)
		return errno == ENOENT ? OK : file_error();
	int rc = write_trimmed(old, trimmed_path(trimmed, b, file), kept, count);

	pthread_mutex_lock(&b->directory_lock);
	if (rc == OK)
		rc = file_rename(trimmed, path);
	if (stat(path, &st) == 0) {
		pthread_mutex_lock(&b->lock);
		*bulk_list_file(b, file) = (struct bulk_file){ .number = file,
							       .bytes = (uint64_t)st.st_size,
							       .ended = true };
		pthread_mutex_unlock(&b->lock);
	}
	pthread_mutex_unlock(&b->directory_lock);
	if (rc < 0)
		(void)unlink(trimmed);
	else if (fstat(old, &st) == 0 && st.st_nlink == 0 && ftruncate(old, 0) < 0)
		rc = file_error(); /* the writer may still have it open */
	close(old);
	return rc;
}
