/* pack_salvage.c: copies the intact chunks of a lost body out of a store that drains (CP12). The
 * body keeps its location, so the rest is read again if a good copy of the pack appears. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/packer/pack_private.h"

#include <assert.h>

/* Returns 1 if a message refers to the body, and the chunk is not local. */
static int is_needed(const struct pack_job *j, struct pack_sample chunk)
{
	struct store_snapshot *s = NULL;
	int rc = store_snapshot_open(j->o.store, &s);

	if (rc == OK)
		rc = store_has_mail(s, j->o.partition, chunk.body);
	if (rc == 1) {
		rc = store_is_chunk_local(s, j->o.partition, chunk.body, chunk.chunk);
		rc = rc < 0 ? rc : !rc;
	}
	store_snapshot_close(&s);
	return rc;
}

static int salvage_chunk(struct pack_job *j, struct pack_sample chunk, const Tm__ColdRow *location)
{
	Tm__ChunkStored record = TM__CHUNK_STORED__INIT;
	struct buf plain = { 0 };
	int rc = is_needed(j, chunk);

	if (rc <= 0)
		return rc < 0 ? pack_fail(j, rc, "cannot read a message (%s)", err_name(rc)) : OK;
	rc = j->o.host.throttle(j->o.host.data, location->chunk_bytes[chunk.chunk]);
	if (rc == OK)
		rc = pack_read_chunk(j, chunk, location, &plain);
	if (rc == OK) {
		record.guid = (ProtobufCBinaryData){ sizeof(chunk.body.b), chunk.body.b };
		record.n = chunk.chunk;
		record.bytes = (ProtobufCBinaryData){ plain.bytes, (uint8_t *)plain.at };
		record.when = clock_real_seconds();
		record.recalled = true;
		rc = pack_commit(j, TM__RECORD__WHAT_CHUNK_STORED, &record);
	} else if (rc == ERR_CORRUPT) {
		rc = OK;
	}
	buf_free(&plain);
	return rc;
}

int pack_salvage(struct pack_job *j, const struct pack_item *item)
{
	struct pack_sample chunk = { .body = item->message.guid };
	int rc = OK;

	assert(item->loss == BODY_SALVAGEABLE && item->location != NULL);
	for (; rc == OK && chunk.chunk < item->location->n_chunk_bytes; chunk.chunk++)
		rc = salvage_chunk(j, chunk, item->location);
	return rc;
}
