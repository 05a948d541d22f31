/* safeguard.h: decides from the inspection (inspect.h) whether a data directory may be opened for
 * writing, and first keeps aside whatever that could destroy.
 *
 * Invariants:
 *   SG1  A store is created only in a new data directory, or after the old one was kept aside.
 *   SG2  A refusal changes no file, so putting the damaged file back repairs the directory.
 *   SG3  The marks outlive a replaced store, so its replicas start as damaged (R11).
 *
 * Thread: main. The caller holds the directory's lock. */
#ifndef STORAGE_DATADIR_SAFEGUARD_H
#define STORAGE_DATADIR_SAFEGUARD_H

#include "storage/datadir/db.h"

struct safeguard_result {
	bool may_create_state;
	bool must_keep_bulk; /* the data that is missing may return, and refer to any file */
};

/* Returns ERR_CORRUPT if the directory must not be opened; `why` then names the file and the
 * remedy. */
int safeguard_directory(const struct db_options *o, const struct db_identity *id,
			struct safeguard_result *ret, struct buf *why);

#endif
