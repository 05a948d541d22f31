/* chunk_line.h: the way of bodies and shapes into a partition, ahead of the op that makes messages
 * of them: chunks go out one after the other, and are durable when nothing is outstanding.
 * Thread: the loop of whoever sends. */
#ifndef REPLICATION_ROUTER_CHUNK_LINE_H
#define REPLICATION_ROUTER_CHUNK_LINE_H

#include "replication/router/router.h"

struct chunk_line; /* opaque */

/* `answered` is called after each chunk that was answered, never from within a call; it may drop
 * the line. Chunks share the deadline of the command (op_call.command_ms) until one is stored,
 * because that is progress (O11). */
struct chunk_line *chunk_line_new(struct router *r, const char *account, uint64_t command_ms,
				  void (*answered)(void *data), void *data);
/* What it brings from now on counts for the account, which may have too much already (WASTE). */
void chunk_line_counts(struct chunk_line *l);
/* Makes all further chunks part of a JMAP upload of this account. `is_last` must be set for the
 * final chunk, which is sent after all others were answered. */
void chunk_line_set_uploader(struct chunk_line *l, account_id uploader, bool is_last);
/* Copies what it is given. */
void chunk_line_put(struct chunk_line *l, guid g, bool shape, uint32_t n, struct span bytes);
/* Takes `bytes` over, and leaves an empty buffer there: one that it has done with, if there is.
 * It is a chunk of a body. `more`: the caller sends the next one without waiting for an answer. */
void chunk_line_give(struct chunk_line *l, guid g, uint32_t n, struct buf *bytes, bool more);
/* Chunks and bytes that are not answered yet. A chunk that is long overdue counts as answered. */
unsigned chunk_line_count(const struct chunk_line *l);
size_t chunk_line_bytes(const struct chunk_line *l);
/* Returns the size of all its buffers, including those that it keeps for reuse. */
size_t chunk_line_memory_bytes(const struct chunk_line *l);
/* DONE: none has failed. A chunk without a message is nothing: whatever came of it, nothing
 * happened. */
Tm__Outcome chunk_line_outcome(const struct chunk_line *l);
/* What is under way ends by itself. Accepts NULL, leaves NULL. */
void chunk_line_drop(struct chunk_line **l);

#endif
