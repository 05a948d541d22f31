#include "replication/standby/standby_puller.h"

#include "replication/standby/standby_reader.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/erase/eraser.h"
#include "storage/scrub/scrubber.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum {
	RESPONSE_MIN_BYTES = 32 << 10,
	RESPONSE_MILLISECONDS = 1000,  /* that a response should take, after the round trip */
	ENTRIES_MILLISECONDS = 5000,   /* in each round */
	SNAPSHOTS_MILLISECONDS = 2000, /* likewise */
	SUPPLY_MILLISECONDS = 1000,    /* likewise */
	TRANSFERS_MAX = 8,
	QUEUED_MAX_BYTES = 128 << 20, /* of entries, for each transfer */
	DAMAGE_SCAN_MILLISECONDS = 10 * 60 * 1000,
};

static const char diverged[] = "the main site has lost changes that this standby may have";
static const char malformed[] = "the main site's response is malformed";

static int fail(struct puller *p, const char *problem)
{
	(void)g_strlcpy(p->problem, problem, sizeof(p->problem));
	return ERR_UNAVAILABLE;
}

static int stop_following(struct puller *p)
{
	Tm__StandbyState next = *p->copy->state;

	next.diverged = true;
	int rc = standby_copy_save(p->copy, &next);

	return rc < 0 ? rc : fail(p, diverged);
}

/* ---- reads of many partitions ---- */

struct read_kind {
	Tm__ReadStandby__Kind kind;
	/* Completes the read, or returns false if its partition needs none. */
	bool (*prepare)(struct puller *p, const Tm__SyncPoint *point, Tm__ReadStandby *read);
	int (*take)(struct puller *p, const Tm__StandbyAnswer *answer); /* may be NULL */
};

static const Tm__StandbyResponse *send_reads(struct puller *p, Tm__StandbyRequest *request,
					     struct arena *a)
{
	uint64_t began_ms = clock_boot_ms();

	request->kind = TM__STANDBY_REQUEST__KIND__READ;
	request->max_bytes = p->response_bytes;
	for (size_t i = 0; i < request->n_reads; i++)
		request->reads[i]->max_bytes =
			MAX(RESPONSE_MIN_BYTES, p->response_bytes / (uint32_t)request->n_reads);
	const Tm__StandbyResponse *response = standby_link_call(p->link, request, a);
	uint64_t took_ms = clock_boot_ms() - began_ms;

	took_ms -= MIN(took_ms, p->round_trip_ms);
	if (response == NULL || took_ms > UINT64_C(3) * RESPONSE_MILLISECONDS)
		p->response_bytes = MAX(p->response_bytes / 2, RESPONSE_MIN_BYTES);
	else if (took_ms < RESPONSE_MILLISECONDS && a->used_bytes >= p->response_bytes / 2)
		p->response_bytes = MIN(p->response_bytes * 2, STANDBY_RESPONSE_MAX_BYTES);
	return response;
}

static int take_answer(struct puller *p, const struct read_kind *k, const Tm__StandbyAnswer *answer)
{
	if (answer->verdict == TM__STANDBY_ANSWER__VERDICT__DIVERGED ||
	    !epoch_pos_advance(&p->seen[answer->partition],
			       (struct epoch_pos){ answer->seq, answer->epoch }))
		return stop_following(p);
	return k->take == NULL ? OK : k->take(p, answer);
}

/* The response answers the first reads, in their order. */
static int exchange(struct puller *p, const struct read_kind *k, Tm__StandbyRequest *request,
		    struct arena *a)
{
	const Tm__StandbyResponse *response = send_reads(p, request, a);
	int rc = OK;

	if (response == NULL)
		return fail(p, p->link->error);
	if (response->n_answers == 0 || response->n_answers > request->n_reads)
		return fail(p, malformed);
	for (size_t i = 0; rc == OK && i < response->n_answers; i++)
		rc = response->answers[i]->partition == request->reads[i]->partition
			     ? take_answer(p, k, response->answers[i])
			     : fail(p, malformed);
	int synced = standby_copy_sync(p->copy);

	return rc < 0 ? rc : synced;
}

/* Makes one request. Returns the number of its reads, which is 0 if none is needed, or an error. */
static int pull(struct puller *p, const struct read_kind *k, const Tm__SyncPoint *point)
{
	Tm__StandbyRequest request = TM__STANDBY_REQUEST__INIT;
	Tm__ReadStandby *reads[STANDBY_READS_MAX];
	struct arena a;

	if (db_is_short(p->copy->db))
		return fail(p, "the standby's disk is full");
	arena_init(&a);
	request.reads = reads;
	for (unsigned i = 0; i < p->copy->count && request.n_reads < STANDBY_READS_MAX; i++) {
		Tm__ReadStandby read = TM__READ_STANDBY__INIT;

		read.kind = k->kind;
		read.partition = i;
		read.seen_seq = p->seen[i].seq;
		read.seen_epoch = p->seen[i].epoch;
		if (k->prepare(p, point, &read))
			reads[request.n_reads++] = arena_copy_message(&a, &read.base);
	}
	int rc = request.n_reads == 0 ? OK : exchange(p, k, &request, &a);

	arena_free(&a);
	return rc < 0 ? rc : (int)request.n_reads;
}

/* Repeats pull() for a few seconds at most, and returns its last result. */
static int pull_all(struct puller *p, const struct read_kind *k, const Tm__SyncPoint *point)
{
	uint64_t end_ms = clock_boot_ms() + ENTRIES_MILLISECONDS;
	int rc = 1;

	while (rc > 0 && clock_boot_ms() < end_ms)
		rc = pull(p, k, point);
	return rc;
}

/* ---- epochs (SB5) ---- */

static bool prepare_check(struct puller *p, const Tm__SyncPoint *point, Tm__ReadStandby *read)
{
	struct epoch_pos at = epoch_pos_of_point(point, read->partition);

	(void)p;
	return at.epoch != read->seen_epoch && at.seq > read->seen_seq;
}

/* Returns ERR_MISSING if only a later round can prove that the main site continues the copy. */
static int check_epochs(struct puller *p, const Tm__SyncPoint *point)
{
	static const struct read_kind check = { TM__READ_STANDBY__KIND__STATUS, prepare_check,
						NULL };
	int rc = p->has_found_epochs ? OK : standby_copy_find_epochs(p->copy, p->seen);

	if (rc < 0)
		return rc;
	p->has_found_epochs = true;
	if (epochs_contradict_point(point, p->seen))
		return stop_following(p);
	rc = pull_all(p, &check, point);
	if (rc < 0)
		return rc;
	return epochs_accept_point(point, p->seen) ? OK : ERR_MISSING;
}

/* ---- entries ---- */

static bool prepare_entries(struct puller *p, const Tm__SyncPoint *point, Tm__ReadStandby *read)
{
	const struct copied_partition *part = &p->copy->partitions[read->partition];
	const struct staging *s = part->staging;

	if (part->needs_snapshot &&
	    (s == NULL || s->offset == 0 || s->queued.bytes > QUEUED_MAX_BYTES))
		return false;
	read->seq = p->copy->held[read->partition].seq.v;
	read->version = p->copy->held[read->partition].version;
	read->sum = p->copy->sums[read->partition];
	read->until = point->seqs[read->partition];
	return read->seq < read->until;
}

static int take_entries(struct puller *p, const Tm__StandbyAnswer *answer)
{
	bool is_found = answer->verdict == TM__STANDBY_ANSWER__VERDICT__FOUND;
	int rc = is_found ? standby_copy_take_entries(p->copy, answer) : OK;

	if (!is_found || rc < 0)
		standby_copy_need_snapshot(p->copy, answer->partition);
	return rc;
}

/* Clears the target once all its entries have arrived. */
static int pull_entries(struct puller *p)
{
	static const struct read_kind entries = { TM__READ_STANDBY__KIND__ENTRIES, prepare_entries,
						  take_entries };
	int rc = pull_all(p, &entries, p->target);

	if (rc == 0)
		p->target = NULL;
	return MIN(rc, OK);
}

/* ---- snapshots ---- */

static bool is_transferring(const struct copied_partition *part)
{
	return part->staging != NULL && !part->staging->is_received;
}

static bool prepare_rows(struct puller *p, const Tm__SyncPoint *point, Tm__ReadStandby *read)
{
	const struct copied_partition *part = &p->copy->partitions[read->partition];

	(void)point;
	if (part->staging == NULL || part->staging->has_last_piece)
		return false;
	read->stream = part->staging->stream;
	read->offset = part->staging->offset;
	return true;
}

static int take_rows(struct puller *p, const Tm__StandbyAnswer *answer)
{
	bool is_found = answer->verdict == TM__STANDBY_ANSWER__VERDICT__FOUND;
	int rc = is_found ? standby_copy_take_rows(p->copy, answer) : OK;

	if (!is_found || rc < 0)
		standby_copy_need_snapshot(p->copy, answer->partition);
	return rc;
}

static int begin_transfers(struct standby_copy *c)
{
	unsigned transfers = 0;
	int rc = OK;

	for (unsigned i = 0; i < c->count; i++)
		transfers += is_transferring(&c->partitions[i]);
	for (unsigned i = 0; rc == OK && i < c->count && transfers < TRANSFERS_MAX; i++) {
		if (c->partitions[i].needs_snapshot && c->partitions[i].staging == NULL) {
			rc = standby_copy_stage(c, i);
			transfers++;
		}
	}
	return rc == ERR_BUSY ? OK : rc;
}

/* Returns the number of snapshots for which it has taken a step, or an error. */
static int verify_snapshots(struct standby_copy *c)
{
	int count = 0;

	for (unsigned i = 0; i < c->count; i++) {
		struct staging *s = c->partitions[i].staging;

		if (s == NULL || !staging_is_verifying(s))
			continue;
		int rc = staging_verify(s);

		if (rc < 0) {
			standby_copy_need_snapshot(c, i);
			return rc;
		}
		count++;
	}
	return count;
}

/* An erasure must not wait until the transfers can continue. */
static void pause_snapshots(struct standby_copy *c)
{
	for (unsigned i = 0; i < c->count; i++)
		if (c->partitions[i].staging != NULL && staging_pause(c->partitions[i].staging) < 0)
			standby_copy_need_snapshot(c, i);
}

static int pull_snapshots(struct puller *p)
{
	static const struct read_kind rows = { TM__READ_STANDBY__KIND__ROWS, prepare_rows,
					       take_rows };
	uint64_t end_ms = clock_boot_ms() + SNAPSHOTS_MILLISECONDS;
	int rc;

	do {
		rc = begin_transfers(p->copy);
		if (rc == OK)
			rc = pull(p, &rows, NULL);
		int steps = rc < 0 ? 0 : verify_snapshots(p->copy);

		if (steps != 0)
			rc = steps;
	} while (rc > 0 && clock_boot_ms() < end_ms);
	return MIN(rc, OK);
}

/* ---- erasures (SB8) ---- */

static bool prepare_collection(struct puller *p, const Tm__SyncPoint *point, Tm__ReadStandby *read)
{
	(void)point;
	read->ticket = p->tickets[read->partition];
	read->age_seconds = eraser_collection_seconds(p->eraser);
	return eraser_awaits_leader(p->eraser, (partition_id){ (uint16_t)read->partition }) != 0;
}

/* The eraser's round cannot end while it waits for this partition. */
static int take_collection(struct puller *p, const Tm__StandbyAnswer *answer)
{
	partition_id id = { (uint16_t)answer->partition };

	p->tickets[id.v] = answer->done ? 0 : answer->ticket;
	if (answer->done)
		eraser_leader_is_done(p->eraser, id, eraser_awaits_leader(p->eraser, id),
				      (log_seq){ answer->seq });
	return OK;
}

static void report_erased(struct puller *p, uint64_t id)
{
	for (size_t i = 0; i < p->report.n_erased; i++)
		if (p->erased[i] == id)
			return;
	if (p->report.n_erased < STANDBY_ERASURES_MAX)
		p->erased[p->report.n_erased++] = id;
}

/* The copy has reached the point, and so has the deletions that preceded its erasures. The report
 * also names earlier erasures, because a new leader of partition 0 has not heard of them. */
static int serve_erasures(struct puller *p, const Tm__SyncPoint *point)
{
	static const struct read_kind collection = { TM__READ_STANDBY__KIND__COLLECT,
						     prepare_collection, take_collection };
	uint64_t earlier[STANDBY_ERASURES_MAX];
	size_t earlier_count = eraser_list_done(p->eraser, earlier, STANDBY_ERASURES_MAX);

	assert(standby_has_reached(point, p->copy->held)); /* SB8 */
	p->report.n_erased = 0;
	for (size_t i = 0; i < point->n_erasures && i < STANDBY_ERASURES_MAX; i++)
		if (point->erasures[i] != 0 &&
		    eraser_request(p->eraser, point->erasures[i]).is_done)
			report_erased(p, point->erasures[i]);
	for (size_t i = 0; i < earlier_count; i++)
		report_erased(p, earlier[i]);
	int rc = pull(p, &collection, point);

	return MIN(rc, OK);
}

/* ---- repairs of the main site (SB9) ---- */

/* Returns the next request, or NULL. The main site repeats one whose answer is lost. */
static const Tm__StandbyChunk *supply_chunk(struct puller *p, Tm__StandbyChunk chunk)
{
	Tm__StandbyRequest request = TM__STANDBY_REQUEST__INIT;
	partition_id id = { (uint16_t)chunk.partition };
	struct buf value = { 0 };

	if (chunk.partition >= p->copy->count)
		return NULL;
	(void)flusher_flush_partition(p->copy->db->flusher, id); /* for the newest chunks */
	if (standby_read_chunk(p->copy->db, NULL, id, chunk.key, &value) == OK)
		chunk.value = (ProtobufCBinaryData){ value.bytes, (uint8_t *)value.at };
	request.kind = TM__STANDBY_REQUEST__KIND__SUPPLY;
	request.chunk = &chunk;
	const Tm__StandbyResponse *response = standby_link_call(p->link, &request, &p->arena);

	buf_free(&value);
	return response == NULL ? NULL : response->wanted;
}

static void supply_chunks(struct puller *p, const Tm__StandbyChunk *wanted)
{
	uint64_t end_ms = clock_boot_ms() + SUPPLY_MILLISECONDS;

	while (wanted != NULL && clock_boot_ms() < end_ms)
		wanted = supply_chunk(p, *wanted);
}

/* ---- rounds ---- */

static void update_report(struct puller *p)
{
	const struct standby_copy *c = p->copy;
	struct scrub_figures scrub = { 0 };

	if (c->scrubber != NULL)
		scrubber_figures(c->scrubber, &scrub);
	p->report.synced_ms = c->state->point == NULL ? 0 : c->state->point->time_ms;
	p->report.diverged = c->state->diverged;
	p->report.damaged = scrub.damaged;
	p->report.copying = 0;
	for (const struct copied_partition *at = c->partitions; at < c->partitions + c->count; at++)
		p->report.copying += at->staging == NULL ? at->needs_snapshot : is_transferring(at);
}

static void find_damage(struct puller *p)
{
	bool is_due = kv_is_damaged(p->copy->db->state_kv) && clock_boot_ms() >= p->next_scan_ms;

	standby_copy_find_damage(p->copy, is_due);
	if (is_due)
		p->next_scan_ms = clock_boot_ms() + DAMAGE_SCAN_MILLISECONDS;
}

static int accept_point(struct puller *p, const Tm__StandbyResponse *r)
{
	struct standby_copy *c = p->copy;
	Tm__StandbyState next = *c->state;

	if (r->site == NULL || r->point == NULL || r->point->n_seqs != c->count ||
	    r->point->n_versions != c->count)
		return fail(p, malformed);
	p->site = r->site;
	p->report.lacks_epochs = !protocol_has(r->site->protocol, FEATURE_SITE_HISTORY);
	if (r->site->protocol > PROTOCOL_NEWEST)
		return fail(p, "the main site runs a newer release; upgrade the standby");
	if (c->state->diverged)
		return fail(p, diverged);
	if (standby_has_diverged(r->point, c->state->history, c->held))
		return stop_following(p);
	next.history = r->point->history;
	return c->state->history == 0 ? standby_copy_save(c, &next) : OK;
}

static int approach_target(struct puller *p)
{
	Tm__SyncPoint *point = p->target;
	int rc = pull_entries(p);

	if (rc == OK)
		rc = pull_snapshots(p);
	if (rc == OK)
		rc = standby_copy_advance(p->copy, point, p->target_asked_ms);
	return rc == OK && p->eraser != NULL ? serve_erasures(p, point) : rc;
}

static int run_round(struct puller *p)
{
	Tm__StandbyRequest request = TM__STANDBY_REQUEST__INIT;
	int64_t asked_ms = (int64_t)(clock_real_us() / 1000);
	uint64_t began_ms = clock_boot_ms();

	request.kind = TM__STANDBY_REQUEST__KIND__POINT;
	request.report = &p->report;
	const Tm__StandbyResponse *response = standby_link_call(p->link, &request, &p->arena);

	if (response == NULL)
		return fail(p, p->link->error);
	p->round_trip_ms = clock_boot_ms() - began_ms;
	p->problem[0] = '\0';
	supply_chunks(p, response->wanted);
	int rc = accept_point(p, response);

	if (rc == OK)
		rc = check_epochs(p, response->point);
	if (rc < 0)
		return rc;
	find_damage(p);
	if (p->target == NULL) {
		arena_reset(&p->target_arena);
		p->target = arena_copy_message(&p->target_arena, &response->point->base);
		p->target_asked_ms = asked_ms;
	}
	return approach_target(p);
}

int puller_round(struct puller *p)
{
	p->site = NULL;
	arena_reset(&p->arena);
	int rc = run_round(p);

	if (rc != OK && rc != ERR_MISSING && p->problem[0] == '\0')
		(void)g_snprintf(p->problem, sizeof(p->problem), "cannot store the changes: %s",
				 err_name(rc));
	if (rc != OK && rc != ERR_MISSING && p->eraser != NULL &&
	    eraser_figures(p->eraser).is_running)
		pause_snapshots(p->copy);
	update_report(p);
	return rc;
}

void puller_init(struct puller *p)
{
	tm__standby_report__init(&p->report);
	p->report.erased = p->erased;
	p->report.problem = p->problem;
	p->response_bytes = SNAPSHOT_PIECE_BYTES;
	p->tickets = mem_zalloc(p->copy->count, sizeof(*p->tickets));
	p->seen = mem_zalloc(p->copy->count, sizeof(*p->seen));
	arena_init(&p->arena);
	arena_init(&p->target_arena);
	update_report(p);
}

void puller_free(struct puller *p)
{
	arena_free(&p->arena);
	arena_free(&p->target_arena);
	free(p->tickets);
	free(p->seen);
}
