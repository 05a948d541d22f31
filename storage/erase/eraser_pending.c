/* eraser_pending.c: keeps track of the oldest deletion that is not erased (ER2 to ER4). */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/erase/eraser_private.h"
#include "storage/state/deletions.h"
#include "storage/state/generation.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { SAVE_MILLISECONDS = 3600 * 1000 };

void eraser_load(struct eraser *e)
{
	struct erasure_state *s = &e->state;

	for (unsigned i = 0; i < s->partition_count; i++) {
		s->partitions[i].generation = GENERATION_FIRST;
		e->is_unchecked[i] = true;
	}
	(void)erasure_file_read(e->dir, s);
	erasure_file_encode(s, &e->saved);
	e->requests = s->requests;
	e->oldest_deletion = 1; /* no request is done before the first update */
	for (unsigned i = 0; i < s->partition_count; i++)
		s->partitions[i].in_sync_at = s->partitions[i].saved_in_sync_at;
}

static void add_pending(struct eraser *e, int64_t when)
{
	e->state.pending = deletion_earlier(e->state.pending, when);
}

/* ER2: the time from which a deletion is due now. */
static int64_t unknown_time(const struct eraser *e, int64_t now)
{
	return now - e->settings.deadline_seconds / 2;
}

bool eraser_lacks_collection(const struct eraser *e, partition_id p)
{
	return e->state.requested != 0 &&
	       e->state.partitions[p.v].collected_at <= e->state.requested;
}

/* ER4 */
static void take_suspects(struct eraser *e, partition_id id, int64_t now)
{
	struct erasure_partition *known = &e->state.partitions[id.v];
	struct suspect_rows rows = deletions_take_suspects(e->db->deletions, id);

	if (known->collected_at > now) /* the clock was set back */
		known->collected_at = 0;
	if (rows.since != 0 && rows.since < known->collected_at &&
	    rows.seq.v >= known->collected_seq)
		rows.since = known->collected_at;
	add_pending(e, rows.since);
	if (rows.since != 0)
		erase_facts_suspect(erase_aside_facts(e->aside), id);
}

static void take_deletions(struct eraser *e, int64_t now)
{
	struct erasure_state *s = &e->state;
	struct deletion_times t = deletions_take(e->db->deletions, e->lost_account);

	add_pending(e, t.oldest_account);
	for (unsigned i = 0; t.has_unknown_partitions && i < s->partition_count; i++)
		e->must_recount[i] = true;
	if (e->settings.includes_messages && s->tracks_messages == 0) {
		t.oldest_message = unknown_time(e, now);
		t.newest_message = now;
	}
	s->tracks_messages = e->settings.includes_messages;
	if (!e->settings.includes_messages)
		return;
	add_pending(e, t.oldest_message);
	if (t.oldest_message != 0)
		erase_facts_note_messages(erase_aside_facts(e->aside));
	if (t.newest_message > s->newest_message)
		s->newest_message = t.newest_message;
}

/* Compares a partition's rows with the recorded state. After an error it is called again. */
static void count_deletions(struct eraser *e, partition_id id, int64_t now)
{
	struct erasure_partition *known = &e->state.partitions[id.v];
	struct erase_facts *facts = erase_aside_facts(e->aside);
	uint32_t generation = store_pgen(e->db->store, id).generation;
	struct store_snapshot *s = NULL;
	struct account_counts counts = { 0 };
	struct log_pos applied = { 0 };
	int rc = store_snapshot_open(e->db->store, &s);

	if (rc == OK)
		rc = store_count_accounts(s, id, &counts);
	if (rc == OK)
		rc = store_applied(s, id, &applied);
	store_snapshot_close(&s);
	if (rc != OK) {
		erase_facts_mark(facts, id, ALL_GROUPS);
		return;
	}
	bool is_replaced = generation != known->generation;
	bool is_rolled_back = applied.seq.v > 0 && applied.seq.v < known->collected_seq;

	/* While the node runs, suspect rows cover the more recent deletions. */
	if (is_replaced && known->in_sync_at < now - DELETION_LAG_SECONDS)
		add_pending(e, known->in_sync_at);
	if (e->is_unchecked[id.v] && (is_replaced || is_rolled_back))
		add_pending(e, now - DELETION_LAG_SECONDS);
	if (e->is_unchecked[id.v] &&
	    (is_replaced ||
	     erasure_has_new_deletions((uint64_t)known->deleted_accounts, counts.deleted)))
		add_pending(e, unknown_time(e, now));
	if (is_replaced || known->in_sync_at == 0)
		known->in_sync_at = e->db->identity.clustered && applied.seq.v > 0 ? now : 0;
	/* The flusher has announced all deletions since a copy arrived, unless it was bypassed. */
	if (is_replaced && !e->is_unchecked[id.v] && !e->must_recount[id.v])
		erase_facts_note_new_copy(facts, id, &counts);
	erase_facts_count(facts, id, &counts, e->lost_account[id.v]);
	if (is_replaced)
		erase_facts_suspect(facts, id);
	if (is_rolled_back)
		erase_facts_note_rollback(facts, id);
	known->generation = generation;
	known->deleted_accounts = (int64_t)counts.deleted;
	e->is_unchecked[id.v] = false;
	e->lost_account[id.v] = e->must_recount[id.v] = false;
}

/* Returns the time up to which deletions must be erased now. */
static int64_t due_until(struct eraser *e, int64_t now)
{
	int64_t by_deadline = e->settings.deadline_seconds > 0 ? unknown_time(e, now) : 0;

	if (eraser_has_open_request(e))
		return INT64_MAX;
	return by_deadline > e->state.requested ? by_deadline : e->state.requested;
}

/* ER3 also applies to the copies in DIR/aside. A running round covers them already. */
static void count_items_aside(struct eraser *e, int64_t now)
{
	e->backlog = erase_aside_update(e->aside, due_until(e, now));
	if (e->state.running == 0)
		add_pending(e, e->backlog.outdated_since);
}

void eraser_update_pending(struct eraser *e, int64_t now)
{
	struct erasure_state *s = &e->state;

	take_deletions(e, now);
	for (unsigned i = 0; i < s->partition_count; i++) {
		partition_id id = { (uint16_t)i };

		if (e->is_unchecked[i] || e->lost_account[i] || e->must_recount[i] ||
		    store_pgen(e->db->store, id).generation != s->partitions[i].generation)
			count_deletions(e, id, now);
		erase_facts_mark(erase_aside_facts(e->aside), id,
				 deletions_take_groups(e->db->deletions, id)); /* after the count */
		take_suspects(e, id, now);
		if (atomic_exchange(&e->signals[i].was_in_sync, false))
			s->partitions[i].in_sync_at = now;
	}
	count_items_aside(e, now);
	if (s->history_from != 0 && e->settings.deadline_seconds > 0 &&
	    s->history_from <= unknown_time(e, now) && s->running == 0) {
		add_pending(e, s->history_from);
		s->history_from = 0;
	}
	if (s->pending > now) /* the leader's clock is ahead, or ours was set back */
		s->pending = now;
	if (s->requested > now)
		s->requested = now;
}

int64_t eraser_oldest_copy(const struct eraser *e)
{
	int64_t oldest = 0;

	for (unsigned i = 0; e->db->identity.clustered && i < e->state.partition_count; i++)
		oldest = deletion_earlier(oldest, e->state.partitions[i].in_sync_at);
	return oldest;
}

void eraser_save(struct eraser *e, bool is_final)
{
	struct erasure_state *s = &e->state;
	struct buf contents = { 0 };
	bool is_due = is_final || clock_boot_ms() >= e->next_save_ms;

	for (unsigned i = 0; i < s->partition_count; i++) {
		struct erasure_partition *p = &s->partitions[i];

		if (is_due || p->in_sync_at == 0 || p->saved_in_sync_at == 0)
			p->saved_in_sync_at = p->in_sync_at;
	}
	if (is_due)
		e->next_save_ms = clock_boot_ms() + SAVE_MILLISECONDS;
	erasure_file_encode(s, &contents);
	/* After an error the next call tries again, and ER2 covers a crash in between. */
	if (!span_eq(buf_span(&contents), buf_span(&e->saved)) &&
	    erasure_file_write(e->dir, buf_span(&contents)) == OK) {
		buf_reset(&e->saved);
		buf_put_span(&e->saved, buf_span(&contents));
	}
	buf_free(&contents);
}
