/* text.h: the messages of the load generator. Message n of a run is always the same, so that it can
 * be compared with what a server gives back. */
#ifndef OPS_LOADGEN_TEXT_H
#define OPS_LOADGEN_TEXT_H

#include "storage/base/buf.h"

#include <stdbool.h>
#include <stdint.h>

enum { TEXT_SIZE_MIN_BYTES = 256 };

/* Append message n, whose size lies between these (in bytes, at least TEXT_SIZE_MIN_BYTES). If
 * `text_bytes` is not 0, a larger message has only that much text, and an attachment. */
void text_put(struct buf *to, uint64_t n, unsigned size_min, unsigned size_max,
	      unsigned text_bytes);
unsigned text_size(uint64_t n, unsigned size_min, unsigned size_max);

/* Makes the functions above return the messages of a file in turn. Each ends with a NUL byte there.
 * Returns false if the file is unreadable or has another format, and otherwise their smallest and
 * largest size. Thread: main, before others start. */
bool text_load(const char *path, unsigned *ret_size_min, unsigned *ret_size_max);

#endif
