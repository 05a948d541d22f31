/* byte_order_mark.h: the mark with which some programs begin UTF-8 text. Pure; any thread. */
#ifndef STORAGE_BASE_BYTE_ORDER_MARK_H
#define STORAGE_BASE_BYTE_ORDER_MARK_H

#include "storage/base/bytes.h"

static inline struct span without_byte_order_mark(struct span text)
{
	const struct span mark = span_str("\xef\xbb\xbf");

	if (text.bytes < mark.bytes || memcmp(text.at, mark.at, mark.bytes) != 0)
		return text;
	return span_of(text.at + mark.bytes, text.bytes - mark.bytes);
}

#endif
