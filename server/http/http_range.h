/* http_range.h: the part of a file that a request asks for (RFC 9110 14). One range of bytes is
 * served; for several, and for what is no range, the answer is the whole file. Pure. */
#ifndef SERVER_HTTP_HTTP_RANGE_H
#define SERVER_HTTP_HTTP_RANGE_H

#include "server/http/http_parse.h"

struct http_range {
	bool is_suffix;       /* the last `last` bytes */
	uint64_t first, last; /* both belong to it */
};

/* False: the whole file is to be sent. `etag`: of the file, with its quotes. */
bool http_range_asked(const struct http_head *h, struct span etag, struct http_range *ret);
/* Where it stands in a file of this size. False: outside of it (416). */
bool http_range_within(const struct http_range *r, uint64_t size, uint64_t *ret_at,
		       uint64_t *ret_bytes);

#endif
