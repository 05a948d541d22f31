/* cut_history.c: what happened to an account's mailboxes, and who did it (table history).
 *
 * An entry of the log makes one row for each mailbox that it changes; its key has the entry's
 * number, so rows stand in the order of what happened, which is also that of an account's
 * mod-sequences. Row 0 counts the others. When they take more than HISTORY_MAX_BYTES the older half
 * goes, within the same entry: so each replica has the same rows, however it cuts the log.
 *
 * Rows about failed deliveries are counted separately and have their own limit, so that a sender
 * cannot displace other events with them.
 *
 * The first change of a client says who it is, and table visitor keeps that as long as its results.
 * Each event has a copy: it can be read when the client is long forgotten.
 *
 * Row 0 also counts the failed deliveries, whose rate the leader limits (undelivered.h). The
 * janitor deletes the rows that are older than history.days.
 *
 * A copy or move records both the source and the target UIDs, so `tidemark trace` can follow a
 * message back to its delivery. Since protocol 7, each expunge and each arrival from another
 * account has a cause, and a delivery lists its actions. For records without these fields, a
 * replica writes the same rows as one of an earlier release. */
#include "storage/base/err.h"
#include "storage/state/cut_private.h"

#include <stdlib.h>

struct remembered { /* a row that is being made */
	struct remembered *next;
	account_id account;
	mailbox_id mailbox;
	Tm__HistoryRow row;
};

struct sum {              /* row 0 of an account */
	uint64_t account; /* first: the key */
	uint64_t bytes;
	uint64_t undelivered_bytes; /* a part of `bytes` */
	int64_t oldest;
};

static guint place_hash(gconstpointer key)
{
	const struct remembered *r = key;

	return (guint)(r->mailbox.v * 31 + r->account.v);
}

static gboolean place_equal(gconstpointer a, gconstpointer b)
{
	const struct remembered *x = a, *y = b;

	return x->account.v == y->account.v && x->mailbox.v == y->mailbox.v;
}

void cut_history_init(struct cut_history *h)
{
	visitor_cache_init(&h->own_visitors);
	h->sums = g_hash_table_new(g_int64_hash, g_int64_equal);
	h->rows = g_hash_table_new(place_hash, place_equal);
}

void cut_history_free(struct cut_history *h)
{
	visitor_cache_free(&h->own_visitors);
	g_hash_table_destroy(h->sums);
	g_hash_table_destroy(h->rows);
}

void cut_history_reset(struct cut_history *h)
{
	visitor_cache_clear(&h->own_visitors);
	h->visitors = &h->own_visitors;
	g_hash_table_remove_all(h->sums);
	g_hash_table_remove_all(h->rows);
	h->first = NULL;
	h->rc = OK;
}

/* ---- who ---- */

void cut_use_visitors(struct cut *c, struct visitor_cache *visitors)
{
	visitor_cache_trim(visitors);
	c->history.visitors = visitors;
}

static bool client_of(const Tm__Change *change, client_id *ret)
{
	if (change->client.len != sizeof(ret->b))
		return false;
	memcpy(ret->b, change->client.data, sizeof(ret->b));
	return true;
}

/* The change says it. */
static void keep_visitor(struct cut *c, const Tm__Change *change)
{
	client_id client;

	if (!client_of(change, &client))
		return;
	overlay_put(c->rows, TABLE_VISITOR, key_visitor(&c->key, c->p, client),
		    cut_pack(c, &change->who->base));
	visitor_cache_remove(c->history.visitors, client);
}

static int look_up(struct cut *c, client_id client, Tm__Visitor **ret)
{
	struct span row;
	int rc = overlay_get(c->rows, TABLE_VISITOR, key_visitor(&c->key, c->p, client), &row);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	return visitor_cache_put(c->history.visitors, client, rc == OK ? &row : NULL, ret);
}

int cut_visitor(struct cut *c, Tm__Visitor **ret)
{
	const Tm__Change *change = c->history.change;
	client_id client;

	*ret = change->who;
	if (*ret != NULL || !client_of(change, &client) ||
	    visitor_cache_get(c->history.visitors, client, ret))
		return OK;
	return look_up(c, client, ret);
}

void cut_forget_visitor(struct cut *c, client_id client)
{
	overlay_delete(c->rows, TABLE_VISITOR, key_visitor(&c->key, c->p, client));
	visitor_cache_remove(c->history.visitors, client);
}

/* ---- what ---- */

void cut_history_begin(struct cut *c, const Tm__Change *change)
{
	c->history.change = change;
	c->history.copied = NULL;
	if (change->who != NULL && !change->who->once)
		keep_visitor(c, change);
}

static Tm__HistoryRow *row_of(struct cut *c, uint64_t account, uint64_t mailbox)
{
	const struct remembered place = { .account = { account }, .mailbox = { mailbox } };
	struct remembered *r = g_hash_table_lookup(c->history.rows, &place);

	if (r == NULL) {
		r = arena_alloc(&c->arena, sizeof(*r));
		*r = (struct remembered){
			c->history.first, { account }, { mailbox }, TM__HISTORY_ROW__INIT
		};
		c->history.first = r;
		g_hash_table_add(c->history.rows, r);
	}
	return &r->row;
}

Tm__HistoryEvent *cut_remember(struct cut *c, uint64_t account, uint64_t mailbox,
			       Tm__HistoryKind kind)
{
	if (!c->history.change->remembered)
		return NULL;
	Tm__HistoryRow *row = row_of(c, account, mailbox);
	Tm__HistoryEvent *e = arena_alloc(&c->arena, sizeof(*e));

	tm__history_event__init(e);
	e->kind = kind;
	e->when = c->when;
	int rc = cut_visitor(c, &e->who);
	if (rc < 0)
		c->history.rc = rc;
	row->events = arena_more(&c->arena, row->events, row->n_events, sizeof(*row->events));
	row->events[row->n_events++] = e;
	return e;
}

void cut_history_noted(struct cut *c, const Tm__HistoryNoted *r)
{
	bool has_kind = r->kind != TM__HISTORY_KIND__NO_EVENT;
	Tm__HistoryEvent *e =
		cut_remember(c, r->account, 0, has_kind ? r->kind : TM__HISTORY_KIND__NOT_KEPT);

	if (e == NULL || r->arrival == NULL)
		return;
	if (has_kind && r->kind != TM__HISTORY_KIND__SUBMITTED)
		row_of(c, r->account, 0)->undelivered = true;
	e->at_limit = r->at_limit;
	e->arrivals = arena_alloc(&c->arena, sizeof(*e->arrivals));
	e->arrivals[e->n_arrivals++] = r->arrival;
}

/* ---- how much ---- */

static int sum_of(struct cut *c, uint64_t account, struct sum **ret)
{
	struct span value;

	*ret = g_hash_table_lookup(c->history.sums, &account);
	if (*ret != NULL)
		return OK;
	int rc = overlay_get(
		c->rows, TABLE_HISTORY,
		key_history(&c->key, c->p, (account_id){ account }, 0, (mailbox_id){ 0 }), &value);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	const Tm__HistoryRow *row = rc < 0 ? NULL : row_history(value, &c->arena);
	if (rc == OK && row == NULL)
		return ERR_CORRUPT;
	*ret = arena_zalloc(&c->kept, sizeof(**ret));
	(*ret)->account = account;
	if (row != NULL) {
		(*ret)->bytes = row->bytes;
		(*ret)->undelivered_bytes = row->undelivered_bytes;
		(*ret)->oldest = row->oldest;
	}
	g_hash_table_insert(c->history.sums, &(*ret)->account, *ret);
	return OK;
}

static gboolean put_sum(gpointer key, gpointer value, gpointer data)
{
	const struct sum *s = value;
	struct cut *c = data;
	Tm__HistoryRow row = TM__HISTORY_ROW__INIT;

	(void)key;
	row.bytes = s->bytes;
	row.undelivered_bytes = s->undelivered_bytes;
	row.oldest = s->oldest;
	cut_put_or_delete(
		c, TABLE_HISTORY,
		key_history(&c->key, c->p, (account_id){ s->account }, 0, (mailbox_id){ 0 }),
		s->bytes == 0 ? NULL : &row.base);
	return FALSE;
}

void cut_history_sum(struct cut *c)
{
	(void)g_hash_table_foreach_remove(c->history.sums, put_sum, c);
}

/* ---- what goes ---- */

struct old_row {
	uint64_t number;
	uint64_t bytes;
	int64_t when;
	bool undelivered;
};

struct old_rows {
	struct arena arena, row; /* an account may have much, and many are looked at in one entry */
	struct old_row *at;
	size_t count;
};

static int take_old(void *data, struct span key, struct span value)
{
	struct old_rows *o = data;
	struct key_parts parts;
	const Tm__HistoryRow *row = row_history(value, &o->row);

	if (!key_get(key, &parts) || row == NULL || row->n_events == 0)
		return ERR_CORRUPT;
	o->at = arena_more(&o->arena, o->at, o->count, sizeof(*o->at));
	o->at[o->count++] =
		(struct old_row){ parts.modseq.v, value.bytes + HISTORY_ROW_OVERHEAD_BYTES,
				  row->events[0]->when, row->undelivered };
	arena_reset(&o->row);
	return OK;
}

static int by_number(const void *a, const void *b)
{
	const struct old_row *x = a, *y = b;

	return (x->number > y->number) - (x->number < y->number);
}

static struct kv_range rows_below(struct cut *c, account_id a, uint64_t number)
{
	return (struct kv_range){ key_history(&c->key, c->p, a, 1, (mailbox_id){ 0 }),
				  key_history(&c->key2, c->p, a, number, (mailbox_id){ 0 }) };
}

static void subtract(struct sum *s, const struct old_row *row)
{
	s->bytes -= MIN(row->bytes, s->bytes);
	if (row->undelivered)
		s->undelivered_bytes -= MIN(row->bytes, s->undelivered_bytes);
}

/* Returns the size to which HISTORY_MAX_BYTES applies. */
static uint64_t main_bytes(const struct sum *s)
{
	return s->bytes - MIN(s->undelivered_bytes, s->bytes);
}

/* The oldest rows go until no more than `keep` bytes are left, and none from before `before`. What
 * an entry did stays or goes as a whole. */
static void forget_old(struct cut *c, struct sum *s, const struct old_rows *o, uint64_t keep,
		       int64_t before)
{
	size_t i = 0;

	for (; i < o->count && (main_bytes(s) > keep || o->at[i].when < before ||
				(i > 0 && o->at[i].number == o->at[i - 1].number));
	     i++)
		subtract(s, &o->at[i]);
	s->oldest = i < o->count ? o->at[i].when : 0;
	if (i == o->count)
		s->bytes = s->undelivered_bytes = 0;
	if (i > 0)
		overlay_delete_range(
			c->rows, TABLE_HISTORY,
			rows_below(c, (account_id){ s->account }, o->at[i - 1].number + 1));
}

/* Deletes the older half of the rows about failed deliveries. */
static void forget_undelivered(struct cut *c, struct sum *s, const struct old_rows *o)
{
	for (size_t i = 0; i < o->count && s->undelivered_bytes > UNDELIVERED_MAX_BYTES / 2; i++) {
		if (!o->at[i].undelivered)
			continue;
		subtract(s, &o->at[i]);
		overlay_delete(c->rows, TABLE_HISTORY,
			       key_history(&c->key, c->p, (account_id){ s->account },
					   o->at[i].number, (mailbox_id){ 0 }));
	}
}

/* If the failed deliveries exceed their limit, only they are deleted. */
static int forget(struct cut *c, struct sum *s, uint64_t keep, int64_t before)
{
	struct old_rows o = { .count = 0 };

	arena_init(&o.arena);
	arena_init(&o.row);
	int rc = overlay_iterate(c->rows, TABLE_HISTORY,
				 rows_below(c, (account_id){ s->account }, UINT64_MAX), take_old,
				 &o);
	if (rc == OK && o.count > 0)
		qsort(o.at, o.count, sizeof(*o.at), by_number);
	if (rc == OK && s->undelivered_bytes > UNDELIVERED_MAX_BYTES)
		forget_undelivered(c, s, &o);
	else if (rc == OK)
		forget_old(c, s, &o, keep, before);
	arena_free(&o.row);
	arena_free(&o.arena);
	return rc;
}

/* Its rows go by themselves; what this cut still has to write of it goes here. */
void cut_history_drop(struct cut *c, account_id a)
{
	struct remembered **at = &c->history.first;

	while (*at != NULL)
		if ((*at)->account.v == a.v)
			*at = (*at)->next;
		else
			at = &(*at)->next;
	g_hash_table_remove(c->history.sums, &a.v);
}

int cut_history_forgotten(struct cut *c, const Tm__HistoryForgotten *r)
{
	struct sum *s;
	int rc = sum_of(c, r->account, &s);

	return rc < 0 || s->oldest >= r->before ? rc : forget(c, s, UINT64_MAX, r->before);
}

int cut_history_put(struct cut *c)
{
	int rc = c->history.rc;

	for (const struct remembered *r = c->history.first; rc == OK && r != NULL; r = r->next) {
		struct span value = cut_pack(c, &r->row.base);
		struct sum *s;

		rc = sum_of(c, r->account.v, &s);
		if (rc < 0)
			break;
		overlay_put(c->rows, TABLE_HISTORY,
			    key_history(&c->key, c->p, r->account, c->entry->seq.v, r->mailbox),
			    value);
		if (s->bytes == 0)
			s->oldest = c->when;
		s->bytes += value.bytes + HISTORY_ROW_OVERHEAD_BYTES;
		if (r->row.undelivered)
			s->undelivered_bytes += value.bytes + HISTORY_ROW_OVERHEAD_BYTES;
		if (main_bytes(s) > HISTORY_MAX_BYTES ||
		    s->undelivered_bytes > UNDELIVERED_MAX_BYTES)
			rc = forget(c, s, HISTORY_MAX_BYTES / 2, 0);
	}
	c->history.first = NULL;
	if (g_hash_table_size(c->history.rows) > 0)
		g_hash_table_remove_all(c->history.rows);
	return rc;
}
