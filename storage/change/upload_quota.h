/* upload_quota.h: the stored JMAP uploads of each account of a partition, oldest first. The leader
 * uses the list to delete an account's oldest uploads when the account exceeds its upload quota
 * (RFC 8620, section 6). An upload counts in whole chunks, which also bounds the number of uploads.
 * No message ever refers to an upload, because a new Email gets a copy of the bytes.
 *
 * Every replica builds the list from the candidate rows and from the records that it applies, so
 * the list survives a restart and a failover.
 *
 * The entry of a chunk that exceeds the quota also deletes the oldest uploads. The janitor deletes
 * uploads early only if the disk is nearly full.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_UPLOAD_QUOTA_H
#define STORAGE_CHANGE_UPLOAD_QUOTA_H

#include "storage/base/ids.h"

#include <stdbool.h>

struct upload_quota; /* opaque */

struct upload_quota *upload_quota_new(void);
/* Accepts NULL, leaves NULL. */
void upload_quota_free(struct upload_quota **q);

/* Records that upload `g` has at least `chunks` chunks, and makes it the account's newest upload.
 * `when` is the time of its last chunk, in Unix seconds. */
void upload_quota_add(struct upload_quota *q, account_id a, guid g, uint32_t chunks, int64_t when);
/* Restores the order by age after uploads were added in another order. */
void upload_quota_sort(struct upload_quota *q);
/* Does nothing if `g` is not an upload. */
void upload_quota_remove(struct upload_quota *q, guid g);
/* Returns true and the account's oldest upload if the account has more than `max_bytes` of uploads.
 * The newest upload is never returned. */
bool upload_quota_excess(const struct upload_quota *q, account_id a, uint64_t max_bytes, guid *ret);

#endif
