/* cluster_routes.h: the pages below /cluster. Private to server/admin.
 *
 *   GET  /cluster               what this node knows of itself, its partitions, the other nodes
 *   GET  /cluster/owner/NAME    {"partition":..,"leader":..}; leader 0: nobody is known to be it
 *
 *   POST /cluster/nodes/ID      {"state":"member"|"draining"|"removed"|"lost"}: the operator's wish
 *
 *   POST /cluster/accept        after `ops/cluster recover`: what etcd holds now is right. Where
 *                               the node may not look yet: {"etcd":"https://HOST:PORT"}
 *
 *   POST /cluster/finalize      every node speaks this version's protocol: use it
 *
 * The POSTs answer 204 once the coordinator has it; 404 (no such node), 409 (not so: why), 503. */
#ifndef SERVER_ADMIN_ROUTES_CLUSTER_ROUTES_H
#define SERVER_ADMIN_ROUTES_CLUSTER_ROUTES_H

#include "server/admin/admin.h"
#include "server/admin/request.h"
#include "server/admin/routes/account_routes.h"

/* False: the path is none of these. Thread: admin's. */
bool cluster_route(struct account_routes *a, struct request *r, const struct admin_options *o,
		   const char *method);

#endif
