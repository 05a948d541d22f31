/* evaluate_binding.h: ties an account to an entry of an LDAP directory, and records that its user
 * has left (Binding in row.proto). server/auth/binding_check.h decides when.
 *
 *   BD1  The entry's id is one more name of the account, so its NameRow finds the account, and
 *        admits no second one. It contains a slash, which no client's name does.
 *   BD2  Only the operator binds an account that has a password, is detached or is already bound.
 *   BD3  A departure ends all sessions, tickets and push subscriptions. Its end revives none.
 *   BD4  Only the server that has reported a departure, the first server or the operator ends it.
 *   BD5  Only an account that a server has once known can be removed.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EVALUATE_BINDING_H
#define STORAGE_CHANGE_EVALUATE_BINDING_H

#include "storage/change/evaluate.h"

enum evaluated evaluate_change_binding(struct evaluation *e, const Tm__ChangeBinding *op);

#endif
