/* cmd_fetch.c: FETCH and UID FETCH (RFC 3501 6.4.5, 7162 3.1.4, 3.2.6, 9394 3.3): one read with all
 * messages and items, in frames as the client takes them. If some item sets \Seen, one StoreFlags
 * comes before it (F5), and with CHANGEDSINCE one more read before that: \Seen changes messages, so
 * which had changed since must be known by then.
 *
 * A UID set may reach beyond what was told: "*", or UIDs that the client has from elsewhere. Then
 * all that may be meant is asked for, and once the changes of the answer's own pin have been told,
 * the set is resolved for good and the rest of the answer sifted by it. By number, "n:*" goes on to
 * what the answer announces, or EXISTS would speak of messages that a client never hears of. If it
 * sets \Seen, those are answered in a second round, which announces nothing.
 *
 * Steps: fetch_run(); on_news() if \Seen will be set and the set may name messages that the session
 * has not heard of; resolve() finds the UIDs. To set \Seen: with CHANGEDSINCE find_changed() and
 * on_changed_frame(), then send_seen() and on_seen() in turn. Then ask(), on_frame() for each
 * frame, and end(), which answers or begins the second round at set_seen(). If cold messages were
 * left out, restore_unseen() comes before the answer. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/esearch.h"
#include "server/imap/command/note_parts.h"
#include "server/imap/command/note_values.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/fetch_answer.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

struct fetch_state {
	struct note_parts parts; /* first */
	struct fetch_items items;
	const struct seq_set *written; /* by the client; PARTIAL makes another of it */
	struct uidset named;           /* what the set means */
	struct uidset uids;            /* of them, what is asked for */
	struct uidset exact; /* of a set that reaches beyond: what is meant after the changes */
	bool reaches_beyond;
	bool resolved;        /* `exact` is there */
	struct uidset unseen; /* \Seen is still to be sent for these */
	bool seen_changed;
	struct uidset unshown; /* this command has set \Seen on these, and not sent them yet */
	uint64_t seen_modseq;  /* of its last such change */
	const char *failure;   /* why they were not sent */
	uint32_t follows_from; /* "n:*" that sets \Seen: UIDs from here on came later; 0: none */
	bool second_round;
	uint32_t answered;
	bool unknown_encoding; /* of some part that BINARY asks for */
	bool some_gone;        /* that can't be read any more */
};

static void release(struct session *s, struct command *c)
{
	struct fetch_state *st = c->state;

	(void)s;
	uidset_free(&st->named);
	uidset_free(&st->uids);
	uidset_free(&st->exact);
	uidset_free(&st->unseen);
	uidset_free(&st->unshown);
}

/* ---- the end ---- */

/* By number, what is gone is missed; with CHANGEDSINCE only the view knows which that is. */
static uint32_t count_gone(const struct session *s, const struct command *c)
{
	const struct fetch_state *st = c->state;
	const struct uidset *held = view_held(&s->selected.view);
	uint32_t gone = 0;

	for (uint32_t r = 0; r < held->count; r++)
		for (uint64_t uid = held->at[r].lo; uid <= held->at[r].hi; uid++)
			gone += uidset_has(&st->named, (uint32_t)uid) ? 1 : 0;
	return gone;
}

/* Of a message that is gone, but not told of, the view still knows the UID: who asks for no more
 * gets it (RFC 2180 4.1.1). */
static void put_gone_uids(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;
	const struct uidset *held = view_held(&s->selected.view);
	struct buf *out = session_out(s);

	if (a->has_changedsince || a->items.simple != FETCH_UID || a->items.part_count > 0 ||
	    a->items.note_count > 0)
		return;
	for (uint32_t r = 0; r < held->count; r++)
		for (uint64_t uid = held->at[r].lo; uid <= held->at[r].hi; uid++) {
			seqno n;

			if (!uidset_has(&st->named, (uint32_t)uid) ||
			    !view_seqno_of(&s->selected.view, (msg_uid){ (uint32_t)uid }, &n))
				continue;
			buf_printf(out, "* %u FETCH (UID %u)\r\n", n.v, (uint32_t)uid);
			st->answered++;
		}
}

/* Without CHANGEDSINCE each message is answered that is there: some may go while it runs. */
static bool misses_some(const struct session *s, const struct command *c)
{
	const struct fetch_state *st = c->state;

	return count_gone(s, c) > 0 || (!c->imap->u.fetch.has_changedsince &&
					st->answered < view_count(&s->selected.view, &st->named));
}

static void complete(struct session *s, struct command *c)
{
	struct fetch_state *st = c->state;
	bool saved = c->imap->u.fetch.set.saved;

	c->synced = true;
	if (st->unknown_encoding) {
		session_answer(s, RESPONSE_NO, "UNKNOWN-CTE",
			       "A message part has an unknown Content-Transfer-Encoding");
		return;
	}
	bool by_number = !c->imap->uid && !saved;

	if (!st->some_gone && !(by_number && misses_some(s, c))) {
		session_answer(s, RESPONSE_OK, NULL, "FETCH completed");
		return;
	}
	if (by_number)
		put_gone_uids(s, c);
	if (by_number && st->answered == 0 &&
	    (!c->imap->u.fetch.has_changedsince ||
	     count_gone(s, c) == view_count(&s->selected.view, &st->named)))
		session_answer(s, RESPONSE_NO, "EXPUNGEISSUED", answer_text(TM__OUTCOME__GONE));
	else
		session_answer(s, RESPONSE_OK, "EXPUNGEISSUED", answer_text(TM__OUTCOME__GONE));
}

/* What was announced since the UIDs were found, and is meant, too: into st->uids. */
static bool has_more(struct session *s, struct command *c)
{
	struct fetch_state *st = c->state;
	const struct seq_set *set = &c->imap->u.fetch.set;
	uint32_t from = st->follows_from, next = view_uidnext(&s->selected.view);

	if (from == 0 || next <= from || st->second_round)
		return false;
	st->second_round = true;
	if (c->imap->uid && set->at[set->count - 1].lo > from)
		from = set->at[set->count - 1].lo;
	uidset_clear(&st->uids);
	if (from < next)
		uidset_add_range(&st->uids, from, next - 1);
	view_intersect(&s->selected.view, &st->uids);
	uidset_union(&st->named, &st->uids);
	return st->uids.count > 0;
}

/* Prepares the op that adds \Seen to the first of `uids`, which it removes from that set. */
static Tm__StoreFlags *seen_op(struct session *s, struct command *c, struct uidset *uids)
{
	struct uidset slice = { 0 };
	Tm__StoreFlags *what = arena_alloc(&c->arena, sizeof(*what));
	Tm__Op *op = session_op_selected(s);

	tm__store_flags__init(what);
	uidset_take_first(uids, OP_MESSAGES_MAX, &slice);
	what->mailbox = s->selected.mailbox.v;
	what->uids = uidset_encode_arena(&slice, &c->arena);
	what->mode = TM__STORE_MODE__ADD;
	what->system = FLAG_SEEN;
	what->seen = view_seen(&s->selected.view).v;
	op->what_case = TM__OP__WHAT_STORE_FLAGS;
	op->store_flags = what;
	uidset_free(&slice);
	return what;
}

/* Adds the encoded UIDs to the set. */
static void add_uids(struct session *s, struct uidset *to, ProtobufCBinaryData uids)
{
	struct uidset *decoded = &session_scratch(s)->set;

	if (uidset_decode(uids_span(uids), UINT32_MAX, decoded) == OK)
		uidset_union(to, decoded);
}

static void on_unseen(struct session *s, struct command *c, const Tm__OpResult *r);

/* A message that could not be shown stays unread, unless it has been changed since. */
static void restore_unseen(struct session *s, struct command *c)
{
	struct fetch_state *st = c->state;

	if (st->unshown.count == 0) {
		answer_failed(s, TM__OUTCOME__UNAVAILABLE, st->failure, ABOUT_MAILBOX);
		return;
	}
	Tm__StoreFlags *what = seen_op(s, c, &st->unshown);

	what->mode = TM__STORE_MODE__REMOVE;
	what->conditional = true;
	what->unchangedsince = st->seen_modseq;
	session_send_op(s, on_unseen);
}

static void on_unseen(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct fetch_state *st = c->state;

	if (session_ends_with(s, r->outcome, true))
		return;
	if (r->outcome != TM__OUTCOME__DONE)
		uidset_clear(&st->unshown);
	else if (r->what_case == TM__OP_RESULT__WHAT_STORE)
		add_uids(s, &st->unshown, r->store->remaining);
	restore_unseen(s, c);
}

static void set_seen(struct session *s, struct command *c);

static void end(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	c->synced = true;
	if (s->mid_fetch) {
		session_bye(s, NULL, "");
	} else if (f->position != NULL && f->position->unavailable) {
		((struct fetch_state *)c->state)->failure = command_text(c, "%s", f->text);
		restore_unseen(s, c);
	} else if (f->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	} else if (has_more(s, c)) {
		set_seen(s, c);
	} else {
		complete(s, c);
	}
}

static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct fetch_state *st = c->state;
	uint32_t n;

	if (st->reaches_beyond && !st->resolved && f->changes != NULL) {
		st->resolved = true;
		seq_set_resolve(&c->imap->u.fetch.set, view_highest_uid(&s->selected.view),
				&st->exact);
	}
	n = fetch_answer_put(s, f, st->resolved ? &st->exact : NULL);

	st->answered += n;
	for (size_t i = 0; st->unshown.count > 0 && i < f->n_pieces; i++)
		uidset_remove_range(&st->unshown, f->pieces[i]->uid, f->pieces[i]->uid);
	st->unknown_encoding = st->unknown_encoding || f->unknown_encoding;
	st->some_gone = st->some_gone || f->some_gone;
	if (n > 0 && s->dialog.read.read.fetch->with_modseq &&
	    f->highestmodseq > s->selected.modseq_sent)
		s->selected.modseq_sent = f->highestmodseq; /* at most that */
	if (f->end)
		end(s, c, f);
}

/* ---- the read ---- */

/* FLAGS in answers of an aware session come with UID and MODSEQ, as they stand for unsolicited
 * ones, too (RFC 7162 3.2.4). */
static void complete_items(struct session *s, struct command *c, Tm__FetchMessages *f)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;

	if (st->seen_changed)
		st->items.simple |= FETCH_FLAGS;
	/* A part of unknown encoding is left out, and something has to stand between "()". */
	if (c->imap->uid || st->items.note_count > 0 || fetch_items_decoded(&st->items) ||
	    (s->aware && (st->items.simple & FETCH_FLAGS) != 0))
		st->items.simple |= FETCH_UID;
	f->rev2 = s->rev2;
	f->has_changedsince = a->has_changedsince;
	f->changedsince = a->changedsince.v;
	f->want_notes = a->has_changedsince && s->selected.annotate;
	f->with_modseq = a->has_changedsince || (st->items.simple & FETCH_MODSEQ) != 0 ||
			 (s->aware && (st->items.simple & FETCH_FLAGS) != 0);
}

/* "*" is the owner's uidnext - 1: the set may also mean messages that the session never saw. */
static void ask_vanished(struct session *s, struct command *c, Tm__Read *r)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	const struct seq_set *written = ((struct fetch_state *)c->state)->written;
	struct uidset *set = &session_scratch(s)->set;
	Tm__Vanished *v = arena_alloc(&c->arena, sizeof(*v));

	tm__vanished__init(v);
	if (written->saved) {
		uidset_copy(set, &s->saved);
	} else {
		seq_set_resolve(written, 0, set);
		v->star = seq_set_has_star(written);
	}
	if (v->star)
		v->star_from = written->at[written->count - 1].lo;
	v->since = a->changedsince.v;
	v->uids = uidset_encode_arena(set, &c->arena);
	if (set->count > 0 || v->star)
		r->vanished = v;
}

/* Changed rows that the data repeat are not told. "5:*" has them from 5 on, wherever "*" is. */
static void skip_rows(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;

	if ((st->items.simple & FETCH_FLAGS) == 0 || notify_tells_notes(s))
		return; /* rows also name annotations that changed */
	if (st->reaches_beyond)
		seq_set_resolve(&a->set, UINT32_MAX, &st->exact);
	sync_skip(s, st->reaches_beyond ? &st->exact : &st->uids,
		  a->has_changedsince ? a->changedsince.v : 0, UINT64_MAX);
}

/* A read of `items` of st->uids. */
static Tm__Read *fetch_read(struct session *s, struct command *c, Tm__FetchMessages *f,
			    const struct fetch_items *items)
{
	struct fetch_state *st = c->state;
	struct buf *text = &session_scratch(s)->text;
	Tm__Read *r = session_read(s);
	struct span copy;

	buf_reset(text);
	fetch_items_encode(items, text);
	copy = arena_copy(&c->arena, buf_span(text));
	f->items = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	f->uids = uidset_encode_arena(&st->uids, &c->arena);
	r->what_case = TM__READ__WHAT_FETCH;
	r->fetch = f;
	return r;
}

static void ask(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;
	Tm__FetchMessages *f = arena_alloc(&c->arena, sizeof(*f));
	Tm__Read *r;

	tm__fetch_messages__init(f);
	complete_items(s, c, f);
	r = fetch_read(s, c, f, &st->items);
	if (a->vanished && !st->second_round)
		ask_vanished(s, c, r);
	skip_rows(s, c);
	if (st->second_round)
		sync_send_silent_read(s, on_frame);
	else
		sync_send_read(s, on_frame);
}

/* ---- \Seen ---- */

static void on_seen(struct session *s, struct command *c, const Tm__OpResult *r);

static void send_seen(struct session *s, struct command *c)
{
	struct fetch_state *st = c->state;

	(void)seen_op(s, c, &st->unseen);
	session_send_op(s, on_seen);
}

/* If it failed, the data are sent anyway. */
static void on_seen(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct fetch_state *st = c->state;

	if (session_ends_with(s, r->outcome, true))
		return;
	if (r->outcome != TM__OUTCOME__DONE) {
		uidset_clear(&st->unseen);
	} else if (r->what_case == TM__OP_RESULT__WHAT_STORE) {
		st->seen_changed = st->seen_changed || r->store->n_changed > 0;
		if (r->store->modseq != 0)
			st->seen_modseq = r->store->modseq;
		for (size_t i = 0; i < r->store->n_changed; i++)
			add_uids(s, &st->unshown, r->store->changed[i]->uids);
		add_uids(s, &st->unseen, r->store->remaining);
	}
	if (st->unseen.count > 0)
		send_seen(s, c);
	else
		ask(s, c);
}

static void set_seen(struct session *s, struct command *c)
{
	struct fetch_state *st = c->state;

	uidset_copy(&st->unseen, &st->uids);
	send_seen(s, c);
}

/* ---- CHANGEDSINCE, before \Seen ---- */

static void on_changed_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct fetch_state *st = c->state;

	for (size_t i = 0; i < f->n_pieces; i++)
		if (f->pieces[i]->first)
			uidset_add(&st->exact, f->pieces[i]->uid);
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE) {
		end(s, c, f);
		return;
	}
	uidset_intersect(&st->uids, &st->exact);
	if (st->uids.count > 0)
		set_seen(s, c);
	else if (c->imap->u.fetch.vanished)
		ask(s, c);
	else
		end(s, c, f);
}

/* Only these will be answered, and only these become \Seen. */
static void find_changed(struct session *s, struct command *c)
{
	static const struct fetch_items uid_only = { .simple = FETCH_UID };
	Tm__FetchMessages *f = arena_alloc(&c->arena, sizeof(*f));

	tm__fetch_messages__init(f);
	f->has_changedsince = true;
	f->changedsince = c->imap->u.fetch.changedsince.v;
	(void)fetch_read(s, c, f, &uid_only);
	sync_send_read(s, on_changed_frame);
}

/* ---- the beginning ---- */

/* All that the set may mean when the changes are known. */
static void reach_beyond(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;
	uint32_t next = view_uidnext(&s->selected.view);

	seq_set_resolve(&a->set, view_highest_uid(&s->selected.view), &st->uids);
	if (seq_set_has_star(&a->set))
		uidset_add_range(&st->uids, next, UINT32_MAX);
}

/* With CHANGEDSINCE most of what is named is not looked at, here neither. */
static bool find_uids(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;

	return a->has_changedsince ? uids_around_set(s, &a->set, &st->uids)
				   : uids_of_set(s, &a->set, &st->uids);
}

/* "n:*" means what the answer will announce, too. UIDs see to that themselves, but for \Seen. */
static void reach_news(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;
	bool sets_seen = fetch_items_set_seen(&st->items) && !s->selected.read_only;

	if (!seq_set_has_star(&a->set) || a->set.at[a->set.count - 1].lo == SEQ_STAR)
		return;
	if (sets_seen)
		st->follows_from = view_uidnext(&s->selected.view);
	else if (!c->imap->uid)
		uidset_add_range(&st->uids, view_uidnext(&s->selected.view), UINT32_MAX);
}

/* The UIDs are known. */
static void start(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;

	if (!fetch_items_set_seen(&st->items) || s->selected.read_only || st->uids.count == 0)
		ask(s, c);
	else if (a->has_changedsince)
		find_changed(s, c);
	else
		set_seen(s, c);
}

static void resolve(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;

	c->synced = false;
	if (!find_uids(s, c))
		return;
	if (st->reaches_beyond)
		reach_beyond(s, c);
	reach_news(s, c);
	if (st->uids.count == 0 && !a->vanished) {
		session_answer(s, RESPONSE_OK, NULL, "FETCH completed: no matching messages");
		return;
	}
	uidset_copy(&st->named, &st->uids);
	if (note_parts_any(&st->parts))
		note_parts_check(s, c, &st->uids, start);
	else
		start(s, c);
}

static void on_news(struct session *s, struct command *c)
{
	if (!answer_without_news(s))
		resolve(s, c);
}

static void begin(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = c->state;

	if (uids_want_news(s, &a->set) && fetch_items_set_seen(&st->items) &&
	    !s->selected.read_only) {
		sync_now(s, on_news); /* \Seen has to be set before the data are read */
	} else {
		st->reaches_beyond = c->wants_news = uids_want_news(s, &a->set);
		resolve(s, c);
	}
}

/* Which messages are the first or the last of the set, the news say. */
static void take_part(struct session *s, struct command *c)
{
	struct args_fetch *a = &c->imap->u.fetch;
	struct seq_set *written = arena_alloc(&c->arena, sizeof(*written));
	struct uidset *uids = &session_scratch(s)->set, part = { 0 };
	uint64_t at;

	if (answer_without_news(s) || !uids_of_set(s, &a->set, uids))
		return;
	uint64_t n = esearch_part(&a->partial, uidset_size(uids), &at);

	uidset_slice(uids, at, n, &part);
	*written = a->set;
	((struct fetch_state *)c->state)->written = written;
	seq_set_from_uids(&part, &c->arena, &a->set);
	uidset_free(&part);
	begin(s, c);
}

void fetch_run(struct session *s, struct command *c)
{
	const struct args_fetch *a = &c->imap->u.fetch;
	struct fetch_state *st = arena_zalloc(&c->arena, sizeof(*st));

	if (a->vanished && !s->qresync) {
		session_answer(s, RESPONSE_BAD, NULL, "ENABLE QRESYNC first");
		return;
	}
	if (a->items.note_count > 0 && !session_knows(s, FEATURE_NOTES)) {
		session_answer(s, RESPONSE_NO, "CANNOT", notes_too_early);
		return;
	}
	if (fetch_items_decoded(&a->items) && !session_knows(s, FEATURE_BINARY)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "BINARY is not available until all nodes are upgraded "
			       "(tidemark node finalize)");
		return;
	}
	if ((a->items.simple & FETCH_PREVIEW) != 0 && !session_knows(s, FEATURE_PREVIEW)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "PREVIEW is not available until all nodes are upgraded "
			       "(tidemark node finalize)");
		return;
	}
	st->items = a->items;
	st->written = &a->set;
	for (uint32_t i = 0; i < a->items.note_count; i++)
		for (uint32_t k = 0; k < a->items.notes[i].count; k++)
			note_parts_add(c, &st->parts, a->items.notes[i].entries[k]);
	c->state = st;
	c->release = release;
	if (a->has_changedsince || (a->items.simple & FETCH_MODSEQ) != 0)
		session_become_aware(s);
	if (a->has_partial)
		sync_now(s, take_part);
	else
		begin(s, c);
}
