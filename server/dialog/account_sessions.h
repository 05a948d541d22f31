/* account_sessions.h: how many sessions each account has on this node, so that one user cannot use
 * up the server. Thread: any, for everything here; a short lock at login and at the end. */
#ifndef SERVER_DIALOG_ACCOUNT_SESSIONS_H
#define SERVER_DIALOG_ACCOUNT_SESSIONS_H

#include "storage/base/metrics.h"

#include <stdbool.h>
#include <stdint.h>

struct account_sessions;

/* Without a limit at first. `m` may be NULL. Never NULL. */
struct account_sessions *account_sessions_new(struct metrics *m);
/* Accepts NULL, leaves NULL. */
void account_sessions_free(struct account_sessions **a);
void account_sessions_set_max(struct account_sessions *a, uint64_t max);

/* One more; false: it has as many as it may. */
bool account_sessions_enter(struct account_sessions *a, const char *account, bool is_queue);
void account_sessions_leave(struct account_sessions *a, const char *account);

#endif
