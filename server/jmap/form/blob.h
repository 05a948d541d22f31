/* blob.h: the ids of what can be downloaded (RFC 8620 6): "B" and the guid of a mail; or "U", the
 * secret of an upload, "_" and its size. With "-2-1" behind it: its part 2.1 as IMAP counts them,
 * decoded. Or "S" and the hash of a Sieve script.
 *
 * The guid of an upload is a hash of its secret. So only who has uploaded a file can name it, and
 * nobody makes an upload's id of a mail's.
 *
 * The secret consists of random bytes, a marker and the id of the account that uploaded the file.
 * The hash is computed with the id of the requesting account in that position, so the same blob id
 * names no stored data for any other account of the partition (RFC 8620 6.1).
 *
 * Release 0.9.1 generates secrets that are entirely random, and hashes every secret unchanged. The
 * marker tells the two kinds apart, so each release finds the uploads of the other during an
 * upgrade. */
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

/* Returns a blob with a new secret, for an upload of `size` bytes by the account `uploader`. */
struct jmap_blob jmap_blob_new_upload(account_id uploader, uint64_t size);
/* Returns the guid under which the leader stores the blob's bytes. `user` is the account that is
 * logged in, also if the request is for a shared account. */
guid jmap_blob_guid(const struct jmap_blob *b, account_id user);
void jmap_blob_put_id(const struct jmap_blob *b, struct buf *out);
/* False: it is no such id. */
bool jmap_blob_read_id(struct span id, struct jmap_blob *ret);

#endif
