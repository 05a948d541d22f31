/* address_owner.h: reads the account of the user who has an address in the LDAP directory
 * (USERS_ADDRESS). That is the account that is bound to the user's entry, or else the one with the
 * entry's name. Thread: as in ask.h. */
#ifndef SERVER_ADDRESSES_ADDRESS_OWNER_H
#define SERVER_ADDRESSES_ADDRESS_OWNER_H

#include "server/front/name_read.h"

#include <stdbool.h>

/* `f` is the answer to name_read() for `name`, and both are valid during the call.
 * `is_of_other_entry` is true if its account has that name, but is bound to another user. */
typedef void address_owner_then(void *data, const Tm__ReadFrame *f, const char *name,
				bool is_of_other_entry);

/* q->name is the entry's name, and `entry` is as in struct users_answer. Copies both. */
void address_owner_read(struct ask *a, const struct name_query *q, const char *entry,
			address_owner_then *then, void *data);

#endif
