/* server_keys.c: connects the keys of domains (server/keys) to the node. */
#include "server/keys/domain_keys.h"
#include "server/main/server_private.h"
#include "server/status/cluster_view.h"

static GArray *list_member_nodes(void *data)
{
	const struct server *s = data;

	if (!s->config.cluster.is_there)
		return g_array_new(FALSE, FALSE, sizeof(uint32_t));
	struct cluster_view *view = cluster_view_take(s->node);

	if (view == NULL)
		return NULL;
	GArray *nodes = g_array_new(FALSE, FALSE, sizeof(uint32_t));

	for (unsigned i = 0; i < view->node_count; i++) {
		uint32_t id = view->nodes[i].row.id.v;

		if (view->nodes[i].row.state != NODE_REMOVED)
			g_array_append_val(nodes, id);
	}
	cluster_view_free(&view);
	return nodes;
}

int server_open_keys(struct server *s)
{
	const struct key_follower_options o = { .front = s->fronts[0],
						.hosts = s->tls_hosts,
						.metrics = s->metrics,
						.dir = s->config.mta.keys,
						.partitions = s->node->partition_count,
						.node = s->node->db->identity.node,
						.is_cluster = s->config.cluster.is_there };

	return domain_keys_open(&o, list_member_nodes, s, &s->domain_keys);
}
