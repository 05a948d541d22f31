/* node_placer.h: the placer of a node among others (placer.h), on its loop 0: its clock, its way to
 * the leaders, and who may ask it from other threads.
 * Thread: main, before the loops run and after they have ended, if nothing else is said. */
#ifndef REPLICATION_NODE_PLACER_H
#define REPLICATION_NODE_PLACER_H

#include "replication/placement/placer.h"

struct node;
struct node_placer;
struct transport_message;

/* n->peers and n->coordinator are there; sets n->placer. From now on the node stands for placer. */
void node_placer_open(struct node *n);
/* Stops measuring the disk, before the db closes. A node without a placer is fine. */
void node_placer_stop(struct node *n);
/* Before peers and loops go. A node without one is fine. */
void node_placer_close(struct node *n);

/* Thread: loop 0. */
void node_placer_on_event(struct node *n, const struct coordinator_event *e);
void node_placer_on_news(struct node *n, const struct coordinator_news *news);
/* Takes a PEER_DISK, which stays the caller's. */
void node_placer_on_report(struct node *n, const struct transport_message *m);
/* What it knows, for people; NULL: the node is alone. */
struct placer *node_placer(const struct node *n);

/* Stand no more: the node is about to stop, and another should be placer soon. Thread: any. */
void node_placer_resign(struct node *n);
/* Change what is wanted of a node (placer.h). A node that is alone answers ERR_UNSUPPORTED, at
 * once, on the caller's thread. Thread: any. */
void node_set_state(struct node *n, const struct placer_wish *w);

#endif
