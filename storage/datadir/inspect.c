#include "storage/datadir/inspect.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/bodies/bulk.h"
#include "storage/datadir/db.h"
#include "storage/kv/kv_journal.h"
#include "storage/kv/kv_rocksdb.h"
#include "storage/kv/rocks_copy.h"
#include "storage/kv/rocks_inventory.h"
#include "storage/log/marks.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CACHE_BYTES = 8 << 20 };

static bool is_absent(const char *dir, const char *name)
{
	char path[PATH_MAX];

	return access(file_join(path, dir, name), F_OK) < 0 && errno == ENOENT;
}

static bool has_entry(const char *dir, const char *subdirectory, bool (*matches)(const char *name))
{
	char path[PATH_MAX];
	GDir *listing = g_dir_open(file_join(path, dir, subdirectory), 0, NULL);
	bool has = false;

	if (listing == NULL)
		return !is_absent(dir, subdirectory);
	for (const char *name; !has && (name = g_dir_read_name(listing)) != NULL;)
		has = matches(name);
	g_dir_close(listing);
	return has;
}

/* ---- opening ---- */

int inspect_open_log(const char *dir, struct kv **ret, struct buf *why)
{
	char path[PATH_MAX];
	const char *old = !is_absent(dir, "log/CURRENT")       ? "log"
			  : !is_absent(dir, "log.old/CURRENT") ? "log.old"
							       : NULL;

	if (old != NULL) /* log_upgrade.h */
		return kv_rocksdb_open(
			&(struct kv_rocksdb_options){ .dir = file_join(path, dir, old),
						      .access = ROCKS_READ,
						      .cache_bytes = CACHE_BYTES,
						      .threads = 1 },
			ret, why);
	return kv_journal_open(&(struct kv_journal_options){ .dir = file_join(path, dir, "log"),
							     .read_only = true },
			       ret, why);
}

int inspect_open_marks(const char *dir, unsigned partitions, struct marks **ret, struct buf *why)
{
	char path[PATH_MAX];
	int rc = marks_open_read_only(file_join(path, dir, "marks"), partitions, ret);

	if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT)
		rc = marks_open_read_only("/dev/null", partitions, ret);
	if (rc < 0)
		buf_printf(why, "%s: %s", path, err_name(rc));
	return rc;
}

const char *inspect_state_name(const char *dir)
{
	return is_absent(dir, "state") && !is_absent(dir, "state.old") ? "state.old" : "state";
}

static int open_state_with(const char *dir, struct kv_rocksdb_options o, struct kv **ret,
			   struct buf *why)
{
	char path[PATH_MAX], manifest[KV_FILE_NAME_BYTES];
	struct buf reason = { 0 };

	if (is_absent(dir, inspect_state_name(dir))) {
		buf_printf(why, "%s/state is missing", dir);
		return ERR_CORRUPT;
	}
	int rc = rocks_manifest_name(file_join(path, dir, inspect_state_name(dir)), manifest);

	if (rc < 0) {
		buf_printf(why, "%s/CURRENT %s", path,
			   rc == ERR_NOT_FOUND ? "is missing"
			   : rc == ERR_CORRUPT ? "is damaged"
					       : "cannot be read");
		return rc == ERR_IO ? rc : ERR_CORRUPT;
	}
	if (is_absent(path, manifest)) {
		buf_printf(why, "%s/%s is missing, or %s/CURRENT names the wrong file", path,
			   manifest, path);
		return ERR_CORRUPT;
	}
	o.dir = path;
	o.access = ROCKS_READ;
	o.threads = 1;
	rc = kv_rocksdb_open(&o, ret, &reason);
	if (rc < 0)
		buf_printf(why, "%s/%s %s (%.*s)", path, manifest,
			   rc == ERR_CORRUPT ? "is damaged" : "cannot be opened", (int)reason.bytes,
			   reason.at);
	buf_free(&reason);
	return rc;
}

int inspect_open_state(const char *dir, size_t cache_bytes, struct kv **ret, struct buf *why)
{
	return open_state_with(dir, (struct kv_rocksdb_options){ .cache_bytes = cache_bytes }, ret,
			       why);
}

/* ---- has the node ever run? ---- */

static bool is_log_or_bulk_file(const char *name)
{
	return g_str_has_suffix(name, ".log") || bulk_file_named(name) != 0;
}

static bool is_state_leftover(const char *name)
{
	return rocks_dir_is_leftover(name, "state");
}

static bool has_any_mark(const struct db *db)
{
	for (unsigned i = 0; i < db->identity.partitions; i++)
		if (marks_has(db->marks, (partition_id){ (uint16_t)i }))
			return true;
	return false;
}

/* The first start writes all of these only after it has created the store. */
bool inspect_is_empty(const char *dir)
{
	static const char *const names[] = { "state/CURRENT", "boots",   "words",
					     "erasure",       "log.old", "aside" };

	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		if (!is_absent(dir, names[i]))
			return false;
	return !has_entry(dir, "state", rocks_file_has_rows) &&
	       !has_entry(dir, "log", is_log_or_bulk_file) &&
	       !has_entry(dir, "bulk", is_log_or_bulk_file) &&
	       !has_entry(dir, ".", is_state_leftover);
}

/* ---- partitions ---- */

struct comparison {
	bool has_rows, has_entries;
	bool is_incomplete; /* the position or the mark of some partition is unknown */
	bool is_too_old, is_short;
	struct db_partition first_too_old, first_short;
};

static int compare_partitions(struct db *db, struct comparison *c)
{
	for (unsigned i = 0; i < db->identity.partitions; i++) {
		struct db_partition p;
		int rc = db_partition(db, (partition_id){ (uint16_t)i }, &p);

		if (rc == ERR_CORRUPT || rc == ERR_IO) {
			c->is_incomplete = c->has_rows = true;
			continue;
		}
		if (rc < 0)
			return rc;
		c->has_rows |= p.applied.seq.v > 0;
		c->has_entries |= p.log.last.seq.v > 0 || p.log.adopted > 0;
		c->is_incomplete |= p.mark_damaged || p.short_of_mark;
		if (!c->is_too_old && !p.installing && p.applied.seq.v < p.log.base.seq.v) {
			c->is_too_old = true;
			c->first_too_old = p;
		}
		/* A replica that has adopted a newer version since has reported its loss (R11). */
		bool is_reported = db->identity.clustered && p.log.adopted > p.mark.version;

		if (!c->is_short && p.short_of_mark && !is_reported) {
			c->is_short = true;
			c->first_short = p;
		}
	}
	return OK;
}

/* ---- files ---- */

struct bulk_search {
	struct kv *state;
	char dir[PATH_MAX];
	char missing[PATH_MAX]; /* empty: none */
};

/* Stops at a chunk that the store expects in a file of bulk/ that does not exist. */
static int look_for_bulk_file(void *data, struct span key, struct span value)
{
	struct bulk_search *search = data;
	struct bulk_place place;
	struct buf row = { 0 };
	char path[PATH_MAX];
	bool is_placed = kv_get(search->state, NULL, KV_PLACES, key, &row) == OK &&
			 bulk_place_get(buf_span(&row), &place) && !bulk_place_is_lost(&place);

	(void)value;
	buf_free(&row);
	if (!is_placed)
		return 0;
	bulk_path(path, search->dir, place.file);
	if (access(path, F_OK) == 0 || errno != ENOENT)
		return 0;
	memcpy(search->missing, path, sizeof(path));
	return 1;
}

/* A compaction deletes its input only after its output is complete. So the table that a crash has
 * interrupted, or an unlisted blob file, is no successor. */
static bool has_newer_unlisted_table(const char *dir, struct kv *state, uint64_t number)
{
	char state_dir[PATH_MAX], path[PATH_MAX];
	GDir *listing = g_dir_open(file_join(state_dir, dir, inspect_state_name(dir)), 0, NULL);
	struct kv_file *listed;
	bool has = false;

	if (listing == NULL)
		return true;
	size_t count = kv_files(state, &listed);

	for (const char *name; !has && (name = g_dir_read_name(listing)) != NULL;) {
		struct kv_file f = { .kind = KV_FILE_TABLE, .number = strtoull(name, NULL, 10) };
		struct stat st;
		size_t i = 0;

		while (i < count && strcmp(listed[i].name, name) != 0)
			i++;
		if (i < count || f.number <= number || !g_str_has_suffix(name, ".sst"))
			continue;
		(void)g_strlcpy(f.name, name, sizeof(f.name));
		has = stat(file_join(path, state_dir, name), &st) < 0;
		f.bytes = has ? 0 : (uint64_t)st.st_size;
		has = has || kv_file_verify(state_dir, &f, kv_pacer_unlimited()) != ERR_CORRUPT;
	}
	g_dir_close(listing);
	free(listed);
	return has;
}

/* Returns true if an unlisted file may be the successor of a file that is gone, whose path is then
 * in `ret`. A compaction replaces tables, and the sweep moves the chunks of a file in bulk/ into a
 * blob file. The log repeats neither. A missing blob file alone is no such sign: a compaction would
 * have deleted tables too, and one that fails because of it leaves unlisted files. */
static bool find_superseded_file(const char *dir, struct kv *state,
				 const struct rocks_inventory *files, char ret[static PATH_MAX])
{
	struct bulk_search search = { .state = state };

	if (files->oldest_missing_table.number != 0 &&
	    has_newer_unlisted_table(dir, state, files->oldest_missing_table.number)) {
		(void)snprintf(ret, PATH_MAX, "%s/state/%s", dir, files->oldest_missing_table.name);
		return true;
	}
	if (files->newest_unlisted.number == 0)
		return false;
	(void)file_join(search.dir, dir, "bulk");
	rocks_inventory_unlisted_keys(state, look_for_bulk_file, &search);
	memcpy(ret, search.missing, PATH_MAX);
	return ret[0] != '\0';
}

/* ---- the verdict ---- */

static void judge_positions(const char *dir, const struct rocks_inventory *files,
			    const struct comparison *c, struct inspection *in)
{
	const struct db_partition *p = c->is_too_old ? &c->first_too_old : &c->first_short;
	bool has_newer_files = files->newest_unlisted.number > files->newest_listed;

	in->lacks_entries = true;
	if (c->is_too_old || has_newer_files) {
		in->verdict = STATE_TOO_OLD;
		buf_printf(&in->problem, "%s/state/%s is damaged or an old copy", dir,
			   files->manifest.name);
	}
	if (!c->is_too_old) /* a crash during a flush also leaves newer files */
		buf_printf(&in->problem, "%s%s/log is missing acknowledged entries",
			   has_newer_files ? ", or " : "", dir);
	buf_printf(&in->problem, ": in partition %u, the store ends at entry %" PRIu64,
		   p->p.partition.v, p->applied.seq.v);
	if (c->is_too_old)
		buf_printf(&in->problem, ", but the log begins after entry %" PRIu64,
			   p->log.base.seq.v);
	else
		buf_printf(&in->problem,
			   " and the log at entry %" PRIu64 ", but entry %" PRIu64
			   " was acknowledged",
			   p->log.last.seq.v, p->mark.seq.v);
}

static void name_damaged_table(const char *state_dir, struct kv *state, struct buf *ret)
{
	struct kv_file *files;
	size_t count = kv_files(state, &files), i = 0;

	while (i < count && (files[i].kind != KV_FILE_TABLE ||
			     kv_file_verify(state_dir, &files[i], kv_pacer_unlimited()) == OK))
		i++;
	buf_printf(ret, "%s/%s is missing or damaged, and the store cannot be read without it",
		   state_dir, i < count ? files[i].name : "*.sst");
	free(files);
}

static void judge(const char *dir, struct db *db, const struct rocks_inventory *files,
		  const struct comparison *c, struct inspection *in)
{
	char path[PATH_MAX];
	bool is_manifest_intact = kv_file_verify(file_join(path, dir, inspect_state_name(dir)),
						 &files->manifest, kv_pacer_unlimited()) == OK;
	bool is_proven = is_manifest_intact && !c->is_incomplete && files->missing_count == 0 &&
			 !kv_is_damaged(db->state_kv);

	if (find_superseded_file(dir, db->state_kv, files, path)) {
		in->verdict = STATE_MISMATCHED;
		in->lacks_entries = true;
		buf_printf(
			&in->problem,
			"%s/state/%s is damaged or an old copy: it needs %s, which is missing, and "
			"does not list %s",
			dir, files->manifest.name, path, files->newest_unlisted.name);
	} else if (!db->identity.clustered && !store_knows_generations(db->store)) {
		in->verdict = STATE_UNREADABLE;
		name_damaged_table(file_join(path, dir, inspect_state_name(dir)), db->state_kv,
				   &in->problem);
	} else if (c->is_too_old || c->is_short) {
		judge_positions(dir, files, c, in);
	} else if (!is_proven &&
		   (files->newest_unlisted.number != 0 || has_entry(dir, ".", is_state_leftover))) {
		in->has_doubtful_files = true;
		buf_printf(&in->problem,
			   "%s/state cannot be verified, and there are files that %s does not list",
			   dir, files->manifest.name);
	}
}

static int inspect_store(const char *dir, struct db *db, struct inspection *in, struct buf *why)
{
	struct rocks_inventory files;
	struct comparison c = { .has_rows = false };
	int rc = inspect_open_log(dir, &db->log_kv, why);

	if (rc < 0)
		return rc;
	db->young = young_new();
	rc = log_open(db->log_kv, db->marks, NULL, db->identity.partitions, &db->log);
	if (rc == OK)
		rc = store_open(db->state_kv, db->young, db->identity.partitions, &db->store);
	if (rc == OK)
		rc = compare_partitions(db, &c);
	if (rc == OK)
		rc = rocks_inventory_take(db->state_kv, &files);
	if (rc < 0) {
		buf_printf(why, "%s: cannot read the stored data: %s", dir, err_name(rc));
		return rc;
	}
	/* Without the log and the marks, a replica without rows would seem to be in sync. */
	in->has_bad_marks |=
		db->identity.clustered && c.has_rows && !c.has_entries && !has_any_mark(db);
	judge(dir, db, &files, &c, in);
	return OK;
}

static bool is_marks_header_damaged(const char *dir, unsigned partitions)
{
	char path[PATH_MAX];
	struct marks *marks = NULL;
	int rc = marks_open_read_only(file_join(path, dir, "marks"), partitions, &marks);

	marks_close(&marks);
	return rc == ERR_CORRUPT;
}

static int inspect_parts(const char *dir, struct db *db, struct inspection *in, struct buf *why)
{
	in->has_bad_marks = is_marks_header_damaged(dir, db->identity.partitions);
	if (!in->has_bad_marks && !has_any_mark(db) && inspect_is_empty(dir)) {
		in->verdict = STATE_NEW;
		return OK;
	}
	/* For a few rows, the filters would cost more than they save, and they may be damaged. */
	struct kv_rocksdb_options o = { .cache_bytes = CACHE_BYTES, .ignores_filters = true };
	int rc = open_state_with(dir, o, &db->state_kv, &in->problem);

	if (rc == OK)
		return inspect_store(dir, db, in, why);
	if (rc != ERR_CORRUPT) {
		buf_put_span(why, buf_span(&in->problem));
		return rc;
	}
	in->verdict = STATE_UNOPENABLE;
	in->lacks_entries = true;
	in->has_bad_marks |= !has_any_mark(db);
	return OK;
}

int inspect_directory(const char *dir, const struct db_identity *id, struct inspection *ret,
		      struct buf *why)
{
	struct inspection in = { .verdict = STATE_USABLE };
	struct db *db = db_new();

	db->identity = *id;
	int rc = inspect_open_marks(dir, id->partitions, &db->marks, why);

	if (rc == OK)
		rc = inspect_parts(dir, db, &in, why);
	db_close(&db);
	if (in.has_bad_marks && in.problem.bytes == 0)
		buf_printf(&in.problem, "%s/marks is missing or damaged", dir);
	if (rc == OK)
		*ret = in;
	else
		buf_free(&in.problem);
	return rc;
}
