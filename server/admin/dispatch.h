/* dispatch.h: finds the operation that a request asks for, and runs it. Thread: the listener's. */
#ifndef SERVER_ADMIN_DISPATCH_H
#define SERVER_ADMIN_DISPATCH_H

#include "server/admin/operation.h"

/* Returns NULL if the listener has no operation with this method and the request's path. */
const struct operation *dispatch_operation(const struct request *r, const char *method);
/* Returns true if the path needs no credentials. */
bool dispatch_is_public(const struct request *r);
/* Returns true if r->user may make the request. */
bool dispatch_permits(const struct request *r, const char *method);
size_t dispatch_body_max_bytes(const struct request *r);
/* Answers or suspends a request that is complete and permitted, or sets r->turn to TURN_WANTED. */
void dispatch(struct account_routes *a, struct request *r, const char *method);

#endif
