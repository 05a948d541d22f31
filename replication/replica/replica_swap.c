/* replica_swap.c: changes of the configuration (R6). At most one swap of this incarnation is open
 * at a time. The coordinator repeats it; there are two outcomes and no time-out. */
#include "replication/replica/replica_parts.h"

#include <string.h>

bool config_has_follower(const struct configuration *c, node_id node)
{
	for (unsigned i = 0; i < c->follower_count; i++)
		if (c->followers[i].v == node.v)
			return true;
	return false;
}

bool config_concerns(const struct configuration *c, node_id node)
{
	return configuration_has_member(c, node) || c->learner.v == node.v;
}

struct configuration config_without(const struct configuration *c, node_id node)
{
	struct configuration less = *c;

	less.follower_count = 0;
	memset(less.followers, 0, sizeof(less.followers));
	for (unsigned i = 0; i < c->follower_count; i++)
		if (c->followers[i].v != node.v)
			less.followers[less.follower_count++] = c->followers[i];
	if (less.learner.v == node.v)
		less.learner.v = 0;
	return less;
}

struct configuration config_with_follower(const struct configuration *c, node_id node)
{
	struct configuration more = config_without(c, node);

	assert(more.follower_count < FOLLOWERS_MAX);
	more.followers[more.follower_count++] = node;
	return more;
}

unsigned config_members(const struct configuration *c)
{
	return 1 + c->follower_count;
}

bool replica_is_enough(const struct replica *r, unsigned members)
{
	return r->config.growing || members >= r->min_insync;
}

bool replica_has_enough(const struct replica *r)
{
	return replica_is_enough(r, config_members(&r->config));
}

static bool is_known_damaged(struct replica *r, node_id node)
{
	const struct replica_peer *p = leader_peer(r, node);

	return p != NULL ? p->damaged : node.v == r->self.v && r->damaged;
}

/* With more members than changes need nobody has to be taken back; whoever was left out before that
 * may have deleted its copy since. Who is damaged (R11) may lack more than a learner. */
static void note_former(struct replica *r, struct configuration *wanted)
{
	const struct configuration *c = &r->config;

	memset(wanted->former, 0, sizeof(wanted->former));
	wanted->former_count = 0;
	for (unsigned i = 0; i <= c->follower_count; i++) {
		node_id node = i == 0 ? c->leader : c->followers[i - 1];

		if (!is_known_damaged(r, node))
			configuration_add_former(wanted,
						 (struct former_member){ node, c->version });
	}
	for (unsigned i = 0; i < c->former_count && config_members(c) <= r->min_insync; i++)
		configuration_add_former(wanted, c->former[i]);
}

/* R6: from here on both configurations bind: the one in force and the wanted one. Whoever is wanted
 * is a member already or a provisional learner, so the Acks and promises of those are enough. */
void swap_open(struct replica *r, struct configuration wanted, struct replica_out *out)
{
	assert(!r->swap.open && r->config.version == r->adopted);
	wanted.version = r->adopted + 1;
	wanted.growing = r->config.growing && config_members(&wanted) < r->min_insync;
	wanted.by = (struct swap_id){ r->self, r->boot, ++r->swap_counter };
	note_former(r, &wanted);
	rollback_note_resumption(r, &wanted);
	r->swap = (struct open_swap){ .open = true, .since_ms = r->now_ms, .wanted = wanted };
	out->swap = true;
	out->wanted = wanted;
	if (mistake_active("shrunk-before-swapped") && replica_leads(r) &&
	    wanted.leader.v == r->self.v)
		for (unsigned i = 0; i < r->peer_count; i++)
			if (!config_has_follower(&wanted, r->peers[i].node))
				r->peers[i].learner = true;
}

/* R6: only a version above the one that the swap was based on settles it. */
bool swap_settle(struct replica *r, const struct configuration *c)
{
	if (!r->swap.open || c->version < r->swap.wanted.version)
		return false;
	r->swap.open = false;
	return c->version == r->swap.wanted.version && swap_id_eq(&c->by, &r->swap.wanted.by);
}

void swap_on_success(struct replica *r, const struct configuration *c, struct replica_out *out)
{
	if (c->version > r->adopted)
		replica_adopt(r, c, out);
}

/* R6: nothing is known, so nothing changes. (The mistakes think that they know.) */
void swap_on_open(struct replica *r, struct replica_out *out)
{
	struct configuration wanted = r->swap.wanted;

	if (!r->swap.open)
		return;
	if (mistake_active("late-swap-is-done"))
		replica_adopt(r, &wanted, out);
	if (mistake_active("late-swap-is-failed")) {
		r->swap.open = false;
		r->taking_over = false;
		if (r->state == REPLICA_HANDING_OVER)
			r->state = REPLICA_LEADING;
	}
}
