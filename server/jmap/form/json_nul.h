/* json_nul.h: U+0000 in requests. It is valid JSON, but no stored text may contain it, and a C
 * string would end there. Pure. */
#ifndef SERVER_JMAP_FORM_JSON_NUL_H
#define SERVER_JMAP_FORM_JSON_NUL_H

#include "storage/base/buf.h"

#include <jansson.h>

/* Returns the text of a string, or NULL for a string with U+0000 and for any other value. */
const char *json_c_string(const json_t *value);

/* Replaces each string with U+0000 in the object `arguments` with a fraction, which is a valid
 * value of no argument or property. The method then refuses exactly that argument or property.
 * Nested values that change are copied first. Returns whether it has replaced a string. */
bool json_invalidate_nul(json_t *arguments);

/* Appends a JSON text with U+FFFD instead of each U+0000 in a member name, which Jansson cannot
 * parse. No id, keyword or property name is valid with either character. */
void json_put_without_nul_names(struct buf *out, struct span text);

#endif
