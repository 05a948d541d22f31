/* dispatch.h: finds the operation that a request asks for, and runs it. Thread: the listener's. */
#ifndef SERVER_ADMIN_DISPATCH_H
#define SERVER_ADMIN_DISPATCH_H

#include "server/admin/pending.h"

struct admin_api {
	bool (*route)(struct account_routes *a, struct request *r, const char *method);
	size_t (*body_max_bytes)(const struct request *r);
};

/* Returns true if the path needs no credentials. */
bool dispatch_is_public(const struct request *r);
size_t dispatch_body_max_bytes(const struct request *r);
/* Answers or suspends a request that is complete and authorized. */
void dispatch(struct account_routes *a, struct request *r, const char *method);

#endif
