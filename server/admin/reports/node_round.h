/* node_round.h: a question to all other nodes that are reached, one after the other. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_REPORTS_NODE_ROUND_H
#define SERVER_ADMIN_REPORTS_NODE_ROUND_H

#include "server/front/ask.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

#include <jansson.h>

struct node_choice {
	uint32_t ids[HEARTBEAT_PEERS_MAX];
	size_t count;
};

/* `cluster`: as the page /cluster. */
void node_choose(const json_t *cluster, struct node_choice *ret);

/* `said` for each that answers; at the end NULL, with DONE, or CANNOT: not all nodes know the
 * question. Only then the ask can go on. */
typedef void node_round_then(void *data, const Tm__NodeAnswer *said, Tm__Outcome outcome);
/* There is one to ask. `account` and `id`: about whom; or "" and 0. The ask is the round's until
 * the end. */
void node_round_begin(struct ask *a, const struct node_choice *nodes, const char *account,
		      account_id id, node_round_then *then, void *data);

#endif
