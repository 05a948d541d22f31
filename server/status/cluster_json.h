/* cluster_json.h: what GET /cluster says:
 *
 *	{"node":1,"cluster":UUID,"boot":..,"partition_count":256,"min_insync":2,"copies":3,
 *	 "protocol":1,"key":2,"keys":1,"ready":true,"why":"",
 *	 "coordinator":{"health":"well","why":"","unsettled":0,"open":0,"revision":17},
 *	 "nodes":[{"id":1,"boot":..,"address":..,"zone":..,"protocol":1,"state":"member",
 *	           "here":true,"silent_ms":0,"known_ms":9000,"holds":256,"leads":86},..],
 *	 "placer":{"here":true,"moving":0,"unfinished":0,"led_elsewhere":0},
 *	 "partitions":[{"id":0,"version":1,"leader":1,"followers":[2,3],"learner":0,"role":"leader",
 *	                "state":"leading","committed":..,"applied":..,"lag":{"2":0,"3":0},
 *	                "percent":..,"damaged":true,"why":".."},..],
 *	 "elsewhere":[{"id":1,"version":1,"leader":2,"followers":[3],"learner":0},..]}
 *
 * "key" (the generation that seals) and "keys" (how many are live) are added by server_admin.c;
 * these, "min_insync", "copies", "nodes" and "placer" are there on a node of a cluster only.
 * A node has "aside":true while it is (R24), and "set_aside":true if the operator has chosen that.
 * "partitions" are those of which this node holds a replica; "lag" is the leader's; "percent" is
 * there while a snapshot is under way, "damaged" and "why" when there is something to say,
 * "growing":true until it had min_insync members once: changes need no others than it has.
 * "known_ms" is the time since this node learned of that "boot".
 * A node also has "disk" and "weight" if its row does. "placement" is from placement_json.h.
 * "elsewhere" are the others, as the coordinator told them. */
#ifndef SERVER_STATUS_CLUSTER_JSON_H
#define SERVER_STATUS_CLUSTER_JSON_H

#include <jansson.h>

struct node;

/* `not_ready` as for /readyz. The caller's; NULL: a loop does not answer. */
json_t *cluster_json(struct node *n, const char *not_ready);
/* {"partition":17,"leader":2}. It waits for no loop, as a proxy may ask at every login. */
json_t *cluster_owner_json(struct node *n, const char *account);

/* "leading" and so on, as in the JSON and in the labels of metrics. */
const char *cluster_state_name(unsigned replica_state);

#endif
