/* read_mail_bytes.c: the reader behind downloads and bodyValues of RFC 8621: bytes of mails that
 * the account has. They never change, so an answer that was cut goes on where it was. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/read/body_access.h"
#include "storage/read/email_readers.h"

#include <glib.h>

struct piece {
	uint32_t range;
	size_t at, end; /* in `bytes` */
	bool last, missing;
};

struct mail_bytes_reader {
	struct reader r; /* first */
	const Tm__ReadMailBytes *request;
	Tm__ReadPosition position; /* part: the range at hand; offset: how much of it was sent */
	size_t planned;            /* the ranges before this one have been prefetched */

	/* Of one frame. */
	struct buf bytes;
	GArray *pieces;
	struct arena arena;
};

/* How much of the range there is; false: the account has no such mail. */
static bool find_end(const struct email_view *v, const Tm__MailRange *m, guid *g, uint64_t *ret)
{
	bool there = false;

	if (m->guid.len != sizeof(g->b))
		return false;
	memcpy(g->b, m->guid.data, sizeof(g->b));
	mail_ids_lock(v->ids);
	uint32_t email = mail_ids_find(v->ids, *g);

	if (email != 0 && email_is_there(v, email)) {
		uint64_t size = mail_ids_all(v->ids)[email].size;
		uint64_t left = m->at < size ? size - m->at : 0;

		*ret = m->bytes < left ? m->bytes : left;
		there = true;
	}
	mail_ids_unlock(v->ids);
	return there;
}

static void prefetch_ranges(struct mail_bytes_reader *s)
{
	const struct email_view *v = s->r.emails;

	if (s->position.part < s->planned || s->position.part + 1 >= s->request->n_ranges)
		return;
	for (s->planned = s->position.part; s->planned < s->request->n_ranges; s->planned++) {
		const Tm__MailRange *m = s->request->ranges[s->planned];
		uint64_t bytes = 0;
		guid g;

		if (find_end(v, m, &g, &bytes) &&
		    !store_plan_read(v->store, v->partition, g, m->at, bytes))
			break;
	}
	store_prefetch(v->store);
}

static int read_piece(struct mail_bytes_reader *s)
{
	const struct email_view *v = s->r.emails;
	const Tm__MailRange *m = s->request->ranges[s->position.part];
	struct piece p = { .range = s->position.part, .at = s->bytes.bytes };
	uint64_t end = 0;
	guid g;
	int rc = OK;

	p.missing = !find_end(v, m, &g, &end);
	uint64_t left = s->position.offset < end ? end - s->position.offset : 0;
	size_t room = READ_FRAME_MAX_BYTES - s->bytes.bytes, n = left < room ? left : room;

	if (s->r.has_view && s->position.offset == 0)
		prefetch_ranges(s);
	if (n > 0)
		rc = store_body(v->store, v->partition, g, m->at + s->position.offset, n,
				&s->bytes);
	if (rc == OK && s->position.offset == 0 && n < left)
		rc = body_verify(&(struct stored_body){ v->store, v->partition, g, s->r.stop },
				 m->at + n, left - n);
	if (rc == ERR_NOT_FOUND || (rc == ERR_MISSING && s->request->tolerates_loss)) {
		s->bytes.bytes = p.at;
		p.missing = true;
		rc = OK;
	}
	p.end = s->bytes.bytes;
	p.last = p.missing || n == left;
	g_array_append_val(s->pieces, p);
	s->position.offset = p.last ? 0 : s->position.offset + n;
	s->position.part += p.last;
	return rc;
}

static void hand_out(struct mail_bytes_reader *s, Tm__ReadFrame *frame)
{
	arena_reset(&s->arena);
	frame->n_mail_pieces = s->pieces->len;
	frame->mail_pieces =
		arena_alloc(&s->arena, (s->pieces->len + 1) * sizeof(*frame->mail_pieces));
	for (guint i = 0; i < s->pieces->len; i++) {
		const struct piece *p = &g_array_index(s->pieces, struct piece, i);
		Tm__MailPiece *out = arena_alloc(&s->arena, sizeof(*out));

		tm__mail_piece__init(out);
		out->range = p->range;
		out->bytes =
			(ProtobufCBinaryData){ p->end - p->at, (uint8_t *)s->bytes.at + p->at };
		out->last = p->last;
		out->missing = p->missing;
		frame->mail_pieces[i] = out;
	}
	frame->position = &s->position;
}

static int next(struct reader *r, Tm__ReadFrame *frame)
{
	struct mail_bytes_reader *s = (struct mail_bytes_reader *)r;
	int rc = email_view_learn(r->emails, clock_boot_ms() + READER_SLICE_MILLISECONDS);

	frame->state = &r->emails->state;
	if (rc != 0)
		return rc;
	buf_reset(&s->bytes);
	g_array_set_size(s->pieces, 0);
	while (s->position.part < s->request->n_ranges && s->bytes.bytes < READ_FRAME_MAX_BYTES) {
		rc = read_piece(s);
		if (rc != OK)
			return rc;
	}
	hand_out(s, frame);
	frame->end = s->position.part >= s->request->n_ranges;
	return !frame->end;
}

static void free_reader(struct reader *r)
{
	struct mail_bytes_reader *s = (struct mail_bytes_reader *)r;

	buf_free(&s->bytes);
	g_array_free(s->pieces, TRUE);
	arena_free(&s->arena);
	g_free(s);
}

int mail_bytes_reader_new(struct email_view **v, const Tm__ReadMailBytes *request,
			  const Tm__ReadPosition *from, struct reader **ret)
{
	struct mail_bytes_reader *s = g_new0(struct mail_bytes_reader, 1);

	s->r = (struct reader){ .next = next, .free = free_reader, .emails = *v };
	*v = NULL;
	s->request = request;
	s->pieces = g_array_new(FALSE, FALSE, sizeof(struct piece));
	arena_init(&s->arena);
	tm__read_position__init(&s->position);
	if (from != NULL) {
		s->position.part = from->part;
		s->position.offset = from->offset;
	}
	*ret = &s->r;
	if (request->n_ranges <= MAIL_RANGES_MAX)
		return OK;
	reader_free(ret);
	return ERR_BAD_INPUT;
}
