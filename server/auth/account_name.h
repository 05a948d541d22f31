/* account_name.h: what an account may be called, and its normal form. Pure; any thread. */
#ifndef SERVER_AUTH_ACCOUNT_NAME_H
#define SERVER_AUTH_ACCOUNT_NAME_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>

/* Append the lower case, NFC form of `raw`: what names the account in ops, reads and partitions.
 * ERR_BAD_INPUT, `out` unchanged: empty, not UTF-8, beyond ACCOUNT_NAME_MAX_BYTES, or with a
 * control character, a blank of any kind or a slash. */
int account_name_normalise(struct span raw, struct buf *out);

/* Returns the UTF-8 text with a hyphen for each character that no name can have, for g_free(). */
char *account_name_hyphenated(const char *text);

/* Returns the normalised `name` with its domain in the other spelling, for g_free():
 * kim@bücher.example for kim@xn--bcher-kva.example, and the reverse. Returns NULL if the name has
 * no international domain. An account is stored under the spelling that it was created with, and
 * the other spelling refers to it unless that is the name of a second account. */
char *account_name_respelled(const char *name);
/* Returns true if two normalised names differ at most in the spelling of their domains. */
bool account_name_same(const char *a, const char *b);

/* May a new account be called so? `name` was normalised. NULL: yes; else why not, for people. Those
 * that exist keep their names.
 *
 * PRECIS' UsernameCaseMapped (RFC 8265 3.3) with what it leaves to the application: nothing
 * invisible, no two scripts in one word (UTS 39, "highly restrictive"), and nothing that a command
 * line takes for something else. */
const char *account_name_fault(struct span name);

#endif
