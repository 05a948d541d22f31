/* pack_source.c: reads the bodies that must move. Bodies that are neighbours in a pack share one
 * GET. The cache and the threads that serve clients are not involved. */
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/packer/pack_private.h"
#include "storage/state/store_body.h"

#include <assert.h>
#include <stdlib.h>

enum { GAP_MAX_BYTES = 256 * 1024 }; /* that one GET reads between two bodies */

int pack_get(struct pack_job *j, const Tm__PackName *pack, uint64_t offset, size_t bytes,
	     struct buf *out)
{
	struct object_store *store = object_stores_find(j->o.objects, pack->store);
	struct object_call call = { .cancel = j->o.host.cancel };
	char name[PACK_OBJECT_NAME_BYTES];

	if (store == NULL)
		return pack_fail(j, ERR_IO, "store %s is not configured", pack->store);
	pack_object_name(name, j->o.cluster, j->o.partition, pack_id_of(pack));
	buf_reset(out);
	buf_reserve(out, bytes);
	int rc = object_get(store, name, offset, bytes, out->at, &call);

	if (rc < 0)
		return pack_fail(j, rc, "cannot read %s from store %s: %s", name, pack->store,
				 call.why);
	out->bytes = bytes;
	return OK;
}

struct pack_body pack_body_of(guid body, const Tm__ColdRow *location)
{
	struct pack_body b = { .guid = body, .size = location->size };

	assert(location->key.len == sizeof(b.key));
	memcpy(b.key, location->key.data, sizeof(b.key));
	return b;
}

int pack_read_chunk(struct pack_job *j, struct pack_sample chunk, const Tm__ColdRow *location,
		    struct buf *out)
{
	struct pack_body body = pack_body_of(chunk.body, location);
	struct buf stored = { 0 };
	uint64_t offset = location->offset;

	assert(chunk.chunk < location->n_chunk_bytes);
	for (uint32_t n = 0; n < chunk.chunk; n++)
		offset += location->chunk_bytes[n];
	int rc = pack_get(j, location->pack, offset, location->chunk_bytes[chunk.chunk], &stored);

	if (rc == OK)
		rc = pack_open_chunk(&body, chunk.chunk, buf_span(&stored), out);
	buf_free(&stored);
	return rc;
}

/* Decrypts a body whose chunks begin at `stored`, and appends it to `out`. On ERR_CORRUPT,
 * *ret_chunk is the damaged chunk. */
static int open_body(guid body, const Tm__ColdRow *location, const char *stored, struct buf *out,
		     uint32_t *ret_chunk)
{
	struct pack_body b = pack_body_of(body, location);
	int rc = OK;

	buf_reserve(out, location->size + 1);
	for (uint32_t n = 0; rc == OK && n < location->n_chunk_bytes; n++) {
		rc = pack_open_chunk(&b, n, span_of(stored, location->chunk_bytes[n]), out);
		if (rc < 0)
			*ret_chunk = n;
		stored += location->chunk_bytes[n];
	}
	return rc;
}

static uint64_t end_of(const struct pack_item *item)
{
	return item->location->offset + cold_row_packed_bytes(item->location);
}

static int by_location(const void *left, const void *right)
{
	const Tm__ColdRow *a = (*(struct pack_item *const *)left)->location;
	const Tm__ColdRow *b = (*(struct pack_item *const *)right)->location;
	int order = memcmp(a->pack->id.data, b->pack->id.data, PACK_ID_BYTES);

	return order != 0 ? order : (a->offset > b->offset) - (a->offset < b->offset);
}

/* Returns how many of the sorted items one GET reads. */
static size_t count_neighbours(struct pack_item *const *items, size_t count)
{
	const Tm__ColdRow *first = items[0]->location;
	size_t n = 1;

	while (n < count && pack_name_eq(items[n]->location->pack, first->pack) &&
	       items[n]->location->offset <= end_of(items[n - 1]) + GAP_MAX_BYTES &&
	       end_of(items[n]) - first->offset <= PACK_READ_MAX_BYTES)
		n++;
	return n;
}

static void open_item(struct pack_job *j, struct pack_item *item, const char *stored)
{
	struct pack_sample where = { .body = item->message.guid };
	const Tm__PackName *pack = item->location->pack;

	item->is_loaded =
		open_body(where.body, item->location, stored, &item->bytes, &where.chunk) == OK;
	if (item->is_loaded)
		return;
	pack_report(j, pack, ERR_CORRUPT, &where);
	pack_job_suspect(j, where);
	(void)pack_fail(j, ERR_CORRUPT, "a pack in store %s is damaged", pack->store);
}

/* Loads neighbours in one pack. Returns the error of the GET, or of the throttle. */
static int load_range(struct pack_job *j, struct pack_item *const *items, size_t count,
		      struct buf *range)
{
	const Tm__ColdRow *first = items[0]->location;
	size_t bytes = end_of(items[count - 1]) - first->offset;
	int rc = j->o.host.throttle(j->o.host.data, bytes);

	if (rc == OK)
		rc = pack_get(j, first->pack, first->offset, bytes, range);
	for (size_t i = 0; rc == OK && i < count; i++)
		open_item(j, items[i], range->at + (items[i]->location->offset - first->offset));
	return rc;
}

static int load_neighbours(struct pack_job *j, struct pack_item *const *items, size_t count,
			   struct buf *range)
{
	const Tm__PackName *pack = items[0]->location->pack;
	struct object_store *store = object_stores_find(j->o.objects, pack->store);

	if (g_ptr_array_find(j->scan.failed_stores, store, NULL))
		return OK;
	int rc = load_range(j, items, count, range);

	/* A truncated pack still has its first bodies. */
	for (size_t i = 0; rc == ERR_CORRUPT && i + 1 < count; i++)
		if (load_range(j, items + i, 1, range) < 0)
			break;
	if (rc == ERR_NOT_LEADER || pack_is_cancelled(j))
		return ERR_NOT_LEADER;
	if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) {
		const struct pack_item *last = items[count - 1];

		pack_report(j, pack, rc, NULL);
		pack_job_suspect(
			j, (struct pack_sample){ last->message.guid,
						 (uint32_t)last->location->n_chunk_bytes - 1 });
	} else if (rc == ERR_UNSUPPORTED) { /* only this pack is archived */
		j->scan.must_repeat = true;
	} else if (rc < 0) {
		g_ptr_array_add(j->scan.failed_stores, store);
		j->scan.must_repeat = true;
	}
	return OK;
}

static void load_local(struct pack_job *j, struct pack_item *item)
{
	const struct message_info *m = &item->message;
	int rc = store_body_local(j->o.store, j->o.partition, m->guid, 0, m->size, &item->bytes);
	char id[2 * sizeof(m->guid.b) + 1];

	item->is_loaded = rc == OK;
	if (rc == OK)
		return;
	buf_reset(&item->bytes);
	if (item->location != NULL)
		return;
	hex_write(id, m->guid.b, sizeof(m->guid.b));
	(void)pack_fail(j, rc, "cannot read the local body %s (%s)", id, err_name(rc));
}

/* Removes the lost bodies that have no local copy, so that they neither pause nor count. */
static int pass_over_lost(struct pack_job *j, struct pack_batch *b)
{
	size_t kept = 0;
	int rc = OK;

	for (size_t i = 0; i < b->count; i++) {
		struct pack_item *item = &b->items[i];

		if (rc == OK && !item->is_loaded && item->loss == BODY_SALVAGEABLE)
			rc = pack_salvage(j, item);
		if (rc == OK && !item->is_loaded && item->loss != BODY_NOT_LOST)
			buf_free(&item->bytes);
		else
			b->items[kept++] = *item;
	}
	b->count = kept;
	return rc;
}

int pack_load(struct pack_job *j, struct pack_batch *b)
{
	struct pack_item *packed[PACK_BATCH_MAX_BODIES];
	struct buf range = { 0 };
	size_t count = 0;

	for (size_t i = 0; i < b->count; i++) {
		if (pack_is_cancelled(j))
			return ERR_NOT_LEADER;
		load_local(j, &b->items[i]);
	}
	int rc = pass_over_lost(j, b);

	for (size_t i = 0; i < b->count; i++)
		if (!b->items[i].is_loaded && b->items[i].location != NULL)
			packed[count++] = &b->items[i];
	qsort(packed, count, sizeof(struct pack_item *), by_location);
	for (size_t i = 0, n; rc == OK && i < count; i += n) {
		n = count_neighbours(packed + i, count - i);
		rc = load_neighbours(j, packed + i, n, &range);
	}
	buf_free(&range);
	return rc;
}
