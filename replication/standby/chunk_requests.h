/* chunk_requests.h: the chunks that nodes request from the standby, and its answers (SB9).
 *
 * The standby may call any node, so both meet in the memory of the leader of partition 0. A node
 * repeats its request until it has the answer, which also covers a full table and a failover.
 *
 * Thread: the partition's loop. */
#ifndef REPLICATION_STANDBY_CHUNK_REQUESTS_H
#define REPLICATION_STANDBY_CHUNK_REQUESTS_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"

#include <glib.h>

/* Its owner zeroes it. */
struct chunk_requests {
	GQueue waiting; /* oldest first */
};

/* Adds or renews a request. Returns true if it is answered; *ret is then the chunk, in `a`. */
bool chunk_requests_poll(struct chunk_requests *r, const Tm__StandbyChunk *wanted, uint64_t now_ms,
			 struct arena *a, ProtobufCBinaryData *ret);
/* Returns the oldest unanswered request, which is valid until the next call, or NULL. */
Tm__StandbyChunk *chunk_requests_next(const struct chunk_requests *r);
/* Ignores an answer that no request waits for. */
void chunk_requests_answer(struct chunk_requests *r, const Tm__StandbyChunk *answer);
/* Deletes the requests that are no longer repeated. UINT64_MAX deletes all. */
void chunk_requests_expire(struct chunk_requests *r, uint64_t now_ms);

#endif
