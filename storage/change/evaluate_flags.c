/* evaluate_flags.c: StoreFlags (F1, F2), the op that Tidemark exists for, and StoreNotes, which
 * leaves the flags as they are and changes annotations instead (noting.h).
 *
 * The condition is looked at first, before anything else and also before "nothing would change":
 * of several clients that set the same flag with UNCHANGEDSINCE, one wins.
 *
 * Who has something of his own (own_state.h) is answered by what he sees. What he changes becomes a
 * record for everybody, one for himself, or both with the same modseq. */
#include "storage/base/err.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/new_copies.h"
#include "storage/change/noting.h"
#include "storage/change/outbox.h"
#include "storage/change/own.h"
#include "storage/change/rights.h"

#include <assert.h>

enum {
	MESSAGE_BOUND_BYTES = 25, /* a uid in the record and in the result, a size */
	UID_BOUND_BYTES = 10,     /* one more in a set */
	GROUP_BOUND_BYTES = 96,   /* a group in both, without its flags */
	STORE_BOUND_BYTES = 4096, /* all else */
};

struct store {
	struct evaluation *e;
	const Tm__StoreFlags *op;
	struct mailbox *mailbox;
	unsigned rights;
	unsigned system;              /* of the op's flags, those that may be changed */
	struct own_state *own;        /* of who asks; NULL: he sees what everybody does */
	struct mailbox_pages *pages;  /* work, if a name was added, else as it is now */
	struct mailbox_pages *shared; /* likewise, as everybody sees it */
	struct slots slots;
	struct noting *notes; /* of StoreNotes, else NULL */
	struct mailbox_counters counters;

	struct flag_groups *changed, *same, *failed; /* the loop's own, cleared */
	struct flag_groups *told;   /* changes for everybody, by sets of `shared` */
	struct uidset seen, unseen; /* changes of his own \Seen; */
	struct uidset moved;        /* of his own modseq alone */
	uint32_t own_page;          /* the last one of these, and 1 */
	uint64_t before, modseq;    /* the mailbox's that he saw; that of the change, or 0 */
	struct uidset missing, stale, remaining;
	bool followed; /* it is told whose \Deleted changes: */
	struct uidset hidden, shown;
	size_t bytes;       /* no encoding of record and result is larger */
	size_t limit_bytes; /* then the rest remains */

	/* The op maps a set of flags to another, always the same one. */
	bool memo_valid;
	uint32_t memo_from, memo_to;
	uint16_t *merged; /* room for a set's slots */
};

static uint32_t merge_slots(const struct store *s, struct flag_set from, uint16_t *out)
{
	uint32_t n = 0, i = 0, j = 0;
	bool removes = s->op->mode == TM__STORE_MODE__REMOVE;

	while (i < from.count || j < s->slots.count) {
		if (j == s->slots.count || (i < from.count && from.keywords[i] < s->slots.at[j])) {
			out[n++] = from.keywords[i++];
		} else {
			bool both = i < from.count && from.keywords[i] == s->slots.at[j];

			if (!removes)
				out[n++] = s->slots.at[j];
			i += both;
			j++;
		}
	}
	return n;
}

static struct flag_set after_store(const struct store *s, struct flag_set from)
{
	struct flag_set to = { .keywords = s->merged };

	switch (s->op->mode) {
	case TM__STORE_MODE__ADD: to.system = from.system | s->system; break;
	case TM__STORE_MODE__REMOVE: to.system = from.system & ~s->system; break;
	case TM__STORE_MODE__REPLACE:
	case _TM__STORE_MODE_IS_INT_SIZE:
		to.system = (from.system & ~right_flags(s->rights)) | s->system;
		to.keywords = (s->rights & RIGHT_WRITE) != 0 ? s->slots.at : from.keywords;
		to.count = (s->rights & RIGHT_WRITE) != 0 ? s->slots.count : from.count;
		return to;
	}
	to.count = merge_slots(s, from, s->merged);
	return to;
}

static uint32_t set_after_store(struct store *s, uint32_t from)
{
	if (s->memo_valid && s->memo_from == from)
		return s->memo_to;

	struct flag_set old = flag_sets_get(s->pages->sets, from);
	struct flag_set new = after_store(s, old);
	uint32_t to = from;

	if (!flag_set_eq(old, new)) {
		int rc = pages_intern(s->pages, new, &to);

		assert(rc == OK); /* slots come from the table itself */
	}
	s->memo_valid = true;
	s->memo_from = from;
	s->memo_to = to;
	return to;
}

static void note_hiding(struct store *s, uint32_t uid, struct uidset *into)
{
	if (!s->followed)
		return;
	uidset_add(into, uid);
	s->bytes += UID_BOUND_BYTES;
}

/* `m` and `to` are of `shared`. */
static void count_change(struct store *s, const struct page_entry *m, uint32_t to)
{
	uint32_t was = flag_sets_system(s->shared->sets, m->set);
	uint32_t is = flag_sets_system(s->shared->sets, to);

	if ((was & FLAG_SEEN) != 0 && (is & FLAG_SEEN) == 0)
		s->counters.unseen++;
	if ((was & FLAG_SEEN) == 0 && (is & FLAG_SEEN) != 0)
		s->counters.unseen--;
	if ((was & FLAG_DELETED) == 0 && (is & FLAG_DELETED) != 0) {
		s->counters.deleted++;
		s->counters.deleted_bytes += m->size;
		note_hiding(s, m->uid, &s->hidden);
	}
	if ((was & FLAG_DELETED) != 0 && (is & FLAG_DELETED) == 0) {
		s->counters.deleted--;
		s->counters.deleted_bytes -= m->size;
		note_hiding(s, m->uid, &s->shown);
	}
}

static void gather(struct store *s, struct flag_groups *into, uint32_t set, uint64_t at_modseq,
		   const struct page_entry *m)
{
	s->bytes += MESSAGE_BOUND_BYTES;
	if (flag_groups_add(into, set, at_modseq, m->uid, m->size))
		s->bytes += GROUP_BOUND_BYTES + 2 * flag_sets_text(s->pages->sets, set).bytes;
}

/* Something changes for him alone. */
static void change_own(struct store *s, uint32_t uid, struct uidset *into)
{
	uint32_t page = uid / OWN_PAGE_MESSAGES + 1;

	uidset_add(into, uid);
	if (s->own_page != page)
		s->bytes += own_change_bytes(1);
	s->own_page = page;
}

/* The message changes for everybody, from one set of `shared` to another, and gets a new modseq.
 * The history tells the difference, for which the record may have keywords of both. */
static void tell_all(struct store *s, const struct page_entry *m, uint32_t from, uint32_t to)
{
	bool remembers = s->e->remembers;

	s->bytes += MESSAGE_BOUND_BYTES;
	if (!flag_groups_add(s->told, to, remembers ? from : 0, m->uid, m->size))
		return;
	s->bytes += GROUP_BOUND_BYTES + 2 * flag_sets_text(s->shared->sets, to).bytes;
	if (remembers)
		s->bytes += flag_sets_text(s->shared->sets, from).bytes;
}

/* What others see of a message that he changes to `to`. */
static void change_shared(struct store *s, const struct page_entry *m, uint32_t to)
{
	const struct page_entry *theirs = pages_find(s->shared, m->uid);
	bool seen = (flag_sets_system(s->pages->sets, to) & FLAG_SEEN) != 0;

	assert(theirs != NULL); /* OW1 */
	if (s->shared->counters.own_seen) {
		if (seen != ((flag_sets_system(s->pages->sets, m->set) & FLAG_SEEN) != 0))
			change_own(s, m->uid, seen ? &s->seen : &s->unseen);
		seen = (flag_sets_system(s->shared->sets, theirs->set) & FLAG_SEEN) != 0;
	}
	uint32_t set = own_set(s->shared, s->pages, to, seen);
	if (set == theirs->set)
		return;
	count_change(s, theirs, set);
	tell_all(s, m, theirs->set, set);
}

/* Annotations leave the flags as they are. */
static void note_message(struct store *s, const struct page_entry *m)
{
	struct note_effect effect = noting_look(s->notes, m->uid);

	s->bytes += effect.bytes;
	if (effect.bytes == 0) {
		gather(s, s->same, m->set, m->modseq, m);
		return;
	}
	if (!effect.for_all)
		change_own(s, m->uid, &s->moved);
	if (effect.for_all || s->own == NULL) {
		uint32_t set = pages_find(s->shared, m->uid)->set;
		tell_all(s, m, set, set);
	}
	if (s->own != NULL)
		gather(s, s->changed, m->set, 0, m);
}

/* UNCHANGEDSINCE (RFC 7162 3.1.3). */
static bool condition_holds(const Tm__StoreFlags *op, const struct page_entry *m)
{
	return !op->conditional || m->modseq <= op->unchangedsince;
}

/* One message that exists. */
static void store_message(struct store *s, const struct page_entry *m)
{
	if (!condition_holds(s->op, m)) {
		gather(s, s->failed, m->set, m->modseq, m);
		return;
	}

	if (m->modseq > s->op->seen)
		uidset_add(&s->stale, m->uid);
	if (s->notes != NULL) {
		note_message(s, m);
		return;
	}
	uint32_t to = set_after_store(s, m->set);
	if (to == m->set && (s->op->modseq == 0 || s->op->modseq == m->modseq)) {
		gather(s, s->same, m->set, m->modseq, m);
		return;
	}
	if (s->own == NULL) {
		count_change(s, m, to);
		tell_all(s, m, m->set, to); /* `told` is `changed` */
		return;
	}
	change_shared(s, m, to);
	gather(s, s->changed, to, 0, m);
}

static void look_at_range(struct store *s, struct pages_cursor *c, struct uid_range r)
{
	uint32_t next = r.lo;
	const struct page_entry *m;

	pages_seek(c, r.lo);
	while ((m = pages_next(c, r.hi)) != NULL) {
		if (s->bytes > s->limit_bytes) {
			uidset_add_range(&s->remaining, m->uid, r.hi);
			return;
		}
		if (m->uid > next)
			uidset_add_range(&s->missing, next, m->uid - 1);
		next = m->uid + 1;
		store_message(s, m);
	}
	if (next <= r.hi && next != 0)
		uidset_add_range(&s->missing, next, r.hi);
}

static bool look_at_messages(struct store *s)
{
	struct uidset_iter it;
	struct uid_range r;
	struct pages_cursor c;

	pages_start(s->pages, &c);
	uidset_iter_init(&it, span_of(s->op->uids.data, s->op->uids.len));
	while (uidset_iter_next(&it, &r)) {
		if (s->bytes > s->limit_bytes)
			uidset_add_range(&s->remaining, r.lo, r.hi);
		else
			look_at_range(s, &c, r);
	}
	return !it.corrupt;
}

static void result_groups(const struct store *s, const struct flag_groups *groups,
			  uint64_t new_modseq, size_t *count, Tm__ResultFlags ***ret)
{
	struct arena *a = s->e->arena;

	*count = groups->count;
	*ret = arena_alloc(a, groups->count * sizeof(**ret));
	for (uint32_t i = 0; i < groups->count; i++) {
		const struct flag_group *g = &groups->at[i];
		struct flag_set set = flag_sets_get(s->pages->sets, g->set);
		Tm__ResultFlags *f = arena_alloc(a, sizeof(*f));

		tm__result_flags__init(f);
		f->system = set.system;
		f->modseq = new_modseq != 0 ? new_modseq : g->modseq;
		f->uids = uidset_encode_arena(&g->uids, a);
		f->n_keywords = set.count;
		f->keywords = arena_alloc(a, set.count * sizeof(char *));
		for (uint32_t k = 0; k < set.count; k++)
			f->keywords[k] =
				arena_strdup(a, keywords_name(s->pages->keywords, set.keywords[k]));
		(*ret)[i] = f;
	}
}

/* Flags of another server have the mod-sequence that they have there: clients know it. */
static uint64_t next_modseq(struct store *s)
{
	struct mailbox_counters *c = &s->counters;

	if (s->op->modseq == 0 || c->given != 0)
		return eval_next_modseq(s->e, s->mailbox->account, c);
	c->apart = number_next(s->mailbox->account);
	if (s->op->modseq > c->highestmodseq)
		c->highestmodseq = s->op->modseq;
	return s->op->modseq;
}

/* Slots that only one of the sets has. */
static void turn_keywords(struct store *s, struct flag_set a, struct flag_set b, Tm__FlagGroup *g)
{
	uint32_t i = 0, k = 0;

	g->turned_keywords =
		arena_alloc(s->e->arena, (a.count + b.count) * sizeof(*g->turned_keywords));
	while (i < a.count || k < b.count) {
		uint16_t x = i < a.count ? a.keywords[i] : UINT16_MAX;
		uint16_t y = k < b.count ? b.keywords[k] : UINT16_MAX;

		if (x != y)
			g->turned_keywords[g->n_turned_keywords++] = x < y ? x : y;
		i += x <= y;
		k += y <= x;
	}
}

/* For the history: what has changed of these messages. */
static void say_turned(struct store *s, const struct flag_group *from, Tm__FlagGroup *to)
{
	struct flag_set before = flag_sets_get(s->shared->sets, (uint32_t)from->modseq);
	struct flag_set now = flag_sets_get(s->shared->sets, from->set);

	to->turned = before.system ^ now.system;
	if (before.count + now.count > 0)
		turn_keywords(s, before, now, to);
}

static void make_record(struct store *s)
{
	struct evaluation *e = s->e;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_FLAGS_CHANGED);
	Tm__FlagsChanged *c = r->flags_changed;

	if (s->shown.count > 0)
		new_copies_add_unknown(s->mailbox);
	s->modseq = next_modseq(s);
	c->account = s->mailbox->account->id.v;
	c->mailbox = s->mailbox->id.v;
	c->modseq = s->modseq;
	c->run = eval_flag_run(e, s->mailbox, c->modseq);
	c->n_new_names = s->slots.new_count;
	c->new_names = s->slots.new_names;
	c->n_groups = s->told->count;
	c->groups = eval_groups(e, s->shared->sets, s->told);
	for (size_t i = 0; e->remembers && i < c->n_groups; i++)
		say_turned(s, &s->told->at[i], c->groups[i]);
	if (s->hidden.count > 0)
		c->hidden = uidset_encode_arena(&s->hidden, e->arena);
	if (s->shown.count > 0)
		c->shown = uidset_encode_arena(&s->shown, e->arena);
	if (s->slots.new_count > 0)
		s->counters.keywords_version++;
	c->counters = eval_counters(e, &s->counters);
	eval_add(e, r);
}

static void make_result(struct store *s)
{
	struct arena *a = s->e->arena;
	Tm__StoreResult *r = arena_alloc(a, sizeof(*r));

	tm__store_result__init(r);
	r->modseq = s->modseq;
	result_groups(s, s->changed, s->modseq, &r->n_changed, &r->changed);
	result_groups(s, s->same, 0, &r->n_same, &r->same);
	result_groups(s, s->failed, 0, &r->n_failed, &r->failed);
	r->missing = uidset_encode_arena(&s->missing, a);
	r->stale = uidset_encode_arena(&s->stale, a);
	r->remaining = uidset_encode_arena(&s->remaining, a);
	r->before = s->before;
	r->keywords_version = s->counters.keywords_version;
	s->e->result->what_case = TM__OP_RESULT__WHAT_STORE;
	s->e->result->store = r;
}

static enum evaluated keywords_do_not_fit(struct store *s)
{
	Tm__StoreResult *r = arena_alloc(s->e->arena, sizeof(*r));

	tm__store_result__init(r);
	r->limit = true;
	s->e->result->what_case = TM__OP_RESULT__WHAT_STORE;
	s->e->result->store = r;
	return evaluated(s->e, TM__OUTCOME__LIMIT, "Too many different keywords in this mailbox");
}

static enum evaluated store_all(struct store *s)
{
	if (!look_at_messages(s))
		return evaluated(s->e, TM__OUTCOME__CANNOT, "Invalid set of messages");
	if (s->notes != NULL && s->changed->count > 0 && !noting_fits(s->notes))
		return EVALUATED;
	if (s->told->count > 0)
		make_record(s);
	if (s->seen.count > 0 || s->unseen.count > 0 || s->moved.count > 0)
		s->modseq = eval_own_changed(s->e, s->mailbox, s->own,
					     &(struct own_change){ .seen = &s->seen,
								   .unseen = &s->unseen,
								   .moved = &s->moved,
								   .modseq = s->modseq });
	if (s->notes != NULL && s->changed->count > 0)
		noting_record(s->notes, s->modseq);
	make_result(s);
	return evaluated(s->e, TM__OUTCOME__DONE, NULL);
}

/* Would this op change anything if it brought a new keyword? */
static bool any_passes(const struct mailbox_pages *pages, const Tm__StoreFlags *op, uint64_t *uids)
{
	struct uidset_iter it;
	struct uid_range r;
	struct pages_cursor c;
	bool any = false;

	*uids = 0;
	pages_start(pages, &c);
	uidset_iter_init(&it, span_of(op->uids.data, op->uids.len));
	while (uidset_iter_next(&it, &r)) {
		const struct page_entry *m;

		*uids += r.hi - r.lo + 1;
		if (op->n_keywords == 0 || any)
			continue;
		pages_seek(&c, r.lo);
		while (!any && (m = pages_next(&c, r.hi)) != NULL)
			any = condition_holds(op, m);
	}
	return any;
}

static enum evaluated store_prepared(struct store *s)
{
	struct flag_groups *groups = s->e->groups;

	s->shared = mailbox_now(s->mailbox);
	s->followed =
		mailbox_is_followed(s->mailbox, s->e->now) && eval_knows(s->e, FEATURE_NUMBER);
	if (s->slots.new_count > 0 && s->own != NULL && s->own->work != NULL)
		own_count(pages_writable(&s->own->work), s->shared); /* the names */
	s->pages = own_pages(s->own, s->shared);
	s->before = s->pages->counters.highestmodseq;
	s->counters = s->shared->counters;
	s->merged = arena_alloc(s->e->arena, (keywords_top(s->pages->keywords) + s->slots.count +
					      1) * sizeof(*s->merged));
	s->changed = &groups[0];
	s->same = &groups[1];
	s->failed = &groups[2];
	s->told = s->own == NULL ? s->changed : &groups[3];
	for (int i = 0; i < 4; i++)
		flag_groups_clear(&groups[i]);

	enum evaluated rc = store_all(s);
	uidset_free(&s->missing);
	uidset_free(&s->stale);
	uidset_free(&s->remaining);
	uidset_free(&s->seen);
	uidset_free(&s->unseen);
	uidset_free(&s->moved);
	uidset_free(&s->hidden);
	uidset_free(&s->shown);
	return rc;
}

/* RFC 4314 4: what may not be changed is left alone; NO only if that is all. */
static bool may_store(struct store *s)
{
	const Tm__StoreFlags *op = s->op;
	bool keywords;

	s->rights = eval_rights(s->e, s->mailbox);
	s->system = op->system & right_flags(s->rights);
	if (s->rights == RIGHTS_ALL)
		return true;
	if (!eval_may(s->e, s->mailbox, RIGHT_READ))
		return false;
	keywords = op->n_keywords > 0 && (s->rights & RIGHT_WRITE) != 0;
	if (op->mode == TM__STORE_MODE__REPLACE ? right_flags(s->rights) != 0
						: s->system != 0 || keywords)
		return true;
	(void)evaluated(s->e, TM__OUTCOME__NO_PERMISSION, NULL);
	return false;
}

enum evaluated evaluate_store_flags(struct evaluation *e, const Tm__StoreFlags *op)
{
	struct store s = { .e = e, .op = op };
	struct account *a;
	uint64_t uids;

	enum evaluated rc = eval_account(e, &a);
	if (a == NULL)
		return rc;
	if (op->modseq != 0 && !eval_knows(e, FEATURE_IMPORT))
		return evaluated(e, TM__OUTCOME__CANNOT, eval_no_imports);
	if (!eval_may_import_modseq(op->modseq))
		return evaluated(e, TM__OUTCOME__LIMIT, eval_modseq_too_high);
	rc = eval_mailbox(e, a, op->mailbox, &s.mailbox);
	if (s.mailbox == NULL)
		return rc;
	if (!may_store(&s))
		return EVALUATED;
	if (outbox_has_encoded(e->accounts->outbox, s.mailbox->id, op->uids))
		return AFTER_MOVE;
	rc = eval_own(e, s.mailbox, false, &s.own);
	if (rc != EVALUATED)
		return rc;

	/* A new name gets a slot only if some message will carry it. */
	bool create = any_passes(own_pages(s.own, mailbox_now(s.mailbox)), op, &uids) &&
		      op->mode != TM__STORE_MODE__REMOVE;
	size_t room = batch_room(e->batch);
	size_t own = s.own == NULL ? 0 : own_change_bytes(1);
	if (e->batch->op_count > 0 &&
	    room < own + 2 * STORE_BOUND_BYTES + (uids < 1000 ? uids : 1000) * MESSAGE_BOUND_BYTES)
		return NEXT_BATCH;
	s.limit_bytes = room - 2 * STORE_BOUND_BYTES;
	size_t names = (s.rights & RIGHT_WRITE) != 0 ? op->n_keywords : 0;
	if (!eval_keywords(e, s.mailbox, op->keywords, names, create, &s.slots))
		return keywords_do_not_fit(&s);
	return store_prepared(&s);
}

enum evaluated evaluate_store_notes(struct evaluation *e, const Tm__StoreNotes *op)
{
	struct noting notes;
	struct store s = { .e = e, .op = op->which, .notes = &notes };
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (op->which == NULL)
		return evaluated(e, TM__OUTCOME__CANNOT, "Invalid set of messages");
	rc = eval_mailbox(e, a, op->which->mailbox, &s.mailbox);
	if (s.mailbox == NULL)
		return rc;
	if (!noting_begin(&notes, e, a, s.mailbox, op))
		return EVALUATED;
	if (outbox_has_encoded(e->accounts->outbox, s.mailbox->id, op->which->uids))
		return AFTER_MOVE;
	rc = eval_own(e, s.mailbox, notes.own_modseq, &s.own);
	if (rc != EVALUATED)
		return rc;

	/* The values stand in the record once, however many messages get them. */
	size_t room = batch_room(e->batch);
	size_t needs = 2 * STORE_BOUND_BYTES + noting_value_bytes(&notes);
	if (e->batch->op_count > 0 && room < needs + 1000 * MESSAGE_BOUND_BYTES) {
		noting_free(&notes);
		return NEXT_BATCH;
	}
	s.limit_bytes =
		room > needs + LOG_ENTRY_MAX_BYTES / 4 ? room - needs : LOG_ENTRY_MAX_BYTES / 4;
	rc = store_prepared(&s);
	noting_free(&notes);
	return rc;
}
