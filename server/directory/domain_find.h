/* domain_find.h: looks up the row of a domain (storage/change/domain_rows.h). */
#ifndef SERVER_DIRECTORY_DOMAIN_FIND_H
#define SERVER_DIRECTORY_DOMAIN_FIND_H

#include "server/front/ask.h"
#include "server/front/front.h"
#include "storage/change/domain_rows.h"

/* Returns the name under which a domain is stored: in lower case, in the ASCII spelling. Returns
 * NULL if no domain can have this name. Thread: any. */
char *domain_normalise(struct arena *a, const char *name);
/* Like domain_normalise(), for the domain of an address. Returns NULL if it has none. */
char *domain_of_address(struct arena *a, const char *address);

/* Any outcome but DONE means that the domain's partition is unavailable. `row` is NULL if the
 * domain has never been added, may be a tombstone, and is valid during the call. */
typedef void domain_found(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row);

/* Reads the current row from its leader. `name` may be any text. Thread: as for the ask. */
void domain_find(struct ask *a, const char *name, domain_found *then, void *data);

/* Returns true if domain_find() has answered for this name on this loop within the last second, or
 * if no domain can exist yet. *ret is then as in domain_found, and valid until the caller returns
 * to the loop. Thread: the front's loop. */
bool domain_cached(struct front *f, const char *name, const Tm__DomainRow **ret);

#endif
