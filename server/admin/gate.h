/* gate.h: replaces the checks of access.h on one listener, and adds routes to it. The web console
 * (server/console) is a gate, and may use the headers that are otherwise private to server/admin.
 * Thread: one of the listener's workers; for end(), its loop. */
#ifndef SERVER_ADMIN_GATE_H
#define SERVER_ADMIN_GATE_H

#include "server/admin/access.h"

struct admin_gate {
	void *data;
	/* The header has arrived. May answer the request, and may change its path. */
	void (*begin)(void *data, struct access *a, struct request *r, const char *method);
	/* The body has arrived. Returns true if the admin API is to answer for r->user. Otherwise
	 * the request is answered or suspended; after a suspension, it is called again. */
	bool (*admit)(struct account_routes *routes, struct request *r, const char *method);
	/* Adds headers to the response. */
	void (*respond)(struct request *r);
	/* The request has ended, with or without a response. Called only after begin(). */
	void (*end)(struct request *r);
};

#endif
