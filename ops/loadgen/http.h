/* http.h: HTTP/1.1 on a connection of the load generator (wire.h), one request at a time.
 * Thread: that of the connection. */
#ifndef OPS_LOADGEN_HTTP_H
#define OPS_LOADGEN_HTTP_H

#include "ops/loadgen/wire.h"

struct http_response {
	unsigned status;
	char location[256]; /* of a redirection */
	char *body;         /* ends with NUL; valid until the next wire_receive() */
	size_t bytes;
};

/* The next whole response. False: it is not there yet. */
bool http_next(struct wire *w, struct http_response *ret);

/* The next line of a response without an end, the lines of its head and the sizes of its chunks
 * among them. NULL: none. */
char *http_next_line(struct wire *w, size_t *bytes);

#endif
