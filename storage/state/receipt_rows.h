/* receipt_rows.h: the rows of table receipt (storage/change/evaluate_receipt.h).
 *
 * A row's key has Receipt.key, and its value has Receipt.check and the time of the log entry.
 * The row with the key 0 is the account's summary: the number of the others, and the time of the
 * oldest. Updating it would double the cost of a receipt, so only a random sample does that. The
 * number is thus an estimate, and an account with a few receipts may have no summary yet.
 *
 * The flusher enforces both limits below from these rows and the log alone, so all replicas have
 * the same rows. Any thread. */
#ifndef STORAGE_STATE_RECEIPT_ROWS_H
#define STORAGE_STATE_RECEIPT_ROWS_H

#include "storage/kv/keys.h"
#include "storage/state/store.h"

enum {
	RECEIPT_DAYS = 5,          /* Postfix's default maximal_queue_lifetime */
	RECEIPTS_MAX = 100 * 1000, /* of an account; beyond it, the older half is deleted */
	RECEIPT_SAMPLING = 32,     /* one in so many updates the summary */
	RECEIPT_ROW_BYTES = 16,
};

struct receipt_row {
	uint64_t value; /* Receipt.check, or the summary's number */
	int64_t when;   /* unix seconds */
};

struct span receipt_key(struct key *k, struct pgen p, account_id a, uint64_t key);
/* The result points into `out`. */
struct span receipt_row_put(uint8_t out[static RECEIPT_ROW_BYTES], struct receipt_row row);
/* Returns OK or ERR_CORRUPT. */
int receipt_row_get(struct span bytes, struct receipt_row *ret);

/* Reads the `check` of a receipt. Returns ERR_NOT_FOUND if the account has none with this key. */
int store_receipt(struct store_snapshot *s, partition_id p, account_id a, uint64_t key,
		  uint64_t *check);
/* Works like store_receipt(), but fails instead of reading the disk. */
int store_receipt_in_memory(struct store *s, partition_id p, account_id a, uint64_t key,
			    uint64_t *check);
/* Calls `fn` for each account with receipts, until it returns something other than OK. */
int store_receipts(struct store_snapshot *s, partition_id p,
		   int (*fn)(void *data, account_id a, int64_t oldest), void *data);

#endif
