/* account_address.h: an account's own mail addresses, as opposed to its aliases. Pure; thread:
 * any. */
#ifndef SERVER_ADDRESSES_ACCOUNT_ADDRESS_H
#define SERVER_ADDRESSES_ACCOUNT_ADDRESS_H

#include "proto/row.pb-c.h"

#include <stdbool.h>

struct config;

/* Returns the address of the account `name`, unquoted and with an ASCII domain, for g_free().
 * `detail` may be NULL. */
char *account_address(const struct config *c, const char *name, const char *detail);
/* Returns whether the address, with or without its detail, is one of the account's names. */
bool account_has_address(const struct config *c, const Tm__AccountRow *row, const char *address);

#endif
