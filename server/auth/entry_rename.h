/* entry_rename.h: gives a bound account the name of its entry, with the guards of the admin API's
 * rename. Thread: the front's loop. */
#ifndef SERVER_AUTH_ENTRY_RENAME_H
#define SERVER_AUTH_ENTRY_RENAME_H

#include "server/front/front.h"

/* `obstacle` is a phrase for the operator if the account keeps its name until something changes,
 * and otherwise NULL. It is valid during the call. */
typedef void entry_rename_then(void *data, bool is_renamed, const char *obstacle);

/* `name` is as the directory spells it. `row` must stay valid until `then` is called, which may be
 * from within this call. */
void entry_rename(struct front *f, const Tm__AccountRow *row, const char *name,
		  entry_rename_then *then, void *data);

#endif
