#include "server/jmap/call/blob_load.h"

#include "server/dialog/account_sessions.h"
#include "server/jmap/call/account_open.h"
#include "server/jmap/call/script_book.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/mail/mime_scan.h"
#include "storage/mail/transfer.h"

#include <stdlib.h>

struct blob_load {
	struct jmap_blob blob;
	blob_then *then;
	struct section_range range; /* of the mail as it is stored */
	enum transfer_kind kind;
	struct buf bytes;
	struct mime_scan *scan; /* for a part of an upload: scans the pieces as they arrive */
	struct arena arena;     /* of the scan */
	unsigned memory;
	bool is_missing;
	bool may_work_later;
};

void blob_load_drop(struct jmap_session *s)
{
	struct blob_load *l = s->load;

	if (l == NULL)
		return;
	if (l->memory > 0)
		account_sessions_give_memory(s->http.dialog.service->accounts,
					     s->http.dialog.who.account, l->memory);
	mime_scan_free(&l->scan);
	arena_free(&l->arena);
	buf_free(&l->bytes);
	free(l);
	s->load = NULL;
}

/* The next one may be loaded from within. */
static void finish(struct jmap_session *s, bool found)
{
	struct blob_load *l = s->load;

	s->load = NULL;
	s->loaded = l;
	l->then(s, found ? &l->bytes : NULL);
	struct blob_load *next = s->load;

	s->load = l;
	blob_load_drop(s);
	s->load = next;
}

bool blob_load_may_work_later(const struct jmap_session *s)
{
	return s->loaded->may_work_later;
}

void blob_load_charge_to_answer(struct jmap_session *s)
{
	s->http.memory_units += s->loaded->memory;
	s->loaded->memory = 0;
}

struct kept_blob *kept_blob_new(const struct jmap_session *s)
{
	struct kept_blob *b = mem_zalloc(1, sizeof(*b));

	b->accounts = s->http.dialog.service->accounts;
	b->account = mem_strdup(s->http.dialog.who.account);
	return b;
}

bool kept_blob_weigh(struct kept_blob *b, size_t bytes)
{
	return account_sessions_take_memory(b->accounts, b->account, &b->memory,
					    bytes / SESSION_MEMORY_UNIT_BYTES);
}

struct kept_blob *blob_load_keep(struct jmap_session *s)
{
	struct kept_blob *b = kept_blob_new(s);

	b->bytes = s->loaded->bytes;
	s->loaded->bytes = (struct buf){ 0 };
	b->memory = s->loaded->memory;
	s->loaded->memory = 0;
	return b;
}

void kept_blob_free(struct kept_blob **b)
{
	if (*b == NULL)
		return;
	if ((*b)->memory > 0)
		account_sessions_give_memory((*b)->accounts, (*b)->account, (*b)->memory);
	buf_free(&(*b)->bytes);
	free((*b)->account);
	free(*b);
	*b = NULL;
}

/* Of each frame. */
static void take_outcome(struct blob_load *l, const Tm__ReadFrame *f)
{
	l->may_work_later = l->may_work_later || f->outcome == TM__OUTCOME__UNAVAILABLE;
}

static bool has_memory(struct jmap_session *s, size_t bytes)
{
	struct blob_load *l = s->load;

	return account_sessions_take_memory(s->http.dialog.service->accounts,
					    s->http.dialog.who.account, &l->memory,
					    bytes / SESSION_MEMORY_UNIT_BYTES);
}

static void put(struct jmap_session *s, struct span bytes)
{
	struct blob_load *l = s->load;

	if (has_memory(s, l->bytes.bytes + bytes.bytes))
		buf_put_span(&l->bytes, bytes);
	else
		l->is_missing = l->may_work_later = true;
}

static void decode(struct blob_load *l)
{
	struct buf decoded = { 0 };
	struct transfer t;

	if (l->kind == TRANSFER_AS_IT_IS || l->kind == TRANSFER_UNKNOWN)
		return;
	transfer_init(&t, l->kind);
	transfer_feed(&t, buf_span(&l->bytes), &decoded);
	transfer_finish(&t, &decoded);
	buf_free(&l->bytes);
	l->bytes = decoded;
}

static struct section section_of(const struct jmap_blob *b)
{
	return (struct section){ .kind = SECTION_WHOLE,
				 .parts = b->parts,
				 .part_count = b->part_count };
}

/* Where it stands in a mail of this structure. False: there is no such part. */
static bool find(struct blob_load *l, const struct shape *shape)
{
	const struct section section = section_of(&l->blob);

	l->kind = transfer_kind_of(shape, &section);
	return section_find(shape, &section, &l->range) == OK;
}

/* ---- of a mail ---- */

static void on_bytes(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;

	take_outcome(s->load, f);
	for (size_t i = 0; i < f->n_mail_pieces; i++) {
		const Tm__MailPiece *p = f->mail_pieces[i];

		s->load->is_missing = s->load->is_missing || p->missing;
		put(s, span_of(p->bytes.data, p->bytes.len));
	}
	if (!f->end)
		return;
	decode(s->load);
	finish(s, f->outcome == TM__OUTCOME__DONE && !s->load->is_missing);
}

static void read_mail(struct jmap_session *s)
{
	struct dialog *d = &s->http.dialog;
	struct arena *a = dialog_arena(d);
	Tm__ReadMailBytes *what = account_read(s, TM__READ__WHAT_MAIL_BYTES)->mail_bytes;
	Tm__MailRange *range = arena_alloc(a, sizeof(*range));

	tm__mail_range__init(range);
	range->guid = arena_copy_bytes(a, span_of(s->load->blob.mail.b, sizeof(guid)));
	range->at = s->load->range.offset;
	range->bytes = s->load->range.bytes;
	what->ranges = arena_alloc(a, sizeof(*what->ranges));
	what->ranges[0] = range;
	what->n_ranges = 1;
	dialog_send_read(d, on_bytes);
}

static void on_shape(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	const struct shape *shape;

	take_outcome(s->load, f);
	if (f->emails != NULL && f->emails->n_emails > 0) {
		const ProtobufCBinaryData *b = &f->emails->emails[0]->shape;

		s->load->is_missing =
			shape_decode(span_of(b->data, b->len), dialog_arena(d), &shape) != OK ||
			!find(s->load, shape);
	}
	if (f->end && s->load->is_missing)
		finish(s, false);
	else if (f->end)
		read_mail(s);
}

static void read_shape(struct jmap_session *s)
{
	struct dialog *d = &s->http.dialog;
	struct arena *a = dialog_arena(d);
	Tm__ReadEmails *what = account_read(s, TM__READ__WHAT_EMAILS)->emails;

	s->load->is_missing = true; /* until it comes */
	what->shapes = true;
	what->guids = arena_alloc(a, sizeof(*what->guids));
	what->guids[0] = arena_copy_bytes(a, span_of(s->load->blob.mail.b, sizeof(guid)));
	what->n_guids = 1;
	dialog_send_read(d, on_shape);
}

/* ---- of an upload ---- */

/* Nobody has looked into it yet. */
static bool take_part(struct blob_load *l)
{
	if (!find(l, mime_scan_finish(l->scan)))
		return false;
	buf_drop_front(&l->bytes, l->range.offset);
	l->bytes.bytes = l->range.bytes;
	decode(l);
	return true;
}

static void read_upload(struct jmap_session *s);

static void on_piece(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	struct blob_load *l = s->load;

	if (!f->end)
		return;
	take_outcome(l, f);
	put(s, span_of(f->body.data, f->body.len));
	if (l->scan != NULL)
		mime_scan_feed(l->scan, span_of(f->body.data, f->body.len));
	if (f->outcome != TM__OUTCOME__DONE || f->body.len == 0 || l->is_missing)
		finish(s, false);
	else if (l->bytes.bytes < l->blob.size)
		read_upload(s);
	else
		finish(s, l->blob.part_count == 0 || take_part(l));
}

static void read_upload(struct jmap_session *s)
{
	struct blob_load *l = s->load;
	struct dialog *d = &s->http.dialog;
	Tm__ReadBody *what = dialog_read(d, TM__READ__WHAT_BODY)->body;
	uint64_t left = l->blob.size - l->bytes.bytes;

	guid g = jmap_blob_guid(&l->blob, (account_id){ d->who.asker.account });

	what->guid = arena_copy_bytes(dialog_arena(d), span_of(g.b, sizeof(g.b)));
	what->at = l->bytes.bytes;
	what->bytes = left < MESSAGE_CHUNK_BYTES ? (uint32_t)left : MESSAGE_CHUNK_BYTES;
	dialog_send_read(d, on_piece);
}

/* ---- of a Sieve script ---- */

static void on_scripts(struct dialog *d, const Tm__ReadFrame *f)
{
	struct jmap_session *s = (struct jmap_session *)d;
	const struct script_text *t = NULL;
	struct arena a;

	if (!f->end)
		return;
	arena_init(&a);
	if (f->metadata != NULL)
		t = script_book_blob(script_book_read(&a, f->metadata), &s->load->blob);
	if (t != NULL)
		put(s, t->bytes);
	else
		s->load->is_missing = true;
	arena_free(&a);
	finish(s, !s->load->is_missing);
}

static void read_script(struct dialog *d)
{
	script_entries_ask_all(dialog_arena(d), dialog_read(d, TM__READ__WHAT_METADATA)->metadata);
	dialog_send_read(d, on_scripts);
}

void blob_load(struct jmap_session *s, const struct jmap_blob *b, blob_then *then)
{
	struct blob_load *l = s->load = mem_zalloc(1, sizeof(*l));

	*l = (struct blob_load){ .blob = *b, .then = then, .kind = TRANSFER_AS_IT_IS };
	l->range.bytes = MESSAGE_MAX_BYTES;
	arena_init(&l->arena);
	if (b->is_upload && b->part_count > 0)
		l->scan = mime_scan_new(&l->arena);
	if (!dialog_is_heard(&s->http.dialog))
		return; /* the session ends, and all that it has */
	if (b->is_script && s->shared != NULL)
		finish(s, false);
	else if (b->is_script)
		read_script(&s->http.dialog);
	else if (!b->is_upload && b->part_count > 0)
		read_shape(s);
	else if (!b->is_upload)
		read_mail(s);
	else if (b->size > 0)
		read_upload(s);
	else
		finish(s, b->part_count == 0);
}
