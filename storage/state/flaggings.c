#include "storage/state/flaggings.h"

#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/state/rows.h"

#include <string.h>

void flaggings_free(struct flaggings *f)
{
	for (size_t i = 0; i < f->count; i++)
		uidset_free(&f->at[i].uids);
	f->count = 0;
}

/* ---- names ---- */

uint32_t flaggings_name(struct flaggings *f, struct span name)
{
	for (uint32_t i = 0; i < f->name_count; i++)
		if (span_is(name, f->names[i]))
			return i;
	if (f->name_count == FLAGGING_ROW_MAX_NAMES)
		return FLAGGING_ROW_MAX_NAMES;
	f->names = arena_more(f->arena, f->names, f->name_count, sizeof(*f->names));
	f->names[f->name_count] = arena_strdup(f->arena, name);
	return (uint32_t)f->name_count++;
}

static bool same_visitor(const Tm__Visitor *a, const Tm__Visitor *b)
{
	return strcmp(a->address, b->address) == 0 && strcmp(a->program, b->program) == 0 &&
	       strcmp(a->account, b->account) == 0 && strcmp(a->service, b->service) == 0;
}

uint32_t flaggings_visitor(struct flaggings *f, const Tm__Visitor *who)
{
	if (who == NULL)
		return 0;
	for (uint32_t i = 0; i < f->visitor_count; i++)
		if (same_visitor(f->visitors[i], who))
			return i + 1;
	if (f->visitor_count == FLAGGING_ROW_MAX_VISITORS)
		return 0;
	f->visitors = arena_more(f->arena, f->visitors, f->visitor_count, sizeof(*f->visitors));
	Tm__Visitor *v = arena_copy_message(f->arena, &who->base);
	v->session = 0;
	v->once = false;
	f->visitors[f->visitor_count++] = v;
	return (uint32_t)f->visitor_count;
}

/* ---- joining ---- */

static bool same_flags(const struct flagging *a, const struct flagging *b)
{
	return memcmp(&a->turned, &b->turned, sizeof(a->turned)) == 0;
}

static bool same_session(const struct flagging *a, const struct flagging *b)
{
	return a->session == b->session && a->who == b->who;
}

/* Which ones of so many is not worth its place. */
static void bound_uids(struct flagging *e, size_t ranges)
{
	if (e->uids.count > ranges)
		e->some = true;
	if (e->some && e->uids.count > 1)
		uidset_add_range(&e->uids, uidset_min(&e->uids), uidset_max(&e->uids));
}

static void join(struct flagging *to, const struct flagging *e)
{
	if (to->session != e->session)
		to->session = 0;
	if (to->who != e->who)
		to->who = 0;
	to->first = to->first < e->first ? to->first : e->first;
	to->last = to->last > e->last ? to->last : e->last;
	to->modseq = to->modseq < e->modseq ? to->modseq : e->modseq;
	to->last_modseq = to->last_modseq > e->last_modseq ? to->last_modseq : e->last_modseq;
	to->changes += e->changes;
	to->some = to->some || e->some;
	uidset_union(&to->uids, &e->uids);
	bound_uids(to, FLAGGING_JOINED_RANGES);
}

/* What is joined: more with each step. */
enum step { BUSY_SESSIONS, MOST_SESSIONS, SESSIONS, VISITORS, ALL, STEPS };

static bool is_busy(const struct flaggings *f, const struct flagging *e, enum step step)
{
	static const size_t events[STEPS] = { [BUSY_SESSIONS] = 16, [MOST_SESSIONS] = 4 };
	size_t n = 0;

	for (size_t i = 0; i < f->count; i++)
		n += same_session(&f->at[i], e);
	return n > events[step];
}

static bool may_join(const struct flagging *a, const struct flagging *b, enum step step)
{
	return same_flags(a, b) &&
	       (step == ALL || (step == VISITORS && a->who == b->who) || same_session(a, b));
}

static void join_all(struct flaggings *f, enum step step)
{
	bool busy[FLAGGING_ROW_MAX_EVENTS + 1];
	size_t kept = 0;

	for (size_t i = 0; i < f->count; i++)
		busy[i] = is_busy(f, &f->at[i], step);
	for (size_t i = 0; i < f->count; i++) {
		size_t to = 0;

		while (to < kept && !(busy[i] && may_join(&f->at[to], &f->at[i], step)))
			to++;
		if (to < kept) {
			join(&f->at[to], &f->at[i]);
			uidset_free(&f->at[i].uids);
		} else {
			f->at[kept++] = f->at[i];
		}
	}
	f->count = kept;
}

static void forget_first(struct flaggings *f, size_t n)
{
	for (size_t i = 0; i < n; i++)
		uidset_free(&f->at[i].uids);
	f->count -= n;
	memmove(f->at, f->at + n, f->count * sizeof(*f->at));
}

/* Has it more than one part in `parts` of what a row may have? */
static bool has_more(const struct flaggings *f, size_t parts)
{
	size_t ranges = 0;

	for (size_t i = 0; i < f->count; i++)
		ranges += f->at[i].uids.count;
	return f->count > FLAGGING_ROW_MAX_EVENTS / parts ||
	       ranges > FLAGGING_ROW_MAX_RANGES / parts;
}

static void make_room(struct flaggings *f)
{
	for (enum step s = BUSY_SESSIONS; s < STEPS && has_more(f, 2); s++)
		join_all(f, s);
	while (has_more(f, 2))
		forget_first(f, (f->count + 1) / 2);
}

void flaggings_forget_crowds(struct flaggings *f)
{
	size_t kept = 0;

	join_all(f, MOST_SESSIONS);
	for (size_t i = 0; i < f->count; i++)
		if (f->at[i].some)
			uidset_free(&f->at[i].uids);
		else
			f->at[kept++] = f->at[i];
	f->count = kept;
}

/* ---- one more ---- */

static bool is_open(const struct flagging *e, const struct flagging *what)
{
	return e->some || (what->first < e->first + FLAGGING_JOINED_SECONDS &&
			   e->uids.count < FLAGGING_JOINED_RANGES);
}

/* The newest one of this kind, if it takes more. */
static struct flagging *find(const struct flaggings *f, const struct flagging *what)
{
	for (size_t i = f->count; i > 0; i--) {
		struct flagging *e = &f->at[i - 1];

		if (same_session(e, what) && same_flags(e, what))
			return is_open(e, what) ? e : NULL;
	}
	return NULL;
}

static struct flagging *begin(struct flaggings *f, const struct flagging *what)
{
	f->at = arena_more(f->arena, f->at, f->count, sizeof(*f->at));
	struct flagging *e = &f->at[f->count++];
	*e = *what;
	e->uids = (struct uidset){ 0 };
	e->last = what->first;
	e->last_modseq = what->modseq;
	e->changes = 1;
	e->some = false;
	return e;
}

void flaggings_add(struct flaggings *f, const struct flagging *what, struct span uids)
{
	struct flagging *e = find(f, what);
	struct uidset_iter it;
	struct uid_range range;
	bool is_new = e == NULL;

	if (is_new)
		e = begin(f, what);
	else if (e->last_modseq != what->modseq) /* else it is the rest of one change */
		e->changes++;
	e->last = what->first > e->last ? what->first : e->last;
	e->last_modseq = what->modseq;
	uidset_iter_init(&it, uids);
	while (uidset_iter_next(&it, &range))
		uidset_add_range(&e->uids, range.lo, range.hi);
	bound_uids(e, FLAGGING_ROW_MAX_RANGES / 4);
	if (is_new && has_more(f, 1))
		make_room(f);
}

/* ---- rows ---- */

static int load_event(const Tm__FlaggingRow *row, const Tm__Flagging *from, struct flagging *to)
{
	*to = (struct flagging){ .who = from->who,
				 .session = from->session,
				 .turned = { .set = (uint8_t)from->set,
					     .cleared = (uint8_t)from->cleared,
					     .count = (uint16_t)from->n_keywords },
				 .first = from->first,
				 .last = from->last,
				 .modseq = from->modseq,
				 .last_modseq = from->last_modseq,
				 .changes = from->changes,
				 .some = from->some };
	if (from->who > row->n_visitors || from->n_keywords > FLAGGING_MAX_NAMES)
		return ERR_CORRUPT;
	for (size_t i = 0; i < from->n_keywords; i++) {
		if (from->keywords[i] / 2 >= row->n_names)
			return ERR_CORRUPT;
		to->turned.keywords[i] = (uint16_t)from->keywords[i];
	}
	return uidset_decode(span_of(from->uids.data, from->uids.len), FLAGGING_ROW_MAX_RANGES,
			     &to->uids);
}

int flaggings_load(struct flaggings *f, struct span bytes)
{
	const Tm__FlaggingRow *row = row_flagging(bytes, f->arena);
	int rc = OK;

	if (row == NULL || row->n_events > FLAGGING_ROW_MAX_EVENTS)
		return ERR_CORRUPT;
	for (size_t i = 0; i < row->n_visitors; i++)
		(void)flaggings_visitor(f, row->visitors[i]);
	for (size_t i = 0; i < row->n_names; i++)
		(void)flaggings_name(f, span_str(row->names[i]));
	if (f->visitor_count != row->n_visitors || f->name_count != row->n_names)
		return ERR_CORRUPT;
	for (size_t i = 0; rc == OK && i < row->n_events; i++) {
		f->at = arena_more(f->arena, f->at, f->count, sizeof(*f->at));
		rc = load_event(row, row->events[i], &f->at[f->count++]);
	}
	return rc;
}

/* Replaces the event's numbers of `from` by those of `f`. */
static void renumber(struct flaggings *f, const struct flaggings *from, struct flagging *e)
{
	struct turned turned = { .set = e->turned.set, .cleared = e->turned.cleared };

	for (size_t i = 0; i < e->turned.count; i++) {
		uint16_t keyword = e->turned.keywords[i];
		uint32_t name = flaggings_name(f, span_str(from->names[keyword / 2]));

		if (name != FLAGGING_ROW_MAX_NAMES)
			turned.keywords[turned.count++] = (uint16_t)(2 * name + keyword % 2);
	}
	e->turned = turned;
	e->who = e->who == 0 ? 0 : flaggings_visitor(f, from->visitors[e->who - 1]);
}

/* It is joined to an earlier event only if that loses no UID that would otherwise be known. */
static void append_event(struct flaggings *f, struct flagging *e)
{
	struct flagging *to = find(f, e);

	if (to != NULL && !to->some &&
	    (e->some || to->uids.count + e->uids.count > FLAGGING_JOINED_RANGES))
		to = NULL;
	if (to != NULL) {
		join(to, e);
		return;
	}
	f->at = arena_more(f->arena, f->at, f->count, sizeof(*f->at));
	f->at[f->count++] = *e;
	e->uids = (struct uidset){ 0 };
	if (has_more(f, 1))
		make_room(f);
}

int flaggings_append(struct flaggings *f, struct span row)
{
	struct arena a;

	arena_init(&a);
	struct flaggings later = { .arena = &a };
	int rc = flaggings_load(&later, row);

	for (size_t i = 0; rc == OK && i < later.count; i++) {
		renumber(f, &later, &later.at[i]);
		append_event(f, &later.at[i]);
	}
	flaggings_free(&later);
	arena_free(&a);
	return rc;
}

static Tm__Flagging *pack_event(const struct flagging *e, struct arena *a)
{
	Tm__Flagging *to = arena_alloc(a, sizeof(*to));

	tm__flagging__init(to);
	to->who = e->who;
	to->session = e->session;
	to->set = e->turned.set;
	to->cleared = e->turned.cleared;
	to->n_keywords = e->turned.count;
	to->keywords = arena_alloc(a, sizeof(*to->keywords) * (to->n_keywords + 1));
	for (size_t i = 0; i < to->n_keywords; i++)
		to->keywords[i] = e->turned.keywords[i];
	to->uids = uidset_encode_arena(&e->uids, a);
	to->some = e->some;
	to->first = e->first;
	to->last = e->last;
	to->modseq = e->modseq;
	to->last_modseq = e->last_modseq;
	to->changes = e->changes;
	return to;
}

struct span flaggings_pack(const struct flaggings *f, struct arena *a)
{
	Tm__FlaggingRow row = TM__FLAGGING_ROW__INIT;

	row.n_events = f->count;
	row.events = arena_alloc(a, sizeof(*row.events) * (f->count + 1));
	for (size_t i = 0; i < f->count; i++)
		row.events[i] = pack_event(&f->at[i], a);
	row.n_visitors = f->visitor_count;
	row.visitors = f->visitors;
	row.n_names = f->name_count;
	row.names = f->names;
	return encode_arena(a, &row.base);
}
