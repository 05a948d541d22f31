/* cmd_search.c: SEARCH and UID SEARCH (RFC 3501 6.4.4; ESEARCH 4731, SEARCHRES 5182, CONDSTORE 7162
 * 3.1.5, PARTIAL 9394, CONTEXT=SEARCH 5267), the selected mailbox's part of ESEARCH (7377),
 * CANCELUPDATE.
 *
 * Steps: search_run(), ask() (searching.h); on_frame() for each frame; answer_found(). */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/esearch.h"
#include "server/imap/command/searching.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/contexts.h"
#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"

struct search_state {
	struct searching searching; /* first */
	struct uidset found;
};

static void release(struct session *s, struct command *c)
{
	struct search_state *st = c->state;

	(void)s;
	uidset_free(&st->found);
}

/* ---- answers ---- */

static void put_numbers(struct buf *out, const struct uidset *set)
{
	for (uint32_t r = 0; r < set->count; r++) {
		for (uint64_t n = set->at[r].lo; n <= set->at[r].hi; n++) {
			buf_putc(out, ' ');
			buf_put_u64(out, n);
		}
	}
}

static void put_search(struct session *s, struct command *c, const struct uidset *shown,
		       const Tm__SearchAnswer *a)
{
	struct search_state *st = c->state;
	struct buf *out = session_out(s);

	buf_puts(out, "* SEARCH");
	put_numbers(out, shown);
	if (st->searching.with_modseq && shown->count > 0)
		searching_put_modseq(s, a->highest_modseq);
	buf_puts(out, "\r\n");
}

static void keep(struct session *s, struct command *c)
{
	const struct uidset *found = &((struct search_state *)c->state)->found;
	uint32_t *uids;
	size_t n = 0;

	if ((c->imap->u.search.want & SEARCH_RETURN_UPDATE) == 0)
		return;
	uids = mem_alloc((uidset_size(found) + 1) * sizeof(*uids));
	for (uint32_t i = 0; i < found->count; i++)
		for (uint64_t uid = found->at[i].lo; uid <= found->at[i].hi; uid++)
			uids[n++] = (uint32_t)uid;
	searching_keep(s, c, uids, n);
	free(uids);
}

static void answer_extended(struct session *s, struct command *c, const struct uidset *shown,
			    const Tm__SearchAnswer *a)
{
	const struct args_search *args = &c->imap->u.search;
	struct search_state *st = c->state;
	struct uidset part = { 0 };
	struct buf scores = { 0 };
	struct esearch e = esearch_of(args, shown, &session_scratch(s)->text);
	uint64_t at, n;

	if ((args->want & SEARCH_RETURN_PARTIAL) != 0) {
		n = esearch_part(&args->partial, e.count, &at);
		uidset_slice(&st->found, at, n, &part);
	}
	esearch_put_scores(args, &st->found, a, &scores);
	e.scores = buf_span(&scores);
	if ((args->want & SEARCH_RETURN_SAVE) != 0)
		esearch_save(s, args->want, &st->found, &part, uidset_min(&st->found),
			     uidset_max(&st->found));
	if (c->imap->kind == CMD_ESEARCH) {
		e.mailbox = span_str(s->selected.name);
		e.uidvalidity = s->selected.uidvalidity;
	}
	if (st->searching.with_modseq && e.count > 0) {
		e.modseq =
			esearch_modseq(args->want, a->highest_modseq, a->min_modseq, a->max_modseq);
		searching_count_modseq(s, e.modseq);
	}
	esearch_put(s, c, &e);
	buf_free(&scores);
	uidset_free(&part);
	keep(s, c);
}

static void answer_found(struct session *s, struct command *c, const Tm__SearchAnswer *a)
{
	struct search_state *st = c->state;
	struct uidset *shown = &session_scratch(s)->set2;

	view_intersect(&s->selected.view, &st->found);
	if (c->imap->uid)
		uidset_copy(shown, &st->found);
	else
		uids_to_seqnos(s, &st->found, shown);
	if (c->imap->u.search.extended)
		answer_extended(s, c, shown, a);
	else
		put_search(s, c, shown, a);
}

static void ask(struct session *s, struct command *c);

static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct search_state *st = c->state;
	struct uidset *more = &session_scratch(s)->set;
	bool other;

	if (f->search != NULL && uidset_decode(uids_span(f->search->uids), UINT32_MAX, more) == OK)
		uidset_union(&st->found, more);
	if (searching_goes_on(c, f))
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->search == NULL) {
		searching_fail(s, c, answer_code(f->outcome, ABOUT_MAILBOX),
			       answer_text(f->outcome));
		return;
	}
	if (searching_repeats(s, c, f, &other))
		return;
	answer_found(s, c, f->search);
	searching_end(s, other || f->search->some_gone,
		      c->imap->kind == CMD_ESEARCH ? "ESEARCH completed" : "SEARCH completed");
}

static void ask(struct session *s, struct command *c)
{
	const struct args_search *a = &c->imap->u.search;
	struct search_state *st = c->state;
	Tm__Read *r = session_read(s);

	uidset_clear(&st->found);
	r->what_case = TM__READ__WHAT_SEARCH;
	r->search = searching_read(s, c);
	if (a->extended &&
	    (a->want & (SEARCH_RETURN_ALL | SEARCH_RETURN_COUNT | SEARCH_RETURN_PARTIAL |
			SEARCH_RETURN_UPDATE | SEARCH_RETURN_RELEVANCY)) == 0) {
		bool min = (a->want & SEARCH_RETURN_MIN) != 0;
		bool max = (a->want & SEARCH_RETURN_MAX) != 0;

		r->search->only_min = min && !max;
		r->search->only_max = max && !min;
	}
	sync_send_read(s, on_frame);
}

/* IMAP4rev2 knows no other answer than ESEARCH. */
void search_run(struct session *s, struct command *c)
{
	struct args_search *a = &c->imap->u.search;

	if (s->rev2 && !a->extended) {
		a->extended = true;
		a->want = SEARCH_RETURN_ALL;
	}
	c->state = arena_zalloc(&c->arena, sizeof(struct search_state));
	c->release = release;
	searching_begin(s, c, ask);
}

/* After it none of them is told of, whether they were or not. */
void cancelupdate_run(struct session *s, struct command *c)
{
	const struct args_tags *a = &c->imap->u.tags;

	for (uint32_t i = 0; i < a->count; i++)
		contexts_cancel(s, a->at[i]);
	session_answer(s, RESPONSE_OK, NULL, "CANCELUPDATE completed");
}
