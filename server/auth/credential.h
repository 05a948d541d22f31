/* credential.h: identifies the secret with which a client has logged in, without containing it. */
#ifndef SERVER_AUTH_CREDENTIAL_H
#define SERVER_AUTH_CREDENTIAL_H

#include "proto/row.pb-c.h"

#include <stdbool.h>
#include <stdint.h>

/* The first three fields are those of the message Credential. {0} is the account's password. */
struct credential {
	Tm__Credential__Kind kind;
	uint64_t id;
	uint64_t master_stamp;
	int64_t issued;   /* of a token, in unix seconds; 0: unknown */
	bool cannot_send; /* because of its own scope, its owner's or the account's */
};

#endif
