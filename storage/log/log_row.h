/* log_row.h: how an entry stands in log/ (big-endian):
 *
 *	version (8) | bytes
 *	version, with the highest bit set (8) | place (24) | bytes before the chunk (4) | them
 *		| those behind it
 *
 * The second form is that of an entry whose chunk stands in bulk/. */
#ifndef STORAGE_LOG_LOG_ROW_H
#define STORAGE_LOG_LOG_ROW_H

#include "storage/bodies/bulk.h"
#include "storage/kv/kv.h"
#include "storage/log/entry.h"

/* Put the entry into the batch. `is_apart`: it has a chunk, which is in bulk/ at the entry's
 * `place`. `memory` is used. */
void log_row_put(struct kv_batch *to, const struct log_entry *e, bool is_apart, struct buf *memory);
/* ERR_CORRUPT, or what bulk_read() says. *ret is the caller's. Around it: bulk_enter(). */
int log_row_get(struct span value, partition_id p, log_seq seq, struct bulk *b,
		struct log_entry **ret);
/* Works like log_row_get(), but an unreadable chunk becomes zeros and sets *ret_is_lost. So does
 * any chunk if `b` is NULL. */
int log_row_get_despite_loss(struct span value, partition_id p, log_seq seq, struct bulk *b,
			     struct log_entry **ret, bool *ret_is_lost);
bool log_row_version(struct span value, uint64_t *ret);        /* false: it is none */
bool log_row_place(struct span value, struct bulk_place *ret); /* false: it has no chunk in bulk/ */

#endif
