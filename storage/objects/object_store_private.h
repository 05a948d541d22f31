/* object_store_private.h: what object_store.c and object_stores.c share. */
#ifndef STORAGE_OBJECTS_OBJECT_STORE_PRIVATE_H
#define STORAGE_OBJECTS_OBJECT_STORE_PRIVATE_H

#include "storage/objects/object_stores.h"

/* `stopping` and `metrics` outlive the store. */
struct object_store *object_store_new(const char *name, const _Atomic bool *stopping,
				      struct metrics *metrics);
/* Takes over the backend of `setup`. NULL marks the store as removed from the configuration. */
void object_store_configure(struct object_store *s, const struct cold_settings *settings,
			    const struct object_store_setup *setup);
void object_store_free(struct object_store *s);

#endif
