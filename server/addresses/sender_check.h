/* sender_check.h: decides whether an account may send from an address (rule JS1). It may if the
 * resolver returns it for RESOLVE_SENDER, or if the operator has assigned the address to it. An
 * account of a suspended domain may send from no address.
 *
 * Thread: the front's loop. */
#ifndef SERVER_ADDRESSES_SENDER_CHECK_H
#define SERVER_ADDRESSES_SENDER_CHECK_H

struct front;
struct sender_check;

enum sender_verdict { SENDER_ALLOWED, SENDER_DENIED, SENDER_UNAVAILABLE };

typedef void sender_check_then(void *data, enum sender_verdict verdict);

/* `name` is a normalized name of the account. A blocked account is denied. Copies both strings.
 * Calls `then` once, never from within this call, and then frees the check. */
struct sender_check *sender_check_start(struct front *f, const char *name, const char *address,
					sender_check_then *then, void *data);
/* Likewise for the account with this key, which may be blocked: a block stops neither master users
 * nor Sieve scripts. */
struct sender_check *sender_check_start_key(struct front *f, const char *key, const char *address,
					    sender_check_then *then, void *data);
/* Works like sender_check_start_key() for a DKIM signature, which no blocked account gets. */
struct sender_check *sender_check_start_signed(struct front *f, const char *key,
					       const char *address, sender_check_then *then,
					       void *data);
/* Cancels the callback. Accepts NULL, leaves NULL. Must not be called from `then` or after it. */
void sender_check_drop(struct sender_check **c);

#endif
