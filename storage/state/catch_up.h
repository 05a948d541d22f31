/* catch_up.h: rows of state/ that were only in memory come back from the log (rule S6: it is never
 * cut before they are on the disk).
 *
 * In the flow: an error that may pass -> kv_reopen() -> [the entries above C, partition by
 * partition] -> kv_replace(). Thread: the flusher, the only one that writes these rows. */
#ifndef STORAGE_STATE_CATCH_UP_H
#define STORAGE_STATE_CATCH_UP_H

#include "storage/kv/keys.h"
#include "storage/kv/kv.h"
#include "storage/log/log.h"

/* Bring the rows of `p` in `state` up to `to`, which the log has. OK, ERR_NO_SPACE, ERR_IO,
 * ERR_CORRUPT: the log cannot say. A chunk that is unreadable in bulk/ becomes a lost one. */
int catch_up(struct kv *state, struct log *l, struct pgen p, log_seq to);
/* Brings the rows durably up to the last entry after `applied` and up to `committed` whose chunk is
 * unreadable, so that log_read() can deliver the rest. The flusher must not write this partition
 * yet. Returns ERR_NOT_FOUND if there is no such entry. */
int catch_up_past_lost_chunks(struct kv *state, struct log *l, struct pgen p, log_seq applied,
			      log_seq committed);

#endif
