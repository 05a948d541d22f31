#include "storage/check/check_files.h"

#include "storage/base/err.h"
#include "storage/datadir/inspect.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/kv_rocksdb.h"

#include <glib.h>
#include <stdlib.h>
#include <unistd.h>

struct file_check {
	const char *dir;
	void (*finding)(void *data, const char *text);
	void *data;
	uint64_t count;
	struct buf text; /* of the next finding */
};

static void report(struct file_check *c)
{
	buf_putc(&c->text, '\0');
	c->finding(c->data, c->text.at);
	buf_reset(&c->text);
	c->count++;
}

static void verify_store(struct file_check *c, const char *name, struct kv *kv)
{
	g_autofree char *path = g_build_filename(c->dir, name, NULL);
	struct kv_file *files;
	size_t count = kv_files(kv, &files);

	for (size_t i = 0; i < count; i++)
		if (kv_file_verify(path, &files[i], kv_pacer_unlimited()) < 0) {
			buf_printf(&c->text, "%s/%s is missing or damaged", name, files[i].name);
			report(c);
		}
	free(files);
}

/* A node that has no index, or has not finished creating it, builds a new one. */
static void verify_index(struct file_check *c)
{
	g_autofree char *path = g_build_filename(c->dir, "words", NULL);
	g_autofree char *current = g_build_filename(path, "CURRENT", NULL);
	struct kv_rocksdb_options o = { .dir = path, .access = ROCKS_READ, .threads = 1 };
	struct kv *kv = NULL;

	if (access(current, F_OK) < 0)
		return;
	buf_puts(&c->text, "words/ cannot be opened: ");
	if (kv_rocksdb_open(&o, &kv, &c->text) < 0) {
		report(c);
		return;
	}
	buf_reset(&c->text);
	verify_store(c, "words", kv);
	kv_close(&kv);
}

static void verify_marks(struct file_check *c, struct db *db)
{
	unsigned count = 0;

	for (unsigned i = 0; i < db->identity.partitions; i++) {
		struct db_partition p;

		count +=
			db_partition(db, (partition_id){ (uint16_t)i }, &p) == OK && p.mark_damaged;
	}
	if (count == 0)
		return;
	buf_printf(&c->text,
		   "marks is missing or damaged: the logs of %u partitions cannot be verified",
		   count);
	report(c);
}

uint64_t check_files(struct db *db, const char *dir, void (*finding)(void *data, const char *text),
		     void *data)
{
	struct file_check c = { .dir = dir, .finding = finding, .data = data };
	struct inspection in = { .verdict = STATE_USABLE };

	if (inspect_directory(dir, &db->identity, &in, &c.text) == OK)
		buf_put_span(&c.text, buf_span(&in.problem));
	if (c.text.bytes > 0)
		report(&c);
	buf_free(&in.problem);
	verify_marks(&c, db);
	verify_store(&c, inspect_state_name(dir), db->state_kv);
	verify_index(&c);
	buf_free(&c.text);
	return c.count;
}
