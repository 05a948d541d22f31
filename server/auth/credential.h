/* credential.h: identifies the secret with which a client has logged in, without containing it. */
#ifndef SERVER_AUTH_CREDENTIAL_H
#define SERVER_AUTH_CREDENTIAL_H

#include "proto/row.pb-c.h"
#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

/* `kind`, `id` and `master_stamp` are those of the message Credential. {0} is the account's
 * password. Every session has one, so the small fields share a word. */
struct credential {
	Tm__Credential__Kind kind;
	bool cannot_send; /* because of its own scope, its owner's or the account's */
	partition_id master_partition;
	account_id master_id; /* of the master user's own account; 0: there is none */
	uint64_t master_stamp;
	uint64_t id;
	int64_t issued; /* of a token, in unix seconds; 0: unknown */
};

/* Returns whether a sign-out notice is about the account of the master user who has logged in. */
static inline bool credential_has_master(const struct credential *c, partition_id p, account_id a)
{
	return c->master_id.v == a.v && c->master_partition.v == p.v;
}

#endif
