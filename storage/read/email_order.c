#include "storage/read/email_order.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/rank_sort.h"
#include "storage/mailbox/sort_order.h"
#include "storage/read/sort_facts.h"

#include <glib.h>
#include <stdlib.h>

enum {
	FEW_PART = 8,    /* of the mails that are not known */
	LOOK_MAILS = 64, /* between two looks at mail_ids */
};

struct comparator {
	const Tm__EmailOrder *is; /* NULL: the last one, by date, newest first */
	struct bits with;         /* those with the keyword */
	uint32_t *places;         /* of those with a text, or a date of their own, by number */
};

struct email_order {
	const Tm__QueryEmails *query;
	struct comparator at[SORT_CRITERIA_MAX + 1];
	size_t count;
	bool needs_mails;

	/* What is read of them. */
	struct sort_index *index; /* the account's, or one of its own; NULL: not begun */
	bool own;                 /* only of what was found */
	uint32_t done;            /* Emails up to this number */
	struct sort_maker maker;
	struct buf shape_bytes;
	struct arena arena;
};

/* ---- life ---- */

static enum sort_key key_of(const struct comparator *c)
{
	return c->is == NULL ? SORT_ARRIVAL : (enum sort_key)c->is->key;
}

static bool is_descending(const struct comparator *c)
{
	return c->is == NULL || c->is->descending;
}

/* By what stands in the mail itself. */
static bool needs_mails(enum sort_key key)
{
	return key != 0 && key != SORT_ARRIVAL && key != SORT_SIZE;
}

static bool is_good(const Tm__EmailOrder *o)
{
	if (o->key != 0)
		return o->key < SORT_KEYS && o->key != SORT_NOTE && o->key != SORT_RELEVANCY;
	return email_keyword_is_good(o->keyword);
}

int email_order_new(const Tm__QueryEmails *q, struct email_order **ret)
{
	if (q->n_sort > SORT_CRITERIA_MAX)
		return ERR_BAD_INPUT;
	for (size_t i = 0; i < q->n_sort; i++)
		if (!is_good(q->sort[i]))
			return ERR_BAD_INPUT;
	struct email_order *o = g_new0(struct email_order, 1);

	bool by_arrival = false;

	o->query = q;
	for (; o->count < q->n_sort; o->count++) {
		o->at[o->count].is = q->sort[o->count];
		o->needs_mails = o->needs_mails || needs_mails(key_of(&o->at[o->count]));
		by_arrival = by_arrival || key_of(&o->at[o->count]) == SORT_ARRIVAL;
	}
	o->count += !by_arrival; /* newest first */
	arena_init(&o->arena);
	*ret = o;
	return OK;
}

void email_order_free(struct email_order **oo)
{
	struct email_order *o = *oo;

	*oo = NULL;
	if (o == NULL)
		return;
	for (size_t i = 0; i < o->count; i++) {
		bits_free(&o->at[i].with);
		free(o->at[i].places);
	}
	sort_index_unref(&o->index);
	sort_maker_free(&o->maker);
	buf_free(&o->shape_bytes);
	arena_free(&o->arena);
	g_free(o);
}

bool email_order_asks(const struct email_order *o)
{
	return o != NULL && o->needs_mails;
}

/* ---- reading mails ---- */

static void use_own_index(struct email_order *o)
{
	sort_index_unref(&o->index);
	o->index = sort_index_new();
	o->own = true;
	o->done = 0;
}

static void begin(struct email_order *o, const struct email_view *v, const struct bits *found)
{
	mail_ids_lock(v->ids);
	o->index = sort_index_ref(mail_ids_sorted(v->ids));
	mail_ids_unlock(v->ids);
	sort_index_lock(o->index);
	o->done = sort_index_known(o->index);
	sort_index_unlock(o->index);
	if (o->done >= v->email_count || bits_size(found) >= (v->email_count - o->done) / FEW_PART)
		return;
	use_own_index(o);
}

struct unread {
	uint32_t email;
	struct message_info mail;
};

static unsigned take_unread(struct email_order *o, const struct email_view *v,
			    const struct bits *found, struct unread at[static LOOK_MAILS])
{
	unsigned count = 0;

	mail_ids_lock(v->ids);
	while (count < LOOK_MAILS && ++o->done < v->email_count)
		if (!o->own || bits_has(found, o->done))
			at[count++] = (struct unread){ o->done, email_mail(v, o->done) };
	mail_ids_unlock(v->ids);
	return count;
}

/* Another reader may have added it meanwhile. ERR_MISSING: it is lost, and the index is shared. */
static int read_mail(struct email_order *o, const struct email_view *v, const struct unread *m)
{
	struct sort_facts f = { .uid = m->email,
				.size = (uint32_t)m->mail.size,
				.arrival = m->mail.internaldate };
	const struct shape *shape;

	arena_reset(&o->arena);
	int rc = email_read_shape(v, &m->mail, &o->shape_bytes, &o->arena, &shape);

	if (rc == ERR_NOT_FOUND)
		return OK; /* it has gone */
	if (rc == ERR_MISSING && o->own)
		sort_facts_make_lost(&f);
	else if (rc == OK)
		sort_facts_make(&o->maker, shape, &f);
	else
		return rc;
	sort_index_lock(o->index);
	if (sort_index_known(o->index) < f.uid)
		sort_index_add(o->index, &f);
	sort_index_unlock(o->index);
	return OK;
}

int email_order_learn(struct email_order *o, const struct email_view *v, const struct bits *found,
		      uint64_t until)
{
	struct unread at[LOOK_MAILS];
	unsigned count;
	int rc = OK;

	if (!o->needs_mails)
		return 0;
	if (o->index == NULL)
		begin(o, v, found);
	while (rc == OK && (count = take_unread(o, v, found, at)) > 0) {
		for (unsigned i = 0; i < count && rc == OK; i++)
			rc = read_mail(o, v, &at[i]);
		if (rc == ERR_MISSING) {
			use_own_index(o);
			rc = OK;
		}
		if (rc == OK && sort_index_bytes(o->index) > SORT_INDEX_MAX_BYTES)
			rc = ERR_TOO_BIG;
		if (rc == OK && clock_boot_ms() >= until)
			return 1;
	}
	if (rc != OK)
		return rc;
	sort_index_lock(o->index);
	sort_index_know(o->index, v->email_count - 1);
	sort_index_unlock(o->index);
	return 0;
}

/* ---- numbers ---- */

static struct uidset numbers_of(const struct bits *found)
{
	struct bits_walk w = { .of = found };
	struct uidset ret = { 0 };
	uint32_t n;

	while (bits_next(&w, &n))
		uidset_add(&ret, n);
	return ret;
}

/* Where each of `found` stands in the order of this key; equal ones at the same place. */
static uint32_t *find_places(const struct email_order *o, const struct email_view *v,
			     enum sort_key key, const struct bits *found)
{
	uint32_t *places = mem_zalloc(v->email_count, sizeof(*places)), place = 0;
	const struct sort_row **by_number = mem_zalloc(v->email_count, sizeof(*by_number));
	const struct sort_row **rows;
	struct uidset numbers = numbers_of(found);
	const uint32_t *order;
	uint8_t k = (uint8_t)key;

	sort_index_lock(o->index);
	uint32_t count = sort_index_rows(o->index, &numbers, &rows);

	for (uint32_t i = 0; i < count; i++)
		by_number[rows[i]->uid] = rows[i];
	count = sort_index_sorted(o->index, &k, 1, &numbers, &order);
	for (uint32_t i = 0; i < count; i++) {
		place += i == 0 || sort_order_compare(o->index, key, by_number[order[i - 1]],
						      by_number[order[i]]) != 0;
		places[order[i]] = place;
	}
	sort_index_unlock(o->index);
	uidset_free(&numbers);
	free(rows);
	free(by_number);
	return places;
}

static void prepare(struct email_order *o, const struct email_view *v, const struct bits *all,
		    const struct bits *found)
{
	for (size_t i = 0; i < o->count; i++) {
		struct comparator *c = &o->at[i];

		if (key_of(c) == 0) {
			c->with = email_bits(v);
			email_bits_of_keyword(v, c->is->keyword, all, &c->with);
		} else if (needs_mails(key_of(c))) {
			c->places = find_places(o, v, key_of(c), found);
		}
	}
}

static uint64_t number_of(const struct comparator *c, const struct mail_email *emails, uint32_t n)
{
	uint64_t number;

	if (c->places != NULL)
		number = c->places[n];
	else if (c->with.words != NULL)
		number = bits_has(&c->with, n);
	else if (key_of(c) == SORT_SIZE)
		number = emails[n].size;
	else
		number = (uint64_t)emails[n].received ^ (uint64_t)1 << 63;
	return is_descending(c) ? ~number : number;
}

/* ---- what is equal ---- */

static bool is_equal(const struct email_order *o, const struct mail_email *emails, uint32_t a,
		     uint32_t b)
{
	for (size_t i = 0; i < o->count; i++)
		if (number_of(&o->at[i], emails, a) != number_of(&o->at[i], emails, b))
			return false;
	return true;
}

struct placed {
	uint64_t mailbox;
	uint32_t uid;
	uint32_t email;
};

/* Its first visible message. */
static struct placed place_of(const struct email_view *v, uint32_t email)
{
	struct placed first = { UINT64_MAX, UINT32_MAX, email };

	for (const struct mail_place *p = &mail_ids_all(v->ids)[email].at; p != NULL;
	     p = email_next_place(v, p)) {
		uint64_t mailbox = mail_ids_box_at(v->ids, p->box)->id.v;
		bool before =
			mailbox < first.mailbox || (mailbox == first.mailbox && p->uid < first.uid);

		if (before && email_at(v, p, NULL) != NULL) {
			first.mailbox = mailbox;
			first.uid = p->uid;
		}
	}
	return first;
}

static int newest_first(const void *a, const void *b)
{
	const struct placed *x = a, *y = b;

	if (x->mailbox != y->mailbox)
		return x->mailbox > y->mailbox ? -1 : 1;
	return (x->uid < y->uid) - (x->uid > y->uid);
}

static void order_equals(const struct email_view *v, uint32_t *at, uint32_t count)
{
	struct placed *places = mem_alloc(count * sizeof(*places));

	for (uint32_t i = 0; i < count; i++)
		places[i] = place_of(v, at[i]);
	qsort(places, count, sizeof(*places), newest_first);
	for (uint32_t i = 0; i < count; i++)
		at[i] = places[i].email;
	free(places);
}

/* ---- the list ---- */

/* With as much room again behind them, for rank_sort(). */
static struct ranked *items_of(const struct bits *found, uint32_t count)
{
	struct ranked *at = mem_resize(NULL, (size_t)count * 2, sizeof(*at));
	struct bits_walk w = { .of = found };

	for (uint32_t i = 0; bits_next(&w, &at[i].item); i++)
		continue;
	return at;
}

/* Leave the first Email of each thread. */
static void collapse(const struct email_view *v, struct email_list *l)
{
	const struct mail_email *emails = mail_ids_all(v->ids);
	struct bits seen = thread_bits(v);
	uint32_t left = 0;

	for (uint32_t i = 0; i < l->count; i++)
		if (bits_add_new(&seen, emails[l->at[i]].thread))
			l->at[left++] = l->at[i];
	l->count = left;
	bits_free(&seen);
}

struct email_list email_order_make(struct email_order *o, const struct email_view *v,
				   const struct bits *all, const struct bits *found)
{
	const struct mail_email *emails = mail_ids_all(v->ids);
	uint32_t count = (uint32_t)bits_size(found);
	struct ranked *items = items_of(found, count);
	struct email_list l = { mem_alloc(count * sizeof(*l.at)), count };

	prepare(o, v, all, found);
	for (size_t c = o->count; c-- > 0;) {
		for (uint32_t i = 0; i < count; i++)
			items[i].rank = number_of(&o->at[c], emails, items[i].item);
		rank_sort(items, items + count, count);
	}
	for (uint32_t i = 0; i < count; i++)
		l.at[i] = items[i].item;
	for (uint32_t from = 0, i = 1; i <= l.count; i++) {
		if (i < l.count && items[i - 1].rank == items[i].rank &&
		    is_equal(o, emails, l.at[i - 1], l.at[i]))
			continue;
		if (i - from > 1)
			order_equals(v, l.at + from, i - from);
		from = i;
	}
	free(items);
	if (o->query->collapse_threads)
		collapse(v, &l);
	return l;
}
