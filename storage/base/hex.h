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

static inline void hex_put(struct buf *out, const void *at, size_t bytes)
{
	buf_reserve(out, 2 * bytes + 1);
	hex_write(out->at + out->bytes, at, bytes);
	out->bytes += 2 * bytes;
}

#endif
