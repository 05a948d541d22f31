/* sender_rule.h: the parts of rule JS1 that need no lookup; sender_check.h applies the whole rule.
 * Pure; thread: any. */
#ifndef SERVER_ADDRESSES_SENDER_RULE_H
#define SERVER_ADDRESSES_SENDER_RULE_H

#include "storage/base/bytes.h"

#include <stdbool.h>

struct config;

/* Returns the domain of the account's own address. `c` may be NULL. */
const char *sender_domain_of(const struct config *c, const char *account);

/* Returns true if accounts without a domain in their names may use `domain`. An empty lmtp.domains
 * accepts mail for every domain, but does not allow sending from every domain. */
bool sender_domain_is_local(const struct config *c, const char *domain);

/* Returns true if one of the `assigned` addresses, the result of mail_addresses_parse(), covers
 * `address`. */
bool sender_is_assigned(char *const *assigned, const char *address);

/* Returns true if `pattern`, an address or "*@domain", matches `address` with or without its
 * +detail suffix. */
bool sender_matches(const struct config *c, const char *pattern, const char *address);

/* Returns the address in the value of a From or Sender field, for g_free(). Returns NULL unless the
 * value contains exactly one unambiguous address. */
char *sender_of_field(struct span value);

#endif
