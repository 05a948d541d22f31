/* identity_addresses.h: the Bcc and Reply-To addresses of an account's identities, which clients
 * add to the mail that they send. `read` has ENTRY_IDENTITIES and the entries below it. */
#ifndef SERVER_JMAP_SEND_IDENTITY_ADDRESSES_H
#define SERVER_JMAP_SEND_IDENTITY_ADDRESSES_H

#include "server/jmap/send/objects.h"

/* Returns [{id, email, bcc, reply_to}] for the identities that have such addresses. */
json_t *identity_addresses_list(const Tm__MetadataList *read);
/* Fills in the op that removes them from one identity. Returns false if it is not stored. */
bool identity_addresses_clear(const Tm__MetadataList *read, const char *id, struct arena *a,
			      Tm__SetMetadata *set);

#endif
