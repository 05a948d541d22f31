#include "storage/datadir/log_upgrade.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/datadir/identity.h"
#include "storage/kv/kv_journal.h"
#include "storage/kv/kv_rocksdb.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { COPY_BYTES = 1 << 20 };

struct copy {
	struct kv *to;
	struct kv_batch *batch;
	size_t bytes;
};

static int copy_write(struct copy *c)
{
	int rc = kv_write(c->to, c->batch, true);

	kv_batch_clear(c->batch);
	c->bytes = 0;
	return rc;
}

static int copy_row(void *data, struct span key, struct span value)
{
	struct copy *c = data;

	kv_batch_put(c->batch, KV_LOG, key, value);
	c->bytes += key.bytes + value.bytes;
	return c->bytes < COPY_BYTES ? OK : copy_write(c);
}

static int copy_all(const char *from, const char *to, struct buf *why)
{
	struct copy c = { 0 };
	int rc = kv_journal_open(&(struct kv_journal_options){ .dir = to }, &c.to, why);

	if (rc < 0)
		return rc;
	c.batch = kv_batch_new(c.to);
	rc = kv_rocksdb_read_log(from, copy_row, &c, why);
	if (rc == OK)
		rc = copy_write(&c);
	kv_batch_free(&c.batch);
	kv_close(&c.to);
	return rc;
}

static bool has_current(const char *dir)
{
	char current[PATH_MAX_BYTES + 8];

	(void)snprintf(current, sizeof(current), "%s/CURRENT", dir);
	return access(current, F_OK) == 0;
}

/* CURRENT is deleted first, so that a crash cannot leave a part that looks like the whole log. */
static int remove_old_log(const char *old)
{
	char current[PATH_MAX_BYTES + 8];

	(void)snprintf(current, sizeof(current), "%s/CURRENT", old);
	int rc = unlink(current) < 0 ? file_error() : file_sync_dir(old);

	return rc < 0 ? rc : file_remove_tree(old);
}

int log_upgrade(const char *dir, struct buf *why)
{
	char now[PATH_MAX_BYTES], old[PATH_MAX_BYTES];

	if (snprintf(old, sizeof(old), "%s/log.old", dir) >= PATH_MAX_BYTES)
		return ERR_BAD_INPUT;
	(void)snprintf(now, sizeof(now), "%s/log", dir);
	int rc = has_current(now) ? file_rename(now, old) : OK;
	if (rc == OK && access(old, F_OK) < 0)
		return OK;
	/* Without CURRENT, log.old is the remainder of a finished upgrade, and log/ is complete. */
	if (rc == OK && !has_current(old) && access(now, F_OK) == 0)
		return file_remove_tree(old);
	if (rc == OK)
		rc = file_remove_tree(now);
	if (rc == OK)
		rc = copy_all(old, now, why);
	if (rc == OK)
		rc = remove_old_log(old);
	if (rc < 0 && why->bytes == 0)
		buf_printf(why, "cannot rewrite %s: %s", now, err_name(rc));
	return rc;
}
