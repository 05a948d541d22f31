/* test_place.c: which node should hold what (replication/placement/place.h), and a simulation of
 * 1,000 nodes with 16,384 partitions: balance, zones, and how much is moved when a node comes or
 * goes. */
#include "random.h"

#include "replication/placement/place.h"
#include "storage/base/clock.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NODES_MAX = 1100 };

struct town {
	struct place_node nodes[NODES_MAX];
	unsigned node_count;
	unsigned partitions, copies, loops;
	struct configuration *configs;
	struct place_wanted *plan;
};

static char zone_names[NODES_MAX][16];

static const char *zone_name(unsigned z)
{
	(void)snprintf(zone_names[z], sizeof(zone_names[z]), "z%u", z);
	return zone_names[z];
}

static struct town *town_new(unsigned nodes, unsigned zones, unsigned partitions, unsigned copies)
{
	struct town *t = calloc(1, sizeof(*t));

	t->partitions = partitions;
	t->copies = copies;
	t->configs = calloc(partitions, sizeof(*t->configs));
	t->plan = calloc(partitions, sizeof(*t->plan));
	for (t->node_count = 0; t->node_count < nodes; t->node_count++)
		t->nodes[t->node_count] = (struct place_node){
			.id = { t->node_count + 1 },
			.zone = zone_name(t->node_count % zones),
		};
	return t;
}

static void town_free(struct town *t)
{
	free(t->configs);
	free(t->plan);
	free(t);
}

static void plan(struct town *t)
{
	struct place_input in = { t->nodes,  t->node_count, t->configs, t->partitions,
				  t->copies, t->loops,      false };

	place_plan(&in, t->plan);
}

/* Everything that was planned has been carried out. */
static void carry_out(struct town *t)
{
	for (unsigned p = 0; p < t->partitions; p++) {
		struct configuration *c = &t->configs[p];

		if (t->plan[p].count == 0)
			continue;
		*c = (struct configuration){ .version = c->version + 1 };
		c->leader = t->plan[p].nodes[0];
		for (unsigned i = 1; i < t->plan[p].count; i++)
			c->followers[c->follower_count++] = t->plan[p].nodes[i];
	}
}

/* As releases up to 0.12.0 created it: some nodes in turn. */
static void found_on(struct town *t, unsigned nodes)
{
	for (unsigned p = 0; p < t->partitions; p++) {
		struct configuration *c = &t->configs[p];

		c->version = 1;
		c->leader.v = p % nodes + 1;
		for (unsigned i = 1; i < t->copies && i < nodes; i++)
			c->followers[c->follower_count++].v = (p + i) % nodes + 1;
	}
}

static void found_at_random(struct town *t, struct test_random *r)
{
	for (unsigned p = 0; p < t->partitions; p++) {
		struct configuration *c = &t->configs[p];

		c->version = 1;
		c->leader.v = (uint32_t)random_below(r, t->node_count) + 1;
		while (c->follower_count < t->copies - 1 && c->follower_count + 1 < t->node_count) {
			node_id n = { (uint32_t)random_below(r, t->node_count) + 1 };

			if (!place_holds(c, n))
				c->followers[c->follower_count++] = n;
		}
	}
}

/* ---- what a plan is worth ---- */

struct worth {
	unsigned least, most; /* replicas of a usable node */
	unsigned leads_least, leads_most;
	unsigned copied;    /* replicas that the configurations do not have */
	unsigned led_anew;  /* partitions whose leader another should be */
	unsigned same_zone; /* pairs of replicas of a partition in one zone */
	unsigned misplaced; /* replicas on a node that must have none */
	unsigned few;       /* partitions with less than `copies` */
};

static const struct place_node *node_of(const struct town *t, node_id id)
{
	for (unsigned i = id.v <= t->node_count ? id.v - 1 : 0; i < t->node_count; i++)
		if (t->nodes[i].id.v == id.v)
			return &t->nodes[i];
	ck_abort_msg("no node %u", id.v);
	return &t->nodes[0];
}

static bool usable(const struct place_node *n)
{
	return n->state == NODE_MEMBER && !n->gone;
}

static void count_one(const struct town *t, unsigned p, struct worth *w, unsigned *has,
		      unsigned *leads)
{
	const struct place_wanted *v = &t->plan[p];

	w->few += v->count < t->copies;
	w->led_anew += v->nodes[0].v != t->configs[p].leader.v;
	leads[v->nodes[0].v]++;
	for (unsigned i = 0; i < v->count; i++) {
		const struct place_node *n = node_of(t, v->nodes[i]);

		w->misplaced += !usable(n);
		w->copied += !configuration_has_member(&t->configs[p], v->nodes[i]);
		has[v->nodes[i].v]++;
		for (unsigned k = 0; k < i; k++) {
			ck_assert_uint_ne(v->nodes[k].v, v->nodes[i].v);
			w->same_zone += strcmp(node_of(t, v->nodes[k])->zone, n->zone) == 0;
		}
	}
}

static struct worth worth_of(const struct town *t)
{
	unsigned *has = calloc(NODES_MAX + 1, sizeof(*has));
	unsigned *leads = calloc(NODES_MAX + 1, sizeof(*leads));
	struct worth w = { .least = UINT32_MAX, .leads_least = UINT32_MAX };

	for (unsigned p = 0; p < t->partitions; p++)
		count_one(t, p, &w, has, leads);
	for (unsigned i = 0; i < t->node_count; i++) {
		unsigned h = has[t->nodes[i].id.v], l = leads[t->nodes[i].id.v];

		if (!usable(&t->nodes[i]))
			continue;
		w.least = h < w.least ? h : w.least;
		w.most = h > w.most ? h : w.most;
		w.leads_least = l < w.leads_least ? l : w.leads_least;
		w.leads_most = l > w.leads_most ? l : w.leads_most;
	}
	free(has);
	free(leads);
	return w;
}

/* Everything that the header promises of usable nodes in zones of one size. */
static void is_good(const struct town *t)
{
	struct worth w = worth_of(t);

	ck_assert_uint_eq(w.misplaced, 0);
	ck_assert_uint_eq(w.few, 0);
	ck_assert_uint_le(w.most, w.least + 1);
	ck_assert_uint_le(w.leads_most, w.leads_least + 1);
}

/* ---- small ones ---- */

START_TEST(what_is_right_is_left_alone)
{
	struct town *t = town_new(3, 1, 256, 3);

	found_on(t, 3);
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 0);
	ck_assert_uint_eq(worth_of(t).led_anew, 0);
	ck_assert_uint_eq(t->plan[4].count, 3);
	ck_assert_uint_eq(t->plan[4].nodes[0].v, 2);
	ck_assert_uint_eq(t->plan[4].nodes[1].v, 1);
	ck_assert_uint_eq(t->plan[4].nodes[2].v, 3);
	town_free(t);
}
END_TEST

/* Three nodes hold 256 each; a fourth takes a quarter of all, and of all leaderships. */
START_TEST(a_fourth_node_gets_its_share)
{
	struct town *t = town_new(4, 1, 256, 3);

	found_on(t, 3);
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 192);
	ck_assert_uint_eq(worth_of(t).led_anew, 64);
	town_free(t);
}
END_TEST

START_TEST(a_draining_node_loses_everything)
{
	struct town *t = town_new(4, 1, 256, 3);

	found_on(t, 4);
	t->nodes[1].state = NODE_DRAINING;
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 192);
	town_free(t);
}
END_TEST

/* Three nodes, one of which drains: two copies are what can be had. */
START_TEST(fewer_nodes_than_copies)
{
	struct town *t = town_new(3, 1, 64, 3);

	found_on(t, 3);
	t->nodes[2].state = NODE_DRAINING;
	plan(t);
	for (unsigned p = 0; p < t->partitions; p++) {
		ck_assert_uint_eq(t->plan[p].count, 2);
		ck_assert(!place_wants(&t->plan[p], (node_id){ 3 }));
	}
	ck_assert_uint_eq(worth_of(t).leads_most, 32);
	t->nodes[0].state = t->nodes[1].state = NODE_REMOVED;
	plan(t);
	ck_assert_uint_eq(t->plan[7].count, 0);
	town_free(t);
}
END_TEST

/* It was swapped out, so the configurations do not name it; the plan remembers. */
START_TEST(a_node_that_restarts_keeps_its_place)
{
	struct town *t = town_new(5, 1, 100, 3);
	struct place_wanted before[100];

	found_on(t, 5);
	plan(t);
	carry_out(t);
	memcpy(before, t->plan, sizeof(before));
	for (unsigned p = 0; p < t->partitions; p++) {
		struct configuration *c = &t->configs[p];

		if (c->leader.v == 2)
			c->leader = c->followers[--c->follower_count];
		for (unsigned i = 0; i < c->follower_count; i++)
			if (c->followers[i].v == 2)
				c->followers[i] = c->followers[--c->follower_count];
	}
	plan(t);
	for (unsigned p = 0; p < t->partitions; p++)
		ck_assert(place_wanted_eq(&t->plan[p], &before[p]));

	/* A placer that was elected meanwhile knows nothing, and gives it as much. */
	memset(t->plan, 0, 100 * sizeof(*t->plan));
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 60);
	for (unsigned p = 0; p < t->partitions; p++)
		for (unsigned i = 0; i < 3; i++)
			ck_assert(t->plan[p].nodes[i].v == 2 ||
				  place_holds(&t->configs[p], t->plan[p].nodes[i]));
	town_free(t);
}
END_TEST

START_TEST(who_is_gone_is_replaced_if_there_is_somebody)
{
	struct town *t = town_new(4, 1, 128, 3);

	found_on(t, 4);
	t->nodes[3].gone = true;
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 96);

	/* Of three nodes nobody can be spared: the place is kept. */
	struct town *u = town_new(3, 1, 128, 3);

	found_on(u, 3);
	u->nodes[0].gone = u->nodes[1].gone = true;
	plan(u);
	ck_assert_uint_eq(worth_of(u).copied, 0);
	ck_assert_uint_eq(worth_of(u).few, 0);
	town_free(u);
	town_free(t);
}
END_TEST

/* The old member is still there: three of the four are wanted, the crowded one goes. */
START_TEST(a_placer_that_knows_nothing_goes_on_with_a_move)
{
	struct town *t = town_new(4, 1, 256, 3);

	found_on(t, 3);
	plan(t);
	for (unsigned p = 0; p < t->partitions; p++)
		for (unsigned i = 0; i < 3; i++)
			if (!place_holds(&t->configs[p], t->plan[p].nodes[i])) {
				if (p % 2 == 0)
					t->configs[p].followers[2] = t->plan[p].nodes[i];
				else
					t->configs[p].learner = t->plan[p].nodes[i];
				t->configs[p].follower_count = p % 2 == 0 ? 3 : 2;
			}
	memset(t->plan, 0, 256 * sizeof(*t->plan));
	plan(t);
	is_good(t);
	for (unsigned p = 0; p < t->partitions; p++)
		for (unsigned i = 0; i < 3; i++)
			ck_assert(place_holds(&t->configs[p], t->plan[p].nodes[i]));
	town_free(t);
}
END_TEST

START_TEST(unknown_partitions_are_left_out)
{
	struct town *t = town_new(4, 1, 30, 3);

	found_on(t, 3);
	t->configs[11] = (struct configuration){ 0 };
	plan(t);
	ck_assert_uint_eq(t->plan[11].count, 0);
	ck_assert_uint_eq(t->plan[12].count, 3);
	town_free(t);
}
END_TEST

/* ---- zones ---- */

START_TEST(zones_are_kept_apart)
{
	struct town *t = town_new(9, 3, 200, 3);

	found_on(t, 3);
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	carry_out(t);
	t->nodes[4].state = NODE_DRAINING; /* its zone has two others, who take all of it */
	plan(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	ck_assert_uint_eq(worth_of(t).misplaced, 0);
	ck_assert_uint_ge(worth_of(t).copied, 66);
	ck_assert_uint_le(worth_of(t).copied, 67);
	ck_assert_uint_eq(worth_of(t).most, 100);
	town_free(t);
}
END_TEST

/* Two zones: never all three in one. */
START_TEST(two_zones_for_three_copies)
{
	struct town *t = town_new(8, 2, 200, 3);

	found_on(t, 8);
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 200);
	town_free(t);
}
END_TEST

/* A zone with one node must hold a copy of everything, if there are but three zones. */
START_TEST(a_small_zone_holds_everything)
{
	struct town *t = town_new(9, 2, 120, 3);

	t->nodes[8].zone = "small";
	found_on(t, 9);
	plan(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	ck_assert_uint_eq(worth_of(t).most, 120);
	ck_assert_uint_eq(worth_of(t).least, 30);
	ck_assert_uint_eq(worth_of(t).few, 0);
	town_free(t);
}
END_TEST

/* ---- few replica sets (G9) ---- */

/* Of up to 64 nodes. */
static unsigned count_sets(const struct town *t)
{
	uint64_t *sets = calloc(t->partitions, sizeof(*sets));
	unsigned count = 0;

	for (unsigned p = 0; p < t->partitions; p++) {
		unsigned at = 0;

		sets[count] = 0;
		for (unsigned i = 0; i < t->plan[p].count; i++)
			sets[count] |= UINT64_C(1) << (t->plan[p].nodes[i].v - 1);
		while (sets[at] != sets[count])
			at++;
		count += at == count;
	}
	free(sets);
	return count;
}

/* Without the preference there are 44 sets in one zone, and 34 in three. */
START_TEST(a_cluster_that_grows_forms_few_sets)
{
	struct town *t = town_new(12, _i == 0 ? 1 : 3, 256, 3);

	found_on(t, 3);
	for (unsigned nodes = 4; nodes <= 12; nodes++) {
		t->node_count = nodes;
		plan(t);
		if (_i == 0)
			ck_assert_uint_eq(worth_of(t).copied, 256 * 3 / nodes);
		carry_out(t);
	}
	is_good(t);
	ck_assert_uint_le(count_sets(t), _i == 0 ? 35 : 20);
	town_free(t);
}
END_TEST

/* Without the preference there are 41 sets. */
START_TEST(a_drain_forms_few_sets)
{
	struct town *t = town_new(13, 1, 256, 3);

	found_on(t, 13);
	plan(t);
	carry_out(t);
	t->nodes[2].state = NODE_DRAINING;
	plan(t);
	is_good(t);
	ck_assert_uint_le(worth_of(t).copied, 60);
	ck_assert_uint_le(count_sets(t), 27);
	town_free(t);
}
END_TEST

/* As after an upgrade: the sets are scattered, and the new placer has no plan yet. */
START_TEST(no_replica_moves_merely_to_form_fewer_sets)
{
	struct town *t = town_new(9, 1, 256, 3);
	struct test_random r = { 3 };

	found_at_random(t, &r);
	plan(t);
	carry_out(t);
	memset(t->plan, 0, t->partitions * sizeof(*t->plan));
	plan(t);
	ck_assert_uint_gt(count_sets(t), 50);
	ck_assert_uint_eq(worth_of(t).copied, 0);
	ck_assert_uint_eq(worth_of(t).led_anew, 0);
	town_free(t);
}
END_TEST

/* ---- loops (G11) ---- */

static const unsigned loop_counts[] = { 2, 3, 4, 8, 12, 16, 32, 64 };

static void create_at_once(struct town *t, unsigned nodes)
{
	for (unsigned p = 0; p < t->partitions; p++) {
		t->configs[p] = place_initial((partition_id){ (uint16_t)p }, t->partitions, nodes,
					      t->copies);
		t->configs[p].version = 1;
	}
}

/* Returns how many partitions the busiest loop of the plan leads. */
static unsigned busiest_loop(const struct town *t)
{
	unsigned *leads = calloc((t->node_count + 1) * t->loops, sizeof(*leads)), most = 0;

	for (unsigned p = 0; p < t->partitions; p++) {
		unsigned count = ++leads[t->plan[p].nodes[0].v * t->loops + p % t->loops];

		most = count > most ? count : most;
	}
	free(leads);
	return most;
}

/* Plans and carries out. A newly elected placer must then find nothing to move. */
static void assert_loops_are_even(struct town *t, unsigned nodes, unsigned slack)
{
	unsigned share = (t->partitions - 1) / (nodes * t->loops) + 1;

	plan(t);
	is_good(t);
	ck_assert_msg(busiest_loop(t) <= share + slack, "%u nodes, %u loops: %u instead of %u",
		      nodes, t->loops, busiest_loop(t), share);
	carry_out(t);
	memset(t->plan, 0, t->partitions * sizeof(*t->plan));
	plan(t);
	ck_assert_uint_eq(worth_of(t).led_anew, 0);
}

START_TEST(loops_are_even_in_a_new_cluster_and_after_a_loss)
{
	for (unsigned nodes = 4; nodes <= 20; nodes++) {
		struct town *t = town_new(nodes, 1, 256, 3);

		t->loops = loop_counts[_i];
		create_at_once(t, nodes);
		plan(t);
		ck_assert_uint_eq(worth_of(t).led_anew + worth_of(t).copied, 0);
		assert_loops_are_even(t, nodes, 0);
		t->nodes[1].gone = true;
		assert_loops_are_even(t, nodes - 1, 1);
		town_free(t);
	}
}
END_TEST

START_TEST(loops_are_even_in_a_growing_cluster)
{
	struct town *t = town_new(20, 1, 256, 3);

	t->loops = loop_counts[_i];
	create_at_once(t, 1);
	for (t->node_count = 3; t->node_count <= 20; t->node_count++)
		assert_loops_are_even(t, t->node_count, 1);
	town_free(t);
}
END_TEST

/* Each node leads 32 partitions on one loop, and has replicas on only two more. */
START_TEST(an_older_cluster_spreads_its_leaders_without_copying)
{
	struct town *t = town_new(8, 1, 256, 3);

	t->loops = 8;
	found_on(t, 8);
	plan(t);
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 0);
	ck_assert_uint_eq(busiest_loop(t), 11);
	town_free(t);
}
END_TEST

/* ---- at random ---- */

/* Whatever stood there before: a plan is good, and once it is carried out nothing more is wanted.
 */
static void any_town(uint64_t seed)
{
	struct test_random r = { seed };
	unsigned nodes = 3 + (unsigned)random_below(&r, 30);
	unsigned zones = random_below(&r, 3) == 0 ? 3 + (unsigned)random_below(&r, nodes - 2) : 1;
	struct town *t =
		town_new(nodes - nodes % zones, zones, 1 + (unsigned)random_below(&r, 300), 3);

	found_at_random(t, &r);
	t->loops = 1 + (unsigned)random_below(&r, 16);
	plan(t);
	is_good(t);
	if (zones > 1)
		ck_assert_uint_eq(worth_of(t).same_zone, 0);
	struct place_wanted *first = calloc(t->partitions, sizeof(*first));

	memcpy(first, t->plan, t->partitions * sizeof(*first));
	for (unsigned i = 0; i < 2; i++) { /* with a memory, and without one */
		carry_out(t);
		if (i == 1)
			memset(t->plan, 0, t->partitions * sizeof(*t->plan));
		plan(t);
		for (unsigned p = 0; p < t->partitions; p++)
			ck_assert(place_wanted_eq(&t->plan[p], &first[p]));
	}
	free(first);
	town_free(t);
}

START_TEST(any_town_is_balanced)
{
	for (uint64_t seed = 1; seed <= random_rounds(500); seed++)
		any_town(seed);
}
END_TEST

/* Zones of any size, nodes that drain or are gone: what must hold, holds. */
START_TEST(any_zones)
{
	for (uint64_t seed = 1; seed <= random_rounds(500); seed++) {
		struct test_random r = { seed };
		struct town *t = town_new(6 + (unsigned)random_below(&r, 20), 3,
					  1 + (unsigned)random_below(&r, 100), 3);

		for (unsigned i = 3; i < t->node_count; i++) {
			t->nodes[i].zone = zone_name((unsigned)random_below(&r, 6));
			t->nodes[i].gone = random_below(&r, 8) == 0;
			if (random_below(&r, 8) == 0)
				t->nodes[i].state = NODE_DRAINING;
		}
		found_at_random(t, &r);
		plan(t);
		ck_assert_uint_eq(worth_of(t).same_zone, 0);
		ck_assert_uint_eq(worth_of(t).few, 0);
		ck_assert_uint_eq(worth_of(t).misplaced, 0);
		town_free(t);
	}
}
END_TEST

/* ---- 1,000 nodes ---- */

static void timed(struct town *t, const char *what)
{
	uint64_t from = clock_boot_ns();

	plan(t);
	unsigned ms = (unsigned)((clock_boot_ns() - from) / 1000000);
	struct worth w = worth_of(t);

	(void)fprintf(stderr,
		      "%s: %u ms; replicas %u to %u, leaders %u to %u; %u copied, %u led anew\n",
		      what, ms, w.least, w.most, w.leads_least, w.leads_most, w.copied, w.led_anew);
}

START_TEST(a_thousand_nodes)
{
	struct town *t = town_new(1000, 10, 16384, 3);
	struct test_random r = { 7 };

	found_at_random(t, &r);
	timed(t, "1,000 nodes anew");
	is_good(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	carry_out(t);

	timed(t, "nothing happens");
	ck_assert_uint_eq(worth_of(t).copied, 0);
	ck_assert_uint_eq(worth_of(t).led_anew, 0);

	/* One comes: it gets its share, and nobody else gets anything. */
	t->nodes[1000] = (struct place_node){ .id = { 1001 }, .zone = zone_name(0) };
	t->node_count++;
	timed(t, "one comes");
	is_good(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	ck_assert_uint_le(worth_of(t).copied, 50);
	ck_assert_uint_le(worth_of(t).led_anew, 50);
	carry_out(t);

	/* One is gone: what it held is made anew, and nothing else is. */
	unsigned held = 0;

	for (unsigned p = 0; p < t->partitions; p++)
		held += place_holds(&t->configs[p], (node_id){ 500 });
	t->nodes[499].gone = true;
	timed(t, "one is gone");
	is_good(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	ck_assert_uint_eq(worth_of(t).copied, held);
	carry_out(t);

	/* A tenth of all is drained. */
	for (unsigned i = 0; i < 1000; i += 10)
		t->nodes[i + i / 10 % 10].state = NODE_DRAINING;
	timed(t, "100 drain");
	is_good(t);
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	ck_assert_uint_le(worth_of(t).copied, 5100);
	town_free(t);
}
END_TEST

/* 997 nodes come to the three that hold everything, each in a zone of its own. */
START_TEST(three_become_a_thousand)
{
	struct town *t = town_new(1000, 1000, 16384, 3);

	t->loops = 8;
	found_on(t, 3);
	timed(t, "three become 1,000");
	is_good(t);
	ck_assert_uint_eq(worth_of(t).copied, 16384 * 3 - 3 * 50);
	town_free(t);
}
END_TEST

/* One zone is ten times smaller than the others. */
START_TEST(a_thousand_nodes_in_uneven_zones)
{
	struct town *t = town_new(1000, 2, 16384, 3);
	struct test_random r = { 8 };

	for (unsigned i = 0; i < 100; i++)
		t->nodes[i * 9].zone = "small";
	found_at_random(t, &r);
	timed(t, "uneven zones");
	ck_assert_uint_eq(worth_of(t).same_zone, 0);
	ck_assert_uint_eq(worth_of(t).few, 0);
	ck_assert_uint_eq(worth_of(t).most, 164);
	ck_assert_uint_ge(worth_of(t).least, 36);
	ck_assert_uint_le(worth_of(t).leads_most, worth_of(t).leads_least + 1);
	town_free(t);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("place");
	TCase *c = tcase_create("place");
	const int loop_cases = sizeof(loop_counts) / sizeof(loop_counts[0]);

	tcase_set_timeout(c, 60);
	tcase_add_test(c, what_is_right_is_left_alone);
	tcase_add_test(c, a_fourth_node_gets_its_share);
	tcase_add_test(c, a_draining_node_loses_everything);
	tcase_add_test(c, fewer_nodes_than_copies);
	tcase_add_test(c, a_node_that_restarts_keeps_its_place);
	tcase_add_test(c, who_is_gone_is_replaced_if_there_is_somebody);
	tcase_add_test(c, a_placer_that_knows_nothing_goes_on_with_a_move);
	tcase_add_test(c, unknown_partitions_are_left_out);
	tcase_add_test(c, zones_are_kept_apart);
	tcase_add_test(c, two_zones_for_three_copies);
	tcase_add_test(c, a_small_zone_holds_everything);
	tcase_add_loop_test(c, a_cluster_that_grows_forms_few_sets, 0, 2);
	tcase_add_test(c, a_drain_forms_few_sets);
	tcase_add_test(c, no_replica_moves_merely_to_form_fewer_sets);
	tcase_add_loop_test(c, loops_are_even_in_a_new_cluster_and_after_a_loss, 0, loop_cases);
	tcase_add_loop_test(c, loops_are_even_in_a_growing_cluster, 0, loop_cases);
	tcase_add_test(c, an_older_cluster_spreads_its_leaders_without_copying);
	tcase_add_test(c, any_town_is_balanced);
	tcase_add_test(c, any_zones);
	tcase_add_test(c, a_thousand_nodes);
	tcase_add_test(c, three_become_a_thousand);
	tcase_add_test(c, a_thousand_nodes_in_uneven_zones);
	suite_add_tcase(s, c);
	SRunner *run = srunner_create(s);
	srunner_run_all(run, CK_NORMAL);
	int failed = srunner_ntests_failed(run);
	srunner_free(run);
	return failed == 0 ? 0 : 1;
}
