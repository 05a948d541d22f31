#include "storage/kv/blob_salvage.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_file_private.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <unistd.h>

struct blob_location {
	guint file; /* an index of `files` */
	uint64_t offset;
};

struct blob_salvage {
	char *dir;
	struct kv_pacer pacer;
	GArray *files;         /* struct kv_file */
	GHashTable *locations; /* GBytes with the key -> struct blob_location */
	bool is_complete;
};

static int scan_begin(const struct blob_salvage *s, const struct kv_file *f, struct file_scan *ret)
{
	char path[PATH_MAX];
	int fd = open(file_join(path, s->dir, f->name), O_RDONLY | O_CLOEXEC);

	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
		return ERR_NO_MEMORY;
	if (fd < 0)
		return errno == ENOENT ? ERR_NOT_FOUND : ERR_CORRUPT;
	*ret = (struct file_scan){ .file = f, .fd = fd, .pacer = s->pacer };
	return OK;
}

static void scan_end(struct file_scan *scan)
{
	close(scan->fd);
	buf_free(&scan->data);
}

static int note_location(void *data, struct span key, uint64_t offset)
{
	struct blob_salvage *s = data;
	struct blob_location *at = g_new(struct blob_location, 1);

	*at = (struct blob_location){ s->files->len - 1, offset };
	(void)g_hash_table_insert(s->locations, g_bytes_new(key.at, key.bytes), at);
	return OK;
}

static int list_if_rejected(struct blob_salvage *s, const struct kv_file *f)
{
	struct file_scan scan;
	int rc = scan_begin(s, f, &scan);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	rc = rocks_verify_blob_ends(&scan);
	if (rc == ERR_CORRUPT) {
		g_array_append_vals(s->files, f, 1);
		rc = rocks_blob_records(&scan, note_location, s);
	}
	scan_end(&scan);
	return rc;
}

static void free_blob_key(void *key)
{
	g_bytes_unref(key);
}

int blob_salvage_open(const char *dir, const struct kv_file *files, size_t count,
		      struct kv_pacer pacer, struct blob_salvage **ret)
{
	struct blob_salvage *s = mem_alloc(sizeof(*s));

	*s = (struct blob_salvage){
		.dir = mem_strdup(dir),
		.pacer = pacer,
		.files = g_array_new(FALSE, FALSE, sizeof(struct kv_file)),
		.locations =
			g_hash_table_new_full(g_bytes_hash, g_bytes_equal, free_blob_key, g_free),
		.is_complete = true,
	};
	for (size_t i = 0; i < count; i++) {
		int rc = files[i].kind == KV_FILE_BLOB ? list_if_rejected(s, &files[i]) : OK;

		if (rc == ERR_CORRUPT) {
			s->is_complete = false;
		} else if (rc < 0) {
			blob_salvage_close(&s);
			return rc;
		}
	}
	*ret = s;
	return OK;
}

void blob_salvage_close(struct blob_salvage **s)
{
	if (*s == NULL)
		return;
	g_hash_table_destroy((*s)->locations);
	g_array_unref((*s)->files);
	free((*s)->dir);
	free(*s);
	*s = NULL;
}

int blob_salvage_get(const struct blob_salvage *s, struct span key, struct buf *ret)
{
	GBytes *wanted = g_bytes_new_static(key.at, key.bytes);
	const struct blob_location *at = g_hash_table_lookup(s->locations, wanted);
	struct file_scan scan;

	g_bytes_unref(wanted);
	if (at == NULL)
		return ERR_NOT_FOUND;
	int rc = scan_begin(s, &g_array_index(s->files, struct kv_file, at->file), &scan);

	if (rc == OK) {
		rc = rocks_blob_value(&scan, at->offset, key, ret);
		scan_end(&scan);
	}
	return rc == ERR_CORRUPT ? ERR_NOT_FOUND : rc;
}

bool blob_salvage_is_complete(const struct blob_salvage *s)
{
	return s->is_complete;
}
