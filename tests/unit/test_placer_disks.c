/* test_placer_disks.c: the real placer with disks that differ, fill up, grow and shrink (G4, G14,
 * G15). */
#include "random.h"
#include "tests/unit/placer_site.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#define LIST(...) ((const unsigned[]){ __VA_ARGS__, 0 })

/* ---- weights ---- */

START_TEST(replicas_follow_the_disks_and_leaders_stay_even)
{
	struct site *s = site_new(true, LIST(1000, 1000, 2000, 2000, 4000), NULL, 100);

	settle(s);
	assert_holds(s, LIST(85, 85, 171, 171, 256));
	for (unsigned node = 1; node <= 5; node++)
		ck_assert(led(s, node) == 51 || led(s, node) == 52);
	ck_assert_uint_le(s->copied, 2 * (154 - 85) + 2);
	site_free(s);
}
END_TEST

START_TEST(zones_come_before_weights)
{
	struct site *s = site_new(true, LIST(1000, 1000, 2000, 3000, 6000), "abcac", 100);

	settle(s);
	assert_holds(s, LIST(64, 256, 64, 192, 192));
	site_free(s);
}
END_TEST

START_TEST(an_upgraded_cluster_waits_for_finalize_and_the_command)
{
	struct site *s = site_new(false, LIST(1000, 1000, 2000, 2000, 4000), NULL, 100);
	const struct placer_wish by_size = { .weighing = WEIGH_BY_SIZE };
	const struct placer_wish heavy = { { 1 }, .weighing = WEIGH_NODE, .weight_bytes = GB };

	s->meta.protocol = FEATURE_DISKS - 1;
	tell_row(s, COORDINATOR_ROW, 0);
	ck_assert_int_eq(wish(s, by_size), ERR_EXISTS);
	ck_assert_int_eq(wish(s, (struct placer_wish){ .protocol = FEATURE_DISKS }), OK);
	ck_assert_int_eq(wish(s, heavy), ERR_EXISTS);
	settle(s);
	ck_assert_uint_eq(s->copied, 0);
	ck_assert_uint_eq(s->row_writes, 1);

	ck_assert_int_eq(wish(s, by_size), OK);
	settle(s);
	assert_holds(s, LIST(85, 85, 171, 171, 256));
	ck_assert_int_eq(wish(s, (struct placer_wish){ .weighing = WEIGH_BY_COUNT }), OK);
	settle(s);
	assert_holds(s, LIST(154, 154, 154, 154, 154));
	ck_assert_uint_eq(s->machines[5].row.disk_bytes, 0);
	site_free(s);
}
END_TEST

START_TEST(growth_is_noticed_unless_it_is_noise_or_the_operator_has_decided)
{
	struct site *s = site_new(true, LIST(1000, 1000, 1000, 1000, 1000, 1000), NULL, 100);
	struct placer_wish weigh = { { 2 }, .weighing = WEIGH_NODE, .weight_bytes = 500 * GB };

	for (unsigned i = 0; i < 10; i++) {
		pass(s, 10);
		s->machines[1].total = (i % 2 == 0 ? 1040 : 960) * GB;
	}
	ck_assert_uint_eq(s->copied, 0);
	s->machines[1].total = 2000 * GB;
	settle(s);
	assert_holds(s, LIST(219, 110, 110, 110, 110, 110));

	ck_assert_int_eq(wish(s, weigh), OK);
	s->machines[2].total = 9000 * GB;
	settle(s);
	assert_holds(s, LIST(236, 59, 118, 118, 118, 118));
	weigh.node.v = 7;
	ck_assert_int_eq(wish(s, weigh), ERR_NOT_FOUND);
	site_free(s);
}
END_TEST

/* ---- space ---- */

START_TEST(a_full_node_gets_substitutes_and_later_what_fits)
{
	struct site *s = site_new(false, LIST(7000, 7000, 7000, 150), NULL, 50);

	pass(s, 5);
	set_mail(s, 288);
	pass(s, 120);
	ck_assert_uint_eq(s->forced_out, 192);
	ck_assert_uint_eq(incomplete(s), 0);
	ck_assert_uint_eq(data_of(&s->machines[4]), 0);
	settle(s);
	ck_assert_uint_eq(s->forced_out, 192);
	ck_assert_uint_ge(free_of(&s->machines[4]), 29 * GB);
	ck_assert_uint_le(free_of(&s->machines[4]), 32 * GB);
	site_free(s);
}
END_TEST

START_TEST(a_disk_that_fills_slowly_is_relieved_before_it_is_full)
{
	struct site *s = site_new(false, LIST(7000, 7000, 7000, 150), NULL, 150);
	unsigned before = 192;

	for (unsigned gigabytes = 150; gigabytes < 400; gigabytes += 4) {
		set_mail(s, gigabytes);
		pass(s, 60);
		ck_assert_uint_le(held(s, 4), before);
		before = held(s, 4);
	}
	settle(s);
	ck_assert_uint_eq(s->forced_out, 0);
	ck_assert_uint_eq(s->copied, 192 - held(s, 4));
	ck_assert_uint_ge(data_of(&s->machines[4]), 130 * GB);
	site_free(s);
}
END_TEST

START_TEST(a_new_node_keeps_the_space_for_a_repair)
{
	struct site *s = site_new(false, LIST(2000, 2000, 2000), NULL, 500);

	s->state_percent = 100;
	pass(s, 5);
	add_machine(s, 200, 'a');
	s->machines[4].dead_since_ms = 1; /* Its row comes first, and then its heartbeats. */
	pass(s, 5);
	s->machines[4].dead_since_ms = 0;
	for (unsigned i = 0; i < 3; i++)
		placer_tick(s->placer, s->now_ms += 1000);
	ck_assert_uint_eq(s->copied, 0);
	settle(s);
	ck_assert_uint_le(data_of(&s->machines[4]), 80 * GB);
	ck_assert_uint_ge(data_of(&s->machines[4]), 77 * GB);
	struct place_forecast *f = forecast(s);

	ck_assert(f->nodes[3].lacks_space && !f->nodes[0].lacks_space);
	ck_assert_uint_eq(f->nodes[3].share, 192);
	free(f);
	site_free(s);
}
END_TEST

START_TEST(a_drain_that_does_not_fit_keeps_all_copies_until_a_disk_grows)
{
	struct site *s = site_new(false, LIST(1000, 1000, 300, 1000), NULL, 320);

	ck_assert_int_eq(wish(s, (struct placer_wish){ { 4 }, .state = NODE_DRAINING }), OK);
	settle(s);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(incomplete(s), 0);
	ck_assert_uint_gt(held(s, 4), 0);
	ck_assert_uint_eq(f->unplaced, held(s, 4));
	ck_assert_uint_eq(f->missing, 0);
	free(f);
	s->machines[3].total = 400 * GB;
	settle(s);
	assert_holds(s, LIST(256, 256, 256, 0));
	site_free(s);
}
END_TEST

START_TEST(a_drain_does_not_wait_for_a_disk_that_has_just_got_space)
{
	struct site *s = site_new(false, LIST(1000, 1000, 1000, 1000), NULL, 100);

	s->machines[3].foreign = free_of(&s->machines[3]) - GB;
	pass(s, 30);
	s->machines[3].foreign = 0;
	ck_assert_int_eq(wish(s, (struct placer_wish){ { 4 }, .state = NODE_DRAINING }), OK);
	pass(s, 300);
	ck_assert_uint_gt(s->machines[3].was_short_seconds, 0);
	assert_holds(s, LIST(256, 256, 256, 0));
	site_free(s);
}
END_TEST

START_TEST(a_node_returns_to_its_copies_although_nothing_else_would_fit)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 98);

	s->state_percent = 100;
	pass(s, 5);
	s->machines[3].dead_since_ms = s->now_ms;
	force_out(s, 3);
	elect_new_placer(s);
	pass(s, 10);
	s->machines[3].dead_since_ms = 0;
	pass(s, 120);
	ck_assert_uint_eq(incomplete(s), 0);
	site_free(s);
}
END_TEST

START_TEST(a_missing_copy_may_use_the_space_for_a_repair)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 80);

	s->state_percent = 100;
	force_out(s, 3);
	settle(s);
	ck_assert_uint_eq(incomplete(s), 0);
	site_free(s);
}
END_TEST

START_TEST(three_nodes_hold_what_the_smallest_does)
{
	struct site *s = site_new(true, LIST(1000, 200, 4000), NULL, 100);

	pass(s, 5);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(f->capacity.now.limit.v, 2);
	ck_assert_int_eq(f->capacity.now.bytes / (int64_t)GB, 90);
	ck_assert_int_eq(f->capacity.after_loss.bytes / (int64_t)GB, 90);
	ck_assert_uint_eq(f->capacity.after_loss.copies, 2);
	free(f);
	set_mail(s, 250);
	settle(s);
	f = forecast(s);
	ck_assert_uint_eq(s->forced_out, PARTITIONS);
	ck_assert_uint_eq(f->missing, incomplete(s));
	ck_assert(f->missing > 30 && f->missing < 80 && f->nodes[1].lacks_space);
	ck_assert_int_lt(f->capacity.now.bytes, 0);
	free(f);
	site_free(s);
}
END_TEST

START_TEST(the_capacity_is_what_the_cluster_really_takes)
{
	struct site *s = site_new(true, LIST(100, 100, 200, 200, 400), NULL, 100);

	settle(s);
	struct place_forecast *f = forecast(s);

	/* Two copies share 95 % of 600 GB, and without node 5 one copy has that of 200 GB. */
	ck_assert_int_eq(f->capacity.now.bytes / (int64_t)GB, 285 - 100);
	ck_assert_uint_eq(f->capacity.now.limit.v, 1);
	ck_assert_int_eq(f->capacity.after_loss.bytes / (int64_t)GB, 190 - 100);
	free(f);
	for (unsigned gigabytes = 100; gigabytes <= 285; gigabytes += 5) {
		set_mail(s, gigabytes);
		pass(s, 60);
	}
	ck_assert_uint_eq(s->forced_out, 0);
	site_free(s);
}
END_TEST

START_TEST(a_full_zone_lends_its_copies_and_gets_them_back)
{
	struct site *s = site_new(true, LIST(1000, 1000, 100, 1000), "abca", 50);

	settle(s);
	s->machines[3].foreign = 100 * GB;
	settle(s);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(incomplete(s), 0);
	ck_assert_uint_eq(f->crowded, PARTITIONS);
	free(f);
	s->machines[3].foreign = 0;
	settle(s);
	assert_holds(s, LIST(128, 256, 256, 128));
	site_free(s);
}
END_TEST

START_TEST(only_a_node_that_was_just_full_leads_nothing)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 50);
	struct machine *m = &s->machines[2];

	pass(s, 5);
	uint64_t all = free_of(m);

	m->foreign = all - ROOM_RESERVE_MAX_BYTES;
	settle(s);
	ck_assert_uint_eq(s->swaps, 0);

	for (unsigned i = 0; i < 10; i++) {
		m->foreign = all;
		placer_tick(s->placer, s->now_ms += 100); /* too briefly for R4 */
		m->foreign = all - ROOM_RESERVE_MAX_BYTES;
		pass(s, 20);
	}
	ck_assert_uint_eq(held(s, 2), PARTITIONS);
	ck_assert_uint_eq(led(s, 2), 0);
	ck_assert_uint_eq(s->swaps, PARTITIONS / 3);
	pass(s, 60);
	ck_assert_uint_eq(led(s, 2), PARTITIONS / 3);
	site_free(s);
}
END_TEST

START_TEST(a_compaction_moves_nothing)
{
	struct site *s = site_new(true, LIST(100, 100, 100, 100), NULL, 50);

	pass(s, 5);
	for (unsigned i = 0; i < 40; i++) {
		struct machine *m = &s->machines[1 + i % 4];

		m->foreign = free_of(m) - ROOM_RESERVE_MAX_BYTES;
		pass(s, 4);
		m->foreign = 0;
	}
	settle(s);
	ck_assert_uint_eq(s->swaps, 0);
	site_free(s);
}
END_TEST

START_TEST(two_short_nodes_do_not_trade_replicas)
{
	struct site *s = site_new(true, LIST(100, 100, 1000, 1000), NULL, 50);

	settle(s);
	unsigned before = held(s, 1);

	s->machines[1].foreign = free_of(&s->machines[1]) - GB;
	pass(s, 60);
	unsigned relieved = held(s, 1), copied = s->copied;

	ck_assert_uint_lt(relieved, before);
	s->machines[1].foreign = 0;
	s->machines[2].foreign = free_of(&s->machines[2]) - GB;
	pass(s, 120);
	ck_assert_uint_eq(s->copied, copied);
	settle(s); /* The first has had space for long enough now. */
	ck_assert_uint_gt(held(s, 1), relieved);
	site_free(s);
}
END_TEST

START_TEST(a_nearly_full_node_gets_nothing_for_an_outdated_copy)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 20);

	pass(s, 5);
	s->machines[3].foreign = free_of(&s->machines[3]);
	pass(s, 2);
	set_mail(s, 40);
	pass(s, 1);
	for (unsigned node = 1; node <= 3; node++)
		s->machines[node].foreign =
			100 * GB - data_of(&s->machines[node]) - ROOM_RESERVE_MAX_BYTES;
	pass(s, DROP_SECONDS / 2);
	ck_assert_uint_eq(s->copied, 0);
	site_free(s);
}
END_TEST

static void assert_rests_after_growth(struct site *s, uint64_t mail_gigabytes)
{
	pass(s, 200);
	set_mail(s, mail_gigabytes);
	pass(s, 5);
	elect_new_placer(s);
	settle(s);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(incomplete(s), f->missing);
	free(f);
}

/* Zone b is too small, so zone c has two replicas of some partitions. */
START_TEST(a_move_within_a_crowded_zone_is_completed)
{
	struct site *s = site_new(false, LIST(200, 50, 50, 200, 100, 100), "abcccc", 10);

	s->state_percent = 39;
	assert_rests_after_growth(s, 77);
	site_free(s);
}
END_TEST

START_TEST(any_disks_come_to_rest)
{
	struct test_random r = random_start("any_disks_come_to_rest");
	unsigned gigabytes[NODES_MAX + 1] = { 0 }, count = 4 + (unsigned)random_below(&r, 4);
	char zones[NODES_MAX] = "aaaaaaa";

	for (unsigned i = 0; i < count; i++) {
		gigabytes[i] = 50U << random_below(&r, 5);
		zones[i] = (char)('a' + random_below(&r, 1 + (unsigned)_i % 4));
	}
	struct site *s = site_new(random_below(&r, 2) == 0, gigabytes, zones, 10);

	s->state_percent = (unsigned)random_below(&r, 50);
	assert_rests_after_growth(s, 10 + random_below(&r, 200));
	site_free(s);
}
END_TEST

/* ---- the report ---- */

START_TEST(a_cut_or_foreign_report_is_refused)
{
	struct disk_report *r = disk_report_new(2), *taken = NULL;
	struct buf wire = { 0 };

	*r = (struct disk_report){ .data_bytes = 4 * GB, .was_short = true, .count = 2 };
	r->copies[0] = (struct disk_copy){ .partition = { 3 }, .usage = GB };
	r->copies[1] = (struct disk_copy){ .partition = { 9 }, .usage = 3 * GB };
	disk_report_put(&wire, r);
	for (size_t bytes = 0; bytes < wire.bytes; bytes++)
		ck_assert_int_eq(disk_report_take(span_of(wire.at, bytes), 10, &taken),
				 ERR_BAD_INPUT);
	ck_assert_int_eq(disk_report_take(buf_span(&wire), 9, &taken), ERR_BAD_INPUT);
	buf_puts(&wire, "of a later release");
	ck_assert_int_eq(disk_report_take(buf_span(&wire), 10, &taken), OK);
	ck_assert(taken->was_short);
	ck_assert_uint_eq((disk_report_find(taken, (partition_id){ 9 })->bytes + GB / 2) / GB, 3);
	ck_assert_ptr_null(disk_report_find(taken, (partition_id){ 4 }));
	buf_free(&wire);
	free(taken);
	free(r);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("placer_disks");
	TCase *c = tcase_create("placer_disks");

	tcase_set_timeout(c, 120);
	tcase_add_test(c, replicas_follow_the_disks_and_leaders_stay_even);
	tcase_add_test(c, zones_come_before_weights);
	tcase_add_test(c, an_upgraded_cluster_waits_for_finalize_and_the_command);
	tcase_add_test(c, growth_is_noticed_unless_it_is_noise_or_the_operator_has_decided);
	tcase_add_test(c, a_full_node_gets_substitutes_and_later_what_fits);
	tcase_add_test(c, a_disk_that_fills_slowly_is_relieved_before_it_is_full);
	tcase_add_test(c, a_new_node_keeps_the_space_for_a_repair);
	tcase_add_test(c, a_drain_that_does_not_fit_keeps_all_copies_until_a_disk_grows);
	tcase_add_test(c, a_drain_does_not_wait_for_a_disk_that_has_just_got_space);
	tcase_add_test(c, a_node_returns_to_its_copies_although_nothing_else_would_fit);
	tcase_add_test(c, a_missing_copy_may_use_the_space_for_a_repair);
	tcase_add_test(c, three_nodes_hold_what_the_smallest_does);
	tcase_add_test(c, the_capacity_is_what_the_cluster_really_takes);
	tcase_add_test(c, a_full_zone_lends_its_copies_and_gets_them_back);
	tcase_add_test(c, only_a_node_that_was_just_full_leads_nothing);
	tcase_add_test(c, a_compaction_moves_nothing);
	tcase_add_test(c, two_short_nodes_do_not_trade_replicas);
	tcase_add_test(c, a_nearly_full_node_gets_nothing_for_an_outdated_copy);
	tcase_add_test(c, a_move_within_a_crowded_zone_is_completed);
	tcase_add_loop_test(c, any_disks_come_to_rest, 0, (int)random_rounds(32));
	tcase_add_test(c, a_cut_or_foreign_report_is_refused);
	suite_add_tcase(s, c);
	SRunner *run = srunner_create(s);
	srunner_run_all(run, CK_NORMAL);
	int failed = srunner_ntests_failed(run);
	srunner_free(run);
	return failed == 0 ? 0 : 1;
}
