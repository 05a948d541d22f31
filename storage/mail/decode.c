/* decode.c: headers and texts as UTF-8.
 *
 * A text decoder: transfer encoding -> bytes of the charset -> UTF-8 (charset_text.h). Of the
 * first step GMimeEncoding does quoted-printable only: what it makes of broken base64 or uuencode
 * depends on how it is sliced. Its output never ends inside a character. */
#include "storage/mail/decode.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/mail/base64_body.h"
#include "storage/mail/charset.h"
#include "storage/mail/charset_text.h"
#include "storage/mail/encoded_words.h"
#include "storage/mail/uudecode.h"

#include <assert.h>
#include <errno.h>
#include <gmime/gmime.h>
#include <stdlib.h>

enum { DECODE_STEP_BYTES = 16 * 1024 };

void mail_init(void)
{
	g_mime_init();
}

static bool is_wsp(char c)
{
	return c == ' ' || c == '\t';
}

/* A C string; a NUL would end it, so it becomes a blank. A fold is one blank, as in ENVELOPE: what
 * a client shows can be searched for. */
static char *unfolded(struct span raw)
{
	char *text = g_malloc(raw.bytes + 1);
	size_t n = 0;

	for (size_t i = 0; i < raw.bytes; i++) {
		char c = raw.at[i];

		if (c == '\r' && i + 1 < raw.bytes && raw.at[i + 1] == '\n')
			continue;
		if (c == '\n' && i + 1 == raw.bytes)
			break; /* the end of the field */
		if (c == '\n') {
			while (i + 1 < raw.bytes && is_wsp(raw.at[i + 1]))
				i++;
			while (n != 0 && is_wsp(text[n - 1]))
				n--;
		}
		text[n++] = (char)(strchr("\r\n", c) != NULL ? ' ' : c); /* also for NUL */
	}
	text[n] = '\0';
	return text;
}

/* ASCII without folds or encoded words: it is its own text. So are most fields. */
static bool is_plain(struct span raw)
{
	for (size_t i = 0; i < raw.bytes; i++) {
		unsigned char c = (unsigned char)raw.at[i];

		if (c >= 0x80 || c == '\0' || c == '\r' || c == '\n' ||
		    (c == '?' && i > 0 && raw.at[i - 1] == '='))
			return false;
	}
	return true;
}

bool decode_header_well(struct span raw, struct buf *out)
{
	bool good = true;

	if (is_plain(raw)) {
		buf_put_span(out, raw);
		return true;
	}
	char *text = unfolded(raw);
	struct span s = span_str(text);

	if (strstr(text, "=?") == NULL && g_str_is_ascii(text))
		buf_put_span(out, s);
	else
		good = encoded_words_decode(s, out);
	g_free(text);
	return good;
}

void decode_header(struct span raw, struct buf *out)
{
	(void)decode_header_well(raw, out);
}

static void unescape(struct span s, struct buf *out)
{
	for (size_t i = 0; i < s.bytes; i++) {
		if (s.at[i] == '%' && i + 2 < s.bytes && hex_digit(s.at[i + 1]) >= 0 &&
		    hex_digit(s.at[i + 2]) >= 0) {
			buf_putc(out, (char)(hex_digit(s.at[i + 1]) * 16 + hex_digit(s.at[i + 2])));
			i += 2;
		} else {
			buf_putc(out, s.at[i]);
		}
	}
}

void decode_extended(struct span value, struct buf *out)
{
	const char *end = span_end(value);
	const char *first = memchr(value.at, '\'', value.bytes);
	const char *second =
		first == NULL ? NULL : memchr(first + 1, '\'', (size_t)(end - first - 1));
	struct span charset = { "", 0 };
	struct buf bytes = { 0 };

	if (second != NULL) {
		charset = span_of(value.at, (size_t)(first - value.at));
		value = span_of(second + 1, (size_t)(end - second - 1));
	}
	unescape(value, &bytes);
	struct charset_text text = charset_text_open(charset, false);

	charset_text_feed(&text, buf_span(&bytes), out);
	charset_text_finish(&text, out);
	charset_text_close(&text);
	buf_free(&bytes);
}

bool decode_param(const struct shape_params *params, const char *name, struct buf *out)
{
	char extended[64];
	struct span value;

	assert(strlen(name) + 2 <= sizeof(extended));
	(void)snprintf(extended, sizeof(extended), "%s*", name);
	value = shape_param(params, extended);
	if (value.at != NULL) {
		decode_extended(value, out);
		return true;
	}
	value = shape_param(params, name);
	if (value.at == NULL)
		return false;
	decode_header(value, out);
	return true;
}

bool decode_charset_known(struct span charset)
{
	struct charset c;

	if (!charset_open_known(charset, &c))
		return false;
	charset_close(&c);
	return true;
}

int decode_charset(struct span charset, struct span bytes, struct buf *out)
{
	struct charset c;

	if (!charset_open_known(charset, &c))
		return ERR_UNSUPPORTED;
	bool valid = charset_put_valid(&c, bytes, out);
	charset_close(&c);
	return valid ? OK : ERR_BAD_INPUT;
}

void decode_loosely(struct span bytes, struct buf *out)
{
	struct charset loose = { 0 };

	charset_put(&loose, bytes, false, out);
}

struct text_decoder {
	GMimeEncoding encoding;
	bool encoded; /* by base64, quoted-printable or uuencode */
	struct base64_body base64;
	struct uudecode uu;
	bool before_begin; /* uuencode: the line "begin 644 name" has not come yet */
	bool in_line;      /* ... and the bytes at hand are in the middle of a line */
	struct charset_text text;
	struct buf bytes; /* transfer decoded */
};

static GMimeContentEncoding encoding_of(struct span name)
{
	static const struct {
		const char *name;
		GMimeContentEncoding encoding;
	} names[] = {
		{ "base64", GMIME_CONTENT_ENCODING_BASE64 },
		{ "quoted-printable", GMIME_CONTENT_ENCODING_QUOTEDPRINTABLE },
		{ "x-uuencode", GMIME_CONTENT_ENCODING_UUENCODE },
		{ "uuencode", GMIME_CONTENT_ENCODING_UUENCODE },
		{ "x-uue", GMIME_CONTENT_ENCODING_UUENCODE },
		{ "uue", GMIME_CONTENT_ENCODING_UUENCODE },
	};
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (span_is(name, names[i].name))
			return names[i].encoding;
	return GMIME_CONTENT_ENCODING_DEFAULT;
}

struct text_decoder *text_decoder_new(const struct shape_part *part)
{
	struct text_decoder *d = mem_zalloc(1, sizeof(*d));

	GMimeContentEncoding encoding = encoding_of(part->encoding);
	d->encoded = encoding != GMIME_CONTENT_ENCODING_DEFAULT;
	d->before_begin = encoding == GMIME_CONTENT_ENCODING_UUENCODE;
	g_mime_encoding_init_decode(&d->encoding, encoding);
	d->text = charset_text_open(shape_param(&part->params, "charset"), shape_is_page(part));
	return d;
}

/* Skip lines up to and including "begin ..."; what is behind it is encoded. */
static struct span skip_to_begin(struct text_decoder *d, struct span s)
{
	while (d->before_begin && s.bytes != 0) {
		const char *lf = memchr(s.at, '\n', s.bytes);
		size_t n = lf == NULL ? s.bytes : (size_t)(lf - s.at) + 1;

		if (!d->in_line)
			buf_reset(&d->bytes);
		if (d->bytes.bytes < 6)
			buf_put(&d->bytes, s.at, n < 6 ? n : 6);
		d->in_line = lf == NULL;
		if (lf != NULL && d->bytes.bytes >= 6 && memcmp(d->bytes.at, "begin ", 6) == 0)
			d->before_begin = false;
		s = span_of(s.at + n, s.bytes - n);
	}
	return s;
}

/* What the bytes decode to goes to d->bytes. */
static void transfer_feed(struct text_decoder *d, struct span s)
{
	buf_reset(&d->bytes);
	switch ((int)d->encoding.encoding) {
	case GMIME_CONTENT_ENCODING_BASE64: base64_body_feed(&d->base64, s, &d->bytes); return;
	case GMIME_CONTENT_ENCODING_UUENCODE: uudecode_feed(&d->uu, s, &d->bytes); return;
	default: break;
	}
	buf_reserve(&d->bytes, g_mime_encoding_outlen(&d->encoding, s.bytes));
	d->bytes.bytes = g_mime_encoding_step(&d->encoding, s.at, s.bytes, d->bytes.at);
}

/* ... and what was held back. */
static void transfer_finish(struct text_decoder *d)
{
	buf_reset(&d->bytes);
	switch ((int)d->encoding.encoding) {
	case GMIME_CONTENT_ENCODING_BASE64: base64_body_finish(&d->base64, &d->bytes); return;
	case GMIME_CONTENT_ENCODING_UUENCODE: return;
	default: break;
	}
	buf_reserve(&d->bytes, g_mime_encoding_outlen(&d->encoding, 0) + 16);
	d->bytes.bytes = g_mime_encoding_flush(&d->encoding, "", 0, d->bytes.at);
}

void text_decoder_feed(struct text_decoder *d, struct span bytes, struct buf *out)
{
	if (!d->encoded) {
		charset_text_feed(&d->text, bytes, out);
		return;
	}
	bytes = skip_to_begin(d, bytes);
	while (bytes.bytes != 0) {
		size_t n = bytes.bytes < DECODE_STEP_BYTES ? bytes.bytes : DECODE_STEP_BYTES;

		transfer_feed(d, span_of(bytes.at, n));
		charset_text_feed(&d->text, buf_span(&d->bytes), out);
		bytes = span_of(bytes.at + n, bytes.bytes - n);
	}
}

void text_decoder_finish(struct text_decoder *d, struct buf *out)
{
	if (d->encoded && !d->before_begin) {
		transfer_finish(d);
		charset_text_feed(&d->text, buf_span(&d->bytes), out);
	}
	charset_text_finish(&d->text, out);
}

void text_decoder_free(struct text_decoder **d)
{
	if (*d == NULL)
		return;
	charset_text_close(&(*d)->text);
	buf_free(&(*d)->bytes);
	free(*d);
	*d = NULL;
}
