/* provider_link.h: the link between an account and a user of an OpenID Connect provider. The name
 * in an ID token finds the account, and the link decides whether that user may enter it.
 *
 *   OL1  An account has at most one link, to an issuer and a subject. It is part of the row, so it
 *        survives a block and a rename, and a new account with the same name does not inherit it.
 *   OL2  The first sign-in makes the link, unless the account has a role or a local password, or
 *        was found by a former name.
 *   OL3  Removing or replacing the link ends the account's console sessions.
 *   OL4  The link accepts the response to each authorization request once.
 *   OL5  Securing removes the link if a stolen password may have made it, or if the account has a
 *        new password with which its owner can make it again. Any other link stays, because it is
 *        the owner's only way in, and keeps other users of the provider out.
 *
 * Pure; thread: any. */
#ifndef STORAGE_CHANGE_PROVIDER_LINK_H
#define STORAGE_CHANGE_PROVIDER_LINK_H

#include "proto/row.pb-c.h"

#include <stdbool.h>

enum { PROVIDER_ISSUER_MAX_BYTES = 1000, PROVIDER_SUBJECT_MAX_BYTES = 255 };

enum link_state {
	LINK_MATCHES,
	LINK_DIFFERS,
	LINK_AUTOMATIC, /* there is none, and a sign-in makes it (OL2) */
	LINK_MISSING,   /* there is none, and it must be made explicitly */
};

enum link_state provider_link_state(const Tm__AccountRow *row, const char *issuer,
				    const char *subject);
/* Returns whether the text has from 1 to 255 bytes of UTF-8, and no control characters. */
bool provider_subject_is_valid(const char *subject);
bool provider_link_is_valid(const Tm__ProviderLink *link);
/* OL3. Does nothing if the row has no link. */
void provider_link_remove(Tm__AccountRow *row);
/* OL5. The row already has its new password, and credentials that end all sessions. */
void provider_link_secure(Tm__AccountRow *row);

#endif
