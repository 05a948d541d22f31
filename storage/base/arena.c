#include "storage/base/arena.h"

#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>

enum { ARENA_BLOCK_BYTES = 2048, ARENA_KEEP_BYTES = 16 * 1024 };

struct arena_block {
	struct arena_block *next;
	size_t capacity;
	char bytes[];
};
static_assert(sizeof(struct arena_block) % ARENA_ALIGN_BYTES == 0, "the first byte is aligned");

static void *pb_alloc(void *data, size_t bytes)
{
	return arena_alloc(data, bytes);
}

static void pb_free(void *data, void *at)
{
	(void)data; /* dies with the arena */
	(void)at;
}

void arena_init(struct arena *a)
{
	*a = (struct arena){ 0 };
	a->pb = (ProtobufCAllocator){ pb_alloc, pb_free, a };
}

void arena_init_large(struct arena *a)
{
	arena_init(a);
	arena_add_block(a, ARENA_KEEP_BYTES);
}

void arena_free(struct arena *a)
{
	while (a->blocks != NULL) {
		struct arena_block *b = a->blocks;

		a->blocks = b->next;
		free(b);
	}
	a->left_bytes = 0;
	a->used_bytes = 0;
}

void arena_wipe(struct arena *a)
{
	for (struct arena_block *b = a->blocks; b != NULL; b = b->next)
		explicit_bzero(b->bytes, b->capacity);
	arena_free(a);
}

void arena_reset(struct arena *a)
{
	while (a->blocks != NULL &&
	       (a->blocks->next != NULL || a->blocks->capacity > ARENA_KEEP_BYTES)) {
		struct arena_block *b = a->blocks;

		a->blocks = b->next;
		free(b);
	}
	a->left_bytes = a->blocks == NULL ? 0 : a->blocks->capacity;
	a->next = a->blocks == NULL ? NULL : a->blocks->bytes;
	a->used_bytes = 0;
}

void arena_add_block(struct arena *a, size_t bytes)
{
	size_t capacity = bytes > ARENA_BLOCK_BYTES ? bytes : ARENA_BLOCK_BYTES;

	if (a->blocks != NULL && capacity < 2 * a->blocks->capacity &&
	    a->blocks->capacity < 64 * 1024)
		capacity = 2 * a->blocks->capacity;
	struct arena_block *b = mem_alloc(sizeof(*b) + capacity);
	*b = (struct arena_block){ .next = a->blocks, .capacity = capacity };
	a->blocks = b;
	a->next = b->bytes;
	a->left_bytes = capacity;
}

void *arena_zalloc(struct arena *a, size_t bytes)
{
	void *at = arena_alloc(a, bytes);

	memset(at, 0, bytes);
	return at;
}

struct span arena_copy(struct arena *a, struct span s)
{
	char *at = arena_alloc(a, s.bytes + 1);

	if (s.bytes != 0)
		memcpy(at, s.at, s.bytes);
	at[s.bytes] = '\0';
	return span_of(at, s.bytes);
}

char *arena_strdup(struct arena *a, struct span s)
{
	char *at = arena_alloc(a, s.bytes + 1);

	if (s.bytes != 0)
		memcpy(at, s.at, s.bytes);
	at[s.bytes] = '\0';
	return at;
}

ProtobufCBinaryData arena_copy_bytes(struct arena *a, struct span s)
{
	return (ProtobufCBinaryData){ s.bytes, (uint8_t *)arena_strdup(a, s) };
}

void *arena_more(struct arena *a, void *at, size_t count, size_t bytes)
{
	if ((count & (count - 1)) != 0) /* not 0, 1, 2, 4, ...: it is not full */
		return at;
	void *more = arena_alloc(a, (count == 0 ? 1 : 2 * count) * bytes);
	if (count > 0)
		memcpy(more, at, count * bytes);
	return more;
}

void *arena_copy_message(struct arena *a, const ProtobufCMessage *m)
{
	return decode_arena(m->descriptor, a, encode_arena(a, m));
}

void arena_add_member(struct arena *a, ProtobufCMessage *to, unsigned field)
{
	const ProtobufCFieldDescriptor *f =
		protobuf_c_message_descriptor_get_field(to->descriptor, field);
	const ProtobufCMessageDescriptor *d = f->descriptor;
	void *m = arena_alloc(a, d->sizeof_message);

	d->message_init(m);
	*(void **)((char *)to + f->offset) = m;
}
