/* narrow.c: lives whose only fault is in the links between replicas (sim_cluster --narrow).
 *
 * All messages of replicas to a node share one queue, which keeps their order and loses nothing.
 * Each entry is a chunk, which travels alone and occupies the link. There are three kinds of lives:
 *
 *	full      Nothing else happens. No entry may travel twice, and no configuration may change.
 *	lossy     Some entries are lost. They must be resent before R4 removes their follower.
 *	starving  One follower gets all messages except those with entries. It must be removed, and
 *	          must not delay commits again as a learner. */
#include "tests/sim/sim_cluster/world.h"

#include <assert.h>

enum {
	STARVES_FROM = 5 * SECOND,
	/* R4, a swap, and a client's repeat. */
	REMOVAL_TIME = (REPLICA_UNANSWERED_MILLISECONDS + 2500) * MS,
	PAUSE_TIME = 2 * SECOND, /* the longest time without a commit afterwards */
	LOSS_PER_MILLE = 20,
	WINDOW_ENTRIES = 64,
};

enum narrow_kind { NARROW_FULL, NARROW_LOSSY, NARROW_STARVING, NARROW_KINDS };

static enum narrow_kind kind_of_life(const struct world *w)
{
	return (enum narrow_kind)(w->seed % NARROW_KINDS);
}

void narrow_plan(struct world *w)
{
	assert(!w->is_pair);
	w->node_count = 3;
	w->min_insync = 2;
	w->patient = true;
	w->rolls_back = w->forgets = w->strict = false;
	w->doubles = w->restless = w->blind = w->snapshot_seconds = 0;
	w->frame = 1;
	w->keeps = 100000;
	w->narrow.entry_time = kind_of_life(w) == NARROW_FULL ? between(w, 20, 600) * MS : MS;
}

bool narrow_admits(const struct world *w, const struct sim_node *leader)
{
	return !w->is_narrow || leader->r.log.last.v < leader->r.committed.v + WINDOW_ENTRIES;
}

static bool is_lost(struct world *w, const struct replica_message *m)
{
	if (w->calm || kind_of_life(w) == NARROW_FULL)
		return false;
	if (kind_of_life(w) == NARROW_LOSSY)
		return per_mille(w, LOSS_PER_MILLE);
	if (w->narrow.starved == 0 && w->now >= STARVES_FROM) {
		say(w, NULL, "node %u receives no more entries", m->to.v);
		w->narrow.starved = m->to.v;
		w->narrow.starved_at = w->now;
	}
	return m->to.v == w->narrow.starved;
}

static void check_first_copy(struct world *w, const struct replica_message *m)
{
	log_seq *carried = &w->narrow.carried[m->to.v];

	if (kind_of_life(w) == NARROW_FULL && !w->calm && m->prev.seq.v < carried->v)
		check_fail(w, "once", "seq %llu travels to node %u again, and nothing was lost",
			   (unsigned long long)m->prev.seq.v + 1, m->to.v);
	carried->v = m->prev.seq.v + 1;
}

struct event *narrow_event(struct world *w, const struct replica_message *m)
{
	uint64_t *free_at = &w->narrow.free_at[m->to.v];
	bool has_entry = m->kind == MESSAGE_APPEND && m->up_to.v > m->prev.seq.v;

	if (has_entry && is_lost(w, m))
		return NULL;
	if (has_entry)
		check_first_copy(w, m);
	*free_at = (*free_at > w->now ? *free_at : w->now) + 50;
	if (has_entry && !w->calm)
		*free_at += w->narrow.entry_time;
	struct event *e = world_event(w, EV_MESSAGE, *free_at - w->now);

	e->from = m->from.v;
	e->node = m->to.v;
	return e;
}

void narrow_check(struct world *w)
{
	if (w->calm)
		return;
	if (w->etcd.leader.v != w->narrow.leader) { /* The new one has to find out for itself. */
		w->narrow.leader = w->etcd.leader.v;
		w->narrow.starved_at = w->now;
	}
	if (w->commits != w->narrow.commits || w->nodes[w->narrow.leader].r.swap.open) {
		w->narrow.commits = w->commits;
		w->narrow.committed_at = w->now;
	}
	if (w->now < STARVES_FROM)
		w->narrow.version = w->etcd.version;
	if (w->narrow.starved == 0 && w->etcd.version != w->narrow.version)
		check_fail(w, "keeps", "the configuration has changed, and no node has failed");
	if (w->narrow.starved != 0 && w->now > w->narrow.starved_at + REMOVAL_TIME &&
	    w->now > w->narrow.committed_at + PAUSE_TIME)
		check_fail(w, "R4", "commits wait for node %u, which receives no entries",
			   w->narrow.starved);
}
