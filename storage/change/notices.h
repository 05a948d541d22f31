/* notices.h: finds the notices (storage/base/notice.h) that an op causes.
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_NOTICES_H
#define STORAGE_CHANGE_NOTICES_H

#include "storage/base/notice.h"
#include "storage/change/evaluate.h"

/* Adds the notices of a completely evaluated op to its batch. */
void notices_collect(struct evaluation *e);

/* Returns whether a quota warning may be due for a loaded account with its own limits `own`, and if
 * so sets *ret, which points into the account. */
bool notice_of_quota(const struct account *a, const struct quota *own,
		     const struct quota_presets *presets, struct notice *ret);

#endif
