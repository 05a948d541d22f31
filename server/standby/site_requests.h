/* site_requests.h: carries out an authentic request of the standby (proto/standby.proto). Any node
 * can do so, and keeps nothing between two requests.
 *
 * Thread: any that may block. */
#ifndef SERVER_STANDBY_SITE_REQUESTS_H
#define SERVER_STANDBY_SITE_REQUESTS_H

#include "replication/partition/shared.h"
#include "replication/standby/standby_wire.h"

struct site_request {
	const struct node *node;
	const Tm__StandbyRequest *request;
	const struct standby_key *key; /* that has sealed it */
	struct arena *arena;
	Tm__StandbyResponse response;
};

/* Fills in r->response. */
void site_request_serve(struct site_request *r);
/* Takes the row of partition 0, or NULL. */
bool site_token_has_expired(const Tm__StandbyRow *row);

#endif
