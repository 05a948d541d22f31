/* cut_flagging.c: which flags were set and cleared, and who did it (tables flagging and flag_log).
 *
 * Each row is about a mailbox in one hour (flaggings.h). It is read once in a cut, stays in memory,
 * and is written when the cut ends: so most STOREs cost a look into two hash tables, and no row.
 *
 * Since protocol 7 a change goes into a row of flag_log, one for each run of changes in a mailbox
 * (storage/change/flag_runs.h). A new run reads nothing. Readers join the runs of an hour, and so
 * does a fold, which moves all of an account's runs into table flagging now and then.
 *
 * With an account's first change in a day it is looked how much it has from before. If that is more
 * than FLAGGING_MAX_BYTES, what machines did goes first, from the oldest on, and then whole rows.
 * Row 0 says when the last row was begun. As in cut_history.c all of it depends on the log alone:
 *
 *   FY1  rows in memory are of one hour, that of the present entry or of the run being folded. */
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/mistakes.h"
#include "storage/base/time_units.h"
#include "storage/state/cut_private.h"
#include "storage/state/flaggings.h"

#include <stdlib.h>
#include <xxhash.h>

/* Fewer rows are deleted one by one, because a deleted range slows reads down. */
enum { RANGE_MIN_ROWS = 32 };

struct hour {               /* a row that is being added to */
	mailbox_id mailbox; /* first: the key */
	account_id account;
	uint64_t hour;
	uint64_t run;  /* its first modseq; 0: the row is of table flagging */
	bool left_out; /* there are too many in this hour */
	struct flaggings flags;
	unsigned names;    /* cut_flagging.names when `numbers` was made */
	uint16_t *numbers; /* of names, by slot, from 1; 0: not looked up. NULL: none is */
};

static void free_hour(gpointer data)
{
	flaggings_free(&((struct hour *)data)->flags);
}

void cut_flagging_init(struct cut_flagging *f)
{
	f->hours = g_hash_table_new_full(g_int64_hash, g_int64_equal, NULL, free_hour);
}

void cut_flagging_free(struct cut_flagging *f)
{
	g_hash_table_destroy(f->hours);
}

void cut_flagging_reset(struct cut_flagging *f)
{
	g_hash_table_remove_all(f->hours);
	f->last = NULL;
}

/* ---- rows ---- */

static enum table table_of(const struct hour *h)
{
	return h->run == 0 ? TABLE_FLAGGING : TABLE_FLAG_LOG;
}

static struct span key_of(struct cut *c, const struct hour *h)
{
	return key_put(&c->key, &(struct key_parts){ .p = c->p,
						     .table = table_of(h),
						     .account = h->account,
						     .modseq = { h->hour },
						     .mailbox = h->mailbox,
						     .hash = h->run });
}

/* Returns what it takes. */
static size_t put_hour(struct cut *c, const struct hour *h)
{
	if (h->flags.count == 0) {
		overlay_delete(c->rows, table_of(h), key_of(c, h));
		return 0;
	}
	struct span row = flaggings_pack(&h->flags, &c->arena);
	overlay_put(c->rows, table_of(h), key_of(c, h), row);
	return row.bytes + HISTORY_ROW_OVERHEAD_BYTES;
}

void cut_flagging_put(struct cut *c)
{
	GHashTableIter it;
	gpointer hour;

	g_hash_table_iter_init(&it, c->flagging.hours);
	while (g_hash_table_iter_next(&it, &hour, NULL))
		if (!((const struct hour *)hour)->left_out)
			(void)put_hour(c, hour);
	cut_flagging_reset(&c->flagging);
}

static int summary_of(struct cut *c, account_id a, Tm__FlaggingRow *ret)
{
	struct span value;
	int rc = overlay_get(c->rows, TABLE_FLAGGING,
			     key_flagging(&c->key, c->p, a, 0, (mailbox_id){ 0 }), &value);

	tm__flagging_row__init(ret);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	const Tm__FlaggingRow *row = row_flagging(value, &c->arena);
	if (row == NULL)
		return ERR_CORRUPT;
	*ret = *row;
	return OK;
}

static void put_summary(struct cut *c, account_id a, const Tm__FlaggingRow *row)
{
	cut_put_or_delete(c, TABLE_FLAGGING, key_flagging(&c->key, c->p, a, 0, (mailbox_id){ 0 }),
			  row->oldest == 0 ? NULL : &row->base);
}

/* FY1 */
static void keep_hour(struct cut *c, int64_t when)
{
	uint64_t hour = (uint64_t)when / HOUR_SECONDS;

	if (hour != c->flagging.hour)
		cut_flagging_put(c);
	c->flagging.hour = hour;
}

/* ---- runs ---- */

struct stored_run {
	struct span key, value;
};

struct stored_runs {
	struct arena arena;
	struct stored_run *at;
	size_t count;
};

static int keep_run(void *data, struct span key, struct span value)
{
	struct stored_runs *r = data;

	r->at = arena_more(&r->arena, r->at, r->count, sizeof(*r->at));
	r->at[r->count++] =
		(struct stored_run){ arena_copy(&r->arena, key), arena_copy(&r->arena, value) };
	return OK;
}

static int by_key(const void *a, const void *b)
{
	return span_compare(((const struct stored_run *)a)->key,
			    ((const struct stored_run *)b)->key);
}

/* Deletes the account's runs of the hours before `hour`, and returns them in the order of their
 * keys. The caller frees ret->arena, also after an error. */
static int remove_runs(struct cut *c, account_id a, uint64_t hour, struct stored_runs *ret)
{
	struct key_parts parts = {
		.p = c->p, .table = TABLE_FLAG_LOG, .account = a, .modseq = { hour }
	};

	*ret = (struct stored_runs){ .count = 0 };
	arena_init(&ret->arena);
	cut_flagging_put(c);
	struct kv_range range = { key_put_prefix(&c->key, &parts, 1),
				  key_put_prefix(&c->key2, &parts, 2) };
	int rc = overlay_iterate(c->rows, TABLE_FLAG_LOG, range, keep_run, ret);

	if (rc < 0 || ret->count == 0)
		return rc;
	qsort(ret->at, ret->count, sizeof(*ret->at), by_key);
	if (ret->count >= RANGE_MIN_ROWS)
		overlay_delete_range(c->rows, TABLE_FLAG_LOG, range);
	for (size_t i = 0; ret->count < RANGE_MIN_ROWS && i < ret->count; i++)
		overlay_delete(c->rows, TABLE_FLAG_LOG, ret->at[i].key);
	return OK;
}

/* ---- how much ---- */

struct old_hour {
	uint64_t hour;
	mailbox_id mailbox;
	size_t bytes;
};

struct old_hours {
	struct arena arena;
	struct old_hour *at;
	size_t count;
	size_t bytes, keep; /* at most, if it has to be less */
};

static int take_hour(void *data, struct span key, struct span value)
{
	struct old_hours *o = data;
	struct key_parts parts;

	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	o->at = arena_more(&o->arena, o->at, o->count, sizeof(*o->at));
	o->at[o->count] = (struct old_hour){ parts.modseq.v, parts.mailbox,
					     value.bytes + HISTORY_ROW_OVERHEAD_BYTES };
	o->bytes += o->at[o->count++].bytes;
	return OK;
}

static int by_hour(const void *a, const void *b)
{
	const struct old_hour *x = a, *y = b;

	if (x->hour != y->hour)
		return x->hour < y->hour ? -1 : 1;
	return (x->mailbox.v > y->mailbox.v) - (x->mailbox.v < y->mailbox.v);
}

/* What people did stays; of the row, which may be empty then. */
static int thin_out(struct cut *c, account_id a, struct old_hours *o, struct old_hour *old)
{
	struct hour h = { .account = a, .mailbox = old->mailbox, .hour = old->hour };
	struct span value;

	h.flags.arena = &o->arena;
	int rc = overlay_get(c->rows, TABLE_FLAGGING, key_of(c, &h), &value);
	if (rc == OK)
		rc = flaggings_load(&h.flags, value);
	if (rc == OK) {
		flaggings_forget_crowds(&h.flags);
		o->bytes -= old->bytes;
		old->bytes = put_hour(c, &h);
		o->bytes += old->bytes;
	}
	flaggings_free(&h.flags);
	return rc;
}

static struct kv_range hours_below(struct cut *c, account_id a, uint64_t hour)
{
	return (struct kv_range){ key_flagging(&c->key, c->p, a, 1, (mailbox_id){ 0 }),
				  key_flagging(&c->key2, c->p, a, hour, (mailbox_id){ 0 }) };
}

/* Returns the first hour that is left. */
static uint64_t forget_first(struct cut *c, account_id a, struct old_hours *o, uint64_t before)
{
	size_t i = 0;

	for (; i < o->count && (o->at[i].hour < before || o->bytes > o->keep); i++)
		o->bytes -= o->at[i].bytes;
	if (i > 0) {
		struct kv_range gone = hours_below(c, a, 0);

		gone.hi = key_flagging(&c->key2, c->p, a, o->at[i - 1].hour,
				       (mailbox_id){ o->at[i - 1].mailbox.v + 1 });
		overlay_delete_range(c->rows, TABLE_FLAGGING, gone);
	}
	return i < o->count ? o->at[i].hour : c->flagging.hour;
}

/* Of the hours before this one: what is older than `before` goes, and what is too much. */
static int forget(struct cut *c, account_id a, uint64_t before, Tm__FlaggingRow *summary)
{
	struct old_hours o = { .keep = SIZE_MAX };
	int rc;

	arena_init(&o.arena);
	rc = overlay_iterate(c->rows, TABLE_FLAGGING, hours_below(c, a, c->flagging.hour),
			     take_hour, &o);
	if (rc == OK && o.count > 0)
		qsort(o.at, o.count, sizeof(*o.at), by_hour);
	if (o.bytes > FLAGGING_MAX_BYTES)
		o.keep = FLAGGING_MAX_BYTES / 2;
	for (size_t i = 0; rc == OK && i < o.count && o.bytes > o.keep; i++)
		rc = thin_out(c, a, &o, &o.at[i]);
	if (rc == OK)
		summary->oldest = (int64_t)forget_first(c, a, &o, before) * HOUR_SECONDS;
	arena_free(&o.arena);
	return rc;
}

int cut_flagging_forgotten(struct cut *c, const Tm__HistoryForgotten *r)
{
	account_id a = { r->account };
	Tm__FlaggingRow summary;
	struct stored_runs old;
	int rc = remove_runs(c, a, (uint64_t)MAX(r->before, 0) / HOUR_SECONDS, &old);

	arena_free(&old.arena);
	if (rc == OK)
		rc = summary_of(c, a, &summary);
	if (rc < 0 || summary.oldest == 0 ||
	    summary.oldest / HOUR_SECONDS >= r->before / HOUR_SECONDS)
		return rc;
	keep_hour(c, c->when);
	if ((uint64_t)r->before / HOUR_SECONDS > c->flagging.hour) {
		overlay_delete_range(c->rows, TABLE_FLAGGING, hours_below(c, a, UINT64_MAX));
		cut_flagging_drop(c, a);
		summary.oldest = 0;
	} else {
		rc = forget(c, a, (uint64_t)r->before / HOUR_SECONDS, &summary);
		if (summary.oldest == (int64_t)c->flagging.hour * HOUR_SECONDS &&
		    summary.hour != c->flagging.hour)
			summary.oldest = 0; /* nothing is left */
	}
	put_summary(c, a, &summary);
	return rc;
}

/* Accounts have different days, so that not all are looked at in the same minute. */
static uint64_t day_of(account_id a, uint64_t hour)
{
	return (hour + a.v % 24) / 24;
}

/* The account gets another row. False: it has too many of this hour. */
static int count_row(struct cut *c, account_id a, bool *ret)
{
	Tm__FlaggingRow summary;
	int rc = summary_of(c, a, &summary);

	if (rc == OK && summary.oldest == 0)
		summary.oldest = (int64_t)c->flagging.hour * HOUR_SECONDS;
	else if (rc == OK && day_of(a, summary.hour) != day_of(a, c->flagging.hour))
		rc = forget(c, a, 0, &summary);
	if (summary.hour != c->flagging.hour)
		summary.begun = 0;
	summary.hour = c->flagging.hour;
	*ret = summary.begun < FLAGGING_ROWS_MAX;
	if (rc < 0 || !*ret)
		return rc;
	summary.begun++;
	put_summary(c, a, &summary);
	return OK;
}

/* ---- one change ---- */

/* Makes the row that `row` names the one in memory for its mailbox. A new row is not looked up. */
static int begin_hour(struct cut *c, const struct hour *row, bool is_new, struct hour **ret)
{
	struct span value;
	struct hour *h = arena_alloc(&c->kept, sizeof(*h));
	bool fits = true;

	*h = *row;
	h->flags.arena = &c->kept;
	int rc = is_new ? ERR_NOT_FOUND : overlay_get(c->rows, table_of(h), key_of(c, h), &value);
	if (rc == OK)
		rc = flaggings_load(&h->flags, value);
	else if (rc == ERR_NOT_FOUND)
		rc = h->run == 0 ? count_row(c, h->account, &fits) : OK;
	h->left_out = !fits;
	g_hash_table_add(c->flagging.hours, h);
	*ret = h;
	return rc;
}

/* Where a change is recorded. */
struct flag_change {
	uint64_t account, mailbox, modseq;
	uint64_t run; /* as in FlagsChanged */
};

static int hour_of(struct cut *c, const struct flag_change *f, int64_t when, struct hour **ret)
{
	bool is_new = f->run == 1;
	uint64_t run = f->run == 0 ? 0 : f->modseq - (is_new ? 0 : f->run - 2);
	int rc = OK;

	keep_hour(c, when);
	struct hour *h = c->flagging.last;
	if (h == NULL || h->mailbox.v != f->mailbox)
		h = g_hash_table_lookup(c->flagging.hours, &f->mailbox);
	if (h == NULL || h->run != run || is_new) {
		const struct hour row = { .mailbox = { f->mailbox },
					  .account = { f->account },
					  .hour = c->flagging.hour,
					  .run = run };

		if (h != NULL && !h->left_out)
			(void)put_hour(c, h);
		g_hash_table_remove(c->flagging.hours, &f->mailbox);
		rc = begin_hour(c, &row, is_new || mistake_active("run-not-read"), &h);
	}
	c->flagging.last = rc == OK ? h : NULL;
	*ret = h;
	return rc;
}

static int fold_run(struct cut *c, const struct stored_run *run)
{
	struct key_parts key;
	struct hour *h;

	if (!key_get(run->key, &key))
		return ERR_CORRUPT;
	int rc = hour_of(
		c, &(struct flag_change){ .account = key.account.v, .mailbox = key.mailbox.v },
		(int64_t)(key.modseq.v * HOUR_SECONDS), &h);

	return rc < 0 || h->left_out ? rc : flaggings_append(&h->flags, run->value);
}

/* The limits of table flagging then apply to the runs, too. Counting the runs would cost each of
 * them a read and a write, so a hash chooses the changes that cause a fold. It includes the entry's
 * number, which a client does not know. */
static int fold_if_due(struct cut *c, const struct flag_change *f)
{
	uint8_t numbers[16];
	struct stored_runs runs;

	be64_put(numbers, c->entry->seq.v);
	be64_put(numbers + 8, f->modseq);
	if (f->run == 0 || XXH3_64bits(numbers, sizeof(numbers)) % FLAG_LOG_FOLD_CHANGES != 0)
		return OK;
	int rc = remove_runs(c, (account_id){ f->account }, UINT64_MAX, &runs);

	for (size_t i = 0; rc == OK && i < runs.count; i++)
		rc = fold_run(c, &runs.at[i]);
	arena_free(&runs.arena);
	return rc;
}

/* The number of what a keyword is called; FLAGGING_ROW_MAX_NAMES: it is not told. */
static uint32_t name_of(struct cut *c, struct hour *h, uint32_t slot)
{
	struct span name;

	if (slot >= MAILBOX_KEYWORDS_MAX)
		return FLAGGING_ROW_MAX_NAMES;
	if (h->numbers == NULL || h->names != c->flagging.names)
		h->numbers = arena_zalloc(&c->kept, MAILBOX_KEYWORDS_MAX * sizeof(*h->numbers));
	h->names = c->flagging.names;
	if (h->numbers[slot] == 0) {
		bool known = cut_keyword(c, h->mailbox.v, slot, &name) == OK;

		h->numbers[slot] = (uint16_t)(1 + (known ? flaggings_name(&h->flags, name)
							 : FLAGGING_ROW_MAX_NAMES));
	}
	return h->numbers[slot] - 1u;
}

static bool has_slot(const Tm__FlagSet *set, uint32_t slot)
{
	for (size_t i = 0; i < set->n_keywords; i++)
		if (set->keywords[i] == slot)
			return true;
	return false;
}

static void turn_keywords(struct cut *c, struct hour *h, const Tm__FlagGroup *g, struct turned *t)
{
	for (size_t i = 0; i < g->n_turned_keywords && t->count < FLAGGING_MAX_NAMES; i++) {
		uint32_t name = name_of(c, h, g->turned_keywords[i]);
		bool set = has_slot(g->flags, g->turned_keywords[i]);

		if (name != FLAGGING_ROW_MAX_NAMES)
			t->keywords[t->count++] = (uint16_t)(2 * name + set);
	}
}

static int begin_event(struct cut *c, struct hour *h, struct flagging *e)
{
	Tm__Visitor *who;
	int rc = cut_visitor(c, &who);

	if (rc < 0)
		return rc;
	*e = (struct flagging){ .session = who == NULL ? 0 : who->session,
				.first = (uint32_t)(c->when % HOUR_SECONDS) };
	e->who = flaggings_visitor(&h->flags, who);
	return OK;
}

static bool has_turned(const Tm__FlagGroup *g)
{
	return g->turned != 0 || g->n_turned_keywords > 0;
}

static void add_group(struct cut *c, struct hour *h, const Tm__FlagGroup *g, struct flagging *e)
{
	e->turned = (struct turned){ .set = (uint8_t)(g->turned & g->flags->system),
				     .cleared = (uint8_t)(g->turned & ~g->flags->system) };
	turn_keywords(c, h, g, &e->turned);
	flaggings_add(&h->flags, e, data_span(g->uids));
}

int cut_remember_flags(struct cut *c, const Tm__FlagsChanged *r)
{
	const struct flag_change change = { r->account, r->mailbox, r->modseq, r->run };
	struct hour *h;
	struct flagging e;
	size_t i = 0;

	while (i < r->n_groups && !has_turned(r->groups[i]))
		i++;
	if (i == r->n_groups || !c->history.change->remembered)
		return OK;
	int rc = hour_of(c, &change, c->when, &h);
	if (rc == OK && !h->left_out)
		rc = begin_event(c, h, &e);
	if (rc < 0 || h->left_out)
		return rc;
	e.modseq = r->modseq;
	for (; i < r->n_groups; i++)
		if (has_turned(r->groups[i]))
			add_group(c, h, r->groups[i], &e);
	return fold_if_due(c, &change);
}

int cut_remember_seen(struct cut *c, const Tm__OwnChanged *r)
{
	const struct flag_change change = { r->account, r->mailbox, r->modseq, r->run };
	struct hour *h;
	struct flagging e;

	if (!c->history.change->remembered || r->seen.len + r->unseen.len == 0)
		return OK;
	int rc = hour_of(c, &change, c->when, &h);
	if (rc == OK && !h->left_out)
		rc = begin_event(c, h, &e);
	if (rc < 0 || h->left_out)
		return rc;
	e.modseq = r->modseq;
	e.turned.set = FLAG_SEEN;
	if (r->seen.len > 0)
		flaggings_add(&h->flags, &e, data_span(r->seen));
	e.turned = (struct turned){ .cleared = FLAG_SEEN };
	if (r->unseen.len > 0)
		flaggings_add(&h->flags, &e, data_span(r->unseen));
	return fold_if_due(c, &change);
}

void cut_flagging_drop(struct cut *c, account_id a)
{
	GHashTableIter it;
	gpointer hour;

	g_hash_table_iter_init(&it, c->flagging.hours);
	while (g_hash_table_iter_next(&it, &hour, NULL))
		if (((struct hour *)hour)->account.v == a.v)
			g_hash_table_iter_remove(&it);
	c->flagging.last = NULL;
}
