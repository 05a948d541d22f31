/* cluster_wish.h: what the operator asks for on the admin port becomes a request to the
 * coordinator, and its answer is waited for. Thread: any but a loop's. */
#ifndef SERVER_STATUS_CLUSTER_WISH_H
#define SERVER_STATUS_CLUSTER_WISH_H

#include "server/admin/admin.h"

struct node;

/* As of admin_options.cluster_wish. */
int cluster_wish(struct node *n, const struct admin_wish *w, const char **ret_why);

#endif
