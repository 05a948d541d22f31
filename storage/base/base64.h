/* base64.h: RFC 4648 section 4, strictly: padded, no other characters, no spare bits. Pure. */
#ifndef STORAGE_BASE_BASE64_H
#define STORAGE_BASE_BASE64_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

void base64_put(struct buf *out, struct span bytes);
/* Append the decoded bytes. ERR_BAD_INPUT, `out` unchanged: it is not base64. */
int base64_take(struct span text, struct buf *out);

/* The same for base64url (section 5), which is written without padding and read with or without. */
void base64url_put(struct buf *out, struct span bytes);
int base64url_take(struct span text, struct buf *out);

/* The value of a digit, 0 to 63; -1: it is none. */
int base64_digit(char c);

#endif
