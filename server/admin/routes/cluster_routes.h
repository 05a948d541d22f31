/* cluster_routes.h: the pages below /cluster. Private to server/admin.
 *
 *   GET  /cluster               what this node knows of itself, its partitions, the other nodes
 *   GET  /cluster/owner/NAME    {"partition":..,"leader":..}; leader 0: nobody is known to be it
 *
 *   POST /cluster/nodes/ID      {"state":"member"|"draining"|"removed"|"lost"}: the operator's wish;
 *                               independent of that, {"state":"aside"|"not-aside"}
 *
 *   POST /cluster/accept        after `ops/cluster recover`: what etcd holds now is right. Where
 *                               the node may not look yet: {"etcd":"https://HOST:PORT"}
 *
 *   GET  /cluster/plan          what will move, or what would after a change
 *   POST /cluster/balance       {"by":"size"|"count"}
 *   POST /cluster/weights/ID    {"bytes":N|null}
 *   POST /cluster/finalize      every node speaks this version's protocol: use it
 *
 * The POSTs answer 204 once the coordinator has it; 404 (no such node), 409 (not so: why), 503. */
#ifndef SERVER_ADMIN_ROUTES_CLUSTER_ROUTES_H
#define SERVER_ADMIN_ROUTES_CLUSTER_ROUTES_H

#include "server/admin/pending.h"

void cluster_get(struct account_routes *a, struct request *r);
void cluster_get_owner(struct account_routes *a, struct request *r);
void cluster_post_node(struct account_routes *a, struct request *r);
void cluster_post_weight(struct account_routes *a, struct request *r);
void cluster_post_balance(struct account_routes *a, struct request *r);
void cluster_get_plan(struct account_routes *a, struct request *r);
void cluster_post_accept(struct account_routes *a, struct request *r);
void cluster_post_finalize(struct account_routes *a, struct request *r);

#endif
