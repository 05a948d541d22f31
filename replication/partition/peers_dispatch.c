/* peers_dispatch.c: who gets what comes from other nodes (peers.h). */
#include "replication/partition/owner.h"
#include "replication/partition/peer_pieces.h"
#include "replication/partition/peers_private.h"
#include "replication/partition/place_carry.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/partition/sign_out.h"
#include "replication/partition/snapshot.h"
#include "replication/partition/streams.h"
#include "replication/transport/transport.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <stdlib.h>

/* Thread: a lane's. */
struct inbox *peers_route(void *data, const struct transport_message *m)
{
	const struct node *n = ((const struct peers *)data)->node;

	if (m->target == TO_LOOP)
		return m->to < n->loop_count ? loop_inbox(n->loops[m->to]) : NULL;
	if (m->to >= n->partition_count)
		return NULL;
	return loop_inbox(n->loops[m->to % n->loop_count]);
}

static void take_peer_frame(struct peers *p, const struct transport_message *m, struct loop *l)
{
	struct peer_frame *f = peer_pieces_take(p->desks[loop_index(l)], m, loop_now_ms(l));

	if (f == NULL)
		return;
	peer_frame_take(f);
	peer_frame_free(f);
}

/* For the partition itself, not for who asks it. */
static void take_replica_message(const struct owner *o, const struct transport_message *m)
{
	struct partition *p = o->partitions[m->to];

	if (m->kind == PEER_STREAM || m->kind == PEER_REPLICA || m->kind == PEER_BODY_APPEND)
		streams_take(o->streams, m);
	else if (m->kind == PEER_LEAVE)
		partition_take_leave(p, m);
	else if (m->kind >= PEER_SNAPSHOT && m->kind <= PEER_SNAPSHOT_LAST)
		snapshot_take(p, m);
	else if (m->kind == PEER_PLACE)
		place_take(p, m);
	else if (m->kind == PEER_DISK)
		o->node->door->disk_report(o->node, m);
	else if (m->kind == PEER_SIGN_OUT)
		sign_out_take(p, m);
	else if (m->kind == PEER_REJOIN)
		partition_take_rejoin(p, m);
	else if (m->kind == PEER_REPAIR_REQUEST || m->kind == PEER_REPAIR_RESPONSE)
		repair_link_take(o->node->repair, m);
}

/* Thread: a loop's. What nobody knows is of a later version, and dropped. */
void peers_deliver(struct message *message, void *receiver)
{
	struct transport_message *m = (struct transport_message *)message;
	struct loop *l = receiver;
	const struct owner *o = loop_slot(l, LOOP_SLOT_REPLICATION);

	if (m->kind < PEER_REPLICA)
		take_peer_frame(o->node->peers, m, l);
	else if (m->target == TO_PARTITION)
		take_replica_message(o, m);
	transport_message_free(m);
}

/* ---- heartbeats ---- */

struct round_message {
	struct message message; /* first */
	struct owner *owner;
};

static void drop_round(struct message *m)
{
	free(m);
}

static void deliver_round(struct message *m, void *receiver)
{
	(void)receiver;
	owner_on_round(((struct round_message *)m)->owner);
	free(m);
}

/* Thread: the heartbeats'. */
void peers_round_answered(void *data, node_id peer)
{
	const struct node *n = ((const struct peers *)data)->node;

	(void)peer;
	for (unsigned i = 0; i < n->loop_count; i++) {
		struct round_message *m = mem_zalloc(1, sizeof(*m));

		m->message = (struct message){ .deliver = deliver_round, .drop = drop_round };
		m->owner = n->owners[i];
		inbox_force_one(loop_inbox(n->loops[i]), &m->message);
	}
}
