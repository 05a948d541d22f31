#include "storage/scrub/rebuild_salvage.h"

#include "storage/base/err.h"
#include "storage/bodies/kv_bulk.h"

/* A place stays even if it is unreadable, because the scrubber repairs it separately. */
static int salvage_locally(const struct chunk_salvage *s, struct span key, struct buf *value)
{
	struct kv *old = s->o->db->state_kv;
	struct bulk_place place;
	int rc = kv_get(old, s->local, KV_BODY, key, value);

	if (rc == OK)
		(void)s->put_row(s->data, key, buf_span(value));
	if (rc != ERR_CORRUPT && rc != ERR_IO)
		return rc;
	if (kv_bulk_place(old, s->local, key, &place) == OK) {
		(void)s->put_place(s->data, key, &place);
		return OK;
	}
	int found = s->o->blobs == NULL ? ERR_NOT_FOUND : blob_salvage_get(s->o->blobs, key, value);

	if (found == OK)
		(void)s->put_row(s->data, key, buf_span(value));
	return found == ERR_NOT_FOUND ? rc : found;
}

static int salvage_key(const struct chunk_salvage *s, struct span key, struct buf *value)
{
	const struct repair_standby *standby = s->o->standby;
	bool has_asked_all = false;
	int rc = salvage_locally(s, key, value);

	if (rc == OK || (rc == ERR_NOT_FOUND && s->local_is_base))
		return SALVAGE_DONE;
	if (rc == ERR_NO_MEMORY || rc == ERR_CLOSED)
		return rc;
	if (repair_search_chunk(s->o->peers, key, value, &has_asked_all) == OK ||
	    (standby != NULL && standby->fetch(standby->data, key, value) == OK)) {
		(void)s->put_row(s->data, key, buf_span(value));
		++*s->o->fetched_rows;
		return SALVAGE_DONE;
	}
	/* A chunk that no message needs may still exist on the other replicas, which count it. */
	if (body_inventory_needs(&s->rebuilt, key) == 0) {
		(void)s->put_place(s->data, key, &BULK_PLACE_LOST);
		return SALVAGE_DONE;
	}
	return has_asked_all ? SALVAGE_NO_COPY : SALVAGE_UNCERTAIN;
}

int rebuild_salvage_chunk(const struct chunk_salvage *s, struct buf *next)
{
	struct buf value = { 0 };
	struct key k;
	int rc = body_inventory_next_key(&s->rebuilt, buf_span(next), &k);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? SALVAGE_END : rc;
	rc = salvage_key(s, span_of(k.at, k.bytes), &value);
	buf_reset(next);
	buf_put(next, k.at, k.bytes);
	buf_free(&value);
	return rc;
}
