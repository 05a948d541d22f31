#include "replication/standby/standby_epochs.h"

#include "storage/base/decode.h"
#include "storage/base/err.h"
#include "storage/base/mistakes.h"

#include <assert.h>
#include <glib.h>

/* The result has at least one epoch. */
static const Tm__EpochsRow *epochs_of(const Tm__DirectoryRow *row)
{
	static uint64_t zero;
	static const Tm__EpochsRow initial = {
		.n_ids = 1, .ids = &zero, .n_first_seqs = 1, .first_seqs = &zero
	};
	const Tm__EpochsRow *e = row == NULL ? NULL : row->epochs;

	return e == NULL || e->n_ids == 0 || e->n_ids != e->n_first_seqs ? &initial : e;
}

uint64_t epochs_last(const Tm__DirectoryRow *row)
{
	const Tm__EpochsRow *e = epochs_of(row);

	return e->ids[e->n_ids - 1];
}

Tm__DirectoryRow *epochs_add(const Tm__DirectoryRow *row, struct epoch_pos first, struct arena *a)
{
	const Tm__EpochsRow *old = epochs_of(row);
	size_t kept = MIN(old->n_ids, EPOCHS_MAX - 1), dropped = old->n_ids - kept;
	uint64_t ids[EPOCHS_MAX], first_seqs[EPOCHS_MAX];
	Tm__DirectoryRow next = TM__DIRECTORY_ROW__INIT;
	Tm__EpochsRow epochs = TM__EPOCHS_ROW__INIT;

	assert(first.epoch != 0 && first.seq != 0);
	memcpy(ids, old->ids + dropped, kept * sizeof(*ids));
	memcpy(first_seqs, old->first_seqs + dropped, kept * sizeof(*first_seqs));
	ids[kept] = first.epoch;
	first_seqs[kept] = first.seq;
	epochs.ids = ids;
	epochs.first_seqs = first_seqs;
	epochs.n_ids = epochs.n_first_seqs = kept + 1;
	next.version = first.epoch;
	next.epochs = &epochs;
	return arena_copy_message(a, &next.base);
}

bool epochs_include(const Tm__DirectoryRow *row, uint64_t last_seq, struct epoch_pos seen)
{
	const Tm__EpochsRow *e = epochs_of(row);

	for (size_t i = 0; i < e->n_ids; i++) {
		if (e->ids[i] != seen.epoch)
			continue;
		if (i + 1 == e->n_ids || mistake_active("standby-epoch-never-ends"))
			return seen.seq <= last_seq;
		return seen.seq < e->first_seqs[i + 1];
	}
	return seen.seq == 0 || mistake_active("standby-any-epoch-fits");
}

int epoch_of_rows(const struct row_stream *rows, uint64_t *ret)
{
	const struct key_parts parts = { .p = rows->p,
					 .table = TABLE_DIRECTORY,
					 .name = span_str(EPOCHS_ROW_KEY) };
	struct buf value = { 0 };
	struct arena a;
	struct key k;
	int rc = kv_get(rows->state, rows->snapshot, table_family(parts.table), key_put(&k, &parts),
			&value);

	arena_init(&a);
	const Tm__DirectoryRow *row =
		rc < 0 ? NULL : decode_arena(&tm__directory_row__descriptor, &a, buf_span(&value));

	if (rc == ERR_NOT_FOUND)
		rc = OK;
	else if (rc == OK && row == NULL)
		rc = ERR_CORRUPT;
	if (rc == OK)
		*ret = epochs_last(row);
	arena_free(&a);
	buf_free(&value);
	return rc;
}

struct epoch_pos epoch_pos_of_point(const Tm__SyncPoint *point, unsigned partition)
{
	assert(partition < point->n_seqs);
	return (struct epoch_pos){ point->seqs[partition],
				   partition < point->n_epochs ? point->epochs[partition] : 0 };
}

bool epoch_pos_advance(struct epoch_pos *seen, struct epoch_pos answer)
{
	if (answer.seq <= seen->seq)
		return true;
	if (answer.epoch == 0 && seen->epoch != 0)
		return false;
	*seen = answer;
	return true;
}

bool epochs_contradict_point(const Tm__SyncPoint *point, const struct epoch_pos *seen)
{
	for (unsigned i = 0; i < point->n_seqs; i++) {
		struct epoch_pos at = epoch_pos_of_point(point, i);

		if (at.seq < seen[i].seq || (at.seq == seen[i].seq && at.epoch != seen[i].epoch))
			return true;
	}
	return false;
}

bool epochs_accept_point(const Tm__SyncPoint *point, struct epoch_pos *seen)
{
	for (unsigned i = 0; i < point->n_seqs; i++) {
		struct epoch_pos at = epoch_pos_of_point(point, i);

		if (at.epoch != seen[i].epoch && !mistake_active("standby-point-unproven"))
			return false;
		(void)epoch_pos_advance(&seen[i], at);
	}
	return true;
}
