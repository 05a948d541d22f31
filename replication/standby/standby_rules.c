#include "replication/standby/standby_rules.h"

#include "storage/base/mistakes.h"

#include <assert.h>
#include <glib.h>
#include <xxhash.h>

log_seq standby_offered_seq(log_seq applied, log_seq last, uint32_t open_pieces)
{
	assert(open_pieces <= applied.v && applied.v <= last.v); /* SB1 */
	if (mistake_active("standby-gets-uncommitted"))
		return last;
	return (log_seq){ applied.v - open_pieces };
}

static bool is_linking_record(const Tm__Record *r)
{
	if (r->what_case == TM__RECORD__WHAT_DIRECTORY_CHANGED) {
		const Tm__DirectoryRow *row = r->directory_changed->row;

		return row == NULL || (row->push == NULL && row->send_counter.len == 0);
	}
	if (r->what_case == TM__RECORD__WHAT_MESSAGES_ADDED)
		return r->messages_added->cause != NULL; /* from another account */
	return r->what_case == TM__RECORD__WHAT_OUTBOX_CHANGED ||
	       r->what_case == TM__RECORD__WHAT_ACCOUNT_CHANGED ||
	       r->what_case == TM__RECORD__WHAT_ACCOUNT_DELETED ||
	       r->what_case == TM__RECORD__WHAT_QUOTA_CHANGED ||
	       r->what_case == TM__RECORD__WHAT_RIGHTS_CHANGED ||
	       r->what_case == TM__RECORD__WHAT_SHARE_NOTED;
}

bool standby_is_linking(const Tm__Change *change)
{
	for (size_t i = 0; i < change->n_records; i++)
		if (is_linking_record(change->records[i]))
			return true;
	return change->lasting && !mistake_active("standby-arrival-not-linking");
}

Tm__StandbyAnswer__Verdict standby_compare(const Tm__ReadStandby *read, log_seq offered,
					   uint64_t version, uint64_t sum)
{
	if (read->seq > offered.v)
		return TM__STANDBY_ANSWER__VERDICT__DIVERGED;
	if (read->seq > 0 && version == 0)
		return TM__STANDBY_ANSWER__VERDICT__GONE;
	/* A standalone node whose disk was rolled back uses its versions again. */
	bool has_other_bytes = sum != 0 && read->sum != 0 && sum != read->sum &&
			       !mistake_active("standby-trusts-versions");

	return version != read->version || has_other_bytes ? TM__STANDBY_ANSWER__VERDICT__DIVERGED
							   : TM__STANDBY_ANSWER__VERDICT__FOUND;
}

uint64_t standby_entry_sum(const struct log_entry *e)
{
	return XXH3_64bits(e->at, e->bytes);
}

static uint64_t stamp_of(const struct site_poll *poll)
{
	uint64_t stamp = 0;

	for (unsigned i = 0; i < poll->count; i++)
		stamp += poll->answers[i]->row_version;
	return stamp;
}

static Tm__SyncPoint *point_of(const struct site_poll *poll, struct arena *a)
{
	Tm__SyncPoint *point = arena_alloc(a, sizeof(*point));

	tm__sync_point__init(point);
	point->n_seqs = point->n_versions = point->n_epochs = poll->count;
	point->seqs = arena_alloc(a, poll->count * sizeof(uint64_t));
	point->versions = arena_alloc(a, poll->count * sizeof(uint64_t));
	point->epochs = arena_alloc(a, poll->count * sizeof(uint64_t));
	point->time_ms = poll->began_ms;
	point->stamp = stamp_of(poll);
	point->phase = TM__SITE_PHASE__SITE_RETIRED;
	point->n_erasures = poll->answers[0]->n_erasures;
	point->erasures = poll->answers[0]->erasures;
	for (unsigned i = 0; i < poll->count; i++) {
		const Tm__StandbyAnswer *answer = poll->answers[i];

		point->seqs[i] = answer->seq;
		point->versions[i] = answer->version;
		point->epochs[i] = answer->epoch;
		point->history += answer->row->history;
		if (i == 0 || !mistake_active("standby-one-stop-counts"))
			point->phase =
				MIN(point->phase, answer->in_flight ? TM__SITE_PHASE__SITE_ACTIVE
								    : answer->row->phase);
	}
	return point;
}

Tm__SyncPoint *standby_find_point(const struct site_poll *first, const struct site_poll *second,
				  bool *is_busy, struct arena *a)
{
	bool is_proven = true;

	assert(first->count > 0 && first->count == second->count);
	for (unsigned i = 0; i < first->count; i++) {
		if (second->answers[i]->linking_seq > first->answers[i]->seq ||
		    second->answers[i]->row->history != first->answers[i]->row->history) {
			is_busy[i] = true;
			is_proven = mistake_active("standby-single-poll");
		}
	}
	Tm__SyncPoint *point = is_proven ? point_of(first, a) : NULL;

	if (point != NULL && mistake_active("standby-time-of-answer"))
		point->time_ms = second->began_ms;
	return point;
}

bool standby_stamp_is_current(const struct site_poll *poll, uint64_t stamp)
{
	return stamp_of(poll) == stamp || mistake_active("standby-stamp-ignored");
}

/* The write could arrive after the takeover, and turn a retired row into a stopped one. */
bool standby_may_rewrite(const Tm__StandbyRow *row)
{
	return row->phase != TM__SITE_PHASE__SITE_RETIRED ||
	       mistake_active("standby-retired-rewritten");
}

bool standby_may_resume(const Tm__StandbyRow *row)
{
	return row->phase != TM__SITE_PHASE__SITE_RETIRED ||
	       mistake_active("standby-retired-resumes");
}

bool standby_has_diverged(const Tm__SyncPoint *point, uint64_t history, const struct log_pos *held)
{
	for (unsigned i = 0; i < point->n_seqs; i++)
		if (held[i].seq.v > point->seqs[i] ||
		    (held[i].seq.v == point->seqs[i] && held[i].version != point->versions[i]))
			return true;
	return history != 0 && history != point->history &&
	       !mistake_active("standby-history-ignored");
}

bool standby_has_reached(const Tm__SyncPoint *point, const struct log_pos *held)
{
	for (unsigned i = 0; i < point->n_seqs; i++) {
		if (held[i].seq.v > point->seqs[i] && mistake_active("standby-snapshot-ahead"))
			continue;
		if (held[i].seq.v != point->seqs[i] || held[i].version != point->versions[i])
			return false;
	}
	return true;
}

bool standby_applies_early(const Tm__SyncPoint *point)
{
	return point == NULL || mistake_active("standby-applies-on-arrival");
}

bool standby_switch_is_done(const Tm__SyncPoint *point, Tm__SitePhase *ret)
{
	bool is_active = point->phase == TM__SITE_PHASE__SITE_ACTIVE;

	*ret = is_active ? TM__SITE_PHASE__SITE_STOPPED : TM__SITE_PHASE__SITE_RETIRED;
	return point->phase == TM__SITE_PHASE__SITE_RETIRED ||
	       (!is_active && mistake_active("standby-stop-suffices"));
}
