#include "storage/state/receipt_rows.h"

#include "storage/base/err.h"
#include "storage/state/store_private.h"

struct span receipt_key(struct key *k, struct pgen p, account_id a, uint64_t key)
{
	return key_put(k, &(struct key_parts){
				  .p = p, .table = TABLE_RECEIPT, .account = a, .hash = key });
}

struct span receipt_row_put(uint8_t out[static RECEIPT_ROW_BYTES], struct receipt_row row)
{
	be64_put(out, row.value);
	be64_put(out + 8, (uint64_t)row.when);
	return span_of(out, RECEIPT_ROW_BYTES);
}

int receipt_row_get(struct span bytes, struct receipt_row *ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at;

	if (bytes.bytes != RECEIPT_ROW_BYTES)
		return ERR_CORRUPT;
	*ret = (struct receipt_row){ be64_get(at), (int64_t)be64_get(at + 8) };
	return OK;
}

static int check_of(const struct buf *value, uint64_t *check)
{
	struct receipt_row row;
	int rc = receipt_row_get(buf_span(value), &row);

	if (rc == OK)
		*check = row.value;
	return rc;
}

int store_receipt(struct store_snapshot *s, partition_id p, account_id a, uint64_t key,
		  uint64_t *check)
{
	struct key k;
	int rc = store_lookup(s, TABLE_RECEIPT, receipt_key(&k, store_pgen(s->store, p), a, key));

	return rc < 0 ? rc : check_of(&s->value, check);
}

int store_receipt_in_memory(struct store *s, partition_id p, account_id a, uint64_t key,
			    uint64_t *check)
{
	struct buf value = { 0 };
	struct key k;
	int rc = kv_get_tier(s->state, KV_MEMORY, table_family(TABLE_RECEIPT),
			     receipt_key(&k, store_pgen(s, p), a, key), &value);

	if (rc == OK)
		rc = check_of(&value, check);
	buf_free(&value);
	return rc;
}
