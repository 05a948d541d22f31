/* directory_ask.h: reads and writes rows of the directory (storage/change/directory.h) through an
 * ask. A row is in the partition of its `home`, a name that is hashed like that of an account.
 * Before the cluster is finalized, the outcome of all these questions is CANNOT.
 *
 * Thread: as for the ask. */
#ifndef SERVER_DIRECTORY_DIRECTORY_ASK_H
#define SERVER_DIRECTORY_DIRECTORY_ASK_H

#include "server/front/ask.h"

/* ---- questions that the caller then sends; the texts are copied ---- */

void directory_ask_row(struct ask *a, const char *home, const char *key);
/* Returns the row in the answer to directory_ask_row(), or NULL. */
const Tm__DirectoryRow *directory_row_of(const Tm__ReadFrame *f);
/* Asks for the rows whose keys begin with `prefix` and sort after the key `after`. The caller may
 * set further fields of the result. */
Tm__ReadDirectory *directory_ask_page(struct ask *a, const char *home, const char *prefix,
				      const char *after);
/* Writes the row, or deletes it if `row` is NULL. The outcome is CHANGED unless the stored row has
 * the version `expected`; 0 stands for no row. */
void directory_ask_change(struct ask *a, const char *home, const char *key, uint64_t expected,
			  const Tm__DirectoryRow *row);

/* ---- all partitions ---- */

/* The entry is valid during the call. */
typedef void directory_each(void *data, const Tm__DirectoryEntry *entry);
typedef void directory_done(void *data, struct ask *a, Tm__Outcome outcome);

/* Calls `each` for the rows that `query` selects, partition by partition, and then `done` as a
 * callback of the ask. query->limit applies to each partition. The query is copied. */
void directory_scan(struct ask *a, unsigned partitions, const Tm__ReadDirectory *query,
		    directory_each *each, directory_done *done, void *data);

#endif
