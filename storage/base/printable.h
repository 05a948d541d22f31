/* printable.h: makes users' text safe for a terminal or for another program's log. Pure. */
#ifndef STORAGE_BASE_PRINTABLE_H
#define STORAGE_BASE_PRINTABLE_H

#include <stdbool.h>

/* Returns a copy in valid UTF-8, which the caller frees with g_free(). Control characters become
 * spaces, except for LF if `keeps_lines`. Format characters such as bidi overrides are removed. */
char *printable_text(const char *text, bool keeps_lines);

#endif
