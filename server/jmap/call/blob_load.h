/* blob_load.h: a blob as a whole, in memory: to be taken apart, or put into a new mail.
 *
 * In the flow: id -> [blob_load] -> blob_read.h -> then().
 *
 * Mails are those of the account at hand; uploads are in the client's own, whichever they are for.
 * What it takes counts for the account as requests do. If the blob fits only without the blobs of
 * the account's other requests, the load waits for them. One at a time in a session.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_BLOB_LOAD_H
#define SERVER_JMAP_CALL_BLOB_LOAD_H

#include "server/jmap/call/service.h"
#include "server/jmap/form/blob.h"

/* `bytes` is the callee's to read, until the call returns. NULL: there is no such blob, or it can't
 * be read now. May load the next one. Not called when the client has gone. */
typedef void blob_then(struct jmap_session *s, const struct buf *bytes);
void blob_load(struct jmap_session *s, const struct jmap_blob *b, blob_then *then);
/* Likewise, for a call that already keeps `kept_bytes` of other blobs. */
void blob_load_another(struct jmap_session *s, const struct jmap_blob *b, size_t kept_bytes,
		       blob_then *then);
void blob_load_drop(struct jmap_session *s);

/* From within a then() without bytes: a leader or the account's memory was missing, not the
 * blob. */
bool blob_load_may_work_later(const struct jmap_session *s);

/* Bytes that count for the memory of an account until they are freed; they may outlive the session.
 */
struct kept_blob {
	struct buf bytes;
	struct memory_charge charge;
};

/* From within a then() with bytes: take them over. */
struct kept_blob *blob_load_keep(struct jmap_session *s);
/* Accepts NULL, leaves NULL. */
void kept_blob_free(struct kept_blob **b);

#endif
