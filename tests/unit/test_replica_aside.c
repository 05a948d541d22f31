/* test_replica_aside.c: when a leader stops waiting for a node that is aside, and when it waits for
 * it again (R24). Node 1 leads, and node 3 is aside. */
#include "tests/unit/replica_scene.h"

#include <glib.h>

static void ack_all(struct scene *s)
{
	for (uint32_t node = 2; node <= 3; node++)
		ack(s, node);
}

static void step_aside(struct scene *s)
{
	lead(s);
	s->aside = 3;
	tick(s, 100);
	ck_assert(s->out.swap && s->out.wanted.learner.v == 3);
	swapped(s);
	ack_all(s);
	pass(s, 5000);
	ck_assert(!s->r.swap.open && !s->r.peers[1].provisional && replica_may_propose(&s->r));
}

static bool promotes(const struct scene *s)
{
	return s->r.swap.open && configuration_has_member(&s->r.swap.wanted, (node_id){ 3 });
}

static const struct {
	uint64_t zones[3];
	unsigned min_insync;
	bool is_spared;
} layouts[] = {
	{ { 0, 0, 0 }, 2, true }, { { 1, 2, 3 }, 2, true },  { { 1, 2, 1 }, 2, true },
	{ { 1, 2, 2 }, 1, true }, { { 1, 1, 2 }, 2, false }, { { 0, 0, 0 }, 3, false },
};

START_TEST(enough_members_and_two_zones_remain)
{
	struct scene s;

	lead(&s);
	s.r.min_insync = layouts[_i].min_insync;
	for (unsigned i = 0; i < 3; i++)
		s.zones[i + 1] = layouts[_i].zones[i];
	s.aside = 3;
	pass(&s, 1000);
	ck_assert_int_eq(s.out.swap, layouts[_i].is_spared);
}
END_TEST

/* That does not depend on min_insync. */
START_TEST(it_returns_when_the_other_follower_is_lost)
{
	struct scene s;

	step_aside(&s);
	s.r.min_insync = 1 + (unsigned)_i;
	s.lost = 2;
	tick(&s, 100);
	ck_assert(promotes(&s));
}
END_TEST

START_TEST(it_returns_before_the_other_follower_stops)
{
	struct scene s;

	step_aside(&s);
	s.leaving = 2;
	tick(&s, 100);
	ck_assert(promotes(&s));
	swapped(&s);
	ack_all(&s);
	pass(&s, 1000);
	ck_assert(!s.r.swap.open);
}
END_TEST

/* A delayed Append of an older version is refused after the Ack. An idle leader asks no more. */
START_TEST(it_returns_to_an_idle_partition_even_after_a_late_refusal)
{
	struct scene s;

	step_aside(&s);
	hear(&s, MESSAGE_REFUSE, 3, s.r.config);
	s.aside = 0;
	pass(&s, 1000);
	ck_assert(promotes(&s));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica_aside");
	TCase *c = tcase_create("replica");

	tcase_add_loop_test(c, enough_members_and_two_zones_remain, 0, (int)G_N_ELEMENTS(layouts));
	tcase_add_loop_test(c, it_returns_when_the_other_follower_is_lost, 0, 2);
	tcase_add_test(c, it_returns_before_the_other_follower_stops);
	tcase_add_test(c, it_returns_to_an_idle_partition_even_after_a_late_refusal);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
