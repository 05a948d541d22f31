/* domain_change.h: carries out a request that changes a domain. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_DOMAIN_CHANGE_H
#define SERVER_ADMIN_ROUTES_DOMAIN_CHANGE_H

#include "server/admin/pending.h"

/* Checks what the domain's leader cannot know, sends a copy of the op, and answers the request. It
 * waits a few seconds for the change to reach the domain's members. */
void domain_change_start(struct pending *p, const Tm__ChangeDomain *op);

#endif
