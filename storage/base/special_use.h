/* special_use.h: the names of the special uses (RFC 6154, RFC 8457). Pure; any thread. */
#ifndef STORAGE_BASE_SPECIAL_USE_H
#define STORAGE_BASE_SPECIAL_USE_H

#include "storage/base/buf.h"
#include "storage/base/flag_bits.h"

/* "\Drafts", in any case -> USE_DRAFTS; 0: not known. */
unsigned special_use_bit(struct span name);
/* Append "\Drafts \Trash", in the order of the bits; nothing if there are none. */
void special_use_put(struct buf *out, unsigned uses);
/* The same backwards, as a whole. False: something in it is not known. */
bool special_use_parse(struct span names, unsigned *ret);
/* What a mailbox called so (UTF-8, NFC) is obviously for, in the languages of common mail programs;
 * 0: nothing. */
unsigned special_use_of_name(const char *name);

#endif
