/* json_text.h: a JSON value as text, without blanks. Jansson's own writer is slower: it looks
 * for cycles, of which answers have none, and checks all UTF-8 again. Pure. */
#ifndef SERVER_JMAP_FORM_JSON_TEXT_H
#define SERVER_JMAP_FORM_JSON_TEXT_H

#include "storage/base/buf.h"

#include <jansson.h>
#include <stdbool.h>

/* Writes a value in pieces. The writer holds a reference to the value, which must not change. */
struct json_writer;
struct json_writer *json_writer_new(json_t *value);
/* Appends text until `out` has at least `until_bytes`. Returns false if the text is complete. */
bool json_writer_put(struct json_writer *w, struct buf *out, size_t until_bytes);
/* Accepts NULL, leaves NULL. */
void json_writer_free(struct json_writer **w);

/* Estimates the memory that a value takes, in bytes. The estimate is also an upper bound for the
 * length of the value's text. A shared value counts each time that it occurs. */
size_t json_cost_bytes(const json_t *value);
/* Likewise for one member of an object, or for one item of an array if `name` is NULL. */
size_t json_member_cost_bytes(const char *name, const json_t *value);

#endif
