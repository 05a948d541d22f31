/* node_poll.h: sends one ReadNode concurrently to all other nodes that are reachable, and does
 * not wait long for any of them. A node that has no recent summary yet is asked again. Nodes
 * are polled only in a cluster that has FEATURE_ROLES.
 * Thread: admin's; the callbacks run on the loop. */
#ifndef SERVER_ADMIN_REPORTS_NODE_POLL_H
#define SERVER_ADMIN_REPORTS_NODE_POLL_H

#include "server/admin/pending.h"

struct node_poll {
	Tm__ReadNode read;                                      /* without `node` and `account` */
	void (*each)(void *data, const Tm__NodeAnswer *answer); /* may be NULL */
	void (*done)(void *data); /* called immediately if there is no other node */
	void *data;
};

/* `cluster` is the page /cluster, or NULL. `done` has to answer the pending request, whose ask is
 * dropped afterwards. */
void node_poll_start(struct pending *p, const json_t *cluster, const struct node_poll *poll);

#endif
