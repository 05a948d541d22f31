#include "replication/partition/janitor.h"

#include "replication/partition/janitor_erasure.h"
#include "replication/partition/owner.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/base/time_units.h"
#include "storage/base/workpool.h"
#include "storage/change/upload_table.h"
#include "storage/kv/room.h"
#include "storage/state/gone_rows.h"
#include "storage/state/receipt_rows.h"
#include "storage/state/store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum {
	RECORDS_MAX = JANITOR_PURGES_MAX + 2 + JANITOR_HISTORIES_MAX,
	SPREAD = 64,
	DEPARTURES_SECONDS = (DEPARTURES_DAYS + 1) * DAY_SECONDS,
	RECEIPTS_SECONDS = (RECEIPT_DAYS + 1) * DAY_SECONDS,
};

static_assert(RECEIPTS_SECONDS <= DEPARTURES_SECONDS, "one expiry time protects both");

struct purge {
	account_id account;
	mailbox_id mailbox;
	uint32_t up_to; /* as in MailboxPurged */
};

/* One walk through all unreferenced bodies. It may take many rounds, each of which continues where
 * the last one stopped, instead of stepping over all that was deleted. An erasure has its own. */
struct body_walk {
	bool has_cursor; /* it has stopped after the body `cursor` */
	guid cursor;
	int64_t oldest; /* its start, or the time of the oldest body that it has seen */
	int64_t start;
	int64_t oldest_job;   /* the time of the oldest job's body that it has seen; 0: none */
	uint64_t flushed_seq; /* at its start */
};

/* One look at state/, on a loader. Own memory, because it outlives no loop but may outlive a round
 * that nobody wants any more. */
struct search {
	struct job job;
	struct message message;

	/* Fixed. */
	struct janitor *janitor;
	partition_id partition;
	struct store *store;
	int64_t bodies_before, results_before, lasting_before; /* unix seconds */
	int64_t uploads_before; /* JMAP uploads have a quota, and need not be deleted early */
	int64_t history_before;
	int64_t jobs_before;
	int64_t departures_before, receipts_before;
	int64_t expiry_time;  /* as in HistoryForgotten */
	bool spares_receipts; /* That record would delete them early, so only an erasure gets it. */
	bool look_at_results; /* and at histories */
	bool look_at_bodies;
	bool only_bodies;                /* JA5 */
	bool is_early;                   /* since much waits */
	struct janitor_erasure *erasure; /* NULL: the round is not part of one */

	/* The loader's, then the loop's. */
	int result;
	struct body_walk walk;
	bool more, more_bodies, more_results; /* there is more than fits one round */
	uint64_t chunks;
	size_t body_count, result_count, purge_count;
	guid bodies[JANITOR_BODIES_MAX];
	uint8_t body_kinds[JANITOR_BODIES_MAX]; /* enum body_kind */
	int64_t body_times[JANITOR_BODIES_MAX];
	bool is_job[JANITOR_BODIES_MAX];
	client_id clients[JANITOR_RESULTS_MAX];
	uint64_t numbers[JANITOR_RESULTS_MAX];
	bool keeps_result[JANITOR_RESULTS_MAX]; /* CLIENT_ANONYMOUS */
	struct purge purges[JANITOR_PURGES_MAX];
	size_t history_count;
	account_id histories[JANITOR_HISTORIES_MAX];
};

struct janitor {
	struct partition *partition;
	const struct janitor_options *options;
	struct search *searching; /* a loader has it */
	struct search *found;     /* waits for evaluation */
	bool at_once;             /* the last round was full */
	bool may_continue;        /* that round has advanced `walk` */
	log_seq last;             /* of our newest record */
	log_seq inherited;        /* the last entry when this node became the leader */
	uint64_t next_ms;         /* 0: not set yet */
	uint64_t next_results_ms;
	struct body_walk walk;
	struct janitor_erasure erasure;
};

static uint32_t or_default(uint32_t value, uint32_t fallback)
{
	return value == 0 ? fallback : value;
}

static uint32_t janitor_body_seconds(const struct janitor_options *o)
{
	return or_default(o->body_seconds, BODY_COLLECT_SECONDS);
}

struct janitor *janitor_new(struct partition *p, const struct janitor_options *o)
{
	struct janitor *j = mem_zalloc(1, sizeof(*j));

	j->partition = p;
	j->options = o;
	janitor_erasure_init(&j->erasure, p);
	return j;
}

void janitor_free(struct janitor **j)
{
	if (*j == NULL)
		return;
	assert((*j)->searching == NULL);
	free((*j)->found);
	free(*j);
	*j = NULL;
}

bool janitor_is_searching(const struct janitor *j)
{
	return j->searching != NULL;
}

/* ---- on the loader thread ---- */

static int found_body(void *data, guid g, const struct candidate_row *row)
{
	struct search *s = data;
	int64_t before = row->uploader != 0 ? s->uploads_before : s->bodies_before;

	if (row->is_job) {
		before = s->jobs_before;
		if (s->walk.oldest_job == 0 || row->when < s->walk.oldest_job)
			s->walk.oldest_job = row->when;
	}
	enum body_kind kind = row->when < before ? BODY_EXPIRED : BODY_IGNORED;

	if (row->when < s->walk.oldest)
		s->walk.oldest = row->when;
	if (s->erasure != NULL)
		kind = janitor_erasure_classify(s->erasure, row, kind);
	if (kind == BODY_IGNORED)
		return OK;
	if (s->body_count == JANITOR_BODIES_MAX || s->chunks >= JANITOR_CHUNKS_MAX) {
		s->more = true;
		s->more_bodies = true;
		return 1;
	}
	s->body_kinds[s->body_count] = (uint8_t)kind;
	s->body_times[s->body_count] = row->when;
	s->is_job[s->body_count] = row->is_job;
	s->chunks += row->chunks + row->shape_chunks;
	s->bodies[s->body_count++] = g;
	return OK;
}

static int found_result(void *data, client_id c, const Tm__DedupRow *row)
{
	struct search *s = data;
	int fate =
		s->erasure == NULL ? CLIENT_KEPT : janitor_erasure_judge_client(s->erasure, c, row);

	if (fate < 0)
		return fate;
	if (row->when < (row->lasting ? s->lasting_before : s->results_before))
		fate = CLIENT_EXPIRED;
	if (fate == CLIENT_KEPT)
		return OK;
	if (s->result_count == JANITOR_RESULTS_MAX) {
		s->more_results = true;
		return 1;
	}
	s->clients[s->result_count] = c;
	s->keeps_result[s->result_count] = fate == CLIENT_ANONYMOUS;
	s->numbers[s->result_count++] = row->number;
	return OK;
}

static int found_purge(void *data, account_id a, mailbox_id m)
{
	struct search *s = data;

	if (s->erasure != NULL)
		janitor_erasure_note_purge(s->erasure, m, s->purge_count == JANITOR_PURGES_MAX);
	if (s->purge_count == JANITOR_PURGES_MAX) {
		s->more = true;
		return 1;
	}
	s->purges[s->purge_count++] = (struct purge){ a, m, 0 };
	return OK;
}

static int take_history(struct search *s, account_id a)
{
	if (s->history_count == JANITOR_HISTORIES_MAX) {
		s->more_results = true;
		return 1;
	}
	s->histories[s->history_count++] = a;
	return OK;
}

/* Once a day is often enough for each. */
static int found_history(void *data, account_id a, int64_t oldest)
{
	struct search *s = data;

	if (s->erasure != NULL && janitor_erasure_forgets(s->erasure, oldest, s->history_before))
		return take_history(s, a);
	if (s->history_before != INT64_MAX &&
	    (s->spares_receipts || oldest >= s->history_before - DAY_SECONDS))
		return OK;
	return take_history(s, a);
}

static int found_departures(void *data, account_id a, int64_t oldest)
{
	struct search *s = data;

	return oldest == 0 || oldest >= s->departures_before ? OK : take_history(s, a);
}

static int found_receipts(void *data, account_id a, int64_t oldest)
{
	struct search *s = data;

	return oldest >= s->receipts_before ? OK : take_history(s, a);
}

/* A large mailbox goes in slices. */
static int cut_slices(struct search *s, struct store_snapshot *snapshot)
{
	for (size_t i = 0; i < s->purge_count; i++) {
		msg_uid uid;
		int rc = store_nth_uid(snapshot, s->partition, s->purges[i].mailbox,
				       JANITOR_PURGE_MESSAGES + 1, &uid);

		if (rc == OK) {
			s->purges[i].up_to = uid.v;
			s->more = true;
		} else if (rc != ERR_NOT_FOUND) {
			return rc;
		}
	}
	return OK;
}

static int walk_bodies(struct search *s, struct store_snapshot *snapshot)
{
	const guid *after = s->walk.has_cursor ? &s->walk.cursor : NULL;

	if (s->erasure != NULL)
		after = janitor_erasure_cursor(s->erasure);
	int rc = store_candidates(snapshot, s->partition, after, found_body, s);

	s->walk.has_cursor = s->more_bodies;
	if (s->more_bodies)
		s->walk.cursor = s->bodies[s->body_count - 1];
	return rc;
}

static int look(struct search *s)
{
	struct store_snapshot *snapshot = NULL;
	struct arena a;
	int rc = store_snapshot_open(s->store, &snapshot);

	arena_init(&a);
	if (rc == OK && s->erasure != NULL)
		rc = janitor_erasure_begin_scan(s->erasure, snapshot);
	if (rc == OK && s->look_at_bodies)
		rc = walk_bodies(s, snapshot);
	if (rc == OK && !s->only_bodies)
		rc = store_purges(snapshot, s->partition, found_purge, s);
	if (rc == OK)
		rc = cut_slices(s, snapshot);
	if (rc == OK && s->look_at_results)
		rc = store_dedups(snapshot, s->partition, &a, found_result, s);
	if (rc == OK && s->look_at_results)
		rc = store_histories(snapshot, s->partition, found_history, s);
	if (rc == OK && s->look_at_results && !s->spares_receipts)
		rc = store_departures(snapshot, s->partition, found_departures, s);
	if (rc == OK && s->look_at_results && !s->spares_receipts)
		rc = store_receipts(snapshot, s->partition, found_receipts, s);
	arena_free(&a);
	store_snapshot_close(&snapshot);
	return rc;
}

static void run(struct job *job, unsigned worker)
{
	struct search *s = (struct search *)job;

	(void)worker;
	s->result = look(s);
	inbox_force_one(loop_inbox(s->janitor->partition->owner->loop), &s->message);
}

/* ---- back on the loop ---- */

static struct search *search_of(struct message *m)
{
	return (struct search *)((char *)m - offsetof(struct search, message));
}

static void give_up(struct search *s)
{
	s->janitor->searching = NULL;
	free(s);
}

static void drop_message(struct message *m)
{
	give_up(search_of(m));
}

static void drop_job(struct job *job)
{
	give_up((struct search *)job);
}

static bool found_nothing(const struct search *s)
{
	return s->body_count + s->result_count + s->purge_count + s->history_count == 0;
}

static void end_erasure_scan(const struct search *s)
{
	if (s->erasure != NULL)
		janitor_erasure_end_scan(s->erasure,
					 s->more_bodies ? &s->bodies[s->body_count - 1] : NULL,
					 s->more_results);
}

/* Tells the evaluation how far the collection of jobs is behind (S14). A job that was removed
 * shortly before the walk may have had no row yet. */
static void note_oldest_job(struct accounts *all, const struct body_walk *w)
{
	if (w->oldest_job != 0 && (!w->has_cursor || all->oldest_job == 0))
		all->oldest_job = w->oldest_job;
	else if (!w->has_cursor)
		all->oldest_job = all->newest_job + JOB_OVERDUE_SECONDS < w->start ? 0 : w->start;
}

static void deliver(struct message *m, void *receiver)
{
	struct search *s = search_of(m);
	struct janitor *j = s->janitor;
	struct partition *p = j->partition;

	(void)receiver;
	j->searching = NULL;
	if (s->result == ERR_CORRUPT)
		partition_stop(p, "garbage collection scan", s->result);
	else if (s->result != OK)
		log_warn("garbage collection scan failed; will retry", LOG_PARTITION(p->id),
			 LOG_ERR(s->result));
	if (s->result == OK && s->look_at_bodies && s->erasure == NULL) {
		j->walk = s->walk;
		note_oldest_job(&p->accounts, &s->walk);
	}
	if (s->result == OK && found_nothing(s))
		end_erasure_scan(s);
	if (s->result != OK || found_nothing(s)) {
		free(s);
		return;
	}
	j->found = s;
	owner_ready(p->owner, p);
}

/* ---- evaluation ---- */

static void *alloc(struct arena *a, size_t count, size_t bytes)
{
	return arena_alloc(a, (count + 1) * bytes);
}

static ProtobufCBinaryData copy(struct arena *a, const void *at, size_t bytes)
{
	ProtobufCBinaryData d = { bytes, arena_alloc(a, bytes) };

	memcpy(d.data, at, bytes);
	return d;
}

static Tm__Record *new_record(struct arena *a, Tm__Record__WhatCase what, void *body)
{
	Tm__Record *r = arena_alloc(a, sizeof(*r));

	tm__record__init(r);
	r->what_case = what;
	r->chunk_stored = body; /* a union of pointers */
	return r;
}

static void forget_upload_of_job(struct upload_table *t, guid g, int64_t before)
{
	if (upload_table_use(t, g) == UPLOAD_FINISHED && upload_table_last_stored(t, g) < before)
		upload_table_forget(t, (ProtobufCBinaryData){ sizeof(g.b), g.b });
}

/* JA1 */
static Tm__Record *evaluate_bodies(const struct partition *p, struct search *s, struct arena *a)
{
	Tm__BodiesCollected *r = arena_alloc(a, sizeof(*r));

	tm__bodies_collected__init(r);
	r->guids = alloc(a, s->body_count, sizeof(*r->guids));
	for (size_t i = 0; i < s->body_count; i++) {
		const guid *g = &s->bodies[i];

		if (s->is_job[i])
			forget_upload_of_job(p->accounts.uploads, *g, s->jobs_before);
		bool is_needed = upload_table_has(p->accounts.uploads, *g) ||
				 ((s->is_early || s->is_job[i]) &&
				  gone_rows_has_body(p->owner->node->db->gone, *g));

		if (s->erasure != NULL)
			is_needed = !janitor_erasure_collects(s->erasure, *g, s->body_kinds[i],
							      s->body_times[i], is_needed);
		if (is_needed)
			continue;
		r->guids[r->n_guids++] = copy(a, g->b, sizeof(g->b));
		counter_add(p->owner->node->freed_jobs, s->is_job[i]);
	}
	return r->n_guids == 0 ? NULL : new_record(a, TM__RECORD__WHAT_BODIES_COLLECTED, r);
}

/* JA2 */
static bool result_is_unchanged(const struct partition *p, client_id c, uint64_t number)
{
	struct span result;

	switch (dedup_look(p->dedup, c, number, &result)) {
	case DEDUP_UNKNOWN:
	case DEDUP_SAME:
	case DEDUP_WITHDRAWN: return true;
	case DEDUP_NEWER: /* it knows less than the row says: leave it alone */
	case DEDUP_OLDER: return false;
	}
	return false;
}

static Tm__Record *evaluate_results(const struct partition *p, struct search *s, struct arena *a)
{
	Tm__DedupExpired *r = arena_alloc(a, sizeof(*r));

	tm__dedup_expired__init(r);
	r->clients = alloc(a, s->result_count, sizeof(*r->clients));
	r->numbers = alloc(a, s->result_count, sizeof(*r->numbers));
	r->anonymous = alloc(a, s->result_count, sizeof(*r->anonymous));
	for (size_t i = 0; i < s->result_count; i++) {
		const client_id *c = &s->clients[i];

		dedup_forget_name(p->dedup, *c);
		if (s->keeps_result[i]) {
			janitor_erasure_note_anonymous(s->erasure, *c);
			r->anonymous[r->n_anonymous++] = copy(a, c->b, sizeof(c->b));
			continue;
		}
		if (!result_is_unchanged(p, *c, s->numbers[i]))
			continue;
		r->clients[r->n_clients++] = copy(a, c->b, sizeof(c->b));
		r->numbers[r->n_numbers++] = s->numbers[i];
	}
	return r->n_clients + r->n_anonymous == 0
		       ? NULL
		       : new_record(a, TM__RECORD__WHAT_DEDUP_EXPIRED, r);
}

/* JA3 */
static Tm__Record *evaluate_purge(const struct purge *from, struct arena *a)
{
	Tm__MailboxPurged *r = arena_alloc(a, sizeof(*r));

	tm__mailbox_purged__init(r);
	r->account = from->account.v;
	r->mailbox = from->mailbox.v;
	r->up_to = from->up_to;
	return new_record(a, TM__RECORD__WHAT_MAILBOX_PURGED, r);
}

static Tm__Record *evaluate_history(const struct search *s, account_id account, struct arena *a)
{
	Tm__HistoryForgotten *r = arena_alloc(a, sizeof(*r));

	tm__history_forgotten__init(r);
	r->account = account.v;
	r->before = s->history_before;
	r->expiry_time = s->expiry_time;
	return new_record(a, TM__RECORD__WHAT_HISTORY_FORGOTTEN, r);
}

bool janitor_waits(const struct janitor *j)
{
	return j->found != NULL;
}

Tm__Change *janitor_evaluate(struct janitor *j, struct arena *a)
{
	struct search *s = j->found;
	Tm__Change *c = arena_alloc(a, sizeof(*c));
	Tm__Record *r;

	tm__change__init(c);
	c->records = alloc(a, RECORDS_MAX, sizeof(*c->records));
	if ((r = evaluate_bodies(j->partition, s, a)) != NULL)
		c->records[c->n_records++] = r;
	if ((r = evaluate_results(j->partition, s, a)) != NULL)
		c->records[c->n_records++] = r;
	for (size_t i = 0; i < s->purge_count; i++)
		c->records[c->n_records++] = evaluate_purge(&s->purges[i], a);
	for (size_t i = 0; i < s->history_count; i++)
		c->records[c->n_records++] = evaluate_history(s, s->histories[i], a);
	j->at_once = (s->more || s->more_results) && c->n_records > 0;
	j->may_continue = s->look_at_bodies && s->erasure == NULL;
	if (s->more_results)
		j->next_results_ms = 0;
	end_erasure_scan(s);
	j->found = NULL;
	free(s);
	CRASH_POINT("janitor.evaluated");
	return c->n_records == 0 ? NULL : c;
}

/* ---- rounds ---- */

/* The disk is full, or was a moment ago: what was deleted shall give its room back soon. */
static bool lacks_room(const struct janitor *j)
{
	const struct db *db = j->partition->owner->node->db;

	return janitor_body_seconds(j->options) > BODY_COLLECT_SHORT_SECONDS &&
	       (db_is_short(db) || room_is_scarce(db->room));
}

/* An account can make much of it within seconds. */
static bool much_waits(const struct janitor *j)
{
	return janitor_body_seconds(j->options) > BODY_COLLECT_SHORT_SECONDS &&
	       waste_bytes(&j->partition->accounts.waste, clock_real_seconds()) > WASTE_MUCH_BYTES;
}

static bool is_hurried(const struct janitor *j)
{
	return lacks_room(j) || much_waits(j);
}

void janitor_age_uploads(const struct janitor *j, struct upload_table *t)
{
	int64_t now = clock_real_seconds();
	int64_t age =
		(lacks_room(j) ? BODY_COLLECT_SHORT_SECONDS : janitor_body_seconds(j->options)) / 2;
	/* The table has every recent message, and is scanned whenever one has expired. */
	int64_t step = age / 16 + 1;

	upload_table_age(t, (now - age) / step * step, lacks_room(j) ? 0 : expiry_lag(age));
	if (janitor_erasure_awaits_upload(&j->erasure))
		upload_table_age_unknown(t, now - UPLOAD_QUIET_SECONDS);
	if (much_waits(j))
		upload_table_age_counted(t, now - WASTE_QUIET_SECONDS, now - UPLOAD_QUIET_SECONDS);
}

/* EC4: returns the cutoff for data that an erasure of messages relies on having expired. */
static int64_t cutoff_within_deadline(const struct node *n, int64_t now, int64_t period)
{
	int64_t most = atomic_load(&n->history_max_seconds), cutoff = expiry_cutoff(period);

	return most > 0 ? MAX(cutoff, now - most) : cutoff;
}

/* INT64_MAX: all of it goes. */
static int64_t history_before(const struct node *n, int64_t now)
{
	unsigned days = atomic_load(&n->history_days);

	return days == 0 ? INT64_MAX : cutoff_within_deadline(n, now, (int64_t)days * DAY_SECONDS);
}

/* Decides what is old enough. EC4: a hurried round frees space by the system clock. */
static void set_cutoffs(const struct janitor *j, struct search *s, int64_t now)
{
	const struct node *n = j->partition->owner->node;
	int64_t body_seconds = janitor_body_seconds(j->options);
	int64_t usual = expiry_cutoff(body_seconds);
	int64_t expiry_time = expiry_cutoff(DEPARTURES_SECONDS) + DEPARTURES_SECONDS;

	if (s->erasure != NULL)
		usual = MIN(cutoff_within_deadline(n, now, body_seconds), now - body_seconds);
	s->is_early = !lacks_room(j) && much_waits(j);
	s->bodies_before = is_hurried(j) ? now - BODY_COLLECT_SHORT_SECONDS : usual;
	s->uploads_before = s->is_early ? usual : s->bodies_before;
	s->jobs_before = MAX(s->bodies_before,
			     now - TEST_BOUND("TIDEMARK_JOB_COLLECT_SECONDS", JOB_COLLECT_SECONDS));
	s->results_before =
		expiry_cutoff(or_default(j->options->dedup_seconds, DEDUP_KEEP_SECONDS));
	s->lasting_before = expiry_cutoff(DEDUP_LASTING_SECONDS);
	s->history_before = history_before(n, now);
	s->departures_before = expiry_time - DEPARTURES_SECONDS;
	s->receipts_before = expiry_time - RECEIPTS_SECONDS;
	if (node_knows(n, FEATURE_EXPIRY_TIME))
		s->expiry_time = expiry_time;
	else /* The downtime of an upgrade must not stop the expiry until it is finalized. */
		s->spares_receipts = now - expiry_time > HOUR_SECONDS;
}

/* Bodies that have lost their last reference since the last walk are younger than its `oldest`,
 * unless the clock was set back. */
static bool may_have_expired(const struct body_walk *last, int64_t before, int64_t now)
{
	return last->has_cursor || last->oldest < before || now < last->oldest;
}

static bool jobs_wait(const struct janitor *j)
{
	return j->partition->accounts.oldest_job != 0;
}

/* JA6 */
static bool may_have_inherited_jobs(const struct janitor *j)
{
	return j->walk.flushed_seq < j->inherited.v;
}

static struct body_walk new_walk(const struct partition *p, int64_t now)
{
	return (struct body_walk){ .oldest = now,
				   .start = now,
				   .flushed_seq = atomic_load(&p->flush.flushed_seq) };
}

static void begin(struct janitor *j, uint64_t now_ms, bool only_bodies)
{
	struct partition *p = j->partition;
	const struct janitor_options *o = j->options;
	struct search *s = mem_zalloc(1, sizeof(*s));
	int64_t now = clock_real_seconds();

	s->job.run = run;
	s->job.drop = drop_job;
	s->message.deliver = deliver;
	s->message.drop = drop_message;
	s->janitor = j;
	s->partition = p->id;
	s->store = p->owner->node->db->store;
	s->only_bodies = only_bodies;
	s->erasure = !only_bodies && janitor_erasure_prepare(&j->erasure) ? &j->erasure : NULL;
	set_cutoffs(j, s, now);
	s->look_at_bodies = may_have_expired(&j->walk, s->bodies_before, now) || jobs_wait(j) ||
			    may_have_inherited_jobs(j) || s->erasure != NULL;
	s->walk = j->walk.has_cursor ? j->walk : new_walk(p, now);
	s->look_at_results = !only_bodies && (now_ms >= j->next_results_ms || s->erasure != NULL);
	if (workpool_offer(p->owner->node->loaders, &s->job) != OK) {
		free(s); /* a full pool: with the next tick */
		return;
	}
	j->searching = s;
	j->at_once = false;
	j->next_ms = now_ms + or_default(o->interval_ms, JANITOR_INTERVAL_MILLISECONDS);
	if (s->look_at_results)
		j->next_results_ms = now_ms + or_default(o->dedup_interval_ms,
							 JANITOR_RESULTS_INTERVAL_MILLISECONDS);
}

void janitor_proposed(struct janitor *j, log_seq seq)
{
	j->last = seq;
	if (j->walk.has_cursor && j->walk.oldest_job != 0 && j->may_continue) /* JA5 */
		begin(j, owner_now_ms(j->partition->owner), true);
}

void janitor_take_over(struct janitor *j)
{
	j->inherited = j->partition->replica.log.last;
}

void janitor_tick(struct janitor *j, uint64_t now_ms)
{
	uint32_t interval_ms = or_default(j->options->interval_ms, JANITOR_INTERVAL_MILLISECONDS);

	if (j->next_ms == 0) /* not all partitions at the same moment */
		j->next_ms = now_ms + interval_ms / SPREAD * (1 + j->partition->id.v % SPREAD);
	if ((is_hurried(j) || jobs_wait(j)) && j->next_ms > now_ms + JANITOR_HURRY_MILLISECONDS)
		j->next_ms = now_ms + JANITOR_HURRY_MILLISECONDS;
	if (j->searching != NULL || j->found != NULL)
		return;
	if (janitor_erasure_start(&j->erasure))
		j->last.v = j->partition->apply_next.v - 1;
	/* The rows of the last round would be found again. */
	if (atomic_load(&j->partition->flush.flushed_seq) < j->last.v) {
		flusher_hurry(&j->partition->flush);
		return;
	}
	if (j->at_once || now_ms >= j->next_ms || janitor_erasure_is_due(&j->erasure, now_ms))
		begin(j, now_ms, false);
}

bool janitor_erase(struct janitor *j, uint32_t age_seconds, uint64_t *ticket)
{
	return janitor_erasure_request(&j->erasure, age_seconds, ticket);
}
