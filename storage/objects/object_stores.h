/* object_stores.h: a node's named stores and its cold settings. A reload may change both at any
 * time, also from no store to the first one, so callers read them again for each piece of work.
 * Thread: any; no function blocks. The functions that read accept NULL, a set without stores. */
#ifndef STORAGE_OBJECTS_OBJECT_STORES_H
#define STORAGE_OBJECTS_OBJECT_STORES_H

#include "storage/objects/cold_settings.h"
#include "storage/objects/object_store.h"

struct metrics;
struct object_backend;
struct object_stores;

struct object_store_setup {
	const char *name;
	bool drains;
	struct object_backend *backend;
	const char *url;
};

/* Returns an empty set. `metrics` may be NULL, and otherwise outlives the set. */
struct object_stores *object_stores_new(struct metrics *metrics);
/* Replaces the settings and the stores, of which there are settings->store_count, and takes over
 * their backends. Requests in flight finish with the previous backend. */
void object_stores_configure(struct object_stores *all, const struct cold_settings *settings,
			     const struct object_store_setup *stores);
/* Cancels all present and future requests. */
void object_stores_stop(struct object_stores *all);
/* No request may be in flight. Accepts NULL, leaves NULL. */
void object_stores_free(struct object_stores **all);

/* Returns true if any store is configured. Takes no lock. */
bool object_stores_exist(const struct object_stores *all);
struct cold_settings object_stores_settings(struct object_stores *all);
/* Returns NULL if no store of this name is configured. The result remains valid when a reload
 * removes the store; its requests then fail with ERR_IO. */
struct object_store *object_stores_find(struct object_stores *all, const char *name);
/* Returns the number of stores, which are in the order of the configuration. */
size_t object_stores_list(struct object_stores *all,
			  struct object_store *ret[static OBJECT_STORES_MAX]);

#endif
