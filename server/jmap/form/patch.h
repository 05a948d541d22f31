/* patch.h: PatchObjects of /set (RFC 8620 5.3). Pure. */
#ifndef SERVER_JMAP_FORM_PATCH_H
#define SERVER_JMAP_FORM_PATCH_H

#include <jansson.h>

/* The object as it is after the patch, a new one. NULL: the patch is none. */
json_t *patch_apply(const json_t *object, const json_t *patch);

/* Returns the first name of a path without its escapes, for g_free(). */
char *patch_first_name(const char *path);

/* Adds a name to a set of property names, which is a JSON object. */
void property_add(json_t *properties, const char *name);
/* Adds to the set `properties` the members of `after` that differ from those of `before`, which may
 * be NULL, except for those in the NULL-terminated list `except`. */
void patch_differences(const json_t *before, const json_t *after, const char *const *except,
		       json_t *properties);

#endif
