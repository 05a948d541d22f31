/* first_line.h: reads a secret that an operator has written into a file. Thread: any. */
#ifndef STORAGE_BASE_FIRST_LINE_H
#define STORAGE_BASE_FIRST_LINE_H

#include "storage/base/buf.h"

/* Sets *ret to the file's first line, without a byte-order mark and a line ending, for g_free().
 * Returns ERR_BAD_INPUT, with the reason in `why`, if the file cannot be read. */
int first_line_read(const char *file, char **ret, struct buf *why);

#endif
