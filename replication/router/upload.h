/* upload.h: a message on its way from a client into a partition (A1). Up to
 * MESSAGE_INLINE_MAX_BYTES stays here and goes into the Append; what is larger goes ahead in
 * chunks while it still arrives, at most UPLOAD_WINDOW_CHUNKS unacknowledged, or
 * up to UPLOAD_WIDE_WINDOW_CHUNKS while the loop has little else to do. It asks the replicas for a
 * sync only after half of that window, and at its end. Of what is durable only the thread hashes
 * stay in memory. The MIME scanner (storage/mail/mime_scan.h) runs over the same bytes, once.
 *
 * An upload charges its memory to owner.payer. If memory is tight, the window shrinks to one chunk.
 * If even that is refused, the upload discards its input and ends with UNAVAILABLE.
 * Thread: the loop of the session that uploads. */
#ifndef REPLICATION_ROUTER_UPLOAD_H
#define REPLICATION_ROUTER_UPLOAD_H

#include "proto/op.pb-c.h"
#include "replication/router/router.h"
#include "storage/base/memory_budget.h"
#include "storage/mail/binary_parts.h"

struct upload; /* opaque */

struct upload_owner {
	void *data;
	/* A window that was full has room again: read the socket on. */
	void (*ready)(void *data);
	/* After upload_finish(): all chunks are durable, the message may be appended (outcome
	 * DONE), or it cannot be (UNAVAILABLE, ...). */
	void (*stored)(void *data, Tm__Outcome outcome);
	/* Counts what is in memory until it is durable, of all uploads that share it. NULL: nobody
	 * asks. */
	size_t *unstored_bytes;
	/* It counts for the account, whose owner uploads it (PutChunk). */
	bool counts;
	struct memory_payer payer; /* copied */
	uint64_t command_ms;       /* as in op_call; 0 if no request of the command precedes it */
};

/* Begin a message of `bytes` (0: not known yet, LMTP) for `account`. `in_chunks` forces chunks
 * also for a small body and shape (an Append of several messages that would not fit one entry).
 * Never fails.*/
struct upload *upload_begin(struct router *r, const char *account, uint64_t bytes, bool in_chunks,
			    const struct upload_owner *owner);
/* Makes it a JMAP upload with this guid, which counts toward the upload quota of `uploader`. Such
 * an upload is not scanned, and never becomes a message. Call it before the first upload_put(). */
void upload_set_blob(struct upload *u, guid g, account_id uploader);
/* The next bytes. False: the window is full; they were taken all the same, but do not read the
 * socket on before owner->ready. */
bool upload_put(struct upload *u, struct span bytes);
bool upload_is_full(const struct upload *u);
/* Returns DONE unless the upload has already failed. */
Tm__Outcome upload_outcome(const struct upload *u);
/* All bytes came. owner->stored is called once; from within this call if nothing is outstanding. */
void upload_finish(struct upload *u);
/* Does it hold a NUL, so far? */
bool upload_has_nul(const struct upload *u);
/* After upload_finish(): the parts with a NUL. NULL: not all of these can be stored otherwise. */
const struct binary_parts *upload_binary_parts(const struct upload *u);
/* After stored(DONE): what was put, so that it can be read once more. Of a body that went ahead in
 * chunks `bytes` is NULL, and the partition has it (ReadBody). */
struct uploaded {
	guid guid;
	uint64_t size;
	const char *bytes;
};
struct uploaded upload_body(const struct upload *u);
/* Fill guid, size, body or chunks, shape and thread hashes of `m`, allocated from `a` or owned by
 * the upload, which must live until the Append was answered. Only after stored(DONE). */
void upload_fill(struct upload *u, struct arena *a, Tm__AppendMessage *m);
/* Forget it; chunks that were stored are collected. Accepts NULL, leaves NULL. Safe at any time. */
void upload_drop(struct upload **u);

#endif
