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

static inline char *put_two_digits(char *at, size_t v)
{
	memcpy(at, digit_pairs + 2 * v, 2);
	return at + 2;
}

static inline char *put_below_hundred(char *at, uint32_t v)
{
	if (v >= 10)
		return put_two_digits(at, v);
	*at = (char)('0' + v);
	return at + 1;
}

static inline char *put_below_ten_thousand(char *at, uint32_t v)
{
	return v < 100 ? put_below_hundred(at, v)
		       : put_two_digits(put_below_hundred(at, v / 100), v % 100);
}

char *decimal_put(char *at, uint64_t v)
{
	if (v < 10000)
		return put_below_ten_thousand(at, (uint32_t)v);
	uint64_t high = v / 10000;
	uint32_t low = (uint32_t)(v % 10000);

	at = high < 10000 ? put_below_ten_thousand(at, (uint32_t)high) : decimal_put(at, high);
	return put_two_digits(put_two_digits(at, low / 100), low % 100);
}

static __attribute__((noinline)) void put_u64_near_end(struct buf *b, uint64_t v)
{
	char digits[DECIMAL_MAX_BYTES];

	buf_put(b, digits, (size_t)(decimal_put(digits, v) - digits));
}

void buf_put_u64(struct buf *b, uint64_t v)
{
	if (b->capacity - b->bytes < DECIMAL_MAX_BYTES)
		put_u64_near_end(b, v);
	else
		b->bytes = (size_t)(decimal_put(b->at + b->bytes, v) - b->at);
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
