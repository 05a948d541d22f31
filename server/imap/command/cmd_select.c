/* cmd_select.c: SELECT and EXAMINE (RFC 3501 6.3.1, 9051 6.3.2; CONDSTORE and QRESYNC: 7162). One
 * read by name, whose first frame is the whole state of the mailbox, from one pin; with QRESYNC the
 * same read goes on with what vanished and what changed.
 *
 * Steps: select_or_examine() closes the mailbox that was selected; session_go_to() takes the
 * connection to the loop of the account; ask(), on_frame() for each frame, the first with
 * take_state(), and the last answers. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/list_line.h"
#include "server/imap/command/note_values.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/fetch_answer.h"
#include "server/imap/session/place.h"
#include "server/imap/session/sync.h"
#include "server/imap/session/tell.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/right_bits.h"

struct select_state {
	struct place place;
	bool read_only;
	bool says_so;           /* READ-ONLY */
	bool other_uidvalidity; /* the client knows another incarnation: nothing is resynchronised
				 */
};

/* ---- the read ---- */

static ProtobufCBinaryData encoded(struct session *s, struct command *c, const struct seq_set *set)
{
	struct uidset *uids = &session_scratch(s)->set;

	seq_set_resolve(set, 0, uids);
	return uidset_encode_arena(uids, &c->arena);
}

/* Sequence match data are pairs in order; a set loses nothing, as both ascend (3.2.5.2). */
static void ask_vanished(struct session *s, struct command *c, Tm__Read *r)
{
	const struct args_select *a = &c->imap->u.select;
	Tm__Vanished *v = arena_alloc(&c->arena, sizeof(*v));

	tm__vanished__init(v);
	v->since = a->modseq.v;
	if (a->has_known_uids)
		v->uids = encoded(s, c, &a->known_uids);
	if (a->has_match) {
		v->match_seqnos = encoded(s, c, &a->match_seqs);
		v->match_uids = encoded(s, c, &a->match_uids);
	}
	r->vanished = v;
}

static void ask_changed(struct session *s, struct command *c, Tm__Read *r)
{
	const struct args_select *a = &c->imap->u.select;
	Tm__FetchMessages *f = arena_alloc(&c->arena, sizeof(*f));
	struct fetch_items items = { .simple = FETCH_UID | FETCH_FLAGS };
	struct buf *text = &session_scratch(s)->text;
	struct uidset *all = &session_scratch(s)->set;
	struct span copy;

	tm__fetch_messages__init(f);
	buf_reset(text);
	fetch_items_encode(&items, text);
	copy = arena_copy(&c->arena, buf_span(text));
	f->items = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	f->has_changedsince = true;
	f->changedsince = a->modseq.v;
	f->with_modseq = true;
	f->want_notes = a->annotate;
	if (a->has_known_uids) {
		f->uids = encoded(s, c, &a->known_uids);
	} else {
		uidset_clear(all);
		uidset_add_range(all, 1, UINT32_MAX);
		f->uids = uidset_encode_arena(all, &c->arena);
	}
	r->what_case = TM__READ__WHAT_FETCH;
	r->fetch = f;
}

/* ---- the answer ---- */

static void put_unseen(struct session *s, uint32_t first_unseen)
{
	seqno n;

	if (first_unseen != 0 && view_seqno_of(&s->selected.view, (msg_uid){ first_unseen }, &n))
		response_ok_number(session_out(s), "UNSEEN", n.v, "First unseen message");
}

/* Who may read the mailbox may have private ones, but not by EXAMINE (RFC 5257 3.4). */
static void put_annotations(struct session *s, struct buf *out)
{
	if (!session_knows(s, FEATURE_NOTES))
		return;
	if (s->selected.examined)
		response_status(out, (struct span){ 0 }, RESPONSE_OK, "ANNOTATIONS READ-ONLY",
				"Annotations can be read");
	else
		response_ok_number(out, "ANNOTATIONS", NOTE_VALUE_MAX_BYTES, "Largest annotation");
}

static void put_state(struct session *s, const struct args_select *a, const Tm__Changes *ch)
{
	struct buf *out = session_out(s);

	tell_names(s, ch);
	tell_exists(s);
	tell_recent(s);
	if (s->rev2)
		list_line_put(s, &a->mailbox, (struct span){ 0 }, ch);
	else
		put_unseen(s, ch->first_unseen_uid);
	response_ok_number(out, "UIDVALIDITY", ch->uidvalidity, "UIDs valid");
	response_ok_number(out, "UIDNEXT", ch->uidnext, "Predicted next UID");
	response_ok_number(out, "HIGHESTMODSEQ", ch->highestmodseq, "Highest");
	put_annotations(s, out);
	buf_puts(out, "* OK [MAILBOXID (");
	answer_put_mailbox_id(s, out, s->selected.account, s->selected.mailbox.v);
	buf_puts(out, ")] Mailbox ID\r\n");
}

/* Those that were claimed, or that EXAMINE shows without claiming them. */
static void take_recent(struct session *s, const Tm__Changes *ch)
{
	struct uidset *recent = &s->sync.recent;
	struct uidset *all = &session_scratch(s)->set;

	if (s->selected.read_only && !s->rev2 && ch->recent_from < ch->uidnext)
		uidset_add_range(recent, ch->recent_from > 0 ? ch->recent_from : 1,
				 ch->uidnext - 1);
	if (recent->count > 0 && uidset_decode(uids_all(ch), UINT32_MAX, all) == OK)
		uidset_intersect(recent, all);
	uidset_copy(&s->selected.recent, recent);
	uidset_clear(recent);
}

/* ERR_CORRUPT if the answer contradicts itself; nothing is selected then. */
static int take_state(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	const struct args_select *a = &c->imap->u.select;
	struct select_state *st = c->state;
	const Tm__Changes *ch = f->changes;
	struct view view = { 0 };

	if (f->mailbox == 0 ||
	    view_cache_reset(&session_scratch(s)->views, uids_all(ch), ch->uidnext,
			     (modseq){ ch->highestmodseq }, &view) != OK)
		return ERR_CORRUPT;
	if (ch->rights != 0 && (ch->rights & RIGHTS_TO_CHANGE) == 0)
		st->read_only = true;
	/* RFC 4314 5.2: it is that also for who may change nothing but his own \Seen. */
	unsigned shared = RIGHTS_TO_CHANGE & ~(ch->own_seen ? (unsigned)RIGHT_SEEN : 0);
	st->says_so = st->read_only || (ch->rights != 0 && (ch->rights & shared) == 0);
	session_select(s, st->place.account, (mailbox_id){ f->mailbox }, a->mailbox.utf8,
		       st->read_only);
	s->selected.view = view;
	s->selected.annotate = a->annotate;
	s->selected.examined = c->imap->kind == CMD_EXAMINE;
	s->selected.uidvalidity = ch->uidvalidity;
	take_recent(s, ch);
	st->other_uidvalidity = a->qresync && ch->uidvalidity != a->uidvalidity;
	put_state(s, a, ch);
	return OK;
}

static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct select_state *st = c->state;

	if (f->changes != NULL && !session_is_selected(s) && take_state(s, c, f) < 0) {
		session_bye(s, "SERVERBUG",
			    "Internal error: inconsistent mailbox state, please reconnect");
		return;
	}
	if (session_is_selected(s) && !st->other_uidvalidity)
		(void)fetch_answer_put(s, f, NULL);
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE) {
		if (s->mid_fetch) {
			session_bye(s, NULL, "");
			return;
		}
		if (session_is_selected(s))
			session_unselect(s);
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
		return;
	}
	session_answer(s, RESPONSE_OK, st->says_so ? "READ-ONLY" : "READ-WRITE",
		       c->imap->kind == CMD_EXAMINE ? "EXAMINE completed" : "SELECT completed");
}

static void ask(struct session *s, struct command *c)
{
	const struct args_select *a = &c->imap->u.select;
	struct select_state *st = c->state;
	Tm__Read *r = session_read_of(s, st->place.account);

	r->name = (char *)(uintptr_t)st->place.name;
	if (a->qresync) {
		r->uidvalidity = a->uidvalidity;
		ask_vanished(s, c, r);
		ask_changed(s, c, r);
	}
	sync_send_select(s, st->read_only, on_frame);
}

static void select_or_examine(struct session *s, struct command *c, bool read_only)
{
	const struct args_select *a = &c->imap->u.select;
	struct select_state *st = arena_zalloc(&c->arena, sizeof(*st));

	c->state = st;
	st->read_only = read_only;
	if (a->qresync && !s->qresync) {
		session_answer(s, RESPONSE_BAD, NULL, "ENABLE QRESYNC first");
		return;
	}
	if (a->annotate && !session_knows(s, FEATURE_NOTES)) {
		session_answer(s, RESPONSE_BAD, NULL, notes_too_early);
		return;
	}
	if (session_is_selected(s)) {
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK, "CLOSED",
				"Previous mailbox closed");
		session_unselect(s);
	}
	if (a->condstore || a->qresync)
		session_become_aware(s);
	if (a->mailbox.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, &a->mailbox);
		return;
	}
	if (c->owner_outcome != TM__OUTCOME__DONE) {
		answer_failed(s, c->owner_outcome, NULL, ABOUT_MAILBOX);
		return;
	}
	st->place = place_of(s, a->mailbox.utf8, &c->arena);
	if (st->place.name == NULL)
		answer_no_place(s);
	else
		session_go_to(s, st->place.account, ask);
}

void select_run(struct session *s, struct command *c)
{
	select_or_examine(s, c, false);
}

void examine_run(struct session *s, struct command *c)
{
	select_or_examine(s, c, true);
}
