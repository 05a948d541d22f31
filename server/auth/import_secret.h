/* import_secret.h: with what a tool logs in that brings mail of another server. The admin port
 * gives a secret for one account, which only this process knows how to check, for a few minutes; so
 * a tool needs no password, and works before the account has one.
 *
 * The client says AUTHENTICATE with IMPORT_MECHANISM, which no capability names, and in one message
 * the account, a NUL and the secret. Thread: any. */
#ifndef SERVER_AUTH_IMPORT_SECRET_H
#define SERVER_AUTH_IMPORT_SECRET_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

#define IMPORT_MECHANISM "X-TIDEMARK-IMPORT"

enum { IMPORT_KEY_BYTES = 32, IMPORT_SECRET_SECONDS = 300 };

/* Append it, in hexadecimal. `account`: normalised; `now_ms`: boot time. */
void import_secret_put(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
		       account_id id, uint64_t now_ms, struct buf *out);
/* Returns whether the secret was issued for this name and has not expired. If so, *ret is the id of
 * the account that it was issued for, which the caller must compare with the account's row. */
bool import_secret_opens(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
			 struct span secret, uint64_t now_ms, account_id *ret);

#endif
