/* download.c: streams a blob to the client (RFC 8620 6.2).
 *
 *	jmap_download_get() --> blob_locate() --> blob_read() --> http_put()
 *
 * A range of an encoded part takes two reads: the first one counts its decoded bytes.
 *
 * What is sent comes from strangers: it is an attachment, and never a page (jmap.c). */
#include "server/http/http_range.h"
#include "server/jmap/call/account_open.h"
#include "server/jmap/call/blob_read.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/routes.h"
#include "storage/base/mem.h"

#include <stdlib.h>

struct jmap_download {
	struct jmap_blob blob;
	struct buf name, type, etag;
	struct blob_extent extent;

	bool has_range, is_counting;
	struct http_range asked;
	uint64_t size;        /* of the whole file, if there is a range */
	uint64_t from, bytes; /* what is sent of it */
	uint64_t passed;      /* the offset of the next bytes in it */
};

void jmap_download_drop(struct jmap_session *s)
{
	struct jmap_download *w = s->download;

	if (w == NULL)
		return;
	buf_free(&w->name);
	buf_free(&w->type);
	buf_free(&w->etag);
	free(w);
	s->download = NULL;
	s->shared = NULL;
}

static void refuse(struct jmap_session *s, unsigned status, const char *detail)
{
	jmap_download_drop(s);
	http_refuse(&s->http, status, detail);
}

static void refuse_missing(struct jmap_session *s)
{
	refuse(s, 404, "The requested blob does not exist in this account");
}

/* ---- the head ---- */

/* A name of any characters, none of which means anything in a header (RFC 8187). Programs that do
 * not know "filename*" get what ASCII has of it. */
static void add_name(struct http_session *s, struct span name)
{
	struct buf plain = { 0 }, encoded = { 0 };

	while (name.bytes > JMAP_FILE_NAME_MAX_BYTES ||
	       (name.bytes > 0 && (name.at[0] & 0xc0) == 0x80)) /* the end says what it is */
		name = span_of(name.at + 1, name.bytes - 1);
	for (size_t i = 0; i < name.bytes; i++) {
		unsigned char c = (unsigned char)name.at[i];
		bool is_safe = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
			       (c >= 'A' && c <= 'Z') || (c != 0 && strchr("-._", c) != NULL);

		buf_putc(&plain, is_safe || c == ' ' ? (char)c : '_');
		if (is_safe)
			buf_putc(&encoded, (char)c);
		else
			buf_printf(&encoded, "%%%02X", c);
	}
	http_add_field(s,
		       "Content-Disposition: attachment; filename=\"%.*s\"; filename*=UTF-8''%.*s",
		       (int)plain.bytes, plain.at, (int)encoded.bytes, encoded.at);
	buf_free(&plain);
	buf_free(&encoded);
}

/* "text/plain; charset=utf-8": no more than a type can have. */
static bool is_type(struct span type)
{
	for (size_t i = 0; i < type.bytes; i++)
		if (type.at[i] < ' ' || type.at[i] > '~')
			return false;
	return type.bytes > 2 && memchr(type.at + 1, '/', type.bytes - 2) != NULL;
}

static void begin(struct jmap_session *s)
{
	struct jmap_download *w = s->download;
	bool has_type = is_type(buf_span(&w->type));

	buf_putc(&w->type, '\0');
	add_name(&s->http, buf_span(&w->name));
	/* What an id means never changes. */
	http_add_field(&s->http, "Cache-Control: private, immutable, max-age=31536000");
	http_add_field(&s->http, "ETag: %.*s", (int)w->etag.bytes, w->etag.at);
	http_add_field(&s->http, "Accept-Ranges: bytes");
	http_add_field(&s->http,
		       "Access-Control-Expose-Headers: Content-Disposition, Content-Range, ETag");
	if (w->has_range)
		http_add_field(&s->http, "Content-Range: bytes %llu-%llu/%llu",
			       (unsigned long long)w->from,
			       (unsigned long long)(w->from + w->bytes - 1),
			       (unsigned long long)w->size);
	http_begin(&s->http, w->has_range ? 206 : 200,
		   has_type ? w->type.at : "application/octet-stream");
}

/* ---- the bytes ---- */

/* The file has this size. False: the range is outside of it, and the request is answered. */
static bool take_size(struct jmap_session *s, uint64_t size)
{
	struct jmap_download *w = s->download;

	w->size = size;
	if (!w->has_range || http_range_within(&w->asked, size, &w->from, &w->bytes))
		return true;
	http_add_field(&s->http, "Content-Range: bytes */%llu", (unsigned long long)size);
	refuse(s, 416, "The requested byte range is outside the blob");
	return false;
}

/* Of the next bytes of the file, those that are wanted. */
static bool put_wanted(struct jmap_session *s, struct span next)
{
	struct jmap_download *w = s->download;
	uint64_t at = MAX(w->from, w->passed),
		 end = MIN(w->from + w->bytes, w->passed + next.bytes);

	if (!w->is_counting && !http_has_begun(&s->http))
		begin(s);
	if (!w->is_counting && at < end)
		http_put(&s->http, span_of(next.at + (at - w->passed), end - at));
	w->passed += next.bytes;
	return true;
}

static void refuse_result(struct jmap_session *s, enum blob_result result)
{
	if (result == BLOB_MISSING)
		refuse_missing(s);
	else
		refuse(s, 503, "The blob cannot be read right now; try again later");
}

/* If the read breaks off, so does the answer. */
static void on_read(struct jmap_session *s, enum blob_result result)
{
	struct jmap_download *w = s->download;

	if (result != BLOB_DONE && http_has_begun(&s->http)) {
		jmap_download_drop(s);
		dialog_close(&s->http.dialog);
	} else if (result != BLOB_DONE) {
		refuse_result(s, result);
	} else if (!w->is_counting) {
		if (!http_has_begun(&s->http))
			begin(s);
		jmap_download_drop(s);
		http_end(&s->http);
	} else if (take_size(s, w->passed)) {
		w->is_counting = false;
		w->passed = 0;
		blob_read(s, &w->blob, &w->extent, put_wanted, on_read);
	}
}

/* If the size is known, only the requested range is read. */
static void on_located(struct jmap_session *s, enum blob_result result)
{
	struct jmap_download *w = s->download;

	if (result != BLOB_DONE) {
		refuse_result(s, result);
		return;
	}
	w->is_counting = w->has_range && !w->extent.has_size;
	if (w->has_range && w->extent.has_size) {
		if (!take_size(s, w->extent.range.bytes))
			return;
		w->extent.range.offset += w->from;
		w->extent.range.bytes = w->bytes;
		w->passed = w->from;
	}
	blob_read(s, &w->blob, &w->extent, put_wanted, on_read);
}

/* ---- the URL ---- */

/* The next part of the path, decoded, and a NUL behind it. */
static bool take_name(struct span *path, struct buf *ret)
{
	const char *slash = path->bytes == 0 ? NULL : memchr(path->at, '/', path->bytes);
	size_t n = slash == NULL ? path->bytes : (size_t)(slash - path->at);
	bool is_good = http_decode(span_of(path->at, n), ret);

	buf_putc(ret, '\0');
	n += slash != NULL;
	*path = span_of(path->at + n, path->bytes - n);
	return is_good;
}

/* "ACCOUNT/BLOB/NAME". False: there can be no such thing. */
static bool read_path(struct jmap_session *s, struct buf *account)
{
	struct jmap_download *w = s->download;
	struct span path = http_path_rest(&s->http);
	struct buf blob = { 0 };
	bool is_good = take_name(&path, account) && take_name(&path, &blob) &&
		       jmap_blob_read_id(span_str(blob.at), &w->blob) &&
		       http_decode(path, &w->name);

	buf_printf(&w->etag, "\"%s\"", is_good ? blob.at : "");
	w->has_range = http_range_asked(http_head_of(&s->http), buf_span(&w->etag), &w->asked);
	buf_free(&blob);
	return is_good;
}

static void on_account(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *account)
{
	struct jmap_download *w = s->download;

	s->shared = account;
	if (outcome == TM__OUTCOME__NO_MAILBOX)
		refuse_missing(s);
	else if (outcome != TM__OUTCOME__DONE)
		refuse_result(s, BLOB_UNAVAILABLE);
	else
		blob_locate(s, &w->blob, w->has_range, &w->extent, on_located);
	dialog_go_on(&s->http.dialog);
}

void jmap_download_get(struct http_session *hs)
{
	struct jmap_session *s = jmap_session_of(hs);
	struct jmap_download *w = s->download = mem_zalloc(1, sizeof(*w));
	struct buf account = { 0 };

	w->bytes = UINT64_MAX;
	if (!http_query(http_head_of(hs)->query, "type", &w->type))
		buf_reset(&w->type);
	if (!memory_admits(dialog_payer(&hs->dialog))) {
		jmap_download_drop(s);
		http_refuse_for_memory(hs);
	} else if (read_path(s, &account)) {
		dialog_wait(&hs->dialog);
		account_open(s, account.at, on_account);
	} else {
		refuse_missing(s);
	}
	buf_free(&account);
}
