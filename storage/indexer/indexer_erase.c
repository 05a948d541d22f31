/* indexer_erase.c: the index's part of an erasure pass, while no other thread writes the
 * index. */
#include "storage/base/err.h"
#include "storage/indexer/indexer_private.h"

#include <assert.h>
#include <stdatomic.h>

void indexer_erase(struct indexer *x, struct index_erasure *e)
{
	assert(atomic_load(&x->erasure) == NULL);
	atomic_store(&e->is_done, false);
	atomic_store(&x->erasure, e);
	pthread_cond_signal(&x->changed); /* if it is missed, the thread wakes within a second */
}

static int merge_neighbours(struct indexer *x, partition_id p, account_id a)
{
	return indexer_merge(x, p, a, MERGE_NEIGHBOURS);
}

static int merge_any_deleted(struct indexer *x, partition_id p, account_id a)
{
	return indexer_merge(x, p, a, MERGE_ANY_DELETED);
}

/* The leftovers come first, because they include a merge that began before the deletions. */
static int delete_index_rows(struct indexer *x, bool includes_messages)
{
	int rc = text_index_delete_leftovers(x->o.index, includes_messages);

	for (unsigned p = 0; rc == OK && p < store_partitions(x->store); p++)
		rc = indexer_forget(x, (partition_id){ (uint16_t)p },
				    includes_messages ? merge_any_deleted : merge_neighbours);
	indexer_look_again(x);
	return rc;
}

bool indexer_serve_erasure(struct indexer *x)
{
	struct index_erasure *e = atomic_exchange(&x->erasure, NULL);

	if (e == NULL)
		return false;
	indexer_pause_others(x);
	int rc = indexer_has_room(x) ? OK : ERR_NO_SPACE;

	/* The first stage of kv_erase() makes these deletions durable. */
	if (rc == OK && e->progress->stage == 0)
		rc = delete_index_rows(x, e->includes_messages);
	if (rc == OK)
		rc = text_index_erase(x->o.index, e->progress);
	if (rc == ERR_NO_SPACE && e->may_clear) {
		text_index_clear(x->o.index);
		(void)text_index_delete_leftovers(x->o.index, false); /* for the previous index */
		indexer_look_again(x);
		atomic_fetch_add(&x->given_up, 1);
		rc = 0;
	}
	indexer_resume_others(x);
	e->result = rc;
	atomic_store(&e->is_done, true);
	return true;
}
