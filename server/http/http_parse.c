#include "server/http/http_parse.h"

#include <string.h>

enum { BAD = -400, TOO_LARGE = -431, BAD_CODING = -501, BAD_VERSION = -505 };

/* ---- characters ---- */

/* RFC 9110 5.6.2 */
static bool is_token(struct span s)
{
	for (size_t i = 0; i < s.bytes; i++) {
		char c = s.at[i];

		if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') &&
		    (c == '\0' || strchr("!#$%&'*+-.^_`|~", c) == NULL))
			return false;
	}
	return s.bytes > 0;
}

static bool is_visible(struct span s, bool allows_utf8)
{
	for (size_t i = 0; i < s.bytes; i++) {
		unsigned char c = (unsigned char)s.at[i];

		if (c <= ' ' || (c > '~' && !allows_utf8))
			return false;
	}
	return true;
}

/* Where something stands that is neither text nor the end of a line, such as a bare LF; or the end
 * of `s`. Tabs, and bytes above 127, are text. */
static size_t stray_control(struct span s)
{
	size_t i = 0;

	for (; i < s.bytes; i++) {
		unsigned char c = (unsigned char)s.at[i];

		if (c == '\r' && i + 1 < s.bytes && s.at[i + 1] == '\n')
			i++;
		else if ((c < ' ' && c != '\t') || c == 127)
			break;
	}
	return i;
}

static bool is_value(struct span s)
{
	return stray_control(s) == s.bytes;
}

static struct span trim(struct span s)
{
	while (s.bytes > 0 && (s.at[0] == ' ' || s.at[0] == '\t'))
		s = span_of(s.at + 1, s.bytes - 1);
	while (s.bytes > 0 && (s.at[s.bytes - 1] == ' ' || s.at[s.bytes - 1] == '\t'))
		s.bytes--;
	return s;
}

/* What stands before the first `end`, which goes, too; or all of it. */
static struct span cut(struct span *s, char end)
{
	const char *p = s->bytes == 0 ? NULL : memchr(s->at, end, s->bytes);
	size_t n = p == NULL ? s->bytes : (size_t)(p - s->at);
	struct span before = span_of(s->at, n);

	*s = span_of(s->at + n + (p != NULL), s->bytes - n - (p != NULL));
	return before;
}

/* A line without its CRLF, which `in` loses. False: there is none. A bare CR or LF stays in the
 * line, where nothing allows it. */
static bool take_line(struct span *in, struct span *line)
{
	const char *end = in->bytes == 0 ? NULL : memmem(in->at, in->bytes, "\r\n", 2);

	if (end == NULL)
		return false;
	*line = span_of(in->at, (size_t)(end - in->at));
	*in = span_of(end + 2, in->bytes - line->bytes - 2);
	return true;
}

/* ---- the first line ---- */

static enum http_method method_of(struct span name)
{
	static const struct {
		const char *name;
		enum http_method method;
	} methods[] = { { "GET", HTTP_GET },
			{ "HEAD", HTTP_HEAD },
			{ "POST", HTTP_POST },
			{ "OPTIONS", HTTP_OPTIONS } };

	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
		if (span_eq(name, span_str(methods[i].name)))
			return methods[i].method;
	return HTTP_OTHER;
}

/* "/path?query", "http://host/path?query" or "*". */
static bool take_target(struct span target, struct http_head *h)
{
	const char *scheme = memmem(target.at, target.bytes, "://", 3);

	if (scheme != NULL && target.at[0] != '/') {
		target = span_of(scheme + 3, target.bytes - (size_t)(scheme + 3 - target.at));
		const char *path = memchr(target.at, '/', target.bytes);
		if (path == NULL)
			return false;
		target = span_of(path, target.bytes - (size_t)(path - target.at));
	}
	h->query = target;
	h->path = cut(&h->query, '?');
	return h->path.bytes > 0 &&
	       (h->path.at[0] == '/' || (h->method == HTTP_OPTIONS && span_is(h->path, "*")));
}

static int take_request(struct span line, bool is_lenient, struct http_head *h)
{
	struct span method = cut(&line, ' '), target = cut(&line, ' ');

	if (!is_token(method) || target.bytes == 0 || !is_visible(target, is_lenient) ||
	    line.bytes != 8 || memcmp(line.at, "HTTP/", 5) != 0 || line.at[6] != '.')
		return BAD;
	if (line.at[5] != '1' || (line.at[7] != '0' && line.at[7] != '1'))
		return BAD_VERSION;
	h->is_old = line.at[7] == '0';
	h->method = method_of(method);
	h->method_name = method;
	return take_target(target, h) ? 0 : BAD;
}

/* ---- fields ---- */

static int take_field(struct span line, struct http_head *h)
{
	struct span value = line, name = cut(&value, ':');

	if (name.bytes == line.bytes || !is_token(name))
		return BAD; /* also one that goes on from the line before */
	if (h->field_count == HTTP_FIELDS_MAX)
		return TOO_LARGE;
	h->fields[h->field_count++] = (struct http_field){ name, trim(value) };
	return 0;
}

static size_t count_fields(const struct http_head *h, const char *name)
{
	size_t n = 0;

	for (size_t i = 0; i < h->field_count; i++)
		n += span_is(h->fields[i].name, name);
	return n;
}

struct span http_field(const struct http_head *h, const char *name)
{
	for (size_t i = 0; i < h->field_count; i++)
		if (span_is(h->fields[i].name, name))
			return h->fields[i].value;
	return (struct span){ 0 };
}

static bool take_number(struct span s, uint64_t *ret)
{
	uint64_t v = 0;

	if (s.bytes == 0 || s.bytes > 18)
		return false;
	for (size_t i = 0; i < s.bytes; i++) {
		if (s.at[i] < '0' || s.at[i] > '9')
			return false;
		v = v * 10 + (uint64_t)(s.at[i] - '0');
	}
	*ret = v;
	return true;
}

/* How long the body is: said once, and in one way. */
static int take_length(struct http_head *h)
{
	size_t lengths = count_fields(h, "Content-Length");
	size_t codings = count_fields(h, "Transfer-Encoding");

	if (lengths + codings > 1 || (codings == 1 && h->is_old))
		return BAD;
	if (lengths == 1 && !take_number(http_field(h, "Content-Length"), &h->body_bytes))
		return BAD;
	h->is_chunked = codings == 1;
	if (h->is_chunked && !span_is(http_field(h, "Transfer-Encoding"), "chunked"))
		return BAD_CODING;
	return 0;
}

/* Is `token` one of those in all fields of this name? */
static bool has_token(const struct http_head *h, const char *name, const char *token)
{
	for (size_t i = 0; i < h->field_count; i++) {
		struct span rest = h->fields[i].value;

		while (span_is(h->fields[i].name, name) && rest.bytes > 0)
			if (span_is(trim(cut(&rest, ',')), token))
				return true;
	}
	return false;
}

static int take_host(bool is_lenient, struct http_head *h)
{
	size_t hosts = count_fields(h, "Host");

	h->host = http_field(h, "Host");
	if (hosts > 1 || (hosts == 0 && !h->is_old && !is_lenient))
		return BAD;
	for (size_t i = 0; i < h->host.bytes && !is_lenient; i++) {
		char c = h->host.at[i];

		if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') &&
		    (c == '\0' || strchr("-._:[]", c) == NULL))
			return BAD;
	}
	return 0;
}

static int take_fields(struct span in, bool is_lenient, struct http_head *h)
{
	struct span line;
	int rc = 0;

	while (rc == 0 && take_line(&in, &line) && line.bytes > 0)
		rc = take_field(line, h);
	if (rc == 0)
		rc = take_host(is_lenient, h);
	if (rc == 0)
		rc = take_length(h);
	h->stays = (!h->is_old || (is_lenient && has_token(h, "Connection", "keep-alive"))) &&
		   !has_token(h, "Connection", "close");
	h->expects = !h->is_old && span_is(http_field(h, "Expect"), "100-continue");
	return rc;
}

/* Some clients send an empty line behind a body (RFC 9112 2.2). */
static size_t empty_line(struct span in)
{
	return in.bytes >= 2 && memcmp(in.at, "\r\n", 2) == 0 ? 2 : 0;
}

/* What can't be mended is refused at once: a client that speaks TLS, or ends lines with LF, would
 * wait for an answer. */
int http_head_end(struct span in)
{
	size_t most = in.bytes < HTTP_HEAD_MAX_BYTES ? in.bytes : HTTP_HEAD_MAX_BYTES;
	size_t empty = empty_line(in);
	const char *end = in.bytes == 0 ? NULL : memmem(in.at + empty, most - empty, "\r\n\r\n", 4);
	struct span head = span_of(in.at, end == NULL ? most : (size_t)(end + 4 - in.at));
	size_t stray = stray_control(head);

	if (stray < head.bytes && !(stray + 1 == head.bytes && head.at[stray] == '\r'))
		return BAD;
	if (end != NULL)
		return (int)head.bytes;
	return in.bytes < HTTP_HEAD_MAX_BYTES ? 0 : TOO_LARGE;
}

int http_copy_lenient_head(struct span in, struct buf *ret)
{
	struct span rest =
		span_of(in.at, in.bytes < HTTP_HEAD_MAX_BYTES ? in.bytes : HTTP_HEAD_MAX_BYTES);
	bool has_request_line = false, uses_lf = false, is_complete = false;

	while (!is_complete && rest.bytes > 0 && memchr(rest.at, '\n', rest.bytes) != NULL) {
		struct span line = cut(&rest, '\n');
		bool has_cr = line.bytes > 0 && line.at[line.bytes - 1] == '\r';

		line.bytes -= has_cr;
		if (!has_request_line)
			uses_lf = !has_cr;
		is_complete = line.bytes == 0 && ret->bytes > 0;
		has_request_line = has_request_line || line.bytes > 0;
		buf_put_span(ret, line);
		buf_puts(ret, has_cr || uses_lf || line.bytes == 0 ? "\r\n" : "\n");
	}
	if (!is_complete)
		buf_put_span(ret, rest);
	int rc = ret->bytes == 0 ? 0 : http_head_end(buf_span(ret));

	if (rc > 0)
		return (int)(rest.at - in.at);
	buf_free(ret);
	return rc == 0 && is_complete ? BAD : rc;
}

static int parse_head(struct span text, bool is_lenient, struct http_head *ret)
{
	size_t empty = empty_line(text);
	struct span rest = span_of(text.at + empty, text.bytes - empty), line = { 0 };

	ret->field_count = 0;
	ret->body_bytes = 0;
	(void)take_line(&rest, &line);
	int rc = take_request(line, is_lenient, ret);

	return rc < 0 ? rc : take_fields(rest, is_lenient, ret);
}

int http_parse_head(struct span text, struct http_head *ret)
{
	return parse_head(text, false, ret);
}

int http_parse_lenient_head(struct span text, struct http_head *ret)
{
	return parse_head(text, true, ret);
}

/* ---- bodies ---- */

void http_body_begin(struct http_body *b, const struct http_head *h)
{
	*b = (struct http_body){ .is_chunked = h->is_chunked,
				 .left = h->body_bytes,
				 .is_complete = !h->is_chunked && h->body_bytes == 0 };
}

static ssize_t take_data(struct http_body *b, struct span in, struct span *ret)
{
	*ret = span_of(in.at, in.bytes < b->left ? in.bytes : (size_t)b->left);
	b->left -= ret->bytes;
	if (b->left == 0 && b->is_chunked)
		b->next = HTTP_CHUNK_END;
	else
		b->is_complete = b->left == 0;
	return (ssize_t)ret->bytes;
}

/* "1A;name=value" */
static bool take_size(struct http_body *b, struct span line)
{
	struct span digits = cut(&line, ';');

	b->left = 0;
	if (digits.bytes == 0 || digits.bytes > 15 || !is_value(line))
		return false;
	for (size_t i = 0; i < digits.bytes; i++) {
		int v = hex_digit(digits.at[i]);

		if (v < 0)
			return false;
		b->left = b->left * 16 + (uint64_t)v;
	}
	b->next = b->left == 0 ? HTTP_TRAILER : HTTP_CHUNK_DATA;
	return true;
}

static bool take_trailer(struct http_body *b, struct span line)
{
	struct span value = line, name = cut(&value, ':');

	b->is_complete = line.bytes == 0;
	b->trailer_bytes += line.bytes + 2;
	return b->is_complete || (name.bytes < line.bytes && is_token(name) && is_value(value) &&
				  b->trailer_bytes <= HTTP_TRAILER_MAX_BYTES);
}

static ssize_t take_between(struct http_body *b, struct span in)
{
	struct span rest = in, line;

	if (!take_line(&rest, &line))
		return in.bytes > HTTP_CHUNK_LINE_MAX_BYTES + 1 ? -1 : 0;
	if (line.bytes > HTTP_CHUNK_LINE_MAX_BYTES)
		return -1;
	bool good = b->next == HTTP_CHUNK_SIZE ? take_size(b, line)
		    : b->next == HTTP_TRAILER  ? take_trailer(b, line)
					       : line.bytes == 0;
	if (b->next == HTTP_CHUNK_END)
		b->next = HTTP_CHUNK_SIZE;
	return good ? (ssize_t)line.bytes + 2 : -1;
}

ssize_t http_body_take(struct http_body *b, struct span in, struct span *ret)
{
	*ret = span_of("", 0);
	if (b->is_complete || in.bytes == 0)
		return 0;
	if (!b->is_chunked || b->next == HTTP_CHUNK_DATA)
		return take_data(b, in, ret);
	return take_between(b, in);
}

/* ---- URLs ---- */

bool http_decode(struct span text, struct buf *out)
{
	for (size_t i = 0; i < text.bytes; i++) {
		char c = text.at[i];

		if (c == '%') {
			int high = i + 2 < text.bytes ? hex_digit(text.at[i + 1]) : -1;
			int low = i + 2 < text.bytes ? hex_digit(text.at[i + 2]) : -1;

			if (high < 0 || low < 0 || high + low == 0)
				return false;
			c = (char)(high * 16 + low);
			i += 2;
		}
		buf_putc(out, c);
	}
	return true;
}

bool http_query(struct span query, const char *name, struct buf *out)
{
	while (query.bytes > 0) {
		struct span value = cut(&query, '&'), key = cut(&value, '=');

		if (span_eq(key, span_str(name)))
			return http_decode(value, out);
	}
	return false;
}
