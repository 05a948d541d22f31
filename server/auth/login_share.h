/* login_share.h: decides whose share of a pool a login uses. Addresses with recent failures have a
 * lane of their own, so any number of them leaves room for the others. Thread: any. */
#ifndef SERVER_AUTH_LOGIN_SHARE_H
#define SERVER_AUTH_LOGIN_SHARE_H

#include "server/auth/auth.h"
#include "storage/base/fair.h"

/* `name` distinguishes the users behind a shared address. It may be NULL. */
struct fair_key login_share_key(struct auth *a, const struct auth_peer *peer, const char *name);

#endif
