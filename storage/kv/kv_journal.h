/* kv_journal.h: log/ as kv.h wants it: files that are written from their beginning to their end and
 * then again, and an index of them in memory.
 *
 * Every batch is one write into a file that is already there in its whole length, and one
 * fdatasync, which then has nothing to do but to bring those bytes to the disk: no size, no new
 * blocks. What is read comes from the files.
 *
 * It has kv_get(), kv_iterate(), kv_last() and batches, without snapshots. Keys have up to
 * JOURNAL_KEY_MAX_BYTES. A write is the log writer's alone, as is kv_tidy(), which gives back files
 * that are kept for later if there is little room; reads are anybody's. */
#ifndef STORAGE_KV_KV_JOURNAL_H
#define STORAGE_KV_KV_JOURNAL_H

#include "storage/base/buf.h"
#include "storage/kv/kv.h"

struct kv_journal_options {
	const char *dir;        /* made if it is not there; its parent must exist */
	uint32_t segment_bytes; /* of each file; 0: JOURNAL_SEGMENT_BYTES */
	bool read_only;         /* no file changes, and a missing directory is an empty log */
};

/* What is there after a damage is what was there at some moment before: the marks know what is
 * missing. On failure `why` says what failed. On 0 *ret owns it: kv_close(). */
int kv_journal_open(const struct kv_journal_options *o, struct kv **ret, struct buf *why);

#endif
