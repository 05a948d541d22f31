/* replica_aside.c: a leader continues without waiting for a node that is aside (R24). Whether it
 * can is decided again in each tick, so nothing has to be remembered or undone. */
#include "replication/replica/replica_parts.h"

enum { ASIDE_MEMBERS_MIN = 2 }; /* even with min_insync 1, slowness never leaves a single copy */

bool aside_is_spared(const struct replica *r, const struct replica_peer *p,
		     const struct replica_input *in)
{
	struct peer_facts aside = lease_facts(in->peers, in->peer_count, p->node);
	unsigned members = 1;
	bool keeps_zones = aside.zone == in->zone || mistake_active("aside-ignores-zones");

	assert(replica_leads(r) && in->kind == INPUT_TICK);
	if (!aside.is_aside)
		return false;
	if (mistake_active("aside-never-needed"))
		return true;
	for (const struct replica_peer *other = r->peers; other < r->peers + r->peer_count;
	     other++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, other->node);

		if (other == p || other->learner || f.leaves || leader_has_lost(r, other, in))
			continue;
		members++;
		keeps_zones = keeps_zones || f.zone != in->zone;
	}
	return members >= ASIDE_MEMBERS_MIN && members >= r->min_insync && keeps_zones &&
	       !replica_lacks_members(r);
}

/* R7: otherwise this node may be cut off, and remove the replica that could have continued. */
static bool others_promise(const struct replica *r, const struct replica_peer *p,
			   const struct replica_input *in)
{
	for (const struct replica_peer *other = r->peers; other < r->peers + r->peer_count;
	     other++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, other->node);

		if (other != p && !other->learner && !lease_holds(&f, r->adopted, r->now_ms))
			return false;
	}
	return true;
}

/* If a move occupies the learner's place, the follower leaves until the placer adds it again. */
void aside_tick(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (r->state != REPLICA_LEADING || r->swap.open || !replica_is_verified(r))
		return;
	for (const struct replica_peer *p = r->peers; p < r->peers + r->peer_count; p++) {
		if (p->learner || !aside_is_spared(r, p, in) || !others_promise(r, p, in))
			continue;
		struct configuration wanted = config_without(&r->config, p->node);

		if (wanted.learner.v == 0)
			wanted.learner = p->node;
		assert(config_members(&wanted) >= ASIDE_MEMBERS_MIN ||
		       mistake_active("aside-never-needed"));
		swap_open(r, wanted, out);
		return;
	}
}
