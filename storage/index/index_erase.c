/* index_erase.c: removes the text of deleted messages that the index's normal cleanup leaves. */
#include "storage/base/err.h"
#include "storage/index/index_merge.h"
#include "storage/index/index_sorted.h"

#include <stdatomic.h>

/* The start of a key in the tables of words and of sort keys. */
struct key_head {
	bool exists;
	struct index_owner owner;
	uint32_t number; /* of a segment, or a UID */
};

static int take_key_head(void *data, struct span key, struct span value)
{
	struct key_head *h = data;

	(void)value;
	if (key.bytes < INDEX_OWNER_BYTES + sizeof(h->number) || !index_key_get(key, &h->owner))
		return ERR_CORRUPT;
	h->number = be32_get((const uint8_t *)key.at + INDEX_OWNER_BYTES);
	h->exists = true;
	return 1;
}

/* Advances *h to the table's first row with a later owner or a higher number. */
static int next_key_head(struct kv *kv, enum kv_family f, enum index_table t, struct key_head *h)
{
	struct index_key k;
	const char end = (char)(t + 1);
	struct span lo = index_key_block(&k, t, h->owner, h->number, UINT32_MAX);

	h->exists = false;
	return kv_iterate(kv, NULL, f, (struct kv_range){ lo, span_of(&end, 1) }, take_key_head, h);
}

/* A crash or an error can leave the first blocks of a segment that no list names. */
static int delete_unlisted_segments(struct text_index *x, struct kv_batch *b)
{
	struct key_head h = { 0 };
	int rc;

	while ((rc = next_key_head(x->kv, KV_MESSAGE, INDEX_WORDS, &h)) == OK && h.exists) {
		struct index_list l = { 0 };
		bool is_listed = false;

		if (!index_claim_visible(x, h.owner.partition))
			continue;
		rc = index_list_read(x->kv, NULL, h.owner, &l);
		for (uint32_t i = 0; i < l.count; i++)
			is_listed = is_listed || l.at[i].id == h.number;
		index_list_free(&l);
		if (rc == OK && !is_listed) {
			index_segment_delete(b, h.owner, h.number);
			rc = index_write(x, b);
		}
		text_index_release(x, h.owner.partition);
		if (rc != OK)
			break;
		index_give_way(x);
	}
	return rc;
}

static int delete_sort_keys(struct text_index *x, struct kv_batch *b, bool all)
{
	struct key_head h = { 0 };
	int rc;

	while ((rc = next_key_head(x->kv, KV_SMALL, INDEX_SORTED, &h)) == OK && h.exists) {
		struct indexed_mailbox m = { .partition = h.owner.partition,
					     .mailbox = { h.owner.id },
					     .uidvalidity = h.owner.uidvalidity };

		h.number = UINT32_MAX;
		if (!index_claim_visible(x, m.partition))
			continue;
		if (all || text_index_known(x, m) == 0) {
			index_sorted_delete(b, m);
			rc = index_write(x, b);
		}
		text_index_release(x, m.partition);
		if (rc != OK)
			break;
	}
	return rc;
}

int text_index_delete_leftovers(struct text_index *x, bool all_sort_keys)
{
	index_drop_merges(x);
	index_old_close(x);
	int rc = index_mend(x);

	if (rc != OK)
		return rc;
	struct kv_batch *b = kv_batch_new(x->kv);

	rc = delete_unlisted_segments(x, b);
	if (rc == OK)
		rc = delete_sort_keys(x, b, all_sort_keys);
	kv_batch_free(&b);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	return rc;
}

int text_index_erase(struct text_index *x, struct kv_erasure *e)
{
	int rc = index_mend(x);

	if (rc == OK)
		rc = kv_erase(x->kv, e);
	if (rc == 0) {
		pthread_rwlock_wrlock(&x->copy_lock);
		rc = kv_new_manifest(x->kv);
		pthread_rwlock_unlock(&x->copy_lock);
	}
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	return rc;
}
