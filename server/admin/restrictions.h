/* restrictions.h: keeps a domain token from lifting the login restrictions that the operator has
 * put on an account. Private to server/admin.
 *
 * A domain token's block is recognized by the end of its reason, which users see and which survives
 * a restore. Its list of networks is recognized by AccountRow.networks_by_domain, and its scope by
 * scope_by_domain. All other restrictions belong to the operator. */
#ifndef SERVER_ADMIN_RESTRICTIONS_H
#define SERVER_ADMIN_RESTRICTIONS_H

#include "server/admin/pending.h"

bool restrictions_has_operator_block(const Tm__AccountRow *row);
bool restrictions_has_operator_scope(const Tm__AccountRow *row);

/* Sends a change that a domain token may not make while the operator blocks the account. Answers
 * the request with a refusal, or calls `done` with `p`. The strings of `change` are in the arena of
 * p->ask. */
void restrictions_change(struct pending *p, enum admin_right right, const Tm__ChangeAccount *change,
			 ask_op_then *done);

/* Records who has set the restrictions in the settings of a new account. */
void restrictions_mark_new(struct arena *arena, enum admin_right right, Tm__AccountRow *settings);

/* Deletes the account, and answers the request. A domain token could otherwise end the operator's
 * block by creating the account again. */
void restrictions_delete_account(struct pending *p, enum admin_right right);

/* Answers with the result of `secret`. An import secret ignores login restrictions, so a domain
 * token gets none for a restricted account. */
void restrictions_allow_import(struct pending *p, enum admin_right right, pending_tell *secret);

#endif
