/* entry.h: one entry of a partition's log, immutable and shared by reference between the loop, the
 * log writer, the flusher and the table of what is young. The bytes are an encoded Tm__LogEntry
 * (proto/record.proto). */
#ifndef STORAGE_LOG_ENTRY_H
#define STORAGE_LOG_ENTRY_H

#include "proto/record.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"
#include "storage/bodies/bulk.h"

#include <stdatomic.h>
#include <stdbool.h>

struct log_entry {
	_Atomic uint32_t refs;

	/* Fixed when made; any thread may read. */
	bool is_huge; /* its memory is a block of huge_pool.h */
	partition_id partition;
	log_seq seq;
	uint64_t version; /* of the configuration in which it was first proposed */
	bool has_sum;
	uint64_t sum;  /* bulk_sum() of its chunk, taken while that was in the cache */
	bool may_wait; /* no client awaits its sync yet (log_bodies.h); set before it is shared */

	/* Where its chunk stands on this node (log_entry_chunk()), as soon as `placed` says so. The
	 * log writer's until then. */
	struct bulk_place place;
	_Atomic bool placed;

	/* The partition's loop sets it when it applies the entry (storage/state/flag_scope.h). */
	uint64_t flag_scope;

	size_t bytes;
	uint8_t *at; /* behind the struct */
};

/* One reference; `bytes` of `at` are the caller's to fill before anybody else sees it. */
struct log_entry *log_entry_alloc(partition_id p, log_seq seq, uint64_t version, size_t bytes);
/* The same with a copy of the bytes. Here and below, the chunk of log_entry_chunk() begins at a
 * page of memory, so that the disk can take it from there (storage/base/direct_write.h). */
struct log_entry *log_entry_new(partition_id p, log_seq seq, uint64_t version, struct span bytes);
/* The same with a copy of three parts, of which the second is the chunk, whose bulk_sum() is `sum`.
 * Partition, seq and version are the caller's to fill before anybody else sees the entry. */
struct log_entry *log_entry_join(const struct span parts[static 3], uint64_t sum);
/* The same, packed from the message. */
struct log_entry *log_entry_pack(partition_id p, log_seq seq, uint64_t version,
				 const Tm__LogEntry *e);
/* Prefetches the entry, and its bytes if it is a typical flag change. Accepts NULL. */
void log_entry_prefetch(const struct log_entry *e);
struct log_entry *log_entry_ref(struct log_entry *e); /* returns e */
void log_entry_unref(struct log_entry **e);           /* accepts NULL, leaves NULL */

static inline struct span log_entry_span(const struct log_entry *e)
{
	return span_of(e->at, e->bytes);
}

/* The chunk of a body that makes up most of the entry, where it stands in it; false: there is none
 * of BULK_CHUNK_MIN_BYTES or more. */
bool log_entry_chunk(const struct log_entry *e, struct span *ret);

/* Decoded into the arena, but for the chunk of log_entry_chunk(), which stays in the entry.
 * ERR_CORRUPT: bytes that are no log entry. */
int log_entry_decode(const struct log_entry *e, struct arena *a, Tm__LogEntry **ret);

#endif
