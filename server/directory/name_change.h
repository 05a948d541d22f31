/* name_change.h: creates and removes names (storage/change/evaluate_names.h), within the limits of
 * their domains (members.h). Names are normalized, and all arguments are copied.
 *
 * Each function ends with one callback of the ask. Its result has the outcome, and a text with
 * DOMAIN_REFUSES. Thread: as for the ask. */
#ifndef SERVER_DIRECTORY_NAME_CHANGE_H
#define SERVER_DIRECTORY_NAME_CHANGE_H

#include "server/front/ask.h"

/* Deletes the name's row if it points to an account that does not answer to the name. The outcome
 * is NAME_EXISTS if the row is in use, and DONE if no row is left. */
void name_vacate(struct ask *a, const char *name, ask_op_then *then, void *data);
/* Calls name_vacate() for all names of a deleted account, and refreshes their members. Failures are
 * left to the name sweep, so the outcome is always DONE. */
void name_vacate_all(struct ask *a, const Tm__AccountRow *deleted, ask_op_then *then, void *data);

/* Writes an alias. `expected` is the version of the alias that it replaces, or 0 for a new one. */
void alias_put(struct ask *a, const char *name, const Tm__NameRow *row, uint64_t expected,
	       ask_op_then *then, void *data);
/* Removes an alias, or releases a former name. The outcome is NO_ACCOUNT if the name is neither. */
void name_remove(struct ask *a, const char *name, ask_op_then *then, void *data);

/* Renames the account whose row the caller has checked. The outcome is NAME_EXISTS if the name is
 * in use, and LIMIT if the account has too many former names. It is CHANGED if another change has
 * interfered, or if the row's key now has another account or another LDAP entry. Renaming an
 * account to its current name only completes the bookkeeping of an interrupted rename. */
void account_rename(struct ask *a, const Tm__AccountRow *checked, const char *name,
		    ask_op_then *then, void *data);

/* Calls `then` with a result that has only this outcome. */
void name_change_end(struct ask *a, Tm__Outcome outcome, ask_op_then *then, void *data);
/* Prepares the op that writes a name row. */
void name_ask_put(struct ask *a, const char *name, const Tm__NameRow *row, uint64_t expected);

#endif
