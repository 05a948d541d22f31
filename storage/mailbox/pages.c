/* pages.c: the header's life, messages that come and change, keywords; see pages_private.h. */
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/mailbox/pages_private.h"

#include <assert.h>
#include <string.h>

/* A set takes ten times the memory of a message, and a walk must be rare. */
enum { TIDY_SETS_MIN = 1024, TIDY_MESSAGES_PER_SET = 16 };

static_assert(sizeof(struct page_entry) == 20, "20 bytes a message");
static_assert(PAGE_ENTRIES * DIR_ENTRIES <= UINT16_MAX, "a directory's count fits its summary");

/* ---- counters ---- */

struct mailbox_counters counters_of_row(const Tm__CountersRow *row)
{
	return (struct mailbox_counters){
		.uidnext = row->uidnext,
		.highestmodseq = row->highestmodseq,
		.exists = row->exists,
		.unseen = row->unseen,
		.deleted = row->deleted,
		.bytes = row->bytes,
		.deleted_bytes = row->deleted_bytes,
		.horizon = row->horizon,
		.vanished_rows = row->vanished_rows,
		.recent_from = row->recent_from,
		.keywords_version = row->keywords_version,
		.given = row->given,
		.floor = row->floor,
		.own_seen = row->own_seen,
		.seen_chosen = row->seen_chosen,
		.apart = row->apart,
		.mine = row->mine,
		.overflow_uid = row->overflow_uid,
	};
}

void counters_to_row(const struct mailbox_counters *c, Tm__CountersRow *row)
{
	tm__counters_row__init(row);
	row->uidnext = c->uidnext;
	row->highestmodseq = c->highestmodseq;
	row->exists = c->exists;
	row->unseen = c->unseen;
	row->deleted = c->deleted;
	row->bytes = c->bytes;
	row->deleted_bytes = c->deleted_bytes;
	row->horizon = c->horizon;
	row->vanished_rows = c->vanished_rows;
	row->recent_from = c->recent_from;
	row->keywords_version = c->keywords_version;
	row->given = c->given;
	row->floor = c->floor;
	row->own_seen = c->own_seen;
	row->seen_chosen = c->seen_chosen;
	row->apart = c->apart;
	row->mine = c->mine;
	row->overflow_uid = c->overflow_uid;
}

/* ---- life ---- */

struct mailbox_pages *pages_new(mailbox_id id, uint32_t uidvalidity)
{
	struct mailbox_pages *p = mem_zalloc(1, sizeof(*p));

	atomic_init(&p->refs, 1);
	p->id = id;
	p->uidvalidity = uidvalidity;
	p->counters.uidnext = 1;
	p->counters.highestmodseq = 1;
	p->counters.recent_from = 1;
	p->keywords = keywords_new();
	p->sets = flag_sets_new();
	return p;
}

struct mailbox_pages *pages_pin(struct mailbox_pages *p)
{
	node_ref(&p->refs);
	return p;
}

void pages_drop(struct mailbox_pages **pp)
{
	struct mailbox_pages *p = *pp;

	*pp = NULL;
	if (p == NULL || !node_unref(&p->refs))
		return;
	for (uint32_t i = 0; i < p->dir_count; i++)
		dir_drop(p->dirs[i].at.dir);
	free(p->dirs);
	keywords_unref(&p->keywords);
	flag_sets_unref(&p->sets);
	notes_free(&p->notes);
	free(p);
}

struct mailbox_pages *pages_writable(struct mailbox_pages **pp)
{
	struct mailbox_pages *p = *pp;
	struct mailbox_pages *copy;

	if (node_alone(&p->refs))
		return p;
	copy = mem_alloc(sizeof(*copy));
	atomic_init(&copy->refs, 1);
	copy->id = p->id;
	copy->uidvalidity = p->uidvalidity;
	copy->counters = p->counters;
	copy->keywords = keywords_ref(p->keywords);
	copy->sets = flag_sets_ref(p->sets);
	copy->sets_kept = p->sets_kept;
	copy->notes = notes_share(&p->notes);
	copy->dir_count = copy->dir_capacity = p->dir_count;
	copy->page_count = p->page_count;
	copy->dirs = mem_alloc(p->dir_count * sizeof(*p->dirs));
	for (uint32_t i = 0; i < p->dir_count; i++) {
		copy->dirs[i] = p->dirs[i];
		node_ref(&p->dirs[i].at.dir->refs);
	}
	pages_drop(pp);
	*pp = copy;
	return copy;
}

/* What the pages take while they are few, which may be small. */
static size_t small_bytes(const struct mailbox_pages *p)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < p->dir_count; i++) {
		const struct page_dir *d = p->dirs[i].at.dir;

		bytes += sizeof(*d) + d->capacity * sizeof(d->at[0]);
		for (uint32_t k = 0; k < d->count; k++)
			bytes += sizeof(struct page) +
				 d->at[k].at.page->capacity * sizeof(struct page_entry);
	}
	return bytes;
}

size_t pages_bytes(const struct mailbox_pages *p)
{
	size_t page = sizeof(struct page) + PAGE_ENTRIES * sizeof(struct page_entry);
	size_t dir = sizeof(struct page_dir) + DIR_ENTRIES * sizeof(struct page_summary);
	size_t bytes = p->page_count <= DIR_ENTRIES ? small_bytes(p)
						    : p->page_count * page + p->dir_count * dir;

	return sizeof(*p) + p->dir_capacity * sizeof(*p->dirs) + bytes +
	       keywords_bytes(p->keywords) + flag_sets_bytes(p->sets) + p->notes.bytes;
}

size_t pages_bytes_alone(const struct mailbox_pages *p)
{
	size_t bytes = sizeof(*p) + p->dir_capacity * sizeof(*p->dirs);

	if (!node_alone(&p->refs))
		return 0;
	for (uint32_t i = 0; i < p->dir_count; i++) {
		const struct page_dir *d = p->dirs[i].at.dir;

		if (!node_alone(&d->refs))
			continue;
		bytes += sizeof(*d) + d->capacity * sizeof(d->at[0]);
		for (uint32_t k = 0; k < d->count; k++) {
			const struct page *g = d->at[k].at.page;

			if (node_alone(&g->refs))
				bytes += sizeof(*g) + g->capacity * sizeof(g->at[0]);
		}
	}
	return bytes;
}

/* ---- appending ---- */

static struct page_summary *dir_add(struct mailbox_pages *p)
{
	if (p->dir_count == p->dir_capacity) {
		p->dir_capacity = p->dir_capacity == 0 ? 1 : p->dir_capacity * 2;
		p->dirs = mem_resize(p->dirs, p->dir_capacity, sizeof(*p->dirs));
	}
	p->dirs[p->dir_count] = (struct page_summary){ .at.dir = dir_new(DIR_FIRST_ENTRIES) };
	return &p->dirs[p->dir_count++];
}

/* The last page, with room for one more message, and its directory's summary. */
static struct page_summary *page_to_append(struct mailbox_pages *p, struct page_summary **dir)
{
	struct page_summary *s = p->dir_count > 0 ? &p->dirs[p->dir_count - 1] : dir_add(p);
	struct page_dir *d = s->at.dir;

	if (d->count == 0 || d->at[d->count - 1].count == PAGE_ENTRIES) {
		if (d->count == DIR_ENTRIES)
			s = dir_add(p);
		d = dir_own(s, s->at.dir->count + 1u);
		d->at[d->count++] =
			(struct page_summary){ .at.page = page_new(PAGE_FIRST_ENTRIES) };
		p->page_count++;
	} else {
		d = dir_own(s, d->count);
	}
	*dir = s;
	return &d->at[d->count - 1];
}

int pages_append(struct mailbox_pages *p, uint32_t uid, uint32_t set, uint64_t seq, uint32_t size)
{
	struct page_entry e = { uid, set, size, seq };
	uint32_t system = flag_sets_system(p->sets, set);
	struct page_summary *dir;
	struct page_summary *page;

	assert(node_alone(&p->refs));
	if (uid <= pages_highest_uid(p))
		return ERR_CORRUPT;
	page = page_to_append(p, &dir);
	page_own(page, page->count + 1u)->at[page->count] = e;
	summary_append(page, &e, system);
	summary_append(dir, &e, system);
	return OK;
}

/* ---- changing ---- */

/* The message at which the cursor stands (not past an end), in a page that may be written. */
static struct page_entry *entry_own(struct mailbox_pages *p, const struct pages_cursor *c,
				    uint64_t seq, struct page_summary **dir,
				    struct page_summary **page)
{
	struct page_dir *d;

	*dir = &p->dirs[c->dir];
	d = dir_own(*dir, (*dir)->at.dir->count);
	*page = &d->at[c->page];
	if (seq > (*dir)->modseq)
		(*dir)->modseq = seq;
	if (seq > (*page)->modseq)
		(*page)->modseq = seq;
	return &page_own(*page, (*page)->count)->at[c->at];
}

static void entry_set(struct mailbox_pages *p, const struct pages_cursor *c, uint32_t set,
		      uint64_t seq)
{
	struct page_summary *dir;
	struct page_summary *page;
	struct page_entry *e = entry_own(p, c, seq, &dir, &page);
	uint32_t before = flag_sets_system(p->sets, e->set);
	uint32_t after = flag_sets_system(p->sets, set);

	summary_flags(dir, before, false);
	summary_flags(page, before, false);
	summary_flags(dir, after, true);
	summary_flags(page, after, true);
	e->set = set;
	e->modseq = seq;
}

int pages_set_flags(struct mailbox_pages *p, uint32_t uid, uint32_t set, uint64_t seq)
{
	struct pages_cursor c;

	assert(node_alone(&p->refs));
	if (!cursor_find(p, uid, &c))
		return ERR_NOT_FOUND;
	entry_set(p, &c, set, seq);
	return OK;
}

uint64_t pages_set_flags_all(struct mailbox_pages *p, const struct uidset *uids, uint32_t set,
			     uint64_t seq)
{
	struct pages_walk w;
	uint64_t missing = uidset_size(uids);

	assert(node_alone(&p->refs));
	pages_walk_start(p, uids, &w); /* works with positions, which do not change here */
	while (pages_walk_next(&w) != NULL) {
		struct pages_cursor c = w.c;

		c.at--;
		entry_set(p, &c, set, seq);
		missing--;
	}
	return missing;
}

static void page_raise(struct page_summary *s, uint64_t floor)
{
	struct page *g = page_own(s, s->count);

	for (uint32_t i = 0; i < s->count; i++)
		if (g->at[i].modseq < floor)
			g->at[i].modseq = floor;
	if (s->modseq < floor)
		s->modseq = floor;
}

void pages_raise(struct mailbox_pages *p, uint64_t floor)
{
	assert(node_alone(&p->refs));
	for (uint32_t i = 0; i < p->dir_count; i++) {
		struct page_dir *d = dir_own(&p->dirs[i], p->dirs[i].at.dir->count);

		for (uint32_t k = 0; k < d->count; k++)
			page_raise(&d->at[k], floor);
		if (p->dirs[i].modseq < floor)
			p->dirs[i].modseq = floor;
	}
}

/* ---- keywords and sets of flags ---- */

void pages_slots_carried(const struct mailbox_pages *p, bool carried[static MAILBOX_KEYWORDS_MAX])
{
	bool *seen = mem_zalloc(flag_sets_numbers(p->sets), sizeof(*seen));
	struct pages_cursor c;
	const struct page_entry *e;

	memset(carried, 0, MAILBOX_KEYWORDS_MAX * sizeof(*carried));
	pages_start(p, &c);
	while ((e = pages_next(&c, UINT32_MAX)) != NULL) {
		struct flag_set set;

		if (seen[e->set])
			continue;
		seen[e->set] = true;
		set = pages_flags(p, e);
		for (uint32_t i = 0; i < set.count; i++)
			carried[set.keywords[i]] = true;
	}
	free(seen);
}

int pages_set_keyword(struct mailbox_pages *p, uint32_t slot, struct span name)
{
	struct span old = keywords_name(p->keywords, slot);
	bool carried[MAILBOX_KEYWORDS_MAX];

	assert(node_alone(&p->refs));
	if (old.at != NULL && !span_eq_nocase(old, name)) {
		pages_slots_carried(p, carried);
		if (carried[slot])
			return ERR_CORRUPT;
	}
	return keywords_set(&p->keywords, slot, name);
}

int pages_drop_keywords(struct mailbox_pages *p, const uint32_t *slots, size_t count)
{
	bool carried[MAILBOX_KEYWORDS_MAX];

	assert(node_alone(&p->refs));
	pages_slots_carried(p, carried);
	for (size_t i = 0; i < count; i++) {
		if (slots[i] >= MAILBOX_KEYWORDS_MAX || carried[slots[i]])
			return ERR_CORRUPT;
		keywords_clear(&p->keywords, slots[i]);
	}
	return OK;
}

int pages_intern(struct mailbox_pages *p, struct flag_set set, uint32_t *ret)
{
	if (!flag_set_valid(p->keywords, set))
		return ERR_CORRUPT;
	*ret = flag_sets_intern(p->sets, p->keywords, set);
	return OK;
}

bool pages_free_slots(const struct mailbox_pages *p, struct flag_set needed, uint32_t count,
		      uint16_t *ret)
{
	bool carried[MAILBOX_KEYWORDS_MAX];
	uint32_t n = 0;

	for (uint16_t i = 0; i < MAILBOX_KEYWORDS_MAX && n < count; i++)
		if (keywords_name(p->keywords, i).at == NULL)
			ret[n++] = i;
	if (n == count)
		return true;
	pages_slots_carried(p, carried);
	for (uint32_t i = 0; i < needed.count; i++)
		carried[needed.keywords[i]] = true;
	for (uint16_t i = 0; i < MAILBOX_KEYWORDS_MAX && n < count; i++)
		if (!carried[i] && keywords_name(p->keywords, i).at != NULL)
			ret[n++] = i;
	return n == count;
}

/* Replace the numbers of one page; `numbers`: old -> new + 1, 0: not yet known. */
static void page_renumber(struct mailbox_pages *p, struct flag_sets *to, struct page_summary *s,
			  uint32_t *numbers)
{
	struct page *g = page_own(s, s->count);

	for (uint32_t i = 0; i < s->count; i++) {
		uint32_t *n = &numbers[g->at[i].set];

		if (*n == 0)
			*n = 1 + flag_sets_intern(to, p->keywords, pages_flags(p, &g->at[i]));
		g->at[i].set = *n - 1;
	}
}

void pages_tidy(struct mailbox_pages **pp)
{
	uint32_t count = flag_sets_numbers((*pp)->sets);
	struct mailbox_pages *p;
	struct flag_sets *to;
	uint32_t *numbers;

	if (count < TIDY_SETS_MIN)
		return;
	uint32_t exists = pages_exists(*pp);
	uint64_t in_use = (*pp)->sets_kept < exists ? (*pp)->sets_kept : exists;

	if (count < TIDY_SETS_MIN + 2 * in_use + exists / TIDY_MESSAGES_PER_SET)
		return;
	p = pages_writable(pp);
	to = flag_sets_new();
	numbers = mem_zalloc(count, sizeof(*numbers));
	for (uint32_t i = 0; i < p->dir_count; i++) {
		struct page_dir *d = dir_own(&p->dirs[i], p->dirs[i].at.dir->count);

		for (uint32_t k = 0; k < d->count; k++)
			page_renumber(p, to, &d->at[k], numbers);
	}
	free(numbers);
	flag_sets_unref(&p->sets);
	p->sets = to;
	p->sets_kept = flag_sets_numbers(to);
}

/* ---- checking ---- */

static bool summary_is(const struct page_summary *said, const struct page_summary *is)
{
	return is->count > 0 && said->count == is->count && said->unseen == is->unseen &&
	       said->deleted == is->deleted && said->first == is->first && said->last == is->last &&
	       said->modseq >= is->modseq;
}

int pages_check(const struct mailbox_pages *p)
{
	uint32_t exists = 0, unseen = 0, deleted = 0, pages = 0;
	uint32_t last = 0;

	for (uint32_t i = 0; i < p->dir_count; i++) {
		struct page_dir *d = p->dirs[i].at.dir;
		struct page_summary s = dir_summarise(d);

		for (uint32_t k = 0; k < d->count; k++) {
			struct page *g = d->at[k].at.page;
			struct page_summary is = page_summarise(p->sets, g, d->at[k].count);

			if (!summary_is(&d->at[k], &is))
				return ERR_CORRUPT;
			for (uint32_t m = 0; m < is.count; last = g->at[m++].uid)
				if (g->at[m].uid <= last)
					return ERR_CORRUPT;
		}
		if (!summary_is(&p->dirs[i], &s))
			return ERR_CORRUPT;
		exists += s.count;
		unseen += s.unseen;
		deleted += s.deleted;
		pages += d->count;
	}
	return exists == p->counters.exists && unseen == p->counters.unseen &&
			       deleted == p->counters.deleted && pages == p->page_count &&
			       last < p->counters.uidnext
		       ? OK
		       : ERR_CORRUPT;
}
