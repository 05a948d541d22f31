#include "storage/bodies/bulk_adopt.h"

#include "storage/base/err.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/chunk_record.h"
#include "storage/bodies/kv_bulk_private.h"

#include <assert.h>

/* Returns 1 if the chunk has got the place `found`. */
static int adopt_chunk(struct kv *kv, struct span key, const struct bulk_place *found)
{
	struct bulk *b = bulk_of(kv)->bulk;
	struct bulk_place known;
	int rc = kv_bulk_place(kv, NULL, key, &known);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (bulk_holds(b, &known) || (!bulk_place_is_lost(&known) && known.sum != found->sum))
		return 0;
	rc = bulk_verify(b, found);
	if (rc < 0)
		return rc == ERR_CORRUPT ? 0 : rc;
	rc = bulk_move_to_place(kv, key, &known, found);
	return rc < 0 ? rc : 1;
}

/* A damaged header hides where the next record begins, so the search ends there. */
int bulk_adopt(struct kv *kv, const struct bulk_file *file)
{
	char start[CHUNK_RECORD_FIXED_BYTES + CHUNK_RECORD_KEY_MAX_BYTES];
	struct chunk_header header;
	int count = 0;

	assert(bulk_is_compressed(file->number));
	for (uint64_t at = 0; at < file->bytes; at += header.record_bytes) {
		int rc = bulk_read_bytes(bulk_of(kv)->bulk, file->number, at, start, sizeof(start));

		if (rc < 0 && rc != ERR_CORRUPT)
			return rc;
		if (rc < 0 || !chunk_record_header(span_of(start, sizeof(start)), &header) ||
		    at + header.record_bytes > file->bytes)
			break;
		rc = adopt_chunk(kv, header.key,
				 &(struct bulk_place){ .file = file->number,
						       .bytes = header.chunk_bytes,
						       .at = at,
						       .sum = header.chunk_sum,
						       .record_bytes = header.record_bytes });
		if (rc < 0)
			return rc;
		count += rc;
	}
	int rc = count > 0 ? kv_flush(kv) : OK;

	return rc < 0 ? rc : count;
}
