/* read_node.c: what this node sees of the others, for one that may not reach them itself. */
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"

void read_node(const struct partition *p, struct read_job *j)
{
	const struct node *n = p->owner->node;
	struct arena *arena = &p->owner->arena;
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	Tm__NodeAnswer said = TM__NODE_ANSWER__INIT;
	struct coordinator_status etcd = { 0 };
	node_id *peers = arena_alloc(arena, HEARTBEAT_PEERS_MAX * sizeof(*peers));
	unsigned count = n->peers == NULL ? 0 : heartbeat_peers(peers_heartbeat(n->peers), peers);

	said.silent = arena_alloc(arena, (count + 1) * sizeof(*said.silent));
	for (unsigned i = 0; i < count; i++)
		if (!node_reaches(n, peers[i]))
			said.silent[said.n_silent++] = peers[i].v;
	if (n->coordinator != NULL)
		n->coordinator->status(n->coordinator, &etcd);
	said.node = n->db->identity.node;
	said.etcd = etcd.health;
	if (j->read->node->account[0] != '\0' && n->options.tell_seen != NULL)
		n->options.tell_seen(n->options.data, j->read->node->account,
				     (account_id){ j->read->node->account_id }, arena, &said);
	f.node = &said;
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
}
