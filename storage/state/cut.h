/* cut.h: committed entries of one partition become rows: the pure cut (rules S1 and S2).
 *
 * The entries (C, C'] go in, in order; out comes ONE batch with all their rows and the partition
 * row that says C'. Reads happen before the batch only, over an overlay of what the cut has done so
 * far: a copy's source rows, an expunged message's guid, who refers to a body. No clock, no random
 * source, no configuration: same state and entries, same rows on every replica.
 *
 *   CU1  an entry at or below C changes nothing (replay may begin early).
 *   CU2  of each row only the newest value of the cut is written.
 *   CU3  a body whose last reference goes becomes a candidate, one that gets a reference is none.
 *
 * Thread: the flusher, or who tests. */
#ifndef STORAGE_STATE_CUT_H
#define STORAGE_STATE_CUT_H

#include "storage/kv/keys.h"
#include "storage/kv/kv.h"
#include "storage/log/entry.h"
#include "storage/log/log.h"
#include "storage/state/deletions.h"
#include "storage/state/gone_rows.h"

#include <stdbool.h>

struct cut; /* opaque; used again for cut after cut */

/* What has happened to a mailbox. */
struct cut_news {
	account_id account;
	mailbox_id mailbox;
	uint32_t added, expunged; /* messages; those of a deleted mailbox count when it is purged */
	bool is_replaced;         /* it is deleted, or may have another UIDVALIDITY */
	bool changes_queue; /* of no mailbox: the account became a queue, or ceased to be one */
};

struct cut *cut_new(struct kv *state);
void cut_free(struct cut **c); /* accepts NULL, leaves NULL */
/* Rows of messages that go are left there, for who reads them. `g` outlives the cut. */
void cut_leave_rows(struct cut *c, struct gone_rows *g);

/* Start a cut: reads the partition row. OK, ERR_CORRUPT, or an error of the disk. */
int cut_begin(struct cut *c, struct pgen p);
/* The next entry. ERR_CORRUPT: it is not the next one, cannot be
 * decoded, or contradicts the stored state; the cut must be given up. */
int cut_add(struct cut *c, const struct log_entry *e);
/* No group of entries is open (entry_group.h): only then may the batch be written. */
bool cut_may_end(const struct cut *c);
/* Write the batch. With ERR_NO_SPACE it may be called again. */
int cut_write(struct cut *c);
/* C' as of the entries added so far. */
struct log_pos cut_applied(const struct cut *c);
size_t cut_rows(const struct cut *c);
/* Returns the size of the headers that the cut has copied. Entries do not contain these bytes. */
size_t cut_header_bytes(const struct cut *c);
/* Valid until the next cut_begin(). A mailbox may stand there several times. */
const struct cut_news *cut_news(const struct cut *c, size_t *count);
/* When the entries of this cut deleted something. Valid as long. */
const struct deletion_times *cut_deletions(const struct cut *c);

#endif
