#include "server/keys/key_files.h"

#include "storage/base/err.h"
#include "storage/base/file.h"

#include <cdb.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define DKIM_SUFFIX    ".dkim"
#define TABLE_FILE     "sni.cdb"
#define SECRET_FILE    "srs.secret"
#define TEMPORARY_FILE ".new"

enum { EMPTY_TABLE_BYTES = 2048, SMALL_FILE_MAX_BYTES = 4096 };

/* `fill` returns false, with errno set, if it fails. */
static int replace_file(const char *dir, const char *name, mode_t mode,
			bool (*fill)(int fd, void *data), void *data)
{
	char temporary[PATH_MAX], path[PATH_MAX];

	(void)unlink(file_join(temporary, dir, TEMPORARY_FILE));
	int fd = open(temporary, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600), error = 0;

	if (fd < 0)
		return errno;
	if (!fill(fd, data) || fchmod(fd, mode) < 0 ||
	    file_rename(temporary, file_join(path, dir, name)) < 0) {
		error = errno != 0 ? errno : EIO;
		(void)unlink(temporary);
	}
	(void)close(fd);
	return error;
}

/* ---- small files; they need no sync, because each start verifies them ---- */

static bool fill_text(int fd, void *data)
{
	const struct span *text = data;

	return file_write(fd, 0, text->at, text->bytes) == OK;
}

static int update_file(const char *dir, const char *name, mode_t mode, struct span text)
{
	char path[PATH_MAX], old[SMALL_FILE_MAX_BYTES];
	int fd = open(file_join(path, dir, name), O_RDONLY | O_CLOEXEC);
	bool is_current = fd >= 0 && read(fd, old, sizeof(old)) == (ssize_t)text.bytes &&
			  memcmp(old, text.at, text.bytes) == 0;

	explicit_bzero(old, sizeof(old));
	if (fd >= 0)
		(void)close(fd);
	return is_current ? 0 : replace_file(dir, name, mode, fill_text, &text);
}

int key_files_write_secret(const char *dir, const char *secret)
{
	return update_file(dir, SECRET_FILE, 0600, span_str(secret));
}

static int delete_other_dkim(const char *dir, GHashTable *wanted)
{
	GDir *listing = g_dir_open(dir, 0, NULL);
	char path[PATH_MAX];
	const char *name;
	int error = 0;

	if (listing == NULL)
		return errno;
	while ((name = g_dir_read_name(listing)) != NULL)
		if (g_str_has_suffix(name, DKIM_SUFFIX) && !g_hash_table_contains(wanted, name) &&
		    unlink(file_join(path, dir, name)) < 0)
			error = errno;
	g_dir_close(listing);
	return error;
}

int key_files_write_dkim(const char *dir, const struct keyring *k, bool verifies)
{
	GHashTable *wanted = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	GPtrArray *list = keyring_list(k, KEYRING_DKIM);
	int last_error = 0;

	for (guint i = 0; i < list->len; i++) {
		struct keyring_entry *e = list->pdata[i];
		char *name = g_strconcat(e->domain, DKIM_SUFFIX, NULL);
		struct span text =
			span_of(g_bytes_get_data(e->text, NULL), g_bytes_get_size(e->text));
		int error = e->is_written && !verifies ? 0 : update_file(dir, name, 0640, text);

		e->is_written = error == 0;
		last_error = error != 0 ? error : last_error;
		(void)g_hash_table_add(wanted, name);
	}
	int error = keyring_is_complete(k) ? delete_other_dkim(dir, wanted) : 0;

	g_ptr_array_unref(list);
	g_hash_table_destroy(wanted);
	return last_error != 0 ? last_error : error;
}

/* ---- Postfix's table, with values in base64 as `postmap -F` writes them ---- */

static bool add_table_rows(struct cdb_make *table, GHashTable *hosts)
{
	GHashTableIter all;
	gpointer name, pem;
	bool is_added = true;

	g_hash_table_iter_init(&all, hosts);
	while (is_added && g_hash_table_iter_next(&all, &name, &pem)) {
		char *value = g_base64_encode(g_bytes_get_data(pem, NULL), g_bytes_get_size(pem));
		unsigned bytes = (unsigned)strlen(value);

		is_added = cdb_make_add(table, name, (unsigned)strlen(name), value, bytes) == 0;
		explicit_bzero(value, bytes);
		g_free(value);
	}
	return is_added;
}

static bool fill_table(int fd, void *hosts)
{
	struct cdb_make table;

	(void)cdb_make_start(&table, fd);
	bool is_added = hosts == NULL || add_table_rows(&table, hosts);

	return cdb_make_finish(&table) == 0 && is_added && fdatasync(fd) == 0;
}

int key_files_write_table(const char *dir, GHashTable *hosts)
{
	return replace_file(dir, TABLE_FILE, 0600, fill_table, hosts);
}

static off_t table_bytes(const char *dir)
{
	char path[PATH_MAX];
	struct stat st;

	return stat(file_join(path, dir, TABLE_FILE), &st) == 0 ? st.st_size : 0;
}

bool key_files_have_certificates(const char *dir)
{
	return table_bytes(dir) > EMPTY_TABLE_BYTES;
}

int key_files_prepare(const char *dir)
{
	if (table_bytes(dir) >= EMPTY_TABLE_BYTES)
		return 0;
	if (mkdir(dir, 0750) < 0 && errno != EEXIST)
		return errno;
	return key_files_write_table(dir, NULL);
}
