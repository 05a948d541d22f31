#include "replication/partition/janitor_erasure.h"

#include "replication/partition/owner.h"
#include "replication/partition/shared.h"
#include "storage/base/account_row.h"
#include "storage/base/clock.h"
#include "storage/base/decode.h"
#include "storage/change/upload_table.h"
#include "storage/state/deletions.h"
#include "storage/state/gone_rows.h"

#include <assert.h>
#include <string.h>

enum {
	TICKET_SHIFT = 32,
	CLOCK_SKEW_SECONDS = 60, /* an earlier leader's clock may be ahead of ours */
	RETRY_SECONDS = 120,     /* longer than any op is retried */
	WAIT_MILLISECONDS = 5000,
};

void janitor_erasure_init(struct janitor_erasure *e, struct partition *p)
{
	*e = (struct janitor_erasure){ .partition = p };
}

bool janitor_erasure_request(struct janitor_erasure *e, uint32_t age_seconds, uint64_t *ticket)
{
	uint32_t number = (uint32_t)*ticket;
	int64_t before = clock_real_seconds() - age_seconds + CLOCK_SKEW_SECONDS;

	if (e->id == 0)
		e->id = g_random_int() | 1;
	if (*ticket >> TICKET_SHIFT == e->id && number > 0 && number <= e->wanted)
		return number <= e->completed ||
		       (number <= e->settled && before <= e->clean_before);
	e->wanted = e->running + 1;
	*ticket = (uint64_t)e->id << TICKET_SHIFT | e->wanted;
	return false;
}

/* A new collection replaces the running one, and serves its tickets too. It has more to delete, so
 * a series of requests could otherwise keep any from settling. */
bool janitor_erasure_start(struct janitor_erasure *e)
{
	if (e->wanted == e->running || e->settled < e->running)
		return false;
	e->running = e->wanted;
	e->next_scan_ms = 0;
	e->includes_messages = atomic_load(&e->partition->owner->node->erases_messages);
	e->mailbox_limit = e->partition->accounts.values.next_mailbox;
	e->before = clock_real_seconds() + CLOCK_SKEW_SECONDS;
	e->has_cursor = false;
	e->makes_anonymous = node_knows(e->partition->owner->node, FEATURE_ANONYMOUS);
	e->last_anonymous = (client_id){ { 0 } };
	return true;
}

bool janitor_erasure_is_due(const struct janitor_erasure *e, uint64_t now_ms)
{
	return e->running > e->completed && now_ms >= e->next_scan_ms;
}

bool janitor_erasure_awaits_upload(const struct janitor_erasure *e)
{
	return e->awaits_upload;
}

bool janitor_erasure_prepare(struct janitor_erasure *e)
{
	if (!e->has_cursor) {
		e->found_work = false;
		e->oldest_awaited = INT64_MAX;
	}
	return e->running > e->completed;
}

/* ---- a scan ---- */

int janitor_erasure_begin_scan(struct janitor_erasure *e, struct store_snapshot *s)
{
	e->snapshot = s;
	return store_count_accounts(s, e->partition->id, &e->accounts);
}

const guid *janitor_erasure_cursor(const struct janitor_erasure *e)
{
	return e->has_cursor ? &e->cursor : NULL;
}

static bool has_deletions(const struct janitor_erasure *e)
{
	return e->includes_messages || e->accounts.deleted > 0;
}

enum body_kind janitor_erasure_classify(const struct janitor_erasure *e,
					const struct candidate_row *row, enum body_kind usual)
{
	if (usual == BODY_EXPIRED || !has_deletions(e) || row->when >= e->before)
		return usual;
	if (row->uploader == 0)
		return row->shape_chunks > 0 ? BODY_MESSAGE : BODY_UPLOAD;
	bool is_deleted = false;

	if (store_was_deleted(e->snapshot, e->partition->id, (account_id){ row->uploader },
			      &is_deleted) != OK)
		return BODY_UNDECIDED;
	return is_deleted ? BODY_ABANDONED : BODY_IGNORED;
}

/* The purge makes the mailbox's bodies unreferenced as of now. */
void janitor_erasure_note_purge(struct janitor_erasure *e, mailbox_id m, bool is_last)
{
	if (!has_deletions(e) || (m.v >= e->mailbox_limit && !is_last))
		return;
	e->found_work = true;
	e->before = clock_real_seconds() + CLOCK_SKEW_SECONDS;
}

static bool any_has_keywords(Tm__ResultFlags *const *flags, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (flags[i]->n_keywords > 0)
			return true;
	return false;
}

static bool has_keywords(const Tm__DedupRow *row, struct arena *a)
{
	const Tm__OpResult *r = decode_arena(&tm__op_result__descriptor, a,
					     span_of(row->result.data, row->result.len));

	if (r == NULL || r->what_case != TM__OP_RESULT__WHAT_STORE)
		return false;
	return any_has_keywords(r->store->changed, r->store->n_changed) ||
	       any_has_keywords(r->store->same, r->store->n_same) ||
	       any_has_keywords(r->store->failed, r->store->n_failed);
}

enum account_status { ACCOUNT_EXISTS, ACCOUNT_IS_DELETED, ACCOUNT_IS_UNKNOWN };

/* Returns the status of the account that a client had logged in to at `when`, or an error. The
 * visitor has the account's name, which is neither its key nor in its partition after a rename. */
static int account_status_of(const struct janitor_erasure *e, const Tm__Visitor *who, int64_t when,
			     struct arena *a)
{
	const struct partition *p = e->partition;
	Tm__AccountRow *row = NULL;

	if (who->account[0] == '\0')
		return ACCOUNT_EXISTS;
	if (node_partition_of(p->owner->node, who->account).v != p->id.v)
		return ACCOUNT_IS_UNKNOWN;
	int rc = store_account_row(e->snapshot, p->id, span_str(who->account), a, &row);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (rc == ERR_NOT_FOUND || row->created > when)
		return e->accounts.deleted > 0 ? ACCOUNT_IS_DELETED : ACCOUNT_IS_UNKNOWN;
	/* Within one second, an account may have been deleted and its name reused. */
	if (row->created == when && e->accounts.deleted > 0 && row->id > 1)
		return ACCOUNT_IS_UNKNOWN;
	return account_answers_to(row, who->account) ? ACCOUNT_EXISTS : ACCOUNT_IS_UNKNOWN;
}

/* The result may belong to an account that exists, so it has to outlast any retry. */
static enum client_fate expire_after_retries(struct janitor_erasure *e, const Tm__DedupRow *row)
{
	if (row->when < clock_real_seconds() - RETRY_SECONDS)
		return CLIENT_EXPIRED;
	e->oldest_awaited = MIN(e->oldest_awaited, row->when);
	return CLIENT_KEPT;
}

static int judge_named_client(struct janitor_erasure *e, client_id c, const Tm__DedupRow *row,
			      const Tm__Visitor *who, struct arena *a)
{
	int status = account_status_of(e, who, row->when, a);

	if (status != ACCOUNT_IS_UNKNOWN)
		return status < 0                 ? status
		       : status == ACCOUNT_EXISTS ? CLIENT_KEPT
						  : CLIENT_EXPIRED;
	if (!e->makes_anonymous)
		return (int)expire_after_retries(e, row);
	return memcmp(c.b, e->last_anonymous.b, sizeof(c.b)) > 0 ? CLIENT_ANONYMOUS : CLIENT_KEPT;
}

/* Without a visitor, nothing says whose keywords a result contains. */
int janitor_erasure_judge_client(struct janitor_erasure *e, client_id c, const Tm__DedupRow *row)
{
	const Tm__Visitor *who = NULL;
	struct arena a;

	if (row->lasting || row->when >= e->before)
		return CLIENT_KEPT;
	arena_init(&a);
	int rc = store_visitor(e->snapshot, e->partition->id, c, &a, &who);

	if (rc == OK)
		rc = judge_named_client(e, c, row, who, &a);
	else if (rc == ERR_NOT_FOUND && e->accounts.deleted > 0 && has_keywords(row, &a))
		rc = (int)expire_after_retries(e, row);
	else if (rc == ERR_NOT_FOUND)
		rc = CLIENT_KEPT;
	arena_free(&a);
	e->found_work = e->found_work || rc > CLIENT_KEPT;
	return rc;
}

bool janitor_erasure_forgets(struct janitor_erasure *e, int64_t oldest, int64_t before)
{
	bool forgets = e->includes_messages && oldest != 0 && before != INT64_MAX &&
		       oldest < before - HISTORY_ERASURE_LAG_SECONDS;

	e->found_work = e->found_work || forgets;
	return forgets;
}

/* ---- its results ---- */

enum verdict { BODY_COLLECT, BODY_KEEP, BODY_AWAIT_READER, BODY_AWAIT_UPLOAD };

static enum verdict judge_early_body(const struct janitor_erasure *e, guid g, enum body_kind kind)
{
	const struct partition *p = e->partition;
	enum upload_use use = upload_table_use(p->accounts.uploads, g);

	if (kind == BODY_UNDECIDED || gone_rows_has_body(p->owner->node->db->gone, g))
		return BODY_AWAIT_READER;
	if (kind == BODY_ABANDONED || use == UPLOAD_FINISHED ||
	    (use == UPLOAD_NOT_OPEN && kind == BODY_MESSAGE))
		return BODY_COLLECT;
	if (use == UPLOAD_OF_ACCOUNT || e->accounts.deleted == 0)
		return BODY_KEEP;
	if (use == UPLOAD_NOT_OPEN)
		return BODY_COLLECT; /* JA1: no op can use these chunks */
	/* An upload of an unknown account has to expire, unless no account can need it. */
	bool has_accounts = e->accounts.existing > 0 ||
			    p->accounts.values.next_account > e->accounts.deleted + 1;

	return has_accounts ? BODY_AWAIT_UPLOAD : BODY_COLLECT;
}

bool janitor_erasure_collects(struct janitor_erasure *e, guid g, enum body_kind kind, int64_t when,
			      bool is_needed)
{
	assert(kind != BODY_IGNORED);
	if (!has_deletions(e))
		return !is_needed;
	enum verdict verdict =
		kind == BODY_EXPIRED && !is_needed ? BODY_COLLECT : judge_early_body(e, g, kind);

	e->found_work = e->found_work || verdict == BODY_COLLECT;
	e->awaits_upload = e->awaits_upload || verdict == BODY_AWAIT_UPLOAD;
	/* A row's time may be that of a purge, long after the account's deletion. */
	if (verdict == BODY_AWAIT_READER)
		e->oldest_awaited = 0;
	if (verdict == BODY_AWAIT_UPLOAD) {
		int64_t stored = upload_table_last_stored(e->partition->accounts.uploads, g);

		e->oldest_awaited = MIN(e->oldest_awaited, MIN(when, stored));
	}
	return verdict == BODY_COLLECT;
}

void janitor_erasure_note_anonymous(struct janitor_erasure *e, client_id c)
{
	assert(memcmp(c.b, e->last_anonymous.b, sizeof(c.b)) > 0);
	e->last_anonymous = c;
}

void janitor_erasure_end_scan(struct janitor_erasure *e, const guid *last_body,
			      bool has_more_results)
{
	e->found_work = e->found_work || has_more_results;
	e->has_cursor = last_body != NULL;
	if (last_body != NULL)
		e->cursor = *last_body;
	if (last_body != NULL || e->found_work)
		return;
	e->settled = e->running;
	e->clean_before = e->oldest_awaited;
	if (e->oldest_awaited != INT64_MAX) {
		e->next_scan_ms = owner_now_ms(e->partition->owner) + WAIT_MILLISECONDS;
		return;
	}
	e->completed = e->running;
	e->awaits_upload = false;
}
