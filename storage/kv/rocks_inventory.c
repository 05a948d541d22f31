#include "storage/kv/rocks_inventory.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/kv_file_private.h"
#include "storage/kv/kv_rocks_private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool rocks_file_has_rows(const char *name)
{
	return g_str_has_suffix(name, ".sst") || g_str_has_suffix(name, ".blob");
}

int rocks_manifest_name(const char *dir, char ret[static KV_FILE_NAME_BYTES])
{
	static const char prefix[] = "MANIFEST-";
	char path[PATH_MAX], text[KV_FILE_NAME_BYTES] = "";

	(void)snprintf(path, sizeof(path), "%s/CURRENT", dir);
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
	int rc = file_read(fd, 0, text, sizeof(text) - 1);

	close(fd);
	if (rc < 0)
		return ERR_IO;
	char *number = text + strlen(prefix), *end = number + strspn(number, "0123456789");

	if (!g_str_has_prefix(text, prefix) || end == number || strcmp(end, "\n") != 0)
		return ERR_CORRUPT;
	*end = '\0';
	memcpy(ret, text, sizeof(text));
	return OK;
}

/* Adds the names of the directory's tables and blob files to the set. */
static int list_directory(int dir_fd, GHashTable *names)
{
	int fd = openat(dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *listing = fd < 0 ? NULL : fdopendir(fd);

	if (listing == NULL) {
		int rc = errno == EMFILE || errno == ENFILE ? ERR_NO_MEMORY : ERR_IO;

		if (fd >= 0)
			close(fd);
		return rc;
	}
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
	for (const struct dirent *entry; errno = 0, (entry = readdir(listing)) != NULL;)
		if (rocks_file_has_rows(entry->d_name))
			g_hash_table_add(names, g_strdup(entry->d_name));
	int rc = errno == 0 ? OK : ERR_IO;

	(void)closedir(listing);
	return rc;
}

static void count_unlisted(void *name, void *value, void *data)
{
	struct rocks_inventory *inventory = data;
	struct kv_file file = { .number = strtoull(name, NULL, 10) };

	(void)value;
	g_strlcpy(file.name, name, sizeof(file.name));
	if (file.number > inventory->newest_unlisted.number)
		inventory->newest_unlisted = file;
}

/* Returns true if the file is still listed. A running instance may have replaced it meanwhile. */
static bool is_still_listed(struct kv *kv, const struct kv_file *file)
{
	struct kv_file *files;
	size_t count = kv_rocks_file_names(kv, &files);
	bool is_listed = false;

	for (size_t i = 0; i < count; i++)
		is_listed = is_listed || strcmp(files[i].name, file->name) == 0;
	free(files);
	return is_listed;
}

int rocks_inventory_take(struct kv *kv, struct rocks_inventory *ret)
{
	GHashTable *names = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	struct rocks_inventory inventory = { .missing_count = 0 };
	struct kv_file *files;
	size_t count = kv_rocks_file_names(kv, &files);
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	int rc = list_directory(r->dir_fd, names);
	bool may_change = !r->is_read_only && !r->still;

	kv_rocks_leave(r);
	for (size_t i = 0; i < count; i++) {
		if (files[i].kind == KV_FILE_MANIFEST) {
			inventory.manifest = files[i];
			continue;
		}
		inventory.newest_listed = files[i].number;
		if (g_hash_table_remove(names, files[i].name) ||
		    (may_change && !is_still_listed(kv, &files[i])))
			continue;
		inventory.missing_count++;
		if (files[i].kind == KV_FILE_TABLE && inventory.oldest_missing_table.number == 0)
			inventory.oldest_missing_table = files[i];
	}
	g_hash_table_foreach(names, count_unlisted, &inventory);
	g_hash_table_destroy(names);
	free(files);
	if (rc == OK)
		*ret = inventory;
	return rc;
}

struct key_walk {
	kv_row_fn fn;
	void *data;
};

static int pass_blob_key(void *data, struct span key, uint64_t offset)
{
	const struct key_walk *walk = data;

	(void)offset;
	return walk->fn(walk->data, key, span_of("", 0));
}

static int walk_blob_file(int dir_fd, const char *name, kv_row_fn fn, void *data)
{
	struct kv_file file = { .kind = KV_FILE_BLOB };
	struct file_scan scan = { .file = &file, .pacer = kv_pacer_unlimited() };
	struct stat st;

	scan.fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);
	if (scan.fd < 0)
		return ERR_IO;
	file.bytes = fstat(scan.fd, &st) == 0 ? (uint64_t)st.st_size : 0;
	int rc = rocks_blob_keys(&scan, pass_blob_key, &(struct key_walk){ fn, data });

	close(scan.fd);
	buf_free(&scan.data);
	return rc;
}

void rocks_inventory_unlisted_keys(struct kv *kv, kv_row_fn fn, void *data)
{
	GHashTable *names = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	struct kv_file *files;
	size_t count = kv_rocks_file_names(kv, &files);
	GHashTableIter unlisted;

	(void)list_directory(r->dir_fd, names);
	for (size_t i = 0; i < count; i++)
		g_hash_table_remove(names, files[i].name);
	g_hash_table_iter_init(&unlisted, names);
	for (void *name; g_hash_table_iter_next(&unlisted, &name, NULL);)
		if (g_str_has_suffix(name, ".blob") &&
		    walk_blob_file(r->dir_fd, name, fn, data) > 0)
			break;
	kv_rocks_leave(r);
	g_hash_table_destroy(names);
	free(files);
}
