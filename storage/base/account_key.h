/* account_key.h: the key of an account is the string in Op.account and Read.account. Its hash
 * selects the partition, and access rights, share records and subscriptions store it, so it never
 * changes. An account's first name is its key. If that name was released by a renamed account,
 * which still has it as its key, the new key is "NAME NUMBER". No name contains a blank. Pure;
 * thread: any. */
#ifndef STORAGE_BASE_ACCOUNT_KEY_H
#define STORAGE_BASE_ACCOUNT_KEY_H

#include "storage/base/arena.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum { FORMER_NAMES_MAX = 20 }; /* of one account */

/* Returns the key "NAME NUMBER". A very long name is truncated. No account has the number 0. */
char *account_key_numbered(const char *name, uint32_t number, struct arena *a);
/* Returns whether the key has the number 0. */
bool account_key_is_unused(const char *key);
/* Returns the name with which the account was created. */
struct span account_key_first_name(const char *key);

#endif
