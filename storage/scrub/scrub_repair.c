/* scrub_repair.c: repairs the known damage of one area. Each repair first checks whether the damage
 * still exists, because a compaction or a deletion may have removed the data meanwhile. */
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/log/log_repair.h"
#include "storage/scrub/rebuild.h"
#include "storage/scrub/scrub_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { POLL_MILLISECONDS = 20, TRUNCATION_POLL_MILLISECONDS = 250 };
enum { WAIT_MILLISECONDS = 10 * 1000 }; /* for another thread */
enum { PATIENCE_SECONDS = 3600 };       /* for a replica to return, or a file to be put back */

/* Removes the damaged files from the list that are intact now, or are no longer needed. */
static int forget_obsolete_damage(struct scrubber *s, enum scrub_area area)
{
	GArray *damage = scrub_damage_in(s, area);
	struct kv_file *files;
	size_t count = scrub_list_files(s, area, &files);
	int rc = OK;

	for (guint i = 0; rc != ERR_CLOSED && i < damage->len; i++) {
		const struct damage *d = &g_array_index(damage, struct damage, i);

		rc = d->file[0] == '\0' ? ERR_CORRUPT : OK;
		for (size_t k = 0; k < count; k++)
			if (strcmp(files[k].name, d->file) == 0)
				rc = scrub_verify_file(s, area, NULL, &files[k]);
		if (rc == OK)
			scrub_damage_remove(s, d);
	}
	free(files);
	g_array_unref(damage);
	return rc == ERR_CLOSED ? rc : OK;
}

static void forget_all_damage(struct scrubber *s, enum scrub_area area)
{
	GArray *damage = scrub_damage_in(s, area);

	for (guint i = 0; i < damage->len; i++)
		scrub_damage_remove(s, &g_array_index(damage, struct damage, i));
	g_array_unref(damage);
}

/* ---- bulk/ ---- */

static int repair_bulk(struct scrubber *s)
{
	GArray *damage = scrub_damage_in(s, SCRUB_BULK);
	int rc = scrub_repair_chunks(s, damage);

	g_array_unref(damage);
	return rc;
}

/* ---- log/ ---- */

/* Rewrites the bounds of each partition whose log is unreadable, and has its entries truncated once
 * they are on disk as rows. Returns ERR_CORRUPT while such a partition is left. */
static int discard_unreadable_rows(struct scrubber *s, bool *unreadable)
{
	struct db *db = s->o.db;
	int result = OK;

	for (unsigned i = 0; i < db->identity.partitions; i++) {
		partition_id p = { (uint16_t)i };
		int rc = unreadable[i] ? scrub_verify_log(s, p) : OK;

		unreadable[i] = rc < 0;
		if (rc == OK)
			continue;
		if (rc == ERR_CLOSED)
			return rc;
		if (result == OK)
			(void)flusher_flush_now(db->flusher, true);
		result = ERR_CORRUPT;
		s->o.truncate_log(s->o.data, p);
		log_repair_bounds(db->log, p);
		if ((rc = scrub_await_log(s)) < 0)
			return rc;
	}
	return result;
}

static int make_logs_readable(struct scrubber *s)
{
	unsigned partitions = s->o.db->identity.partitions;
	uint64_t end_ms = clock_boot_ms() + WAIT_MILLISECONDS;
	bool *unreadable = g_new(bool, partitions);
	int rc;

	memset(unreadable, true, partitions * sizeof(*unreadable));
	while ((rc = discard_unreadable_rows(s, unreadable)) == ERR_CORRUPT &&
	       clock_boot_ms() < end_ms && scrub_sleep(s, TRUNCATION_POLL_MILLISECONDS))
		continue;
	g_free(unreadable);
	return rc == ERR_CORRUPT ? ERR_TIMED_OUT : rc;
}

/* Sets *ret to the number of the newest damaged segment, or to 0. */
static int find_damaged_segment(struct scrubber *s, uint32_t *ret)
{
	struct kv_file *files;
	size_t i = scrub_list_files(s, SCRUB_LOG, &files);
	int rc = OK;

	while (rc == OK && i > 0)
		rc = scrub_verify_file(s, SCRUB_LOG, NULL, &files[--i]);
	*ret = rc == ERR_CORRUPT ? (uint32_t)files[i].number : 0;
	free(files);
	return rc == ERR_CORRUPT ? OK : rc;
}

static int repair_log(struct scrubber *s)
{
	uint32_t last = 0;
	int rc = make_logs_readable(s);

	if (rc == OK)
		rc = find_damaged_segment(s, &last);
	if (rc < 0)
		return rc;
	do {
		log_repair_segments(s->o.db->log, last);
		rc = scrub_await_log(s);
	} while (rc == 1 && scrub_sleep(s, POLL_MILLISECONDS));
	if (rc == OK) {
		s->o.db->log_kv->unreadable = false;
		forget_all_damage(s, SCRUB_LOG);
	}
	return rc == 1 ? ERR_CLOSED : rc == ERR_CORRUPT ? ERR_TIMED_OUT : rc;
}

/* ---- words/ ---- */

static int repair_words(struct scrubber *s)
{
	struct indexer *indexer = s->o.db->indexer;
	int rc = forget_obsolete_damage(s, SCRUB_WORDS);

	if (rc < 0 || scrub_damage_count(s, SCRUB_WORDS) == 0)
		return rc;
	if (indexer != NULL)
		indexer_rebuild(indexer);
	for (unsigned ms = 0; indexer != NULL && indexer_rebuild_is_pending(indexer);
	     ms += POLL_MILLISECONDS)
		if (ms >= WAIT_MILLISECONDS || !scrub_sleep(s, POLL_MILLISECONDS))
			return ERR_TIMED_OUT;
	forget_all_damage(s, SCRUB_WORDS);
	return OK;
}

/* ---- state/ ---- */

/* Each node announces its rebuild before it asks the others. So of two nodes that reach each other,
 * at least one sees the other's announcement, and waits. */
static bool is_our_turn(const struct repair_peers *peers)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;
	uint32_t nodes[REPAIR_NODES_MAX];
	unsigned count = peers == NULL ? 0 : peers->nodes(peers->data, nodes);

	request.kind = TM__REPAIR_REQUEST__KIND__TURN;
	for (unsigned i = 0; i < count; i++)
		if (!repair_ask(peers, nodes[i], &request))
			return false;
	return true;
}

/* Returns the space that a rebuild may still take. A small disk counts as nearly full too early for
 * that, so it only has to keep half as much free as its reserve takes. */
static uint64_t space_for_copy(const struct scrubber *s)
{
	uint64_t free_bytes = bulk_free_bytes(s->o.db->bulk);
	struct room_figures f;

	room_figures(s->o.db->room, &f);
	uint64_t spared =
		MIN(f.total_bytes / ROOM_RESERVE_PART / 2, UINT64_C(2) * ROOM_RESERVE_MAX_BYTES);

	return room_is_short(s->o.db->room) ? 0 : free_bytes - MIN(free_bytes, spared);
}

static bool has_space_for_copy(struct scrubber *s)
{
	struct kv_file *files;
	size_t count = scrub_list_files(s, SCRUB_STATE, &files);
	uint64_t bytes = 0;

	for (size_t i = 0; i < count; i++)
		bytes += files[i].bytes;
	free(files);
	return bytes < space_for_copy(s);
}

struct rebuild_run {
	struct scrubber *scrubber;
	struct rebuild_losses losses;
	struct blob_salvage *blobs;
};

/* A rebuild gives up before it fills the disk. */
static bool rebuild_step(void *data, size_t bytes)
{
	struct scrubber *s = ((struct rebuild_run *)data)->scrubber;

	return scrub_pacer(s).step(s, bytes) && space_for_copy(s) > 0;
}

static bool rebuild_sleep(void *data, unsigned milliseconds)
{
	return scrub_sleep(((struct rebuild_run *)data)->scrubber, milliseconds);
}

/* The chunks that a damaged table refers to may be intact in a blob file or in bulk/. Otherwise a
 * rebuild gives up only those whose own bytes are damaged or missing. */
static bool may_hide_intact_chunks(const struct rebuild_run *run)
{
	struct kv_file *files;
	size_t count = scrub_list_files(run->scrubber, SCRUB_STATE, &files);
	bool may_hide = !blob_salvage_is_complete(run->blobs);

	for (size_t i = 0; !may_hide && i < count; i++)
		may_hide = files[i].kind == KV_FILE_TABLE &&
			   scrub_verify_file(run->scrubber, SCRUB_STATE, NULL, &files[i]) != OK;
	free(files);
	return may_hide;
}

static int verify_rebuilt(void *data, struct kv *rebuilt)
{
	const struct rebuild_run *run = data;
	struct kv_file *files;
	size_t count = kv_files(rebuilt, &files);
	int rc = OK;

	for (size_t i = 0; rc == OK && i < count; i++)
		rc = scrub_verify_file(run->scrubber, SCRUB_STATE, rebuilt, &files[i]);
	free(files);
	if (rc == OK && run->losses.chunks > 0 && may_hide_intact_chunks(run))
		kv_bulk_protect_replaced(rebuilt);
	return rc == ERR_CORRUPT ? ERR_IO : rc;
}

static int run_rebuild(struct rebuild_run *run, uint64_t *fetched_rows)
{
	struct scrubber *s = run->scrubber;
	struct kv_pacer pacer = { rebuild_step, run };
	char dir[PATH_MAX];
	struct kv_file *files;
	size_t count = scrub_list_files(s, SCRUB_STATE, &files);
	int rc = blob_salvage_open(file_join(dir, s->dir, "state"), files, count, pacer,
				   &run->blobs);

	free(files);
	if (rc == OK)
		rc = rebuild_state(&(struct rebuild_options){ .fetched_rows = fetched_rows,
							      .losses = &run->losses,
							      .blobs = run->blobs,
							      .db = s->o.db,
							      .peers = s->o.peers,
							      .standby = s->standby,
							      .pacer = pacer,
							      .sleep = rebuild_sleep,
							      .verify = verify_rebuilt });
	blob_salvage_close(&run->blobs);
	return rc;
}

/* The bodies of such a table are intact in the blob files, and come back with the table. */
static bool lacks_table_file(struct scrubber *s)
{
	struct kv_file *files;
	size_t count = scrub_list_files(s, SCRUB_STATE, &files);
	char path[PATH_MAX];
	bool lacks = false;
	struct stat st;

	for (size_t i = 0; !lacks && i < count; i++) {
		(void)snprintf(path, sizeof(path), "%s/state/%s", s->dir, files[i].name);
		lacks = files[i].kind == KV_FILE_TABLE &&
			(stat(path, &st) < 0 || (uint64_t)st.st_size < files[i].bytes);
	}
	free(files);
	return lacks;
}

uint64_t scrub_patience_ms(struct scrubber *s)
{
	int64_t patience =
		(int64_t)TEST_BOUND("TIDEMARK_REBUILD_PATIENCE_SECONDS", PATIENCE_SECONDS);
	int64_t now = clock_real_seconds(), since = now;
	GArray *damage = scrub_damage_in(s, SCRUB_STATE);

	for (guint i = 0; i < damage->len; i++)
		since = MIN(since, g_array_index(damage, struct damage, i).since);
	g_array_unref(damage);
	if (kv_bulk_delays_erasure(s->o.db->state_kv) && !lacks_table_file(s))
		return 0;
	return (uint64_t)MAX(since + patience - now, 0) * 1000;
}

/* The chunks that the rebuild has given up take the place of the damage in state/ (SC4). */
static void record_rebuild(struct scrubber *s, const struct rebuild_losses *losses)
{
	if (losses->chunks == 0) {
		forget_all_damage(s, SCRUB_STATE);
		return;
	}
	GArray *damage = scrub_damage_in(s, SCRUB_STATE);

	log_error("the rebuilt message store lacks parts of messages; the old store is kept aside",
		  LOG_U64("chunks", losses->chunks));
	scrub_report_missing_chunks(s);
	for (guint i = 0; i < damage->len; i++)
		scrub_damage_forget(s, &g_array_index(damage, struct damage, i));
	g_array_unref(damage);
}

static int rebuild_in_turn(struct scrubber *s)
{
	uint64_t fetched_rows = 0;
	struct rebuild_run run = { .scrubber = s, .losses.is_overdue = scrub_patience_ms(s) == 0 };

	if (!is_our_turn(s->o.peers))
		return ERR_BUSY;
	for (unsigned ms = 0; atomic_load(&s->row_replacers) > 0; ms += POLL_MILLISECONDS) /* SC3 */
		if (ms >= WAIT_MILLISECONDS || !scrub_sleep(s, POLL_MILLISECONDS))
			return ERR_TIMED_OUT;
	log_info("rebuilding the message store");
	int rc = run_rebuild(&run, &fetched_rows);

	s->awaits_intact_copy = rc == ERR_MISSING && run.losses.is_postponed;
	if (rc == ERR_CLOSED && !atomic_load(&s->stopping))
		rc = ERR_NO_SPACE;
	if (rc < 0) {
		log_warn("message store not rebuilt", LOG_ERR(rc));
		return rc;
	}
	log_info("message store rebuilt", LOG_U64("fetched_rows", fetched_rows));
	record_rebuild(s, &run.losses);
	if (s->cursor.area == SCRUB_STATE) { /* the new files have just been verified */
		g_clear_pointer(&s->files, free);
		pthread_mutex_lock(&s->lock);
		s->cursor.file = UINT32_MAX;
		pthread_mutex_unlock(&s->lock);
	}
	return OK;
}

static int repair_state(struct scrubber *s, bool is_first_attempt)
{
	const struct repair_peers *peers = s->o.peers;
	int rc = is_first_attempt || peers == NULL ? forget_obsolete_damage(s, SCRUB_STATE) : OK;

	if (rc < 0 || scrub_damage_count(s, SCRUB_STATE) == 0)
		return rc;
	if (peers != NULL && !peers->is_enabled(peers->data))
		return ERR_UNSUPPORTED;
	if (!has_space_for_copy(s))
		return ERR_NO_SPACE;
	atomic_store(&s->rebuilding, true);
	rc = rebuild_in_turn(s);
	atomic_store(&s->rebuilding, false);
	return rc;
}

/* ---- any area ---- */

static const char *obstacle_text(const struct scrubber *s, enum scrub_area area, int rc)
{
	bool is_standalone = s->o.peers == NULL;

	if (rc == ERR_BUSY)
		return area == SCRUB_BULK ? "a snapshot is being installed"
					  : "another node is rebuilding its message store";
	if (rc == ERR_EXISTS)
		return "the data directory or its file `lock` was replaced";
	if (rc == ERR_TIMED_OUT)
		return "the data is still in use";
	if (rc == ERR_NO_SPACE)
		return "the disk has too little free space";
	if (rc == ERR_IO || rc == ERR_NO_MEMORY)
		return "the disk or the system has failed";
	if (is_standalone && scrub_has_standby(s))
		return area == SCRUB_BULK || s->awaits_intact_copy
			       ? "the standby is unreachable or has no intact copy"
			       : "the standby can supply only message bodies";
	if (is_standalone)
		return "a standalone node has no other replica";
	return rc == ERR_UNSUPPORTED ? "the upgrade of the cluster is not finalized"
				     : "no reachable replica has an intact copy";
}

int scrub_repair(struct scrubber *s, enum scrub_area area, const char **ret_obstacle)
{
	int rc = area == SCRUB_STATE   ? repair_state(s, s->attempts[area].obstacle == NULL)
		 : area == SCRUB_BULK  ? repair_bulk(s)
		 : area == SCRUB_LOG   ? repair_log(s)
		 : area == SCRUB_WORDS ? repair_words(s)
				       : scrub_repair_own_files(s);

	*ret_obstacle = rc == OK ? NULL : obstacle_text(s, area, rc);
	return rc;
}
