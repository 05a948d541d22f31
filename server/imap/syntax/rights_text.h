/* rights_text.h: rights as letters (RFC 4314 2.1). "c" and "d" of RFC 2086 are taken for "kx" and
 * "te", and said beside any of these. Pure; any thread. */
#ifndef SERVER_IMAP_SYNTAX_RIGHTS_TEXT_H
#define SERVER_IMAP_SYNTAX_RIGHTS_TEXT_H

#include "storage/base/buf.h"
#include "storage/base/right_bits.h"

/* False: a letter is none of ours. */
bool rights_text_get(struct span text, unsigned *ret);
/* Append the letters; "" for none. */
void rights_text_put(struct buf *out, unsigned rights);

#endif
