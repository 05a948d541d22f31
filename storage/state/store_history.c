/* store_history.c: what happened to an account's mailboxes (cut_history.c) and to the flags of its
 * messages (cut_flagging.c). */
#include "storage/base/err.h"
#include "storage/base/time_units.h"
#include "storage/state/flaggings.h"
#include "storage/state/receipt_rows.h"
#include "storage/state/store_private.h"

/* The keys of all three tables begin with the same fields. `end` may be NULL, and is excluded. */
static int walk_behind(struct store_snapshot *s, partition_id p, enum table t,
		       const struct history_place *from, const struct history_place *end,
		       kv_row_fn fn, void *data)
{
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = t,
				   .account = from->account,
				   .modseq = { from->number },
				   .mailbox = { from->number == 0 ? UINT64_MAX
								  : from->mailbox.v + 1 } };
	struct store_range r;

	store_walk_init(&r, s, &parts, 1);
	r.range.lo = key_put_prefix(&r.lo, &parts, 3);
	if (end != NULL) {
		parts.modseq.v = end->number;
		parts.mailbox = end->mailbox;
		r.range.hi = key_put_prefix(&r.hi, &parts, 3);
	}
	return store_walk_run(&r, t, fn, data);
}

struct history_walk {
	struct arena *a;
	int (*fn)(void *data, uint64_t number, mailbox_id m, Tm__HistoryRow *row);
	void *data;
};

static int history_row(void *data, struct span key, struct span value)
{
	const struct history_walk *w = data;
	struct key_parts parts;
	Tm__HistoryRow *row = row_history(value, w->a);

	return row == NULL || !key_get(key, &parts)
		       ? ERR_CORRUPT
		       : w->fn(w->data, parts.modseq.v, parts.mailbox, row);
}

int store_history(struct store_snapshot *s, partition_id p, const struct history_place *from,
		  struct arena *a,
		  int (*fn)(void *data, uint64_t number, mailbox_id m, Tm__HistoryRow *row),
		  void *data)
{
	struct history_walk w = { a, fn, data };

	return walk_behind(s, p, TABLE_HISTORY, from, NULL, history_row, &w);
}

/* ---- flags ---- */

/* Merges table flagging with table flag_log, so that each hour of a mailbox appears as one row. */
struct flagging_walk {
	struct store_snapshot *s;
	partition_id partition;
	struct arena *a;
	int (*fn)(void *data, uint64_t hour, mailbox_id m, Tm__FlaggingRow *row);
	void *data;
	int result; /* of fn; not OK: the walk has ended */

	struct history_place at; /* the rows up to it are delivered, or are in `joined` */
	bool is_joining;
	struct flaggings joined;
	struct arena joined_arena;
};

static int deliver_flagging(struct flagging_walk *w, uint64_t hour, mailbox_id m, struct span value)
{
	Tm__FlaggingRow *row = row_flagging(value, w->a);

	w->result = row == NULL ? ERR_CORRUPT : w->fn(w->data, hour, m, row);
	return w->result;
}

static int flagging_row(void *data, struct span key, struct span value)
{
	struct key_parts parts;

	return key_get(key, &parts) ? deliver_flagging(data, parts.modseq.v, parts.mailbox, value)
				    : ERR_CORRUPT;
}

/* Delivers the joined row, and the rows of table flagging from there to `end`. */
static int deliver_before(struct flagging_walk *w, const struct history_place *end)
{
	if (w->is_joining)
		(void)deliver_flagging(w, w->at.number, w->at.mailbox,
				       flaggings_pack(&w->joined, &w->joined_arena));
	w->is_joining = false;
	if (w->result != OK)
		return w->result;
	int rc = walk_behind(w->s, w->partition, TABLE_FLAGGING, &w->at, end, flagging_row, w);

	return rc < 0 ? rc : w->result;
}

static int begin_join(struct flagging_walk *w, const struct history_place *at)
{
	struct key k;
	int rc = store_lookup(w->s, TABLE_FLAGGING,
			      key_flagging(&k, store_pgen(w->s->store, w->partition), at->account,
					   at->number, at->mailbox));

	flaggings_free(&w->joined);
	arena_reset(&w->joined_arena);
	w->joined = (struct flaggings){ .arena = &w->joined_arena };
	w->at = *at;
	w->is_joining = true;
	if (rc == OK)
		rc = flaggings_load(&w->joined, buf_span(&w->s->value));
	return rc == ERR_NOT_FOUND ? OK : rc;
}

static int run_row(void *data, struct span key, struct span value)
{
	struct flagging_walk *w = data;
	struct key_parts parts;
	int rc = OK;

	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	const struct history_place at = { parts.account, parts.modseq.v, parts.mailbox };

	if (!w->is_joining || at.number != w->at.number || at.mailbox.v != w->at.mailbox.v) {
		rc = deliver_before(w, &at);
		if (rc == OK)
			rc = begin_join(w, &at);
	}
	return rc == OK ? flaggings_append(&w->joined, value) : rc;
}

int store_flagging(struct store_snapshot *s, partition_id p, const struct history_place *from,
		   struct arena *a,
		   int (*fn)(void *data, uint64_t hour, mailbox_id m, Tm__FlaggingRow *row),
		   void *data)
{
	struct flagging_walk w = {
		.s = s, .partition = p, .a = a, .fn = fn, .data = data, .at = *from
	};

	arena_init(&w.joined_arena);
	int rc = walk_behind(s, p, TABLE_FLAG_LOG, from, NULL, run_row, &w);
	if (rc == OK)
		rc = deliver_before(&w, NULL);
	flaggings_free(&w.joined);
	arena_free(&w.joined_arena);
	return rc < 0 ? rc : OK;
}

/* ---- how old it is ---- */

struct ages_walk {
	struct arena a;
	enum table table;
	account_id account; /* of the last row */
	int64_t oldest;
	bool found;
};

/* Row 0 is an account's first. */
static int first_row(void *data, struct span key, struct span value)
{
	struct ages_walk *w = data;
	const Tm__HistoryRow *row = NULL;
	const Tm__FlaggingRow *flags = NULL;
	const Tm__DepartureRow *departures = NULL;
	struct key_parts parts;

	if (w->table == TABLE_HISTORY)
		row = row_history(value, &w->a);
	else if (w->table == TABLE_FLAGGING || w->table == TABLE_FLAG_LOG)
		flags = row_flagging(value, &w->a);
	else
		departures = row_departure(value, &w->a);
	if ((row == NULL && flags == NULL && departures == NULL) || !key_get(key, &parts))
		return ERR_CORRUPT;
	w->account = parts.account;
	w->oldest = row != NULL ? row->oldest : flags != NULL ? flags->oldest : departures->oldest;
	if (w->table == TABLE_FLAG_LOG) /* it has no row 0 */
		w->oldest = (int64_t)(parts.modseq.v * HOUR_SECONDS);
	w->found = true;
	return 1;
}

/* Reads an account's summary, or else all its receipts. */
static int oldest_receipt(void *data, struct span key, struct span value)
{
	struct ages_walk *w = data;
	struct key_parts parts;
	struct receipt_row row;

	if (!key_get(key, &parts) || receipt_row_get(value, &row) < 0)
		return ERR_CORRUPT;
	if (w->found && parts.account.v != w->account.v)
		return 1;
	if (!w->found || row.when < w->oldest)
		w->oldest = row.when;
	w->account = parts.account;
	w->found = true;
	return parts.hash == 0 ? 1 : OK;
}

static int ages(struct store_snapshot *s, partition_id p, enum table table,
		int (*fn)(void *data, account_id a, int64_t oldest), void *data)
{
	struct key_parts parts = { .p = store_pgen(s->store, p), .table = table };
	struct store_range r;
	struct ages_walk w = { .table = table, .found = true };
	int rc = OK;

	arena_init(&w.a);
	store_walk_init(&r, s, &parts, 0);
	while (rc == OK && w.found) {
		w.found = false;
		rc = store_walk_run(&r, table, table == TABLE_RECEIPT ? oldest_receipt : first_row,
				    &w);
		if (rc == OK && w.found)
			rc = fn(data, w.account, w.oldest);
		parts.account.v = w.account.v + 1;
		r.range.lo = key_put_prefix(&r.lo, &parts, 1);
		arena_reset(&w.a);
	}
	arena_free(&w.a);
	return rc;
}

int store_histories(struct store_snapshot *s, partition_id p,
		    int (*fn)(void *data, account_id a, int64_t oldest), void *data)
{
	int rc = ages(s, p, TABLE_HISTORY, fn, data);

	if (rc == OK)
		rc = ages(s, p, TABLE_FLAGGING, fn, data);
	if (rc == OK)
		rc = ages(s, p, TABLE_FLAG_LOG, fn, data);
	return rc < 0 ? rc : OK;
}

int store_departures(struct store_snapshot *s, partition_id p,
		     int (*fn)(void *data, account_id a, int64_t oldest), void *data)
{
	int rc = ages(s, p, TABLE_DEPARTURE, fn, data);

	return rc < 0 ? rc : OK;
}

int store_receipts(struct store_snapshot *s, partition_id p,
		   int (*fn)(void *data, account_id a, int64_t oldest), void *data)
{
	int rc = ages(s, p, TABLE_RECEIPT, fn, data);

	return rc < 0 ? rc : OK;
}

/* ---- whose ---- */

struct names_walk {
	struct arena *a;
	int (*fn)(void *data, Tm__MailboxRow *row);
	void *data;
};

static int name_row(void *data, struct span key, struct span value)
{
	const struct names_walk *w = data;
	Tm__MailboxRow *row = row_mailbox(value, w->a);

	(void)key;
	return row == NULL ? ERR_CORRUPT : w->fn(w->data, row);
}

int store_mailbox_names(struct store_snapshot *s, partition_id p, account_id account,
			struct arena *a, int (*fn)(void *data, Tm__MailboxRow *row), void *data)
{
	struct names_walk w = { a, fn, data };
	struct key_parts parts = { .p = store_pgen(s->store, p),
				   .table = TABLE_MAILBOX,
				   .account = account };

	return store_walk(s, &parts, 1, name_row, &w);
}
