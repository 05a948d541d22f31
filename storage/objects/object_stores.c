#include "storage/objects/object_stores.h"

#include "storage/base/mem.h"
#include "storage/objects/object_store_private.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct object_stores {
	struct metrics *metrics;
	_Atomic bool stopping, exist;

	pthread_mutex_t known_lock; /* is taken before the lock of the metrics and before `lock` */
	GPtrArray *known;           /* owns every store that was ever configured */

	pthread_mutex_t lock; /* guards the rest */
	struct cold_settings settings;
	struct object_store *configured[OBJECT_STORES_MAX];
};

struct object_stores *object_stores_new(struct metrics *metrics)
{
	struct object_stores *all = mem_zalloc(1, sizeof(*all));

	all->metrics = metrics;
	all->known = g_ptr_array_new();
	pthread_mutex_init(&all->known_lock, NULL);
	pthread_mutex_init(&all->lock, NULL);
	return all;
}

/* The caller must not hold `lock`: a new store registers metrics, and their collectors take `lock`
 * under the lock of the metrics. */
static struct object_store *find_or_add(struct object_stores *all, const char *name)
{
	for (unsigned i = 0; i < all->known->len; i++)
		if (strcmp(object_store_name(all->known->pdata[i]), name) == 0)
			return all->known->pdata[i];
	struct object_store *s = object_store_new(name, &all->stopping, all->metrics);

	g_ptr_array_add(all->known, s);
	return s;
}

void object_stores_configure(struct object_stores *all, const struct cold_settings *settings,
			     const struct object_store_setup *stores)
{
	struct object_store *named[OBJECT_STORES_MAX];

	assert(settings->store_count <= OBJECT_STORES_MAX);
	pthread_mutex_lock(&all->known_lock);
	for (unsigned i = 0; i < settings->store_count; i++)
		named[i] = find_or_add(all, stores[i].name);
	pthread_mutex_lock(&all->lock);
	all->settings = *settings;
	all->exist = settings->store_count > 0;
	for (unsigned i = 0; i < settings->store_count; i++)
		all->configured[i] = named[i];
	for (unsigned k = 0; k < all->known->len; k++) {
		const struct object_store_setup *setup = NULL;

		for (unsigned i = 0; i < settings->store_count; i++)
			if (all->configured[i] == all->known->pdata[k])
				setup = &stores[i];
		object_store_configure(all->known->pdata[k], settings, setup);
	}
	pthread_mutex_unlock(&all->lock);
	pthread_mutex_unlock(&all->known_lock);
}

void object_stores_stop(struct object_stores *all)
{
	if (all != NULL)
		atomic_store(&all->stopping, true);
}

void object_stores_free(struct object_stores **all)
{
	struct object_stores *set = *all;

	if (set == NULL)
		return;
	for (unsigned i = 0; i < set->known->len; i++)
		object_store_free(set->known->pdata[i]);
	g_ptr_array_unref(set->known);
	pthread_mutex_destroy(&set->known_lock);
	pthread_mutex_destroy(&set->lock);
	free(set);
	*all = NULL;
}

bool object_stores_exist(const struct object_stores *all)
{
	return all != NULL && all->exist;
}

struct cold_settings object_stores_settings(struct object_stores *all)
{
	struct cold_settings settings = { 0 };

	if (all == NULL)
		return settings;
	pthread_mutex_lock(&all->lock);
	settings = all->settings;
	pthread_mutex_unlock(&all->lock);
	return settings;
}

size_t object_stores_list(struct object_stores *all,
			  struct object_store *ret[static OBJECT_STORES_MAX])
{
	if (all == NULL)
		return 0;
	pthread_mutex_lock(&all->lock);
	size_t count = all->settings.store_count;

	memcpy(ret, all->configured, sizeof(all->configured));
	pthread_mutex_unlock(&all->lock);
	return count;
}

struct object_store *object_stores_find(struct object_stores *all, const char *name)
{
	struct object_store *stores[OBJECT_STORES_MAX];
	size_t count = object_stores_list(all, stores);

	for (size_t i = 0; i < count; i++)
		if (strcmp(object_store_name(stores[i]), name) == 0)
			return stores[i];
	return NULL;
}
