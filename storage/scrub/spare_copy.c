#include "storage/scrub/spare_copy.h"

#include "storage/base/err.h"
#include "storage/kv/kv_bulk.h"
#include "storage/scrub/scrub_private.h"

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
		     uint32_t leader)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;
	struct buf from = { 0 };
	int rc = OK;

	request.kind = TM__REPAIR_REQUEST__KIND__LACKING;
	request.partition = p.v;
	for (bool has_more = true; rc == OK && has_more;) {
		request.key = (ProtobufCBinaryData){ from.bytes, (uint8_t *)from.at };
		Tm__RepairResponse *r = repair_call(peers, leader, &request);

		if (r == NULL || r->failed || (!r->end && r->n_keys == 0))
			rc = ERR_TIMED_OUT;
		else if ((rc = look_for_chunks(db, p, r)) == OK && (has_more = !r->end))
			kv_key_above(&from, span_of(r->keys[r->n_keys - 1].data,
						    r->keys[r->n_keys - 1].len));
		repair_response_free(&r);
	}
	buf_free(&from);
	return rc;
}

/* ---- the leader ---- */

struct lack_scan {
	struct scrubber *scrubber;
	GArray *known; /* struct damage, in the scanned range */
	kv_row_fn fn;
	void *data;
};

static bool is_known(const struct lack_scan *scan, struct span key)
{
	for (guint i = 0; i < scan->known->len; i++) {
		const struct damage *d = &g_array_index(scan->known, struct damage, i);

		if (span_eq(span_of(d->key, d->key_bytes), key))
			return true;
	}
	return false;
}

static int list_if_lacking(void *data, struct span key, const struct bulk_place *place)
{
	const struct lack_scan *scan = data;

	if (!bulk_holds(scan->scrubber->o.db->bulk, place))
		(void)scrub_damage_add(scan->scrubber, scrub_chunk_damage(key, place));
	else if (!is_known(scan, key))
		return OK;
	return scan->fn(scan->data, key, span_of("", 0));
}

/* A chunk without any row gets BULK_PLACE_LOST from its first repair, so the places cover it. */
int spare_copy_list_lacking(struct scrubber *s, uint32_t holder, struct pgen p, struct span from,
			    kv_row_fn fn, void *data)
{
	struct kv *state = s->o.db->state_kv;
	struct key end;
	struct kv_range range = { from, key_after(&end, key_generation(&end, p)) };

	atomic_store(&s->spare_holders[p.partition.v], holder);
	if (kv_is_damaged(state) || scrub_damage_count(s, SCRUB_STATE) > 0)
		return ERR_CORRUPT;
	struct lack_scan scan = { s, scrub_damage_in(s, SCRUB_BULK), fn, data };

	for (guint i = scan.known->len; i > 0; i--) {
		const struct damage *d = &g_array_index(scan.known, struct damage, i - 1);
		struct span key = span_of(d->key, d->key_bytes);

		if (span_compare(key, range.lo) < 0 || span_compare(key, range.hi) >= 0)
			g_array_remove_index_fast(scan.known, i - 1);
	}
	int rc = kv_bulk_places(state, range, list_if_lacking, &scan);

	g_array_unref(scan.known);
	return rc;
}
