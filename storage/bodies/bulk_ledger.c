#include "storage/bodies/bulk_ledger.h"

#include "storage/base/err.h"

#include <glib.h>
#include <stdatomic.h>

/* If some places are unreadable, so many numbers are skipped. They stand for a terabyte. */
enum { UNKNOWN_FILES = 4096 };

/* Its value is the highest number (4), and last_ambiguous (4). */
static const char ledger_key[] = "\xff\xff\xff\xff\xff\xff\xff\xff\xfd";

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

void bulk_ledger_load(struct bulk_ledger *l, struct kv *state, struct bulk *b)
{
	struct place_scan scan = { .bulk = b };
	struct buf row = { 0 };
	int rc = state->ops->iterate(state, NULL, KV_PLACES, bulk_ledger_places(), scan_place,
				     &scan);
	bool has_row = state->ops->get(state, NULL, KV_PLACES, span_str(ledger_key), &row) == OK &&
		       row.bytes == sizeof(uint64_t);
	uint64_t saved = has_row ? be64_get((const uint8_t *)row.at) : 0;
	uint32_t saved_highest = (uint32_t)(saved >> 32);

	bulk_reserve(b, MAX(scan.highest, saved_highest));
	if (rc < 0)
		bulk_reserve(b, bulk_highest(b) + UNKNOWN_FILES);
	/* The row is written before any place, so a higher place is from an older release. */
	l->last_ambiguous =
		has_row && scan.highest <= saved_highest ? (uint32_t)saved : bulk_highest(b);
	l->saved = saved;
	l->lacks_chunks = scan.lacks_chunks;
	buf_free(&row);
}

void bulk_ledger_save(struct bulk_ledger *l, struct kv *state, struct bulk *b)
{
	uint64_t value = (uint64_t)bulk_highest(b) << 32 | atomic_load(&l->last_ambiguous);
	uint8_t row[sizeof(value)];

	if (value == atomic_load(&l->saved))
		return;
	struct kv_batch *batch = state->ops->batch_new(state);

	be64_put(row, value);
	state->ops->batch_put(batch, KV_PLACES, span_str(ledger_key), span_of(row, sizeof(row)),
			      span_of("", 0));
	if (state->ops->write(state, batch, false) == OK)
		atomic_store(&l->saved, value);
	state->ops->batch_free(batch);
}
