/* kv_bulk_lost.c: finds, records and repairs the lost chunks of kv_bulk.h. */
#include "storage/base/err.h"
#include "storage/bodies/kv_bulk_private.h"

#include <assert.h>

/* Reads a row of the underlying store, without following a place into bulk/. */
static int stored_row(struct kv_bulk *k, const struct kv_snapshot *s, enum kv_family f,
		      struct span key, struct buf *ret)
{
	return s != NULL ? k->state->ops->get(k->state, state_snapshot(s), f, key, ret)
			 : k->state->ops->get_tier(k->state, KV_ALL, f, key, ret);
}

void kv_bulk_watch(struct kv *kv, void (*fn)(void *data, struct span key), void *data)
{
	bulk_of(kv)->on_damage = fn;
	bulk_of(kv)->damage_data = data;
}

struct place_walk {
	kv_place_fn fn;
	void *data;
	bool is_stopped;
};

static int place_walk_row(void *data, struct span key, struct span value)
{
	const struct place_walk *w = data;
	struct bulk_place place;

	return bulk_place_get(value, &place) ? w->fn(w->data, key, &place) : ERR_CORRUPT;
}

int kv_bulk_places(struct kv *kv, struct kv_range range, kv_place_fn fn, void *data)
{
	struct kv_bulk *k = bulk_of(kv);
	struct place_walk w = { .fn = fn, .data = data };
	struct bulk_reader reader;

	bulk_enter(k->bulk, &reader);
	int rc = k->state->ops->iterate(k->state, NULL, KV_PLACES, range, place_walk_row, &w);
	bulk_leave(k->bulk, &reader);
	return noted(k, rc);
}

static int place_walk_reference(void *data, struct span key, const struct bulk_place *place)
{
	struct place_walk *w = data;
	int rc = place == NULL ? OK : w->fn(w->data, key, place);

	w->is_stopped = rc > 0;
	return rc;
}

/* BI2 */
static bool holds_all_places(struct bulk *b, const struct file_summary *s)
{
	return s->counted_bytes > 0 &&
	       bulk_holds(b, &(struct bulk_place){ .file = s->file, .at = s->counted_bytes });
}

int kv_bulk_doubtful_places(struct kv *kv, GHashTable *files, kv_place_fn fn, void *data)
{
	struct kv_bulk *k = bulk_of(kv);
	struct place_walk w = { .fn = fn, .data = data };
	struct bulk_reader reader;

	if (!bulk_ledger_has_index(k->state))
		return kv_bulk_places(kv, bulk_ledger_places(), fn, data);
	g_autoptr(GArray) summaries = g_array_new(FALSE, FALSE, sizeof(struct file_summary));

	bulk_enter(k->bulk, &reader);
	int rc = bulk_index_summaries(k->state, summaries);

	for (guint i = 0; rc == OK && !w.is_stopped && i < summaries->len; i++) {
		const struct file_summary *s = &g_array_index(summaries, struct file_summary, i);

		if (!holds_all_places(k->bulk, s) ||
		    (files != NULL && g_hash_table_contains(files, GUINT_TO_POINTER(s->file))))
			rc = bulk_index_references(k->state, s->file, span_of("", 0),
						   place_walk_reference, &w);
	}
	bulk_leave(k->bulk, &reader);
	return noted(k, rc);
}

int kv_bulk_place(struct kv *kv, const struct kv_snapshot *s, struct span key,
		  struct bulk_place *ret)
{
	struct kv_bulk *k = bulk_of(kv);
	struct buf value = { 0 };
	int rc = stored_row(k, s, KV_PLACES, key, &value);

	if (rc == OK && !bulk_place_get(buf_span(&value), ret))
		rc = ERR_CORRUPT;
	buf_free(&value);
	return noted(k, rc);
}

static int look_for_chunk(struct kv *kv, const struct kv_snapshot *s, struct span key)
{
	struct kv_bulk *k = bulk_of(kv);
	struct buf value = { 0 };
	struct bulk_place place;
	int placed = kv_bulk_place(kv, s, key, &place);

	if (placed == OK && bulk_holds(k->bulk, &place))
		return OK;
	int rc = stored_row(k, s, KV_BODY, key, &value);

	buf_free(&value);
	if (rc == ERR_NOT_FOUND)
		rc = placed == OK ? ERR_CORRUPT : placed;
	return noted(k, rc);
}

int kv_bulk_is_present(struct kv *kv, const struct kv_snapshot *s, struct span key)
{
	struct kv_snapshot *own = NULL;
	int rc = look_for_chunk(kv, s, key);

	/* The chunk may have moved meanwhile. */
	if (rc < 0 && s == NULL && kv_snapshot(kv, &own) == OK)
		rc = look_for_chunk(kv, own, key);
	kv_release(kv, &own);
	return rc;
}

void kv_bulk_put_lost(struct kv_batch *b, struct span key)
{
	assert(kv_has_bulk(b->kv));
	b->kv->ops->batch_put_place(b, KV_BODY, key, &BULK_PLACE_LOST);
}

void kv_bulk_put_repaired(struct kv_batch *b, struct span key, struct span chunk)
{
	assert(kv_has_bulk(b->kv) && chunk.bytes > 0);
	b->kv->ops->batch_put(b, KV_BODY, key, chunk, span_of("", 0));
	place_batch_delete(&batch_of(b)->state, key);
	bulk_sweep_hint(bulk_of(b->kv)->sweep);
}

bool kv_bulk_may_lack_chunks(struct kv *kv)
{
	return bulk_of(kv)->ledger.may_lack_chunks;
}
