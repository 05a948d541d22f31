/* cmd_sort.c: SORT and THREAD with their UID forms (RFC 5256, SORT=DISPLAY 5957, ESORT and
 * CONTEXT=SORT 5267, PARTIAL 9394, CONDSTORE 7162 3.1.9). The leader searches and puts in order;
 * here UIDs become message numbers.
 *
 * Steps: sort_run(), ask() (searching.h); on_frame() for each frame; answer_sorted() or
 * answer_threads(). */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/esearch.h"
#include "server/imap/command/note_values.h"
#include "server/imap/command/searching.h"
#include "server/imap/session/sync.h"
#include "storage/base/mem.h"

struct sort_state {
	struct searching searching; /* first */
	struct buf list;            /* as it came (proto/read.proto, SortAnswer) */
	struct buf scores;          /* likewise */
	struct view_numbers numbers;
	bool is_refused; /* there was no memory for the list */
};

static void release(struct session *s, struct command *c)
{
	struct sort_state *st = c->state;

	(void)s;
	buf_free(&st->list);
	buf_free(&st->scores);
	view_numbers_free(&st->numbers);
}

/* ---- answers ---- */

/* False: the client knows no such message. */
static bool number_of(struct session *s, uint32_t uid, uint32_t *ret)
{
	const struct sort_state *st = s->command->state;
	seqno n;

	*ret = uid;
	if (s->command->imap->uid)
		return view_has(&s->selected.view, (msg_uid){ uid });
	if (!view_number(&st->numbers, (msg_uid){ uid }, &n))
		return false;
	*ret = n.v;
	return true;
}

static void answer_sorted(struct session *s, struct command *c, const Tm__SortAnswer *a)
{
	const struct sort_state *st = c->state;
	struct buf *out = session_out(s);
	bool any = false;
	uint32_t n;

	buf_puts(out, "* SORT");
	for (size_t at = 0; at + 4 <= st->list.bytes; at += 4) {
		if (!number_of(s, be32_get((const uint8_t *)st->list.at + at), &n))
			continue;
		buf_putc(out, ' ');
		buf_put_u64(out, n);
		any = true;
	}
	if (any && st->searching.with_modseq)
		searching_put_modseq(s, a->highest_modseq);
	buf_puts(out, "\r\n");
}

/* ---- ESORT ---- */

/* Is the whole list needed, or no more than what PARTIAL names? */
static bool wants_list(const struct args_search *a)
{
	return !a->extended || (a->want & (SEARCH_RETURN_ALL | SEARCH_RETURN_UPDATE)) != 0 ||
	       (a->want & (SEARCH_RETURN_RELEVANCY | SEARCH_RETURN_PARTIAL)) ==
		       SEARCH_RETURN_RELEVANCY ||
	       ((a->want & SEARCH_RETURN_SAVE) != 0 && esearch_saves_all(a->want));
}

static uint32_t uid_at(const struct buf *list, uint64_t i)
{
	return be32_get((const uint8_t *)list->at + i * 4);
}

static void put_ordered(struct session *s, const struct buf *list, uint64_t at, uint64_t count,
			struct buf *out)
{
	uint32_t *numbers = mem_alloc((count + 1) * sizeof(*numbers));
	size_t n = 0;

	for (uint64_t i = at; i < at + count; i++)
		if (number_of(s, uid_at(list, i), &numbers[n]))
			n++;
	response_numbers(out, numbers, n);
	free(numbers);
}

/* In the order of the list (RFC 6203, 6). */
static void put_scores(struct session *s, const struct sort_state *st, uint64_t at, uint64_t count,
		       struct buf *out)
{
	uint32_t n;

	for (uint64_t i = at; i < at + count && i < st->scores.bytes; i++)
		if (number_of(s, uid_at(&st->list, i), &n))
			buf_printf(out, out->bytes > 0 ? " %u" : "%u",
				   (unsigned char)st->scores.at[i]);
}

static void save_result(struct session *s, unsigned want, const struct buf *list, uint64_t at,
			uint64_t count, const Tm__SortAnswer *a)
{
	struct uidset all = { 0 }, part = { 0 };

	for (uint64_t i = 0; i < list->bytes / 4; i++)
		uidset_append_raw(&all, uid_at(list, i), uid_at(list, i));
	for (uint64_t i = at; i < at + count; i++)
		uidset_append_raw(&part, uid_at(list, i), uid_at(list, i));
	uidset_normalise(&all);
	uidset_normalise(&part);
	esearch_save(s, want, &all, &part, a->first, a->last);
	view_intersect(&s->selected.view, &s->saved);
	uidset_free(&all);
	uidset_free(&part);
}

/* Those that the client knows. */
static void keep(struct session *s, struct command *c, const struct buf *list)
{
	uint32_t *uids = mem_alloc(list->bytes + sizeof(*uids)), n;
	size_t count = 0;

	for (uint64_t i = 0; i < list->bytes / 4; i++)
		if (number_of(s, uid_at(list, i), &n))
			uids[count++] = uid_at(list, i);
	searching_keep(s, c, uids, count);
	free(uids);
}

static void answer_extended(struct session *s, struct command *c, const Tm__SortAnswer *a)
{
	const struct args_search *args = &c->imap->u.search;
	const struct sort_state *st = c->state;
	struct buf *text = &session_scratch(s)->text;
	struct esearch e = { .count = a->count };
	struct buf scores = { 0 };
	uint64_t n = st->list.bytes / 4, at = 0;

	if ((args->want & SEARCH_RETURN_PARTIAL) != 0 && wants_list(args))
		n = esearch_part(&args->partial, n, &at);
	buf_reset(text);
	if ((args->want & (SEARCH_RETURN_ALL | SEARCH_RETURN_PARTIAL)) != 0)
		put_ordered(s, &st->list, at, n, text);
	if ((args->want & SEARCH_RETURN_SAVE) != 0)
		save_result(s, args->want, &st->list, at, n, a);
	put_scores(s, st, at, n, &scores);
	e.scores = buf_span(&scores);
	e.numbers = buf_span(text);
	(void)number_of(s, a->first, &e.first);
	(void)number_of(s, a->last, &e.last);
	if (st->searching.with_modseq && e.count > 0) {
		e.modseq = esearch_modseq(args->want, a->highest_modseq, a->first_modseq,
					  a->last_modseq);
		searching_count_modseq(s, e.modseq);
	}
	esearch_put(s, c, &e);
	buf_free(&scores);
	if ((args->want & SEARCH_RETURN_UPDATE) != 0)
		keep(s, c, &st->list);
}

/* ---- THREAD ---- */

/* False: there is a message that the client does not know. */
static bool put_threads(struct session *s, struct span list, struct buf *out)
{
	const uint8_t *at = (const uint8_t *)list.at, *end = at + list.bytes;
	bool behind_number = false;
	uint64_t token;
	uint32_t n;

	while (at < end && varint_get(&at, end, &token)) {
		if (token == THREAD_CLOSE) {
			buf_putc(out, ')');
			behind_number = false;
			continue;
		}
		if (behind_number)
			buf_putc(out, ' ');
		behind_number = token != THREAD_OPEN;
		if (token == THREAD_OPEN)
			buf_putc(out, '(');
		else if (number_of(s, (uint32_t)(token - THREAD_UID), &n))
			buf_put_u64(out, n);
		else
			return false;
	}
	return at == end;
}

static bool answer_threads(struct session *s, struct command *c)
{
	const struct sort_state *st = c->state;
	struct buf *out = session_out(s);
	size_t before = out->bytes;

	buf_puts(out, "* THREAD");
	if (st->list.bytes > 0)
		buf_putc(out, ' ');
	if (!put_threads(s, buf_span(&st->list), out)) {
		out->bytes = before;
		searching_fail(s, c, "UNAVAILABLE",
			       "The mailbox is changing too quickly, try again");
		return false;
	}
	buf_puts(out, "\r\n");
	return true;
}

/* ---- asking ---- */

static void take_part(struct session *s, struct command *c, const Tm__SortAnswer *a)
{
	struct sort_state *st = c->state;

	if (a->begins) {
		buf_reset(&st->list);
		buf_reset(&st->scores);
	}
	size_t bytes = st->list.bytes + st->scores.bytes + a->list.len + a->scores.len;

	st->is_refused = st->is_refused || !dialog_charge(&s->dialog, c->arena.used_bytes + bytes);
	if (st->is_refused)
		return;
	buf_put(&st->list, a->list.data, a->list.len);
	buf_put(&st->scores, a->scores.data, a->scores.len);
}

static void number(struct session *s, struct sort_state *st)
{
	view_numbers_free(&st->numbers);
	st->numbers = view_numbers_make(&s->selected.view, st->list.bytes / 4);
}

static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	const struct sort_state *st = c->state;
	bool thread = c->imap->kind == CMD_THREAD, other;

	if (f->sorted != NULL)
		take_part(s, c, f->sorted);
	if (searching_goes_on(c, f))
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->sorted == NULL) {
		searching_fail(s, c, answer_code(f->outcome, ABOUT_MAILBOX),
			       answer_text(f->outcome));
		return;
	}
	if (st->is_refused) {
		searching_fail(s, c, "UNAVAILABLE", MEMORY_REFUSAL);
		return;
	}
	if (searching_repeats(s, c, f, &other))
		return;
	if (!c->imap->uid)
		number(s, c->state);
	if (c->imap->u.search.extended)
		answer_extended(s, c, f->sorted);
	else if (!thread)
		answer_sorted(s, c, f->sorted);
	else if (!answer_threads(s, c))
		return;
	searching_end(s, other || f->sorted->some_gone,
		      thread ? "THREAD completed" : "SORT completed");
}

/* Only what is answered of the list has to come. */
static void ask_part(const struct args_search *a, Tm__SortMessages *m)
{
	const struct partial_range *p = &a->partial;

	if (wants_list(a))
		return;
	m->first = 1; /* up to `last`, 0: none */
	if ((a->want & SEARCH_RETURN_PARTIAL) == 0)
		return;
	m->first = p->from < p->to ? p->from : p->to;
	m->last = p->from < p->to ? p->to : p->from;
	m->backwards = p->backwards;
}

static void ask(struct session *s, struct command *c)
{
	const struct args_search *args = &c->imap->u.search;
	Tm__Read *r = session_read(s);
	Tm__SortMessages *m = arena_alloc(&c->arena, sizeof(*m));

	tm__sort_messages__init(m);
	m->search = searching_read(s, c);
	m->keys = (ProtobufCBinaryData){ args->keys.bytes, (uint8_t *)(uintptr_t)args->keys.at };
	m->notes = note_values(c, &args->notes, &m->n_notes);
	m->thread = args->thread;
	ask_part(args, m);
	r->what_case = TM__READ__WHAT_SORT;
	r->sort = m;
	sync_send_read(s, on_frame);
}

void sort_run(struct session *s, struct command *c)
{
	c->state = arena_zalloc(&c->arena, sizeof(struct sort_state));
	c->release = release;
	if (session_knows(s, FEATURE_SORT))
		searching_begin(s, c, ask);
	else
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "SORT and THREAD are not available until all nodes are upgraded "
			       "(tidemark node finalize)");
}
