#include "server/imap/session/tell.h"

#include "server/imap/session/arrivals.h"
#include "server/imap/session/contexts.h"
#include "server/imap/session/notify.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/right_bits.h"

#include <assert.h>
#include <glib.h>

static int decode(ProtobufCBinaryData d, struct uidset *ret)
{
	return uidset_decode(span_of(d.data, d.len), UINT32_MAX, ret);
}

/* ---- names ---- */

static void put_names(struct buf *out, const Tm__Changes *ch, unsigned rights)
{
	response_flag_names(out, right_flags(rights), NULL, 0, false);
	for (size_t i = 0; i < ch->n_keywords && (rights & RIGHT_WRITE) != 0; i++) {
		if (*ch->keywords[i] == '\0')
			continue;
		buf_putc(out, ' ');
		buf_puts(out, ch->keywords[i]);
	}
}

void tell_names(struct session *s, const Tm__Changes *ch)
{
	struct buf *out = session_out(s);
	unsigned rights = ch->rights == 0 ? RIGHTS_ALL : ch->rights;

	s->selected.rights = rights;
	s->selected.read_only = s->selected.examined || (rights & RIGHTS_TO_CHANGE) == 0;
	buf_puts(out, "* FLAGS (");
	put_names(out, ch, RIGHTS_ALL);
	buf_puts(out, ")\r\n* OK [PERMANENTFLAGS (");
	if (!s->selected.read_only) {
		put_names(out, ch, rights);
		if (!ch->keywords_full && (rights & RIGHT_WRITE) != 0)
			buf_puts(out, " \\*");
	}
	buf_puts(out,
		 s->selected.read_only ? ")] No permanent flags permitted\r\n" : ")] Limited\r\n");
	s->selected.keywords_version = ch->keywords_version;
}

/* ---- gone ---- */

static void put_expunge(void *data, seqno n)
{
	struct buf *out = data;

	buf_puts(out, "* ");
	buf_put_u64(out, n.v);
	buf_puts(out, " EXPUNGE\r\n");
}

/* Returns true if the number of recent messages has changed. */
static bool put_held(struct session *s)
{
	struct view *v = &s->selected.view;
	struct uidset *gone = &session_scratch(s)->sync_set;

	if (!view_holds(v))
		return false;
	uint32_t recent = tell_recent_count(s);

	contexts_tell_gone(s, view_held(v));
	if (s->qresync) {
		view_tell_vanished(v, gone);
		response_vanished(session_out(s), gone, false);
	} else {
		view_tell_expunge(v, put_expunge, session_out(s), gone);
	}
	uidset_subtract(&s->selected.recent, gone);
	uidset_subtract(&s->saved, gone);
	return tell_recent_count(s) != recent;
}

void tell_held(struct session *s)
{
	if (put_held(s))
		tell_recent(s);
}

static int take_gone(struct session *s, const Tm__Changes *ch)
{
	struct uidset *set = &session_scratch(s)->sync_set;

	if (decode(ch->full ? ch->all_uids : ch->vanished, set) != OK)
		return ERR_CORRUPT;
	if (ch->full)
		view_hold_missing(&s->selected.view, set);
	else
		view_hold(&s->selected.view, set, (modseq){ ch->first_vanished });
	return OK;
}

/* ---- new ---- */

void tell_exists(struct session *s)
{
	struct buf *out = session_out(s);

	buf_puts(out, "* ");
	buf_put_u64(out, view_exists(&s->selected.view));
	buf_puts(out, " EXISTS\r\n");
}

uint32_t tell_recent_count(const struct session *s)
{
	return (uint32_t)uidset_size(&s->selected.recent);
}

void tell_recent(struct session *s)
{
	struct buf *out = session_out(s);

	if (s->rev2)
		return;
	buf_puts(out, "* ");
	buf_put_u64(out, tell_recent_count(s));
	buf_puts(out, " RECENT\r\n");
}

/* Those at or above uidnext are new; of them, which are \Recent here? */
static int take_new(struct session *s, const Tm__Changes *ch, bool *ret)
{
	struct selected *sel = &s->selected;
	struct uidset *set = &session_scratch(s)->sync_set;

	if (decode(ch->full ? ch->all_uids : ch->new_uids, set) != OK)
		return ERR_CORRUPT;
	if (view_uidnext(&sel->view) > 1)
		uidset_remove_range(set, 1, view_uidnext(&sel->view) - 1);
	*ret = view_add(&sel->view, set);
	if (*ret)
		arrivals_note(s, set);
	if (*ret && sel->read_only && !s->rev2 && ch->uidnext > ch->recent_from) {
		struct uidset recent = { 0 };

		uidset_copy(&recent, set);
		if (ch->recent_from > 1)
			uidset_remove_range(&recent, 1, ch->recent_from - 1);
		uidset_union(&sel->recent, &recent);
		uidset_free(&recent);
	} else if (*ret) {
		uidset_intersect(&s->sync.recent, set);
		uidset_union(&sel->recent, &s->sync.recent);
		uidset_clear(&s->sync.recent);
	}
	return OK;
}

/* ---- rows ---- */

enum { FETCH_FRAME_MAX_BYTES = 96 }; /* of a FETCH response, without its text and notes */

static inline char *put_bytes(char *at, const void *bytes, size_t count)
{
	return count == 0 ? at : mempcpy(at, bytes, count);
}

static inline char *put_text(char *at, const char *text)
{
	return put_bytes(at, text, strlen(text));
}

/* An untagged FETCH. In a busy mailbox, each command gets one for every other client. */
struct fetch_line {
	seqno number;
	uint32_t uid;     /* 0: it is part of the text */
	struct span text; /* empty, or it ends with the list of flags */
	bool is_recent;   /* \Recent is added to the flags */
	struct span notes;
	bool has_modseq;
	uint64_t modseq;
};

static inline __attribute__((always_inline)) void put_fetch(struct session *s, struct buf *out,
							    struct fetch_line l)
{
	buf_reserve(out, l.text.bytes + l.notes.bytes + FETCH_FRAME_MAX_BYTES);
	char *at = put_text(out->at + out->bytes, "* ");

	at = put_text(decimal_put(at, l.number.v), " FETCH (");
	if (l.uid != 0)
		at = decimal_put(put_text(at, "UID "), l.uid);
	at = put_bytes(at, l.text.at, l.text.bytes);
	if (l.is_recent && l.text.bytes > 0)
		at = at[-2] == '(' ? put_text(at - 1, "\\Recent)") : put_text(at - 1, " \\Recent)");
	at = put_bytes(at, l.notes.at, l.notes.bytes);
	if (l.has_modseq) {
		at = put_text(decimal_put(put_text(at, " MODSEQ ("), l.modseq), ")");
		s->selected.modseq_sent = MAX(s->selected.modseq_sent, l.modseq);
	}
	out->bytes = (size_t)(put_text(at, ")\r\n") - out->at);
}

static bool is_skipped(const struct session *s, const Tm__ChangedRow *row)
{
	const struct sync *y = &s->sync;

	return y->skip != NULL && row->modseq > y->skip_above && row->modseq <= y->skip_up_to &&
	       uidset_has(y->skip, row->uid);
}

static void tell_row(struct session *s, struct buf *out, const Tm__ChangedRow *row)
{
	seqno n;

	if (is_skipped(s, row)) {
		s->sync.skipped = true;
		return;
	}
	if (!notify_tells_flags(s) && !(notify_tells_notes(s) && row->notes.len > 0)) {
		view_withhold(&s->selected.view, (modseq){ row->modseq });
		return;
	}
	if (!view_seqno_of(&s->selected.view, (msg_uid){ row->uid }, &n))
		return;
	put_fetch(s, out,
		  (struct fetch_line){ .number = n,
				       .text = span_of(row->text.data, row->text.len),
				       .is_recent = uidset_has(&s->selected.recent, row->uid),
				       .notes = span_of(row->notes.data, row->notes.len),
				       .has_modseq = s->aware,
				       .modseq = row->modseq });
}

void tell_group(struct session *s, const Tm__ResultFlags *g, const struct uidset *uids,
		unsigned items)
{
	struct buf *out = session_out(s);
	struct buf *flags = &session_scratch(s)->text;
	struct fetch_line line = { .has_modseq = (items & TELL_MODSEQ) != 0, .modseq = g->modseq };

	buf_reset(flags);
	buf_puts(flags, " FLAGS (");
	response_flag_names(flags, g->system, NULL, 0, false);
	for (size_t i = 0; i < g->n_keywords; i++) {
		if (flags->at[flags->bytes - 1] != '(')
			buf_putc(flags, ' ');
		buf_puts(flags, g->keywords[i]);
	}
	buf_putc(flags, ')');
	if ((items & TELL_FLAGS) != 0)
		line.text = buf_span(flags);
	for (uint32_t r = 0; r < uids->count; r++) {
		for (uint64_t uid = uids->at[r].lo; uid <= uids->at[r].hi; uid++) {
			if (!view_seqno_of(&s->selected.view, (msg_uid){ (uint32_t)uid },
					   &line.number))
				continue;
			line.uid = (uint32_t)uid;
			line.is_recent = uidset_has(&s->selected.recent, line.uid);
			put_fetch(s, out, line);
		}
	}
}

/* ---- all ---- */

int tell_changes(struct session *s, const Tm__Changes *ch)
{
	struct selected *sel = &s->selected;
	struct command *c = s->command;
	plain_then *before_rows = s->sync.before_rows;
	bool grew = false, lost_recent = false;
	int rc;

	contexts_note_changes(s, ch);
	if (ch->keywords_version != sel->keywords_version ||
	    (ch->rights != 0 && ch->rights != sel->rights))
		tell_names(s, ch);
	rc = take_gone(s, ch);
	if (rc == OK && c->tells == TELLS_ALL)
		lost_recent = put_held(s);
	if (rc == OK)
		rc = take_new(s, ch, &grew);
	if (rc < 0)
		return rc;
	if (grew)
		tell_exists(s);
	if (grew || lost_recent)
		tell_recent(s);
	view_advance(&sel->view, (modseq){ ch->highestmodseq }, ch->uidnext);
	if (ch->renumbered) {
		response_ok_number(session_out(s), "UIDVALIDITY", ch->uidvalidity, "Renamed");
		sel->uidvalidity = ch->uidvalidity;
		uidset_clear(&s->saved); /* RFC 5182 2.1 */
	}
	if (before_rows != NULL) {
		s->sync.before_rows = NULL;
		before_rows(s, c);
	}
	if (ch->n_rows == 0)
		return OK;
	struct buf *out = session_out(s);

	for (size_t i = 0; i < ch->n_rows; i++)
		tell_row(s, out, ch->rows[i]);
	return OK;
}
