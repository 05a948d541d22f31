#include "storage/mail/preview.h"

#include "storage/base/err.h"
#include "storage/mail/readable.h"

#include <glib.h>

enum {
	PART_BYTES_MAX = 64 * 1024, /* as stored; the rest of a part is not looked at */
	SLICE_BYTES = 4 * 1024,
	PARTS_MAX = 20, /* that are read for one preview */
	/* Of UTF-8 for the characters that are shown, and for white space that is not. */
	ENOUGH_BYTES = 8 * PREVIEW_MAX_CHARACTERS,
};

/* ---- one line of text ---- */

static bool is_blank(gunichar c)
{
	return g_unichar_isspace(c) || g_unichar_iscntrl(c);
}

/* Letters and pictures are joined, or kept apart, by one between them. */
static bool is_joiner(gunichar c)
{
	return c == 0x200c || c == 0x200d;
}

/* Soft hyphens, fillers of newsletters. */
static bool is_invisible(gunichar c)
{
	return c == 0x00ad || c == 0x034f || c == 0xfeff || (c >= 0x200b && c <= 0x200f);
}

/* Append text with one blank for all white space in a row; `characters` is how many there are. */
static void put_line(struct span utf8, unsigned *characters, struct buf *out)
{
	const char *end = span_end(utf8);
	bool blank = *characters > 0;
	struct span joiner = { 0 };

	for (const char *at = utf8.at; at < end && *characters < PREVIEW_MAX_CHARACTERS;) {
		gunichar c = g_utf8_get_char_validated(at, end - at);

		if (c == (gunichar)-1 || c == (gunichar)-2) {
			at++;
			continue;
		}
		const char *next = g_utf8_next_char(at);

		if (is_blank(c)) {
			blank = true;
		} else if (is_joiner(c)) {
			joiner = span_of(at, (size_t)(next - at));
		} else if (!is_invisible(c)) {
			if (blank && *characters == PREVIEW_MAX_CHARACTERS - 1)
				return; /* only the blank would fit */
			if (blank && *characters > 0) {
				buf_putc(out, ' ');
				++*characters;
			} else if (*characters > 0) {
				buf_put_span(out, joiner);
			}
			blank = false;
			joiner = (struct span){ 0 };
			buf_put(out, at, (size_t)(next - at));
			++*characters;
		}
		at = next;
	}
}

/* Lines that are quoted, or those that are not. */
static void put_lines(struct span utf8, bool quoted, struct buf *out)
{
	const char *end = span_end(utf8);
	unsigned characters = 0;

	for (const char *at = utf8.at; at < end && characters < PREVIEW_MAX_CHARACTERS;) {
		const char *lf = memchr(at, '\n', (size_t)(end - at));
		const char *next = lf == NULL ? end : lf + 1;

		if ((*at == '>') == quoted)
			put_line(span_of(at, (size_t)(next - at)), &characters, out);
		at = next;
	}
}

/* ---- parts ---- */

/* Of a page only its beginning: all of it counts. */
static int read_part(const struct mail_source *m, const struct shape_part *p, struct buf *text)
{
	struct readable *r = readable_new(p, false);
	struct buf raw = { 0 };
	size_t bytes = p->body_bytes < PART_BYTES_MAX ? (size_t)p->body_bytes : PART_BYTES_MAX;
	size_t enough = shape_is_page(p) ? ENOUGH_BYTES : SIZE_MAX;
	int rc = bytes == 0 ? OK : m->read(m->data, shape_body_at(p), bytes, &raw);

	for (size_t at = 0; rc == OK && at < raw.bytes && text->bytes < enough; at += SLICE_BYTES) {
		size_t n = raw.bytes - at < SLICE_BYTES ? raw.bytes - at : SLICE_BYTES;

		readable_feed(r, span_of(raw.at + at, n), text);
	}
	if (rc == OK && bytes == p->body_bytes) /* a tag that was cut is no text */
		readable_finish(r, text);
	readable_free(&r);
	buf_free(&raw);
	return rc;
}

static void put_part(struct span text, bool html, struct buf *out)
{
	unsigned characters = 0;

	if (html)
		put_line(text, &characters, out);
	else
		put_lines(text, false, out);
}

struct search {
	const struct mail_source *mail;
	bool html;
	unsigned parts;
	struct buf quoted; /* of the first part that has nothing but quotes */
	struct buf *out;
	size_t before;
};

static bool is_wanted(const struct search *s, const struct shape_part *p)
{
	if (p->kind != SHAPE_TEXT || span_is(p->disposition, "attachment"))
		return false;
	return shape_is_page(p) == s->html;
}

static int look_at(struct search *s, const struct shape_part *p)
{
	struct buf text = { 0 };

	if (!is_wanted(s, p) || s->parts++ >= PARTS_MAX)
		return OK;
	int rc = read_part(s->mail, p, &text);

	if (rc == OK && text.bytes > 0) {
		put_part(buf_span(&text), s->html, s->out);
		if (s->out->bytes == s->before && !s->html && s->quoted.bytes == 0)
			put_lines(buf_span(&text), true, &s->quoted);
	}
	buf_free(&text);
	return rc;
}

/* As deep as a shape can be (MIME_NESTING_MAX_LEVELS). */
static int walk(struct search *s, const struct shape_part *p)
{
	int rc = look_at(s, p);

	for (const struct shape_part *c = p->child;
	     c != NULL && rc == OK && s->out->bytes == s->before; c = c->next)
		rc = walk(s, c);
	return rc;
}

int preview_put(const struct mail_source *m, struct buf *out)
{
	struct search s = { .mail = m, .out = out, .before = out->bytes };
	int rc = walk(&s, m->shape->root);

	if (rc == OK && out->bytes == s.before) {
		s.html = true;
		s.parts = 0;
		rc = walk(&s, m->shape->root);
	}
	if (rc == OK && out->bytes == s.before && s.quoted.bytes > 0)
		buf_put_span(out, buf_span(&s.quoted));
	buf_free(&s.quoted);
	return rc;
}
