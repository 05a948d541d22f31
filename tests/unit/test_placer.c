/* test_placer.c: the placer (replication/placement/placer.h) with leaders that do what it
 * orders, on a clock of our own. */
#include "tests/unit/placer_fixture.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* ---- a cluster of fakes ---- */

enum { TOWN_NODES = 8, TOWN_PARTITIONS = 256, JOIN_TICKS = 3 };

struct town {
	struct coordinator coordinator; /* first */
	struct placer *placer;
	uint64_t now_ms;
	uint64_t revisions[TOWN_NODES + 1];
	struct node_row rows[TOWN_NODES + 1];
	bool dead[TOWN_NODES + 1], impaired[TOWN_NODES + 1];
	unsigned penalties[TOWN_NODES + 1];
	uint64_t silent_since[TOWN_NODES + 1];
	struct configuration configs[TOWN_PARTITIONS];
	unsigned joining[TOWN_PARTITIONS]; /* ticks that its learner still needs */
	struct coordinator_row written;    /* waits for an answer */
	unsigned writes;
	unsigned sent, most_learners, most_to_one;
	bool silent_coordinator;
	int last_rc;
	unsigned told;
};

static uint64_t town_silent_since(void *data, node_id node)
{
	const struct town *t = data;

	return t->dead[node.v] ? t->silent_since[node.v] : t->now_ms;
}

static bool town_is_impaired(void *data, node_id node)
{
	return ((const struct town *)data)->impaired[node.v];
}

static unsigned town_leader_penalty(void *data, node_id node)
{
	return ((const struct town *)data)->penalties[node.v];
}

static void town_news(struct town *t, unsigned p)
{
	tell_config(t->placer, p, &t->configs[p]);
}

static unsigned members(const struct configuration *c)
{
	return 1 + c->follower_count;
}

/* A leader that does what it is told. */
static void town_send(void *data, node_id leader, partition_id p, const struct place_order *o)
{
	struct town *t = data;
	struct configuration *c = &t->configs[p.v];
	struct place_step s;

	t->sent++;
	ck_assert_uint_eq(leader.v, c->leader.v);
	if (t->dead[leader.v] || o->version != c->version)
		return;
	s = place_next(c, o);
	if (s.kind == PLACE_NOTHING)
		return;
	if (s.kind == PLACE_LEAVE_OUT && c->learner.v != s.node.v && members(c) <= 2)
		return;
	if (s.kind == PLACE_TAKE_ON) {
		ck_assert(!t->dead[s.node.v]);
		t->joining[p.v] = JOIN_TICKS;
	}
	carry_out(c, s);
	c->version++;
	town_news(t, p.v);
}

static int town_write(struct coordinator *c, const struct coordinator_row *row)
{
	struct town *t = (struct town *)c;

	t->written = *row;
	t->writes++;
	return OK;
}

static void town_event(struct town *t, enum coordinator_event_kind kind, unsigned node)
{
	struct coordinator_event e = { .kind = kind };

	e.row.kind = COORDINATOR_ROW_NODE;
	if (node != 0) {
		e.row.node = t->rows[node];
		e.row.revision = t->revisions[node];
	}
	placer_on_event(t->placer, &e);
}

static void town_row(struct town *t, unsigned node)
{
	t->revisions[node]++;
	town_event(t, COORDINATOR_ROW, node);
}

static void answer_write(struct town *t)
{
	unsigned node = t->written.node.id.v;
	bool first = t->written.revision == t->revisions[node];

	t->written.node.id.v = 0;
	if (first) {
		t->rows[node].state = t->written.node.state;
		t->revisions[node]++;
	}
	town_event(t, first ? COORDINATOR_WRITTEN : COORDINATOR_NOT_WRITTEN, node);
}

static void join_one(struct town *t, unsigned p)
{
	struct configuration *c = &t->configs[p];

	if (c->learner.v == 0 || t->dead[c->learner.v] || t->dead[c->leader.v] ||
	    --t->joining[p] > 0)
		return;
	c->followers[c->follower_count++] = c->learner;
	c->learner.v = 0;
	c->version++;
	town_news(t, p);
}

static void watch_traffic(struct town *t)
{
	unsigned all = 0, to[TOWN_NODES + 1] = { 0 };

	for (unsigned p = 0; p < TOWN_PARTITIONS; p++) {
		all += t->configs[p].learner.v != 0;
		if (t->configs[p].learner.v != 0)
			to[t->configs[p].learner.v]++;
	}
	t->most_learners = all > t->most_learners ? all : t->most_learners;
	for (unsigned i = 1; i <= TOWN_NODES; i++)
		t->most_to_one = to[i] > t->most_to_one ? to[i] : t->most_to_one;
}

static void pass(struct town *t, unsigned ticks)
{
	for (unsigned i = 0; i < ticks; i++) {
		t->now_ms += PLACER_TICK_MILLISECONDS;
		if (t->written.node.id.v != 0 && !t->silent_coordinator)
			answer_write(t);
		for (unsigned p = 0; p < TOWN_PARTITIONS; p++)
			join_one(t, p);
		placer_tick(t->placer, t->now_ms);
		watch_traffic(t);
	}
}

static void add_node(struct town *t, unsigned node)
{
	t->rows[node] = (struct node_row){ .id = { node }, .boot = "b" };
	(void)snprintf(t->rows[node].address, sizeof(t->rows[node].address), "host%u", node);
	town_row(t, node);
}

static struct town *town_new(unsigned nodes)
{
	struct town *t = calloc(1, sizeof(*t));
	struct placer_options o = {
		.self = { 1 },
		.partitions = TOWN_PARTITIONS,
		.copies = 3,
		.replaces_by_address = true,
		.coordinator = &t->coordinator,
		.silent_since_ms = town_silent_since,
		.is_impaired = town_is_impaired,
		.leader_penalty = town_leader_penalty,
		.send = town_send,
		.data = t,
	};

	t->now_ms = 1000000;
	t->coordinator.write = town_write;
	t->placer = placer_new(&o);
	for (unsigned i = 1; i <= nodes; i++)
		add_node(t, i);
	for (unsigned p = 0; p < TOWN_PARTITIONS; p++) {
		struct configuration *c = &t->configs[p];

		c->version = 1;
		c->leader.v = p % nodes + 1;
		for (unsigned i = 1; i < 3; i++)
			c->followers[c->follower_count++].v = (p + i) % nodes + 1;
		town_news(t, p);
	}
	town_event(t, COORDINATOR_LISTED, 0);
	return t;
}

static void town_free(struct town *t)
{
	placer_free(&t->placer);
	free(t);
}

static struct placer_node node_at(const struct town *t, unsigned node)
{
	struct placer_node *nodes, n = { .silent_ms = 0 };
	unsigned count = placer_nodes(t->placer, &nodes);

	for (unsigned i = 0; i < count; i++)
		if (nodes[i].row.id.v == node)
			n = nodes[i];
	free(nodes);
	ck_assert_msg(n.row.id.v == node, "no node %u", node);
	return n;
}

static struct placer_figures figures(const struct town *t)
{
	struct placer_figures f;

	placer_figures(t->placer, &f);
	return f;
}

/* Ticks until everything is as planned. */
static unsigned settle(struct town *t)
{
	for (unsigned ticks = 0; ticks < 2000; ticks += 5) {
		pass(t, 5);
		if (figures(t).unfinished == 0 && figures(t).led_elsewhere == 0)
			return ticks;
	}
	ck_abort_msg("it does not come to an end: %u unfinished, %u led elsewhere",
		     figures(t).unfinished, figures(t).led_elsewhere);
	return 0;
}

/* R4, R5: the others go on without it. */
static void die(struct town *t, unsigned node)
{
	t->dead[node] = true;
	t->silent_since[node] = t->now_ms;
	pass(t, 11);
	for (unsigned p = 0; p < TOWN_PARTITIONS; p++) {
		struct configuration *c = &t->configs[p];

		if (!place_holds(c, (node_id){ node }))
			continue;
		if (c->leader.v == node)
			c->leader = c->followers[--c->follower_count];
		leave_out(c, (node_id){ node });
		c->version++;
		town_news(t, p);
	}
}

static void wish_done(void *data, int rc, const char *why)
{
	struct town *t = data;

	ck_assert((rc == OK) == (why[0] == '\0'));
	t->last_rc = rc;
	t->told++;
}

static void wish(struct town *t, unsigned node, enum node_state state, bool lost)
{
	struct placer_wish w = { .node = { node }, .state = state, .lost = lost };

	w.done = wish_done;
	w.data = t;

	placer_wish(t->placer, &w);
}

/* ---- what it does ---- */

START_TEST(only_the_placer_gives_orders)
{
	struct town *t = town_new(3);

	add_node(t, 4);
	pass(t, 30);
	ck_assert_uint_eq(t->sent, 0);
	town_event(t, COORDINATOR_PLACER_WON, 0);
	pass(t, 10);
	ck_assert_uint_gt(t->sent, 0);
	town_event(t, COORDINATOR_PLACER_LOST, 0);
	t->sent = 0;
	pass(t, 30);
	ck_assert_uint_eq(t->sent, 0);
	town_free(t);
}
END_TEST

START_TEST(a_node_comes_and_goes)
{
	struct town *t = town_new(3);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	pass(t, 20);
	ck_assert_uint_eq(t->sent, 0);
	add_node(t, 4);
	settle(t);
	ck_assert_uint_eq(node_at(t, 4).replicas, 192);
	ck_assert_uint_eq(node_at(t, 4).leads, 64);
	ck_assert_uint_eq(node_at(t, 1).replicas, 192);
	ck_assert_uint_le(t->most_learners, PLACER_MOVING_MAX_PARTITIONS);
	ck_assert_uint_eq(t->most_to_one, PLACER_MOVING_MAX_PER_LEARNER);

	wish(t, 2, NODE_REMOVED, false);
	ck_assert_int_eq(t->last_rc, ERR_EXISTS);
	wish(t, 2, NODE_DRAINING, false);
	settle(t);
	ck_assert_int_eq(t->last_rc, OK);
	ck_assert_uint_eq(t->told, 2);
	ck_assert_uint_eq(node_at(t, 2).replicas, 0);
	ck_assert_uint_eq(node_at(t, 2).learns, 0);
	ck_assert_uint_eq(node_at(t, 3).replicas, 256);
	wish(t, 2, NODE_REMOVED, false);
	pass(t, 2);
	ck_assert_int_eq(t->last_rc, OK);
	ck_assert_int_eq(node_at(t, 2).row.state, NODE_REMOVED);
	wish(t, 2, NODE_MEMBER, false);
	ck_assert_int_eq(t->last_rc, ERR_NOT_FOUND);
	town_free(t);
}
END_TEST

/* It is taken on again at once, everywhere within seconds; what it led comes back later. */
START_TEST(a_restart_is_quick)
{
	struct town *t = town_new(5);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	pass(t, 5);
	die(t, 3);
	pass(t, 50);
	ck_assert_uint_eq(node_at(t, 3).replicas, 0);
	ck_assert(!node_at(t, 3).here);
	ck_assert_uint_eq(figures(t).moving, 0);
	t->dead[3] = false;
	(void)strcpy(t->rows[3].boot, "c");
	town_row(t, 3);
	pass(t, 2);
	ck_assert_uint_eq(figures(t).moving, PLACER_MOVING_MAX_PER_LEARNER);
	pass(t, 60);
	ck_assert_uint_eq(figures(t).unfinished, 0);
	ck_assert_uint_ge(node_at(t, 3).replicas, 153);
	ck_assert_uint_eq(node_at(t, 3).leads, 0);
	pass(t, PLACER_LEADER_REST_MILLISECONDS / PLACER_TICK_MILLISECONDS);
	ck_assert_uint_eq(figures(t).led_elsewhere, 0);
	ck_assert_uint_ge(node_at(t, 3).leads, 51);
	town_free(t);
}
END_TEST

START_TEST(an_impaired_node_gets_no_replicas_and_leads_nothing)
{
	struct town *t = town_new(5);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	pass(t, 5);
	die(t, 3);
	pass(t, 50);
	t->dead[3] = false;
	t->impaired[3] = true;
	pass(t, 2 * PLACER_LEADER_REST_MILLISECONDS / PLACER_TICK_MILLISECONDS);
	ck_assert(node_at(t, 3).here);
	ck_assert_uint_eq(node_at(t, 3).replicas + node_at(t, 3).learns, 0);
	t->impaired[3] = false;
	pass(t, 200);
	ck_assert_uint_ge(node_at(t, 3).leads, 51);
	town_free(t);
}
END_TEST

START_TEST(a_node_with_a_bad_link_gets_its_replicas_but_leads_nothing)
{
	struct town *t = town_new(5);
	struct placer_figures figures;

	town_event(t, COORDINATOR_PLACER_WON, 0);
	pass(t, 5);
	unsigned replicas = node_at(t, 3).replicas;

	die(t, 3);
	pass(t, 50);
	t->dead[3] = false;
	t->penalties[3] = 1;
	pass(t, 2 * PLACER_LEADER_REST_MILLISECONDS / PLACER_TICK_MILLISECONDS);
	ck_assert_uint_eq(node_at(t, 3).replicas, replicas);
	ck_assert_uint_eq(node_at(t, 3).leads, 0);
	placer_figures(t->placer, &figures);
	ck_assert_uint_eq(figures.unfinished + figures.led_elsewhere, 0);
	t->penalties[3] = 0;
	pass(t, 200);
	ck_assert_uint_ge(node_at(t, 3).leads, 51);
	town_free(t);
}
END_TEST

START_TEST(who_is_gone_for_long_is_replaced)
{
	struct town *t = town_new(4);
	unsigned ticks = NODE_GONE_SECONDS * 1000 / PLACER_TICK_MILLISECONDS;

	town_event(t, COORDINATOR_PLACER_WON, 0);
	die(t, 2);
	pass(t, ticks - 20);
	for (unsigned i = 0; i < 3; i++) { /* nobody was heard, but this node was late */
		t->silent_since[2] = t->now_ms;
		pass(t, 1);
	}
	ck_assert_uint_eq(figures(t).moving, 0);
	pass(t, 20);
	ck_assert_uint_ne(figures(t).moving, 0);
	settle(t);
	ck_assert_uint_eq(node_at(t, 4).replicas, 256);
	t->dead[2] = false; /* it was not, after all */
	pass(t, 30);
	settle(t);
	ck_assert_uint_eq(node_at(t, 2).replicas, 192);
	ck_assert_uint_eq(node_at(t, 2).leads, 64);
	town_free(t);
}
END_TEST

/* Its leaders do not obey: they hold up nobody else, and are asked more and more rarely. */
START_TEST(a_placer_that_is_elected_goes_on)
{
	struct town *t = town_new(3);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	add_node(t, 4);
	pass(t, 20);
	ck_assert_uint_ne(figures(t).unfinished, 0);
	town_event(t, COORDINATOR_PLACER_LOST, 0);
	ck_assert_uint_eq(figures(t).unfinished, 0);
	pass(t, 10);
	unsigned had = node_at(t, 4).replicas;

	town_event(t, COORDINATOR_PLACER_WON, 0);
	settle(t);
	ck_assert_uint_ge(had, 50);
	ck_assert_uint_eq(node_at(t, 4).replicas, 192);
	ck_assert_uint_eq(node_at(t, 4).leads, 64);
	town_free(t);
}
END_TEST

START_TEST(a_dead_leader_holds_up_nobody)
{
	struct town *t = town_new(3);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	pass(t, 5);
	for (unsigned p = 0; p < 100; p++)
		t->configs[p].version++; /* that the placer has not heard of: its orders are old */
	add_node(t, 4);
	pass(t, 150);
	unsigned behind = figures(t).unfinished;

	ck_assert_uint_le(behind, 100);
	ck_assert_uint_gt(behind, 0);
	t->sent = 0;
	pass(t, 80);
	ck_assert_uint_le(t->sent, 2 * behind + 2);
	for (unsigned p = 0; p < 100; p++)
		town_news(t, p);
	settle(t);
	ck_assert_uint_eq(node_at(t, 4).replicas, 192);
	town_free(t);
}
END_TEST

/* ---- wishes ---- */

START_TEST(somebody_else_writes_the_row)
{
	struct town *t = town_new(3);

	pass(t, 1);
	wish(t, 3, NODE_DRAINING, false);
	t->revisions[3]++; /* it registers anew, and we have not heard of it */
	wish(t, 3, NODE_MEMBER, false);
	ck_assert_int_eq(t->last_rc, ERR_BUSY);
	pass(t, 3);
	ck_assert_int_eq(t->last_rc, OK);
	ck_assert_uint_eq(t->writes, 2);
	ck_assert_int_eq(t->rows[3].state, NODE_DRAINING);
	wish(t, 3, NODE_DRAINING, false); /* it is */
	ck_assert_uint_eq(t->told, 3);
	ck_assert_uint_eq(t->writes, 2);
	wish(t, 7, NODE_DRAINING, false);
	ck_assert_int_eq(t->last_rc, ERR_NOT_FOUND);
	town_free(t);
}
END_TEST

START_TEST(the_lost_are_removed_but_not_the_living)
{
	struct town *t = town_new(4);

	pass(t, 1);
	wish(t, 4, NODE_REMOVED, true);
	ck_assert_int_eq(t->last_rc, ERR_EXISTS);
	town_event(t, COORDINATOR_PLACER_WON, 0);
	die(t, 4);
	wish(t, 4, NODE_REMOVED, true);
	settle(t);
	ck_assert_int_eq(t->last_rc, OK);
	ck_assert_int_eq(t->rows[4].state, NODE_REMOVED);
	ck_assert_uint_eq(node_at(t, 1).replicas, 256);
	int log = memfd_create("log", MFD_CLOEXEC); /* Its silence causes no warning. */

	log_set_fd(log);
	pass(t, NODE_GONE_SECONDS * 1000 / PLACER_TICK_MILLISECONDS);
	log_set_fd(STDERR_FILENO);
	ck_assert_int_eq(lseek(log, 0, SEEK_END), 0);
	close(log);
	town_free(t);
}
END_TEST

/* Its disk may be the only one that has everything, and removed it may not come back. */
START_TEST(the_last_member_of_a_partition_is_not_removed)
{
	struct town *t = town_new(4);
	struct configuration *c = &t->configs[7], others;

	die(t, 4);
	others = *c;
	*c = (struct configuration){ .version = others.version + 1, .leader = { 4 } };
	town_news(t, 7);
	wish(t, 4, NODE_REMOVED, true);
	ck_assert_int_eq(t->last_rc, ERR_EXISTS);
	ck_assert_uint_eq(t->writes, 0);
	*c = (struct configuration){ .version = others.version + 2,
				     .leader = { 4 },
				     .followers = { { 3 } },
				     .follower_count = 1 };
	town_news(t, 7);
	t->dead[3] = true; /* removed one after the other they would leave nobody */
	t->silent_since[3] = t->now_ms;
	pass(t, 2);
	wish(t, 4, NODE_REMOVED, true);
	ck_assert_int_eq(t->last_rc, ERR_EXISTS);
	t->dead[3] = false;
	pass(t, 1);
	*c = others; /* a recovery has given it to them */
	c->version = others.version + 1000;
	town_news(t, 7);
	wish(t, 4, NODE_REMOVED, true);
	pass(t, 3);
	ck_assert_int_eq(t->last_rc, OK);
	ck_assert_int_eq(t->rows[4].state, NODE_REMOVED);
	town_free(t);
}
END_TEST

START_TEST(a_protocol_that_every_node_speaks)
{
	struct town *t = town_new(3);
	struct placer_wish w = { .protocol = 2, .done = wish_done, .data = t };
	struct coordinator_event e = { .kind = COORDINATOR_ROW };

	placer_wish(t->placer, &w);
	ck_assert_int_eq(t->last_rc, ERR_BUSY); /* meta is not known */
	e.row.kind = COORDINATOR_ROW_META;
	e.row.revision = 1;
	e.row.meta.protocol = 1;
	placer_on_event(t->placer, &e);
	placer_wish(t->placer, &w);
	ck_assert_int_eq(t->last_rc, ERR_EXISTS);
	for (unsigned i = 1; i <= 3; i++) {
		t->rows[i].protocol = 2 + i / 3;
		town_row(t, i);
	}
	placer_wish(t->placer, &w);
	ck_assert_uint_eq(t->told, 2);
	ck_assert_int_eq(t->written.kind, COORDINATOR_ROW_META);
	ck_assert_uint_eq(t->written.revision, 1);
	ck_assert_uint_eq(t->written.meta.protocol, 2);
	e.kind = COORDINATOR_WRITTEN;
	e.row.meta = t->written.meta;
	e.row.revision = 5;
	placer_on_event(t->placer, &e);
	ck_assert_int_eq(t->last_rc, OK);
	placer_wish(t->placer, &w); /* it is so */
	ck_assert_uint_eq(t->told, 4);
	ck_assert_uint_eq(t->writes, 1);
	town_free(t);
}
END_TEST

START_TEST(a_silent_coordinator)
{
	struct town *t = town_new(3);

	pass(t, 1);
	t->silent_coordinator = true;
	wish(t, 2, NODE_DRAINING, false);
	pass(t, PLACER_WISH_MILLISECONDS / PLACER_TICK_MILLISECONDS - 1);
	ck_assert_uint_eq(t->told, 0);
	pass(t, 1);
	ck_assert_int_eq(t->last_rc, ERR_TIMED_OUT);
	t->silent_coordinator = false;
	pass(t, 1);
	ck_assert_uint_eq(t->told, 1);
	t->silent_coordinator = true;
	wish(t, 3, NODE_DRAINING, false);
	placer_free(&t->placer);
	ck_assert_int_eq(t->last_rc, ERR_CLOSED);
	ck_assert_uint_eq(t->told, 2);
	town_free(t);
}
END_TEST

START_TEST(a_replaced_node_is_removed_only_after_all_copies_are_complete)
{
	struct town *t = town_new(3);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	/* The successor has claimed its row, and the silence of node 3 is not noticed yet. */
	t->rows[4] = (struct node_row){ .id = { 4 }, .address = "host3" };
	t->revisions[4] = t->revisions[3];
	town_row(t, 4);
	pass(t, 5);
	ck_assert_uint_eq(t->writes, 0);

	t->dead[2] = t->dead[3] = true;
	for (unsigned p = 0; p < TOWN_PARTITIONS; p++) {
		t->configs[p] = (struct configuration){ .version = t->configs[p].version + 1,
							.leader = { 1 } };
		town_news(t, p);
	}
	t->rows[4].boot[0] = 'b';
	town_row(t, 4);
	pass(t, 500);
	ck_assert(configuration_has_member(&t->configs[0], (node_id){ 4 }));
	ck_assert_uint_eq(t->writes, 0);

	t->dead[2] = false;
	for (unsigned i = 0; i < 1000 && t->rows[3].state != NODE_REMOVED; i++)
		pass(t, 1);
	ck_assert_int_eq(t->rows[3].state, NODE_REMOVED);
	for (unsigned p = 0; p < TOWN_PARTITIONS; p++)
		ck_assert_uint_eq(members(&t->configs[p]), 3);
	town_free(t);
}
END_TEST

/* The placer records the size of a disk in the row, and the operator a weight. */
START_TEST(a_later_write_to_its_row_does_not_let_a_dead_node_replace_its_successor)
{
	struct town *t = town_new(3);

	town_event(t, COORDINATOR_PLACER_WON, 0);
	t->rows[4] = (struct node_row){ .id = { 4 }, .address = "host3" };
	t->revisions[4] = t->revisions[3];
	town_row(t, 4);
	t->revisions[3] = t->revisions[4];
	town_row(t, 3);
	pass(t, 5);
	ck_assert_int_eq(t->rows[4].state, NODE_MEMBER);

	die(t, 3);
	t->rows[4].boot[0] = 'b';
	t->revisions[4] = t->revisions[3];
	town_row(t, 4);
	t->revisions[3] = t->revisions[4];
	town_row(t, 3);
	for (unsigned i = 0; i < 1000 && t->rows[3].state != NODE_REMOVED; i++)
		pass(t, 1);
	ck_assert_int_eq(t->rows[3].state, NODE_REMOVED);
	town_free(t);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("placer");
	TCase *c = tcase_create("placer");

	tcase_set_timeout(c, 60);
	tcase_add_test(c, only_the_placer_gives_orders);
	tcase_add_test(c, a_node_comes_and_goes);
	tcase_add_test(c, a_restart_is_quick);
	tcase_add_test(c, an_impaired_node_gets_no_replicas_and_leads_nothing);
	tcase_add_test(c, a_node_with_a_bad_link_gets_its_replicas_but_leads_nothing);
	tcase_add_test(c, who_is_gone_for_long_is_replaced);
	tcase_add_test(c, a_placer_that_is_elected_goes_on);
	tcase_add_test(c, a_dead_leader_holds_up_nobody);
	tcase_add_test(c, somebody_else_writes_the_row);
	tcase_add_test(c, the_lost_are_removed_but_not_the_living);
	tcase_add_test(c, the_last_member_of_a_partition_is_not_removed);
	tcase_add_test(c, a_protocol_that_every_node_speaks);
	tcase_add_test(c, a_replaced_node_is_removed_only_after_all_copies_are_complete);
	tcase_add_test(c, a_later_write_to_its_row_does_not_let_a_dead_node_replace_its_successor);
	tcase_add_test(c, a_silent_coordinator);
	suite_add_tcase(s, c);
	SRunner *run = srunner_create(s);
	srunner_run_all(run, CK_NORMAL);
	int failed = srunner_ntests_failed(run);
	srunner_free(run);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
