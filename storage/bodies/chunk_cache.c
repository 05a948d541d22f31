#include "storage/bodies/chunk_cache.h"

#include "storage/base/mem.h"

#include <assert.h>
#include <pthread.h>

enum { CACHED_CHUNKS = 32 };

struct cached_chunk {
	pthread_mutex_t lock;
	struct bulk_place place; /* file 0: the slot is empty */
	struct buf bytes;
};

struct chunk_cache {
	struct cached_chunk slots[CACHED_CHUNKS];
};

struct chunk_cache *chunk_cache_new(void)
{
	struct chunk_cache *c = mem_zalloc(1, sizeof(*c));

	for (size_t i = 0; i < CACHED_CHUNKS; i++)
		pthread_mutex_init(&c->slots[i].lock, NULL);
	return c;
}

void chunk_cache_free(struct chunk_cache **c)
{
	for (size_t i = 0; i < CACHED_CHUNKS; i++) {
		pthread_mutex_destroy(&(*c)->slots[i].lock);
		buf_free(&(*c)->slots[i].bytes);
	}
	free(*c);
	*c = NULL;
}

static struct cached_chunk *lock_slot(struct chunk_cache *c, const struct bulk_place *p)
{
	struct cached_chunk *slot = &c->slots[p->sum % CACHED_CHUNKS];

	assert(bulk_is_compressed(p->file));
	pthread_mutex_lock(&slot->lock);
	return slot;
}

bool chunk_cache_get(struct chunk_cache *c, const struct bulk_place *p, void *to)
{
	struct cached_chunk *slot = lock_slot(c, p);
	bool is_cached = slot->place.file == p->file && slot->place.at == p->at &&
			 slot->place.sum == p->sum && slot->place.bytes == p->bytes;

	if (is_cached)
		memcpy(to, slot->bytes.at, p->bytes);
	pthread_mutex_unlock(&slot->lock);
	return is_cached;
}

void chunk_cache_put(struct chunk_cache *c, const struct bulk_place *p, const void *chunk)
{
	struct cached_chunk *slot = lock_slot(c, p);

	slot->place = *p;
	buf_reset(&slot->bytes);
	buf_put(&slot->bytes, chunk, p->bytes);
	pthread_mutex_unlock(&slot->lock);
}
