#include "storage/read/body_access.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/mail/preview.h"

#include <glib.h>

struct preview_source {
	const struct stored_body *body;
	bool may_be_cold;
};

static bool is_stopped(const struct stored_body *b)
{
	return b->stop != NULL && *b->stop;
}

static int read_for_preview(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	const struct preview_source *s = data;
	const struct stored_body *b = s->body;

	if (is_stopped(b))
		return ERR_CLOSED;
	return s->may_be_cold
		       ? store_body(b->store, b->partition, b->guid, offset, bytes, out)
		       : store_body_local(b->store, b->partition, b->guid, offset, bytes, out);
}

int body_put_preview(const struct stored_body *b, const struct shape *shape, struct buf *out)
{
	struct preview_source from = { b, false };
	const struct mail_source source = { shape, read_for_preview, &from };
	int rc = preview_put(&source, out);

	if (rc == ERR_NOT_FOUND)
		rc = store_preview(b->store, b->partition, b->guid, out);
	if (rc != ERR_NOT_FOUND)
		return rc;
	from.may_be_cold = true; /* it was collected, or drained between the two lookups */
	return preview_put(&source, out);
}

int body_verify(const struct stored_body *b, uint64_t offset, uint64_t bytes)
{
	struct buf last_byte = { 0 };
	uint64_t end = offset + bytes;
	int rc = store_body_is_suspect(b->store, b->guid);

	if (rc == 0)
		rc = store_body_is_cold(b->store, b->partition, b->guid);
	if (rc <= 0)
		return rc;
	for (rc = OK; rc == OK && offset < end;) {
		offset = MIN((offset / MESSAGE_CHUNK_BYTES + 1) * MESSAGE_CHUNK_BYTES, end);
		rc = is_stopped(b) ? ERR_CLOSED
				   : store_body(b->store, b->partition, b->guid, offset - 1, 1,
						&last_byte);
	}
	buf_free(&last_byte);
	return rc;
}
