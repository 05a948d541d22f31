#include "storage/scrub/spare_copy.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/scrub_private.h"

/* The limits of one request, which has to be answered within seconds. */
enum { STEP_BYTES = 4 << 20, STEP_MILLISECONDS = 500 };

/* ---- the node with the unused copy ---- */

/* Returns ERR_BUSY if one of the listed chunks is readable here. */
static int look_for_chunks(const struct db *db, partition_id p, const Tm__RepairResponse *r)
{
	struct buf key = { 0 }, chunk = { 0 };
	struct key prefix;
	int rc = OK;

	for (size_t i = 0; rc == OK && i < r->n_keys; i++) {
		buf_reset(&key);
		buf_put_span(&key, key_generation(&prefix, store_pgen(db->store, p)));
		buf_put(&key, r->keys[i].data, r->keys[i].len);
		int read = kv_get(db->state_kv, NULL, KV_BODY, buf_span(&key), &chunk);

		if (read != ERR_NOT_FOUND && read != ERR_CORRUPT && read != ERR_IO)
			rc = ERR_BUSY;
	}
	buf_free(&key);
	buf_free(&chunk);
	return rc;
}

int spare_copy_check(const struct db *db, const struct repair_peers *peers, partition_id p,
		     uint32_t leader, struct buf *from)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;
	int rc = OK;

	request.kind = TM__REPAIR_REQUEST__KIND__LACKING;
	request.partition = p.v;
	for (bool has_more = true; rc == OK && has_more;) {
		request.key = (ProtobufCBinaryData){ from->bytes, (uint8_t *)from->at };
		Tm__RepairResponse *r = repair_call(peers, leader, &request);

		if (r == NULL || r->failed || (!r->end && r->value.len == 0)) {
			rc = ERR_TIMED_OUT;
		} else if ((rc = look_for_chunks(db, p, r)) == OK) {
			has_more = !r->end;
			buf_reset(from);
			buf_put(from, r->value.data, r->value.len);
		}
		repair_response_free(&r);
	}
	return rc;
}

/* ---- the leader ---- */

struct lack_scan {
	struct scrubber *scrubber;
	struct lacking_sink sink;
	size_t bytes;
	uint64_t end_ms;
	struct buf *next;
};

/* Returns 1 if the step ends with this chunk. */
static int count_chunk(struct lack_scan *scan, struct span key, size_t bytes, bool is_last)
{
	scan->bytes += key.bytes + bytes;
	if (!is_last && scan->bytes < STEP_BYTES && clock_boot_ms() < scan->end_ms)
		return OK;
	kv_key_above(scan->next, key);
	return 1;
}

/* RocksDB has verified the checksum. */
static int pass_stored_chunk(void *data, struct span key, struct span value)
{
	return count_chunk(data, key, value.bytes, false);
}

static int list_if_lacking(void *data, struct span key, const struct bulk_place *place)
{
	struct lack_scan *scan = data;
	int rc = bulk_verify(scan->scrubber->o.db->bulk, place);

	if (rc == ERR_NO_MEMORY)
		return rc;
	if (rc < 0) {
		(void)scrub_damage_add(scan->scrubber, scrub_chunk_damage(key, place));
		rc = scan->sink.fn(scan->sink.data, key, span_of("", 0));
	}
	return rc < 0 ? rc : count_chunk(scan, key, place->bytes, rc > 0);
}

/* A chunk without any row gets BULK_PLACE_LOST from its first repair, so the places cover it. */
int spare_copy_list_lacking(struct scrubber *s, uint32_t holder, struct pgen p, struct span from,
			    struct lacking_sink sink, struct buf *ret_next)
{
	struct kv *state = s->o.db->state_kv;
	struct lack_scan scan = { s, sink, 0, clock_boot_ms() + STEP_MILLISECONDS, ret_next };
	struct kv_snapshot *snapshot = NULL;
	struct key end;
	struct kv_range range = { from, key_after(&end, key_generation(&end, p)) };

	atomic_store(&s->spare_holders[p.partition.v], holder);
	if (kv_is_damaged(state) || scrub_damage_count(s, SCRUB_STATE) > 0)
		return ERR_CORRUPT;
	buf_reset(ret_next);
	int rc = kv_snapshot(state, &snapshot);

	if (rc == OK)
		rc = kv_bulk_stored(state, snapshot, range, pass_stored_chunk, list_if_lacking,
				    &scan);
	kv_release(state, &snapshot);
	return rc;
}
