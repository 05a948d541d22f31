/* test_replica.c: single steps of the replica that the simulator (tests/sim) meets too rarely: who
 * leads when nodes and the coordinator are silent, or can do nothing. */
#include "tests/unit/replica_scene.h"

/* R4, R7: the swap that makes a learner a follower is open, its promise counts, and it has died. */
START_TEST(who_waits_for_a_dead_learner_and_etcd_yields)
{
	struct scene s;

	lead(&s);
	take_on(&s, 4);
	for (uint32_t node = 2; node <= 4; node++)
		ack(&s, node);
	ck_assert(s.r.swap.open && s.r.swap.wanted.follower_count == 3);
	s.lost = 4;
	for (unsigned i = 0; i < 5; i++)
		tick(&s, 100);
	ck_assert(!s.r.yields);
	for (unsigned i = 0; i < 20; i++)
		tick(&s, 100);
	ck_assert(s.r.yields);
	s.lost = 0;
	tick(&s, 100);
	ck_assert(!s.r.yields);
}
END_TEST

/* R9: the leader has restarted, perhaps before this follower did, and cannot ask the coordinator.
 */
START_TEST(a_leader_that_is_heard_and_does_not_lead_is_taken_over_from)
{
	struct scene s;

	begin(&s, 2, 1, 3);
	pass(&s, 10000);
	ck_assert(!s.out.swap && replica_promises(&s.r) == VERSION);
	s.idle = true;
	pass(&s, HEARTBEAT_PROMISE_MILLISECONDS / 2);
	ck_assert(replica_promises(&s.r) == VERSION);
	for (unsigned i = 0; i < 30 && !s.out.excepted; i++) {
		step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = s.r.config });
		tick(&s, 100);
	}
	ck_assert(s.out.excepted && replica_promises(&s.r) == 0);
	s.idle = false; /* it leads after all */
	tick(&s, 100);
	ck_assert(!s.out.swap && s.r.withheld_ms == 0);
}
END_TEST

/* Returns when this follower begins to take over from node 2. */
static uint64_t takeover_ms(uint32_t self, unsigned rotation)
{
	struct scene s;

	begin(&s, 2, 1, 3);
	s.r.self.v = self;
	s.r.rotation = rotation;
	s.lost = 2;
	while (!s.out.excepted) {
		ck_assert_uint_lt(s.now_ms, START_MS + 1500);
		step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = s.r.config });
		tick(&s, 10);
	}
	return s.now_ms;
}

/* G11. The lead must exceed a tick, because the nodes tick at different moments. */
START_TEST(followers_alternate_in_taking_over)
{
	for (unsigned rotation = 0; rotation < 4; rotation++) {
		uint32_t first = (rotation + VERSION) % 2 == 0 ? 1 : 3;

		ck_assert_uint_lt(takeover_ms(first, rotation) + REPLICA_TICK_MILLISECONDS,
				  takeover_ms(4 - first, rotation));
	}
}
END_TEST

/* R14: it takes changes until a second node has everything; from then on it needs one. */
START_TEST(a_partition_that_grows_needs_nobody_yet)
{
	struct scene s;

	lead_alone(&s, false);
	ck_assert(!replica_may_propose(&s.r));
	lead_alone(&s, true);
	ck_assert(replica_may_propose(&s.r));
	step(&s, (struct replica_input){ .kind = INPUT_TAKE_ON, .node = { 2 } });
	swapped(&s);
	ck_assert(s.r.config.learner.v == 2 && replica_may_propose(&s.r));
	ack(&s, 2);
	for (int i = 0; i < 10 && !s.r.swap.open; i++) {
		tick(&s, 100);
		ack(&s, 2);
	}
	swapped(&s);
	ck_assert(s.r.config.follower_count == 1 && !s.r.config.growing);
	ck_assert(!replica_may_propose(&s.r)); /* D3: it has not adopted that yet */
	ack(&s, 2);
	ck_assert(replica_may_propose(&s.r));

	/* It is lost again. */
	for (int i = 0; i < 1000 && !s.r.swap.open; i++) {
		s.now_ms += 100;
		step(&s, (struct replica_input){ .kind = INPUT_TICK });
		ck_assert(!s.r.yields || !replica_may_propose(&s.r));
	}
	swapped(&s);
	ck_assert(s.r.config.follower_count == 0 && s.r.state == REPLICA_LEADING);
	ck_assert(!replica_may_propose(&s.r));
}
END_TEST

/* ... and if it needs more than two, none of its time is lost with one of two. */
START_TEST(a_partition_that_grows_goes_on_without_whom_it_loses)
{
	for (int full = 0; full < 2; full++) {
		struct scene s;

		lead_alone(&s, true);
		s.r.min_insync = 3;
		step(&s, (struct replica_input){ .kind = INPUT_TAKE_ON, .node = { 2 } });
		swapped(&s);
		for (int i = 0; i < 10 && !s.r.swap.open; i++) {
			tick(&s, 100);
			ack(&s, 2);
		}
		swapped(&s);
		ack(&s, 2);
		ck_assert(s.r.config.follower_count == 1 && s.r.config.growing);
		s.full[2] = full;
		s.lost = full ? 0 : 2;
		pass(&s, 2 * HEARTBEAT_PROMISE_MILLISECONDS);
		ck_assert(!s.r.yields && s.out.swap && s.out.wanted.follower_count == 0);
		swapped(&s);
		ck_assert(replica_may_propose(&s.r));
	}
}
END_TEST

/* R10: the coordinator dies in the middle of it. */
START_TEST(a_hand_over_that_stays_open_stops_nobody)
{
	struct scene s;

	lead(&s);
	step(&s, (struct replica_input){ .kind = INPUT_HAND_OVER, .node = { 2 } });
	ck_assert(s.out.swap && s.out.wanted.leader.v == 2 && !replica_may_propose(&s.r));
	struct configuration wanted = s.out.wanted;
	for (int i = 0; i < 20; i++)
		tick(&s, 100);
	ck_assert(s.r.swap.open && replica_may_propose(&s.r));
	step(&s, (struct replica_input){ .kind = INPUT_SWAPPED, .config = wanted });
	ck_assert(s.out.deposed && s.r.state == REPLICA_FOLLOWING);
}
END_TEST

/* R9, D3: etcd was made anew and names it, too. Who leads next may be another, with other entries
 * in the places of those that are in flight. */
START_TEST(a_leader_that_is_named_by_others_gives_up_what_is_in_flight)
{
	struct scene s;

	lead(&s);
	step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
	ck_assert(s.out.proposed.seq.v == 1);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = config_of(100, 1, 2, 3) });
	ck_assert(s.out.deposed && s.r.state == REPLICA_CLAIMING);
}
END_TEST

START_TEST(no_hand_over_begins_while_the_coordinator_is_silent)
{
	struct scene s;

	lead(&s);
	for (int i = 0; i < 20; i++)
		tick(&s, 100);
	step(&s, (struct replica_input){ .kind = INPUT_HAND_OVER, .node = { 2 } });
	ck_assert(!s.out.swap && s.out.read_config && replica_may_propose(&s.r));
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = s.r.config });
	ck_assert(s.out.swap && s.out.wanted.leader.v == 2);
}
END_TEST

/* R4, R13: others may reach the coordinator. */
START_TEST(who_cannot_leave_out_a_dead_follower_yields)
{
	struct scene s;

	lead(&s);
	uint64_t dead_ms = s.now_ms, swap_ms = 0;
	while (!s.r.yields && s.now_ms < dead_ms + 5000) {
		s.now_ms += 100;
		struct peer_facts facts[] = { { .node = { 2 }, .heard_ms = s.now_ms },
					      { .node = { 3 }, .heard_ms = dead_ms } };
		step(&s,
		     (struct replica_input){ .kind = INPUT_TICK, .peers = facts, .peer_count = 2 });
		if (s.out.swap)
			swap_ms = s.now_ms;
	}
	ck_assert(s.r.yields && s.r.swap.open && replica_names(&s.r) == 0);
	ck_assert_uint_eq(s.now_ms, swap_ms + HEARTBEAT_PROMISE_MILLISECONDS);
}
END_TEST

static void hear_nobody(struct scene *s, uint64_t milliseconds)
{
	struct peer_facts facts[] = { { .node = { 2 }, .heard_ms = s->now_ms },
				      { .node = { 3 }, .heard_ms = s->now_ms } };
	uint64_t end = s->now_ms + milliseconds;

	while (!s->out.excepted && s->now_ms < end) {
		answer(s);
		s->now_ms += 100;
		step(s,
		     (struct replica_input){ .kind = INPUT_TICK, .peers = facts, .peer_count = 2 });
	}
}

/* R5: it may be cut off from the others, who go on without it. */
START_TEST(who_hears_nobody_gives_the_others_time)
{
	uint64_t waits = HEARTBEAT_PROMISE_MILLISECONDS + REPLICA_CUT_OFF_MILLISECONDS;
	struct scene s;

	begin(&s, 2, 1, 3);
	hear_nobody(&s, 3000);
	pass(&s, 60 * 1000); /* that was only a moment, and does not count later */
	hear_nobody(&s, waits - 100);
	ck_assert(!s.out.excepted);
	hear_nobody(&s, 20 * 1000);
	ck_assert(s.out.excepted);
}
END_TEST

/* R5: with the learner it can go on, so it is not the one that is cut off. */
START_TEST(who_hears_the_learner_is_not_cut_off)
{
	struct configuration c = { .version = VERSION + 1,
				   .leader = { 2 },
				   .followers = { { 1 } },
				   .follower_count = 1,
				   .learner = { 3 } };
	struct peer_facts facts[] = { { .node = { 2 }, .heard_ms = START_MS }, { .node = { 3 } } };
	struct scene s;

	begin(&s, 2, 1, 3);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(&s);
	while (!s.out.excepted && s.now_ms < START_MS + REPLICA_CUT_OFF_MILLISECONDS) {
		answer(&s);
		s.now_ms += 100;
		facts[1].heard_ms = s.now_ms;
		step(&s,
		     (struct replica_input){ .kind = INPUT_TICK, .peers = facts, .peer_count = 2 });
	}
	ck_assert(s.out.excepted);
}
END_TEST

/* ... but not if somebody is heard who was a member a while ago: the two can go on. */
START_TEST(who_hears_a_former_member_takes_over_at_once)
{
	struct configuration two = { .version = VERSION + 1,
				     .leader = { 2 },
				     .followers = { { 1 } },
				     .follower_count = 1,
				     .former = { { { 3 }, VERSION } },
				     .former_count = 1 };
	struct peer_facts silent = { .node = { 2 }, .heard_ms = START_MS };
	struct scene s;

	begin(&s, 2, 1, 3);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = two });
	sync_scene(&s);
	while (!s.out.excepted && s.now_ms < START_MS + 3000) {
		answer(&s);
		s.now_ms += 100;
		step(&s, (struct replica_input){ .kind = INPUT_TICK,
						 .peers = &silent,
						 .peer_count = 1,
						 .former_heard_ms = { s.now_ms } });
	}
	ck_assert(s.out.excepted);
}
END_TEST

/* Its swap hangs: so for 1.5 s. */
static void expect_helpless(struct scene *s)
{
	unsigned told = 0;

	ck_assert(s->out.swap);
	for (int i = 0; i < 15; i++) {
		tick(s, 100);
		for (unsigned k = 0; k < s->out.send_count; k++)
			told += s->out.sends[k].kind == MESSAGE_TELL && s->out.sends[k].helpless;
		ck_assert(!s->r.yields && (told == 0 || i >= 9));
	}
	ck_assert_uint_eq(told, 2); /* each follower, once a second */
}

/* R13: two lead a third too few, and the swap that takes one on hangs. Who leads can be read, so it
 * does not step down, but says so. */
START_TEST(a_leader_that_cannot_get_more_members_says_so)
{
	struct scene s;

	lead(&s);
	s.r.min_insync = 4;
	step(&s, (struct replica_input){ .kind = INPUT_TAKE_ON, .node = { 4 } });
	expect_helpless(&s);
}
END_TEST

/* R11: nothing is acknowledged by all before the damaged one is left out. */
START_TEST(a_leader_that_cannot_leave_out_a_damaged_one_says_so)
{
	struct scene s;

	lead(&s);
	hear_of_damage(&s, MESSAGE_REFUSE, 3);
	expect_helpless(&s);
}
END_TEST

/* An operator wants a follower to go while the leader is cut off from all: those who would stay
 * could do without it what it can't. */
START_TEST(who_is_cut_off_leaves_nobody_out)
{
	struct replica_input go = { .kind = INPUT_LEAVE_OUT, .node = { 3 } };
	struct scene s;

	lead(&s);
	for (int i = 0; i < 8; i++) {
		s.now_ms += 100;
		step(&s, (struct replica_input){ .kind = INPUT_TICK });
	}
	step(&s, go);
	ck_assert(!s.out.swap);
	tick(&s, 100);
	step(&s, go);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
}
END_TEST

/* Node 2 leads node 1 and is heard, but says that it can't take on the third that they need. For
 * ten seconds, or until node 1 takes over. The coordinator may fall silent for that one as well,
 * as soon as it withholds its promise; true: it has done so. */
static bool follow_the_helpless(struct scene *s, bool falls_silent)
{
	struct configuration two = config_of(VERSION + 1, 2, 1, 0);
	struct peer_facts leader = { .node = { 2 }, .names = VERSION + 1 };
	struct replica_message m = {
		.kind = MESSAGE_TELL, .from = { 2 }, .to = { 1 }, .helpless = true
	};
	bool withheld = false;

	two.follower_count = 1;
	begin(s, 2, 1, 3);
	s->r.min_insync = 3;
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = two });
	sync_scene(s);
	m.config = two;
	for (int i = 0; i < 100 && !s->out.swap; i++) {
		enum replica_input_kind kind = s->out.excepted ? INPUT_EXCEPTED : INPUT_TICK;

		withheld = withheld || replica_promises(&s->r) == 0;
		if (!withheld || !falls_silent)
			answer(s);
		if (i % 10 == 0 && kind == INPUT_TICK)
			step(s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
		s->now_ms += 100;
		leader.heard_ms = s->now_ms;
		step(s, (struct replica_input){ .kind = kind, .peers = &leader, .peer_count = 1 });
	}
	return withheld;
}

START_TEST(a_helpless_leader_is_replaced_by_who_reaches_the_coordinator)
{
	struct scene s;

	ck_assert(follow_the_helpless(&s, false));
	ck_assert(s.out.swap && s.out.wanted.leader.v == 1);
	ck_assert(s.out.wanted.follower_count == 1 && s.out.wanted.followers[0].v == 2);
	ck_assert_uint_lt(s.now_ms, START_MS + 4000);
}
END_TEST

/* ... and can be read again if nobody does. */
START_TEST(a_helpless_leader_is_promised_again_what_it_needs)
{
	struct scene s;

	ck_assert(follow_the_helpless(&s, true));
	ck_assert(!s.out.swap && replica_promises(&s.r) == s.r.adopted);
}
END_TEST

/* R12: the leader yields as one of three is dead and all are needed. With the same members nobody
 * can do more; to take over would only hold up the learner that they wait for. */
START_TEST(nobody_takes_over_who_can_do_no_more)
{
	struct configuration c = config_of(VERSION + 1, 2, 1, 3);
	struct peer_facts facts[] = { { .node = { 2 }, .yields = true, .names = VERSION + 1 },
				      { .node = { 3 }, .heard_ms = START_MS },
				      { .node = { 4 } } };
	struct scene s;

	c.learner.v = 4;
	begin(&s, 2, 1, 3);
	s.r.min_insync = 3;
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(&s);
	while (!s.out.excepted && s.now_ms < START_MS + 2 * REPLICA_ALONE_MILLISECONDS) {
		if (s.now_ms == START_MS + REPLICA_ALONE_MILLISECONDS + 10)
			s.r.min_insync = 2; /* now two are enough */
		answer(&s);
		s.now_ms += 100;
		facts[0].heard_ms = facts[2].heard_ms = s.now_ms;
		step(&s,
		     (struct replica_input){ .kind = INPUT_TICK, .peers = facts, .peer_count = 3 });
	}
	ck_assert(s.out.excepted && s.now_ms > START_MS + REPLICA_ALONE_MILLISECONDS);
}
END_TEST

/* The swap would stay open, and the leader could not read when it is back. */
START_TEST(nobody_takes_over_while_the_coordinator_is_silent)
{
	struct scene s;

	begin(&s, 2, 1, 3);
	s.now_ms += HEARTBEAT_PROMISE_MILLISECONDS;
	miss_the_leader(&s, false);
	ck_assert(!s.out.excepted);
	ck_assert_uint_eq(replica_promises(&s.r), VERSION);
	miss_the_leader(&s, true);
	ck_assert(s.out.excepted);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica");
	TCase *c = tcase_create("replica");

	tcase_add_test(c, who_waits_for_a_dead_learner_and_etcd_yields);
	tcase_add_test(c, followers_alternate_in_taking_over);
	tcase_add_test(c, a_leader_that_is_heard_and_does_not_lead_is_taken_over_from);
	tcase_add_test(c, a_hand_over_that_stays_open_stops_nobody);
	tcase_add_test(c, a_leader_that_is_named_by_others_gives_up_what_is_in_flight);
	tcase_add_test(c, no_hand_over_begins_while_the_coordinator_is_silent);
	tcase_add_test(c, who_cannot_leave_out_a_dead_follower_yields);
	tcase_add_test(c, a_partition_that_grows_needs_nobody_yet);
	tcase_add_test(c, a_partition_that_grows_goes_on_without_whom_it_loses);
	tcase_add_test(c, who_hears_nobody_gives_the_others_time);
	tcase_add_test(c, who_hears_the_learner_is_not_cut_off);
	tcase_add_test(c, who_hears_a_former_member_takes_over_at_once);
	tcase_add_test(c, a_leader_that_cannot_get_more_members_says_so);
	tcase_add_test(c, a_leader_that_cannot_leave_out_a_damaged_one_says_so);
	tcase_add_test(c, who_is_cut_off_leaves_nobody_out);
	tcase_add_test(c, a_helpless_leader_is_replaced_by_who_reaches_the_coordinator);
	tcase_add_test(c, a_helpless_leader_is_promised_again_what_it_needs);
	tcase_add_test(c, nobody_takes_over_who_can_do_no_more);
	tcase_add_test(c, nobody_takes_over_while_the_coordinator_is_silent);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
