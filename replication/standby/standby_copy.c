#include "replication/standby/standby_copy.h"

#include "replication/standby/standby_files.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/scrub/scrubber.h"
#include "storage/state/deletions.h"
#include "storage/state/generation.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

/* ---- the state ---- */

int standby_copy_save(struct standby_copy *c, const Tm__StandbyState *next)
{
	int rc = standby_state_save(c->dir, next);
	struct arena temporary;

	if (rc < 0)
		return rc;
	arena_init(&temporary);
	next = arena_copy_message(&temporary, &next->base);
	arena_reset(&c->arena);
	c->state = arena_copy_message(&c->arena, &next->base);
	arena_free(&temporary);
	return OK;
}

static int forget_point(struct standby_copy *c)
{
	Tm__StandbyState next = *c->state;

	next.point = NULL;
	next.installation = NULL;
	return c->state->point == NULL ? OK : standby_copy_save(c, &next);
}

/* ---- the log ---- */

static void on_written(struct log_write *w, void *receiver)
{
	struct copied_partition *p = (struct copied_partition *)w;

	(void)receiver;
	(void)sem_post(&p->copy->written);
}

static void submit(struct copied_partition *p, struct log_write write)
{
	p->write = write;
	p->write.partition = p->flush.p.partition;
	p->write.done = on_written;
	p->copy->writes++;
	log_submit(p->copy->db->log, &p->write);
}

int standby_copy_sync(struct standby_copy *c)
{
	while (c->writes > 0)
		c->writes -= sem_wait(&c->written) == 0;
	for (unsigned i = 0; i < c->count; i++)
		entries_free(&c->partitions[i].writing);
	return log_failed(c->db->log);
}

static bool can_follow(struct log_pos last, const Tm__StandbyAnswer *answer)
{
	for (size_t i = 0; i < answer->n_entries; i++) {
		const Tm__StandbyEntry *e = answer->entries[i];

		if (e->version < last.version || e->bytes.len > LOG_ENTRY_MAX_BYTES)
			return false;
		last.version = e->version;
	}
	return answer->n_entries > 0;
}

int standby_copy_take_entries(struct standby_copy *c, const Tm__StandbyAnswer *answer)
{
	struct copied_partition *p = &c->partitions[answer->partition];
	struct log_pos *last = &c->held[answer->partition];

	assert(p->writing.count == 0 && p->needs_snapshot == (p->staging != NULL));
	if (!can_follow(*last, answer))
		return ERR_CORRUPT;
	for (size_t i = 0; i < answer->n_entries; i++) {
		const Tm__StandbyEntry *from = answer->entries[i];

		*last = (struct log_pos){ { last->seq.v + 1 }, from->version };
		struct log_entry *e = log_entry_new(p->flush.p.partition, last->seq, last->version,
						    span_of(from->bytes.data, from->bytes.len));

		entries_put(&p->writing, e);
		log_entry_unref(&e);
	}
	c->sums[answer->partition] = standby_entry_sum(p->writing.at[p->writing.count - 1]);
	if (p->staging != NULL)
		return staging_take_entries(p->staging, &p->writing);
	submit(p, (struct log_write){
			  .adopt_version = last->version > p->adopted ? last->version : 0,
			  .entries = p->writing.at,
			  .count = p->writing.count,
		  });
	p->adopted = MAX(p->adopted, last->version);
	return OK;
}

static int pass_to_flusher(void *data, struct log_entry **e)
{
	struct copied_partition *p = data;
	struct flusher *flusher = p->copy->db->flusher;

	assert((*e)->seq.v <= p->copy->held[(*e)->partition.v].seq.v); /* SBC1 */
	flusher_add(flusher, &p->flush, e, 1);
	p->applied = (*e)->seq;
	return flusher_pending_bytes(flusher) > PENDING_MAX_BYTES; /* S13 */
}

static int give_up_partition(struct standby_copy *c, unsigned partition, int rc)
{
	log_error("the standby's copy of a partition is damaged; it needs a new snapshot",
		  LOG_U64("partition", partition), LOG_ERR(rc));
	c->partitions[partition].rows = ROWS_DAMAGED;
	standby_copy_need_snapshot(c, partition);
	return forget_point(c);
}

static int apply_logs(struct standby_copy *c)
{
	int rc = OK;

	assert(c->state->point == NULL || standby_has_reached(c->state->point, c->held)); /* SB4 */
	for (unsigned i = 0; i < c->count; i++) {
		struct copied_partition *p = &c->partitions[i];

		while (rc == OK && !p->needs_snapshot && p->applied.v < c->held[i].seq.v) {
			log_seq next = { p->applied.v + 1 };

			rc = log_read(c->db->log, p->flush.p.partition, next, pass_to_flusher, p);
			if (rc < 0 || p->applied.v < next.v)
				rc = give_up_partition(c, i, rc);
			else if (flusher_pending_bytes(c->db->flusher) > PENDING_MAX_BYTES)
				rc = flusher_flush_now(c->db->flusher, false);
		}
	}
	return rc;
}

/* ---- snapshots ---- */

static void end_staging(struct copied_partition *p)
{
	if (p->staging != NULL)
		scrubber_leave_rows(p->copy->scrubber);
	staging_free(&p->staging);
}

/* What a failure leaves is deleted at the next start. */
static void delete_generation(struct standby_copy *c, struct pgen rows, log_seq seq)
{
	(void)generation_delete(c->db->state_kv, rows);
	deletions_add_copy_at(c->db->deletions, rows.partition, seq);
}

void standby_copy_need_snapshot(struct standby_copy *c, unsigned partition)
{
	struct copied_partition *p = &c->partitions[partition];

	if (p->staging != NULL && p->staging->offset > 0)
		delete_generation(c, p->staging->sink.to, p->staging->first_seq);
	end_staging(p);
	p->needs_snapshot = true;
	c->held[partition] = (struct log_pos){ 0 };
	c->sums[partition] = 0;
}

int standby_copy_stage(struct standby_copy *c, unsigned partition)
{
	struct copied_partition *p = &c->partitions[partition];

	assert(p->needs_snapshot && p->staging == NULL);
	if (p->rows != ROWS_INTACT && kv_is_damaged(c->db->state_kv))
		return ERR_BUSY; /* a damaged block also hides new rows in its range */
	submit(p, (struct log_write){ .draw = true, .generation = p->flush.p.generation });
	int rc = standby_copy_sync(c);

	if (rc < 0)
		return rc;
	if (!scrubber_enter_rows(c->scrubber))
		return ERR_BUSY;
	p->staging = staging_new(c->db, (struct pgen){ p->write.partition, p->write.generation });
	return OK;
}

int standby_copy_take_rows(struct standby_copy *c, const Tm__StandbyAnswer *answer)
{
	struct staging *s = c->partitions[answer->partition].staging;

	if (s->offset == 0) {
		s->first_seq.v = answer->seq;
		c->held[answer->partition] = (struct log_pos){ s->first_seq, answer->version };
	}
	return staging_take_rows(s, answer);
}

/* SBC2. `sample` is one of the new generations. After a failed installation, it is unknown which
 * point the rows on the disk belong to. */
static int record_installation(struct standby_copy *c, Tm__StandbyState *result, struct pgen sample)
{
	Tm__StandbyInstallation installation = TM__STANDBY_INSTALLATION__INIT;
	Tm__StandbyState next = *c->state;

	if (next.point == NULL || next.installation != NULL)
		return forget_point(c);
	assert(standby_has_reached(result->point, c->held)); /* SB4 */
	installation.result = result;
	installation.partition = sample.partition.v;
	installation.generation = sample.generation;
	next.installation = &installation;
	return standby_copy_save(c, &next);
}

/* Takes steps 6 and 7 of generation.h. */
static int use_generation(struct standby_copy *c, struct pgen new, log_seq applied)
{
	struct copied_partition *p = &c->partitions[new.partition.v];
	struct pgen old = p->flush.p;
	log_seq old_seq = generation_least_seq(c->db->state_kv, old);

	/* The eraser must know of both copies before it sees the switch. */
	deletions_add_copy_at(c->db->deletions, new.partition, old_seq);
	deletions_add_copy_at(c->db->deletions, new.partition, p->staging->first_seq);
	deletions_announce(c->db->deletions, new.partition, p->staging->deleted_groups);
	store_set_pgen(c->db->store, new);
	/* Again, because a round that has begun meanwhile may have collected only the old rows. */
	deletions_announce(c->db->deletions, new.partition, p->staging->deleted_groups);
	p->flush = (struct flush_partition){ .p = new };
	p->applied = applied;
	p->rows = ROWS_INTACT;
	p->needs_snapshot = false;
	delete_generation(c, old, old_seq);
	log_info("snapshot installed", LOG_PARTITION(new.partition), LOG_U64("seq", applied.v));
	return flusher_register(c->db->flusher, &p->flush);
}

/* Takes steps 4 to 7. After an error, the pointers may name either generation, so both stay. */
static int switch_generations(struct standby_copy *c, const struct pgen *to,
			      const struct log_pos *at, size_t count)
{
	assert(c->state->point == NULL || c->state->installation != NULL); /* SBC2 */
	for (size_t i = 0; i < count; i++) {
		struct flush_partition *flush = &c->partitions[to[i].partition.v].flush;

		assert(staging_is_ready(c->partitions[to[i].partition.v].staging)); /* SB4 */
		if (flush->state != NULL)
			flusher_unregister(c->db->flusher, flush);
	}
	int rc = generations_install(c->db->state_kv, to, at, count);

	for (size_t i = 0; rc == OK && i < count; i++)
		submit(&c->partitions[to[i].partition.v],
		       (struct log_write){ .begin = true, .base = at[i] });
	if (rc == OK)
		rc = standby_copy_sync(c);
	for (size_t i = 0; i < count; i++) {
		if (rc == OK)
			rc = use_generation(c, to[i], at[i].seq);
		end_staging(&c->partitions[to[i].partition.v]);
		if (rc < 0)
			standby_copy_need_snapshot(c, to[i].partition.v);
	}
	return rc;
}

static int install_ready(struct standby_copy *c, Tm__StandbyState *result)
{
	struct pgen *to = mem_zalloc(c->count, sizeof(*to));
	struct log_pos *at = mem_zalloc(c->count, sizeof(*at));
	size_t count = 0;
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < c->count; i++) {
		const struct staging *s = c->partitions[i].staging;

		if (s == NULL || !staging_is_ready(s))
			continue;
		to[count] = s->sink.to;
		at[count++] = c->held[i];
		rc = row_sink_persist(&s->sink);
		if (rc < 0)
			standby_copy_need_snapshot(c, i);
	}
	if (rc == OK && count > 0)
		rc = record_installation(c, result, to[0]);
	if (rc == OK && count > 0)
		rc = switch_generations(c, to, at, count);
	free(to);
	free(at);
	return rc;
}

/* ---- points ---- */

static bool has_all_rows(const struct standby_copy *c)
{
	for (const struct copied_partition *p = c->partitions; p < c->partitions + c->count; p++)
		if (p->needs_snapshot && (p->staging == NULL || !staging_is_ready(p->staging)))
			return false;
	return true;
}

int standby_copy_advance(struct standby_copy *c, Tm__SyncPoint *point, int64_t asked_ms)
{
	bool has_reached = has_all_rows(c) && standby_has_reached(point, c->held);
	Tm__StandbyState next = TM__STANDBY_STATE__INIT;

	assert(c->writes == 0);      /* SBC1: the logs are on the disk before their point */
	assert(!c->state->diverged); /* SB5 */
	if (!has_reached && !standby_applies_early(c->state->point))
		return ERR_MISSING;
	next.point = point;
	next.asked_ms = asked_ms;
	next.history = point->history;
	next.sums = c->sums;
	next.n_sums = c->count;
	int rc = install_ready(c, &next);

	if (rc == OK && has_reached)
		rc = standby_copy_save(c, &next);
	if (rc == OK)
		rc = apply_logs(c);
	return rc == OK && c->state->point == NULL ? ERR_MISSING : rc;
}

static int ignore_row(void *data, struct span key, struct span value)
{
	(void)data;
	(void)key;
	(void)value;
	return OK;
}

/* The scrubber fetches the chunks of bodies itself. */
static int read_rows(struct kv *state, struct pgen rows)
{
	struct key first, end;
	const struct kv_range range = { key_generation(&first, rows),
					key_after(&end, key_generation(&end, rows)) };
	int rc = OK;

	for (unsigned family = 0; rc == OK && family < KV_FAMILIES; family++)
		if (family != KV_BODY)
			rc = kv_iterate(state, NULL, (enum kv_family)family, range, ignore_row,
					NULL);
	return rc;
}

/* The scrubber's rebuild leaves out a partition that has an empty log and an adopted version. */
static void abandon_rows(struct standby_copy *c, struct copied_partition *p)
{
	if (p->flush.state != NULL)
		flusher_unregister(c->db->flusher, &p->flush);
	p->adopted = MAX(p->adopted, 1);
	submit(p, (struct log_write){ .adopt_version = p->adopted, .begin = true });
	if (standby_copy_sync(c) == OK)
		p->rows = ROWS_ABANDONED;
}

void standby_copy_find_damage(struct standby_copy *c, bool reads_rows)
{
	for (unsigned i = 0; i < c->count; i++) {
		struct copied_partition *p = &c->partitions[i];
		int rc = atomic_load(&p->flush.error);

		if (p->rows == ROWS_INTACT && rc == OK && reads_rows)
			rc = read_rows(c->db->state_kv, p->flush.p);
		if (p->rows == ROWS_INTACT && rc < 0)
			(void)give_up_partition(c, i, rc);
		if (p->rows == ROWS_DAMAGED && forget_point(c) == OK)
			abandon_rows(c, p);
	}
}

int standby_copy_settle(struct standby_copy *c)
{
	int rc = flusher_flush_now(c->db->flusher, true);

	if (rc == OK && c->state->point == NULL)
		return ERR_MISSING;
	for (unsigned i = 0; rc == OK && i < c->count; i++) {
		const struct copied_partition *p = &c->partitions[i];

		rc = p->applied.v == c->state->point->seqs[i] ? atomic_load(&p->flush.error)
							      : ERR_MISSING;
	}
	return rc;
}

/* ---- life ---- */

/* SBC2. Returns true if an installation was interrupted. */
static bool load_state(struct standby_copy *c)
{
	Tm__StandbyState *state = standby_state_load(c->dir, c->count, &c->arena);
	const Tm__StandbyInstallation *i = g_steal_pointer(&state->installation);

	c->state = state;
	if (i == NULL)
		return false;
	partition_id sample = { (uint16_t)i->partition };

	if (store_pgen(c->db->store, sample).generation == i->generation) {
		i->result->diverged = state->diverged;
		c->state = i->result;
	}
	return true;
}

/* Makes the log continue the rows (S8), and end at the point (SBC1). */
static int open_partition(struct standby_copy *c, unsigned i, bool was_installing)
{
	struct copied_partition *p = &c->partitions[i];
	const Tm__SyncPoint *point = c->state->point;
	struct db_partition d;
	int rc = db_partition(c->db, p->flush.p.partition, &d);

	if (rc == OK)
		rc = flusher_register(c->db->flusher, &p->flush);
	if (rc < 0)
		return give_up_partition(c, i, rc);
	p->applied = d.applied.seq;
	c->held[i] = d.seam == SEAM_FINE ? d.log.last : d.applied;
	if (point != NULL && p->applied.v <= point->seqs[i] && point->seqs[i] <= c->held[i].seq.v) {
		c->held[i] = sync_point_at(point, i);
		c->sums[i] = c->state->sums[i];
	} else {
		rc = forget_point(c);
	}
	/* After a resync, the old log may seem to fit the new rows. */
	bool is_obsolete = was_installing && c->held[i].seq.v == p->applied.v;

	p->write = (struct log_write){ .begin = d.seam != SEAM_FINE || is_obsolete,
				       .base = d.applied,
				       .cut = true,
				       .cut_to = c->held[i] };
	return rc;
}

int standby_copy_start(struct standby_copy *c)
{
	int rc = OK;

	c->count = c->db->identity.partitions;
	c->partitions = mem_zalloc(c->count, sizeof(*c->partitions));
	c->held = mem_zalloc(c->count, sizeof(*c->held));
	c->sums = mem_zalloc(c->count, sizeof(*c->sums));
	(void)sem_init(&c->written, 0, 0);
	arena_init(&c->arena);
	bool was_installing = load_state(c);

	for (partition_id id = { 0 }; rc == OK && id.v < c->count; id.v++) {
		struct copied_partition *p = &c->partitions[id.v];
		struct log_bounds bounds;

		log_bounds(c->db->log, id, &bounds);
		p->copy = c;
		p->adopted = bounds.adopted;
		p->flush.p = store_pgen(c->db->store, id);
		rc = open_partition(c, id.v, was_installing);
	}
	if (rc == OK)
		rc = db_start(c->db);
	for (unsigned i = 0; rc == OK && i < c->count; i++)
		submit(&c->partitions[i], c->partitions[i].write);
	if (rc == OK)
		rc = standby_copy_sync(c);
	if (rc == OK && was_installing)
		rc = standby_copy_save(c, c->state);
	if (rc == OK)
		rc = apply_logs(c);
	for (unsigned i = 0; rc == OK && c->state->resync && i < c->count; i++)
		standby_copy_need_snapshot(c, i);
	return rc;
}

int standby_copy_find_epochs(struct standby_copy *c, struct epoch_pos *ret)
{
	const Tm__SyncPoint *point = c->state->point;
	bool is_recorded = point != NULL && point->n_epochs > 0;
	int rc = is_recorded ? OK : flusher_flush_now(c->db->flusher, false);

	for (unsigned i = 0; rc == OK && !c->state->resync && i < c->count; i++) {
		const struct row_stream rows = { c->db->state_kv, NULL, c->partitions[i].flush.p };
		struct log_pos last;

		if (is_recorded)
			ret[i] = epoch_pos_of_point(point, i);
		else if (!c->partitions[i].needs_snapshot &&
			 row_stream_applied(&rows, &last) == OK &&
			 epoch_of_rows(&rows, &ret[i].epoch) == OK)
			ret[i].seq = last.seq.v;
	}
	return rc;
}

void standby_copy_stop(struct standby_copy *c)
{
	for (unsigned i = 0; i < c->count; i++)
		end_staging(&c->partitions[i]);
}

void standby_copy_free(struct standby_copy *c)
{
	if (c->partitions == NULL)
		return;
	(void)sem_destroy(&c->written);
	arena_free(&c->arena);
	free(c->partitions);
	free(c->held);
	free(c->sums);
}
