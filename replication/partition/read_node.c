/* read_node.c: reads that nodes send each other about their own state: which nodes this one
 * reaches, how far an erasure is, and whether it can read a pack. */
#include "replication/partition/janitor.h"
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/partition/read_private.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "storage/erase/eraser.h"
#include "storage/packer/pack_probes.h"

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
	if (n->options.tell_seen != NULL)
		n->options.tell_seen(n->options.data, j->read->node, arena, &said);
	if (j->read->node->erasure != 0 && n->eraser != NULL) {
		struct erasure_answer erasure = eraser_request(n->eraser, j->read->node->erasure);

		said.erasure_done = erasure.is_done;
		said.erasure_activity = arena_strdup(arena, span_str(erasure.activity));
	}
	if (j->read->node->cold_object[0] != '\0' && n->pack_probes != NULL) {
		said.cold_problem = arena_zalloc(arena, OBJECT_WHY_BYTES);
		said.cold_probe = pack_probe(n->pack_probes, j->read->node->cold_store,
					     j->read->node->cold_object, said.cold_problem);
	}
	f.node = &said;
	f.end = true;
	read_send_frame(j, &f);
	arena_reset(arena);
}

void read_erasure(struct partition *p, struct read_job *j)
{
	Tm__ReadFrame f = TM__READ_FRAME__INIT;
	Tm__ErasureAnswer answer = TM__ERASURE_ANSWER__INIT;

	answer.ticket = j->read->erasure->ticket;
	answer.done = janitor_erase(p->janitor, j->read->erasure->age_seconds, &answer.ticket);
	answer.seq = p->apply_next.v - 1;
	f.erasure = &answer;
	f.end = true;
	read_send_frame(j, &f);
}
