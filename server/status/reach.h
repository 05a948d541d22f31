/* reach.h: is this node of use to clients: can it serve most of the accounts, since it leads them
 * or reaches who does? Load balancers ask it all the time (/serving, /readyz). Thread: any but a
 * loop's. */
#ifndef SERVER_STATUS_REACH_H
#define SERVER_STATUS_REACH_H

struct node;
struct reach;

struct reach *reach_new(struct node *n); /* never NULL; the node outlives it */
void reach_free(struct reach **r);       /* accepts NULL, leaves NULL */

/* Why it is not; a constant, or NULL. A node that is cut off from most of the others says so at
 * once. Where accounts only wait for a new leader, all nodes would say it, and none would be left
 * for anybody: that is given its time first. N13 has the reasons that depend on a peer. */
const char *reach_trouble(struct reach *r);

#endif
