/* file_store.h: the backend for a directory, in which each object is a file. The directory must
 * contain a marker file, so that an unmounted file system does not look like an empty store. */
#ifndef STORAGE_OBJECTS_FILE_STORE_H
#define STORAGE_OBJECTS_FILE_STORE_H

#include "storage/objects/object_backend.h"

/* Does not access the directory. */
struct object_backend *file_store_new(const char *directory);

#endif
