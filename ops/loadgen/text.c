#include "ops/loadgen/text.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { LINE_BYTES = 76 };

static char drawn[1024 * 1024]; /* fixed once it is drawn */
static pthread_once_t is_drawn = PTHREAD_ONCE_INIT;

static uint64_t mix(uint64_t n)
{
	n = (n + 1) * 0x9e3779b97f4a7c15u;
	n ^= n >> 32;
	n *= 0xd6e8feb86659fd93u;
	return n ^ (n >> 32);
}

unsigned text_size(uint64_t n, unsigned size_min, unsigned size_max)
{
	return size_min + (unsigned)(mix(n) % (size_max - size_min + 1));
}

/* Letters and blanks as in words, so that they do not compress to nothing. */
static void draw_letters(void)
{
	static const char letters[] =
		"etaoin shrdlu etaoin cmfwyp vbgkqj xz etaoin shrdlu ETAOIN 01234";

	for (size_t i = 0; i < sizeof(drawn); i++)
		drawn[i] = letters[mix(i) & 63];
}

/* Lines cut out of what was drawn, each at a place that n and its number determine: the generator
 * has better things to do with its time than to draw each letter. */
static void put_lines(struct buf *to, uint64_t n, size_t bytes)
{
	(void)pthread_once(&is_drawn, draw_letters);
	for (uint64_t line = 0; bytes > 0; line++) {
		const char *from = drawn + mix(n ^ (line << 32)) % (sizeof(drawn) - LINE_BYTES);
		size_t some = bytes < LINE_BYTES ? bytes : LINE_BYTES;

		buf_put(to, from, LINE_BYTES); /* a constant length is copied much faster */
		to->bytes -= LINE_BYTES - some;
		bytes -= some;
		if (bytes < 3) /* no line of nothing, and no CR alone */
			continue;
		buf_put(to, "\r\n", 2);
		bytes -= 2;
	}
}

void text_put(struct buf *to, uint64_t n, unsigned size_min, unsigned size_max)
{
	size_t start = to->bytes, size = text_size(n, size_min, size_max);

	buf_printf(to,
		   "From: sender@example.org\r\nTo: receiver@example.org\r\n"
		   "Subject: message %llu\r\nMessage-ID: <%llu@bench.example.org>\r\n"
		   "Date: Thu, 01 Jan 2026 00:00:00 +0000\r\n\r\n",
		   (unsigned long long)n, (unsigned long long)n);
	put_lines(to, n, size - (to->bytes - start) - 2);
	buf_puts(to, "\r\n");
}
