/* db.c: opens what a node has, in an order in which everything can be undone. */
#include "storage/datadir/db.h"

#include "storage/base/cpus.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/cold/cold_cache.h"
#include "storage/datadir/identity.h"
#include "storage/datadir/inspect.h"
#include "storage/datadir/log_upgrade.h"
#include "storage/datadir/safeguard.h"
#include "storage/kv/kv_journal.h"
#include "storage/kv/kv_rocksdb.h"
#include "storage/kv/rocks.h"
#include "storage/log/log_repair.h"
#include "storage/log/marks.h"
#include "storage/objects/object_stores.h"
#include "storage/state/generation.h"
#include "storage/state/store_body.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	STATE_CACHE_BYTES = 64 << 20,
	PARTITIONS_DEFAULT = 256,
	/* There is one thread of each kind for so many cores. */
	CORES_PER_FLUSHER = 3,
	CORES_PER_INDEXER = 4,
	CORES_PER_ROCKSDB_JOB = 2,
	ROCKSDB_JOBS_MIN = 3, /* a flush, a long compaction, and one for a family with a backlog */
	LOCK_WAIT_MILLISECONDS = 3000,
	LOCK_ENDING_MILLISECONDS = 60 * 1000, /* for who is seen to end */
	LOCK_STEP_MILLISECONDS = 20,
	LOCK_PID_BYTES = 12,
};

/* A process that was killed has no main thread any more, but holds its files until the last of its
 * threads has run once more. On busy cores that takes a while. */
static bool owner_is_ending(int fd)
{
	char pid[LOCK_PID_BYTES + 1] = "", path[64], state = '\0';

	if (pread(fd, pid, LOCK_PID_BYTES, 0) != LOCK_PID_BYTES)
		return false; /* an older version does not say who it is */
	(void)snprintf(path, sizeof(path), "/proc/%ld/stat", strtol(pid, NULL, 10));
	FILE *f = fopen(path, "re");
	if (f == NULL)
		return false;
	bool known = fscanf(f, "%*d (%*[^)]) %c", &state) == 1;
	(void)fclose(f);
	return known && state == 'Z';
}

static int lock_wait(int fd, int kind)
{
	int ms = 0;

	while (flock(fd, kind | LOCK_NB) < 0) {
		if (errno != EWOULDBLOCK)
			return -1;
		if (ms >= (owner_is_ending(fd) ? LOCK_ENDING_MILLISECONDS : LOCK_WAIT_MILLISECONDS))
			return -1;
		(void)usleep(LOCK_STEP_MILLISECONDS * 1000);
		ms += LOCK_STEP_MILLISECONDS;
	}
	return 0;
}

/* Only who waits for us wants to know: not on a full disk, if need be. */
static void lock_sign(int fd)
{
	char pid[LOCK_PID_BYTES + 1];

	(void)snprintf(pid, sizeof(pid), "%*d\n", LOCK_PID_BYTES - 1, (int)getpid());
	(void)!pwrite(fd, pid, LOCK_PID_BYTES, 0);
}

static int lock_take(const struct db_options *o, int *ret, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	int fd = open(file_join(path, o->dir, "lock"),
		      (o->read_only ? O_RDONLY : O_RDWR | O_CREAT) | O_CLOEXEC, 0600);

	if (fd < 0 && o->read_only && errno == ENOENT)
		return OK; /* no node has run in this copy */
	if (fd < 0) {
		buf_printf(why, "%s: %s", path, strerror(errno));
		return ERR_IO;
	}
	if (lock_wait(fd, o->read_only ? LOCK_SH : LOCK_EX) < 0) {
		buf_printf(why, "%s is in use by another process", path);
		close(fd);
		return ERR_BUSY;
	}
	*ret = fd;
	return OK;
}

static int log_kv_open(const struct db_options *o, struct kv **ret, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	int rc = log_upgrade(o->dir, why);

	(void)file_join(path, o->dir, "log");
	return rc < 0 ? rc : kv_journal_open(&(struct kv_journal_options){ .dir = path }, ret, why);
}

static int bulk_of(const struct db_options *o, struct bulk **ret, struct buf *why)
{
	char path[PATH_MAX_BYTES];

	(void)file_join(path, o->dir, "bulk");
	return o->read_only ? bulk_open_read_only(path, ret, why) : bulk_open(path, ret, why);
}

/* Until the cluster is finalized, an upgraded node may return to its earlier release (D5). */
static int state_kv_open(struct db *db, const struct db_options *o, bool may_create,
			 struct buf *why)
{
	char path[PATH_MAX_BYTES];

	db->has_whole_indexes = db->identity.clustered && !may_create &&
				!identity_refuses_older(o->dir, FEATURE_PARTITIONED_TABLES);
	struct kv_rocksdb_options ko = {
		.dir = file_join(path, o->dir, "state"),
		.access = may_create ? ROCKS_CREATE : ROCKS_WRITE,
		.cache_bytes = o->cache_bytes,
		.open_files = o->open_files,
		.threads = threads_for_cores(o->cores, CORES_PER_ROCKSDB_JOB, ROCKSDB_JOBS_MIN),
		.tolerates_damage = o->tolerates_damage,
		.ignores_filters = o->ignores_filters,
		.whole_indexes = db->has_whole_indexes,
	};

	return kv_rocksdb_open(&ko, &db->state_kv, why);
}

static int marks_of(struct db *db, const char *dir, struct buf *why)
{
	char path[PATH_MAX_BYTES];
	int rc = marks_open(file_join(path, dir, "marks"), db->identity.partitions, &db->marks);

	if (rc < 0)
		buf_printf(why, "%s: %s", path, err_name(rc));
	return rc;
}

/* What the start has to do with the file `node`. */
struct identity_plan {
	bool is_missing, is_damaged;
	bool is_new;       /* the cluster id is lost */
	unsigned protocol; /* of a damaged file */
};

/* Packs are found by the cluster id, so a server with an object store must not get a new one. */
static bool salvage_identity(struct db *db, const struct db_options *o, struct identity_plan *plan)
{
	return identity_salvage(o->dir, &db->identity, &plan->protocol, &plan->is_new) &&
	       !(plan->is_new && o->objects != NULL && object_stores_exist(o->objects));
}

/* Fills in *plan, and proposes an identity in db->identity if the file has to be written. The file
 * has no checksum, but the marks confirm the number of partitions, which decides where an account
 * is stored. */
static int identity_of(struct db *db, const struct db_options *o, struct identity_plan *plan,
		       struct buf *why)
{
	char path[PATH_MAX_BYTES];
	struct buf reason = { 0 }; /* `why` must stay unallocated after a success */
	unsigned stored = marks_stored_partitions(file_join(path, o->dir, "marks"));
	int rc = identity_open(o->dir, 0, &db->identity, &reason);
	bool may_write = rc < 0 && !o->must_exist;
	bool was_clustered = may_write && access(file_join(path, o->dir, "boots"), F_OK) == 0;

	if (may_write && !was_clustered) {
		db->identity.partitions = stored != 0 ? stored : o->partitions;
		plan->is_missing = plan->is_new = rc == ERR_NOT_FOUND;
		plan->is_damaged =
			rc == ERR_BAD_INPUT && stored != 0 && salvage_identity(db, o, plan);
	}
	if (plan->is_missing || plan->is_damaged)
		rc = OK;
	if (rc < 0)
		buf_put_span(why, buf_span(&reason));
	buf_free(&reason);
	if (was_clustered && rc == ERR_NOT_FOUND)
		buf_puts(why,
			 ", but the directory has the data of a cluster node; put the file back");
	else if (rc == ERR_BAD_INPUT)
		buf_puts(why,
			 "; use the release that wrote it, or put the file back from a backup");
	if (rc < 0 || stored == 0 || stored == db->identity.partitions)
		return rc;
	buf_printf(why,
		   "%s/node specifies %u partitions, but %s/marks was written for %u; correct the "
		   "file, or put the right one back",
		   o->dir, db->identity.partitions, o->dir, stored);
	return ERR_CORRUPT;
}

static int open_for_reading(struct db *db, const struct db_options *o, struct buf *why)
{
	int rc = inspect_open_marks(o->dir, db->identity.partitions, &db->marks, why);

	if (rc == OK)
		rc = inspect_open_log(o->dir, &db->log_kv, why);
	if (rc == OK)
		rc = bulk_of(o, &db->bulk, why);
	return rc < 0 ? rc : inspect_open_state(o->dir, o->cache_bytes, &db->state_kv, why);
}

static int write_identity(struct db *db, const struct db_options *o,
			  const struct identity_plan *plan, struct buf *why)
{
	int rc = plan->is_damaged ? identity_repair(o->dir, &db->identity, plan->protocol) : OK;

	if (rc < 0)
		buf_printf(why, "%s/node is damaged, and cannot be written: %s", o->dir,
			   err_name(rc));
	return rc < 0 ? rc : identity_open(o->dir, db->identity.partitions, &db->identity, why);
}

static int open_for_writing(struct db *db, const struct db_options *o,
			    const struct identity_plan *plan, struct buf *why)
{
	struct safeguard_result guard;

	db->room = room_new(o->dir);
	int rc = safeguard_directory(o, &db->identity, &guard, why);

	if (rc < 0)
		return rc;
	lock_sign(db->lock_fd);
	if (plan->is_new && !guard.may_create_state)
		log_warn("the file `node` is missing or illegible, so this server gets a new "
			 "identity",
			 LOG_STR("data", o->dir),
			 LOG_STR("hint", "backups and object stores need the old file"));
	else if (plan->is_damaged)
		log_warn("the file `node` is damaged, and is written again",
			 LOG_STR("data", o->dir));
	if (plan->is_missing || plan->is_damaged)
		rc = write_identity(db, o, plan, why);
	if (rc == OK)
		rc = marks_of(db, o->dir, why);
	if (rc == OK)
		rc = log_kv_open(o, &db->log_kv, why);
	if (rc == OK)
		rc = state_kv_open(db, o, guard.may_create_state, why);
	if (rc == OK)
		rc = bulk_of(o, &db->bulk, why);
	if (rc == OK && guard.must_keep_bulk) {
		db->bulk_hold = mem_alloc(sizeof(*db->bulk_hold));
		bulk_enter(db->bulk, db->bulk_hold);
	}
	return rc;
}

static int open_files(struct db *db, const struct db_options *o, struct buf *why)
{
	struct identity_plan plan = { 0 };
	int rc = lock_take(o, &db->lock_fd, why);

	if (rc == OK)
		rc = identity_of(db, o, &plan, why);
	if (rc == OK)
		rc = o->read_only ? open_for_reading(db, o, why)
				  : open_for_writing(db, o, &plan, why);
	if (rc == OK)
		db->state_kv = o->read_only ? kv_bulk_new_read_only(db->state_kv, db->bulk)
					    : kv_bulk_new(db->state_kv, db->bulk);
	if (rc == OK && identity_refuses_older(o->dir, FEATURE_FILE_GROUPS))
		bulk_inherit_groups(db->bulk);
	return rc;
}

/* S9: what an install or a transfer left behind. With a full disk the next start does it; a damaged
 * row on the way is a matter of who reads it. */
static int sweep(struct db *db)
{
	unsigned swept;

	if (db->bulk_hold != NULL || kv_is_damaged(db->state_kv))
		return OK;
	int rc = generations_sweep(db->state_kv, db->store, &swept);

	if (swept > 0)
		deletions_add_copy(db->deletions);
	return rc == ERR_NO_SPACE || rc == ERR_CORRUPT || kv_is_damaged(db->state_kv) ? OK : rc;
}

/* Nothing depends on it: if it can't be opened, searches read all mails. */
static void open_index(struct db *db, const struct db_options *o)
{
	char path[PATH_MAX_BYTES];

	if (o->index == DB_INDEX_LEFT)
		return;
	(void)file_join(path, o->dir, "words");
	if (o->index == DB_INDEX_REMOVED) {
		text_index_remove(path);
		return;
	}
	unsigned threads = threads_for_cores(o->cores, CORES_PER_INDEXER, 1);
	struct index_sizes sizes = o->index_sizes;

	if (sizes.compactions == 0)
		sizes.compactions = threads;
	if (text_index_open(path, &sizes, &db->index) < 0)
		return;
	struct indexer_options io = {
		.state = db->state_kv,
		.store = db->store,
		.index = db->index,
		.objects = o->objects,
		.room = db->room,
		.threads = threads,
	};
	if (indexer_open(&io, &db->indexer) < 0)
		text_index_close(&db->index);
}

/* What stands over the stores. */
static int open_parts(struct db *db, const struct db_options *o)
{
	int rc = log_open(db->log_kv, db->marks, db->bulk, db->identity.partitions, &db->log);

	if (rc == OK)
		log_use_room(db->log, db->room);
	db->young = young_new();
	db->gone = gone_rows_new();
	db->deletions = deletions_new(db->identity.partitions);
	if (rc == OK)
		rc = store_open(db->state_kv, db->young, db->identity.partitions, &db->store);
	if (o->read_only)
		return rc;
	/* With a guessed generation, the sweep would delete valid rows. Only other replicas can
	 * help then. */
	if (rc == OK && store_knows_generations(db->store))
		rc = sweep(db);
	else if (rc == OK && !(o->tolerates_damage && (db->identity.clustered || o->has_replicas)))
		rc = ERR_CORRUPT;
	if (rc == OK && db->objects != NULL)
		rc = cold_cache_open(db->objects, db->identity.cluster, true, &db->cold);
	if (rc == OK)
		store_set_cold_cache(db->store, db->cold);
	if (rc == OK)
		open_index(db, o);
	if (rc == OK)
		rc = flusher_open(
			&(struct flusher_options){
				.state = db->state_kv,
				.young = db->young,
				.gone = db->gone,
				.deletions = db->deletions,
				.log = db->log,
				.room = db->room,
				.flush_ms = o->flush_ms,
				.threads = threads_for_cores(o->cores, CORES_PER_FLUSHER, 1),
				.news = db->indexer == NULL ? NULL : indexer_note,
				.data = db->indexer },
			&db->flusher);
	return rc;
}

struct db *db_new(void)
{
	struct db *db = mem_zalloc(1, sizeof(*db));

	db->lock_fd = -1;
	return db;
}

int db_assemble(const struct db_identity *id, struct kv *log_kv, struct kv *state_kv,
		struct marks *marks, struct db **ret)
{
	struct db *db = db_new();

	db->identity = *id;
	db->log_kv = log_kv;
	db->state_kv = state_kv;
	db->marks = marks;
	db->stepped = true;
	int rc = open_parts(db, &(struct db_options){ 0 });
	if (rc == OK)
		*ret = db;
	else
		db_close(&db);
	return rc;
}

/* `again`: the disk was full, and there is more room now; or *o was changed for another attempt. */
static int try_open(struct db_options *o, struct db **ret, bool *again, struct buf *why)
{
	struct db *db = db_new();

	db->objects = o->objects;
	int rc = open_files(db, o, why);
	if (rc == OK) {
		rc = open_parts(db, o);
		if (rc < 0)
			buf_printf(why, "%s: cannot read the stored data: %s", o->dir,
				   err_name(rc));
		o->ignores_filters = rc == ERR_CORRUPT && o->tolerates_damage && !o->read_only &&
				     kv_must_reopen(db->state_kv) == ERR_CORRUPT;
	}
	if (rc == ERR_IO) /* or was it that? */
		room_look(db->room, 0);
	*again = o->ignores_filters ||
		 ((rc == ERR_NO_SPACE || (rc == ERR_IO && room_is_short(db->room))) &&
		  room_refused(db->room));
	if (rc == OK)
		*ret = db;
	else
		db_close(&db);
	return rc;
}

int db_open(const struct db_options *from, struct db **ret, struct buf *why)
{
	struct db_options o = *from;
	bool again;

	if (o.partitions == 0)
		o.partitions = PARTITIONS_DEFAULT;
	if (o.cache_bytes == 0)
		o.cache_bytes = STATE_CACHE_BYTES;
	assert(!o.read_only || (o.must_exist && o.index == DB_INDEX_LEFT));
	if (!o.must_exist && file_make_dir(o.dir) < 0)
		buf_printf(why, "%s: %s. ", o.dir, strerror(errno));
	int rc = try_open(&o, ret, &again, why);
	if (rc < 0 && again) {
		buf_reset(why);
		rc = try_open(&o, ret, &again, why);
	}
	return rc;
}

int db_start(struct db *db)
{
	if (db->stepped)
		return OK;
	int rc = log_start(db->log);
	if (rc == OK)
		rc = flusher_start(db->flusher);
	return rc < 0 || db->indexer == NULL ? rc : indexer_start(db->indexer);
}

void db_close(struct db **ret)
{
	struct db *db = *ret;

	if (db == NULL)
		return;
	indexer_stop(db->indexer);
	if (db->flusher != NULL)
		flusher_stop(db->flusher); /* what it cannot write, the log has */
	log_close(&db->log);
	flusher_close(&db->flusher);
	indexer_close(&db->indexer);
	text_index_close(&db->index);
	store_close(&db->store);
	cold_cache_close(&db->cold);
	young_free(&db->young);
	gone_rows_free(&db->gone);
	deletions_free(&db->deletions);
	kv_close(&db->state_kv);
	kv_close(&db->log_kv);
	if (db->bulk_hold != NULL)
		bulk_leave(db->bulk, db->bulk_hold);
	free(db->bulk_hold);
	bulk_close(&db->bulk);
	marks_close(&db->marks);
	room_free(&db->room);
	if (db->lock_fd >= 0)
		close(db->lock_fd);
	free(db);
	*ret = NULL;
}

bool db_is_short(const struct db *db)
{
	return room_is_short(db->room) || log_is_full(db->log);
}

bool db_left_threads(void)
{
	return rocks_unburied() > 0;
}

/* ---- how log and state join ---- */

/* The version that the log has at C, which is within it. */
static int version_at(struct db *db, const struct db_partition *part, uint64_t *ret)
{
	if (part->applied.seq.v == part->log.base.seq.v) {
		*ret = part->log.base.version;
		return OK;
	}
	return log_stored_version(db->log, part->p.partition, part->applied.seq, ret);
}

/* S9: the state was installed, or dropped, and the log does not begin there yet. */
static bool is_installing(const struct db_partition *part, const struct generation_pointer *g)
{
	if (!g->installed || part->applied.seq.v != g->pos.seq.v ||
	    part->applied.version != g->pos.version)
		return false;
	/* Only a drop is installed below the log's beginning. In any other case, the
	 * store is an old copy from the time of the installation. */
	if (part->applied.seq.v < part->log.base.seq.v)
		return g->pos.seq.v == 0 && part->log.generation <= g->generation;
	return !log_pos_reaches(part->log.last, part->applied);
}

static int seam_of(struct db *db, struct db_partition *part)
{
	uint64_t version = 0;

	part->seam = SEAM_BEHIND;
	if (part->applied.seq.v > part->log.last.seq.v)
		return OK;
	part->seam = SEAM_DAMAGED;
	if (part->applied.seq.v < part->log.base.seq.v)
		return OK;
	int rc = version_at(db, part, &version);
	if (rc == OK && version == part->applied.version)
		part->seam = SEAM_FINE;
	return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT ? OK : rc;
}

int db_partition(struct db *db, partition_id p, struct db_partition *ret)
{
	struct db_partition part = { .p = store_pgen(db->store, p) };
	struct store_snapshot *s = NULL;
	struct generation_pointer pointer;
	int rc = generation_pointer_read(db->state_kv, p, &pointer);

	if (rc == OK && pointer.generation != part.p.generation)
		rc = ERR_CORRUPT; /* the store had to guess it */
	log_bounds(db->log, p, &part.log);
	part.mark = marks_get(db->marks, p);
	if (rc == OK)
		rc = store_snapshot_open(db->store, &s);
	if (rc == OK)
		rc = store_applied(s, p, &part.applied);
	store_snapshot_close(&s);
	if (rc < 0)
		return rc;
	part.installing = is_installing(&part, &pointer);
	if (part.installing)
		part.seam = SEAM_BEHIND;
	else
		rc = seam_of(db, &part);
	if (part.installing && pointer.pos.seq.v == 0)
		part.mark = (struct log_pos){ 0 }; /* dropped: what it acknowledged is over */
	part.mark_damaged =
		marks_damaged(db->marks, p) || (!part.installing && !marks_has(db->marks, p) &&
						part.log.last.seq.v + part.applied.seq.v > 0);
	part.short_of_mark = !log_pos_reaches(part.log.last, part.mark) &&
			     !log_pos_reaches(part.applied, part.mark);
	if (rc == OK)
		*ret = part;
	return rc;
}
