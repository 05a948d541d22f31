/* erasure_file.h: DIR/erasure, the eraser's memory across restarts. The file contains only numbers.
 * Without it the eraser assumes that no deletion was ever erased.
 *
 * Format 1: the line "tidemark-erasure 1", big-endian numbers of 8 bytes in the order of the structs
 * below, and the XXH3 of all preceding bytes. After the first request, the requests and the
 * partitions' collections precede the checksum. Releases before 0.15.0 ignore such a file.
 *
 * Thread: any one. */
#ifndef STORAGE_ERASE_ERASURE_FILE_H
#define STORAGE_ERASE_ERASURE_FILE_H

#include "storage/base/limits.h"
#include "storage/kv/kv.h"

enum { ERASER_REQUESTS_MAX = 64 }; /* an older request starts again when it is repeated */

struct erasure_request {
	uint64_t id;
	uint64_t number; /* counts from 1 */
	int64_t when;
};

struct erasure_requests {
	uint64_t count;
	uint64_t collected; /* so many preceded a collection that has ended */
	uint64_t served;    /* and its pass */
	struct erasure_request ring[ERASER_REQUESTS_MAX];
};

/* Times are in unix seconds, and 0 means none. */
struct erasure_partition {
	int64_t generation;
	int64_t deleted_accounts; /* that are erased or pending */
	int64_t saved_in_sync_at; /* an earlier value of the next field */
	int64_t in_sync_at;       /* 0 if this node has no copy; not in the file */
	/* ER4: from this entry on, no row belongs to what was deleted before this time. */
	uint64_t collected_seq;
	int64_t collected_at;
};

struct erasure_state {
	int64_t pending;         /* the oldest deletion that no round covers yet */
	int64_t running;         /* the oldest deletion that the current round covers */
	int64_t is_collected;    /* 1 if the round has reached its pass */
	int64_t newest_message;  /* the newest deletion of a message */
	int64_t history_from;    /* history since then may quote deleted messages after a pass */
	int64_t requested;       /* deletions up to this time are due immediately */
	int64_t tracks_messages; /* 1 if deletions of messages become pending */
	struct kv_erasure state, index; /* the progress of the current pass */

	struct erasure_requests requests;

	unsigned partition_count;
	struct erasure_partition *partitions;
};

/* Compares two numbers of deleted accounts of a partition. They include the account ids that each
 * renewal of UIDVALIDITY skips. */
static inline bool erasure_has_new_deletions(uint64_t before, uint64_t after)
{
	return after > before && (after - before) % LOSS_MARGIN != 0;
}

/* Fills in *s, whose partitions are allocated. Leaves *s unchanged and returns false if the file is
 * missing or damaged. */
bool erasure_file_read(const char *dir, struct erasure_state *s);
/* Returns the file's contents for erasure_file_write(), in *ret. */
void erasure_file_encode(const struct erasure_state *s, struct buf *ret);
/* OK, ERR_NO_SPACE or ERR_IO. */
int erasure_file_write(const char *dir, struct span contents);

#endif
