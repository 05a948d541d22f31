/* test_thousand.c: the largest cluster, on paper: 1,000 nodes with 16,384 partitions, the real
 * placer (replication/placement/placer.h), and leaders that do what it orders, on a clock of our
 * own. Counts what etcd and the disks would have to do, and how long it takes until all is well
 * again: the figures of "A thousand nodes" in replication/README.md.
 *
 * What is simulated, and how: a leader or follower that dies is replaced by one swap after a second
 * (R4, R5); a step that was ordered is a swap; a copy takes the time that the bandwidth of its
 * leader allows (cluster.snapshot-bandwidth), which all copies from there share. With mixed
 * sizes, the disks have 1, 2, 4 or 8 TB, and a node reports when its replicas change. */
#include "tests/unit/placer_fixture.h"

#include "storage/base/limits.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
	NODES = 1000,
	SHORT_RUN_DIVISOR = 8,
	NODES_MAX = 1010,
	ZONES = 10,
	PARTITIONS = 16384,
	BANDWIDTH = 64,     /* MB a second */
	REPLICAS_MAX = 256, /* of one node */
	REPORT_MILLISECONDS = 20 * 1000,
	GIVE_UP_SECONDS = 200 * 3600,
};

/* The short run has a fraction of the nodes and partitions, with the same load on each node. */
static unsigned node_count = NODES, partition_count = PARTITIONS;

struct land {
	struct coordinator coordinator; /* first */
	struct placer *placer;
	uint64_t now_ms;
	char zones[ZONES][8];
	unsigned nodes;
	uint64_t revision;
	bool dead[NODES_MAX + 1];
	uint64_t silent_since[NODES_MAX + 1];
	struct configuration configs[PARTITIONS];
	unsigned learning[PARTITIONS]; /* partitions that have a learner; so many: */
	unsigned learners;
	double copied[PARTITIONS]; /* MB of it that its learner has */
	double copy;               /* MB of one partition */

	bool is_mixed;
	bool has_changed[NODES_MAX + 1]; /* since its last report */

	bool ordered; /* something, in the last tick */

	/* Since measure(). */
	uint64_t from_ms, slowest_us, spent_us;
	unsigned swaps, second_swaps, worst_swaps, copies, most_learners;
	uint64_t second;
};

static uint64_t land_silent_since(void *data, node_id node)
{
	const struct land *l = data;

	return l->dead[node.v] ? l->silent_since[node.v] : l->now_ms;
}

/* The configuration is another one from now on. */
static void swapped(struct land *l, unsigned p)
{
	const struct configuration *c = &l->configs[p];

	l->has_changed[c->leader.v] = true;
	for (unsigned i = 0; i < c->follower_count; i++)
		l->has_changed[c->followers[i].v] = true;
	l->configs[p].version++;
	tell_config(l->placer, p, &l->configs[p]);
	if (l->second != l->now_ms / 1000)
		l->second_swaps = 0;
	l->second = l->now_ms / 1000;
	l->swaps++;
	l->second_swaps++;
	if (l->second_swaps > l->worst_swaps)
		l->worst_swaps = l->second_swaps;
}

static void land_send(void *data, node_id leader, partition_id p, const struct place_order *o)
{
	struct land *l = data;
	struct configuration *c = &l->configs[p.v];

	if (l->dead[leader.v] || o->version != c->version)
		return;
	struct place_step s = place_next(c, o);

	l->ordered = true;
	if (s.kind == PLACE_NOTHING)
		return;
	if (s.kind == PLACE_TAKE_ON) {
		l->copied[p.v] = 0;
		l->learning[l->learners++] = p.v;
		l->copies++;
	}
	carry_out(c, s);
	swapped(l, p.v);
}

/* What the learners have got by now: each leader shares its bandwidth among those it sends to. */
static void copy_on(struct land *l, unsigned ms)
{
	unsigned sends[NODES_MAX + 1] = { 0 };

	l->most_learners = l->learners > l->most_learners ? l->learners : l->most_learners;
	for (unsigned i = 0; i < l->learners; i++)
		sends[l->configs[l->learning[i]].leader.v]++;
	for (unsigned i = 0; i < l->learners;) {
		unsigned p = l->learning[i];
		struct configuration *c = &l->configs[p];

		l->copied[p] += (double)BANDWIDTH * ms / 1000 / sends[c->leader.v];
		if (c->learner.v != 0 && l->copied[p] < l->copy) {
			i++;
			continue;
		}
		l->learning[i] = l->learning[--l->learners];
		if (c->learner.v == 0)
			continue; /* it was left out */
		c->followers[c->follower_count++] = c->learner;
		c->learner.v = 0;
		swapped(l, p);
	}
}

static uint64_t cpu_us(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static uint64_t disk_of(unsigned node)
{
	return UINT64_C(1000000000000) << (node / ZONES % 4);
}

static void report_disks(struct land *l)
{
	struct disk_report *reports[NODES_MAX + 1] = { 0 };
	uint64_t bytes = (uint64_t)l->copy * 1000000;

	for (unsigned i = 1; i <= l->nodes; i++)
		if (l->has_changed[i])
			reports[i] = disk_report_new(REPLICAS_MAX);
	for (uint16_t p = 0; p < partition_count; p++)
		for (unsigned i = 0; i <= l->configs[p].follower_count; i++) {
			const struct configuration *c = &l->configs[p];
			struct disk_report *r =
				reports[i == 0 ? c->leader.v : c->followers[i - 1].v];

			if (r != NULL && r->count < REPLICAS_MAX)
				r->copies[r->count++] = (struct disk_copy){ { p }, bytes, bytes };
		}
	for (unsigned i = 1; i <= l->nodes; i++) {
		if (reports[i] == NULL)
			continue;
		reports[i]->total_bytes = disk_of(i);
		reports[i]->data_bytes = reports[i]->count * bytes;
		ck_assert_uint_le(reports[i]->data_bytes, disk_of(i) / 2);
		reports[i]->free_bytes = disk_of(i) - reports[i]->data_bytes;
		placer_on_disk(l->placer, (node_id){ i }, &reports[i]);
		l->has_changed[i] = false;
	}
}

static void land_pass(struct land *l, unsigned ms)
{
	if (l->is_mixed &&
	    l->now_ms / REPORT_MILLISECONDS != (l->now_ms + ms) / REPORT_MILLISECONDS)
		report_disks(l);
	l->now_ms += ms;
	copy_on(l, ms);
	uint64_t from = cpu_us();

	l->ordered = false;
	placer_tick(l->placer, l->now_ms);
	uint64_t us = cpu_us() - from;

	l->spent_us += us;
	l->slowest_us = us > l->slowest_us ? us : l->slowest_us;
}

static void tell_row(struct land *l, unsigned node, const char *boot)
{
	struct coordinator_event e = { .kind = COORDINATOR_ROW };

	e.row.kind = COORDINATOR_ROW_NODE;
	e.row.revision = ++l->revision;
	e.row.node =
		(struct node_row){ .id = { node }, .disk_bytes = l->is_mixed ? disk_of(node) : 0 };
	(void)snprintf(e.row.node.boot, sizeof(e.row.node.boot), "%s", boot);
	(void)snprintf(e.row.node.zone, sizeof(e.row.node.zone), "z%u", node % ZONES);
	placer_on_event(l->placer, &e);
}

static void add_node(struct land *l, unsigned node)
{
	tell_row(l, node, "b");
	l->nodes = node;
	l->has_changed[node] = true;
}

static void measure(struct land *l)
{
	l->from_ms = l->now_ms;
	l->slowest_us = l->spent_us = 0;
	l->swaps = l->second_swaps = l->worst_swaps = l->copies = l->most_learners = 0;
}

/* All copies are there, and `also` the planned ones lead. */
static bool is_settled(const struct land *l, bool also)
{
	struct placer_figures f;

	placer_figures(l->placer, &f);
	return f.unfinished == 0 && (!also || f.led_elsewhere == 0);
}

/* Tick by tick, but for the time in which there is nothing to do but to wait. */
static void land_settle(struct land *l, bool leaders)
{
	for (unsigned i = 1; i % 10 != 0 || !is_settled(l, leaders); i++) {
		bool waits = !l->ordered && l->copy > 0 && i > 10;

		land_pass(l, waits ? 1000 : PLACER_TICK_MILLISECONDS);
		ck_assert_uint_le(l->now_ms - l->from_ms, (uint64_t)GIVE_UP_SECONDS * 1000);
	}
}

static void say(const struct land *l, const char *what)
{
	double seconds = (double)(l->now_ms - l->from_ms) / 1000;

	(void)fprintf(
		stderr,
		"%s%s: %.0f s; %u copies, %u at once; %u swaps, %u in the worst second; placer "
		"%.2f %% of a core, worst tick %.1f ms\n",
		l->is_mixed ? "mixed sizes: " : "", what, seconds, l->copies, l->most_learners,
		l->swaps, l->worst_swaps, (double)l->spent_us / 1e4 / seconds,
		(double)l->slowest_us / 1000);
}

/* As place_plan() would have it. */
static void found(struct land *l)
{
	struct place_node *nodes = calloc(node_count, sizeof(*nodes));
	struct place_wanted *plan = calloc(partition_count, sizeof(*plan));
	struct place_input in = {
		nodes, node_count, l->configs, partition_count, 3, 1, l->is_mixed
	};

	for (unsigned i = 0; i < node_count; i++) {
		(void)snprintf(l->zones[(i + 1) % ZONES], sizeof(l->zones[0]), "z%u",
			       (i + 1) % ZONES);
		nodes[i] = (struct place_node){ .id = { i + 1 },
						.zone = l->zones[(i + 1) % ZONES],
						.weight = disk_of(i + 1) };
	}
	for (unsigned p = 0; p < partition_count; p++)
		l->configs[p] = (struct configuration){ .version = 1,
							.leader = { p * 7 % node_count + 1 } };
	place_plan(&in, plan);
	for (unsigned p = 0; p < partition_count; p++) {
		struct configuration *c = &l->configs[p];

		c->leader = plan[p].nodes[0];
		for (unsigned i = 1; i < plan[p].count; i++)
			c->followers[c->follower_count++] = plan[p].nodes[i];
		swapped(l, p);
	}
	free(plan);
	free(nodes);
}

static struct land *land_new(double copy_megabytes, bool is_mixed)
{
	struct land *l = calloc(1, sizeof(*l));
	struct placer_options o = {
		.self = { 1 },
		.partitions = partition_count,
		.copies = 3,
		.coordinator = &l->coordinator,
		.silent_since_ms = land_silent_since,
		.send = land_send,
		.data = l,
	};

	l->now_ms = 1000000;
	l->copy = copy_megabytes;
	l->is_mixed = is_mixed;
	l->placer = placer_new(&o);
	placer_on_event(l->placer,
			&(struct coordinator_event){ .kind = COORDINATOR_ROW,
						     .row = { .kind = COORDINATOR_ROW_META,
							      .meta.by_size = is_mixed } });
	for (unsigned i = 1; i <= node_count; i++)
		add_node(l, i);
	found(l);
	placer_on_event(l->placer, &(struct coordinator_event){ .kind = COORDINATOR_LISTED });
	placer_on_event(l->placer, &(struct coordinator_event){ .kind = COORDINATOR_PLACER_WON });
	land_settle(l, true);
	measure(l);
	return l;
}

static void land_free(struct land *l)
{
	placer_free(&l->placer);
	free(l);
}

/* R4, R5: within a second the others go on without them. */
static void lose_zone(struct land *l, unsigned zone)
{
	for (unsigned i = 1; i <= l->nodes; i++)
		if (i % ZONES == zone) {
			l->dead[i] = true;
			l->silent_since[i] = l->now_ms;
		}
	for (unsigned i = 0; i < 10; i++)
		land_pass(l, PLACER_TICK_MILLISECONDS);
	for (unsigned p = 0; p < partition_count; p++) {
		struct configuration *c = &l->configs[p];
		unsigned before = c->follower_count;

		if (l->dead[c->leader.v])
			c->leader = c->followers[--c->follower_count];
		for (unsigned i = 0; i < c->follower_count; i++)
			if (l->dead[c->followers[i].v])
				c->followers[i--] = c->followers[--c->follower_count];
		if (c->follower_count != before)
			swapped(l, p);
	}
}

/* G4. No zone is large enough for G3 to interfere. */
static void assert_shares(const struct land *l)
{
	unsigned held[NODES_MAX + 1] = { 0 };
	double all = 0;

	for (unsigned p = 0; p < partition_count; p++) {
		held[l->configs[p].leader.v]++;
		for (unsigned i = 0; i < l->configs[p].follower_count; i++)
			held[l->configs[p].followers[i].v]++;
	}
	for (unsigned i = 1; i <= l->nodes; i++)
		all += l->dead[i] ? 0 : l->is_mixed ? (double)disk_of(i) : 1;
	for (unsigned i = 1; i <= l->nodes; i++) {
		double weight = l->dead[i] ? 0 : l->is_mixed ? (double)disk_of(i) : 1;

		ck_assert_double_eq_tol(held[i], 3.0 * partition_count * weight / all, 2);
	}
}

START_TEST(a_zone_is_lost)
{
	struct land *l = land_new(10000, _i == 1);

	lose_zone(l, 3);
	say(l, "a zone is lost");
	ck_assert_uint_eq(l->copies, 0);
	measure(l);
	land_settle(l, true);
	say(l, "... and copied again, 10 GB a partition");
	assert_shares(l);
	/* In a smaller cluster, or with mixed sizes, the copies are spread less evenly. */
	ck_assert_uint_le(l->now_ms - l->from_ms,
			  (node_count == NODES && !l->is_mixed ? 3600u : 5400u) * 1000);
	ck_assert_uint_le(l->worst_swaps, 200);
	land_free(l);
}
END_TEST

START_TEST(ten_nodes_come)
{
	struct land *l = land_new(10000, _i == 1);

	for (unsigned i = 1; i <= 10; i++)
		add_node(l, node_count + i);
	land_settle(l, true);
	say(l, "ten nodes come, 10 GB a partition");
	assert_shares(l);
	ck_assert_uint_le(l->copies, 500);
	ck_assert_uint_le(l->now_ms - l->from_ms, 1800 * 1000);
	ck_assert_uint_le(l->worst_swaps, 200);
	land_free(l);
}
END_TEST

/* R10: it gives away what it leads, and is left out where it follows. */
static void stop_node(struct land *l, unsigned node)
{
	for (unsigned p = 0; p < partition_count; p++) {
		struct configuration *c = &l->configs[p];

		if (!configuration_has_member(c, (node_id){ node }))
			continue;
		if (c->leader.v == node) {
			c->leader = c->followers[0];
			c->followers[0].v = node;
			swapped(l, p);
		}
		leave_out(c, (node_id){ node });
		swapped(l, p);
	}
	l->dead[node] = true;
	l->silent_since[node] = l->now_ms;
}

/* It comes back after 3 s, and has missed next to nothing. */
static void restart_some(struct land *l, unsigned first, unsigned step)
{
	for (unsigned i = first; i <= node_count; i += step)
		stop_node(l, i);
	for (unsigned i = 0; i < 30; i++)
		land_pass(l, PLACER_TICK_MILLISECONDS);
	for (unsigned i = first; i <= node_count; i += step) {
		l->dead[i] = false;
		tell_row(l, i, "c");
	}
	land_settle(l, false);
}

START_TEST(a_rolling_restart)
{
	struct land *l = land_new(0, false);

	restart_some(l, 7, node_count);
	say(l, "one node restarts");
	ck_assert_uint_le(l->now_ms - l->from_ms, 15 * 1000);
	land_settle(l, true);
	say(l, "... and leads again");
	measure(l);
	restart_some(l, 3, ZONES);
	say(l, "a zone restarts at once");
	land_free(l);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("thousand");
	TCase *c = tcase_create("thousand");

	tcase_set_timeout(c, 600);
	tcase_add_loop_test(c, a_zone_is_lost, 0, 2);
	if (getenv("TIDEMARK_LONG") != NULL) {
		tcase_add_loop_test(c, ten_nodes_come, 0, 2);
		tcase_add_test(c, a_rolling_restart);
	} else {
		node_count /= SHORT_RUN_DIVISOR;
		partition_count /= SHORT_RUN_DIVISOR;
	}
	suite_add_tcase(s, c);
	SRunner *run = srunner_create(s);
	srunner_run_all(run, CK_NORMAL);
	int failed = srunner_ntests_failed(run);
	srunner_free(run);
	return failed == 0 ? 0 : 1;
}
