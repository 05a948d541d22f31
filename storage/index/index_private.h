/* index_private.h: what the files of text_index.h share. */
#ifndef STORAGE_INDEX_INDEX_PRIVATE_H
#define STORAGE_INDEX_INDEX_PRIVATE_H

#include "storage/index/index_numbers.h"
#include "storage/index/index_recent.h"
#include "storage/index/index_wanted.h"

#include <pthread.h>

struct index_merge;

/* The state of the partitions that one thread writes. */
struct index_shard {
	struct index_wanted wanted;
	struct index_merge *merge; /* that has begun; NULL: none */
};

struct text_index {
	/* Fixed at open. */
	char *dir, *old_dir;
	uint64_t format;

	/* Whoever uses the store holds it for reading; the indexer alone replaces it. */
	pthread_rwlock_t lock;
	struct kv *kv;  /* NULL: there is none at the moment */
	struct kv *old; /* of the format before; NULL: it is no longer needed */
	_Atomic bool damaged;
	_Atomic uint64_t segments, mails;
	struct index_recent recent;
	unsigned shard_count;
	struct index_shard shards[INDEX_SHARDS_MAX];

	/* The indexer's. */
	bool is_shared;
	pthread_mutex_t old_writer; /* held by index_old_done(), which may close `old` */
	void (*give_way)(void *data);
	void *give_way_data;
};

static inline struct index_shard *index_shard_of(struct text_index *x, partition_id p)
{
	return &x->shards[p.v % x->shard_count];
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
void index_old_close(struct text_index *x);
/* What the old index had of a mailbox up to this UID is in the new one. */
void index_old_done(struct text_index *x, struct indexed_mailbox m, uint32_t known);

#endif
