/* arena.h: memory that dies all at once. Each command has one. Blocks are kept
 * over a reset up to ARENA_KEEP_BYTES, so that the next command allocates nothing. */
#ifndef STORAGE_BASE_ARENA_H
#define STORAGE_BASE_ARENA_H

#include "storage/base/bytes.h"

#include <assert.h>
#include <protobuf-c/protobuf-c.h>
#include <stddef.h>

enum { ARENA_ALIGN_BYTES = 16 };

struct arena_block;

struct arena {
	struct arena_block *blocks; /* newest first */
	char *next;                 /* the unused part of the newest block */
	size_t left_bytes;
	size_t used_bytes;     /* since the last reset */
	ProtobufCAllocator pb; /* hand &a->pb to protobuf-c's unpack; never free what it made */
};

void arena_init(struct arena *a);
/* For the few arenas of a thread that are reset all the time: they keep a block of 16 KiB. */
void arena_init_large(struct arena *a);
void arena_free(struct arena *a);
/* As arena_free(), and nothing of it stays in memory: there was a password or a hash in it. */
void arena_wipe(struct arena *a);
void arena_reset(struct arena *a);
/* For arena_alloc(): starts a block with room for `bytes`. */
void arena_add_block(struct arena *a, size_t bytes);

/* Never NULL; 16-byte aligned, not cleared. The caller keeps `used_bytes` within its bound. */
static inline void *arena_alloc(struct arena *a, size_t bytes)
{
	assert(bytes < (size_t)1 << 40);
	bytes = (bytes + ARENA_ALIGN_BYTES - 1) & ~(size_t)(ARENA_ALIGN_BYTES - 1);
	if (a->blocks == NULL || a->left_bytes < bytes)
		arena_add_block(a, bytes);

	void *at = a->next;
	a->next += bytes;
	a->left_bytes -= bytes;
	a->used_bytes += bytes;
	return at;
}

void *arena_zalloc(struct arena *a, size_t bytes);
/* A copy with a NUL behind it that `bytes` does not count. */
struct span arena_copy(struct arena *a, struct span s);
char *arena_strdup(struct arena *a, struct span s);
/* As arena_copy(), for a field of a message. */
ProtobufCBinaryData arena_copy_bytes(struct arena *a, struct span s);
/* Room for one more behind the `count` things of so many bytes at `at`, which only grow by this:
 * the same place, or a copy with twice the room. */
void *arena_more(struct arena *a, void *at, size_t count, size_t bytes);
/* A copy of a whole message, with all that it points to. */
void *arena_copy_message(struct arena *a, const ProtobufCMessage *m);
/* Put a new message, initialised, where `to` keeps its field of this number. */
void arena_add_member(struct arena *a, ProtobufCMessage *to, unsigned field);

#endif
