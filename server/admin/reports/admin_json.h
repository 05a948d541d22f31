/* admin_json.h: what several pages do with JSON. Pure. Private to server/admin. */
#ifndef SERVER_ADMIN_REPORTS_ADMIN_JSON_H
#define SERVER_ADMIN_REPORTS_ADMIN_JSON_H

#include "storage/base/uidset.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ["a","b"] */
json_t *admin_json_strings(char *const *at, size_t count);
/* A member of an object; 0: it has none. */
json_int_t admin_json_number(const json_t *j, const char *key);
/* Returns "" if the object has no such string. */
const char *admin_json_text(const json_t *j, const char *key);
/* Adds the UIDs of a string such as "1:3,5" to the set. Returns false if `j` is anything else. */
bool admin_json_uids(const json_t *j, struct uidset *to);
/* null: 0 */
json_t *admin_json_or_null(json_int_t n);
/* A limit as people set it: a number above 0, null for none (UINT64_MAX), or "default" (`preset`).
 * 0 is no limit for some servers, and keeps everything out for others, which is never meant.
 * False: it is something else. */
bool admin_json_limit(const json_t *j, uint64_t preset, uint64_t *ret);
/* `compare` gets pointers to two json_t *, as from qsort(). */
void admin_json_sort(json_t *list, int (*compare)(const void *a, const void *b));

#endif
