/* provider_link.h: the link between an account and a user of an OpenID Connect provider. The name in
 * an ID token finds the account, and the link decides whether that user may enter it.
 *
 *   PL1  An account has at most one link, to an issuer and a subject. It is part of the row, so it
 *        survives a block and a rename, and a new account with the same name does not inherit it.
 *   PL2  The first sign-in makes the link, unless the account has a role or a local password.
 *   PL3  Removing or replacing the link ends the account's console sessions.
 *   PL4  The link accepts the response to each authorization request once.
 *   PL5  Securing removes the link if a stolen password may have made it, or if the account has a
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
	LINK_AUTOMATIC, /* there is none, and a sign-in makes it (PL2) */
	LINK_MISSING,   /* there is none, and it must be made explicitly */
};

enum link_state provider_link_state(const Tm__AccountRow *row, const char *issuer,
				    const char *subject);
/* Returns whether the issuer and the subject are UTF-8 within the limits, without controls. */
bool provider_link_is_valid(const Tm__ProviderLink *link);
/* PL3. Does nothing if the row has no link. */
void provider_link_remove(Tm__AccountRow *row);
/* PL5. The row already has its new password, and credentials that end all sessions. */
void provider_link_secure(Tm__AccountRow *row);

#endif
