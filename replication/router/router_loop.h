/* router_loop.h: making and ending the routers, and how busy they are; for node.c and uploads. */
#ifndef REPLICATION_ROUTER_ROUTER_LOOP_H
#define REPLICATION_ROUTER_ROUTER_LOOP_H

#include "replication/router/router.h"

struct node;
struct peer_frame;
struct sent_chunks;

struct router *router_new(struct node *n, struct loop *l, void *front);
void router_free(struct router **r);
/* How many ops and reads wait for their answer. Thread: any. */
unsigned router_outstanding(const struct router *r);
/* Returns the node's table of chunks that are being uploaded; NULL if there are no other nodes. */
struct sent_chunks *router_sent_chunks(const struct router *r);
/* Returns how many unanswered chunks an upload may have at most. In a cluster, it grows only
 * while chunks are answered promptly, so that few wait in memory for a slow network. Thread: the
 * loop's, as is the next. */
unsigned router_upload_window(const struct router *r);
/* A chunk was answered, which was sent at `sent_ms` of router_now_ms(). */
void router_chunk_answered(struct router *r, uint64_t sent_ms);
uint64_t router_now_ms(const struct router *r);
/* A configuration that the coordinator or a replica of this node has told: what is outstanding goes
 * to who leads now. Thread: the loop's. */
void router_note(struct router *r, partition_id p, const struct configuration *c);
/* The process ends: what waits for other nodes is answered now, as uncertain as it is. */
void router_abandon(struct router *r);
/* A frame for the front-end side of this loop has come. Thread: the loop's. */
void router_take_frame(struct router *r, struct peer_frame *f);
/* An account has other credentials, or is gone (0). Thread: the loop's. */
void router_signed_out(struct router *r, partition_id p, account_id a, uint64_t credentials);

#endif
