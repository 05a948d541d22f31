/* names.h: lists of names, as messages have them, many of them by name: sorted by their bytes.
 * Pure; thread: any. */
#ifndef STORAGE_BASE_NAMES_H
#define STORAGE_BASE_NAMES_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>

void names_sort(char **names, size_t count);
/* Is it among these, which are by name? There may be ten thousands, and a loop waits for this. */
bool names_have(char *const *names, size_t count, const char *name);
/* Is such a name of a mailbox among these, or a level above it? */
bool names_have_level(char *const *names, size_t count, struct span name);
/* With a NULL at the end: g_strfreev(). */
char **names_copy(char *const *names, size_t count);

#endif
