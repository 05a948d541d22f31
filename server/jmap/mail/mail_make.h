/* mail_make.h: the mail that an Email object describes (RFC 8621 4.6). Pure, but for the Message-ID
 * and the date that it gets if it has none. */
#ifndef SERVER_JMAP_MAIL_MAIL_MAKE_H
#define SERVER_JMAP_MAIL_MAIL_MAKE_H

#include "storage/base/buf.h"

#include <jansson.h>

/* The blobs that its parts name, each once: an array of strings. */
json_t *mail_blob_ids(const json_t *email);

struct mail_blobs {
	struct span (*get)(void *data, const char *id); /* .at NULL: there is none */
	void *data;
	uint64_t max_bytes; /* of all parts together */
};
/* Append it. NULL, or the property that is wrong. `host`: of its Message-ID. */
const char *mail_make(const json_t *email, const char *host, const struct mail_blobs *blobs,
		      struct buf *out);
/* Instead of a property: its parts are too large, or too many. */
extern const char mail_too_large[];

#endif
