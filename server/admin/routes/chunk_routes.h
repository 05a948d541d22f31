/* chunk_routes.h: /chunks/NAME/EMAILID-N, with which `tidemark restore` heals a message in place.
 * It gets each chunk from the private server that reads a backup, and puts it into the running one.
 *
 * A body id is random and its bytes never change, so equal EMAILIDs mean equal bytes. PUT also
 * compares the chunk with all that the leader still knows: the message's size, the chunk's length,
 * and its checksum. It is idempotent. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_CHUNK_ROUTES_H
#define SERVER_ADMIN_ROUTES_CHUNK_ROUTES_H

#include "server/admin/pending.h"

void chunk_route(struct account_routes *a, struct request *r);

#endif
