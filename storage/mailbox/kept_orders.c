#include "storage/mailbox/kept_orders.h"

#include "storage/base/bisect.h"
#include "storage/base/mem.h"
#include "storage/mailbox/sort_index.h"
#include "storage/mailbox/sort_order.h"

#include <stdlib.h>
#include <string.h>

enum {
	FEW_MESSAGES = 500, /* are sorted fast */
	FEW_CHANGES = 250,  /* are put in or taken out faster than all are sorted */
};

/* ---- a new one ---- */

static void make_room(struct kept_order *o, uint32_t count)
{
	if (count <= o->capacity)
		return;
	o->capacity = count + FEW_CHANGES;
	o->uids = mem_resize(o->uids, o->capacity, sizeof(*o->uids));
}

static void sort_anew(struct kept_order *o, struct sort_index *x, struct span keys,
		      const struct uidset *asked)
{
	const struct sort_row **rows;
	uint32_t count = sort_index_rows(x, asked, &rows);

	sort_order_make(x, (const uint8_t *)keys.at, keys.bytes, rows, count);
	make_room(o, count);
	for (uint32_t i = 0; i < count; i++)
		o->uids[i] = rows[i]->uid;
	free(rows);
	o->count = count;
	o->key_count = keys.bytes;
	memcpy(o->keys, keys.at, keys.bytes);
	uidset_copy(&o->asked, asked);
}

/* ---- one that is kept ---- */

static void take_out(struct kept_order *o, const struct uidset *gone)
{
	uint32_t left = 0;

	if (gone->count == 0)
		return;
	for (uint32_t i = 0; i < o->count; i++)
		if (!uidset_has(gone, o->uids[i]))
			o->uids[left++] = o->uids[i];
	o->count = left;
}

static void put_in(struct kept_order *o, struct sort_index *x, const struct uidset *came)
{
	const struct sort_row **rows;
	uint32_t count = sort_index_rows(x, came, &rows);

	make_room(o, o->count + count);
	for (uint32_t i = 0; i < count; i++) {
		struct bisect b = bisect_all(o->count);

		while (bisect_next(&b))
			bisect_go(&b,
				  sort_order_precedes(x, o->keys, o->key_count,
						      sort_index_row(x, o->uids[b.at]), rows[i]));
		memmove(o->uids + b.lo + 1, o->uids + b.lo, (o->count++ - b.lo) * sizeof(*o->uids));
		o->uids[b.lo] = rows[i]->uid;
	}
	free(rows);
}

static bool is_by(const struct kept_order *o, struct span keys)
{
	return o->used > 0 && span_eq(span_of((const char *)o->keys, o->key_count), keys);
}

/* False: it is not for these keys, or too much has changed. */
static bool bring_up(struct kept_order *o, struct sort_index *x, struct span keys,
		     const struct uidset *asked)
{
	struct uidset came = { 0 }, gone = { 0 };

	if (!is_by(o, keys))
		return false;
	uidset_copy(&came, asked);
	uidset_subtract(&came, &o->asked);
	uidset_copy(&gone, &o->asked);
	uidset_subtract(&gone, asked);
	bool few = uidset_size(&came) + uidset_size(&gone) <= FEW_CHANGES;

	if (few) {
		take_out(o, &gone);
		put_in(o, x, &came);
		uidset_copy(&o->asked, asked);
	}
	uidset_free(&came);
	uidset_free(&gone);
	return few;
}

static struct kept_order *find(struct kept_orders *k, struct sort_index *x, struct span keys,
			       const struct uidset *asked)
{
	struct kept_order *oldest = &k->at[1];

	if (uidset_size(asked) <= FEW_MESSAGES) {
		sort_anew(&k->at[0], x, keys, asked);
		return &k->at[0];
	}
	for (struct kept_order *o = &k->at[1]; o < k->at + KEPT_ORDERS; o++) {
		if (is_by(o, keys) && uidset_eq(&o->asked, asked))
			return o;
		if (o->used < oldest->used)
			oldest = o;
	}
	for (struct kept_order *o = &k->at[1]; o < k->at + KEPT_ORDERS; o++)
		if (bring_up(o, x, keys, asked))
			return o;
	sort_anew(oldest, x, keys, asked);
	return oldest;
}

uint32_t kept_orders_get(struct kept_orders *k, struct sort_index *x, struct span keys,
			 const struct uidset *asked, const uint32_t **ret)
{
	struct kept_order *o = find(k, x, keys, asked);

	o->used = ++k->uses;
	*ret = o->uids;
	return o->count;
}

size_t kept_orders_bytes(const struct kept_orders *k)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < KEPT_ORDERS; i++)
		bytes += k->at[i].capacity * sizeof(*k->at[i].uids) +
			 k->at[i].asked.capacity * sizeof(struct uid_range);
	return bytes;
}

void kept_orders_free(struct kept_orders *k)
{
	for (unsigned i = 0; i < KEPT_ORDERS; i++) {
		free(k->at[i].uids);
		uidset_free(&k->at[i].asked);
	}
	*k = (struct kept_orders){ 0 };
}
