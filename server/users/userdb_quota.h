/* userdb_quota.h: reads an account's quota from the fields of a Dovecot userdb entry: quota_rule of
 * Dovecot 2.3, and quota_storage_size and quota_message_count of 2.4. Rules for single mailboxes
 * are ignored. Pure; any thread. */
#ifndef SERVER_USERS_USERDB_QUOTA_H
#define SERVER_USERS_USERDB_QUOTA_H

#include "storage/base/quota.h"

/* `fields` are of the form NAME=VALUE, and end with NULL. Limits that they do not specify are
 * QUOTA_PRESET in *ret. Returns a quota field that is not understood, or NULL. */
const char *userdb_quota_parse(char *const *fields, struct quota *ret);

#endif
