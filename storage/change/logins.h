/* logins.h: what may open an account, as its row has it: a password as SCRAM verifiers or as the
 * hash of another server, and application passwords. Pure; any thread. */
#ifndef STORAGE_CHANGE_LOGINS_H
#define STORAGE_CHANGE_LOGINS_H

#include "proto/op.pb-c.h"
#include "storage/base/arena.h"

#include <stdbool.h>
#include <stdint.h>

/* A wrong password is compared with each application password: at once with those that this server
 * has made, but with one that came from another server for up to a second. So an account can have
 * only some of these. */
enum { APP_PASSWORDS_FROM_ELSEWHERE_MAX = 5, REVOKED_APP_PASSWORDS_MAX = 50 };
bool logins_is_from_elsewhere(const char *hash);

/* Is it something that nodes before FEATURE_LOGINS would misunderstand? */
bool logins_are_new(const Tm__ChangeAccount *op);
/* Change `row`, a copy that is ours, as `op` says; it points into `op` and `a` afterwards. DONE;
 * CHANGED: there is nothing to do any more; NO_MAILBOX: there is no such application password;
 * LIMIT: there are too many. */
Tm__Outcome logins_change(Tm__AccountRow *row, const Tm__ChangeAccount *op, struct arena *a,
			  int64_t now);

/* Adds the application passwords that `before` has and `row` lacks to the row's revoked ones. It
 * keeps REVOKED_APP_PASSWORDS_MAX, of which APP_PASSWORDS_FROM_ELSEWHERE_MAX may be slow. */
void logins_record_revoked(Tm__AccountRow *row, const Tm__AccountRow *before, struct arena *a);
/* Records who has made the credential that logins_change() has just added, if it has added one. */
void logins_record_creator(Tm__AccountRow *row, const Tm__ChangeAccount *op, int64_t now);
/* Returns whether the account has a local password. */
bool logins_have_password(const Tm__AccountRow *row);

/* The logins that logins_change() ends, in addition to those that the row no longer admits. */
enum revocation { REVOKES_NOTHING, REVOKES_PASSWORD, REVOKES_ALL };
enum revocation logins_revoked_by(const Tm__ChangeAccount *op);
/* Returns Credential.id for an application password. */
uint64_t logins_app_password_id(const Tm__AppPassword *app);
/* Returns the application password with this id, or NULL. */
const Tm__AppPassword *logins_find_app_password(const Tm__AccountRow *row, uint64_t id);
/* Returns whether the account is blocked or suspended. */
bool logins_are_refused(const Tm__AccountRow *row);
/* Returns whether the scope allows sending or, without `sends`, the other uses. */
bool logins_scope_allows(Tm__LoginScope scope, bool sends);
/* Returns whether the op may store a scope that an older release would ignore. */
bool logins_op_has_scope(const Tm__Op *op);
/* Returns Credential.master_stamp, which changes whenever the account's sessions end. Never 0. */
uint64_t logins_stamp(const Tm__AccountRow *row);

/* Returns whether a login at the time `login` must replace the recorded time of the last login. A
 * recorded time far in the future comes from a wrong clock, and is replaced too. */
bool logins_time_is_stale(int64_t recorded, int64_t login);

#endif
