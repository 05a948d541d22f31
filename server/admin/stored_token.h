/* stored_token.h: admin tokens that are stored in the cluster. Private to server/admin.
 *
 * A token has the form "tm.NAME.SECRET", with both parts in URL-safe base64. Because it contains its
 * name, one row of the directory suffices to check, list and revoke it. The row holds only a hash
 * of the token. Thread: any. */
#ifndef SERVER_ADMIN_STORED_TOKEN_H
#define SERVER_ADMIN_STORED_TOKEN_H

#include "server/admin/user.h"
#include "server/front/ask.h"
#include "storage/change/domain_rows.h"

bool stored_token_name_is_valid(struct span name);
/* Returns a new token, and sets row->hash. Both are in the arena. */
char *stored_token_new(struct arena *a, const char *name, Tm__TokenRow *row);
/* Returns false if the text does not have the form of a stored token. */
bool stored_token_name(struct span token, char ret[static ADMIN_TOKEN_NAME_MAX_BYTES + 1]);
bool stored_token_matches(const Tm__TokenRow *row, struct span token);
/* Returns true if the domain is deleted or is being deleted, which voids tokens of both kinds. */
bool token_domain_is_gone(const Tm__DomainRow *domain);
/* Returns true if the token's domain has been deleted since the token was created. `domain` may be
 * NULL. */
bool stored_token_is_void(const Tm__TokenRow *row, const Tm__DomainRow *domain);

/* Like directory_ask_row() and directory_ask_change(), for the token with this name. */
void stored_token_ask(struct ask *a, const char *name);
void stored_token_ask_change(struct ask *a, const char *name, uint64_t expected, Tm__TokenRow *row);
/* Returns an EndSession op for the token, without its session. */
Tm__Op *stored_token_ask_sign_out(struct ask *a, const char *name);

#endif
