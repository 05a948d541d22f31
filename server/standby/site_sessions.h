/* site_sessions.h: ends the sessions of a retired site, so that their clients find the new one.
 *
 * Thread: any, while the loops run. */
#ifndef SERVER_STANDBY_SITE_SESSIONS_H
#define SERVER_STANDBY_SITE_SESSIONS_H

#include "replication/partition/shared.h"

/* Makes each loop call front_retire(). It does not wait for them. */
void site_end_sessions(const struct node *n, bool ends_all);

#endif
