/* test_replica_disks.c: single steps of the replica while disks are full, or hang. */
#include "tests/unit/replica_scene.h"

START_TEST(with_a_full_disk_it_gives_way)
{
	struct scene s;

	lead(&s);
	s.full[1] = true;
	tick(&s, 100);
	ck_assert(!s.r.yields); /* the others may be full as well in a moment */
	pass(&s, HEARTBEAT_PROMISE_MILLISECONDS + 100);
	ck_assert(s.r.yields && !replica_may_propose(&s.r) && !s.out.swap);
	s.full[1] = false;
	tick(&s, 100);
	ck_assert(!s.r.yields && replica_may_propose(&s.r)); /* nobody has taken over */
}
END_TEST

/* Who takes over can be joined by the learner, which it could not take on itself. */
START_TEST(with_a_full_disk_it_gives_way_to_who_can_be_joined)
{
	struct configuration c = {
		.version = VERSION, .leader = { 1 }, .followers = { { 2 } }, .follower_count = 1
	};

	for (uint32_t learner = 0; learner <= 4; learner += 4) {
		struct scene s;

		c.learner.v = learner;
		begin_with(&s, c);
		claim(&s);
		ack(&s, 2);
		s.full[1] = true;
		tick(&s, 100);
		ck_assert(replica_has_heirs(&s.r) == (learner != 0));
		pass(&s, HEARTBEAT_PROMISE_MILLISECONDS + 100);
		ck_assert(s.r.yields == (learner != 0));
	}
}
END_TEST

/* R7: its only follower can't write, and so it has not even recovered. */
START_TEST(a_leader_whose_follower_is_full_takes_on_another)
{
	struct configuration c = {
		.version = VERSION, .leader = { 1 }, .followers = { { 2 } }, .follower_count = 1
	};
	struct scene s;

	begin_with(&s, c);
	claim(&s);
	s.full[2] = true;
	pass(&s, 2 * HEARTBEAT_PROMISE_MILLISECONDS);
	ck_assert(s.r.state == REPLICA_RECOVERING && replica_lacks_members(&s.r) && !s.r.yields);
	take_on(&s, 3);
	tick(&s, 100);
	ack(&s, 3);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 2);
}
END_TEST

START_TEST(when_all_disks_are_full_reads_go_on)
{
	struct scene s;

	lead(&s);
	s.full[1] = s.full[2] = s.full[3] = true;
	tick(&s, 100);
	ck_assert(replica_refuses(&s.r));
	pass(&s, 2 * REPLICA_ALONE_MILLISECONDS);
	ck_assert(!s.r.yields && !s.out.swap && !replica_may_propose(&s.r));
	struct peer_facts facts[] = { { .node = { 2 }, .promise_ms = s.now_ms },
				      { .node = { 3 }, .promise_ms = s.now_ms } };
	struct read_point at = replica_read_point(&s.r, s.now_ms);
	facts[0].promise_version = facts[1].promise_version = s.r.adopted;
	struct replica_input now = { .now_ms = s.now_ms, .peers = facts, .peer_count = 2 };
	ck_assert(replica_may_read(&s.r, &at, &now, false));
	s.full[1] = s.full[2] = s.full[3] = false;
	tick(&s, 100);
	ck_assert(replica_may_propose(&s.r));
}
END_TEST

START_TEST(a_full_follower_is_left_out_at_once)
{
	struct scene s;

	lead(&s);
	s.full[3] = true;
	tick(&s, 100);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
	ck_assert_uint_eq(s.out.wanted.followers[0].v, 2);
}
END_TEST

/* ... but not if the others would be as full in a moment: it is to hear of what is deleted then. */
START_TEST(a_full_follower_stays_while_nobody_has_plenty_of_room)
{
	struct scene s;

	lead(&s);
	s.full[3] = s.scarce = true;
	pass(&s, 2 * REPLICA_ALONE_MILLISECONDS);
	ck_assert(!s.out.swap && !s.r.yields);
	ck_assert(replica_refuses(&s.r) && !replica_may_propose(&s.r) && replica_may_delete(&s.r));

	/* It takes nothing at all any more. */
	step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
	sync_scene(&s);
	ack_up_to(&s, 2, s.r.log.last.v);
	pass(&s, REPLICA_UNANSWERED_MILLISECONDS + 100);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
	ck_assert_uint_eq(s.out.wanted.followers[0].v, 2);
}
END_TEST

START_TEST(a_full_leader_stays_while_nobody_has_plenty_of_room)
{
	struct scene s;

	lead(&s);
	s.full[1] = s.scarce = true;
	pass(&s, 2 * REPLICA_ALONE_MILLISECONDS);
	ck_assert(!s.out.swap && !s.r.yields && !replica_has_heirs(&s.r));
	ck_assert(replica_may_delete(&s.r));
	s.scarce = false;
	tick(&s, 100);
	ck_assert(s.r.yields);
}
END_TEST

START_TEST(who_is_full_takes_nothing_over)
{
	struct scene s;

	begin(&s, 2, 1, 3);
	s.full[1] = true;
	miss_the_leader(&s, true);
	ck_assert(!s.out.excepted);
	s.full[1] = false;
	miss_the_leader(&s, true);
	ck_assert(s.out.excepted);
}
END_TEST

/* Node 2 leads node 1 alone, is heard, and says that it does not lead any more. */
static struct configuration taken_over_from(struct peer_facts leader)
{
	struct scene s;

	begin(&s, 2, 1, 0);
	s.r.config.follower_count = 1;
	for (int i = 0; i < 50 && !s.out.swap; i++) {
		if (s.out.excepted)
			step(&s, (struct replica_input){ .kind = INPUT_EXCEPTED,
							 .peers = &leader,
							 .peer_count = 1 });
		else
			answer(&s);
		if (s.out.swap)
			break;
		s.now_ms += 100;
		leader.heard_ms = s.now_ms;
		step(&s, (struct replica_input){
				 .kind = INPUT_TICK, .peers = &leader, .peer_count = 1 });
	}
	ck_assert(s.out.swap && s.out.wanted.leader.v == 1);
	return s.out.wanted;
}

/* R5: as a follower it could help only if it acknowledges something. */
START_TEST(a_stuck_leader_is_not_waited_for)
{
	struct configuration c = taken_over_from((struct peer_facts){ { 2 }, .yields = true });

	ck_assert(c.follower_count == 1 && c.followers[0].v == 2 && c.learner.v == 0);
	c = taken_over_from((struct peer_facts){ { 2 }, .yields = true, .stuck = true });
	ck_assert(c.follower_count == 0 && c.learner.v == 2);
}
END_TEST

/* R17: changes need not wait for a member that nobody hears of, but for one that can join. */
START_TEST(changes_wait_for_who_is_there)
{
	struct scene s;

	lead_alone(&s, false);
	pass(&s, REPLICA_HOPE_MILLISECONDS);
	ck_assert(!replica_refuses(&s.r));
	pass(&s, 200);
	ck_assert(replica_refuses(&s.r));
	take_on(&s, 2);
	ck_assert(!replica_refuses(&s.r)); /* at once, and not at the next tick */
	pass(&s, 2 * REPLICA_HOPE_MILLISECONDS);
	ck_assert(!replica_refuses(&s.r) && !replica_may_propose(&s.r));
	s.full[2] = true;
	pass(&s, REPLICA_HOPE_MILLISECONDS + 100);
	ck_assert(replica_refuses(&s.r));
	s.full[2] = false;
	tick(&s, 100);
	ck_assert(!replica_refuses(&s.r));
	ack(&s, 2);
	for (int i = 0; i < 120; i++) { /* the coordinator lets nobody join */
		ck_assert(i > 100 || !replica_refuses(&s.r));
		tick(&s, 100);
		ack(&s, 2);
	}
	ck_assert(s.r.swap.open && replica_refuses(&s.r));
	swapped(&s);
	ck_assert(!replica_refuses(&s.r)); /* at once, and not at the next tick */
}
END_TEST

/* R16: nobody else could lead, so reads go on; when the disk is back, so do changes. They wait for
 * a disk that may hang only for a moment. */
START_TEST(a_stuck_follower_ends_no_reads)
{
	struct scene s;
	struct peer_facts f = { .node = { 2 } };
	struct replica_input in = { .peers = &f, .peer_count = 1 };
	int refused = 0;

	lead_alone(&s, true);
	s.r.config.growing = false;
	step(&s, (struct replica_input){ .kind = INPUT_TAKE_ON, .node = { 2 } });
	swapped(&s);
	for (int i = 0; i < 10 && !s.r.swap.open; i++) {
		tick(&s, 100);
		ack(&s, 2);
	}
	swapped(&s);
	ack(&s, 2);
	ck_assert(s.r.config.follower_count == 1 && replica_may_propose(&s.r));
	step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
	sync_scene(&s);
	f.promise_version = s.r.adopted;
	for (int i = 0; i < 1000; i++) {
		s.now_ms += 100;
		f.heard_ms = f.promise_ms = s.now_ms;
		f.stuck = f.yields = i > 10;
		in.kind = INPUT_TICK;
		step(&s, in);
		ck_assert(!s.out.swap && !s.r.yields);
		in.now_ms = s.now_ms;
		struct read_point at = replica_read_point(&s.r, s.now_ms);
		ck_assert(replica_may_read(&s.r, &at, &in, false));
		refused += replica_refuses(&s.r);
	}
	ck_assert(!replica_may_propose(&s.r));
	ck_assert(refused > 800 && refused < 900);
	f.stuck = f.yields = false;
	struct replica_message m = { .kind = MESSAGE_ACK,
				     .from = { 2 },
				     .to = { 1 },
				     .config = s.r.config,
				     .verified = s.r.log.last };
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	in.now_ms = f.heard_ms = s.now_ms;
	step(&s, in);
	ck_assert(replica_may_propose(&s.r));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica_disks");
	TCase *c = tcase_create("replica");

	tcase_add_test(c, with_a_full_disk_it_gives_way);
	tcase_add_test(c, with_a_full_disk_it_gives_way_to_who_can_be_joined);
	tcase_add_test(c, a_leader_whose_follower_is_full_takes_on_another);
	tcase_add_test(c, when_all_disks_are_full_reads_go_on);
	tcase_add_test(c, a_full_follower_is_left_out_at_once);
	tcase_add_test(c, a_full_follower_stays_while_nobody_has_plenty_of_room);
	tcase_add_test(c, a_full_leader_stays_while_nobody_has_plenty_of_room);
	tcase_add_test(c, a_stuck_leader_is_not_waited_for);
	tcase_add_test(c, changes_wait_for_who_is_there);
	tcase_add_test(c, a_stuck_follower_ends_no_reads);
	tcase_add_test(c, who_is_full_takes_nothing_over);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
