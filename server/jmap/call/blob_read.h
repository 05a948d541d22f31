/* blob_read.h: reads a blob in pieces, without its transfer encoding. The next piece is read only
 * while the connection's output has room.
 *
 * Messages are those of the account at hand. Uploads are in the client's own account. A session
 * runs one of these functions at a time, and no callback is called after the client has gone.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_BLOB_READ_H
#define SERVER_JMAP_CALL_BLOB_READ_H

#include "server/jmap/call/service.h"
#include "server/jmap/form/blob.h"
#include "storage/mail/transfer.h"

/* Where a blob is stored within its message, upload or script. */
struct blob_extent {
	struct section_range range;
	enum transfer_kind kind; /* never TRANSFER_UNKNOWN */
	bool has_size;           /* range.bytes is the size of the blob */
};

enum blob_result {
	BLOB_DONE,
	BLOB_MISSING,
	BLOB_UNAVAILABLE, /* a leader or memory was missing; a retry may succeed */
};
/* May be called before the function that started the work returns, and may start the next one. */
typedef void blob_read_then(struct jmap_session *s, enum blob_result result);
/* Returns false to end the read with BLOB_UNAVAILABLE. */
typedef bool blob_piece_then(struct jmap_session *s, struct span piece);

/* Fills *ret, which must stay valid until `then`. The size of a whole message takes an extra read,
 * which happens only if `needs_size` is set. */
void blob_locate(struct jmap_session *s, const struct jmap_blob *b, bool needs_size,
		 struct blob_extent *ret, blob_read_then *then);
/* Reads the extent that blob_locate() has found, or a part of it if it has a size. */
void blob_read(struct jmap_session *s, const struct jmap_blob *b, const struct blob_extent *extent,
	       blob_piece_then *on_piece, blob_read_then *then);
/* Frees what the session holds for these functions, when the session ends. */
void blob_read_drop(struct jmap_session *s);

#endif
