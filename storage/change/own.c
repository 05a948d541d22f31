#include "storage/change/own.h"

#include "storage/base/err.h"
#include "storage/base/mistakes.h"
#include "storage/change/evaluate_parts.h"

#include <assert.h>

static enum evaluated find(struct evaluation *e, struct mailbox *m, uint64_t reader, bool begin,
			   struct own_state **ret)
{
	bool none = mailbox_now(m)->counters.given == 0;

	*ret = NULL;
	if (none && !begin)
		return EVALUATED;
	struct own_state *o = own_find(m->own, reader);
	if (o == NULL)
		o = own_add(&m->own, reader);
	o->loaded = o->loaded || none;
	o->used_ms = e->now_ms;
	if (!o->loaded) {
		e->needs_mailbox = m;
		e->needs_reader = reader;
		return NEEDS_OWN;
	}
	*ret = o;
	return EVALUATED;
}

enum evaluated eval_own(struct evaluation *e, struct mailbox *m, bool begin, struct own_state **ret)
{
	return find(e, m, e->reader, begin, ret);
}

size_t own_change_bytes(uint64_t messages)
{
	enum { PAGE_BYTES = OWN_ROW_MAX_BYTES + OWN_PAGE_MESSAGES + 32, FIXED_BYTES = 256 };

	return FIXED_BYTES + PAGE_BYTES * (size_t)(messages / OWN_PAGE_MESSAGES + 2);
}

/* Messages of a set get this modseq, and \Seen as `system` says; UINT32_MAX: as they have it. */
static void change(struct mailbox_pages *own, const struct uidset *uids, uint32_t system,
		   uint64_t seq, struct uidset *all)
{
	struct pages_walk w;
	const struct page_entry *e;

	if (uids == NULL)
		return;
	pages_walk_start(own, uids, &w);
	while ((e = pages_walk_next(&w)) != NULL) {
		uint32_t uid = e->uid;
		uint32_t has = flag_sets_system(own->sets, e->set);
		bool seen = ((system == UINT32_MAX ? has : system) & FLAG_SEEN) != 0;
		int rc = pages_set_flags(own, uid, own_set(own, own, e->set, seen), seq);

		assert(rc == OK);
		uidset_add(all, uid);
	}
}

static void add_page(struct evaluation *e, const struct mailbox_pages *own,
		     const struct mailbox_pages *shared, uint32_t page, Tm__OwnChanged *c)
{
	struct buf runs = { 0 };
	Tm__OwnPage *p = arena_alloc(e->arena, sizeof(*p));

	tm__own_page__init(p);
	p->page = page;
	int32_t unseen = own_put_row(own, shared, page, &runs);
	if (runs.bytes > 0) {
		p->row = arena_alloc(e->arena, sizeof(*p->row));
		tm__own_row__init(p->row);
		p->row->unseen = unseen;
		p->row->runs = eval_copy_bytes(e, buf_span(&runs));
	}
	buf_free(&runs);
	c->pages[c->n_pages++] = p;
}

static void add_pages(struct evaluation *e, const struct mailbox_pages *own,
		      const struct mailbox_pages *shared, const struct uidset *uids,
		      Tm__OwnChanged *c)
{
	uint32_t next = 0; /* the lowest page that is not there yet */

	c->pages = arena_alloc(e->arena, (size_t)uidset_size(uids) * sizeof(*c->pages));
	for (uint32_t i = 0; i < uids->count; i++)
		for (uint32_t page = uids->at[i].lo / OWN_PAGE_MESSAGES;
		     page <= uids->at[i].hi / OWN_PAGE_MESSAGES; page++)
			if (page >= next) {
				add_page(e, own, shared, page, c);
				next = page + 1;
			}
}

uint64_t eval_own_changed(struct evaluation *e, struct mailbox *m, struct own_state *o,
			  const struct own_change *what)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_OWN_CHANGED);
	Tm__OwnChanged *c = r->own_changed;
	struct mailbox_pages *shared = eval_work(e, m);
	struct mailbox_counters counters = shared->counters;
	struct uidset all = { 0 };

	counters.given = what->modseq != 0 ? counters_newest(&counters)
					   : number_give(m->account, &counters, e->imports);
	c->modseq = what->modseq != 0 ? what->modseq : counters.given;
	if (o->reader == 0) /* its owner */
		counters.mine = c->modseq;
	if (mistake_active("own-tells-all"))
		counters.highestmodseq = counters.given;
	c->account = m->account->id.v;
	c->mailbox = m->id.v;
	c->reader = o->reader;
	c->counters = eval_counters(e, &counters);

	if (o->pages == NULL)
		own_begin(o, m->pages, shared);
	struct mailbox_pages *own = pages_writable(&o->work);
	if (e->remembers && what->seen != NULL && what->seen->count > 0)
		c->seen = uidset_encode_arena(what->seen, e->arena);
	if (e->remembers && what->unseen != NULL && what->unseen->count > 0)
		c->unseen = uidset_encode_arena(what->unseen, e->arena);
	if (c->seen.len + c->unseen.len > 0)
		c->run = eval_flag_run(e, m, c->modseq);
	change(own, what->seen, FLAG_SEEN, c->modseq, &all);
	change(own, what->unseen, 0, c->modseq, &all);
	change(own, what->moved, UINT32_MAX, c->modseq, &all);
	add_pages(e, own, shared, &all, c);
	uidset_free(&all);
	eval_add(e, r);
	return c->modseq;
}

void eval_forget_own(struct evaluation *e, const struct mailbox *m, uint64_t reader)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_OWN_CHANGED);
	Tm__OwnChanged *c = r->own_changed;

	c->account = m->account->id.v;
	c->mailbox = m->id.v;
	c->reader = reader;
	c->forgotten = true;
	c->counters = eval_counters(e, &mailbox_now(m)->counters);
	eval_add(e, r);
}

/* ---- whose \Seen is it ---- */

enum { SWITCH_FIXED_BYTES = 4096, SWITCH_MESSAGE_BYTES = 12 };

bool eval_wants_own_seen(const struct evaluation *e, const struct mailbox *m)
{
	const struct mailbox_counters *c = &mailbox_now(m)->counters;

	return eval_knows(e, FEATURE_SHARING) && (c->seen_chosen ? c->own_seen : e->own_seen);
}

enum evaluated eval_may_set_seen(struct evaluation *e, struct mailbox *m, bool own)
{
	struct own_state *owner;
	size_t bytes = SWITCH_FIXED_BYTES;
	enum evaluated rc = eval_pages(e, m);

	if (rc != EVALUATED || mailbox_now(m)->counters.own_seen == own)
		return rc;
	if (!own) {
		rc = find(e, m, 0, true, &owner);
		if (rc != EVALUATED)
			return rc;
		bytes += SWITCH_MESSAGE_BYTES * (size_t)mailbox_now(m)->counters.exists;
	}
	if (e->batch->op_count > 0 && batch_room(e->batch) < bytes)
		return NEXT_BATCH;
	if (!eval_fits(e, bytes))
		return evaluated(e, TM__OUTCOME__LIMIT, "Too many messages in this mailbox");
	return EVALUATED;
}

/* \Seen is for everybody from now on as its owner has it. */
static void pour(struct evaluation *e, struct mailbox *m, const struct own_state *owner)
{
	struct mailbox_pages *shared = mailbox_now(m), *own = own_pages(owner, shared);
	struct flag_groups *groups = e->groups;
	struct mailbox_counters counters = shared->counters;
	struct pages_cursor a, b;
	const struct page_entry *theirs, *his;

	flag_groups_clear(groups);
	pages_start(shared, &a);
	pages_start(own, &b);
	while ((theirs = pages_next(&a, UINT32_MAX)) != NULL &&
	       (his = pages_next(&b, UINT32_MAX)) != NULL) {
		bool seen = (flag_sets_system(own->sets, his->set) & FLAG_SEEN) != 0;
		uint32_t set = own_set(shared, shared, theirs->set, seen);

		if (set != theirs->set)
			flag_groups_add(groups, set, 0, theirs->uid, theirs->size);
	}
	if (groups->count == 0)
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_FLAGS_CHANGED);
	Tm__FlagsChanged *c = r->flags_changed;

	c->account = m->account->id.v;
	c->mailbox = m->id.v;
	c->modseq = eval_next_modseq(e, m->account, &counters);
	c->n_groups = groups->count;
	c->groups = eval_groups(e, shared->sets, groups);
	counters.unseen = pages_unseen(own);
	c->counters = eval_counters(e, &counters);
	eval_add(e, r);
}

void eval_set_seen(struct evaluation *e, struct mailbox *m, bool own, bool chosen)
{
	bool changes = mailbox_now(m)->counters.own_seen != own;

	if (!changes && mailbox_now(m)->counters.seen_chosen == chosen)
		return;
	if (changes && !own)
		pour(e, m, own_find(m->own, 0));
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_OWN_CHANGED);
	Tm__OwnChanged *c = r->own_changed;
	struct mailbox_counters counters = mailbox_now(m)->counters;

	counters.own_seen = own;
	counters.seen_chosen = chosen;
	if (changes) { /* all flags may have changed */
		counters.floor = c->modseq = eval_next_modseq(e, m->account, &counters);
		counters.given = counters.floor;
	}
	c->account = m->account->id.v;
	c->mailbox = m->id.v;
	c->counters = eval_counters(e, &counters);
	eval_add(e, r);
}
