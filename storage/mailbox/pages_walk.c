/* pages_walk.c: looking at a state and walking through it. What is asked for decides how much is
 * skipped: a summary that says "nothing here" saves its page or directory. */
#include "storage/base/bisect.h"
#include "storage/mailbox/pages_private.h"

const struct page_entry *pages_find(const struct mailbox_pages *p, uint32_t uid)
{
	struct pages_cursor c;

	if (!cursor_find(p, uid, &c))
		return NULL;
	return &p->dirs[c.dir].at.dir->at[c.page].at.page->at[c.at];
}

uint32_t pages_exists(const struct mailbox_pages *p)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->dir_count; i++)
		n += p->dirs[i].count;
	return n;
}

uint32_t pages_unseen(const struct mailbox_pages *p)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->dir_count; i++)
		n += p->dirs[i].unseen;
	return n;
}

uint32_t pages_deleted(const struct mailbox_pages *p)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->dir_count; i++)
		n += p->dirs[i].deleted;
	return n;
}

uint32_t pages_highest_uid(const struct mailbox_pages *p)
{
	return p->dir_count == 0 ? 0 : p->dirs[p->dir_count - 1].last;
}

/* The summary, from `at` on, that holds the n-th message, which there is; *n becomes its place
 * below it. */
static const struct page_summary *summary_of_nth(const struct page_summary *at, uint32_t *n)
{
	while (*n > at->count)
		*n -= (at++)->count;
	return at;
}

uint32_t pages_uid_at(const struct mailbox_pages *p, uint32_t n)
{
	const struct page_summary *s;

	if (n == 0 || n > pages_exists(p))
		return 0;
	s = summary_of_nth(p->dirs, &n);
	s = summary_of_nth(s->at.dir->at, &n);
	return s->at.page->at[n - 1].uid;
}

static bool is_dense(const struct page_summary *s)
{
	return s->last - s->first + 1u == s->count;
}

static void page_uids(const struct page_summary *s, uint32_t from, struct uidset *ret)
{
	const struct page *g = s->at.page;
	uint32_t i = 0, next;

	if (from <= s->first && is_dense(s)) {
		uidset_add_range(ret, s->first, s->last);
		return;
	}
	while (i < s->count && g->at[i].uid < from)
		i++;
	for (; i < s->count; i = next) { /* neighbours are one range */
		for (next = i + 1; next < s->count && g->at[next].uid == g->at[next - 1].uid + 1;)
			next++;
		uidset_add_range(ret, g->at[i].uid, g->at[next - 1].uid);
	}
}

void pages_uids(const struct mailbox_pages *p, uint32_t from, struct uidset *ret)
{
	struct pages_cursor c;

	uidset_clear(ret);
	pages_start(p, &c);
	pages_seek(&c, from);
	for (uint32_t i = c.dir; i < p->dir_count; i++, c.page = 0) {
		const struct page_summary *s = &p->dirs[i];

		if (from <= s->first && is_dense(s)) {
			uidset_add_range(ret, s->first, s->last);
			continue;
		}
		for (uint32_t k = c.page; k < s->at.dir->count; k++)
			page_uids(&s->at.dir->at[k], from, ret);
	}
}

void pages_existing(const struct mailbox_pages *p, const struct uidset *in, struct uidset *ret)
{
	struct pages_walk w;
	const struct page_entry *e;

	uidset_clear(ret);
	pages_walk_start(p, in, &w);
	while ((e = pages_walk_next(&w)) != NULL)
		uidset_add(ret, e->uid);
}

void pages_missing(const struct mailbox_pages *p, const struct uidset *in, struct uidset *ret)
{
	struct uidset there = { 0 };

	pages_existing(p, in, &there);
	uidset_copy(ret, in);
	uidset_subtract(ret, &there);
	uidset_free(&there);
}

/* How many of a page's last messages have a modseq above `since`. */
static uint32_t page_tail(const struct page_summary *s, uint64_t since)
{
	const struct page *g = s->at.page;
	uint32_t n = 0;

	while (n < s->count && g->at[s->count - n - 1].modseq > since)
		n++;
	return n;
}

bool pages_add_new(const struct mailbox_pages *p, uint64_t since, uint32_t most, struct uidset *ret)
{
	uint32_t first = 0, total = 0;
	bool more = true;

	for (uint32_t i = p->dir_count; i > 0 && more; i--) {
		const struct page_dir *d = p->dirs[i - 1].at.dir;

		for (uint32_t k = d->count; k > 0 && more; k--) {
			const struct page_summary *s = &d->at[k - 1];
			uint32_t n = page_tail(s, since);

			if (n > 0)
				first = s->at.page->at[s->count - n].uid;
			total += n;
			more = n == s->count && total <= most;
		}
	}
	if (total > most)
		return false;
	if (first != 0)
		uidset_add_range(ret, first, UINT32_MAX);
	return true;
}

uint32_t pages_first_unseen(const struct mailbox_pages *p)
{
	for (uint32_t i = 0; i < p->dir_count; i++) {
		const struct page_dir *d = p->dirs[i].at.dir;

		for (uint32_t k = 0; k < d->count && p->dirs[i].unseen > 0; k++) {
			const struct page *g = d->at[k].at.page;

			for (uint32_t m = 0; m < d->at[k].count && d->at[k].unseen > 0; m++)
				if (!(flag_sets_system(p->sets, g->at[m].set) & FLAG_SEEN))
					return g->at[m].uid;
		}
	}
	return 0;
}

/* ---- walking ---- */

void pages_start(const struct mailbox_pages *p, struct pages_cursor *ret)
{
	*ret = (struct pages_cursor){ .p = p };
}

/* The first of count summaries, from `from` on, whose last uid is not below `uid`. */
static uint32_t summary_seek(const struct page_summary *at, uint32_t from, uint32_t count,
			     uint32_t uid)
{
	struct bisect b = { .lo = from, .hi = count };

	if (from < count && at[from].last >= uid)
		return from; /* the near case */
	while (bisect_next(&b))
		bisect_go(&b, at[b.at].last < uid);
	return (uint32_t)b.lo;
}

/* `uid` is at most the page's last. UIDs rise by one at least, so the summary bounds the place; in
 * a page without gaps it names it, and the page is not read. */
static uint32_t entry_seek(const struct page_summary *s, uint32_t from, uint32_t uid)
{
	const struct page *g = s->at.page;

	if (uid <= s->first)
		return from;
	uint32_t before = uid - s->first, behind = s->last - uid;
	struct bisect b = { .lo = behind < s->count ? s->count - 1u - behind : 0,
			    .hi = before < s->count ? before : s->count - 1u };

	if (from >= b.hi || (from >= b.lo && g->at[from].uid >= uid))
		return from; /* the near case */
	while (bisect_next(&b))
		bisect_go(&b, g->at[b.at].uid < uid);
	return (uint32_t)b.lo;
}

void pages_seek(struct pages_cursor *c, uint32_t uid)
{
	const struct mailbox_pages *p = c->p;
	uint32_t dir = summary_seek(p->dirs, c->dir, p->dir_count, uid);
	const struct page_dir *d;
	uint32_t page;

	if (dir != c->dir)
		*c = (struct pages_cursor){ p, dir, 0, 0 };
	if (dir == p->dir_count)
		return;
	d = p->dirs[dir].at.dir;
	page = summary_seek(d->at, c->page, d->count, uid);
	if (page != c->page)
		*c = (struct pages_cursor){ p, dir, page, 0 };
	if (page < d->count)
		c->at = entry_seek(&d->at[page], c->at, uid);
}

const struct page_entry *pages_next(struct pages_cursor *c, uint32_t last)
{
	for (; c->dir < c->p->dir_count; c->dir++, c->page = 0) {
		const struct page_dir *d = c->p->dirs[c->dir].at.dir;

		for (; c->page < d->count; c->page++, c->at = 0) {
			const struct page_entry *e = &d->at[c->page].at.page->at[c->at];

			if (c->at == d->at[c->page].count)
				continue;
			if (e->uid > last)
				return NULL;
			c->at++;
			return e;
		}
	}
	return NULL;
}

bool cursor_find(const struct mailbox_pages *p, uint32_t uid, struct pages_cursor *ret)
{
	const struct page_entry *e;

	pages_start(p, ret);
	pages_seek(ret, uid);
	e = pages_next(ret, uid);
	if (e == NULL || e->uid != uid)
		return false;
	ret->at--; /* next() stands behind it, in the same page */
	return true;
}

/* What next_changed and next_deleted look for. */
struct wanted {
	uint64_t since;
	bool deleted;
};

static bool summary_wanted(const struct page_summary *s, const struct wanted *w)
{
	return w->deleted ? s->deleted > 0 : s->modseq > w->since;
}

static bool entry_wanted(const struct mailbox_pages *p, const struct page_entry *e,
			 const struct wanted *w)
{
	if (w->deleted)
		return (flag_sets_system(p->sets, e->set) & FLAG_DELETED) != 0;
	return e->modseq > w->since;
}

static const struct page_entry *page_next_wanted(struct pages_cursor *c,
						 const struct page_summary *s, uint32_t last,
						 const struct wanted *w)
{
	const struct page *g = s->at.page;

	while (c->at < s->count && g->at[c->at].uid <= last) {
		const struct page_entry *e = &g->at[c->at++];

		if (entry_wanted(c->p, e, w))
			return e;
	}
	return NULL;
}

static const struct page_entry *next_wanted(struct pages_cursor *c, uint32_t last,
					    const struct wanted *w)
{
	for (; c->dir < c->p->dir_count; c->dir++, c->page = 0, c->at = 0) {
		const struct page_summary *s = &c->p->dirs[c->dir];
		const struct page_dir *d = s->at.dir;

		if (s->first > last)
			return NULL;
		if (!summary_wanted(s, w))
			continue;
		for (; c->page < d->count; c->page++, c->at = 0) {
			const struct page_entry *e;

			if (d->at[c->page].first > last)
				return NULL;
			if (!summary_wanted(&d->at[c->page], w))
				continue;
			e = page_next_wanted(c, &d->at[c->page], last, w);
			if (e != NULL)
				return e;
			if (c->at < d->at[c->page].count)
				return NULL; /* beyond `last` */
		}
	}
	return NULL;
}

const struct page_entry *pages_next_changed(struct pages_cursor *c, uint32_t last, uint64_t since)
{
	return next_wanted(c, last, &(struct wanted){ .since = since });
}

const struct page_entry *pages_next_deleted(struct pages_cursor *c, uint32_t last)
{
	return next_wanted(c, last, &(struct wanted){ .deleted = true });
}

void pages_walk_start(const struct mailbox_pages *p, const struct uidset *uids,
		      struct pages_walk *ret)
{
	*ret = (struct pages_walk){ .uids = uids };
	pages_start(p, &ret->c);
}

void pages_walk_changed(const struct mailbox_pages *p, const struct uidset *uids, uint64_t since,
			struct pages_walk *ret)
{
	pages_walk_start(p, uids, ret);
	ret->since = since;
	ret->only_changed = true;
}

const struct page_entry *pages_walk_next(struct pages_walk *w)
{
	for (; w->range < w->uids->count; w->range++, w->inside = false) {
		struct uid_range r = w->uids->at[w->range];
		const struct page_entry *e;

		if (!w->inside) {
			pages_seek(&w->c, r.lo);
			w->inside = true;
		}
		e = w->only_changed ? pages_next_changed(&w->c, r.hi, w->since)
				    : pages_next(&w->c, r.hi);
		if (e != NULL)
			return e;
		if (w->c.dir == w->c.p->dir_count)
			break; /* nothing behind it, however many ranges are left */
	}
	w->range = w->uids->count;
	return NULL;
}
