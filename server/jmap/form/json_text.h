/* json_text.h: a JSON value as text, without blanks. Jansson's own writer is slower: it looks
 * for cycles, of which answers have none, and checks all UTF-8 again. Pure. */
#ifndef SERVER_JMAP_FORM_JSON_TEXT_H
#define SERVER_JMAP_FORM_JSON_TEXT_H

#include "storage/base/buf.h"

#include <jansson.h>

void json_text_put(struct buf *out, const json_t *value);

#endif
