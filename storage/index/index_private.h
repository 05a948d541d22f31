/* index_private.h: what the files of text_index.h share. */
#ifndef STORAGE_INDEX_INDEX_PRIVATE_H
#define STORAGE_INDEX_INDEX_PRIVATE_H

#include "storage/index/index_copy.h"
#include "storage/index/index_numbers.h"
#include "storage/index/index_recent.h"
#include "storage/index/index_wanted.h"

#include <pthread.h>
#include <stdatomic.h>

struct index_merge;

/* The state of the partitions that one thread writes. */
struct index_shard {
	struct index_wanted wanted;
	struct index_merge *merge; /* that has begun; NULL: none */
};

/* A partition's part in copies between nodes (index_copy.h). */
struct index_partition {
	_Atomic bool is_claimed, is_importing, is_hidden;
	struct kv_snapshot *exported; /* NULL: no export is open */

	/* The claim's holder uses this. */
	bool has_stale_merge; /* the shard's merge may refer to rows that an import replaced */
};
enum { INDEX_PARTITIONS = UINT16_MAX + 1 };

struct text_index {
	/* Fixed at open. */
	char *dir, *old_dir;
	uint64_t format;
	struct index_sizes sizes;

	/* Whoever uses the store holds it for reading; the indexer alone replaces it. */
	pthread_rwlock_t lock;
	struct kv *kv;  /* NULL: there is none at the moment */
	struct kv *old; /* of the format before; NULL: it is no longer needed */
	_Atomic bool damaged;
	_Atomic uint64_t segments, mails;
	_Atomic uint64_t freed_blocks; /* by large merges, since they last compacted the store */
	struct index_recent recent;
	unsigned shard_count;
	struct index_shard shards[INDEX_SHARDS_MAX];

	/* Exports and imports hold `copy_lock` for reading, and the indexer holds it for writing to
	 * reopen or recreate the store. It is taken before `lock`. */
	pthread_rwlock_t copy_lock;
	pthread_mutex_t export_lock; /* held only to release a snapshot */
	_Atomic uint32_t resets;     /* how often the store may have lost rows */
	struct index_partition *partitions;

	/* The indexer's. */
	bool is_shared;
	pthread_mutex_t old_writer; /* held by a writer that uses `old`, and may close it */
	void (*give_way)(void *data);
	void *give_way_data;
};

static inline struct index_shard *index_shard_of(struct text_index *x, partition_id p)
{
	return &x->shards[p.v % x->shard_count];
}

/* The caller holds `lock` or `copy_lock`. */
static inline bool index_is_readable(const struct text_index *x, partition_id p)
{
	return x->kv != NULL && !atomic_load(&x->damaged) && !text_index_is_hidden(x, p);
}

/* All that stands below is called by the indexer, without the lock, but for index_list_read(). */

/* A segment takes many milliseconds: now and then others have the core. */
void index_give_way(const struct text_index *x);
/* Before something is begun: a store that has to be opened again, or to begin anew, does. */
int index_mend(struct text_index *x);
/* Abandons the merges of all shards. */
void index_drop_merges(struct text_index *x);
/* Writes the batch and empties it. */
int index_write(struct text_index *x, struct kv_batch *b);
int index_list_read(struct kv *kv, const struct kv_snapshot *s, struct index_owner o,
		    struct index_list *ret);
void index_list_write(struct kv_batch *b, struct index_owner o, const struct index_list *l);
/* In a batch that is written now. */
void index_segment_delete(struct kv_batch *b, struct index_owner o, uint32_t segment);
int index_count(struct text_index *x); /* its figures */
/* Hides the partitions that have the marker of an import in `kv` (IC3). */
int index_hide_imports(struct text_index *x, struct kv *kv);
/* Releases the snapshots of all exports, before the store is closed. */
void index_exports_close(struct text_index *x);
/* Claims a partition, unless it is hidden. */
bool index_claim_visible(struct text_index *x, partition_id p);
void index_old_close(struct text_index *x);
/* What the old index had of a mailbox up to this UID is in the new one. */
void index_old_done(struct text_index *x, struct indexed_mailbox m, uint32_t known);

#endif
