#include "storage/kv/aside.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const reason_names[ASIDE_REASONS] = {
	[ASIDE_REPLACED] = "replaced",
	[ASIDE_DISCARDED] = "discarded",
};

static const char protected_file[] = "protected";

const char *aside_reason_name(enum aside_reason reason)
{
	assert((unsigned)reason < ASIDE_REASONS);
	return reason_names[reason];
}

static int root_path(const char *dir, char ret[static PATH_MAX])
{
	return snprintf(ret, PATH_MAX, "%s/aside", dir) < PATH_MAX ? OK : ERR_IO;
}

/* Sets item->path from the other fields. */
static int item_set_path(struct aside_item *item, const char *root)
{
	char suffix[16] = "";

	if (item->partition != ASIDE_ALL_PARTITIONS)
		(void)snprintf(suffix, sizeof(suffix), "-p%" PRId32, item->partition);
	int bytes = snprintf(item->path, sizeof(item->path), "%s/%" PRId64 "-%s%s", root,
			     item->created, aside_reason_name(item->reason), suffix);

	return bytes < (int)sizeof(item->path) ? OK : ERR_IO;
}

int aside_create(const char *dir, enum aside_reason reason, int32_t partition,
		 struct aside_item *ret)
{
	struct aside_item item = { .reason = reason,
				   .partition = partition,
				   .created = clock_real_seconds() };
	char root[PATH_MAX];
	int rc = root_path(dir, root);

	assert(partition >= ASIDE_ALL_PARTITIONS);
	if (rc == OK)
		rc = file_make_dir(root);
	while (rc == OK && (rc = item_set_path(&item, root)) == OK && mkdir(item.path, 0700) < 0) {
		if (errno != EEXIST)
			return file_error();
		item.created++; /* an item of this second exists already */
	}
	if (rc == OK)
		rc = file_sync_dir(root);
	if (rc == OK)
		*ret = item;
	return rc;
}

int aside_protect(const struct aside_item *item)
{
	char path[PATH_MAX];

	return file_replace(file_join(path, item->path, protected_file), "", 0);
}

bool aside_is_protected(const struct aside_item *item)
{
	char path[PATH_MAX];

	return item->reason == ASIDE_DISCARDED ||
	       access(file_join(path, item->path, protected_file), F_OK) == 0 || errno != ENOENT;
}

/* Calls `visit` for everything in the tree at `path`, for a directory before and after its
 * contents. Files that disappear meanwhile are skipped. */
static int walk(const char *path, int fts_options, int (*visit)(const FTSENT *entry, void *data),
		void *data)
{
	char copy[PATH_MAX];
	char *roots[] = { copy, NULL };
	int rc = OK;

	(void)snprintf(copy, sizeof(copy), "%s", path);
	FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | fts_options, NULL);

	if (tree == NULL)
		return file_error();
	for (const FTSENT *entry; rc == OK && (entry = fts_read(tree)) != NULL;) {
		if (entry->fts_info == FTS_NS || entry->fts_info == FTS_DNR ||
		    entry->fts_info == FTS_ERR)
			rc = entry->fts_errno == ENOENT ? OK : ERR_IO;
		else
			rc = visit(entry, data);
	}
	(void)fts_close(tree);
	return rc;
}

static int add_size(const FTSENT *entry, void *data)
{
	uint64_t *bytes = data;

	if (entry->fts_info == FTS_F)
		*bytes += (uint64_t)entry->fts_statp->st_size;
	return OK;
}

uint64_t aside_size(const struct aside_item *item)
{
	uint64_t bytes = 0;

	(void)walk(item->path, 0, add_size, &bytes);
	return bytes;
}

/* Returns false if aside_create() has not made this name. */
static bool item_parse(const char *root, const char *name, struct aside_item *ret)
{
	struct aside_item item = { .partition = ASIDE_ALL_PARTITIONS };
	const char *suffix = strstr(name, "-p");

	item.created = strtoll(name, NULL, 10);
	if (suffix != NULL)
		item.partition = (int32_t)strtol(suffix + 2, NULL, 10);
	for (unsigned reason = 0; reason < ASIDE_REASONS; reason++) {
		item.reason = (enum aside_reason)reason;
		if (item_set_path(&item, root) == OK &&
		    strcmp(item.path + strlen(root) + 1, name) == 0) {
			*ret = item;
			return true;
		}
	}
	return false;
}

static int by_age(const void *a, const void *b)
{
	const struct aside_item *x = a, *y = b;

	if (x->created != y->created)
		return x->created < y->created ? -1 : 1;
	return strcmp(x->path, y->path);
}

int aside_list(const char *dir, struct aside_item **ret, size_t *ret_count)
{
	struct aside_item *items = NULL, item;
	size_t count = 0;
	char root[PATH_MAX];
	int rc = root_path(dir, root);
	DIR *listing = rc == OK ? opendir(root) : NULL;

	if (rc == OK && listing == NULL && errno != ENOENT)
		rc = ERR_IO;
	while (rc == OK && listing != NULL) {
		errno = 0;
		/* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
		const struct dirent *entry = readdir(listing);

		if (entry == NULL) {
			rc = errno == 0 ? OK : ERR_IO;
			break;
		}
		if (!item_parse(root, entry->d_name, &item))
			continue;
		items = mem_resize(items, count + 1, sizeof(*items));
		items[count++] = item;
	}
	if (listing != NULL)
		(void)closedir(listing);
	if (rc < 0) {
		free(items);
		return rc;
	}
	if (count > 0)
		qsort(items, count, sizeof(*items), by_age);
	*ret = items;
	*ret_count = count;
	return OK;
}

struct link_job {
	const char *to;
	size_t prefix_bytes; /* of the source paths, which `to` replaces */
};

static int link_entry(const FTSENT *entry, void *data)
{
	const struct link_job *job = data;
	char to[PATH_MAX];

	if (snprintf(to, sizeof(to), "%s%s", job->to, entry->fts_path + job->prefix_bytes) >=
	    (int)sizeof(to))
		return ERR_IO;
	if (entry->fts_info == FTS_D)
		return mkdir(to, 0700) == 0 ? OK : file_error();
	if (entry->fts_info == FTS_DP)
		return file_sync_dir(to);
	if (entry->fts_info != FTS_F ||
	    linkat(AT_FDCWD, entry->fts_path, AT_FDCWD, to, AT_SYMLINK_FOLLOW) == 0 ||
	    errno == ENOENT)
		return OK;
	return file_copy(entry->fts_path, to);
}

int aside_link(const struct aside_item *item, const char *dir, const char *name)
{
	char from[PATH_MAX];

	if (snprintf(from, sizeof(from), "%s/%s", dir, name) >= (int)sizeof(from))
		return ERR_IO;
	int rc = walk(from, FTS_COMFOLLOW, link_entry,
		      &(struct link_job){ item->path, strlen(dir) });

	return rc < 0 ? rc : file_sync_dir(item->path);
}

static int unlink_nested_file(const FTSENT *entry, void *data)
{
	(void)data;
	if (entry->fts_info == FTS_F && entry->fts_level > 1)
		(void)unlink(entry->fts_path);
	return OK;
}

int aside_remove(const struct aside_item *item)
{
	char root[PATH_MAX];
	const char *name = strrchr(item->path, '/');

	assert(name != NULL);
	(void)snprintf(root, sizeof(root), "%.*s", (int)(name - item->path), item->path);
	/* The mail is deleted first, so that a crash does not leave it without the item's marks. */
	(void)walk(item->path, 0, unlink_nested_file, NULL);
	int rc = file_remove_tree(item->path);

	return rc == OK && access(root, F_OK) == 0 ? file_sync_dir(root) : rc;
}
