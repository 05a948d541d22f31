/* phrase.h: what people type into a search field (RFC 8621 4.4.1): words that all have to be there,
 * and phrases in quotes. "word*" is "word": some webmails add that to each. Pure. */
#ifndef SERVER_JMAP_FORM_PHRASE_H
#define SERVER_JMAP_FORM_PHRASE_H

#include "storage/base/buf.h"

#include <stdbool.h>

/* Takes the next one from the front of *text. False: there is none. */
bool phrase_next(const char **text, struct buf *ret);

#endif
