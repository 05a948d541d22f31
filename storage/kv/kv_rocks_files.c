/* kv_rocks_files.c: lists the files that a RocksDB needs. Its directory also contains files that
 * are still being written, and obsolete ones. */
#include "storage/base/file.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/kv_rocks_private.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* A missing file keeps the size 0, so its verification fails. */
static void add_with_size(const struct rocks *r, struct kv_file *f, GArray *files)
{
	struct stat st;

	if (fstatat(r->dir_fd, f->name, &st, 0) == 0)
		f->bytes = (uint64_t)st.st_size;
	g_array_append_vals(files, f, 1);
}

static void list_tables(const struct rocks *r, GArray *files)
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(r->db);

	for (int i = 0; i < rocksdb_livefiles_count(live); i++) {
		const char *name = rocksdb_livefiles_name(live, i);
		struct kv_file f = { .kind = KV_FILE_TABLE,
				     .bytes = rocksdb_livefiles_size(live, i) };

		g_strlcpy(f.name, name + (name[0] == '/'), sizeof(f.name));
		f.number = strtoull(f.name, NULL, 10);
		g_array_append_val(files, f);
	}
	rocksdb_livefiles_destroy(live);
}

/* The C API names the blob files only in this text. */
static void list_blob_files(const struct rocks *r, bool with_sizes, GArray *files)
{
	static const char label[] = "blob_file_number: ";
	char *text = rocksdb_property_value_cf(r->db, r->handles[KV_BODY], "rocksdb.sstables");

	for (char *at = text; at != NULL && (at = strstr(at, label)) != NULL;) {
		struct kv_file f = {
			.kind = KV_FILE_BLOB,
			.number = strtoull(at + sizeof(label) - 1, &at, 10),
			.family = rocksdb_column_family_handle_get_id(r->handles[KV_BODY]),
		};

		(void)snprintf(f.name, sizeof(f.name), "%06llu.blob", (unsigned long long)f.number);
		if (with_sizes)
			add_with_size(r, &f, files);
		else
			g_array_append_val(files, f);
	}
	rocksdb_free(text);
}

static void list_manifest(const struct rocks *r, GArray *files)
{
	static const char prefix[] = "MANIFEST-";
	struct kv_file f = { .kind = KV_FILE_MANIFEST };
	int fd = openat(r->dir_fd, "CURRENT", O_RDONLY | O_CLOEXEC);

	if (fd < 0 && errno != ENOENT)
		return;
	if (fd >= 0) {
		(void)file_read(fd, 0, f.name, sizeof(f.name) - 1);
		close(fd);
	}
	f.name[strcspn(f.name, "\n")] = '\0';
	if (!g_str_has_prefix(f.name, prefix) || !g_str_is_ascii(f.name) ||
	    faccessat(r->dir_fd, f.name, F_OK, 0) != 0)
		g_strlcpy(f.name, "CURRENT", sizeof(f.name)); /* it fails the verification */
	f.number = strtoull(f.name + sizeof(prefix) - 1, NULL, 10);
	add_with_size(r, &f, files);
}

static int kv_file_order(const void *a, const void *b)
{
	const struct kv_file *x = a, *y = b;

	return x->number < y->number ? -1 : x->number > y->number;
}

static size_t list_live_files(struct kv *kv, bool with_sizes, struct kv_file **ret)
{
	GArray *files = g_array_new(FALSE, FALSE, sizeof(struct kv_file));
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));

	list_tables(r, files);
	list_blob_files(r, with_sizes, files);
	list_manifest(r, files);
	kv_rocks_leave(r);
	g_array_sort(files, kv_file_order);
	size_t count = files->len;

	*ret = (struct kv_file *)(void *)g_array_free(files, FALSE);
	return count;
}

size_t kv_rocks_files(struct kv *kv, struct kv_file **ret)
{
	return list_live_files(kv, true, ret);
}

size_t kv_rocks_file_names(struct kv *kv, struct kv_file **ret)
{
	return list_live_files(kv, false, ret);
}
