/* http_parse.h: requests of HTTP/1.1 (RFC 9110, 9112): the head, and bodies by length or in chunks.
 *
 * A server in front of this one must never see another end of a request than we do: so what could
 * be read in two ways is refused, though RFC 9112 would allow to mend some of it. Pure; fuzzed. */
#ifndef SERVER_HTTP_HTTP_PARSE_H
#define SERVER_HTTP_HTTP_PARSE_H

#include "server/http/http_limits.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum http_method {
	HTTP_GET = 1,
	HTTP_HEAD = 2,
	HTTP_POST = 4,
	HTTP_OPTIONS = 8,
	HTTP_OTHER = 16,
};

struct http_field {
	struct span name, value;
};

/* Spans point into what was parsed. */
struct http_head {
	enum http_method method;
	struct span method_name;
	struct span path;    /* as it was sent, from its "/"; of "OPTIONS *" it is "*" */
	struct span query;   /* behind the "?" */
	struct span host;    /* with its port; empty: none was named, which only HTTP/1.0 may do */
	bool is_old;         /* HTTP/1.0 */
	bool stays;          /* the client wants to send another request */
	bool is_chunked;     /* the body */
	uint64_t body_bytes; /* if it is not */
	bool expects;        /* the client waits for "100 Continue" */
	size_t field_count;
	struct http_field fields[HTTP_FIELDS_MAX];
};

/* How much of `in` is the head of a request; 0: there is more to come. Else it is refused: see
 * http_parse_head(). */
int http_head_end(struct span in);
/* Understand what http_head_end() has found. 0; else the status with which the request is refused,
 * negative, and the connection has to end: nothing behind it can be trusted. */
int http_parse_head(struct span text, struct http_head *ret);

/* The same two steps for health checks and scripts, which often write requests by hand. A request
 * may lack Host or have any text in it, may have UTF-8 in its target, and may ask for keep-alive in
 * HTTP/1.0. A bare LF may end the head; it may end a field only if it ends the request line, which
 * no proxy forwards. The rules for the length of a body are as strict as above.
 *
 * The first step returns what http_head_end() would. If that is positive, the empty buffer *ret
 * gets the head with CRLF line ends. */
int http_copy_lenient_head(struct span in, struct buf *ret);
int http_parse_lenient_head(struct span text, struct http_head *ret);

/* The first field of this name; .at NULL: there is none. */
struct span http_field(const struct http_head *h, const char *name);

/* ---- bodies ---- */

struct http_body {
	bool is_chunked;
	bool is_complete;
	uint64_t left; /* bytes of the body, or of its chunk */
	enum { HTTP_CHUNK_SIZE, HTTP_CHUNK_DATA, HTTP_CHUNK_END, HTTP_TRAILER } next;
	size_t trailer_bytes;
};

void http_body_begin(struct http_body *b, const struct http_head *h);
/* Take what `in` begins with: *ret is a part of the body, which may be empty. Returns how much of
 * `in` was used; 0: there is more to come, or the body is complete. -1: that is no body. */
ssize_t http_body_take(struct http_body *b, struct span in, struct span *ret);

/* ---- URLs ---- */

/* Append it with "%41" decoded. False: it is not encoded well, or has a NUL. */
bool http_decode(struct span text, struct buf *out);
/* Append the decoded value of "name=value" in a query. False: it is not there, or not well. */
bool http_query(struct span query, const char *name, struct buf *out);

#endif
