#include "storage/kv/rocks_copy.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/rocks_inventory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- its files ---- */

static int copy_file(int from_dir, int to_dir, const char *name)
{
	return file_copy_at(from_dir, name, to_dir, name);
}

/* CURRENT names the manifest, which names the tables; its newest rows may be cut, as by a crash. */
static int copy_names(int from_dir, int to_dir)
{
	char name[64] = { 0 };
	int rc = copy_file(from_dir, to_dir, "CURRENT");
	int fd = rc < 0 ? -1 : openat(to_dir, "CURRENT", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return rc < 0 ? rc : file_error();
	rc = file_read(fd, 0, name, sizeof(name) - 1);
	close(fd);
	name[strcspn(name, "\n")] = '\0';
	if (rc == OK)
		rc = copy_file(from_dir, to_dir, name);
	return rc;
}

/* One that is gone meanwhile was needed by nobody. */
static int link_rows(int from_dir, int to_dir)
{
	int fd = openat(from_dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	int rc = OK;

	if (d == NULL) {
		if (fd >= 0)
			close(fd);
		return file_error();
	}
	for (struct dirent *e; rc == OK && (e = readdir(d)) != NULL;)
		if ((rocks_file_has_rows(e->d_name) ||
		     strcmp(e->d_name, ROCKS_REBUILT_FILE) == 0) &&
		    linkat(from_dir, e->d_name, to_dir, e->d_name, 0) < 0 && errno != ENOENT)
			rc = file_error();
	closedir(d);
	return rc;
}

int rocks_copy(struct rocks *r, const char *to)
{
	char *err = NULL;

	(void)file_remove_tree(to);
	if (mkdir(to, 0700) < 0)
		return file_error();
	int fd = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return file_error();
	rocksdb_disable_file_deletions(r->db, &err);
	int rc = rocks_err(err, NULL);
	if (rc == OK)
		rc = copy_names(r->dir_fd, fd);
	if (rc == OK)
		rc = link_rows(r->dir_fd, fd);
	if (rc == OK && fsync(fd) < 0)
		rc = file_error();
	close(fd);
	if (rc < 0)
		rocks_copy_undo(r, to);
	return rc;
}

void rocks_copy_release(struct rocks *r)
{
	char *err = NULL;

#if ROCKSDB_MAJOR >= 9
	rocksdb_enable_file_deletions(r->db, &err);
#else
	rocksdb_enable_file_deletions(r->db, 0, &err);
#endif
	(void)rocks_err(err, NULL);
}

void rocks_copy_undo(struct rocks *r, const char *to)
{
	rocks_copy_release(r);
	(void)file_remove_tree(to);
}

/* ---- its directory ---- */

bool rocks_dir_is_leftover(const char *name, const char *own)
{
	size_t n = strlen(own);

	return strncmp(name, own, n) == 0 &&
	       (strcmp(name + n, ".new") == 0 || strcmp(name + n, ".old") == 0 ||
		strcmp(name + n, ".rebuilt") == 0 || strncmp(name + n, ".gone-", 6) == 0);
}

int rocks_dirs_mend(const char *dir)
{
	char path[PATH_MAX], parent[PATH_MAX];
	const char *own = strrchr(dir, '/');

	if (own == NULL)
		return OK;
	(void)snprintf(parent, sizeof(parent), "%.*s", (int)(own - dir), dir);
	(void)snprintf(path, sizeof(path), "%s.old", dir);
	if (access(dir, F_OK) < 0 && access(path, F_OK) == 0) {
		int rc = file_rename(path, dir);

		if (rc < 0)
			return rc; /* it is all there is */
	}
	DIR *d = opendir(parent[0] == '\0' ? "/" : parent);
	for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;)
		if (rocks_dir_is_leftover(e->d_name, own + 1) &&
		    snprintf(path, sizeof(path), "%s/%s", parent, e->d_name) < PATH_MAX)
			(void)file_remove_tree(path);
	if (d != NULL)
		closedir(d);
	return OK;
}
