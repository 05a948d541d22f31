/* cut_receipts.c: writes the rows that receipt_rows.h describes, and deletes the old ones. */
#include "storage/base/err.h"
#include "storage/base/time_units.h"
#include "storage/state/cut_private.h"
#include "storage/state/receipt_rows.h"

struct dated_key {
	int64_t when;
	uint64_t key;
};

static int take_dated_key(void *data, struct span key, struct span value)
{
	struct key_parts parts;
	struct receipt_row row;

	if (!key_get(key, &parts) || receipt_row_get(value, &row) < 0)
		return ERR_CORRUPT;
	if (parts.hash != 0)
		g_array_append_vals(data, &(struct dated_key){ row.when, parts.hash }, 1);
	return OK;
}

static gint compare_ages(gconstpointer a, gconstpointer b)
{
	const struct dated_key *x = a, *y = b;

	if (x->when != y->when)
		return x->when < y->when ? -1 : 1;
	return (x->key > y->key) - (x->key < y->key);
}

static void put_receipt_row(struct cut *c, account_id a, uint64_t key, struct receipt_row row)
{
	uint8_t bytes[RECEIPT_ROW_BYTES];

	overlay_put(c->rows, TABLE_RECEIPT, receipt_key(&c->key, c->p, a, key),
		    receipt_row_put(bytes, row));
}

static int64_t oldest_retained(int64_t now)
{
	return now - (int64_t)RECEIPT_DAYS * DAY_SECONDS;
}

/* Deletes the expired receipts, and the oldest ones beyond `keep`. */
static int trim_receipts(struct cut *c, account_id a, guint keep, int64_t now)
{
	const struct key_parts account = { .p = c->p, .table = TABLE_RECEIPT, .account = a };
	GArray *found = g_array_new(FALSE, FALSE, sizeof(struct dated_key));
	int rc = overlay_iterate(c->rows, TABLE_RECEIPT, cut_range(c, &account, 1), take_dated_key,
				 found);

	g_array_sort(found, compare_ages);
	if (found->len > 0)
		overlay_delete(c->rows, TABLE_RECEIPT, receipt_key(&c->key, c->p, a, 0));
	for (guint i = 0; rc == OK && i < found->len; i++) {
		const struct dated_key *one = &g_array_index(found, struct dated_key, i);

		if (found->len - i <= keep && one->when >= oldest_retained(now)) {
			put_receipt_row(c, a, 0, (struct receipt_row){ found->len - i, one->when });
			break;
		}
		overlay_delete(c->rows, TABLE_RECEIPT, receipt_key(&c->key, c->p, a, one->key));
	}
	g_array_unref(found);
	return rc;
}

static int read_summary(struct cut *c, account_id a, struct receipt_row *ret)
{
	struct span value;
	int rc = overlay_get(c->rows, TABLE_RECEIPT, receipt_key(&c->key, c->p, a, 0), &value);

	return rc < 0 ? rc : receipt_row_get(value, ret);
}

/* Counts a receipt of the sample. */
static int count_receipt(struct cut *c, account_id a, int64_t now)
{
	struct receipt_row summary;
	int rc = read_summary(c, a, &summary);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? trim_receipts(c, a, RECEIPTS_MAX, now) : rc;
	summary.value += RECEIPT_SAMPLING;
	if (summary.value > RECEIPTS_MAX)
		return trim_receipts(c, a, RECEIPTS_MAX / 2, now);
	put_receipt_row(c, a, 0, summary);
	return OK;
}

int cut_receipt_noted(struct cut *c, const Tm__ReceiptNoted *r)
{
	const account_id a = { r->account };
	int64_t now = r->expiry_time != 0 ? r->expiry_time : c->when;

	if (r->receipt == NULL || r->receipt->key == 0)
		return ERR_CORRUPT;
	put_receipt_row(c, a, r->receipt->key, (struct receipt_row){ r->receipt->check, c->when });
	return r->receipt->check % RECEIPT_SAMPLING == 0 ? count_receipt(c, a, now) : OK;
}

int cut_receipts_forgotten(struct cut *c, account_id a, int64_t now)
{
	struct receipt_row summary;
	int rc = read_summary(c, a, &summary);

	if (rc == ERR_NOT_FOUND || (rc == OK && summary.when < oldest_retained(now)))
		return trim_receipts(c, a, RECEIPTS_MAX, now);
	return rc;
}
