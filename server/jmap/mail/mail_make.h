/* mail_make.h: the mail that an Email object describes (RFC 8621 4.6). Pure, but for the Message-ID
 * and the date that it gets if it has none. */
#ifndef SERVER_JMAP_MAIL_MAIL_MAKE_H
#define SERVER_JMAP_MAIL_MAIL_MAKE_H

#include "storage/base/buf.h"

#include <jansson.h>

struct mail_writer;

/* The blobs that its parts name, each once: an array of strings. */
json_t *mail_blob_ids(const json_t *email);

struct mail_blobs {
	struct span (*get)(void *data, const char *id); /* .at NULL: there is none */
	void *data;
	uint64_t max_bytes; /* of all parts together */
};

struct mail_options {
	const char *host;     /* of its Message-ID */
	bool has_workarounds; /* jmap.client-workarounds */
};

/* Appends the first header fields to `out`, and returns a writer for the rest, which refers to
 * `email` and to the blobs. Adds invalid properties to the set `wrong`. Returns NULL if that set is
 * not empty, or if the parts are too large or too many. */
struct mail_writer *mail_make(const json_t *email, const struct mail_options *o,
			      const struct mail_blobs *blobs, json_t *wrong, struct buf *out);

#endif
