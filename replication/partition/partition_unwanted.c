/* partition_unwanted.c: a partition that has moved away leaves its rows and its log behind. They
 * are deleted (S9, drop) when the configuration has named this node in no role, and as many others
 * as there should be copies, for PARTITION_UNWANTED_SECONDS. Until then they spare whoever is taken
 * on again, after a restart or a short absence, a snapshot.
 *
 * A node that was left out because its disk is full does not hear what is deleted, and would stay
 * full. So it does not wait as long if all members have plenty of room, and are enough for changes:
 * then it is taken on again, and gets what is left. If that is too much for its disk, this happens
 * once in PARTITION_UNWANTED_SECONDS. But while replicas are being copied to other nodes, a
 * substitute may be among them or be next, so the copy stays until that is in sync.
 *
 * Nor does a node that is or was short of space (G15) wait as long, once all copies are elsewhere.
 * A nearly full one then hardly waits at all.
 *
 * Such a copy does not hear of deleted accounts either, so an erasure shortens the wait as well.
 *
 * The replica first checks that the leader has its committed entries (R22) and bodies. */
#include "replication/partition/owner.h"
#include "replication/partition/partition_health.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "storage/base/limits.h"
#include "storage/erase/eraser.h"
#include "storage/kv/room.h"

enum { PARTITION_REPLACED_SECONDS = 5 };

/* One that is not heard may be gone, and then this copy is needed. */
static bool has_room(const struct node *n, node_id member)
{
	return node_reaches(n, member) &&
	       !heartbeat_peer_is_scarce(peers_heartbeat(n->peers), member);
}

static bool members_have_room(const struct partition *p)
{
	const struct configuration *c = &p->replica.config;
	const struct node *n = p->owner->node;
	bool room =
		1 + c->follower_count >= n->options.cluster->min_insync && has_room(n, c->leader);

	for (unsigned i = 0; room && i < c->follower_count; i++)
		room = has_room(n, c->followers[i]);
	return room;
}

static bool is_in_the_way(const struct partition *p, uint64_t now_ms)
{
	return room_is_scarce(p->owner->node->db->room) && members_have_room(p) &&
	       !atomic_load(&p->owner->node->others_receive_copies) &&
	       (p->made_room_ms == 0 ||
		now_ms >= p->made_room_ms + PARTITION_UNWANTED_SECONDS * UINT64_C(1000));
}

/* R24: a node that is aside keeps its replica current, and may stay a learner for days. */
static unsigned count_copies(const struct partition *p)
{
	const struct configuration *c = &p->replica.config;
	bool counts_learner = c->follower_count > 0 && partition_has_learner_aside(p) &&
			      node_reaches(p->owner->node, c->learner);

	return 1 + c->follower_count + counts_learner;
}

static bool is_replaced(const struct partition *p)
{
	return count_copies(p) >= p->owner->node->options.cluster->copies;
}

static bool is_unwanted(const struct partition *p, bool in_the_way)
{
	const struct replica *r = &p->replica;
	const struct configuration *c = &r->config;

	return r->state == REPLICA_FOLLOWING && r->log.last.v > 0 && !p->stopped &&
	       !configuration_has_member(c, r->self) && c->learner.v != r->self.v &&
	       (in_the_way || is_replaced(p));
}

/* The urgent ones take turns, because deleting some may free enough. */
static uint64_t patience_ms(const struct partition *p, bool in_the_way)
{
	const struct node *n = p->owner->node;
	uint32_t usual = n->options.unwanted_seconds != 0 ? n->options.unwanted_seconds
							  : PARTITION_UNWANTED_SECONDS;
	uint32_t seconds = usual;

	if (room_is_scarce(n->db->room) && is_replaced(p))
		seconds = PARTITION_REPLACED_SECONDS;
	else if (in_the_way || atomic_load(&n->was_short_of_space) ||
		 eraser_awaits_replica(n->eraser, p->id))
		seconds = PARTITION_IN_THE_WAY_SECONDS + p->id.v % PARTITION_IN_THE_WAY_SECONDS;
	return MIN(seconds, usual) * UINT64_C(1000);
}

void partition_drop_unwanted(struct partition *p, uint64_t now_ms)
{
	bool in_the_way = p->owner->node->peers != NULL && is_in_the_way(p, now_ms);

	if (!is_unwanted(p, in_the_way)) {
		p->unwanted_ms = 0;
		return;
	}
	if (p->unwanted_ms == 0)
		p->unwanted_ms = now_ms;
	if (now_ms < p->unwanted_ms + patience_ms(p, in_the_way))
		return;
	if (!repair_link_may_drop(p->owner->node->repair, p->id, p->replica.config.leader))
		return;
	partition_step(p, &(struct replica_input){ .kind = INPUT_UNWANTED,
						   .leader_compares = node_knows(
							   p->owner->node, FEATURE_ROLLBACK) });
	if (in_the_way && p->replica.installing)
		p->made_room_ms = now_ms;
}
