/* sender_rule.h: decides from which addresses an account may send (rule JS1), for JMAP submissions
 * and for the messages that Sieve scripts compose.
 *
 * An account may send from the addresses that LMTP delivers to it, and from the addresses that the
 * operator has assigned to it. The functions here do no I/O; any thread may call them. */
#ifndef SERVER_AUTH_SENDER_RULE_H
#define SERVER_AUTH_SENDER_RULE_H

#include "storage/base/bytes.h"

#include <stdbool.h>

struct config;

/* Returns the domain of the account's own address. `c` may be NULL. */
const char *sender_domain_of(const struct config *c, const char *account);

/* Returns NULL if `account` must not send from `address`. Otherwise returns the names of the
 * accounts that have a stronger claim to the address: sending is allowed only if none of them
 * exists. The caller frees the list with g_strfreev().
 *
 * `assigned` is the result of mail_addresses_parse(). `c` and `address` may be NULL. */
char **sender_rivals(const struct config *c, const char *account, char *const *assigned,
		     const char *address);

/* Returns true if `pattern`, an address or "*@domain", matches `address` with or without its
 * +detail suffix. */
bool sender_matches(const char *pattern, const char *address);

/* Returns the address in the value of a From or Sender field, for g_free(). Returns NULL unless the
 * value contains exactly one unambiguous address. */
char *sender_of_field(struct span value);

#endif
