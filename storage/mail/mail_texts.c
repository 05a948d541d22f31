/* mail_texts.c: where in a message SEARCH looks, and how it is read: in slices of the stored bytes,
 * headers field by field, text parts as readable.h has them. */
#include "storage/mail/mail_texts.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/decode.h"
#include "storage/mail/readable.h"

#include <assert.h>

enum { SLICE_BYTES = 64 * 1024 };

/* One walk through one message. */
struct walk {
	const struct mail_source *mail;
	mail_text_fn *fn;
	void *data;
	struct span name; /* only fields of this name; absent: all, with their names */
	bool values;      /* besides, MAIL_VALUE and MAIL_ADDRESS */
	enum mail_text_kind kind;
	struct buf slice; /* as read */
	struct buf field; /* the field at hand, raw */
	struct buf text;  /* decoded */
	struct buf value;
	bool line_ended; /* the last header byte was a line feed */
	bool ended;      /* fn has enough */
};

static void walk_free(struct walk *w)
{
	buf_free(&w->slice);
	buf_free(&w->field);
	buf_free(&w->text);
	buf_free(&w->value);
}

/* Read up to a slice of [*at, end) into w->slice, and move *at. */
static int read_slice(struct walk *w, uint64_t *at, uint64_t end)
{
	uint64_t left = end - *at;
	size_t n = left < SLICE_BYTES ? (size_t)left : SLICE_BYTES;

	buf_reset(&w->slice);
	int rc = w->mail->read(w->mail->data, *at, n, &w->slice);
	if (rc < 0)
		return rc;
	if (w->slice.bytes != n)
		return ERR_CORRUPT; /* the body is shorter than its shape says */
	*at += n;
	return OK;
}

static void tell(struct walk *w, bool more)
{
	w->ended = w->fn(w->data, w->kind, buf_span(&w->text), more);
}

/* ---- header fields ---- */

static bool is_wsp(char c)
{
	return c == ' ' || c == '\t';
}

static struct span behind_colon(struct span raw, const char *colon)
{
	return span_of(colon + 1, raw.bytes - (size_t)(colon + 1 - raw.at));
}

static bool has_name(struct span raw, const char *colon, struct span wanted)
{
	struct span name = span_of(raw.at, (size_t)(colon - raw.at));

	while (name.bytes != 0 && is_wsp(name.at[name.bytes - 1]))
		name.bytes--;
	return span_eq_nocase(name, wanted);
}

static bool ends_with(const struct buf *text, const struct buf *end)
{
	return end->bytes <= text->bytes &&
	       span_eq(buf_span(end), span_of(text->at + text->bytes - end->bytes, end->bytes));
}

/* An encoded word, or 8-bit characters of no known charset, may read otherwise with a name before
 * them. What is in w->text has been told. */
static void value_ended(struct walk *w, struct span raw, const char *colon)
{
	bool plain = raw.bytes == 0 || memmem(raw.at, raw.bytes, "=?", 2) == NULL;

	for (size_t i = 0; plain && i < raw.bytes; i++)
		plain = (unsigned char)raw.at[i] < 0x80;
	if (plain || colon == NULL)
		return;
	buf_reset(&w->value);
	decode_header(behind_colon(raw, colon), &w->value);
	if (!ends_with(&w->text, &w->value))
		w->ended = w->fn(w->data, MAIL_VALUE, buf_span(&w->value), false);
}

/* w->field is complete. */
static void field_ended(struct walk *w)
{
	struct span raw = buf_span(&w->field);
	const char *colon = raw.bytes == 0 ? NULL : memchr(raw.at, ':', raw.bytes);

	if (w->name.at != NULL) {
		if (colon == NULL || !has_name(raw, colon, w->name))
			return;
		raw = behind_colon(raw, colon);
	}
	buf_reset(&w->text);
	decode_header(raw, &w->text);
	tell(w, false);
	if (w->values && !w->ended)
		value_ended(w, raw, colon);
}

/* Header bytes; a field ends where a line begins that does not continue it. The rest of a field
 * beyond MIME_FIELD_MAX_BYTES is not looked at. */
static void header_bytes(struct walk *w, struct span bytes)
{
	const char *end = span_end(bytes);

	for (const char *at = bytes.at; at < end && !w->ended;) {
		if (w->line_ended && !is_wsp(*at)) {
			field_ended(w);
			buf_reset(&w->field);
		}
		const char *lf = memchr(at, '\n', (size_t)(end - at));
		size_t n = (size_t)((lf == NULL ? end : lf + 1) - at);
		if (w->field.bytes < MIME_FIELD_MAX_BYTES)
			buf_put(&w->field, at, n);
		w->line_ended = lf != NULL;
		at += n;
	}
}

/* An attachment's name that came by RFC 2231, perhaps in pieces, is not to be seen in its field. */
static void name_text(struct walk *w, const char *field, const struct shape_params *params,
		      const char *param)
{
	buf_reset(&w->text);
	if (!w->ended && (w->name.at == NULL || span_is(w->name, field)) &&
	    decode_param(params, param, &w->text))
		tell(w, false);
}

static int header_texts(struct walk *w, const struct shape_part *p, enum mail_text_kind kind)
{
	uint64_t at = p->header_at;
	uint64_t end = at + p->header_bytes;

	w->kind = kind;
	buf_reset(&w->field);
	w->line_ended = false;
	while (at < end && !w->ended) {
		int rc = read_slice(w, &at, end);
		if (rc < 0)
			return rc;
		header_bytes(w, buf_span(&w->slice));
	}
	if (!w->ended)
		field_ended(w);
	name_text(w, "Content-Type", &p->params, "name");
	name_text(w, "Content-Disposition", &p->disposition_params, "filename");
	return OK;
}

/* ---- parts ---- */

/* The links of a page are a text of their own: they interrupt no sentence. */
static void last_texts(struct walk *w, struct readable *text)
{
	buf_reset(&w->text);
	readable_finish(text, &w->text);
	tell(w, false);
	if (w->ended || readable_links(text).bytes == 0)
		return;
	buf_reset(&w->text);
	buf_put_span(&w->text, readable_links(text));
	tell(w, false);
}

static int part_text(struct walk *w, const struct shape_part *p)
{
	struct readable *text = readable_new(p, true);
	uint64_t at = shape_body_at(p);
	uint64_t end = at + p->body_bytes;
	int rc = OK;

	w->kind = MAIL_PART;
	while (at < end && !w->ended && rc == OK) {
		rc = read_slice(w, &at, end);
		if (rc < 0)
			break;
		buf_reset(&w->text);
		readable_feed(text, buf_span(&w->slice), &w->text);
		tell(w, true);
	}
	if (rc == OK && !w->ended)
		last_texts(w, text);
	readable_free(&text);
	return rc;
}

/* What the part holds: its text, or its parts with their headers. Recursion is as deep as the shape
 * (MIME_NESTING_MAX_LEVELS). */
static int part_texts(struct walk *w, const struct shape_part *p)
{
	int rc = OK;

	if (p->kind == SHAPE_TEXT || (p->kind == SHAPE_MULTIPART && p->child == NULL))
		return part_text(w, p);
	for (const struct shape_part *c = p->child; c != NULL && rc == OK && !w->ended;
	     c = c->next) {
		rc = header_texts(w, c, MAIL_PART);
		if (rc == OK && !w->ended)
			rc = part_texts(w, c);
	}
	return rc;
}

/* ---- addresses ---- */

/* FROM and its kin look into the envelope (RFC 3501, 6.4.4): "joe@example.org" is there also where
 * the field has comments or quotes within the address. */
static void address_texts(struct walk *w, const struct address_list *list)
{
	w->kind = MAIL_ADDRESS;
	for (size_t i = 0; i < list->count && !w->ended; i++) {
		const struct mail_address *a = &list->at[i];

		buf_reset(&w->text);
		decode_header(a->name, &w->text);
		buf_puts(&w->text, " <");
		decode_header(a->mailbox, &w->text);
		buf_putc(&w->text, '@');
		decode_header(a->host, &w->text);
		buf_putc(&w->text, '>');
		tell(w, false);
	}
}

/* Of the fields of this name; absent: of all. */
static void envelope_texts(struct walk *w, struct span name)
{
	const struct shape_envelope *e = w->mail->shape->root->envelope;
	const struct {
		const char *name;
		const struct address_list *list;
	} lists[] = {
		{ "From", &e->from }, { "To", &e->to }, { "Cc", &e->cc }, { "Bcc", &e->bcc }
	};

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		if (name.at == NULL || span_is(name, lists[i].name))
			address_texts(w, lists[i].list);
}

/* ---- whole messages ---- */

int mail_texts_named(const struct mail_source *m, struct span name, mail_text_fn *fn, void *data)
{
	struct walk w = { .mail = m, .fn = fn, .data = data, .name = name };

	if (w.name.at == NULL)
		w.name = span_str("");
	int rc = header_texts(&w, m->shape->root, MAIL_FIELD);
	if (rc == OK)
		envelope_texts(&w, w.name);
	walk_free(&w);
	return rc;
}

int mail_texts_body(const struct mail_source *m, mail_text_fn *fn, void *data)
{
	struct walk w = { .mail = m, .fn = fn, .data = data };
	int rc = part_texts(&w, m->shape->root);

	walk_free(&w);
	return rc;
}

static int whole(struct walk *w)
{
	int rc = header_texts(w, w->mail->shape->root, MAIL_FIELD);

	if (rc == OK && w->values)
		envelope_texts(w, (struct span){ NULL, 0 });
	w->values = false;
	if (rc == OK && !w->ended)
		rc = part_texts(w, w->mail->shape->root);
	walk_free(w);
	return rc;
}

int mail_texts(const struct mail_source *m, mail_text_fn *fn, void *data)
{
	return whole(&(struct walk){ .mail = m, .fn = fn, .data = data });
}

int mail_texts_all(const struct mail_source *m, mail_text_fn *fn, void *data)
{
	return whole(&(struct walk){ .mail = m, .fn = fn, .data = data, .values = true });
}
