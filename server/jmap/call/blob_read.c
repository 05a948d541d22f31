#include "server/jmap/call/blob_read.h"

#include "server/jmap/call/account_open.h"
#include "server/jmap/call/script_book.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/mail/mime_scan.h"

#include <assert.h>

struct blob_reader {
	struct jmap_blob blob;
	blob_read_then *then;
	enum blob_result result; /* so far */
	struct section_range
		range; /* the stored bytes to read; of an upload, those that are left */

	/* For blob_read(). */
	blob_piece_then *on_piece;
	struct transfer transfer;

	/* For blob_locate(). An upload has no stored MIME structure, and is scanned. */
	struct blob_extent *extent;
	struct mime_scan *scan;
	struct arena arena;          /* holds the structure */
	struct memory_charge charge; /* for the arena */
};

void blob_read_drop(struct jmap_session *s)
{
	struct blob_reader *r = s->reader;

	if (r == NULL)
		return;
	mime_scan_free(&r->scan);
	arena_free(&r->arena);
	memory_charge_lower(&r->charge, 0);
	free(r);
	s->reader = NULL;
}

static struct blob_reader *begin(struct jmap_session *s, const struct jmap_blob *b,
				 blob_read_then *then)
{
	assert(s->reader == NULL);
	struct blob_reader *r = s->reader = mem_zalloc(1, sizeof(*r));

	*r = (struct blob_reader){ .blob = *b, .then = then, .result = BLOB_DONE };
	arena_init(&r->arena);
	return r;
}

static void finish(struct jmap_session *s)
{
	blob_read_then *then = s->reader->then;
	enum blob_result result = s->reader->result;

	blob_read_drop(s);
	then(s, result);
}

static void take_outcome(struct blob_reader *r, Tm__Outcome outcome)
{
	if (outcome == TM__OUTCOME__GONE || outcome == TM__OUTCOME__NO_MAILBOX ||
	    outcome == TM__OUTCOME__NO_PERMISSION)
		r->result = BLOB_MISSING;
	else if (outcome != TM__OUTCOME__DONE)
		r->result = BLOB_UNAVAILABLE;
}

/* Fills the extent from the MIME structure. */
static enum blob_result find_part(const struct blob_reader *r, const struct shape *shape)
{
	const struct section section = { .kind = SECTION_WHOLE,
					 .parts = r->blob.parts,
					 .part_count = r->blob.part_count };
	struct blob_extent *e = r->extent;

	if (section_find(shape, &section, &e->range) != OK)
		return BLOB_MISSING;
	e->kind = transfer_kind_of(shape, &section);
	if (r->blob.part_count == 0 || e->kind == TRANSFER_UNKNOWN)
		e->kind = TRANSFER_AS_IT_IS;
	e->has_size = e->kind == TRANSFER_AS_IT_IS;
	return BLOB_DONE;
}

static void take_stored(struct jmap_session *s, struct span bytes, bool is_last)
{
	struct blob_reader *r = s->reader;
	struct buf decoded = { 0 };

	if (r->result != BLOB_DONE)
		return;
	if (r->scan != NULL) {
		mime_scan_feed(r->scan, bytes);
		if (!memory_charge_raise(&r->charge, dialog_payer(&s->http.dialog),
					 r->arena.used_bytes))
			r->result = BLOB_UNAVAILABLE;
		else if (is_last)
			r->result = find_part(r, mime_scan_finish(r->scan));
		return;
	}
	transfer_feed(&r->transfer, bytes, &decoded);
	if (is_last)
		transfer_finish(&r->transfer, &decoded);
	if (!r->on_piece(s, buf_span(&decoded)))
		r->result = BLOB_UNAVAILABLE;
	buf_free(&decoded);
}

/* ---- messages ---- */

static void on_mail_bytes(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct blob_reader *r = s->reader;

	take_outcome(r, f->outcome);
	for (size_t i = 0; i < f->n_mail_pieces; i++) {
		const Tm__MailPiece *p = f->mail_pieces[i];

		if (p->missing)
			r->result = BLOB_MISSING;
		take_stored(s, span_of(p->bytes.data, p->bytes.len), p->last);
	}
	if (f->end)
		finish(s);
	else if (r->result != BLOB_DONE)
		dialog_cancel_read(d);
}

static void read_mail(struct jmap_session *s)
{
	struct dialog *d = &s->http.dialog;
	struct arena *a = dialog_arena(d);
	Tm__ReadMailBytes *what = account_read(s, TM__READ__WHAT_MAIL_BYTES)->mail_bytes;
	Tm__MailRange *range = arena_alloc(a, sizeof(*range));

	tm__mail_range__init(range);
	range->guid = arena_copy_bytes(a, span_of(s->reader->blob.mail.b, sizeof(guid)));
	range->at = s->reader->range.offset;
	range->bytes = s->reader->range.bytes;
	what->ranges = arena_alloc(a, sizeof(Tm__MailRange *));
	what->ranges[0] = range;
	what->n_ranges = 1;
	dialog_send_read(d, on_mail_bytes);
}

static void on_shape(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct blob_reader *r = s->reader;
	const struct shape *shape;

	if (f->emails != NULL && f->emails->n_emails > 0) {
		const ProtobufCBinaryData *b = &f->emails->emails[0]->shape;

		if (shape_decode(span_of(b->data, b->len), &r->arena, &shape) == OK)
			r->result = find_part(r, shape);
		arena_free(&r->arena);
	}
	take_outcome(r, f->outcome);
	if (f->end)
		finish(s);
}

static void read_shape(struct jmap_session *s)
{
	struct dialog *d = &s->http.dialog;
	struct arena *a = dialog_arena(d);
	Tm__ReadEmails *what = account_read(s, TM__READ__WHAT_EMAILS)->emails;

	s->reader->result = BLOB_MISSING; /* until the structure arrives */
	what->shapes = true;
	what->guids = arena_alloc(a, sizeof(*what->guids));
	what->guids[0] = arena_copy_bytes(a, span_of(s->reader->blob.mail.b, sizeof(guid)));
	what->n_guids = 1;
	dialog_send_read(d, on_shape);
}

/* ---- uploads ---- */

static bool read_upload_piece(struct dialog *d);

static void on_upload_piece(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct blob_reader *r = s->reader;

	if (!f->end)
		return;
	if (f->body.len == 0 || f->body.len > r->range.bytes)
		r->result = BLOB_MISSING;
	take_outcome(r, f->outcome);
	r->range.offset += f->body.len;
	r->range.bytes -= f->body.len;
	take_stored(s, span_of(f->body.data, f->body.len), r->range.bytes == 0);
	if (r->result != BLOB_DONE || r->range.bytes == 0)
		finish(s);
	else
		dialog_say_more(d, read_upload_piece);
}

/* Always returns false, as dialog_say_more() expects when it is to stop. */
static bool read_upload_piece(struct dialog *d)
{
	const struct blob_reader *r = ((struct jmap_session *)d)->reader;
	Tm__ReadBody *what = dialog_read(d, TM__READ__WHAT_BODY)->body;
	guid g = jmap_blob_guid(&r->blob, (account_id){ d->who.asker.account });
	uint64_t rest_of_chunk = MESSAGE_CHUNK_BYTES - r->range.offset % MESSAGE_CHUNK_BYTES;

	what->guid = arena_copy_bytes(dialog_arena(d), span_of(g.b, sizeof(g.b)));
	what->at = r->range.offset;
	what->bytes = (uint32_t)MIN(r->range.bytes, rest_of_chunk);
	dialog_send_read(d, on_upload_piece);
	return false;
}

/* ---- Sieve scripts ---- */

static void on_scripts(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct blob_reader *r = s->reader;
	const struct script_text *t = NULL;

	if (!f->end)
		return;
	if (f->metadata != NULL)
		t = script_book_blob(script_book_read(&r->arena, f->metadata), &r->blob);
	if (t != NULL)
		take_stored(s, t->bytes, true);
	else
		r->result = BLOB_MISSING;
	take_outcome(r, f->outcome);
	finish(s);
}

static void read_script(struct dialog *d)
{
	script_entries_ask_all(dialog_arena(d), dialog_read(d, TM__READ__WHAT_METADATA)->metadata);
	dialog_send_read(d, on_scripts);
}

/* ---- any blob ---- */

void blob_locate(struct jmap_session *s, const struct jmap_blob *b, bool needs_size,
		 struct blob_extent *ret, blob_read_then *then)
{
	struct blob_reader *r = begin(s, b, then);
	bool is_part = b->part_count > 0;

	r->extent = ret;
	r->range.bytes = b->is_upload ? b->size : MESSAGE_MAX_BYTES; /* a read stops at the end */
	*ret = (struct blob_extent){ r->range, TRANSFER_AS_IT_IS, b->is_upload };
	if (!dialog_is_heard(&s->http.dialog))
		return;
	if ((b->is_script && s->shared != NULL) || (b->is_upload && is_part && b->size == 0)) {
		r->result = BLOB_MISSING;
		finish(s);
	} else if (b->is_upload && is_part) {
		r->scan = mime_scan_new(&r->arena);
		(void)read_upload_piece(&s->http.dialog);
	} else if (!b->is_upload && !b->is_script && (is_part || needs_size)) {
		read_shape(s);
	} else {
		finish(s);
	}
}

void blob_read(struct jmap_session *s, const struct jmap_blob *b, const struct blob_extent *extent,
	       blob_piece_then *on_piece, blob_read_then *then)
{
	struct blob_reader *r = begin(s, b, then);

	r->range = extent->range;
	r->on_piece = on_piece;
	transfer_init(&r->transfer, extent->kind);
	if (!dialog_is_heard(&s->http.dialog))
		return;
	if (b->is_script)
		read_script(&s->http.dialog);
	else if (!b->is_upload)
		read_mail(s);
	else if (r->range.bytes > 0)
		(void)read_upload_piece(&s->http.dialog);
	else
		finish(s);
}
