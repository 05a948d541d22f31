#include "storage/base/file.h"

#include "storage/base/err.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { COPY_BYTES = 64 << 10 };

int file_error(void)
{
	return errno == ENOSPC || errno == EDQUOT || errno == EROFS ? ERR_NO_SPACE : ERR_IO;
}

int file_read(int fd, uint64_t offset, void *to, size_t bytes)
{
	uint8_t *at = to;

	while (bytes > 0) {
		ssize_t n = pread(fd, at, bytes, (off_t)offset);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return file_error();
		if (n == 0) {
			memset(at, 0, bytes);
			return OK;
		}
		at += n;
		offset += (uint64_t)n;
		bytes -= (size_t)n;
	}
	return OK;
}

int file_write(int fd, uint64_t offset, const void *from, size_t bytes)
{
	const uint8_t *at = from;

	while (bytes > 0) {
		ssize_t n = pwrite(fd, at, bytes, (off_t)offset);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return file_error();
		at += n;
		offset += (uint64_t)n;
		bytes -= (size_t)n;
	}
	return OK;
}

int file_sync(int fd)
{
	return fdatasync(fd) < 0 ? file_error() : OK;
}

int file_sync_dir(const char *dir)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = fd < 0 || fsync(fd) < 0 ? file_error() : OK;

	if (fd >= 0)
		close(fd);
	return rc;
}

/* ---- names ---- */

const char *file_join(char ret[static PATH_MAX], const char *dir, const char *name)
{
	if (snprintf(ret, PATH_MAX, "%s/%s", dir, name) >= PATH_MAX) {
		memset(ret, 'x', PATH_MAX - 1); /* a single name above NAME_MAX */
		ret[0] = '/';
	}
	return ret;
}

static int sync_parent(const char *path)
{
	char dir[PATH_MAX];
	const char *name = strrchr(path, '/');
	int bytes = name == NULL ? 0 : name == path ? 1 : (int)(name - path);

	(void)snprintf(dir, sizeof(dir), "%.*s", bytes, path);
	return file_sync_dir(name == NULL ? "." : dir);
}

int file_make_dir(const char *dir)
{
	char above[PATH_MAX];

	if (mkdir(dir, 0700) < 0 && errno != EEXIST)
		return file_error();
	if (snprintf(above, sizeof(above), "%s/..", dir) >= (int)sizeof(above))
		return ERR_IO;
	int rc = file_sync_dir(above);
	return rc < 0 && errno == EACCES ? OK : rc; /* not ours to read: others made this one */
}

int file_rename(const char *from, const char *to)
{
	return rename(from, to) < 0 ? file_error() : sync_parent(to);
}

int file_replace(const char *path, const void *from, size_t bytes)
{
	char beside[PATH_MAX];

	if (snprintf(beside, sizeof(beside), "%s.new", path) >= (int)sizeof(beside))
		return ERR_IO;
	int fd = open(beside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return file_error();
	int rc = file_write(fd, 0, from, bytes);
	if (rc == OK)
		rc = file_sync(fd);
	(void)close(fd);
	return rc == OK ? file_rename(beside, path) : rc;
}

/* For a file system that cannot do it at once. */
static int exchange_by_steps(const char *a, const char *b)
{
	char old[PATH_MAX];

	if (snprintf(old, sizeof(old), "%s.old", a) >= (int)sizeof(old))
		return ERR_IO;
	if (rename(a, old) < 0)
		return file_error();
	if (rename(b, a) == 0) {
		if (rename(old, b) == 0)
			return OK;
		(void)rename(a, b);
	}
	int rc = file_error();
	(void)rename(old, a);
	return rc;
}

static int exchange(const char *a, const char *b)
{
	if (renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE) == 0)
		return OK;
	if (errno == ENOSPC || errno == EDQUOT || errno == EIO || errno == EROFS)
		return file_error();
	return exchange_by_steps(a, b);
}

int file_exchange(const char *a, const char *b)
{
	int rc = exchange(a, b);

	if (rc < 0)
		return rc;
	rc = sync_parent(a);
	if (rc == OK || exchange(a, b) < 0) /* no way back: it has happened */
		return OK;
	return rc;
}

/* ---- copies and trees ---- */

static int copy_bytes(int from, int to)
{
	char at[COPY_BYTES];
	uint64_t done = 0;
	int rc = OK;

	for (ssize_t n; rc == OK && (n = pread(from, at, sizeof(at), (off_t)done)) != 0;
	     done += (uint64_t)n) {
		if (n < 0)
			return file_error();
		rc = file_write(to, done, at, (size_t)n);
	}
	return rc == OK ? file_sync(to) : rc;
}

int file_copy_at(int from_dir, const char *name, int to_dir, const char *new_name)
{
	int from = openat(from_dir, name, O_RDONLY | O_CLOEXEC);
	int to = from < 0
			 ? -1
			 : openat(to_dir, new_name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int rc = to < 0 ? file_error() : copy_bytes(from, to);

	if (from >= 0)
		close(from);
	if (to >= 0)
		close(to);
	return rc;
}

int file_copy(const char *from, const char *to)
{
	return file_copy_at(AT_FDCWD, from, AT_FDCWD, to);
}

int file_remove_tree(const char *path)
{
	char root[PATH_MAX];
	char *roots[] = { root, NULL };
	int rc = OK;

	if (snprintf(root, sizeof(root), "%s", path) >= (int)sizeof(root))
		return ERR_IO;
	FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);

	if (tree == NULL)
		return errno == ENOENT ? OK : file_error();
	for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;)
		if (entry->fts_info != FTS_D && remove(entry->fts_path) < 0 && errno != ENOENT &&
		    rc == OK)
			rc = file_error();
	if (errno != 0 && rc == OK)
		rc = file_error();
	(void)fts_close(tree);
	return rc;
}

/* ---- numbers ---- */

void file_path(char ret[static PATH_MAX], const char *dir, uint32_t number, const char *suffix)
{
	(void)snprintf(ret, PATH_MAX, "%s/%08u%s", dir, number, suffix);
}

bool file_number(const char *name, const char *suffix, uint32_t *ret)
{
	int end = 0;

	/* NOLINTNEXTLINE(cert-err34-c): eight digits fit */
	return sscanf(name, "%8u%n", ret, &end) == 1 && end == 8 && strcmp(name + 8, suffix) == 0;
}
