#include "storage/backup/changes.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/log/entries.h"
#include "storage/log/entry_group.h"
#include "storage/log/log_row.h"
#include "storage/state/catch_up.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char first_line[] = "tidemark-changes 1\n";
enum { HEAD_BYTES = 2 + 8 + 4, ROW_MAX_BYTES = LOG_ENTRY_MAX_BYTES + 64, WRITE_BYTES = 4 << 20 };

/* ---- writing ---- */

struct writing {
	FILE *f;
	partition_id partition;
};

static int write_row(void *data, log_seq seq, struct span row)
{
	const struct writing *w = data;
	uint8_t head[HEAD_BYTES];

	be16_put(head, w->partition.v);
	be64_put(head + 2, seq.v);
	be32_put(head + 10, (uint32_t)row.bytes);
	return fwrite(head, sizeof(head), 1, w->f) == 1 && fwrite(row.at, row.bytes, 1, w->f) == 1
		       ? OK
		       : file_error();
}

int changes_write(struct db *db, const struct log_pos *from, const struct log_pos *to,
		  const char *path)
{
	struct writing w = { .f = fopen(path, "we") };
	int rc = w.f == NULL || fputs(first_line, w.f) < 0 ? file_error() : OK;

	for (unsigned i = 0; rc == OK && i < db->identity.partitions; i++) {
		w.partition = (partition_id){ (uint16_t)i };
		rc = log_rows(db->log, w.partition, from[i].seq, to[i].seq, write_row, &w);
	}
	if (w.f != NULL && fclose(w.f) != 0 && rc == OK)
		rc = file_error();
	if (rc < 0)
		(void)unlink(path);
	return rc;
}

/* ---- replaying ---- */

struct replay {
	struct db *db;
	struct replay_limit limit;
	int (*take)(struct replay *r, partition_id p, log_seq seq, struct span row);
	changes_entry_fn *visit; /* only for changes_each(), which has no `db` */

	/* Of the partition at hand. */
	bool has_partition;
	partition_id partition;
	struct log_pos base; /* C */
	struct log_pos last; /* of what was taken */
	bool begun;          /* its log is what it was given here */
	bool over;           /* the rest came later */
	struct entry_group group;
	struct entries open;  /* more belongs to the last of them */
	struct entries ready; /* to be written */
};

static void written(struct log_write *w, void *receiver)
{
	(void)w;
	(void)receiver;
}

static int write_ready(struct replay *r)
{
	if (r->ready.count == 0)
		return OK;
	struct log_write w = {
		.partition = r->partition,
		.done = written,
		.adopt_version = r->ready.at[r->ready.count - 1]->version,
		.begin = !r->begun,
		.base = r->base,
		.entries = r->ready.at,
		.count = r->ready.count,
	};

	log_submit(r->db->log, &w);
	int rc = log_step(r->db->log);
	if (rc < 0)
		return rc;
	r->begun = true;
	entries_free(&r->ready);
	return OK;
}

/* What has no end belongs to nothing. */
static int end_partition(struct replay *r)
{
	int rc = write_ready(r);

	entry_group_reset(&r->group);
	entries_free(&r->open);
	return rc;
}

static int begin_partition(struct replay *r, partition_id p)
{
	struct store_snapshot *s = NULL;
	int rc = end_partition(r);

	if (rc == OK && p.v >= r->db->identity.partitions)
		rc = ERR_CORRUPT;
	if (rc == OK)
		rc = store_snapshot_open(r->db->store, &s);
	if (rc == OK)
		rc = store_applied(s, p, &r->base);
	store_snapshot_close(&s);
	r->has_partition = true;
	r->partition = p;
	r->last = r->base;
	r->begun = r->over = false;
	return rc;
}

static int is_later(const struct replay *r, const struct log_entry *e, bool *ret)
{
	struct arena a;
	Tm__LogEntry *entry;

	arena_init(&a);
	int rc = log_entry_decode(e, &a, &entry);
	if (rc == OK)
		*ret = entry->when > r->limit.until ||
		       (r->limit.last_entry != 0 && e->seq.v > r->limit.last_entry);
	arena_free(&a);
	return rc;
}

static int take_entry(struct replay *r, struct log_entry *e)
{
	const struct log_entry *whole = entry_group_add(&r->group, e);
	int rc = whole == NULL ? OK : is_later(r, whole, &r->over);

	if (rc < 0 || r->over)
		return rc;
	entries_put(&r->open, e);
	r->last = (struct log_pos){ e->seq, e->version };
	if (whole == NULL)
		return OK;
	entries_move(&r->open, &r->ready);
	return r->ready.bytes < WRITE_BYTES ? OK : write_ready(r);
}

static int take_row(struct replay *r, partition_id p, log_seq seq, struct span row)
{
	struct log_entry *e = NULL;
	int rc = r->has_partition && r->partition.v == p.v ? OK : begin_partition(r, p);

	if (rc < 0 || r->over || seq.v <= r->base.seq.v)
		return rc;
	if (seq.v != r->last.seq.v + 1)
		return ERR_MISSING;
	rc = log_row_get(row, p, seq, r->db->bulk, &e);
	if (rc == OK && e->version < r->last.version)
		rc = ERR_CORRUPT;
	if (rc == OK)
		rc = take_entry(r, e);
	log_entry_unref(&e);
	return rc;
}

static int skip(FILE *f, uint32_t bytes)
{
	return fseek(f, (long)bytes, SEEK_CUR) == 0 ? OK : file_error();
}

/* OK: *ret_more says whether there was one. */
static int read_row(struct replay *r, FILE *f, struct buf *row, bool *ret_more)
{
	uint8_t head[HEAD_BYTES];
	size_t n = fread(head, 1, sizeof(head), f);

	*ret_more = n > 0;
	if (n == 0)
		return ferror(f) ? ERR_IO : OK;
	uint32_t bytes = n < sizeof(head) ? UINT32_MAX : be32_get(head + 10);
	if (bytes > ROW_MAX_BYTES)
		return ERR_CORRUPT;
	if (r->limit.only != NULL && r->limit.only->v != be16_get(head))
		return skip(f, bytes);
	buf_reset(row);
	buf_reserve(row, bytes);
	if (fread(row->at, 1, bytes, f) != bytes)
		return ferror(f) ? ERR_IO : ERR_CORRUPT;
	return r->take(r, (partition_id){ be16_get(head) }, (log_seq){ be64_get(head + 2) },
		       span_of(row->at, bytes));
}

static int read_rows(struct replay *r, FILE *f)
{
	char line[sizeof(first_line)] = "";
	struct buf row = { 0 };
	bool more = true;
	int rc = fgets(line, sizeof(line), f) != NULL && strcmp(line, first_line) == 0
			 ? OK
			 : ERR_BAD_INPUT;

	while (rc == OK && more)
		rc = read_row(r, f, &row, &more);
	if (rc == OK)
		rc = end_partition(r);
	buf_free(&row);
	return rc;
}

int changes_replay(struct db *db, const char *path, struct replay_limit limit, struct buf *why)
{
	struct replay r = { .db = db, .limit = limit, .take = take_row };
	FILE *f = fopen(path, "re");

	if (f == NULL) {
		buf_printf(why, "%s: %s", path, strerror(errno));
		return ERR_IO;
	}
	int rc = read_rows(&r, f);
	for (partition_id p = { 0 }; rc == OK && p.v < db->identity.partitions; p.v++)
		rc = changes_settle(db, p, &(struct db_partition){ 0 });
	if (rc == OK)
		rc = kv_flush(db->state_kv);
	entries_free(&r.open);
	entries_free(&r.ready);
	entry_group_free(&r.group);
	(void)fclose(f);
	if (rc < 0)
		buf_printf(why, "%s: %s", path,
			   rc == ERR_BAD_INPUT
				   ? "not a file of changes in a format that this version supports"
			   : rc == ERR_MISSING ? "the file does not belong to this data directory"
					       : err_name(rc));
	return rc;
}

int changes_settle(struct db *db, partition_id p, struct db_partition *ret)
{
	int rc = db_partition(db, p, ret);

	if (rc < 0 || ret->log.last.seq.v <= ret->applied.seq.v)
		return rc;
	rc = catch_up(db->state_kv, db->log, ret->p, ret->log.last.seq);
	return rc < 0 ? rc : db_partition(db, p, ret);
}

int changes_forget_log(struct db *db)
{
	int rc = OK;

	for (partition_id p = { 0 }; rc == OK && p.v < db->identity.partitions; p.v++)
		rc = changes_settle(db, p, &(struct db_partition){ 0 });
	if (rc == OK)
		rc = kv_flush(db->state_kv);
	for (partition_id p = { 0 }; rc == OK && p.v < db->identity.partitions; p.v++) {
		struct db_partition settled;

		rc = db_partition(db, p, &settled);
		if (rc < 0 || settled.log.last.seq.v == settled.log.base.seq.v)
			continue;
		struct log_write w = {
			.partition = p, .done = written, .begin = true, .base = settled.applied
		};

		log_submit(db->log, &w);
		rc = log_step(db->log);
	}
	return rc;
}

/* ---- reading without a data directory ---- */

static int visit_entry(const struct replay *r, partition_id p, const struct log_entry *e)
{
	struct arena a;
	Tm__LogEntry *entry;

	arena_init(&a);
	int rc = log_entry_decode(e, &a, &entry);

	if (rc == OK)
		rc = r->visit(p, (struct log_pos){ e->seq, e->version }, entry);
	arena_wipe(&a);
	return rc;
}

static int visit_row(struct replay *r, partition_id p, log_seq seq, struct span row)
{
	struct log_entry *e = NULL;
	bool is_lost = false;

	if (r->partition.v != p.v)
		entry_group_reset(&r->group);
	r->partition = p;
	int rc = log_row_get_despite_loss(row, p, seq, NULL, &e, &is_lost);
	const struct log_entry *whole = rc == OK ? entry_group_add(&r->group, e) : NULL;

	if (whole != NULL)
		rc = visit_entry(r, p, whole);
	log_entry_unref(&e);
	return rc;
}

int changes_each(const char *path, changes_entry_fn *fn)
{
	struct replay r = { .take = visit_row, .visit = fn };
	FILE *f = fopen(path, "re");

	if (f == NULL)
		return file_error();
	int rc = read_rows(&r, f);

	entry_group_free(&r.group);
	(void)fclose(f);
	return rc;
}
