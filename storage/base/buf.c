#include "storage/base/buf.h"

#include "storage/base/mem.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define TEN(d) d "0" d "1" d "2" d "3" d "4" d "5" d "6" d "7" d "8" d "9"
static const char digit_pairs[] =
	TEN("0") TEN("1") TEN("2") TEN("3") TEN("4") TEN("5") TEN("6") TEN("7") TEN("8") TEN("9");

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

/* Answers are mostly numbers: two digits cost one division. */
void buf_put_u64(struct buf *b, uint64_t v)
{
	size_t digits = 1;

	for (uint64_t above = 10; digits < 20 && v >= above; above *= 10)
		digits++;
	buf_reserve(b, digits);
	b->bytes += digits;
	char *at = b->at + b->bytes;

	for (; v >= 10; v /= 100, digits -= 2) {
		at -= 2;
		memcpy(at, digit_pairs + 2 * (v % 100), 2);
	}
	if (digits > 0)
		at[-1] = (char)('0' + v);
}

void buf_put_varint(struct buf *b, uint64_t v)
{
	buf_reserve(b, 10);
	b->bytes += varint_put((uint8_t *)b->at + b->bytes, v);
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
