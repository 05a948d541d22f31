/* mta_row.h: the row that the MTAs of all nodes share. It is created before the first key, so a
 * server without it has no keys. Thread: any that may block. */
#ifndef SERVER_KEYS_MTA_ROW_H
#define SERVER_KEYS_MTA_ROW_H

#include "server/directory/directory_client.h"

struct config;

/* Returns this node's name for MX records, or NULL if it has no MTA. */
const char *mta_row_own_host(const struct config *c);
/* Returns the name that a node has registered, or NULL. */
const char *mta_row_host_of(const Tm__DirectoryRow *row, uint32_t node);
/* Writes `row`, as it was read, with `host` for this node. NULL removes the node. A new row gets
 * its SRS secret. */
Tm__Outcome mta_row_register(struct directory_client *c, const Tm__DirectoryRow *row, uint32_t node,
			     const char *host, struct arena *a);

#endif
