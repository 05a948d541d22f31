/* body_access.h: what several readers do with a body that may be cold. Thread: the reader's. */
#ifndef STORAGE_READ_BODY_ACCESS_H
#define STORAGE_READ_BODY_ACCESS_H

#include "storage/mail/shape.h"
#include "storage/state/store_body.h"

struct stored_body {
	struct store *store;
	partition_id partition;
	guid guid;
	const _Atomic bool *stop; /* ends the work with ERR_CLOSED; may be NULL */
};

/* Appends the message's preview without a request to an object store. Errors: as store_body(). */
int body_put_preview(const struct stored_body *b, const struct shape *shape, struct buf *out);

/* Reads and verifies a range of a body that is cold or known to be damaged. A reader calls this
 * before it sends the first of several frames, because later it can report a failure only by
 * closing the connection. With an object store, b->store is a view. Errors: as store_body(). */
int body_verify(const struct stored_body *b, uint64_t offset, uint64_t bytes);

#endif
