#include "storage/bodies/bulk_ledger.h"

#include "storage/base/err.h"
#include "storage/bodies/bulk_index.h"

#include <glib.h>
#include <stdatomic.h>

/* If some places are unreadable, so many numbers are skipped. They stand for a terabyte. */
enum { UNKNOWN_FILES = 4096 };

/* Its value is the highest number (4), last_ambiguous (4), and a zero if the index is complete. */
static const char ledger_key[] = "\xff\xff\xff\xff\xff\xff\xff\xff\xfd";
enum { ROW_BYTES = 8, INDEXED_ROW_BYTES = 9 };
static const uint64_t indexed_bit = UINT64_C(1) << 63; /* in `saved`; no number is so high */

struct place_scan {
	struct bulk *bulk;
	uint32_t highest;
	bool lacks_chunks;
};

struct kv_range bulk_ledger_places(void)
{
	return (struct kv_range){ span_of("\0", 1), span_of("\xff\xff", 2) };
}

static int scan_place(void *data, struct span key, struct span value)
{
	struct place_scan *scan = data;
	struct bulk_place p;

	(void)key;
	if (!bulk_place_get(value, &p))
		return ERR_CORRUPT;
	if (!bulk_place_is_lost(&p))
		scan->highest = MAX(scan->highest, bulk_file_number(p.file));
	scan->lacks_chunks = scan->lacks_chunks || !bulk_holds(scan->bulk, &p);
	return OK;
}

static int scan_summaries(struct kv *state, struct place_scan *scan)
{
	g_autoptr(GArray) summaries = g_array_new(FALSE, FALSE, sizeof(struct file_summary));
	int rc = bulk_index_summaries(state, summaries);

	for (guint i = 0; i < summaries->len; i++) {
		uint32_t file = g_array_index(summaries, struct file_summary, i).file;

		if (file != BULK_PLACE_LOST.file)
			scan->highest = MAX(scan->highest, bulk_file_number(file));
	}
	scan->lacks_chunks = true; /* only the references can rule that out */
	return rc;
}

/* Returns the row in the form of `saved`. */
static uint64_t read_row(struct kv *state)
{
	struct buf row = { 0 };
	uint64_t saved = 0;

	if (state->ops->get(state, NULL, KV_PLACES, span_str(ledger_key), &row) == OK &&
	    (row.bytes == ROW_BYTES || row.bytes == INDEXED_ROW_BYTES))
		saved = be64_get((const uint8_t *)row.at) |
			(row.bytes == INDEXED_ROW_BYTES ? indexed_bit : 0);
	buf_free(&row);
	return saved;
}

bool bulk_ledger_has_index(struct kv *state)
{
	return (read_row(state) & indexed_bit) != 0;
}

void bulk_ledger_load(struct bulk_ledger *l, struct kv *state, struct bulk *b)
{
	struct place_scan scan = { .bulk = b };
	uint64_t saved = read_row(state);
	uint32_t saved_highest = (uint32_t)((saved & ~indexed_bit) >> 32);
	bool is_indexed = (saved & indexed_bit) != 0;
	int rc = is_indexed ? scan_summaries(state, &scan)
			    : state->ops->iterate(state, NULL, KV_PLACES, bulk_ledger_places(),
						  scan_place, &scan);

	bulk_reserve(b, MAX(scan.highest, saved_highest));
	if (rc < 0)
		bulk_reserve(b, bulk_highest(b) + UNKNOWN_FILES);
	/* The row is written before any place, so a higher place is from an older release. */
	l->last_ambiguous =
		saved != 0 && scan.highest <= saved_highest ? (uint32_t)saved : bulk_highest(b);
	l->is_indexed = is_indexed;
	l->saved = saved;
	l->may_lack_chunks = scan.lacks_chunks;
}

void bulk_ledger_save(struct bulk_ledger *l, struct kv *state, struct bulk *b)
{
	uint64_t numbers = (uint64_t)bulk_highest(b) << 32 | atomic_load(&l->last_ambiguous);
	bool is_indexed = atomic_load(&l->is_indexed);
	uint64_t value = numbers | (is_indexed ? indexed_bit : 0);
	uint8_t row[INDEXED_ROW_BYTES] = { 0 };

	if (value == atomic_load(&l->saved))
		return;
	struct kv_batch *batch = state->ops->batch_new(state);

	be64_put(row, numbers);
	state->ops->batch_put(batch, KV_PLACES, span_str(ledger_key),
			      span_of(row, is_indexed ? INDEXED_ROW_BYTES : ROW_BYTES),
			      span_of("", 0));
	if (state->ops->write(state, batch, false) == OK)
		atomic_store(&l->saved, value);
	state->ops->batch_free(batch);
}
