#include "replication/partition/standby_feed.h"

#include "replication/partition/janitor.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read_private.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/standby/chunk_requests.h"
#include "replication/standby/standby_epochs.h"
#include "replication/standby/standby_reader.h"
#include "replication/standby/standby_rules.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/change/batch.h"
#include "storage/change/directory.h"
#include "storage/erase/eraser.h"
#include "storage/kv/room.h"
#include "storage/log/log_budget.h"

#include <assert.h>
#include <string.h>

enum {
	RETENTION_MILLISECONDS = 60 * 1000, /* SB6: of any log, and of an unused snapshot */
	PAUSE_MAX_MILLISECONDS = 200,
	/* SB6. The next two points of which the node hears may have been reported already, and two
	 * more may have been found. The fifth may end before an open group. Counting them needs no
	 * clock. */
	POINTS_TO_COPY = 6,
	PACK_LAG_MAX_SECONDS = 12 * 3600, /* half of the shortest cold.keep */
};

struct standby_feed {
	_Atomic bool is_on;
	Tm__SitePhase phase;
	log_seq linking; /* no later entry is a linking one; 0: unknown */
	uint64_t paused_until_ms;
	uint64_t epoch;     /* of the last applied entry */
	uint64_t own_epoch; /* that this leadership has proposed, or 0 */

	/* The last applied entry at two moments, a retention period apart. */
	log_seq older, newer;
	uint64_t sampled_ms;

	log_seq copied;  /* the standby has the entries up to this one */
	log_seq copying; /* and these, once node.standby_points has reached: */
	uint64_t awaited_points;
	log_seq at_most; /* it has no later entry; 0: unknown */

	struct offered_snapshot snapshot;

	_Atomic int64_t synced_ms;
	/* Only in partition 0. */
	struct arena arena;
	Tm__StandbyReport *report; /* in the arena, or NULL */
	uint64_t reported_ms;
	uint64_t erasures[STANDBY_ERASURES_MAX]; /* a ring */
	size_t erasure_count;
	struct chunk_requests chunks;
};

struct standby_feed *standby_feed_new(void)
{
	struct standby_feed *f = g_new0(struct standby_feed, 1);

	arena_init(&f->arena);
	pthread_mutex_init(&f->snapshot.lock, NULL);
	return f;
}

void standby_feed_stop(struct partition *p)
{
	offered_snapshot_expire(&p->standby->snapshot, p->owner->node->db, 0);
}

void standby_feed_free(struct standby_feed **f)
{
	chunk_requests_expire(&(*f)->chunks, UINT64_MAX);
	arena_free(&(*f)->arena);
	g_clear_pointer(f, g_free);
}

/* ---- the row ---- */

/* Accepts NULL, and returns it for a row of another cluster. */
static Tm__StandbyRow *own_row(const struct partition *p, const Tm__DirectoryRow *row)
{
	bool is_own = row != NULL && row->standby != NULL &&
		      strcmp(row->standby->cluster, p->owner->node->db->identity.cluster) == 0;

	return is_own ? row->standby : NULL;
}

void standby_feed_load(struct partition *p)
{
	struct standby_feed *f = p->standby;
	struct arena a;

	arena_init(&a);
	const Tm__StandbyRow *row =
		own_row(p, directory_get(p->accounts.directory, STANDBY_ROW_KEY, &a));

	f->phase = row == NULL ? TM__SITE_PHASE__SITE_ACTIVE : row->phase;
	f->linking.v = 0;
	f->epoch = epochs_last(directory_get(p->accounts.directory, EPOCHS_ROW_KEY, &a));
	if (row != NULL && !atomic_exchange(&f->is_on, true))
		atomic_fetch_add(&p->owner->node->standby_rows, 1);
	if (row == NULL && atomic_exchange(&f->is_on, false)) {
		atomic_fetch_sub(&p->owner->node->standby_rows, 1);
		atomic_store(&f->synced_ms, 0);
		f->report = NULL;
	}
	if (row != NULL)
		atomic_store(&p->flush.keeps_log, true);
	if (f->own_epoch != 0)
		owner_ready(p->owner, p); /* changes may have waited for the epoch */
	arena_free(&a);
}

void standby_feed_note(struct partition *p, const Tm__Change *change, log_seq seq)
{
	if (standby_feed_is_on(p) && standby_is_linking(change))
		p->standby->linking = seq;
}

bool standby_feed_is_on(const struct partition *p)
{
	return atomic_load_explicit(&p->standby->is_on, memory_order_relaxed);
}

Tm__SitePhase standby_feed_phase(const struct partition *p)
{
	return p->standby->phase;
}

Tm__Record *standby_feed_loss_record(const struct partition *p, struct arena *a)
{
	Tm__DirectoryChanged change = TM__DIRECTORY_CHANGED__INIT;
	Tm__Record record = TM__RECORD__INIT;
	char key[] = STANDBY_ROW_KEY;

	change.key = key;
	change.row = directory_get(p->accounts.directory, key, a);
	if (own_row(p, change.row) == NULL)
		return NULL;
	client_id random = client_id_draw();

	change.row->version = change.row->standby->history = be64_get(random.b) | 1;
	record.what_case = TM__RECORD__WHAT_DIRECTORY_CHANGED;
	record.directory_changed = &change;
	return arena_copy_message(a, &record.base);
}

/* ---- epochs (SB5) ---- */

static void propose_epoch(struct partition *p)
{
	struct batch *b = batch_take(&p->owner->pool, p, p->id);
	Tm__DirectoryChanged changed = TM__DIRECTORY_CHANGED__INIT;
	Tm__Record record = TM__RECORD__INIT, *records = &record;
	Tm__Change change = TM__CHANGE__INIT;
	client_id random = client_id_draw();
	struct epoch_pos first = { p->replica.log.last.v + 1, be64_get(random.b) | 1 };
	char key[] = EPOCHS_ROW_KEY;

	changed.key = key;
	changed.row =
		epochs_add(directory_get(p->accounts.directory, key, &b->arena), first, &b->arena);
	record.what_case = TM__RECORD__WHAT_DIRECTORY_CHANGED;
	record.directory_changed = &changed;
	change.records = &records;
	change.n_records = 1;
	batch_add_change(b, arena_copy_message(&b->arena, &change.base));
	p->standby->own_epoch = first.epoch;
	partition_submit(p, b, true);
	assert(p->replica.log.last.v == first.seq);
}

bool standby_feed_enter_epoch(struct partition *p)
{
	const struct standby_feed *f = p->standby;

	if (!standby_feed_is_on(p) || (f->own_epoch != 0 && f->own_epoch == f->epoch) ||
	    !node_knows(p->owner->node, FEATURE_SITE_HISTORY))
		return true;
	if (p->evaluated_in_flight)
		return false;
	/* A full disk can postpone the very first epoch, but must not prevent deletions. */
	if (!partition_may_store(p, FEATURE_SITE_HISTORY) && f->epoch == 0)
		return true;
	propose_epoch(p);
	return false;
}

void standby_feed_end_epoch(struct partition *p)
{
	p->standby->own_epoch = 0;
}

static bool includes_seen(struct partition *p, const Tm__ReadStandby *read, log_seq offered)
{
	if (read->seen_seq == 0 || read->seen_epoch == p->standby->epoch)
		return read->seen_seq <= offered.v; /* most reads need not decode the row */
	bool includes = epochs_include(
		directory_get(p->accounts.directory, EPOCHS_ROW_KEY, &p->owner->arena), offered.v,
		(struct epoch_pos){ read->seen_seq, read->seen_epoch });

	arena_reset(&p->owner->arena);
	return includes;
}

/* ---- what is retained ---- */

void standby_feed_tick(struct partition *p, uint64_t now_ms)
{
	const struct node *n = p->owner->node;
	struct standby_feed *f = p->standby;

	chunk_requests_expire(&f->chunks, now_ms);
	if (!atomic_load(&p->flush.keeps_log))
		return;
	uint64_t period_ms = TEST_BOUND("TIDEMARK_STANDBY_MILLISECONDS", RETENTION_MILLISECONDS);

	offered_snapshot_expire(&f->snapshot, n->db, room_is_scarce(n->db->room) ? 0 : period_ms);
	if (f->sampled_ms == 0 || now_ms >= f->sampled_ms + period_ms) {
		f->older = f->newer;
		f->newer = p->replica.applied;
		f->sampled_ms = now_ms;
	}
	uint64_t points = atomic_load(&n->standby_points);

	if (points >= f->awaited_points) {
		f->copied = f->copying;
		f->copying = p->replica.applied;
		f->awaited_points = points + POINTS_TO_COPY;
	}
	if (n->is_standby_connected)
		f->at_most = p->replica.applied;
	if (n->peers == NULL && partition_recovered(p) && !p->stopped)
		partition_truncate(p); /* a standalone node has no replica tick */
}

log_seq standby_feed_log_limit(const struct partition *p)
{
	const struct node *n = p->owner->node;
	const struct standby_feed *f = p->standby;

	if (!standby_feed_is_on(p))
		return (log_seq){ UINT64_MAX };
	log_seq given_up = log_budget_excess(n->db->log, p->id);
	log_seq erased = eraser_log_limit(n->eraser, p->id);

	if (eraser_is_urgent(n->eraser))
		given_up.v = MAX(given_up.v, erased.v);
	/* It needs a snapshot anyway, so the other partitions get this one's share. */
	if (f->at_most.v != 0 && p->truncated.v > f->at_most.v && !n->is_standby_connected)
		given_up.v = UINT64_MAX;
	return (log_seq){ MAX(f->copied.v, MIN(given_up.v, f->older.v)) };
}

bool standby_feed_may_lack(const struct partition *p, log_seq seq)
{
	return standby_feed_is_on(p) && p->standby->copied.v < seq.v;
}

bool standby_feed_needs_packs(const struct partition *p)
{
	return standby_feed_is_on(p) && atomic_load(&p->standby->synced_ms) / 1000 <
						clock_real_seconds() - PACK_LAG_MAX_SECONDS;
}

/* ---- reads ---- */

bool standby_feed_pauses(const struct partition *p)
{
	return p->standby->paused_until_ms != 0 &&
	       owner_now_ms(p->owner) < p->standby->paused_until_ms;
}

static void take_poll(struct partition *p, const Tm__ReadStandby *read)
{
	struct standby_feed *f = p->standby;

	if (!read->pause && f->paused_until_ms != 0)
		owner_ready(p->owner, p);
	f->paused_until_ms = read->pause ? owner_now_ms(p->owner) + PAUSE_MAX_MILLISECONDS : 0;
	if (read->report == NULL || !standby_feed_is_on(p))
		return;
	atomic_store(&f->synced_ms, read->report->synced_ms);
	if (p->id.v != 0)
		return;
	arena_reset(&f->arena);
	f->report = arena_copy_message(&f->arena, &read->report->base);
	f->reported_ms = owner_now_ms(p->owner);
}

static void add_erasure(struct standby_feed *f, uint64_t id)
{
	for (size_t i = 0; i < STANDBY_ERASURES_MAX; i++)
		if (f->erasures[i] == id)
			return;
	f->erasures[f->erasure_count++ % STANDBY_ERASURES_MAX] = id;
}

static void describe(struct partition *p, Tm__StandbyAnswer *answer)
{
	struct standby_feed *f = p->standby;
	const Tm__DirectoryRow *row =
		directory_get(p->accounts.directory, STANDBY_ROW_KEY, &p->owner->arena);

	if (f->linking.v == 0)
		f->linking.v = answer->seq;
	answer->version = log_versions_at(&p->replica.log, (log_seq){ answer->seq });
	answer->linking_seq = f->linking.v;
	answer->in_flight = p->replica.log.last.v > answer->seq;
	answer->row = own_row(p, row);
	answer->row_version = row == NULL ? 0 : row->version;
	answer->erasures = f->erasures;
	answer->n_erasures = MIN(f->erasure_count, STANDBY_ERASURES_MAX);
	answer->wanted = chunk_requests_next(&f->chunks);
	answer->report = f->report;
	answer->report_age_ms = f->report == NULL ? 0 : owner_now_ms(p->owner) - f->reported_ms;
}

static void read_from_disk(struct partition *p, struct read_job *j, log_seq offered)
{
	const struct node *n = p->owner->node;
	const struct standby_reader_options o = {
		.db = n->db,
		.peers = n->repair == NULL ? NULL : repair_link_peers(n->repair),
		.partition = p->id,
		.read = j->read->standby,
		.snapshot = &p->standby->snapshot,
		.offered = offered,
		.epoch = p->standby->epoch,
		.version = log_versions_at(&p->replica.log, (log_seq){ j->read->standby->seq }),
	};

	if (standby_feed_is_on(p))
		read_begin_run(p, j, standby_reader_new(&o));
	else
		read_end(j, TM__OUTCOME__NO_PERMISSION, "");
}

void read_standby(struct partition *p, struct read_job *j)
{
	const Tm__ReadStandby *read = j->read->standby;
	Tm__StandbyAnswer answer = TM__STANDBY_ANSWER__INIT;
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;
	log_seq offered = standby_offered_seq((log_seq){ p->apply_next.v - 1 }, p->replica.log.last,
					      p->group.count);

	answer.partition = p->id.v;
	answer.seq = offered.v;
	answer.epoch = p->standby->epoch;
	if (!includes_seen(p, read, offered)) {
		answer.verdict = TM__STANDBY_ANSWER__VERDICT__DIVERGED;
	} else if (read->kind == TM__READ_STANDBY__KIND__STATUS) {
		if (read->erasure != 0 && standby_feed_is_on(p))
			add_erasure(p->standby, read->erasure);
		describe(p, &answer);
	} else if (read->kind == TM__READ_STANDBY__KIND__POSITION) {
		take_poll(p, read);
		describe(p, &answer);
	} else if (read->kind == TM__READ_STANDBY__KIND__COLLECT) {
		answer.ticket = read->ticket;
		answer.done = janitor_erase(p->janitor, read->age_seconds, &answer.ticket);
	} else if (read->kind == TM__READ_STANDBY__KIND__REQUEST && read->chunk != NULL) {
		answer.done = chunk_requests_poll(&p->standby->chunks, read->chunk,
						  owner_now_ms(p->owner), &p->owner->arena,
						  &answer.bytes);
	} else if (read->kind == TM__READ_STANDBY__KIND__SUPPLY && read->chunk != NULL) {
		chunk_requests_answer(&p->standby->chunks, read->chunk);
	} else {
		read_from_disk(p, j, offered);
		return;
	}
	frame.standby = &answer;
	frame.end = true;
	read_send_frame(j, &frame);
	arena_reset(&p->owner->arena);
}
