/* hex.h: bytes as hexadecimal digits, in lower case. Pure. */
#ifndef STORAGE_BASE_HEX_H
#define STORAGE_BASE_HEX_H

#include "storage/base/buf.h"

/* Twice as many digits, and a NUL. */
static inline void hex_write(char *out, const void *at, size_t bytes)
{
	for (const uint8_t *p = at; bytes > 0; bytes--, p++) {
		*out++ = "0123456789abcdef"[*p >> 4];
		*out++ = "0123456789abcdef"[*p & 15];
	}
	*out = '\0';
}

/* Reads twice as many digits. Returns false if `text` does not begin with that many. */
static inline bool hex_read(const char *text, uint8_t *out, size_t bytes)
{
	for (size_t i = 0; i < 2 * bytes; i++) {
		char c = text[i];
		int digit = c >= '0' && c <= '9'   ? c - '0'
			    : c >= 'a' && c <= 'f' ? c - 'a' + 10
						   : -1;

		if (digit < 0)
			return false;
		out[i / 2] = (uint8_t)(i % 2 == 0 ? digit << 4 : out[i / 2] | digit);
	}
	return true;
}

static inline void hex_put(struct buf *out, const void *at, size_t bytes)
{
	buf_reserve(out, 2 * bytes + 1);
	hex_write(out->at + out->bytes, at, bytes);
	out->bytes += 2 * bytes;
}

#endif
