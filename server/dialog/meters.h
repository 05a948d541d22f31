/* meters.h: the meters of this node (server/net/meter.h), one for each account and service that
 * a client has used today, and what they allow: an account's own limits, or the configuration's.
 *
 * Those who are away are forgotten when there are more than METERS_MAX of them. Thread: any, for
 * everything here; a short lock at each login. All accept a NULL for the meters. */
#ifndef SERVER_DIALOG_METERS_H
#define SERVER_DIALOG_METERS_H

#include "proto/read.pb-c.h"
#include "server/net/meter.h"
#include "storage/base/arena.h"
#include "storage/base/ids.h"

struct auth_account;
struct conn;
struct meters;
struct metrics;

/* `m` may be NULL. Never NULL. */
struct meters *meters_new(struct metrics *m);
/* No connection is left. Accepts NULL, leaves NULL. */
void meters_free(struct meters **m);
/* Of accounts without limits of their own. */
void meters_set_limits(struct meters *m, const struct meter_limits *l);

/* A client has logged in: what it does counts for this account. `service`: a constant. */
void meters_begin(struct conn *c, const char *service, const struct auth_account *who);

/* Adds the account's usage of today to `out`, allocated in the arena. Unless `id` is 0, omits the
 * usage of an account with a different id. */
void meters_tell(struct meters *m, const char *account, account_id id, struct arena *arena,
		 Tm__NodeAnswer *out);
/* All of today; `each` is called under the lock. */
typedef void meters_visit(void *data, const char *name, const struct meter *one);
void meters_each(struct meters *ms, meters_visit *each, void *data);

#endif
