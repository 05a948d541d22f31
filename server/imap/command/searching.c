#include "server/imap/command/searching.h"

#include "server/imap/command/note_values.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/contexts.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/decode.h"

enum { AGAIN_MAX = 8 };

/* ---- sets ---- */

static void become_uids(struct session *s, struct search_node *node, struct uidset *uids)
{
	seq_set_from_uids(uids, &s->command->arena, &node->set);
	node->number = node->key == SEARCH_SEQ && !node->set.saved;
	node->key = SEARCH_UID;
}

/* "n:*" goes on to all that comes with the answer, if n is there or next; "*" alone does not. */
static void reach_beyond(const struct view *v, const struct seq_set *set, uint32_t next,
			 struct uidset *uids)
{
	uint32_t from = set->count > 0 ? set->at[set->count - 1].lo : SEQ_STAR;
	uint32_t unseen = view_uidnext(v) > 0 ? view_uidnext(v) : 1;

	if (seq_set_has_star(set) && from != SEQ_STAR && from <= next)
		uidset_add_range(uids, unseen, UINT32_MAX);
}

/* Message numbers and "$", by the view as it was when the command came. */
static void resolve_numbers(void *data, struct search_node *node)
{
	struct session *s = data;
	const struct view *v = &s->selected.view;
	struct uidset *numbers = &session_scratch(s)->set;
	struct uidset *uids = &session_scratch(s)->set2;
	msg_uid uid;

	if (node->set.saved) {
		become_uids(s, node, &s->saved);
		return;
	}
	if (node->key != SEARCH_SEQ)
		return;
	seq_set_resolve(&node->set, view_exists(v), numbers);
	uidset_clear(uids);
	for (uint32_t r = 0; r < numbers->count; r++)
		for (uint64_t n = numbers->at[r].lo; n <= numbers->at[r].hi && n <= view_exists(v);
		     n++)
			if (view_uid_at(v, (seqno){ (uint32_t)n }, &uid))
				uidset_add(uids, uid.v);
	reach_beyond(v, &node->set, view_exists(v) + 1, uids);
	become_uids(s, node, uids);
}

/* Is "*" or "n:*" the highest UID alone, as far as the view knows? Then it has to know more. */
static void find_high_star(void *data, struct search_node *node)
{
	struct session *s = data;
	struct searching *st = s->command->state;
	uint32_t from = node->set.count > 0 ? node->set.at[node->set.count - 1].lo : SEQ_STAR;

	if (seq_set_has_star(&node->set) &&
	    (from == SEQ_STAR || from > view_highest_uid(&s->selected.view)))
		st->wants_news = true;
}

/* "*" in sets of UIDs. */
static void resolve_star(void *data, struct search_node *node)
{
	struct session *s = data;
	const struct view *v = &s->selected.view;
	struct uidset *uids = &session_scratch(s)->set;

	if (!seq_set_has_star(&node->set))
		return;
	seq_set_resolve(&node->set, view_highest_uid(v), uids);
	reach_beyond(v, &node->set, view_uidnext(v), uids);
	become_uids(s, node, uids);
}

/* ---- asking ---- */

void searching_fail(struct session *s, struct command *c, const char *code, const char *text)
{
	const struct args_search *a = &c->imap->u.search;

	if (a->extended && (a->want & SEARCH_RETURN_SAVE) != 0)
		uidset_clear(&s->saved); /* RFC 5182 2.1 */
	session_answer(s, RESPONSE_NO, code, text);
}

/* Some programs send Latin-1 where UTF-8 is meant, and name no charset (rule B1). */
static bool is_of_charset(void *data, struct span *text)
{
	struct session *s = data;
	struct searching *st = s->command->state;
	struct span charset = st->program.charset;
	struct buf *utf8 = &session_scratch(s)->text;

	buf_reset(utf8);
	if (charset.bytes > 0)
		return decode_charset(charset, *text, utf8) == OK;
	decode_loosely(*text, utf8);
	if (!span_eq(buf_span(utf8), *text))
		*text = arena_copy(&s->command->arena, buf_span(utf8));
	return true;
}

/* False: the answer was given. RFC 3501 6.4.4; UTF-8 is taken for US-ASCII, as clients send it. */
static bool check_charset(struct session *s, struct command *c)
{
	struct searching *st = c->state;

	if (st->program.charset.bytes > 0 && c->imap->kind == CMD_SEARCH && s->utf8_accept &&
	    !s->rev2) { /* SORT cannot do without, IMAP4rev2 allows it */
		session_answer(s, RESPONSE_BAD, NULL,
			       "CHARSET is not allowed after ENABLE UTF8=ACCEPT");
		return false;
	}
	if (span_is(st->program.charset, "US-ASCII"))
		st->program.charset.bytes = 0;
	if (st->program.charset.bytes > 0 && !decode_charset_known(st->program.charset)) {
		searching_fail(s, c, "BADCHARSET (US-ASCII UTF-8)", "Unknown charset");
		return false;
	}
	if (!search_program_all_texts(&st->program, is_of_charset, s)) {
		session_answer(s, RESPONSE_BAD, NULL, "Search text is not valid in this charset");
		return false;
	}
	return true;
}

static bool wants_scores(const struct args_search *a)
{
	for (size_t i = 0; i < a->keys.bytes; i++)
		if (((unsigned char)a->keys.at[i] & ~(unsigned)SORT_REVERSE) == SORT_RELEVANCY)
			return true;
	return (a->want & SEARCH_RETURN_RELEVANCY) != 0;
}

/* RFC 6203. False: the answer was given. */
static bool may_be_fuzzy(struct session *s, struct command *c)
{
	struct searching *st = c->state;

	st->with_scores = wants_scores(&c->imap->u.search);
	if (!search_program_has(&st->program, SEARCH_FUZZY)) {
		if (st->with_scores)
			session_answer(s, RESPONSE_BAD, NULL, "RELEVANCY needs a FUZZY search key");
		return !st->with_scores;
	}
	if (session_knows(s, FEATURE_FUZZY))
		return true;
	searching_fail(s, c, "CANNOT",
		       "FUZZY is not available until all nodes are upgraded "
		       "(tidemark node finalize)");
	return false;
}

bool searching_may(struct session *s, struct command *c)
{
	struct searching *st = c->state;

	st->program = c->imap->u.search.program;
	if ((c->imap->u.search.want & SEARCH_RETURN_UPDATE) != 0 && contexts_has(s, c->imap->tag)) {
		session_answer(s, RESPONSE_BAD, NULL,
			       "A search with UPDATE is already active for this tag");
		return false;
	}
	if (!check_charset(s, c))
		return false;
	if ((c->imap->u.search.notes.count > 0 || search_program_has(&st->program, SEARCH_NOTE) ||
	     search_program_has(&st->program, SEARCH_NOTE_MODSEQ)) &&
	    !session_knows(s, FEATURE_NOTES)) {
		searching_fail(s, c, "CANNOT", notes_too_early);
		return false;
	}
	if (!may_be_fuzzy(s, c))
		return false;
	st->with_modseq = search_program_has(&st->program, SEARCH_MODSEQ) ||
			  search_program_has(&st->program, SEARCH_NOTE_MODSEQ);
	if (st->with_modseq)
		session_become_aware(s);
	return true;
}

void searching_begin(struct session *s, struct command *c, plain_then *ask)
{
	struct searching *st = c->state;

	if (!searching_may(s, c))
		return;
	st->ask = ask;
	if (search_program_has_seqnos(&st->program))
		c->tells = TELLS_NO_EXPUNGE; /* RFC 7162 3.2.10.2 */
	search_program_each_set(&st->program, resolve_numbers, s);
	search_program_each_set(&st->program, find_high_star, s);
	if (st->wants_news)
		sync_now(s, ask);
	else
		ask(s, c);
}

Tm__SearchMessages *searching_read(struct session *s, struct command *c)
{
	struct searching *st = c->state;
	struct uidset *uids = &session_scratch(s)->set;
	struct buf *text = &session_scratch(s)->text;
	Tm__SearchMessages *m = arena_alloc(&c->arena, sizeof(*m));
	struct span copy;

	c->synced = false;
	search_program_each_set(&st->program, resolve_star, s);
	tm__search_messages__init(m);
	buf_reset(text);
	search_program_encode(&st->program, text);
	copy = arena_copy(&c->arena, buf_span(text));
	m->program = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	uidset_clear(uids);
	uidset_add_range(uids, 1, UINT32_MAX); /* what is there is in the view, or is told first */
	m->uids = uidset_encode_arena(uids, &c->arena);
	m->want_modseq = st->with_modseq;
	m->want_scores = st->with_scores;
	return m;
}

/* ---- the answer ---- */

bool searching_goes_on(struct command *c, const Tm__ReadFrame *f)
{
	c->synced = c->synced || f->end;
	return !f->end;
}

/* Is the answer about another state than the news that were told? It may have been cut after them,
 * and the rest come from a later one; and what is \Recent in EXAMINE only the news say. */
static bool is_of_another_state(const struct session *s, const struct searching *st,
				const Tm__ReadFrame *f)
{
	const struct view *v = &s->selected.view;

	return f->highestmodseq > view_seen(v).v ||
	       (s->selected.read_only && view_uidnext(v) > s->known.uidnext &&
		search_program_has(&st->program, SEARCH_RECENT));
}

bool searching_repeats(struct session *s, struct command *c, const Tm__ReadFrame *f,
		       bool *ret_other)
{
	struct searching *st = c->state;

	*ret_other = (c->wants_news || !notify_hides_selected(s)) && is_of_another_state(s, st, f);
	if (!*ret_other || st->again++ >= AGAIN_MAX)
		return false;
	st->ask(s, c);
	return true;
}

/* Message numbers mean the messages that had them: none that comes later (RFC 5267 4.3). */
static void end_at_present(void *data, struct search_node *node)
{
	const struct session *s = data;
	uint32_t last = view_uidnext(&s->selected.view) - 1;
	struct seq_range *r;

	if (node->number == 0 || node->set.count == 0)
		return;
	r = &node->set.at[node->set.count - 1];
	if (r->hi <= last)
		return;
	r->hi = last;
	if (r->lo > last)
		node->set.count--;
}

void searching_keep(struct session *s, struct command *c, const uint32_t *uids, size_t count)
{
	const struct args_search *a = &c->imap->u.search;
	struct searching *st = c->state;
	struct buf *text = &session_scratch(s)->text;

	if ((a->want & SEARCH_RETURN_UPDATE) == 0)
		return;
	search_program_each_set(&st->program, end_at_present, s);
	buf_reset(text);
	search_program_encode(&st->program, text);
	struct buf items = { 0 };

	if (a->has_items)
		fetch_items_encode(&a->items, &items);
	struct context_def def = { .tag = c->imap->tag,
				   .uid = c->imap->uid,
				   .names_mailbox = c->imap->kind == CMD_ESEARCH,
				   .program = buf_span(text),
				   .keys = a->keys,
				   .items = buf_span(&items) };

	/* What is sorted by annotations may change places, which contexts don't look for; nor do
	 * they know how good a match is. */
	if (a->notes.count > 0 || (a->keys.bytes > 0 && st->with_scores) ||
	    !contexts_add(s, &def, uids, count))
		contexts_say_refused(s, c, c->imap->tag);
	buf_free(&items);
}

void searching_count_modseq(struct session *s, uint64_t sent)
{
	if (sent > s->selected.modseq_sent)
		s->selected.modseq_sent = sent;
}

void searching_put_modseq(struct session *s, uint64_t n)
{
	struct buf *out = session_out(s);

	buf_puts(out, " (MODSEQ ");
	buf_put_u64(out, n);
	buf_putc(out, ')');
	searching_count_modseq(s, n);
}

void searching_end(struct session *s, bool some_gone, const char *text)
{
	bool gone = some_gone || view_holds(&s->selected.view);

	session_answer(s, RESPONSE_OK, gone ? "EXPUNGEISSUED" : NULL, text);
}
