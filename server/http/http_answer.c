/* http_answer.c: what is sent: the head with what all answers have, and the body whole or in
 * chunks. */
#include "server/http/http_private.h"
#include "storage/base/clock.h"

#include <assert.h>
#include <glib.h>
#include <jansson.h>
#include <stdlib.h>
#include <time.h>

static const char *reason(unsigned status)
{
	static const struct {
		unsigned status;
		const char *text;
	} reasons[] = {
		{ 200, "OK" },
		{ 201, "Created" },
		{ 202, "Accepted" },
		{ 204, "No Content" },
		{ 206, "Partial Content" },
		{ 400, "Bad Request" },
		{ 401, "Unauthorized" },
		{ 403, "Forbidden" },
		{ 404, "Not Found" },
		{ 405, "Method Not Allowed" },
		{ 408, "Request Timeout" },
		{ 409, "Conflict" },
		{ 413, "Content Too Large" },
		{ 415, "Unsupported Media Type" },
		{ 416, "Range Not Satisfiable" },
		{ 429, "Too Many Requests" },
		{ 431, "Request Header Fields Too Large" },
		{ 500, "Internal Server Error" },
		{ 501, "Unsupported" },
		{ 503, "Service Unavailable" },
		{ 505, "HTTP Version Not Supported" },
		{ 507, "Insufficient Storage" },
	};

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].status == status)
			return reasons[i].text;
	return "Other";
}

void http_add_field(struct http_session *s, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	char *text = g_strdup_vprintf(fmt, args);
	va_end(args);
	buf_printf(&s->request->fields, "%s\r\n", text);
	g_free(text);
}

void http_add_fields(struct http_session *s, struct span fields)
{
	buf_put_span(&s->request->fields, fields);
}

/* Made once a second. The names are English: the process has no other locale. */
static void put_date(struct buf *out)
{
	static _Thread_local char field[64];
	static _Thread_local time_t made;
	time_t now = (time_t)clock_real_seconds();
	struct tm utc;

	if (now != made &&
	    (gmtime_r(&now, &utc) == NULL ||
	     strftime(field, sizeof(field), "Date: %a, %d %b %Y %H:%M:%S GMT\r\n", &utc) == 0))
		field[0] = '\0';
	made = now;
	buf_puts(out, field);
}

/* All but the end of the head. */
static struct buf *put_head(struct http_session *s, unsigned status, const char *type)
{
	struct buf *out = dialog_out(&s->dialog);
	struct http_request *r = s->request;

	assert(!r->has_begun || !dialog_is_heard(&s->dialog)); /* bye() may have answered */
	r->has_begun = true;
	buf_printf(out, "HTTP/1.1 %u %s\r\n", status, reason(status));
	put_date(out);
	if (type != NULL)
		buf_printf(out, "Content-Type: %s\r\n", type);
	buf_puts(out, http_site_of(s)->fields);
	buf_put_span(out, buf_span(&r->fields));
	if (http_ends_connection(s))
		buf_puts(out, "Connection: close\r\n");
	else if (r->head.is_old)
		buf_puts(out, "Connection: keep-alive\r\n");
	return out;
}

void http_answer(struct http_session *s, unsigned status, const char *type, struct span body)
{
	struct buf *out = put_head(s, status, type);

	if (status != 204)
		buf_printf(out, "Content-Length: %zu\r\n", body.bytes);
	buf_puts(out, "\r\n");
	if (s->request->head.method != HTTP_HEAD)
		buf_put_span(out, body);
	http_done(s);
}

void http_refuse(struct http_session *s, unsigned status, const char *detail)
{
	char *valid = g_utf8_make_valid(detail, -1);
	json_t *problem = json_pack("{s:s,s:i,s:s,s:s}", "type", "about:blank", "status",
				    (int)status, "title", reason(status), "detail", valid);
	char *text = json_dumps(problem, JSON_COMPACT);

	http_answer(s, status, "application/problem+json", span_str(text));
	free(text);
	json_decref(problem);
	g_free(valid);
}

void http_refuse_for_memory(struct http_session *s)
{
	http_add_field(s, "Retry-After: 5");
	http_refuse(s, 503, MEMORY_REFUSAL);
}

/* HTTP/1.0 knows no chunks: there the end of the connection is that of the body. */
void http_begin(struct http_session *s, unsigned status, const char *type)
{
	s->must_close = s->must_close || s->request->head.is_old;
	struct buf *out = put_head(s, status, type);

	s->request->is_chunked = !s->request->head.is_old;
	buf_puts(out, s->request->is_chunked ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n");
}

void http_put(struct http_session *s, struct span part)
{
	struct buf *out = dialog_out(&s->dialog);

	if (part.bytes == 0 || s->request->head.method == HTTP_HEAD)
		return; /* an empty chunk would be the end */
	if (s->request->is_chunked)
		buf_printf(out, "%zx\r\n", part.bytes);
	buf_put_span(out, part);
	if (s->request->is_chunked)
		buf_puts(out, "\r\n");
}

void http_end(struct http_session *s)
{
	if (s->request->is_chunked && s->request->head.method != HTTP_HEAD)
		buf_puts(dialog_out(&s->dialog), "0\r\n\r\n");
	http_done(s);
}

bool http_has_begun(const struct http_session *s)
{
	return s->request->has_begun;
}
