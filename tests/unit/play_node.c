#include "tests/unit/play_node.h"

#include "tests/sim/lib/sim_process.h"

#include "replication/partition/owner.h"
#include "server/auth/auth_private.h"
#include "server/front/activity.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"

#include <assert.h>

enum { FLUSH_EVERY_TURNS = 1000, TURNS_MAX = 100000 };

static struct {
	struct sim_process process;
	struct loop *loops[PLAY_LOOPS];
	struct front *fronts[PLAY_LOOPS];
	struct auth *auth;
	struct activity *activity;
	unsigned turns;
} n;

/* ---- the node works ---- */

static bool run_jobs(void)
{
	struct node *node = n.process.node;
	struct workpool *const pools[] = { node->loaders, node->readers, node->searchers,
					   n.auth->pool, n.auth->hashing };
	bool any = false;

	for (unsigned i = 0; i < sizeof(pools) / sizeof(pools[0]); i++)
		while (sim_workpool_run(pools[i]))
			any = true;
	return any;
}

static bool turn(void)
{
	bool any = false;

	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		while (!sim_loop_is_idle(n.loops[i])) {
			sim_loop_turn(n.loops[i]);
			any = true;
		}
	int rc = log_step(n.process.node->db->log);

	assert(rc == OK);
	if (++n.turns % FLUSH_EVERY_TURNS == 0)
		(void)flusher_step(n.process.node->db->flusher, clock_boot_ms(), true, true);
	return run_jobs() || any;
}

void play_node_work(void)
{
	for (unsigned i = 0; turn(); i++)
		assert(i < TURNS_MAX);
}

struct account *play_node_alice(void)
{
	struct partition *p = n.process.node->owners[0]->partitions[0];
	struct account *a = accounts_find(&p->accounts, "alice");

	assert(a != NULL && a->state == ACCOUNT_LOADED);
	return a;
}

/* ---- life ---- */

static void open_fronts(void)
{
	struct auth_options auth = {
		.mechanisms = AUTH_PLAIN, .plaintext_on_loopback = true, .iterations = 1, .cores = 1
	};
	int rc = auth_create(&auth, &n.auth);
	struct front_options o = { .auth = n.auth,
				   .activity = n.activity = activity_new(),
				   .loops = n.loops,
				   .loop_count = PLAY_LOOPS };

	assert(rc == OK);
	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		loop_create(i, &n.loops[i]);
	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		n.fronts[i] = front_create(n.loops[i], &o);
}

void play_node_begin(const struct change_sink *sink)
{
	static void *fronts[PLAY_LOOPS];

	memset(&n, 0, sizeof(n));
	sim_clock_set(1000);
	sim_clock_set_date(100);
	n.process.disk = sim_disk_new(1);
	int rc = sim_process_open(&n.process, 1);

	assert(rc == OK);
	open_fronts();
	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		fronts[i] = n.fronts[i];
	rc = node_attach(n.process.node, n.loops, PLAY_LOOPS, sink, fronts);
	assert(rc == OK);
	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		front_set_router(n.fronts[i], node_router(n.process.node, i));
	rc = node_start(n.process.node);
	assert(rc == OK);
	play_node_work();
	assert(node_is_ready(n.process.node));
}

void play_node_end(void)
{
	auth_stop(n.auth);
	for (unsigned i = 0; i < PLAY_LOOPS; i++)
		sim_loop_stop(n.loops[i]);
	node_close(&n.process.node);
	for (unsigned i = 0; i < PLAY_LOOPS; i++) {
		front_free(&n.fronts[i]);
		loop_destroy(&n.loops[i]);
	}
	auth_free(&n.auth);
	activity_free(&n.activity);
	sim_disk_free(&n.process.disk);
}

struct loop *play_node_loop(unsigned index)
{
	return n.loops[index];
}

struct front *play_node_front(unsigned index)
{
	return n.fronts[index];
}
