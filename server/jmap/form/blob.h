/* blob.h: the ids of what can be downloaded (RFC 8620 6): "B" and the guid of a mail; or "U", the
 * secret of an upload, "_" and its size. With "-2-1" behind it: its part 2.1 as IMAP counts them,
 * decoded. Or "S" and the hash of a Sieve script.
 *
 * The guid of an upload is a hash of its secret. So only who has uploaded a file can name it, and
 * nobody makes an upload's id of a mail's. Pure. */
#ifndef SERVER_JMAP_FORM_BLOB_H
#define SERVER_JMAP_FORM_BLOB_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct jmap_blob {
	guid mail; /* or the secret, or the hash */
	bool is_upload, is_script;
	uint64_t size;     /* of an upload */
	size_t part_count; /* 0: the mail itself */
	uint32_t parts[MIME_NESTING_MAX_LEVELS];
};

/* Of its bytes, as the leader knows them. */
guid jmap_blob_guid(const struct jmap_blob *b);
void jmap_blob_put_id(const struct jmap_blob *b, struct buf *out);
/* False: it is no such id. */
bool jmap_blob_read_id(struct span id, struct jmap_blob *ret);

#endif
