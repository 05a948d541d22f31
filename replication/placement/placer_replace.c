/* placer_replace.c: retires a silent node whose address another node has taken over (D7). */
#include "replication/placement/placer_private.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <string.h>

static bool is_running(const struct placer *p, const struct known_node *n)
{
	return n != NULL && n->away_ms == 0 && placer_is_here(p, n);
}

/* The order matters, because a node that has just died still seems to run while its successor
 * starts. Later writes to its row, such as of a weight, must not change that order. */
static bool is_successor(const struct known_node *n, const struct known_node *of)
{
	return n->first_revision > of->first_revision && n->row.state != NODE_REMOVED &&
	       strcmp(n->row.address, of->row.address) == 0;
}

bool placer_has_successor(const struct placer *p, const struct known_node *n)
{
	for (unsigned i = 0; p->options.replaces_by_address && i < p->node_count; i++)
		if (is_successor(&p->nodes[i], n))
			return true;
	return false;
}

bool placer_is_replaced(const struct placer *p, const struct known_node *n)
{
	if (!p->options.replaces_by_address || n->away_ms == 0 || n->row.state == NODE_REMOVED)
		return false;
	for (unsigned i = 0; i < p->node_count; i++)
		if (is_successor(&p->nodes[i], n) && is_running(p, &p->nodes[i]))
			return true;
	return false;
}

/* G2. A node that is merely down counts, so that its absence does not lower the requirement. */
static unsigned full_copies(const struct placer *p)
{
	unsigned nodes = 0;

	for (unsigned i = 0; i < p->node_count && nodes < p->options.copies; i++)
		nodes += p->nodes[i].row.state == NODE_MEMBER &&
			 !placer_is_replaced(p, &p->nodes[i]);
	return nodes;
}

/* Configurations do not record all partitions that a node once held, so this checks every one. */
static bool is_dispensable(const struct placer *p, node_id node)
{
	unsigned wanted = full_copies(p);

	for (unsigned id = 0; id < p->options.partitions; id++) {
		const struct configuration *c = &p->configs[id];
		unsigned copies = is_running(p, placer_find(p, c->leader));

		for (unsigned i = 0; i < c->follower_count; i++)
			copies += is_running(p, placer_find(p, c->followers[i]));
		if (copies < wanted || place_holds(c, node))
			return false;
	}
	return true;
}

/* The write fails if the node has registered again meanwhile. */
void placer_remove_replaced(struct placer *p)
{
	struct coordinator *c = p->options.coordinator;

	for (unsigned i = 0; i < p->node_count; i++) {
		struct known_node *n = &p->nodes[i];

		if (p->now_ms < n->next_removal_ms || !placer_is_replaced(p, n) ||
		    placer_is_here(p, n) || !is_dispensable(p, n->row.id))
			continue;
		struct coordinator_row row = { .kind = COORDINATOR_ROW_NODE,
					       .revision = n->revision,
					       .node = n->row };

		row.node.state = NODE_REMOVED;
		n->next_removal_ms = p->now_ms + PLACER_WISH_MILLISECONDS;
		if (c->write(c, &row) == OK)
			log_info("removing a replaced node, because all partitions have their "
				 "replicas",
				 LOG_U64("gone-node", n->row.id.v));
	}
}
