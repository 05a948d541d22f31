#include "replication/partition/commit_watch.h"

#include <assert.h>

static enum commit_obstacle obstacle_of(const struct commit_sample *last,
					const struct commit_sample *s)
{
	if (s->obstacle != COMMIT_POSSIBLE)
		return s->obstacle;
	if (s->has_uncommitted)
		return COMMIT_ENTRY_WAITS;
	bool is_same_change = s->first_waiting != 0 && s->first_waiting == last->first_waiting;

	return is_same_change ? COMMIT_CHANGE_WAITS : COMMIT_POSSIBLE;
}

void commit_watch_sample(struct commit_watch *w, const struct commit_sample *s, uint64_t now_ms)
{
	assert(now_ms >= w->sampled_ms);
	w->obstacle = obstacle_of(&w->last, s);
	if (w->obstacle == COMMIT_POSSIBLE)
		w->since_ms = 0;
	else if (w->since_ms == 0 || s->committed != w->last.committed)
		w->since_ms = now_ms;
	w->last = *s;
	w->sampled_ms = now_ms;
}

uint64_t commit_watch_stalled_ms(const struct commit_watch *w)
{
	uint64_t stalled_ms = w->since_ms == 0 ? 0 : w->sampled_ms - w->since_ms;

	return stalled_ms >= COMMIT_STALL_MILLISECONDS ? stalled_ms : 0;
}

const char *commit_obstacle_text(enum commit_obstacle o)
{
	switch (o) {
	case COMMIT_POSSIBLE: break;
	case COMMIT_NO_LEADER: return "there is no working leader";
	case COMMIT_STOPPED: return "the replica is damaged";
	case COMMIT_NO_SPACE: return "a disk is full";
	case COMMIT_FEW_REPLICAS: return "too few replicas are working";
	case COMMIT_ENTRY_WAITS: return "a replica does not confirm its writes";
	case COMMIT_CHANGE_WAITS: return "changes are waiting in the leader's queue";
	}
	return "";
}
