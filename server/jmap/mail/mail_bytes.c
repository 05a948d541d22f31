#include "server/jmap/mail/mail_bytes.h"

#include "storage/base/limits.h"

#include <glib.h>

void mail_bytes_add(struct mail_bytes *b, struct wanted_bytes *w)
{
	w->next = NULL;
	w->is_missing = false;
	if (b->first == NULL)
		b->first = w;
	else
		b->last->next = w;
	b->last = w;
}

static void ask(struct jmap_call *c);

/* Pieces come in the order of the list, whose first one is always at hand. */
static void on_pieces(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct mail_bytes *b = c->state;

	for (size_t i = 0; i < f->n_mail_pieces && b->first != NULL; i++) {
		const Tm__MailPiece *p = f->mail_pieces[i];
		struct wanted_bytes *w = b->first;

		if (p->last)
			b->first = w->next;
		w->is_missing = p->missing;
		w->take(w, span_of(p->bytes.data, p->bytes.len), p->last);
	}
	if (f->end && f->outcome != TM__OUTCOME__DONE)
		jmap_refuse_outcome(c, f->outcome);
	else if (f->end)
		ask(c);
}

static Tm__MailRange *range_of(struct arena *a, const struct wanted_bytes *w)
{
	Tm__MailRange *r = arena_alloc(a, sizeof(*r));

	tm__mail_range__init(r);
	r->guid = (ProtobufCBinaryData){ sizeof(w->mail.b), (uint8_t *)(uintptr_t)w->mail.b };
	r->at = w->at;
	r->bytes = w->bytes;
	return r;
}

/* As many as one read may ask for. */
static void ask(struct jmap_call *c)
{
	struct mail_bytes *b = c->state;
	size_t count = 0;

	if (b->first == NULL) {
		b->then(c);
		return;
	}
	for (struct wanted_bytes *w = b->first; w != NULL && count < MAIL_RANGES_MAX; w = w->next)
		count++;
	Tm__ReadMailBytes *what = jmap_read(c, TM__READ__WHAT_MAIL_BYTES)->mail_bytes;
	struct wanted_bytes *w = b->first;

	what->tolerates_loss = b->tolerates_loss;
	what->ranges = arena_alloc(jmap_arena(c), count * sizeof(*what->ranges));
	for (what->n_ranges = 0; what->n_ranges < count; w = w->next)
		what->ranges[what->n_ranges++] = range_of(jmap_arena(c), w);
	jmap_send_read(c, on_pieces);
}

void mail_bytes_read(struct jmap_call *c, void (*then)(struct jmap_call *c))
{
	struct mail_bytes *b = c->state;

	b->then = then;
	ask(c);
}

bool mail_bytes_take(struct mail_bytes *b, struct span mail, size_t max_bytes)
{
	for (size_t done = 0; b->first != NULL && done < max_bytes;) {
		struct wanted_bytes *w = b->first;
		size_t at = MIN(w->at + b->taken_bytes, mail.bytes);
		size_t left = MIN(w->bytes - b->taken_bytes, mail.bytes - at);
		size_t bytes = MIN(left, READ_FRAME_MAX_BYTES);
		bool is_last = bytes == left;

		b->taken_bytes = is_last ? 0 : b->taken_bytes + bytes;
		if (is_last)
			b->first = w->next;
		w->take(w, span_of(mail.at + at, bytes), is_last);
		done += bytes;
	}
	return b->first == NULL;
}
