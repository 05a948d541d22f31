#include "replication/partition/sent_chunks.h"

#include "storage/base/mem.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

enum { BUCKETS = 512 };

/* Each has its own lock, because a reader holds it while it copies a chunk. */
struct chunk_bucket {
	pthread_mutex_t lock;
	struct sent_chunk *first;
};

struct sent_chunks {
	struct chunk_bucket buckets[BUCKETS];
};

struct sent_chunks *sent_chunks_new(void)
{
	struct sent_chunks *t = mem_zalloc(1, sizeof(*t));

	for (size_t i = 0; i < BUCKETS; i++)
		(void)pthread_mutex_init(&t->buckets[i].lock, NULL);
	return t;
}

void sent_chunks_free(struct sent_chunks **t)
{
	if (*t == NULL)
		return;
	for (size_t i = 0; i < BUCKETS; i++)
		(void)pthread_mutex_destroy(&(*t)->buckets[i].lock);
	free(*t);
	*t = NULL;
}

static struct chunk_bucket *lock_bucket(struct sent_chunks *t, const struct chunk_id *id)
{
	uint32_t hash = be32_get(id->guid.b + sizeof(guid) - 4) + id->number;
	struct chunk_bucket *b = &t->buckets[hash % BUCKETS];

	(void)pthread_mutex_lock(&b->lock);
	return b;
}

void sent_chunks_add(struct sent_chunks *t, struct sent_chunk *c)
{
	struct chunk_bucket *b = lock_bucket(t, &c->id);

	c->next = b->first;
	b->first = c;
	(void)pthread_mutex_unlock(&b->lock);
}

void sent_chunks_remove(struct sent_chunks *t, struct sent_chunk *c)
{
	struct chunk_bucket *b = lock_bucket(t, &c->id);
	struct sent_chunk **at = &b->first;

	while (*at != c) {
		assert(*at != NULL);
		at = &(*at)->next;
	}
	*at = c->next;
	(void)pthread_mutex_unlock(&b->lock);
}

void sent_chunks_read(struct sent_chunks *t, const struct chunk_id *id,
		      void (*fn)(void *data, struct span bytes), void *data)
{
	struct chunk_bucket *b = lock_bucket(t, id);
	const struct sent_chunk *c = b->first;

	while (c != NULL && !(guid_eq(c->id.guid, id->guid) && c->id.number == id->number))
		c = c->next;
	if (c != NULL)
		fn(data, c->bytes);
	(void)pthread_mutex_unlock(&b->lock);
}
