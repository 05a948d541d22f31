#include "storage/base/buf.h"

#include "storage/base/mem.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

void buf_free(struct buf *b)
{
	if (b->at == NULL) /* mostly, where a connection has nothing to keep */
		return;
	free(b->at);
	*b = (struct buf){ 0 };
}

void buf_reset(struct buf *b)
{
	b->bytes = 0;
}

void buf_grow(struct buf *b, size_t more)
{
	size_t want = b->bytes + more;
	size_t capacity = b->capacity == 0 ? 256 : b->capacity;

	while (capacity < want)
		capacity *= 2;

	char *at = mem_resize(b->at, capacity, 1);
	b->at = at;
	b->capacity = capacity;
}

void buf_put_u64(struct buf *b, uint64_t v)
{
	size_t digits = 1;

	for (uint64_t left = v; left >= 10; left /= 10)
		digits++;
	buf_reserve(b, digits);
	b->bytes += digits;
	for (char *at = b->at + b->bytes; digits > 0; digits--, v /= 10)
		*--at = (char)('0' + v % 10);
}

void buf_put_varint(struct buf *b, uint64_t v)
{
	uint8_t bytes[10];

	buf_put(b, bytes, varint_put(bytes, v));
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
	va_list ap;

	buf_reserve(b, 1);
	va_start(ap, fmt);
	int n = vsnprintf(b->at + b->bytes, b->capacity - b->bytes, fmt, ap);
	va_end(ap);
	assert(n >= 0);

	if ((size_t)n >= b->capacity - b->bytes) {
		buf_reserve(b, (size_t)n + 1);
		va_start(ap, fmt);
		int written = vsnprintf(b->at + b->bytes, (size_t)n + 1, fmt, ap);
		va_end(ap);
		assert(written == n);
	}
	b->bytes += (size_t)n;
}

void buf_drop_front(struct buf *b, size_t n)
{
	assert(n <= b->bytes);
	if (n == 0)
		return;
	memmove(b->at, b->at + n, b->bytes - n);
	b->bytes -= n;
}
