/* renumber_sessions.h: the records that end all console sessions of a partition's accounts and
 * tokens after a restore, a promotion or a loss (renumber.h). The lost part of the log may have
 * ended any of them. Thread: a loader. */
#ifndef REPLICATION_PARTITION_RENUMBER_SESSIONS_H
#define REPLICATION_PARTITION_RENUMBER_SESSIONS_H

#include "proto/record.pb-c.h"
#include "storage/state/store.h"

#include <glib.h>

/* Adds the records, which are in `a`, to `ret`. `fresh` is a number that no earlier state of the
 * partition has come near. Returns OK, or the store's error. */
int renumber_sessions_list(struct store_snapshot *s, partition_id p, uint64_t fresh,
			   struct arena *a, GPtrArray *ret);

#endif
