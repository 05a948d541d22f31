#include "storage/backup/copy_verify.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/bulk.h"
#include "storage/kv/rocks_read_only.h"

#include <glib.h>
#include <stdio.h>
#include <sys/stat.h>

static const char bulk_prefix[] = "bulk/";

/* ---- state/ ---- */

/* Returns false if the file has no checksums of its own. */
static bool state_file_kind(const char *name, enum kv_file_kind *ret)
{
	if (g_str_has_suffix(name, ".sst"))
		*ret = KV_FILE_TABLE;
	else if (g_str_has_suffix(name, ".blob"))
		*ret = KV_FILE_BLOB;
	else if (g_str_has_prefix(name, "state/MANIFEST-"))
		*ret = KV_FILE_MANIFEST;
	else
		return false;
	return true;
}

/* `state` is NULL if the store cannot be opened. */
static int verify_state_file(const char *dir, const struct rocks_read_only *state,
			     struct copy_file *file, struct kv_pacer pacer)
{
	struct kv_file f = { .family = state == NULL ? 0 : rocks_read_only_blob_family(state) };
	char path[PATH_MAX];
	struct stat st;

	if (!state_file_kind(file->name, &f.kind)) {
		bool is_broken = state == NULL && g_str_equal(file->name, "state/CURRENT");

		file->verdict = is_broken ? COPY_DAMAGED : COPY_INTACT;
		return OK;
	}
	if (f.kind == KV_FILE_BLOB && state == NULL)
		return OK;
	(void)snprintf(path, sizeof(path), "%s/%s", dir, file->name);
	g_strlcpy(f.name, file->name, sizeof(f.name));
	f.bytes = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
	int rc = kv_file_verify(dir, &f, pacer);

	file->verdict = rc == OK ? COPY_INTACT : COPY_DAMAGED;
	return rc == ERR_CORRUPT ? OK : rc;
}

/* ---- bulk/ ---- */

struct chunk_scan {
	struct bulk *bulk;
	GHashTable *files; /* struct copy_file by file number */
	struct kv_pacer pacer;
};

static int verify_chunk(void *data, struct span key, struct span value)
{
	const struct chunk_scan *scan = data;
	struct bulk_place place;

	(void)key;
	if (!bulk_place_get(value, &place))
		return OK; /* the row that counts flushes */
	struct copy_file *file = g_hash_table_lookup(scan->files, GUINT_TO_POINTER(place.file));

	if (file == NULL || file->verdict == COPY_DAMAGED || place.at + place.bytes <= file->from)
		return OK;
	if (!scan->pacer.step(scan->pacer.data, place.bytes))
		return ERR_CLOSED;
	int rc = bulk_verify(scan->bulk, &place);

	if (rc == ERR_CORRUPT || rc == ERR_IO) {
		file->verdict = COPY_DAMAGED;
		return OK;
	}
	return rc;
}

static int verify_chunks(const char *dir, const struct rocks_read_only *state,
			 struct chunk_scan *scan)
{
	char path[PATH_MAX];
	struct buf why = { 0 };
	GHashTableIter it;
	gpointer file;

	(void)snprintf(path, sizeof(path), "%s/bulk", dir);
	int rc = bulk_open(path, &scan->bulk, &why);

	if (rc == OK)
		rc = rocks_read_only_places(state, verify_chunk, scan);
	g_hash_table_iter_init(&it, scan->files);
	while (rc == OK && g_hash_table_iter_next(&it, NULL, &file))
		if (((struct copy_file *)file)->verdict == COPY_UNVERIFIED)
			((struct copy_file *)file)->verdict = COPY_INTACT;
	bulk_close(&scan->bulk);
	buf_free(&why);
	return rc == ERR_CLOSED || rc == ERR_NO_MEMORY ? rc : OK;
}

int copy_verify(const char *dir, struct copy_file *files, size_t count, struct kv_pacer pacer)
{
	struct chunk_scan scan = { .files = g_hash_table_new(NULL, NULL), .pacer = pacer };
	struct rocks_read_only *state = NULL;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/state", dir);
	int rc = rocks_read_only_open(path, &state) == ERR_NO_MEMORY ? ERR_NO_MEMORY : OK;

	for (size_t i = 0; rc == OK && i < count; i++) {
		const char *name = files[i].name;
		uint32_t number;

		files[i].verdict = COPY_UNVERIFIED;
		if (g_str_has_prefix(name, bulk_prefix) &&
		    file_number(name + sizeof(bulk_prefix) - 1, ".bulk", &number))
			g_hash_table_insert(scan.files, GUINT_TO_POINTER(number), &files[i]);
		else
			rc = verify_state_file(dir, state, &files[i], pacer);
	}
	if (rc == OK && state != NULL && g_hash_table_size(scan.files) > 0)
		rc = verify_chunks(dir, state, &scan);
	rocks_read_only_close(&state);
	g_hash_table_destroy(scan.files);
	return rc;
}
