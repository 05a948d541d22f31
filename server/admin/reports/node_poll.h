/* node_poll.h: sends one ReadNode to several nodes concurrently. A node that has no recent summary
 * yet is asked again.
 * Thread: admin's, or the loop's; the callbacks run on the loop. */
#ifndef SERVER_ADMIN_REPORTS_NODE_POLL_H
#define SERVER_ADMIN_REPORTS_NODE_POLL_H

#include "server/admin/pending.h"
#include "storage/base/limits.h"

enum { NODE_POLL_BRIEF_MILLISECONDS = 1000 };

struct node_choice {
	uint32_t ids[HEARTBEAT_PEERS_MAX];
	size_t count;
};

struct node_poll {
	Tm__ReadNode read; /* without `node` */
	enum feature needs;
	uint32_t within_ms;                                     /* 0: the router's deadline */
	void (*each)(void *data, const Tm__NodeAnswer *answer); /* may be NULL */
	/* Gets DONE even if some nodes were silent, and CANNOT if the cluster lacks `needs`. It is
	 * called immediately if there is no node to ask. */
	void (*done)(void *data, Tm__Outcome outcome);
	void *data;
};

/* Returns the other nodes that are reachable. `cluster` is the page /cluster, or NULL. */
struct node_choice node_choose(const json_t *cluster);

/* `done` has to answer the pending request, or to send its ask again. */
void node_poll_start(struct pending *p, struct node_choice nodes, const struct node_poll *poll);

/* Returns {"node":ID,"silent":[ID..]} for the caller. */
json_t *node_silent_json(const Tm__NodeAnswer *answer);

#endif
