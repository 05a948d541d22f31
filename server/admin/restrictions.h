/* restrictions.h: keeps a domain token from lifting the login restrictions that the operator has
 * put on an account. Private to server/admin.
 *
 * An account does not store who restricted it. A domain token's block is recognized by the end of
 * its reason, and every other block belongs to the operator. A list of networks always counts as
 * the operator's, so a domain token can set the first list but cannot change a list. */
#ifndef SERVER_ADMIN_RESTRICTIONS_H
#define SERVER_ADMIN_RESTRICTIONS_H

#include "server/admin/pending.h"

/* Sends a change of the block or the networks, and answers the request. The strings of `change` are
 * in the arena of p->ask. */
void restrictions_change(struct pending *p, enum admin_right right,
			 const Tm__ChangeAccount *change);

/* Deletes the account, and answers the request. A domain token could otherwise end the operator's
 * block by creating the account again. */
void restrictions_delete_account(struct pending *p, enum admin_right right);

/* Answers with the result of `secret`. An import secret ignores login restrictions, so a domain
 * token gets none for a restricted account. */
void restrictions_allow_import(struct pending *p, enum admin_right right, pending_tell *secret);

#endif
