/* import_secret.h: with what a tool logs in that brings mail of another server. The admin port
 * gives a secret for one account, which only this process knows how to check, for a few minutes; so
 * a tool needs no password, and works before the account has one. Like a session, a secret ends
 * when the account's credentials change; these include its block and its networks.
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

/* The account that a secret was issued for, as it was at that time. */
struct import_grant {
	account_id id;
	uint64_t credentials; /* account_credentials() */
};

/* Append it, in hexadecimal. `account`: normalised; `now_ms`: boot time. */
void import_secret_put(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
		       struct import_grant grant, uint64_t now_ms, struct buf *out);
/* Returns whether the secret was issued for this name and has not expired. If so, the caller must
 * compare *ret with the account's row. */
bool import_secret_opens(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
			 struct span secret, uint64_t now_ms, struct import_grant *ret);

#endif
