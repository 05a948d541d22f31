#include "server/imap/session/arrivals.h"

#include "server/imap/session/fetch_answer.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

/* Who wants what: NOTIFY, and each context. */
struct wish {
	struct buf items;
	struct uidset uids;
};

struct arrivals {
	struct uidset fresh; /* came since the last arrivals_tell() */
	struct uidset own;   /* will be announced, and are not fetched */
	struct wish wishes[CONTEXTS_MAX + 1];
	unsigned count;

	/* While it is told. */
	plain_then *done;
	struct uidset group; /* these have the same wishes */
	uint32_t served;     /* bits of them */
};

static struct arrivals *arrivals_of(struct session *s)
{
	if (s->arrivals == NULL)
		s->arrivals = mem_zalloc(1, sizeof(*s->arrivals));
	return s->arrivals;
}

void arrivals_free(struct session *s)
{
	struct arrivals *a = s->arrivals;

	if (a == NULL)
		return;
	s->arrivals = NULL;
	for (unsigned i = 0; i < a->count; i++) {
		buf_free(&a->wishes[i].items);
		uidset_free(&a->wishes[i].uids);
	}
	uidset_free(&a->fresh);
	uidset_free(&a->own);
	uidset_free(&a->group);
	free(a);
}

void arrivals_note(struct session *s, const struct uidset *new)
{
	if (s->contexts == NULL && notify_items(s).bytes == 0)
		return;
	struct arrivals *a = arrivals_of(s);

	uidset_union(&a->fresh, new);
	uidset_subtract(&a->fresh, &a->own);
}

void arrivals_own(struct session *s, uint32_t first, uint32_t last)
{
	if (s->contexts != NULL || notify_items(s).bytes > 0)
		uidset_add_range(&arrivals_of(s)->own, first, last);
}

void arrivals_want(struct session *s, struct span items, const struct uidset *uids)
{
	struct arrivals *a = s->arrivals;
	struct uidset come = { 0 };
	unsigned i = 0;

	if (a == NULL || items.bytes == 0)
		return;
	uidset_copy(&come, uids);
	uidset_intersect(&come, &a->fresh);
	while (i < a->count && !span_eq(buf_span(&a->wishes[i].items), items))
		i++;
	if (come.count > 0 && i < sizeof(a->wishes) / sizeof(a->wishes[0])) {
		if (i == a->count) {
			a->count++;
			buf_put_span(&a->wishes[i].items, items);
		}
		uidset_union(&a->wishes[i].uids, &come);
	}
	uidset_free(&come);
}

/* ---- telling ---- */

static void next(struct session *s, struct command *c);

/* The message with the lowest UID, and all others of which exactly the same is wanted. False: there
 * is none. */
static bool take_group(struct arrivals *a, struct arena *arena, struct fetch_items *items)
{
	uint32_t first = UINT32_MAX;

	for (unsigned i = 0; i < a->count; i++)
		if (a->wishes[i].uids.count > 0 && uidset_min(&a->wishes[i].uids) < first)
			first = uidset_min(&a->wishes[i].uids);
	uidset_clear(&a->group);
	uidset_add_range(&a->group, 1, UINT32_MAX);
	*items = (struct fetch_items){ .simple = FETCH_UID };
	a->served = 0;
	for (unsigned i = 0; i < a->count; i++) {
		const struct wish *w = &a->wishes[i];
		struct fetch_items more;

		if (!uidset_has(&w->uids, first)) {
			uidset_subtract(&a->group, &w->uids);
			continue;
		}
		uidset_intersect(&a->group, &w->uids);
		if (fetch_items_decode(buf_span(&w->items), arena, &more) != OK ||
		    fetch_items_join(items, &more, arena))
			a->served |= 1u << i; /* else in another FETCH: it would be too much */
	}
	return first != UINT32_MAX;
}

static void end(struct session *s, struct command *c)
{
	plain_then *done = s->arrivals->done;
	bool all = true;

	for (unsigned i = 0; i < s->arrivals->count; i++)
		all = all && s->arrivals->wishes[i].uids.count == 0;
	uidset_clear(&s->arrivals->fresh);
	uidset_clear(&s->arrivals->own);
	if (all)
		arrivals_free(s);
	done(s, c);
}

static void mark_told(struct arrivals *a, uint32_t uid)
{
	for (unsigned i = 0; i < a->count; i++)
		if ((a->served & 1u << i) != 0)
			uidset_remove_range(&a->wishes[i].uids, uid, uid);
}

static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct arrivals *a = s->arrivals;

	if (fetch_answer_put(s, f, NULL) > 0 && s->dialog.read.read.fetch->with_modseq &&
	    f->highestmodseq > s->selected.modseq_sent)
		s->selected.modseq_sent = f->highestmodseq;
	/* The client's next command can end the read after any message. */
	for (size_t i = 0; i < f->n_pieces; i++)
		if (f->pieces[i]->last)
			mark_told(a, f->pieces[i]->uid);
	if (!f->end)
		return;
	if (s->mid_fetch) {
		session_bye(s, NULL, "");
		return;
	}
	/* Retrying cold messages would delay every command while their store is away. */
	bool is_complete = f->outcome == TM__OUTCOME__DONE ||
			   (f->position != NULL && f->position->unavailable);

	if (!is_complete || c->hurried) {
		front_ask_again(&s->dialog.client);
		end(s, c);
		return;
	}
	for (unsigned i = 0; i < a->count; i++)
		if ((a->served & 1u << i) != 0)
			uidset_subtract(&a->wishes[i].uids, &a->group);
	next(s, c);
}

static void next(struct session *s, struct command *c)
{
	struct fetch_items items;
	Tm__FetchMessages *f;
	struct buf *text = &session_scratch(s)->text;

	if (c->hurried || !take_group(s->arrivals, &c->arena, &items)) {
		end(s, c);
		return;
	}
	f = arena_alloc(&c->arena, sizeof(*f));
	tm__fetch_messages__init(f);
	buf_reset(text);
	fetch_items_encode(&items, text);
	struct span copy = arena_copy(&c->arena, buf_span(text));

	f->items = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	f->uids = uidset_encode_arena(&s->arrivals->group, &c->arena);
	f->with_modseq = (items.simple & FETCH_MODSEQ) != 0 ||
			 (s->aware && (items.simple & FETCH_FLAGS) != 0);
	Tm__Read *r = session_read(s);

	r->what_case = TM__READ__WHAT_FETCH;
	r->fetch = f;
	sync_send_silent_read(s, on_frame);
}

void arrivals_tell(struct session *s, plain_then *done)
{
	if (s->arrivals == NULL || !session_is_selected(s)) {
		done(s, s->command);
		return;
	}
	arrivals_want(s, notify_items(s), &s->arrivals->fresh);
	s->arrivals->done = done;
	next(s, s->command);
}
