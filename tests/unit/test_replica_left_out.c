/* test_replica_left_out.c: single steps of the replica with followers and learners that are
 * damaged, slow or silent: who is waited for, and who loses its place. */
#include "tests/unit/replica_scene.h"

/* R4: nothing is written, so it has nothing to acknowledge; but nothing can be read without it. */
START_TEST(a_follower_that_promises_nothing_is_left_out)
{
	struct scene s;

	lead(&s);
	uint64_t end_ms = s.now_ms + 3 * REPLICA_UNANSWERED_MILLISECONDS;
	while (s.now_ms < end_ms && !s.out.swap) {
		s.now_ms += 100;
		struct peer_facts facts[] = { { .node = { 2 },
						.heard_ms = s.now_ms,
						.promise_ms = s.now_ms,
						.promise_version = s.r.adopted },
					      { .node = { 3 }, .heard_ms = s.now_ms } };
		step(&s,
		     (struct replica_input){ .kind = INPUT_TICK, .peers = facts, .peer_count = 2 });
		if (s.out.send_count > 0 && !s.out.swap)
			ack(&s, 2);
	}
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
	ck_assert_uint_eq(s.out.wanted.followers[0].v, 2);
}
END_TEST

/* R11: there is nothing that it could acknowledge, so it would never be found out. */
START_TEST(a_damaged_follower_says_so_while_nothing_happens)
{
	struct scene s;

	lead(&s);
	hear_of_damage(&s, MESSAGE_TELL, 3);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
	ck_assert_uint_eq(s.out.wanted.learner.v, 3);
}
END_TEST

static void followers_ack(struct scene *s, uint64_t seq)
{
	ack_up_to(s, 2, seq);
	ack_up_to(s, 3, seq);
}

/* R7, R11: commits waited for it; what it had acknowledged is gone, and it needs all of it again.
 */
START_TEST(nobody_waits_for_a_learner_that_lost_its_log)
{
	struct scene s;

	lead(&s);
	take_on(&s, 4);
	followers_ack(&s, 0);
	step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
	sync_scene(&s);
	ack(&s, 4);
	ck_assert(s.r.peers[2].provisional);
	struct replica_message m = { .kind = MESSAGE_REFUSE,
				     .from = { 4 },
				     .to = { 1 },
				     .config = s.r.config,
				     .prev = { { 1 }, s.r.adopted },
				     .damaged = true };
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(!s.r.peers[2].provisional && !s.r.peers[2].answered);
	followers_ack(&s, 1);
	ck_assert_uint_eq(s.r.committed.v, 1);
}
END_TEST

/* R7: it was near enough that commits waited for it, and then so slow that the log does not reach
 * back to it any more. The snapshot may take long. */
START_TEST(nobody_waits_for_a_learner_that_needs_a_snapshot)
{
	struct scene s;

	lead(&s);
	take_on(&s, 4);
	followers_ack(&s, 0);
	for (uint64_t seq = 1; seq <= 3; seq++) {
		step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
		sync_scene(&s);
		if (seq == 3)
			ack(&s, 4);
		followers_ack(&s, seq);
	}
	ck_assert(s.r.peers[2].provisional && s.r.committed.v == 2);
	step(&s, (struct replica_input){ .kind = INPUT_TRUNCATED, .seq = { 2 } });
	struct replica_message m = { .kind = MESSAGE_REFUSE,
				     .from = { 4 },
				     .to = { 1 },
				     .config = s.r.config,
				     .prev = { { 3 }, s.r.adopted } };
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_OFFER);
	ck_assert_uint_eq(replica_far_learner(&s.r).v, 4);
	tick(&s, 100);
	ck_assert_uint_eq(s.r.committed.v, 3);
	ack_up_to(&s, 4, 3); /* it has come */
	ck_assert_uint_eq(replica_far_learner(&s.r).v, 0);
}
END_TEST

/* Ticks until an Append goes to the node; false: none does. */
static bool is_sent_to(struct scene *s, uint32_t node, uint64_t milliseconds)
{
	for (uint64_t end = s->now_ms + milliseconds; s->now_ms < end;) {
		tick(s, 100);
		for (unsigned i = 0; i < s->out.send_count; i++)
			if (s->out.sends[i].kind == MESSAGE_APPEND && s->out.sends[i].to.v == node)
				return true;
	}
	return false;
}

/* It leads, has proposed something, and node 2 has not answered for nearly too long. */
static void wait_for_the_second(struct scene *s)
{
	lead(s);
	step(s, (struct replica_input){ .kind = INPUT_PROPOSE });
	sync_scene(s);
	for (uint64_t ms = 0; ms < REPLICA_UNANSWERED_MILLISECONDS - 200; ms += 100) {
		ack_up_to(s, 3, 1);
		tick(s, 100);
	}
	ck_assert(!s->out.swap);
}

/* R4: this node stood still itself, and the answer is waiting. A dead one is left out all the same,
 * however often that happens. */
START_TEST(who_was_away_itself_looks_for_answers_first)
{
	struct scene s;

	wait_for_the_second(&s);
	ack_up_to(&s, 3, 1);
	tick(&s, 4000);
	ck_assert(!s.out.swap);
	ack_up_to(&s, 2, 1);
	pass(&s, 1000);
	ck_assert(!s.out.swap);

	wait_for_the_second(&s);
	ack_up_to(&s, 3, 1);
	tick(&s, 1000);
	ck_assert(!s.out.swap);
	tick(&s, 1000);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
}
END_TEST

/* R4: each learner brings a new configuration. */
START_TEST(a_new_configuration_gives_nobody_more_time_to_answer)
{
	struct scene s;

	wait_for_the_second(&s);
	take_on(&s, 4);
	ack_up_to(&s, 3, 1);
	pass(&s, 300);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 1);
	ck_assert_uint_eq(s.out.wanted.followers[0].v, 3);
}
END_TEST

/* R4: it is cut off, and the two others can go on together. */
START_TEST(a_new_configuration_does_not_end_a_doubt)
{
	struct scene s;

	wait_for_the_second(&s);
	s.lost = 3;
	take_on(&s, 4);
	pass(&s, REPLICA_UNANSWERED_MILLISECONDS);
	ck_assert(!s.out.swap && s.r.yields);
}
END_TEST

/* R7: it had acknowledged everything, and died while an Append was on its way to it. */
START_TEST(a_learner_that_is_back_becomes_a_follower_while_nothing_happens)
{
	struct configuration config = config_of(VERSION, 1, 2, 3);
	struct scene s;

	config.learner = (node_id){ 4 };
	begin_with(&s, config);
	claim(&s);
	ack(&s, 4);
	ck_assert(s.r.state == REPLICA_RECOVERING);
	ck_assert(is_sent_to(&s, 4, 2000));
	s.lost = 4;
	ack(&s, 2);
	ack(&s, 3);
	ck_assert(s.r.state == REPLICA_LEADING);
	pass(&s, 5000);
	ck_assert(!s.out.swap);
	s.lost = 0;
	ck_assert(is_sent_to(&s, 4, 1000));
	ack(&s, 4);
	ck_assert(s.out.swap && s.out.wanted.follower_count == 3);
}
END_TEST

/* R9, R12: one that is damaged answers nothing before it has reached the coordinator. */
static bool is_deaf_after(struct scene *s, uint32_t node, uint64_t milliseconds)
{
	for (uint64_t end = s->now_ms + milliseconds; s->now_ms < end;) {
		followers_ack(s, 0);
		tick(s, 100);
	}
	followers_ack(s, 0);
	return replica_is_deaf(&s->r, (node_id){ node });
}

START_TEST(a_damaged_follower_that_waits_for_the_coordinator_loses_its_place)
{
	struct scene s;

	lead(&s);
	hear_of_damage(&s, MESSAGE_TELL, 3);
	swapped(&s);
	ck_assert_uint_eq(s.r.config.learner.v, 3);
	for (uint64_t ms = 0; ms <= REPLICA_UNANSWERED_MILLISECONDS; ms += 100) {
		ack(&s, 2);
		tick(&s, 100);
	}
	ck_assert(replica_is_deaf(&s.r, (node_id){ 3 }));
}
END_TEST

START_TEST(a_learner_that_never_answers_loses_its_place_but_not_again_and_again)
{
	enum { SOON = REPLICA_UNANSWERED_MILLISECONDS, LATER = REPLICA_ALONE_MILLISECONDS };
	struct scene s;

	lead(&s);
	take_on(&s, 4);
	ck_assert(!is_deaf_after(&s, 4, SOON - 100));
	ck_assert(is_deaf_after(&s, 4, 200));
	take_on(&s, 5);
	ck_assert(is_deaf_after(&s, 4, 100));   /* it is not taken back at once */
	ck_assert(!is_deaf_after(&s, 5, SOON)); /* perhaps all of them are */
	ck_assert(is_deaf_after(&s, 5, SOON));
	ck_assert(!is_deaf_after(&s, 4, LATER));
	hear(&s, MESSAGE_TELL, 5, s.r.config); /* it is busy with a snapshot */
	ck_assert(!is_deaf_after(&s, 5, LATER));
	take_on(&s, 4);
	ck_assert(is_deaf_after(&s, 4, SOON + 100));
	take_on(&s, 5);
	ck_assert(is_deaf_after(&s, 4, LATER)); /* it takes longer each time */
	ck_assert(!is_deaf_after(&s, 4, LATER));
}
END_TEST

START_TEST(a_silent_former_member_gets_one_more_chance_after_a_restart)
{
	struct scene s;

	lead(&s);
	s.boot = 1;
	for (unsigned restarts = 0; restarts < 2; restarts++) {
		take_on(&s, 4);
		ck_assert(is_deaf_after(&s, 4, 3 * (uint64_t)REPLICA_UNANSWERED_MILLISECONDS));
		take_on(&s, 5);
		configuration_add_former(&s.r.config, (struct former_member){ { 4 }, VERSION });
		ck_assert(is_deaf_after(&s, 4, 100));
		s.boot++;
		ck_assert_int_eq(is_deaf_after(&s, 4, 100), restarts > 0);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica_left_out");
	TCase *c = tcase_create("replica");

	tcase_add_test(c, a_follower_that_promises_nothing_is_left_out);
	tcase_add_test(c, a_damaged_follower_says_so_while_nothing_happens);
	tcase_add_test(c, nobody_waits_for_a_learner_that_lost_its_log);
	tcase_add_test(c, nobody_waits_for_a_learner_that_needs_a_snapshot);
	tcase_add_test(c, a_learner_that_is_back_becomes_a_follower_while_nothing_happens);
	tcase_add_test(c, a_silent_former_member_gets_one_more_chance_after_a_restart);
	tcase_add_test(c, who_was_away_itself_looks_for_answers_first);
	tcase_add_test(c, a_new_configuration_gives_nobody_more_time_to_answer);
	tcase_add_test(c, a_new_configuration_does_not_end_a_doubt);
	tcase_add_test(c, a_damaged_follower_that_waits_for_the_coordinator_loses_its_place);
	tcase_add_test(c, a_learner_that_never_answers_loses_its_place_but_not_again_and_again);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
