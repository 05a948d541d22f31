/* kv_bulk_shared.c: records that bodies are shared, and so belong to no group (BG1). */
#include "storage/base/err.h"
#include "storage/bodies/bulk_groups.h"
#include "storage/bodies/kv_bulk_private.h"

#include <assert.h>

void kv_bulk_put_shared(struct kv_batch *batch, struct span key)
{
	struct bulk_batch *b = batch_of(batch);

	assert(kv_has_bulk(batch->kv));
	if (b->shared == NULL)
		b->shared = g_ptr_array_new_with_free_func((GDestroyNotify)g_bytes_unref);
	g_ptr_array_add(b->shared, g_bytes_new(key.at, key.bytes));
	b->has_bodies = true;
}

/* Labels are deleted whatever the gate says, because a tool has none. */
void kv_bulk_add_shared(struct bulk_batch *b)
{
	for (guint i = 0; b->shared != NULL && i < b->shared->len; i++) {
		gsize bytes = 0;
		const void *at = g_bytes_get_data(b->shared->pdata[i], &bytes);

		bulk_groups_drop_labels(b->state.rows, span_of(at, bytes));
		if (bulk_has_groups(bulk_of(b->head.kv)->bulk))
			bulk_groups_put_shared(b->state.rows, span_of(at, bytes));
	}
}

void kv_bulk_forget_shared(struct bulk_batch *b)
{
	if (b->shared != NULL)
		g_ptr_array_unref(b->shared);
	b->shared = NULL;
}

bool kv_bulk_is_fresh(struct kv *kv, struct span key)
{
	struct bulk_place place;
	int rc = kv_bulk_place(kv, NULL, key, &place);

	if (rc == ERR_NOT_FOUND)
		return kv->ops->has(kv, NULL, KV_BODY, key) == ERR_NOT_FOUND;
	return rc == OK && !bulk_is_compressed(place.file) &&
	       !bulk_is_settled(bulk_of(kv)->bulk, place.file);
}

int kv_bulk_copy_groups(struct kv *kv, const struct kv_snapshot *s, struct pgen p, bool with_labels,
			struct kv *to)
{
	assert(kv_has_bulk(kv) && kv_has_bulk(to) && s != NULL);
	struct kv *rebuilt = bulk_of(to)->state;
	struct kv_batch *batch = kv_batch_new(rebuilt);

	bulk_groups_copy(bulk_of(kv)->state, state_snapshot(s), p, with_labels, batch);
	int rc = rebuilt->ops->write(rebuilt, batch, false);

	kv_batch_free(&batch);
	return rc;
}
