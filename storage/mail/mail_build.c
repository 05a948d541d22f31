#include "storage/mail/mail_build.h"

#include <gmime/gmime.h>
#include <string.h>

/* A struct mail_part is a GMimeObject. */
static GMimeObject *object_of(struct mail_part *p)
{
	return (GMimeObject *)p;
}

/* ---- header fields ---- */

/* What GMime makes ends with a line feed; folds are line feeds, too. Behind a full line it may
 * fold for nothing, and a line of blanks ends the header for some programs. */
static void put_lines(struct buf *out, const char *text)
{
	const char *end = text + strlen(text);

	while (end > text && g_ascii_isspace(end[-1]))
		end--;
	for (; text < end; text++) {
		if (*text == '\n')
			buf_putc(out, '\r');
		if (*text != '\r')
			buf_putc(out, *text);
	}
	buf_puts(out, "\r\n");
}

static char *without_breaks(const char *text)
{
	return g_strdelimit(g_strdup(text), "\r\n", ' ');
}

void mail_field_text(struct buf *out, const char *name, const char *text)
{
	char *line = without_breaks(text);
	char *encoded = g_mime_utils_header_encode_text(NULL, line, "UTF-8");
	char *field = g_strdup_printf("%s: %s\n", name, encoded);
	char *folded = g_mime_utils_unstructured_header_fold(NULL, NULL, field);

	put_lines(out, folded);
	g_free(folded);
	g_free(field);
	g_free(encoded);
	g_free(line);
}

void mail_field_raw(struct buf *out, const char *name, const char *value)
{
	char *line = without_breaks(value);
	char *field = g_strdup_printf("%s: %s\n", name, g_strstrip(line));
	char *folded = g_mime_utils_structured_header_fold(NULL, NULL, field);

	put_lines(out, folded);
	g_free(folded);
	g_free(field);
	g_free(line);
}

/* No line is too long or empty, and none would begin another field (RFC 5322 2.1.1, 2.2.3). */
static bool is_folded(const char *value, size_t before)
{
	enum { LINE_MAX_BYTES = 998 };

	for (const char *at = value;; before = 0) {
		size_t n = strcspn(at, "\r\n"), blanks = strspn(at, " \t");

		if (before + n > LINE_MAX_BYTES || (at > value && (blanks == 0 || blanks == n)))
			return false;
		if (at[n] != '\r' || at[n + 1] != '\n')
			return at[n] == '\0';
		at += n + 2;
	}
}

void mail_field_verbatim(struct buf *out, const char *name, const char *value)
{
	if (is_folded(value, strlen(name) + 2))
		buf_printf(out, "%s:%s%s\r\n", name, strspn(value, " \t\r") == 0 ? " " : "", value);
	else
		mail_field_raw(out, name, value);
}

void mail_field_date(struct buf *out, const char *name, int64_t unix_seconds, int zone_minutes)
{
	GTimeZone *zone = g_time_zone_new_offset(zone_minutes * 60);
	GDateTime *utc = g_date_time_new_from_unix_utc(unix_seconds);
	GDateTime *local = g_date_time_to_timezone(utc, zone);
	char *text = g_mime_utils_header_format_date(local);

	buf_printf(out, "%s: %s\r\n", name, text);
	g_free(text);
	g_date_time_unref(local);
	g_date_time_unref(utc);
	g_time_zone_unref(zone);
}

void mail_field_message_id(struct buf *out, const char *host)
{
	char *id = g_mime_utils_generate_message_id(host);

	buf_printf(out, "Message-ID: <%s>\r\n", id);
	g_free(id);
}

void mail_put_phrase(struct buf *value, const char *phrase)
{
	char *line = without_breaks(phrase);
	char *encoded = g_mime_utils_header_encode_phrase(NULL, line, "UTF-8");

	buf_puts(value, encoded);
	g_free(encoded);
	g_free(line);
}

void mail_put_address(struct buf *value, const char *name, const char *email)
{
	char *address = g_strdelimit(g_strdup(email), "\r\n<>", ' ');

	if (name != NULL && *name != '\0') {
		mail_put_phrase(value, name);
		buf_printf(value, " <%s>", g_strstrip(address));
	} else {
		buf_puts(value, g_strstrip(address));
	}
	g_free(address);
}

/* ---- parts ---- */

struct mail_part *mail_part_new(const char *type)
{
	const char *slash = strchr(type, '/');
	char *line = without_breaks(type);
	GMimeContentType *t = slash == NULL || slash == type || slash[1] == '\0'
				      ? NULL
				      : g_mime_content_type_parse(NULL, line);

	g_free(line);

	if (t == NULL)
		return NULL;
	GMimeObject *o = g_mime_content_type_is_type(t, "multipart", "*")
				 ? (GMimeObject *)g_mime_multipart_new()
				 : (GMimeObject *)g_mime_part_new();

	g_mime_object_set_content_type(o, t);
	g_object_unref(t);
	if (GMIME_IS_MULTIPART(o))
		g_mime_multipart_set_boundary((GMimeMultipart *)o, NULL); /* a random one */
	return (struct mail_part *)o;
}

/* GMime would copy the content, and could only write it in one piece. So it gets only the
 * headers. */
struct content {
	struct span bytes;
	GMimeContentEncoding encoding;
};
static const char content_key[] = "tidemark-content";

static void set_content(struct mail_part *p, struct span bytes, GMimeContentEncoding encoding)
{
	const struct content c = { bytes, encoding };

	g_object_set_data_full((GObject *)p, content_key, g_memdup2(&c, sizeof(c)), g_free);
	g_mime_part_set_content_encoding((GMimePart *)p, encoding);
}

void mail_part_set_text(struct mail_part *p, struct span utf8)
{
	g_mime_object_set_content_type_parameter(object_of(p), "charset", "utf-8");
	set_content(p, utf8, GMIME_CONTENT_ENCODING_QUOTEDPRINTABLE);
}

void mail_part_set_bytes(struct mail_part *p, struct span bytes)
{
	GMimeContentType *t = g_mime_object_get_content_type(object_of(p));
	bool is_mail = g_mime_content_type_is_type(t, "message", "*"); /* RFC 2046, 5.2.1 */

	set_content(p, bytes,
		    is_mail ? GMIME_CONTENT_ENCODING_8BIT : GMIME_CONTENT_ENCODING_BASE64);
}

void mail_part_set_file(struct mail_part *p, const char *disposition, const char *name)
{
	if (disposition != NULL || name != NULL) {
		char *word = without_breaks(disposition == NULL ? "attachment" : disposition);

		g_mime_object_set_disposition(object_of(p), word);
		g_free(word);
	}
	if (name == NULL)
		return;
	char *line = without_breaks(name);

	g_mime_object_set_content_disposition_parameter(object_of(p), "filename", line);
	g_mime_object_set_content_type_parameter(object_of(p), "name", line);
	g_free(line);
}

void mail_part_set_id(struct mail_part *p, const char *id)
{
	char *line = g_strdelimit(g_strdup(id), "\r\n<> ", '_');

	g_mime_object_set_content_id(object_of(p), line);
	g_free(line);
}

void mail_part_set_charset(struct mail_part *p, const char *charset)
{
	char *line = without_breaks(charset);

	g_mime_object_set_content_type_parameter(object_of(p), "charset", line);
	g_free(line);
}

void mail_part_set_field(struct mail_part *p, const char *name, const char *text)
{
	char *line = without_breaks(text);

	g_mime_object_set_header(object_of(p), name, line, "UTF-8");
	g_free(line);
}

void mail_part_add_raw(struct mail_part *p, struct span name, struct span value)
{
	GMimeHeaderList *all = g_mime_object_get_header_list(object_of(p));
	char *field = g_strndup(name.at, name.bytes);
	struct buf raw = { 0 };

	for (size_t i = 0; i < value.bytes; i++)
		if (value.at[i] != '\r')
			buf_putc(&raw, value.at[i]);
	buf_put(&raw, "\n", 2);
	g_mime_header_list_append(all, field, "", NULL);
	g_mime_header_set_raw_value(
		g_mime_header_list_get_header_at(all, g_mime_header_list_get_count(all) - 1),
		raw.at);
	buf_free(&raw);
	g_free(field);
}

bool mail_part_has_disposition(struct mail_part *p)
{
	return g_mime_object_get_header(object_of(p), "Content-Disposition") != NULL;
}

bool mail_part_has_parts(const struct mail_part *p)
{
	return GMIME_IS_MULTIPART(p);
}

void mail_part_add(struct mail_part *to, struct mail_part *p)
{
	g_mime_multipart_add((GMimeMultipart *)to, object_of(p));
	g_object_unref(p);
}

void mail_part_free(struct mail_part *p)
{
	if (p != NULL)
		g_object_unref(p);
}

/* ---- writing ---- */

/* A content, with the headers and boundaries that precede it. */
struct segment {
	struct buf before;
	struct content content; /* what is left of it */
};

struct mail_writer {
	GArray *segments; /* struct segment; the last one has no content */
	guint next;
	bool is_open;           /* the content of segment `next` has begun */
	GMimeEncoding encoder;  /* of that content */
	char last_in, last_out; /* its last bytes before and after encoding */
};

static struct segment *last_segment(const struct mail_writer *w)
{
	return &g_array_index(w->segments, struct segment, w->segments->len - 1);
}

static void add_segments(struct mail_writer *w, GMimeObject *o, GMimeFormatOptions *dos)
{
	const struct content *content = g_object_get_data((GObject *)o, content_key);
	char *header = g_mime_object_get_headers(o, dos);

	buf_printf(&last_segment(w)->before, "%s\r\n", header);
	g_free(header);
	if (content != NULL) {
		last_segment(w)->content = *content;
		g_array_set_size(w->segments, w->segments->len + 1);
	}
	if (!GMIME_IS_MULTIPART(o))
		return;
	GMimeMultipart *parts = (GMimeMultipart *)o;
	const char *boundary = g_mime_multipart_get_boundary(parts);

	for (int i = 0; i < g_mime_multipart_get_count(parts); i++) {
		buf_printf(&last_segment(w)->before, "--%s\r\n", boundary);
		add_segments(w, g_mime_multipart_get_part(parts, i), dos);
		buf_puts(&last_segment(w)->before, "\r\n");
	}
	buf_printf(&last_segment(w)->before, "--%s--\r\n", boundary);
}

struct mail_writer *mail_writer_new(struct mail_part *p)
{
	struct mail_writer *w = g_new0(struct mail_writer, 1);
	GMimeFormatOptions *dos = g_mime_format_options_new();

	g_mime_format_options_set_newline_format(dos, GMIME_NEWLINE_FORMAT_DOS);
	w->segments = g_array_new(FALSE, TRUE, sizeof(struct segment));
	g_array_set_size(w->segments, 1);
	add_segments(w, object_of(p), dos);
	g_mime_format_options_free(dos);
	mail_part_free(p);
	return w;
}

void mail_writer_free(struct mail_writer **w)
{
	if (*w == NULL)
		return;
	for (guint i = 0; i < (*w)->segments->len; i++)
		buf_free(&g_array_index((*w)->segments, struct segment, i).before);
	(void)g_array_free((*w)->segments, TRUE);
	g_free(*w);
	*w = NULL;
}

/* Appends the text with CRLF for each bare LF. *last is the byte before the text, and is
 * updated. */
static void put_with_crlf(struct buf *out, struct span text, char *last)
{
	while (text.bytes > 0) {
		const char *feed = memchr(text.at, '\n', text.bytes);
		size_t n = feed == NULL ? text.bytes : (size_t)(feed - text.at);

		buf_put(out, text.at, n);
		if (n > 0)
			*last = text.at[n - 1];
		if (feed == NULL)
			return;
		buf_puts(out, *last == '\r' ? "\n" : "\r\n");
		*last = '\n';
		text = span_of(feed + 1, text.bytes - n - 1);
	}
}

/* The lines of a text end with CRLF before they are encoded (RFC 2045, 6.7). */
static void encode_piece(struct mail_writer *w, struct content *c, struct buf *out)
{
	enum { PIECE_BYTES = 32 * 1024 };
	struct span piece = span_of(c->bytes.at, MIN(c->bytes.bytes, PIECE_BYTES));
	struct buf lines = { 0 };

	c->bytes = span_of(piece.at + piece.bytes, c->bytes.bytes - piece.bytes);
	if (c->encoding == GMIME_CONTENT_ENCODING_QUOTEDPRINTABLE) {
		put_with_crlf(&lines, piece, &w->last_in);
		piece = buf_span(&lines);
	}
	char *encoded = g_malloc(g_mime_encoding_outlen(&w->encoder, piece.bytes) + 1);
	size_t bytes = c->bytes.bytes > 0
			       ? g_mime_encoding_step(&w->encoder, piece.at, piece.bytes, encoded)
			       : g_mime_encoding_flush(&w->encoder, piece.at, piece.bytes, encoded);

	put_with_crlf(out, span_of(encoded, bytes), &w->last_out);
	g_free(encoded);
	buf_free(&lines);
}

bool mail_writer_put(struct mail_writer *w, struct buf *out, size_t until_bytes)
{
	while (w->next < w->segments->len && out->bytes < until_bytes) {
		struct segment *s = &g_array_index(w->segments, struct segment, w->next);

		if (!w->is_open) {
			buf_put_span(out, buf_span(&s->before));
			g_mime_encoding_init_encode(&w->encoder, s->content.encoding);
			w->last_in = w->last_out = '\0';
		}
		if (s->content.bytes.bytes > 0)
			encode_piece(w, &s->content, out);
		w->is_open = s->content.bytes.bytes > 0;
		w->next += !w->is_open;
	}
	return w->next < w->segments->len;
}

void mail_part_write(struct mail_part *p, struct buf *out)
{
	struct mail_writer *w = mail_writer_new(p);

	(void)mail_writer_put(w, out, SIZE_MAX);
	mail_writer_free(&w);
}
