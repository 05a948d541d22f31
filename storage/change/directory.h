/* directory.h: the rows that belong to a partition but to no account: domains, their members,
 * aliases and admin tokens. Push subscriptions are here too, so that a new leader finds them
 * without loading accounts. A row has a text as its key, whose prefix tells its kind.
 *
 * The rows are small, so every replica holds all of them in memory, in their encoded form. Reads
 * and ops therefore never wait for the disk. Only committed records change the directory.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_DIRECTORY_H
#define STORAGE_CHANGE_DIRECTORY_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"

#define STANDBY_ROW_KEY "standby"

struct directory; /* opaque */

struct directory *directory_new(void);
void directory_free(struct directory **d); /* accepts NULL, leaves NULL */

/* Stores a copy of the row, or deletes the key if `row` is NULL. */
void directory_put(struct directory *d, const char *key, const Tm__DirectoryRow *row);
/* Returns a copy of the row in `a`, or NULL if there is none. */
Tm__DirectoryRow *directory_get(const struct directory *d, const char *key, struct arena *a);
size_t directory_count(const struct directory *d, const char *prefix);
/* Returns the rows that the read selects, in `a`. The page fits one frame. */
Tm__DirectoryPage *directory_page(const struct directory *d, const Tm__ReadDirectory *read,
				  struct arena *a);

#endif
