/* test_replica_rollback.c: the steps of R20 to R22 that the simulator reaches rarely or never. */
#include "tests/unit/replica_scene.h"

#include "replication/coordinator/coordinator_rows.h"
#include "replication/replica/replica_wire.h"
#include "storage/base/err.h"

enum { LAST = 8, OLD_VERSION = VERSION - 2 };

/* Node 1 has crashed. Its log has LAST entries, and its marks show that all but one are committed.
 */
static void restart(struct scene *s, struct configuration c)
{
	struct log_versions log = { 0 };

	*s = (struct scene){ .now_ms = START_MS };
	for (int i = 0; i < LAST; i++)
		log_versions_add(&log, OLD_VERSION);
	replica_start(&s->r,
		      &(struct replica_start){ .self = { 1 },
					       .boot = 7,
					       .min_insync = 2,
					       .now_ms = s->now_ms,
					       .adopted = OLD_VERSION,
					       .committed = { LAST - 1 },
					       .log = &log },
		      &s->out);
	sync_scene(s);
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(s);
}

/* Returns the message as its receiver gets it. */
static struct replica_message carried(const struct replica_message *m)
{
	struct replica_wire wire;
	struct buf bytes = { 0 };
	struct arena a;

	arena_init(&a);
	replica_wire_put(m, (partition_id){ 0 }, &bytes);
	ck_assert_int_eq(replica_wire_get(buf_span(&bytes), &a, &wire), OK);
	buf_free(&bytes);
	arena_free(&a);
	return wire.message;
}

static void find_unwanted(struct scene *s)
{
	s->now_ms += HEARTBEAT_PROMISE_MILLISECONDS;
	step(s, (struct replica_input){ .kind = INPUT_UNWANTED, .leader_compares = true });
}

/* Node 1 is no member, and its leader's log has `nearest`. */
static void compare_unwanted(struct scene *s, struct log_pos nearest)
{
	restart(s, config_of(VERSION, 2, 3, 4));
	find_unwanted(s);
	ck_assert(!s->out.drop && s->out.send_count == 1);
	struct replica_message m = carried(&s->out.sends[0]);

	ck_assert_uint_eq(m.prev.seq.v, LAST - 1);
	m.from.v = 2;
	m.to.v = 1;
	m.end = nearest;
	m = carried(&m);
	step(s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	find_unwanted(s);
}

static void check_sets_aside(struct scene *s)
{
	ck_assert(!s->out.drop);
	tick(s, 100);
	ck_assert(s->out.swap && !s->out.drop);
	ck_assert_uint_eq(s->out.wanted.loss, VERSION + 1);
	swapped(s);
	tick(s, 100);
	ck_assert(s->out.drop && s->out.set_aside && s->out.apply && s->out.to.v == LAST);
}

START_TEST(an_unwanted_copy_is_dropped_if_the_leader_has_its_entries)
{
	static const struct log_pos same[] = { { { LAST - 1 }, OLD_VERSION }, { { 99 }, VERSION } };
	struct scene s;

	compare_unwanted(&s, same[_i]);
	ck_assert(s.out.drop && !s.out.set_aside);
}
END_TEST

START_TEST(an_unwanted_copy_is_set_aside_if_the_leader_lacks_its_entries)
{
	static const struct log_pos other[] = { { { LAST - 2 }, OLD_VERSION },
						{ { LAST - 1 }, VERSION } };
	struct scene s;

	compare_unwanted(&s, other[_i]);
	check_sets_aside(&s);
}
END_TEST

START_TEST(a_leader_shows_its_log_to_an_unwanted_copy)
{
	struct replica_message m = {
		.kind = MESSAGE_TELL, .from = { 4 }, .to = { 1 }, .prev.seq = { LAST + 1 }
	};
	struct scene s;

	restart(&s, config_of(VERSION, 1, 2, 3));
	claim(&s);
	ack_up_to(&s, 2, LAST);
	ack_up_to(&s, 3, LAST);
	step(&s, (struct replica_input){ .kind = INPUT_APPLIED, .seq = { LAST } });
	m.config = s.r.config;
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	m = s.out.sends[0];
	ck_assert(m.prev.seq.v == LAST + 1 && m.end.seq.v == LAST && m.end.version == OLD_VERSION);
}
END_TEST

/* A leader of an earlier release would never answer. */
START_TEST(before_the_upgrade_is_finalized_a_copy_is_dropped_without_asking)
{
	struct scene s;

	restart(&s, config_of(VERSION, 2, 3, 4));
	step(&s, (struct replica_input){ .kind = INPUT_UNWANTED });
	ck_assert(s.out.drop && !s.out.set_aside);
}
END_TEST

/* The configuration passes through etcd and a message. */
START_TEST(a_resumption_supersedes_only_committed_entries)
{
	struct replica_message m = { .kind = MESSAGE_TELL, .from = { 2 }, .to = { 1 } };
	struct configuration c = config_of(VERSION, 2, 3, 4);
	struct buf row = { 0 };
	struct scene s;

	c.resumed[0] = (struct resumption){ { 99 }, VERSION };
	c.resumed[1] = (struct resumption){ { _i == 0 ? LAST : LAST - 1 }, OLD_VERSION + 1 };
	row_put_config(&row, &c, &(struct swap_name){ "" });
	ck_assert_int_eq(row_take_config(buf_span(&row), &m.config, NULL), OK);
	buf_free(&row);
	restart(&s, carried(&m).config);
	if (_i == 0)
		ck_assert(!s.r.diverged);
	else
		check_sets_aside(&s);
}
END_TEST

/* R21: also if nothing is written, so that the follower can compare its log (R20). */
START_TEST(a_leader_probes_a_follower_that_has_restarted)
{
	struct scene s;

	lead(&s);
	for (uint64_t boot = 1; boot <= 2; boot++) {
		struct peer_facts facts[] = { { { 2 }, .boot = boot, .heard_ms = s.now_ms },
					      { { 3 }, .boot = 1, .heard_ms = s.now_ms } };

		step(&s,
		     (struct replica_input){ .kind = INPUT_TICK, .peers = facts, .peer_count = 2 });
		ck_assert_uint_eq(s.out.send_count, boot - 1);
	}
	ck_assert(s.out.sends[0].to.v == 2 && !s.out.sends[0].is_steady);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica_rollback");
	TCase *c = tcase_create("replica");

	tcase_add_loop_test(c, an_unwanted_copy_is_dropped_if_the_leader_has_its_entries, 0, 2);
	tcase_add_loop_test(c, an_unwanted_copy_is_set_aside_if_the_leader_lacks_its_entries, 0, 2);
	tcase_add_test(c, a_leader_shows_its_log_to_an_unwanted_copy);
	tcase_add_test(c, before_the_upgrade_is_finalized_a_copy_is_dropped_without_asking);
	tcase_add_loop_test(c, a_resumption_supersedes_only_committed_entries, 0, 2);
	tcase_add_test(c, a_leader_probes_a_follower_that_has_restarted);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
