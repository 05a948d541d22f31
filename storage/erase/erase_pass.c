#include "storage/erase/erase_pass.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/kv/rocks.h"
#include "storage/log/log_hold.h"

#include <glib.h>
#include <stdatomic.h>

enum part {
	PART_TARGETS,
	PART_STATE,
	PART_INDEX,
	PART_LOG,
	PART_BULK,
	PART_COPIES,
	PART_ASIDE,
	PARTS
};
enum { POLL_MICROSECONDS = 5000 };

/* How far a partition's log has to be truncated. */
struct log_target {
	_Atomic uint64_t seq; /* any thread reads it */
	uint32_t generation;  /* of the rows that include these entries */
};

struct erase_pass {
	struct log_write write; /* first */
	struct erase_pass_options o;
	struct log_target *targets;
	_Atomic bool is_truncating; /* the partitions are to follow the targets */

	/* Of the current pass. */
	bool is_done[PARTS];
	bool is_urgent;
	struct kv_erasure log;
	struct bulk_erasure bulk;
	bool has_copy_count;
	uint64_t copy_count;
	uint64_t written_bytes; /* by the current step */

	/* Shared with the threads that take a step for the pass. */
	struct index_erasure index_step;
	bool is_truncated;
	_Atomic bool is_written;
};

static int await_flag(const struct erase_pass *p, const _Atomic bool *flag)
{
	while (!atomic_load(flag)) {
		if (atomic_load(p->o.cancel))
			return ERR_CLOSED;
		g_usleep(POLL_MICROSECONDS);
	}
	return OK;
}

/* ---- log/ ---- */

/* Sets the targets to the entries that are in state/, and makes those durable. */
static int advance_targets(struct erase_pass *p)
{
	struct db *db = p->o.db;
	struct store_snapshot *s = NULL;
	int rc = flusher_flush_now(db->flusher, false);

	if (rc == OK)
		rc = store_snapshot_open(db->store, &s);
	for (unsigned i = 0; rc == OK && i < db->identity.partitions; i++) {
		partition_id id = { (uint16_t)i };
		struct log_pos applied = { 0 };

		p->targets[i].generation = store_pgen(db->store, id).generation;
		rc = store_applied(s, id, &applied);
		atomic_store(&p->targets[i].seq, applied.seq.v);
	}
	store_snapshot_close(&s);
	return rc == OK ? flusher_flush_now(db->flusher, true) : rc;
}

/* Runs on the log writer's thread, which may read the bounds. */
static void on_log_written(struct log_write *w, void *receiver)
{
	struct erase_pass *p = (struct erase_pass *)w;
	const struct db *db = p->o.db;

	(void)receiver;
	p->is_truncated = w->result == OK;
	for (unsigned i = 0; p->is_truncated && i < db->identity.partitions; i++) {
		partition_id id = { (uint16_t)i };
		struct log_bounds b;

		log_bounds(db->log, id, &b);
		p->is_truncated = b.base.seq.v >= atomic_load(&p->targets[i].seq) ||
				  b.base.seq.v == b.last.seq.v ||
				  store_pgen(db->store, id).generation != p->targets[i].generation;
	}
	atomic_store(&p->is_written, true);
}

/* Without `erasure`, it resumes the truncations that were delayed for a backup. */
static int call_log_writer(struct erase_pass *p, struct kv_erasure *erasure)
{
	p->write = (struct log_write){ .done = on_log_written,
				       .resume_truncations = erasure == NULL,
				       .erasure = erasure };
	atomic_store(&p->is_written, false);
	log_submit(p->o.db->log, &p->write);
	int rc = await_flag(p, &p->is_written);

	return rc == OK ? p->write.result : rc;
}

/* The flusher or the partitions request the truncations. The log that is retained for a backup
 * moves on with the next backup or expires, so a pass that has time waits for that. */
static int await_truncations(struct erase_pass *p)
{
	atomic_store(&p->is_truncating, true);
	if (p->is_urgent)
		log_hold_release(log_hold_of(p->o.db->log));
	int rc = call_log_writer(p, NULL);

	return rc == OK && !p->is_truncated ? ERR_BUSY : rc;
}

static int erase_log(struct erase_pass *p)
{
	int rc = p->log.stage == 0 ? await_truncations(p) : OK;

	if (rc == OK)
		rc = call_log_writer(p, &p->log);
	if (rc != OK)
		return rc;
	p->written_bytes = p->log.written_bytes;
	return p->write.erasure_result;
}

/* ---- the other parts ---- */

/* The newest file of bulk/ is ended first, so that the targets include the entries that use it. */
static int choose_targets(struct erase_pass *p)
{
	p->bulk.last_file = bulk_highest(p->o.db->bulk);
	bulk_end_file(p->o.db->bulk, p->bulk.last_file);
	return advance_targets(p);
}

static int erase_state(struct erase_pass *p)
{
	struct db *db = p->o.db;
	int rc = kv_erase(db->state_kv, &p->o.state->state);

	p->written_bytes = p->o.state->state.written_bytes;
	if (rc != 0)
		return rc;
	rc = flusher_hold(db->flusher);
	if (rc == OK)
		rc = kv_new_manifest(db->state_kv);
	flusher_go_on(db->flusher);
	return rc;
}

static int erase_index(struct erase_pass *p)
{
	struct index_erasure *step = &p->index_step;

	if (p->o.db->indexer == NULL) { /* it is disabled, or could not be opened */
		char *path = g_build_filename(p->o.dir, "words", NULL);

		text_index_remove(path);
		g_free(path);
		return 0;
	}
	step->progress = &p->o.state->index;
	step->progress->written_bytes = 0;
	step->includes_messages = p->o.state->tracks_messages != 0;
	step->may_clear = p->is_urgent;
	indexer_erase(p->o.db->indexer, step);
	if (await_flag(p, &step->is_done) != OK) {
		indexer_stop(p->o.db->indexer); /* so that the progress can be saved */
		return ERR_CLOSED;
	}
	p->written_bytes = step->progress->written_bytes;
	return step->result;
}

static int erase_bulk(struct erase_pass *p)
{
	struct db *db = p->o.db;

	if (!p->bulk.is_begun)
		erase_facts_list_spared(erase_aside_facts(p->o.aside), &p->bulk.spared);
	p->bulk.is_routine = !p->is_urgent;
	int rc = bulk_sweep_erase(db->state_kv, &p->bulk);

	p->written_bytes = p->bulk.written_bytes;
	if (rc != ERR_WOULD_WAIT)
		return rc;
	/* Entries that were in flight when the targets were chosen still refer to a file. */
	bulk_end_file(db->bulk, p->bulk.last_file);
	rc = await_truncations(p);
	if (rc == OK)
		rc = advance_targets(p);
	return rc == OK ? ERR_BUSY : rc;
}

/* A rebuild of state/ may have brought deleted rows back into files since that part ended. A
 * backup's copy and a replaced RocksDB instance have hard links to the old files. */
static int await_copies(struct erase_pass *p)
{
	int rc = kv_erase(p->o.db->state_kv, &p->o.state->state);

	if (rc > 0)
		p->is_done[PART_STATE] = p->has_copy_count = false;
	if (rc != 0)
		return rc;
	if (!p->has_copy_count)
		p->copy_count = data_copy_count(p->o.copy);
	p->has_copy_count = true;
	return rocks_undeleted() == 0 && data_copy_are_removed(p->o.copy, p->copy_count) ? 0
											 : ERR_BUSY;
}

static int erase_items_aside(struct erase_pass *p)
{
	int rc = erase_aside_step(p->o.aside);

	if (rc == OK)
		erase_facts_note_swept(erase_aside_facts(p->o.aside), &p->bulk);
	return rc;
}

/* ---- the pass ---- */

/* A step returns 1 if more steps follow, 0 at the end of the part, or the reason for waiting. */
static const struct part_def {
	int (*step)(struct erase_pass *p);
	unsigned needs; /* bits of the parts that must be done before */
	const char *working, *waiting;
} parts[PARTS] = {
	[PART_TARGETS] = { choose_targets, 0, "starting", "waiting for the disk" },
	[PART_STATE] = { erase_state, 1U << PART_TARGETS, "rewriting state/",
			 "waiting for a long read or a snapshot transfer to end" },
	[PART_INDEX] = { erase_index, 1U << PART_TARGETS, "rewriting words/",
			 "waiting for a search to end" },
	[PART_LOG] = { erase_log, 1U << PART_TARGETS, "rewriting log/",
		       "waiting for the log to be truncated" },
	[PART_BULK] = { erase_bulk, 1U << PART_LOG, "rewriting bulk/",
			"waiting for the readers of bulk/" },
	[PART_COPIES] = { await_copies, (1U << PART_COPIES) - 1, "finishing",
			  "waiting for a backup or a long read to end" },
	[PART_ASIDE] = { erase_items_aside, (1U << PART_ASIDE) - 1, "finishing",
			 "waiting for the disk" },
};

static bool may_run(const struct erase_pass *p, unsigned part)
{
	for (unsigned i = 0; i < PARTS; i++)
		if ((parts[part].needs >> i & 1) != 0 && !p->is_done[i])
			return false;
	return !p->is_done[part];
}

static const char *waiting_text(const struct part_def *part, int rc)
{
	if (rc == ERR_NO_SPACE)
		return "waiting for free disk space";
	return rc == ERR_CORRUPT || rc == ERR_IO ? "waiting for damaged data to be repaired"
						 : part->waiting;
}

static void reset_progress(struct erase_pass *p, struct kv_erasure *e)
{
	buf_free(&e->next);
	*e = (struct kv_erasure){ .cancel = p->o.cancel };
}

static void end_pass(struct erase_pass *p)
{
	reset_progress(p, &p->o.state->state);
	reset_progress(p, &p->o.state->index);
	reset_progress(p, &p->log);
	memset(&p->bulk, 0, sizeof(p->bulk));
	p->has_copy_count = false;
	for (unsigned i = 0; i < PARTS; i++)
		p->is_done[i] = false;
	atomic_store(&p->is_truncating, false);
}

/* As in flusher_room.c, the reserve is for copies that free space on a full disk. */
static bool use_reserve(struct room *room)
{
	struct room_figures f;

	room_figures(room, &f);
	return room_is_short(room) && f.reserve_bytes > 0 && room_refused(room);
}

struct erase_step erase_pass_step(struct erase_pass *p, bool is_urgent)
{
	struct erase_step first_wait = { .outcome = PASS_WAITS };
	uint64_t bytes = 0;

	p->is_urgent = is_urgent;
	for (unsigned i = 0; i < PARTS; i++) {
		if (!may_run(p, i))
			continue;
		p->written_bytes = 0;
		int rc = parts[i].step(p);

		if (rc == ERR_NO_SPACE && is_urgent && use_reserve(p->o.db->room))
			rc = parts[i].step(p);
		p->is_done[i] = rc == 0;
		bytes += p->written_bytes;
		if (p->is_done[PART_BULK] && p->is_done[PARTS - 1]) {
			end_pass(p);
			return (struct erase_step){ .outcome = PASS_ENDED,
						    .activity = parts[i].working };
		}
		if (rc >= 0)
			return (struct erase_step){ .outcome = PASS_ADVANCED,
						    .activity = parts[i].working,
						    .written_bytes = bytes };
		if (first_wait.activity == NULL) {
			first_wait.activity = waiting_text(&parts[i], rc);
			first_wait.error = rc;
			first_wait.awaits_log = i == PART_LOG && rc == ERR_BUSY;
		}
		first_wait.written_bytes = bytes;
		if (atomic_load(p->o.cancel))
			break;
	}
	return first_wait;
}

void erase_pass_limit_to_bulk(struct erase_pass *p)
{
	for (unsigned i = 0; i < PARTS; i++)
		p->is_done[i] = i != PART_TARGETS && i != PART_BULK;
}

log_seq erase_pass_log_limit(const struct erase_pass *p, partition_id id)
{
	return (log_seq){ atomic_load(&p->is_truncating) ? atomic_load(&p->targets[id.v].seq) : 0 };
}

struct erase_pass *erase_pass_new(const struct erase_pass_options *o)
{
	struct erase_pass *p = mem_zalloc(1, sizeof(*p));

	p->o = *o;
	p->targets = mem_zalloc(o->state->partition_count, sizeof(*p->targets));
	o->state->state.cancel = o->cancel;
	o->state->index.cancel = o->cancel;
	return p;
}

void erase_pass_free(struct erase_pass *p)
{
	free(p->targets);
	free(p);
}
