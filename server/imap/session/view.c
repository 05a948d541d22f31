/* view.c: the bitmap gives both directions: a UID's rank is its sequence number, and the n-th
 * element is the UID at position n. CRoaring keeps dense runs as ranges, so a view of a million
 * messages costs kilobytes, and of ten some hundred bytes. */
#include "server/imap/session/view.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <roaring/roaring.h>

enum {
	READ_AT_ONCE = 256,
	NUMBERS_PART =
		16, /* of all messages: for fewer, or more UIDs a message, no table is made */
};

void view_free(struct view *v)
{
	if (v->uids != NULL)
		roaring_bitmap_free(v->uids);
	uidset_free(&v->held);
	*v = (struct view){ 0 };
}

static void add_range(struct view *v, uint32_t lo, uint32_t hi)
{
	if (v->uids == NULL) {
		v->uids = roaring_bitmap_create();
		if (v->uids == NULL)
			abort();
	}
	roaring_bitmap_add_range_closed(v->uids, lo, hi);
	v->exists += hi - lo + 1; /* all of them were new */
	v->run_count = (lo == v->highest + 1 ? v->run_count : 0) + (hi - lo + 1);
	v->highest = hi;
	if (v->uidnext <= hi)
		v->uidnext = hi < UINT32_MAX ? hi + 1 : hi;
}

void view_reset(struct view *v, const struct uidset *all, uint32_t uidnext, modseq seen)
{
	view_free(v);
	for (uint32_t i = 0; i < all->count; i++)
		add_range(v, all->at[i].lo, all->at[i].hi);
	v->seen = seen.v;
	if (uidnext > v->uidnext)
		v->uidnext = uidnext;
}

void view_copy(struct view *v, const struct view *from)
{
	assert(!view_holds(from));
	view_free(v);
	*v = *from;
	if (from->uids != NULL)
		v->uids = roaring_bitmap_copy(from->uids);
	if (v->uids == NULL && from->uids != NULL)
		abort();
	v->held = (struct uidset){ 0 };
}

/* ---- looking ---- */

static bool is_in_run(const struct view *v, uint32_t uid)
{
	return uid <= v->highest && v->highest - uid < v->run_count;
}

modseq view_told(const struct view *v)
{
	uint64_t told = view_holds(v) && v->held_from <= v->seen ? v->held_from - 1 : v->seen;

	return (modseq){ v->withheld_from != 0 && v->withheld_from <= told ? v->withheld_from - 1
									   : told };
}

bool view_holds(const struct view *v)
{
	return v->held.count > 0;
}

bool view_uid_at(const struct view *v, seqno n, msg_uid *ret)
{
	if (n.v < 1 || n.v > v->exists)
		return false;
	if (v->exists - n.v >= v->run_count)
		return roaring_bitmap_select(v->uids, n.v - 1, &ret->v);
	ret->v = v->highest - (v->exists - n.v);
	return true;
}

bool view_has(const struct view *v, msg_uid uid)
{
	return is_in_run(v, uid.v) || (v->uids != NULL && roaring_bitmap_contains(v->uids, uid.v));
}

bool view_seqno_of(const struct view *v, msg_uid uid, seqno *ret)
{
	if (!view_has(v, uid))
		return false;
	ret->v = is_in_run(v, uid.v) ? v->exists - (v->highest - uid.v)
				     : (uint32_t)roaring_bitmap_rank(v->uids, uid.v);
	return true;
}

struct view_numbers view_numbers_make(const struct view *v, size_t count)
{
	struct view_numbers n = { .view = v };
	roaring_uint32_iterator_t it;

	if (v->exists == 0 || count < NUMBERS_PART || count < v->exists / NUMBERS_PART)
		return n;
	n.lowest = roaring_bitmap_minimum(v->uids);
	n.highest = view_highest_uid(v);
	uint64_t span = (uint64_t)n.highest - n.lowest + 1;

	if (span / NUMBERS_PART > v->exists)
		return n;
	n.table = mem_zalloc(span, sizeof(*n.table));
	roaring_init_iterator(v->uids, &it);
	for (uint32_t i = 1; it.has_value; i++) {
		n.table[it.current_value - n.lowest] = i;
		roaring_advance_uint32_iterator(&it);
	}
	return n;
}

void view_numbers_free(struct view_numbers *n)
{
	free(n->table);
	*n = (struct view_numbers){ 0 };
}

bool view_number(const struct view_numbers *n, msg_uid uid, seqno *ret)
{
	if (n->table == NULL)
		return view_seqno_of(n->view, uid, ret);
	if (uid.v < n->lowest || uid.v > n->highest)
		return false;
	ret->v = n->table[uid.v - n->lowest];
	return ret->v != 0;
}

uint32_t view_highest_uid(const struct view *v)
{
	return v->highest;
}

/* `n` ascending UIDs at the end of `ret`. Most often they are neighbours, and one range. */
static void put_ascending(const uint32_t *uids, uint32_t n, struct uidset *ret)
{
	if (n > 0 && uids[n - 1] - uids[0] == n - 1) {
		uidset_add_range(ret, uids[0], uids[n - 1]);
		return;
	}
	for (uint32_t i = 0; i < n; i++)
		uidset_add(ret, uids[i]);
}

/* Returns a UID up to `hi` such that the view has all those from `last` to it. It is less than
 * READ_AT_ONCE before the next gap or `hi`, and takes a logarithmic number of steps. */
static uint32_t skip_neighbours(const struct view *v, uint32_t last, uint32_t hi)
{
	assert(last <= hi);
	for (uint64_t step = READ_AT_ONCE; step >= READ_AT_ONCE;) {
		uint64_t next = (uint64_t)last + 1;

		if (step <= hi - last &&
		    roaring_bitmap_range_cardinality(v->uids, next, next + step) == step) {
			last += (uint32_t)step;
			step *= 2;
		} else {
			step /= 2;
		}
	}
	return last;
}

/* Put the view's UIDs in lo .. hi at the end of `ret`. The cost follows the number of gaps, not of
 * messages, so a client can ask for the head of a long queue. */
static void put_uids(const struct view *v, uint32_t lo, uint32_t hi, struct uidset *ret)
{
	roaring_uint32_iterator_t it;
	uint32_t uids[READ_AT_ONCE];
	uint32_t most = hi - lo < READ_AT_ONCE ? hi - lo + 1 : READ_AT_ONCE;
	uint32_t n;

	if (v->exists == 0)
		return;
	if (is_in_run(v, lo)) {
		uidset_add_range(ret, lo, hi < v->highest ? hi : v->highest);
		return;
	}
	roaring_init_iterator(v->uids, &it);
	if (!roaring_move_uint32_iterator_equalorlarger(&it, lo))
		return;
	do {
		n = roaring_read_uint32_iterator(&it, uids, most);
		while (n > 0 && uids[n - 1] > hi)
			n--;
		put_ascending(uids, n, ret);
		if (n == READ_AT_ONCE && uids[n - 1] - uids[0] == n - 1) {
			uint32_t last = skip_neighbours(v, uids[n - 1], hi);

			uidset_add_range(ret, uids[n - 1], last);
			if (last == hi ||
			    !roaring_move_uint32_iterator_equalorlarger(&it, last + 1))
				return;
		}
	} while (n == READ_AT_ONCE);
}

void view_uids(const struct view *v, struct uidset *ret)
{
	uidset_clear(ret);
	put_uids(v, 1, UINT32_MAX, ret);
}

void view_intersect(const struct view *v, struct uidset *s)
{
	struct uidset both = { 0 };

	if (s->count > 0 && is_in_run(v, s->at[0].lo) && is_in_run(v, uidset_max(s)))
		return;
	for (uint32_t i = 0; i < s->count; i++)
		put_uids(v, s->at[i].lo, s->at[i].hi, &both);
	uidset_free(s);
	*s = both;
}

uint64_t view_count(const struct view *v, const struct uidset *uids)
{
	uint64_t n = 0;

	for (uint32_t i = 0; i < uids->count && v->exists > 0; i++)
		n += roaring_bitmap_range_cardinality(v->uids, uids->at[i].lo,
						      (uint64_t)uids->at[i].hi + 1);
	return n;
}

/* "5:*" uses the number 5, whatever "*" is. */
static bool is_within(const struct seq_set *seqnos, uint32_t exists)
{
	for (uint32_t i = 0; i < seqnos->count; i++)
		if (exists == 0 || seqnos->at[i].lo > exists || seqnos->at[i].hi > exists)
			return false;
	return true;
}

int view_resolve_seqnos(const struct view *v, const struct seq_set *seqnos, struct uidset *ret)
{
	struct uidset numbers = { 0 };
	msg_uid first = { 0 }, last = { 0 };

	static_assert(SEQ_STAR == 0, "is below every bound");
	assert(!seqnos->saved);
	if (!is_within(seqnos, v->exists))
		return ERR_BAD_INPUT;
	seq_set_resolve(seqnos, v->exists, &numbers);
	uidset_clear(ret);
	for (uint32_t i = 0; i < numbers.count; i++) {
		bool there = view_uid_at(v, (seqno){ numbers.at[i].lo }, &first) &&
			     view_uid_at(v, (seqno){ numbers.at[i].hi }, &last);

		assert(there);
		uidset_add_range(ret, first.v, last.v);
	}
	uidset_free(&numbers);
	return OK;
}

/* ---- taking over ---- */

static void hold(struct view *v, const struct uidset *gone, modseq first)
{
	if (gone->count == 0)
		return;
	if (!view_holds(v))
		v->held_from = first.v > v->seen ? first.v : v->seen + 1;
	uidset_union(&v->held, gone);
}

void view_hold(struct view *v, const struct uidset *vanished, modseq first)
{
	struct uidset gone = { 0 };

	uidset_copy(&gone, vanished);
	view_intersect(v, &gone);
	hold(v, &gone, first);
	uidset_free(&gone);
}

void view_hold_missing(struct view *v, const struct uidset *all)
{
	struct uidset gone = { 0 };

	view_uids(v, &gone);
	uidset_subtract(&gone, all);
	hold(v, &gone, (modseq){ 0 });
	uidset_free(&gone);
}

bool view_add(struct view *v, const struct uidset *new_uids)
{
	uint32_t before = v->exists;
	uint32_t from = v->uidnext > 0 ? v->uidnext : 1;

	for (uint32_t i = 0; i < new_uids->count; i++) {
		struct uid_range r = new_uids->at[i];

		if (r.hi >= from)
			add_range(v, r.lo > from ? r.lo : from, r.hi);
	}
	return v->exists > before;
}

void view_advance(struct view *v, modseq seen, uint32_t uidnext)
{
	if (seen.v > v->seen)
		v->seen = seen.v;
	if (uidnext > v->uidnext)
		v->uidnext = uidnext;
}

void view_withhold(struct view *v, modseq change)
{
	if (v->withheld_from == 0 || change.v < v->withheld_from)
		v->withheld_from = change.v;
}

void view_release(struct view *v)
{
	if (v->withheld_from != 0)
		view_fall_back(v, (modseq){ v->withheld_from - 1 });
	v->withheld_from = 0;
}

void view_fall_back(struct view *v, modseq seen)
{
	if (seen.v < v->seen)
		v->seen = seen.v;
}

/* ---- telling ---- */

void view_tell_vanished(struct view *v, struct uidset *gone)
{
	uidset_free(gone);
	*gone = v->held;
	v->held = (struct uidset){ 0 };
	for (uint32_t i = 0; i < gone->count; i++)
		roaring_bitmap_remove_range_closed(v->uids, gone->at[i].lo, gone->at[i].hi);
	v->exists -= (uint32_t)uidset_size(gone);
	if (gone->count == 0 || !is_in_run(v, uidset_max(gone)))
		return;
	v->run_count = v->highest - uidset_max(gone);
	if (v->run_count == 0 && v->exists > 0)
		v->run_count = 1;
	v->highest = v->exists == 0 ? 0 : roaring_bitmap_maximum(v->uids);
}

void view_tell_expunge(struct view *v, void (*tell)(void *data, seqno n), void *data,
		       struct uidset *gone)
{
	for (uint32_t i = v->held.count; i > 0; i--) {
		struct uid_range r = v->held.at[i - 1];
		uint32_t top = (uint32_t)roaring_bitmap_rank(v->uids, r.hi);

		for (uint32_t n = r.hi - r.lo + 1; n > 0; n--) /* held ones are neighbours, too */
			tell(data, (seqno){ top-- });
	}
	view_tell_vanished(v, gone);
}

size_t view_bytes(const struct view *v)
{
	size_t bytes = sizeof(*v) + v->held.capacity * sizeof(*v->held.at);

	return bytes + (v->uids != NULL ? roaring_bitmap_size_in_bytes(v->uids) : 0);
}

static bool is_run_valid(const struct view *v)
{
	if (v->exists == 0)
		return v->highest == 0 && v->run_count == 0;
	uint64_t end = (uint64_t)v->highest + 1;

	return v->highest == roaring_bitmap_maximum(v->uids) && v->run_count > 0 &&
	       roaring_bitmap_contains_range(v->uids, end - v->run_count, end);
}

bool view_check(const struct view *v)
{
	struct uidset uids = { 0 };
	struct uidset held = { 0 };
	bool good;

	view_uids(v, &uids);
	uidset_copy(&held, &v->held);
	uidset_subtract(&held, &uids);
	good = held.count == 0 && uidset_size(&uids) == v->exists && is_run_valid(v) &&
	       (v->exists == 0 || uidset_max(&uids) < v->uidnext) && view_told(v).v <= v->seen;
	uidset_free(&uids);
	uidset_free(&held);
	return good;
}
