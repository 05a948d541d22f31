/* patch.h: PatchObjects of /set (RFC 8620 5.3). Pure. */
#ifndef SERVER_JMAP_FORM_PATCH_H
#define SERVER_JMAP_FORM_PATCH_H

#include <jansson.h>

/* The object as it is after the patch, a new one. NULL: the patch is none. */
json_t *patch_apply(const json_t *object, const json_t *patch);

/* The first member that differs, of those that are in one of them; NULL: none. Those in `except`
 * (ends with NULL) may. */
const char *patch_difference(const json_t *before, const json_t *after, const char *const *except);

#endif
