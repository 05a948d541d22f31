/* identity_extras.h: what clients add to the mail that they send with one of an account's
 * identities. `read` has ENTRY_IDENTITIES and the entries below it. */
#ifndef SERVER_JMAP_SEND_IDENTITY_EXTRAS_H
#define SERVER_JMAP_SEND_IDENTITY_EXTRAS_H

#include "server/jmap/send/objects.h"

enum identity_extra {
	IDENTITY_ADDRESSES, /* listed as {id, email, bcc, reply_to} */
	IDENTITY_SIGNATURE, /* listed as {id, email, text, html} */
};

/* Returns a list of the identities that have the extra. */
json_t *identity_extras_list(const Tm__MetadataList *read, enum identity_extra extra);
/* Fills in the op that removes it from one identity. Returns false if that is not stored. */
bool identity_extras_clear(const Tm__MetadataList *read, const char *id, enum identity_extra extra,
			   struct arena *a, Tm__SetMetadata *set);

#endif
