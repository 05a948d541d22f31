#include "replication/partition/gather.h"

#include "storage/base/limits.h"

#include <glib.h>

enum { IN_VAIN_MAX = 8, MISSING_ONE_IN = 16 };

static uint64_t wait_limit_us(const struct gather *g)
{
	uint64_t ops = MAX(g->expected, g->flying);
	uint64_t crowd_us = (ops - MIN(ops, GATHER_CROWD_OPS)) * GATHER_CROWD_OP_MICROSECONDS;

	return CLAMP(2 * g->round_us, GATHER_MIN_MICROSECONDS, GATHER_MAX_MICROSECONDS) +
	       MIN(crowd_us, GATHER_CROWD_MAX_MICROSECONDS);
}

void gather_answered(struct gather *g, uint32_t answered, uint32_t waiting, uint64_t round_us,
		     uint64_t now_us)
{
	g->round_us = MIN(round_us, 2 * g->round_us + GATHER_MIN_MICROSECONDS); /* no outlier */
	if (g->let_go > 0) {
		g->let_go--;
		return;
	}
	g->expected = MAX(g->expected, answered + waiting + g->flying);
	if (g->expected > 1 && g->until_us == 0)
		g->until_us = now_us + wait_limit_us(g);
}

static bool awaits_round(const struct gather *g)
{
	return g->flying >= GATHER_LARGE_ROUND_OPS && g->let_go == 0;
}

bool gather_holds(const struct gather *g)
{
	return g->until_us != 0 || awaits_round(g);
}

/* A wait that brought three quarters of the clients back was not in vain. */
static void end_wait(struct gather *g, uint32_t waiting)
{
	g->in_vain = waiting >= g->expected - g->expected / 4 ? 0 : g->in_vain + 1;
	if (g->in_vain > 0)
		g->let_go = 1u << MIN(g->in_vain, IN_VAIN_MAX);
	g->until_us = 0;
	g->expected = 0;
}

uint64_t gather_left_us(struct gather *g, uint32_t waiting, uint64_t now_us)
{
	if (awaits_round(g) && now_us < g->left_us + wait_limit_us(g))
		return g->left_us + wait_limit_us(g) - now_us;
	if (now_us < g->until_us && waiting < g->expected - g->expected / MISSING_ONE_IN)
		return g->until_us - now_us;
	if (g->until_us != 0)
		end_wait(g, waiting);
	g->left_us = now_us;
	return 0;
}
