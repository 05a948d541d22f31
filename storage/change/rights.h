/* rights.h: what an account may do with another's mailbox: the mailbox's row of rights, and who
 * asks. Its owner may do everything, whatever the row says.
 *
 * An account has the rights of all identifiers that mean it: its name (with its number, so that who
 * gets a deleted person's name gets nothing), "anyone", "$" and its groups; less those of the same
 * behind a "-".
 *
 * Pure; any thread. */
#ifndef STORAGE_CHANGE_RIGHTS_H
#define STORAGE_CHANGE_RIGHTS_H

#include "proto/op.pb-c.h"
#include "proto/row.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/right_bits.h"

/* Is it another than the mailbox's owner? NULL is not: the system itself. */
static inline bool asker_is_guest(const Tm__Asker *who)
{
	return who != NULL && who->name[0] != '\0';
}

/* Bits of enum right; `row` may be NULL. */
unsigned rights_of(const Tm__RightsRow *row, const Tm__Asker *who);

/* The row after SetRights, in the arena; NULL if it has no entry left. The op's entry is left out
 * if it grants nothing, and gets the time `now` if its rights change. */
Tm__RightsRow *rights_set(const Tm__RightsRow *row, const Tm__SetRights *op, int64_t now,
			  struct arena *a);

/* In the arena. Accepts NULL. */
Tm__RightsRow *rights_copy(const Tm__RightsRow *row, struct arena *a);

#endif
