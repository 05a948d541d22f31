/* avail.c: availability while something is missing. Every 100 ms of a patient life the world looks
 * whether enough members could serve, by what it knows and no node does: who runs, who reaches
 * whom, who reaches etcd. If that has been so for GRACE_SECONDS, every client whose node is among
 * them must have been answered; and who is in the configuration must have come to rest. */
#include "tests/sim/sim_cluster/world.h"

#include <stdlib.h>

enum {
	/* etcd may take 6 for a swap, and what it lost is repeated after 4. After a start of all, a
	 * leader waits 10 for a follower that may know better than a learner (R9), and 1 more until
	 * it is given up. */
	GRACE_SECONDS = 13,
	REST_SECONDS = 20,
	REST_SWAPS = 8, /* two nodes may be emptied at once */
	LOOK_MS = 100,
	NOTICE_MS = 2000,
	PAUSE_MS = 1000,
	START_MS = 2000,
	ACT_MS = 800
};

static bool is_healthy(const struct world *w, const struct sim_node *n)
{
	return n->up && n->asked && w->now >= n->paused_until && w->now >= n->full_until &&
	       w->now >= n->starving_until && w->now >= n->disk.slow_until && !n->stuck &&
	       !n->disk.damaged && !n->r.damaged && n->r.state != REPLICA_STOPPED;
}

static bool are_linked(const struct world *w, unsigned a, unsigned b)
{
	return !w->cut[a][b] && !w->cut[b][a] && w->now >= w->mute_until[a][b] &&
	       w->now >= w->mute_until[b][a];
}

/* Bits of nodes: all healthy, each reaches each. */
static bool is_company(const struct world *w, unsigned set)
{
	for (unsigned a = 1; a <= w->node_count; a++) {
		if ((set >> a & 1) == 0)
			continue;
		if (!is_healthy(w, &w->nodes[a]))
			return false;
		for (unsigned b = 1; b < a; b++)
			if ((set >> b & 1) != 0 && !are_linked(w, a, b))
				return false;
	}
	return true;
}

static unsigned members_of(const struct configuration *c)
{
	unsigned set = 1u << c->leader.v;

	for (unsigned i = 0; i < c->follower_count; i++)
		set |= 1u << c->followers[i].v;
	return set;
}

/* Nobody is missing, as far as who leads knows: there is nothing to ask etcd for. An open swap
 * binds to both configurations. */
static bool is_complete(const struct world *w, unsigned set)
{
	unsigned members = members_of(&w->etcd);

	for (unsigned i = 1; i <= w->node_count; i++) {
		const struct replica *r = &w->nodes[i].r;

		if (r->swap.open)
			members |= members_of(&r->swap.wanted);
		if ((set >> i & 1) != 0 && replica_leads(r))
			return ((members | members_of(&r->config)) & ~set) == 0 &&
			       1 + r->config.follower_count >= w->min_insync;
	}
	return false;
}

/* Who was left out since there were last more members than changes need. */
static unsigned former_members(const struct world *w)
{
	unsigned set = 0;

	for (uint64_t v = w->etcd.version; v > 0 && w->etcd.version - v < VERSIONS_MAX; v--) {
		const struct configuration *c = &w->history[v % VERSIONS_MAX];

		set |= members_of(c);
		if (1 + c->follower_count > w->min_insync)
			break;
	}
	return set;
}

/* Members, and former members that have everything: whoever leads has to know of them, also if it
 * was restarted since. */
static unsigned count_useful(struct world *w, unsigned set, unsigned members)
{
	unsigned useful = (unsigned)__builtin_popcount(set & members);
	unsigned former = set & ~members & former_members(w);

	for (unsigned i = 1; i <= w->node_count && useful > 0; i++)
		if ((former >> i & 1) != 0 && check_has_committed(w, &w->nodes[i]))
			useful++;
	return useful;
}

static bool some_reach_etcd(const struct world *w, unsigned set)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if ((set >> i & 1) != 0 && etcd_is_reached(w, &w->nodes[i]))
			return true;
	return false;
}

/* What it is slow with, everybody waits for; it is left out when it does not answer. */
static bool some_member_is_slow(const struct world *w, unsigned members)
{
	for (unsigned i = 1; i <= w->node_count; i++) {
		const struct sim_node *n = &w->nodes[i];

		if ((members >> i & 1) != 0 && !n->stuck &&
		    (w->now < n->disk.slow_until || w->now < n->starving_until))
			return true;
	}
	return false;
}

/* R20: a member that has crashed continues only after it has met another one. */
static bool must_wait(const struct world *w, unsigned present, unsigned members)
{
	return present != members && __builtin_popcount(present) == 1 &&
	       !replica_is_verified(&w->nodes[__builtin_ctz(present)].r);
}

/* The largest company that could serve; 0: none could. */
static unsigned who_could_serve(struct world *w)
{
	unsigned members = members_of(&w->etcd), best = 0;

	if (w->rollback.has_lost || w->loss > 0 || w->slow > 0 || w->etcd_slow > 0 ||
	    some_member_is_slow(w, members))
		return 0;
	for (unsigned set = 2; set < 2u << w->node_count; set += 2) {
		if (__builtin_popcount(set) <= __builtin_popcount(best) || (set & members) == 0 ||
		    !is_company(w, set))
			continue;
		if (must_wait(w, set & members, members))
			continue;
		if (is_complete(w, set) || (some_reach_etcd(w, set & members) &&
					    count_useful(w, set, members) >= w->min_insync))
			best = set;
	}
	return best;
}

/* What has changed about it begins the time anew. */
static uint64_t fingerprint(const struct world *w, unsigned company)
{
	uint64_t print = company;

	for (unsigned i = 1; i <= w->node_count; i++)
		print = (print ^ w->nodes[i].boot ^ etcd_is_reached(w, &w->nodes[i])) *
			0x9e3779b97f4a7c15u;
	return print;
}

/* The longest that a client of theirs has waited since then; us. */
static uint64_t longest_wait(const struct world *w, unsigned company)
{
	uint64_t longest = 0;

	for (unsigned c = 0; c < CLIENTS; c++) {
		const struct client *k = &w->clients[c];
		uint64_t from = k->since > w->could_since ? k->since : w->could_since;

		if (k->busy && (company >> k->via & 1) != 0 && w->now - from > longest)
			longest = w->now - from;
	}
	return longest;
}

void avail_expect_wishes(struct world *w, uint64_t until)
{
	if (w->wished_at < until)
		w->wished_at = until;
}

/* It does not change again and again who is a member. */
static bool is_restless(const struct world *w)
{
	uint64_t version = w->etcd.version;

	if (version <= REST_SWAPS)
		return false;
	uint64_t at = w->changed_at[(version - REST_SWAPS) % VERSIONS_MAX];

	return at > w->could_since + GRACE_SECONDS * SECOND && at > w->wished_at &&
	       at + REST_SECONDS * SECOND > w->now;
}

/* Who has just started leads nothing for a moment, and has not heard yet who is silent. */
static bool some_just_started(const struct world *w, unsigned set)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if ((set >> i & 1) != 0 &&
		    w->nodes[i].r.now_ms < w->nodes[i].r.started_ms + START_MS)
			return true;
	return false;
}

static bool is_cut_off(const struct world *w, node_id n)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if (i != n.v && !w->cut[n.v][i])
			return false;
	return true;
}

/* Who is cut off learns that from silence, and has a moment for it, however long the others could
 * have gone on without it before. Then it gives them time (R5), and can't know when that is over
 * whether one of them was away all the while, and is back only now: they must have left it out if
 * they had the time in which they have to serve. */
static bool had_time(const struct world *w, node_id cut_off, uint64_t wanted_at)
{
	uint64_t cut_at = w->reached_at[cut_off.v] + LOOK_MS * MS;
	uint64_t since = w->could_since > cut_at ? w->could_since : cut_at;

	if (wanted_at > cut_at + REPLICA_CUT_OFF_MILLISECONDS * MS)
		return wanted_at > since + GRACE_SECONDS * SECOND;
	return wanted_at > since + ACT_MS * MS;
}

/* The same leader and members: nothing is taken from anybody. The leader takes on a learner, or
 * claims a version of its own (R9), also long after its start if etcd was made anew meanwhile. It
 * claims once, and the others take over from it a second later than they would have. */
static bool keeps_members(const struct world *w, const struct configuration *c)
{
	return c->leader.v == w->etcd.leader.v && members_of(c) == members_of(&w->etcd);
}

/* Who is cut off takes nothing from those who could go on; but with min_insync 1 it is enough. */
void avail_on_swap(struct world *w, const struct configuration *c)
{
	unsigned stay = (unsigned)__builtin_popcount(w->could & members_of(c));

	if (!w->measures && w->could != 0 && w->min_insync > 1 && !keeps_members(w, c) &&
	    is_cut_off(w, c->leader) && stay < w->min_insync &&
	    had_time(w, c->leader, w->nodes[c->by.node.v].wanted_at) &&
	    !some_just_started(w, w->could | 1u << c->leader.v))
		check_fail(w, "keeps", "nodes %#x could serve, and %u takes it from them",
			   w->could >> 1, c->leader.v);
}

/* What others could make in a moment waits for them. That etcd is back shows only when it answers
 * what it was asked before. */
void avail_on_refusal(struct world *w, const struct sim_node *n)
{
	uint64_t notice = n->r.swap.open ? GRACE_SECONDS * SECOND : NOTICE_MS * MS;

	if (!w->measures && w->could != 0 && w->now > w->could_since + notice &&
	    who_could_serve(w) == w->could)
		check_fail(w, "waits", "node %u refuses changes, and nodes %#x could make them",
			   n->id.v, w->could >> 1);
}

void avail_on_look(struct world *w)
{
	unsigned company = who_could_serve(w);
	uint64_t print = fingerprint(w, company);

	world_event(w, EV_LOOK, LOOK_MS * MS);
	for (unsigned i = 1; i <= w->node_count; i++)
		if (!is_cut_off(w, w->nodes[i].id))
			w->reached_at[i] = w->now;
	if (company == 0 || print != w->could_print)
		w->could_since = w->now;
	w->could_print = print;
	w->could = company;
	if (company == 0)
		return;
	uint64_t wait = longest_wait(w, company);

	w->could_ms += LOOK_MS;
	w->dead_ms += wait > PAUSE_MS * MS ? LOOK_MS : 0;
	if (wait / MS > w->longest_ms)
		w->longest_ms = wait / MS;
	w->restless_ms += is_restless(w) ? LOOK_MS : 0;
	if (w->measures)
		return;
	if (wait > GRACE_SECONDS * SECOND)
		check_fail(w, "serves", "a client has waited for %d s, and nodes %#x could serve",
			   GRACE_SECONDS, company >> 1);
	if (is_restless(w))
		check_fail(w, "rest", "%d configurations in %d s, and nothing has happened",
			   REST_SWAPS, REST_SECONDS);
}
