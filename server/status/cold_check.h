/* cold_check.h: this node's part of `tidemark cold check`, which runs on a thread of its own. It
 * reads the buckets' lifecycle rules, has the packer compare the listings with the rows of the
 * partitions that this node leads, and can verify all their packs. Thread: any; none blocks. */
#ifndef SERVER_STATUS_COLD_CHECK_H
#define SERVER_STATUS_COLD_CHECK_H

#include "replication/partition/shared.h"

#include <jansson.h>

struct cold_check;

/* The node outlives the check's thread. Thread: main, as for the next two. */
struct cold_check *cold_check_new(struct node *n);
/* Ends the thread, and refuses to start another. Accepts NULL. */
void cold_check_stop(struct cold_check *c);
/* Accepts NULL, leaves NULL. */
void cold_check_free(struct cold_check **check);

/* Starts a check. A running check is joined instead, and if it does not read the packs although
 * `reads` is true, it is repeated with reading. */
void cold_check_start(struct cold_check *c, bool reads);
/* Returns a ColdNode of the admin API, which the caller owns. */
json_t *cold_check_report(struct cold_check *c);

#endif
