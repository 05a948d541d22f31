/* read_fetch.c: the reader behind FETCH. Writes what stands between the parentheses of
 * "* n FETCH (...)", message by message, into frames; a literal is cut wherever a frame is full.
 * One item each writes fetch_simple.c, or, if it is a part of the mail, fetch_parts.c.
 *
 * A message that is not in the store any more is left out before a byte of it is written; one
 * whose body cannot be read in the middle of a literal ends the reader with an error, and the
 * session has to close (C6). A message that is cold or known to be damaged is verified before its
 * first frame is handed out. If it is lost or its store fails, the message is left out and the last
 * frame has the outcome UNAVAILABLE.
 *
 * An answer that was cut is gone on with from the position of the last frame that arrived. What
 * can change of a message stands in the piece that opens it; the parts that follow never change,
 * so they are the same bytes whoever reads them. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/fetch_private.h"
#include "storage/state/store_body.h"

#include <assert.h>

enum {
	/* What is quickly done if it is in memory. */
	AT_ONCE_MESSAGES = 16,
	AT_ONCE_MESSAGE_BYTES = 32 * 1024,
	AT_ONCE_PARTS = 4,
};

static const unsigned needs_info_items = FETCH_INTERNALDATE | FETCH_ENVELOPE | FETCH_BODY |
					 FETCH_BODYSTRUCTURE | FETCH_EMAILID | FETCH_THREADID |
					 FETCH_SAVEDATE | FETCH_PREVIEW;

static const unsigned needs_shape_items =
	FETCH_ENVELOPE | FETCH_BODY | FETCH_BODYSTRUCTURE | FETCH_PREVIEW;

static const char lost_text[] = "Some messages are damaged and cannot be read";

struct piece {
	uint32_t uid;
	bool first, last;
	size_t at, end; /* in out */
};

/* ---- looking ahead ---- */

static bool takes_long(const struct fetch_reader *f)
{
	bool some_is_large = false;

	for (unsigned i = 0; i < f->ahead.count; i++)
		some_is_large |= f->ahead.at[i].entry->size > AT_ONCE_MESSAGE_BYTES;
	return some_is_large || f->ahead.count > AT_ONCE_MESSAGES ||
	       f->items.part_count > AT_ONCE_PARTS;
}

/* The message at hand, or NULL if there are no more. */
static int current(struct fetch_reader *f, struct looked_up **ret)
{
	int rc = OK;

	if (f->begun.found) {
		*ret = &f->begun;
		return OK;
	}
	while (rc == OK && !look_ahead_current(&f->ahead, ret)) {
		look_ahead_take(&f->ahead, &f->walk, !f->r.needs_store);
		if (f->r.at_once && takes_long(f))
			return ERR_WOULD_WAIT;
		if (f->r.needs_store)
			rc = look_ahead_read(&f->ahead, &f->r);
	}
	return rc;
}

static void done_with_current(struct fetch_reader *f)
{
	if (f->begun.found)
		f->begun.found = false;
	else
		f->ahead.next++;
}

/* A body and its shape are collected together. */
static int load_shape(struct fetch_reader *f, const struct looked_up *m)
{
	buf_reset(&f->shape_bytes);
	arena_reset(&f->shape_arena);
	f->shape = NULL;
	if (!f->needs_shape && !f->r.rows_gone)
		return OK;
	int rc = store_shape(f->r.store, f->r.partition, &m->info, &f->shape_bytes);
	return rc == OK ? shape_decode(buf_span(&f->shape_bytes), &f->shape_arena, &f->shape) : rc;
}

/* ---- frames ---- */

static void begin_piece(struct fetch_reader *f, uint32_t uid, bool first)
{
	struct piece p = { .uid = uid, .first = first, .at = f->out.bytes };

	g_array_append_val(f->pieces, p);
}

/* Every item is written with a blank before it; the message's first one stands without. */
static void end_piece(struct fetch_reader *f, bool last)
{
	struct piece *p = &g_array_index(f->pieces, struct piece, f->pieces->len - 1);

	if (p->first && p->at < f->out.bytes && f->out.at[p->at] == ' ')
		p->at++;
	p->last = last;
	p->end = f->out.bytes;
}

static bool frame_is_full(const struct fetch_reader *f)
{
	return f->out.bytes >= READ_FRAME_MAX_BYTES || f->late;
}

/* Write of the message at hand what fits. On OK, f->open says whether more of it is to come. */
static int write_message(struct fetch_reader *f, const struct looked_up *m)
{
	int rc = OK;

	begin_piece(f, m->entry->uid, !f->open);
	if (!f->open) {
		fetch_put_simple(f, m);
		rc = fetch_put_preview(f, m);
		f->part = 0;
		f->in_literal = false;
		f->open = true;
	}
	while (rc == OK && (f->in_literal || f->part < f->items.part_count) && !frame_is_full(f)) {
		if (f->in_literal)
			rc = fetch_go_on_with_part(f, m);
		else
			rc = fetch_begin_part(f, m, &f->items.parts[f->part++]);
	}
	f->open = f->in_literal || f->part < f->items.part_count;
	end_piece(f, !f->open);
	return rc;
}

/* As write_message() for a message that is not open yet. Its body may be cold even without a view,
 * if the node lacks the configuration of the store. */
static int begin_message(struct fetch_reader *f, const struct looked_up *m)
{
	size_t before = f->out.bytes;

	if (f->r.has_view)
		fetch_prefetch(f);
	int rc = write_message(f, m);

	if (rc == OK && f->open)
		rc = fetch_verify_rest(f, m);
	if (rc != ERR_UNAVAILABLE && rc != ERR_MISSING)
		return rc;
	f->some_lost = f->some_lost || rc == ERR_MISSING;
	f->late = clock_boot_ms() >= f->until; /* such messages never fill a frame */
	header_filter_finish(&f->filter);
	g_array_set_size(f->pieces, f->pieces->len - 1);
	f->out.bytes = before;
	f->open = f->in_literal = false;
	f->some_unavailable = true;
	return OK;
}

static void hand_out(struct fetch_reader *f, Tm__ReadFrame *frame)
{
	guint count = f->pieces->len;

	g_array_set_size(f->handed, count);
	g_ptr_array_set_size(f->handed_at, (gint)count);
	for (guint i = 0; i < count; i++) {
		const struct piece *p = &g_array_index(f->pieces, struct piece, i);
		Tm__FetchPiece *out = &g_array_index(f->handed, Tm__FetchPiece, i);

		tm__fetch_piece__init(out);
		out->uid = p->uid;
		out->first = p->first;
		out->last = p->last;
		out->text = (ProtobufCBinaryData){ p->end - p->at, (uint8_t *)f->out.at + p->at };
		f->handed_at->pdata[i] = out;
	}
	frame->n_pieces = count;
	frame->pieces = (Tm__FetchPiece **)f->handed_at->pdata;
	f->position.changes_told = true;
	f->position.open = f->open;
	f->position.part = f->part;
	f->position.in_literal = f->open && f->in_literal;
	f->position.offset = f->literal_sent;
	f->position.unavailable = f->some_unavailable;
	frame->position = &f->position;
	frame->unknown_encoding = f->unknown_encoding;
	frame->some_gone = f->r.some_gone || f->ahead.some_gone;
}

/* The next leader goes on with it and finds it without its row. */
static void note_begun(struct fetch_reader *f, const struct message_info *m)
{
	f->position.guid_begins = be64_get(m->guid.b);
	f->position.guid_ends = be64_get(m->guid.b + 8);
	f->position.size = m->size;
	f->position.shape_chunks = m->shape_chunks;
}

static void find_begun(struct fetch_reader *f)
{
	const Tm__ReadPosition *from = f->from;
	struct message_info *m = &f->begun.info;

	if (from->size == 0 || pages_find(f->r.pin, from->uid) != NULL)
		return;
	be64_put(m->guid.b, from->guid_begins);
	be64_put(m->guid.b + 8, from->guid_ends);
	m->size = from->size;
	m->shape_chunks = from->shape_chunks;
	f->begun_entry.uid = from->uid;
	f->begun.entry = &f->begun_entry;
	f->begun.found = true;
}

static void start(struct fetch_reader *f)
{
	tm__read_position__init(&f->position);
	f->position.modseq = f->r.pin->counters.highestmodseq;
	if (f->from != NULL) {
		if (f->from->uid > 1)
			uidset_remove_range(&f->uids, 1, f->from->uid - 1);
		f->position.uid = f->from->uid;
		f->some_unavailable = f->from->unavailable;
	}
	if (f->from != NULL && !f->from->open)
		f->from = NULL;
	if (f->from != NULL)
		find_begun(f);
	if (f->request->has_changedsince)
		pages_walk_changed(f->r.pin, &f->uids, f->request->changedsince, &f->walk);
	else
		pages_walk_start(f->r.pin, &f->uids, &f->walk);
	f->started = true;
}

static int next_frame(struct fetch_reader *f, Tm__ReadFrame *frame)
{
	struct looked_up *m = NULL;
	int rc = OK;

	if (!f->started)
		start(f);
	buf_reset(&f->out);
	f->until = clock_boot_ms() + READER_SLICE_MILLISECONDS;
	f->late = false;
	f->unknown_encoding = false;
	g_array_set_size(f->pieces, 0);
	while (!frame_is_full(f)) {
		rc = current(f, &m);
		if (rc != OK || m == NULL)
			break;
		if (!f->open)
			rc = load_shape(f, m);
		if (rc == ERR_NOT_FOUND) {
			done_with_current(f); /* collected meanwhile: it was expunged long ago */
			f->r.some_gone = true;
			continue;
		}
		if (rc == ERR_MISSING && f->from == NULL) {
			done_with_current(f);
			f->some_unavailable = f->some_lost = true;
			rc = OK;
			continue;
		}
		if (rc == OK && f->from != NULL)
			rc = fetch_reopen_part(f, m);
		if (rc == OK)
			rc = f->open ? write_message(f, m) : begin_message(f, m);
		if (rc != OK)
			return rc;
		f->position.uid = m->entry->uid + !f->open;
		if (f->open) {
			note_begun(f, &m->info);
		} else {
			done_with_current(f);
			f->r.progress++;
		}
	}
	if (rc != OK || (m == NULL && f->from != NULL))
		return rc != OK ? rc : ERR_NOT_FOUND; /* what was cut is not there any more */
	hand_out(f, frame);
	frame->end = m == NULL;
	if (f->some_unavailable && frame->end) {
		frame->outcome = TM__OUTCOME__UNAVAILABLE;
		frame->text = (char *)(uintptr_t)(f->some_lost ? lost_text : COLD_UNAVAILABLE_TEXT);
	}
	return m != NULL;
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct fetch_reader *f = (struct fetch_reader *)r;
	int rc = r->at_once && f->from != NULL ? ERR_WOULD_WAIT : next_frame(f, frame);

	if (rc == ERR_WOULD_WAIT) { /* begin anew */
		header_filter_finish(&f->filter);
		f->started = false;
		f->open = false;
		f->ahead.next = f->ahead.count = 0;
		f->ahead.ended = false;
		r->progress = 0;
	}
	return rc;
}

/* ---- life ---- */

static void free_reader(struct reader *r)
{
	struct fetch_reader *f = (struct fetch_reader *)r;

	header_filter_finish(&f->filter); /* it may be in the middle of a header */
	arena_free(&f->arena);
	arena_free(&f->shape_arena);
	buf_free(&f->shape_bytes);
	buf_free(&f->slice);
	buf_free(&f->filtered);
	buf_free(&f->out);
	uidset_free(&f->uids);
	uidset_free(&f->recent);
	g_array_free(f->pieces, TRUE);
	g_array_free(f->handed, TRUE);
	g_ptr_array_free(f->handed_at, TRUE);
	g_free(f);
}

static bool parts_need_shape(const struct fetch_items *items)
{
	for (uint32_t i = 0; i < items->part_count; i++)
		if (!fetch_is_whole(&items->parts[i]))
			return true;
	return false;
}

int fetch_reader_new(const Tm__Read *read, uint32_t recent_from, struct reader **ret)
{
	const Tm__FetchMessages *request = read->fetch;
	struct fetch_reader *f = g_new(struct fetch_reader, 1);

	memset(f, 0, offsetof(struct fetch_reader, ahead.at));
	f->r.next = next;
	f->r.free = free_reader;
	f->request = request;
	f->from = read->from;
	f->pieces = g_array_new(FALSE, FALSE, sizeof(struct piece));
	arena_init(&f->arena);
	arena_init(&f->shape_arena);
	f->handed = g_array_new(FALSE, FALSE, sizeof(Tm__FetchPiece));
	f->handed_at = g_ptr_array_new();
	int rc = fetch_items_decode(span_of(request->items.data, request->items.len), &f->arena,
				    &f->items);
	if (rc == OK)
		rc = uidset_decode(span_of(request->uids.data, request->uids.len), UINT32_MAX,
				   &f->uids);
	if (rc == OK)
		rc = uidset_decode(span_of(request->recent.data, request->recent.len), UINT32_MAX,
				   &f->recent);
	for (uint32_t i = 0; rc == OK && i < f->items.note_count; i++)
		f->notes[i] = note_question(&f->items.notes[i], &f->arena);
	if (recent_from > 0)
		uidset_add_range(&f->recent, recent_from, UINT32_MAX);
	if (rc != OK) {
		free_reader(&f->r);
		return ERR_BAD_INPUT;
	}
	f->r.needs_store = (f->items.simple & needs_info_items) != 0 || f->items.part_count > 0;
	f->needs_shape = (f->items.simple & needs_shape_items) != 0 || parts_need_shape(&f->items);
	*ret = &f->r;
	return OK;
}

void fetch_reader_narrow(struct reader *r, const struct uidset *uids)
{
	struct fetch_reader *f = (struct fetch_reader *)r;

	assert(r->next == next && !f->started && f->request->has_changedsince);
	uidset_intersect(&f->uids, uids);
}
