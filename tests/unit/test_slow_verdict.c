/* The verdict on slowness (N12), the refusal of clients (N13), and their wire form. */
#include "replication/transport/heartbeat_state.h"
#include "replication/transport/slow_verdict.h"
#include "storage/base/err.h"

#include <check.h>
#include <glib.h>

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
enum { TICK = HEARTBEAT_MILLISECONDS, PEERS = 4 };

/* This is node 3 of five. It syncs without a pause. */
struct scene {
	struct slow_verdict v;
	struct slow_sample sample;
	struct slow_peer peers[PEERS];
	unsigned count;
	uint64_t sync_ms, synced_ms;
};

static void tick_after(struct scene *s, uint64_t ms)
{
	s->sample.now_ms += ms;
	s->sample.loop_ms = (uint32_t)(ms - TICK);
	if (s->sample.now_ms >= s->synced_ms + s->sync_ms) {
		s->synced_ms = s->sample.now_ms;
		s->sample.syncs++;
		s->sample.sync_us += s->sync_ms * 1000;
	}
	slow_verdict_tick(&s->v, &s->sample, s->peers, s->count);
}

static enum slow_state pass(struct scene *s, uint64_t ms)
{
	for (uint64_t end_ms = s->sample.now_ms + ms; s->sample.now_ms < end_ms;)
		tick_after(s, TICK);
	return s->v.own.state;
}

static struct scene fast_scene(void)
{
	static const uint32_t ids[PEERS] = { 1, 2, 4, 5 };
	struct scene s = { .sample = { .self = { 3 }, .now_ms = MINUTE }, .count = PEERS };

	for (unsigned i = 0; i < PEERS; i++)
		s.peers[i] = (struct slow_peer){ .node = { ids[i] }, .report.is_complete = true };
	ck_assert_int_eq(pass(&s, MINUTE), SLOW_NOT);
	return s;
}

static void slow_down(struct scene *s)
{
	s->sync_ms = 500;
	ck_assert_int_eq(pass(s, 10 * SECOND), SLOW_DISK);
}

static const struct {
	uint64_t own_ms;
	uint32_t peers_ms[PEERS];
	unsigned count;
	enum slow_state state;
} disks[] = {
	{ 500, { 1, 1, 1, 1 }, 4, SLOW_DISK },
	{ 4000, { 1, 1, 1, 1 }, 4, SLOW_DISK },
	{ 100, { 1, 1, 1, 1 }, 4, SLOW_NOT },
	{ 101, { 1, 1, 1, 1 }, 4, SLOW_DISK },
	{ 500, { 50, 50, 50, 50 }, 4, SLOW_NOT },
	{ 500, { 500, 1, 1, 1 }, 4, SLOW_DISK },
	{ 500, { 500, 1, 500, 1 }, 4, SLOW_NOT },
	{ 500, { 500, 1 }, 2, SLOW_NOT },
	{ 500, { 1 }, 1, SLOW_DISK },
	{ 500, { 0 }, 0, SLOW_NOT },
};

START_TEST(a_disk_is_slow_above_100_ms_and_ten_times_most_peers)
{
	struct scene s = fast_scene();

	s.sync_ms = disks[_i].own_ms;
	s.count = disks[_i].count;
	for (unsigned i = 0; i < PEERS; i++)
		s.peers[i].report.delays_ms[DELAY_SYNC] = disks[_i].peers_ms[i];
	ck_assert_int_eq(pass(&s, 4 * SECOND), SLOW_NOT);
	ck_assert_int_eq(pass(&s, 10 * SECOND), disks[_i].state);
	ck_assert_int_eq(s.v.own.is_aside, disks[_i].state != SLOW_NOT);
	ck_assert_int_eq(slow_verdict_refusal(&s.v), SLOW_SERVES);
}
END_TEST

START_TEST(a_verdict_lasts_thirty_seconds_and_ten_minutes_if_it_recurs)
{
	struct scene s = fast_scene();

	slow_down(&s);
	s.sync_ms = 0;
	ck_assert_int_eq(pass(&s, 28 * SECOND), SLOW_DISK);
	ck_assert_int_eq(pass(&s, 4 * SECOND), SLOW_NOT);
	slow_down(&s);
	s.sync_ms = 0;
	ck_assert_int_eq(pass(&s, 9 * MINUTE), SLOW_ON_PROBATION);
	ck_assert(s.v.own.is_aside && !slow_verdict_is_suspect(&s.v));
	ck_assert_int_eq(pass(&s, 2 * MINUTE), SLOW_NOT);
}
END_TEST

START_TEST(neither_a_start_nor_one_long_stall_is_a_fault)
{
	struct scene s = fast_scene();

	tick_after(&s, MINUTE);
	ck_assert_int_eq(pass(&s, 10 * SECOND), SLOW_NOT);
	s.sample.is_loop_overdue = true;
	ck_assert_int_eq(pass(&s, MINUTE), SLOW_NOT);
	s.v = (struct slow_verdict){ 0 };
	s.sync_ms = 500;
	ck_assert_int_eq(pass(&s, 13 * SECOND), SLOW_NOT);
	ck_assert(slow_verdict_is_suspect(&s.v));
}
END_TEST

START_TEST(a_starved_node_refuses_clients_only_while_a_peer_is_complete)
{
	struct scene s = fast_scene();

	s.sync_ms = 950; /* the pauses delay its syncs too */
	for (unsigned i = 0; i < 6; i++)
		tick_after(&s, SECOND);
	ck_assert_int_eq(s.v.own.state, SLOW_STARVED);
	ck_assert(!s.v.own.is_complete);
	ck_assert_int_eq(slow_verdict_refusal(&s.v), SLOW_REFUSES_STARVED);
	for (unsigned i = 0; i < PEERS; i++)
		s.peers[i].report.is_complete = false;
	tick_after(&s, SECOND);
	ck_assert_int_eq(slow_verdict_refusal(&s.v), SLOW_SERVES);
}
END_TEST

START_TEST(a_node_that_lacks_partitions_refuses_after_thirty_seconds_unless_all_do)
{
	struct scene s = fast_scene();

	s.sample.lacks_partitions = true;
	(void)pass(&s, 29 * SECOND);
	ck_assert(!s.v.own.is_complete);
	ck_assert_int_eq(slow_verdict_refusal(&s.v), SLOW_SERVES);
	(void)pass(&s, 2 * SECOND);
	ck_assert_int_eq(slow_verdict_refusal(&s.v), SLOW_REFUSES_LACKING);
	s.count = 1;
	s.peers[0].report.is_complete = false;
	(void)pass(&s, TICK);
	ck_assert_int_eq(slow_verdict_refusal(&s.v), SLOW_SERVES);
}
END_TEST

static const struct {
	unsigned peer;
	enum slow_state state;
	bool is_first;
	bool steps_aside;
} rivals[] = {
	{ .peer = 2, .state = SLOW_DISK, .is_first = true },
	{ .peer = 2,
	  .state = SLOW_DISK,
	  .steps_aside = true }, /* both at once, and its id is higher */
	{ .peer = 0, .state = SLOW_DISK },
	{ .peer = 0, .state = SLOW_ON_PROBATION, .is_first = true, .steps_aside = true },
};

START_TEST(one_node_is_aside_at_a_time)
{
	struct scene s = fast_scene();
	struct slow_peer *rival = &s.peers[rivals[_i].peer];

	if (!rivals[_i].is_first)
		slow_down(&s);
	rival->report.state = rivals[_i].state;
	rival->report.is_aside = rivals[_i].state != SLOW_NOT;
	slow_down(&s);
	ck_assert_int_eq(s.v.own.is_aside, rivals[_i].steps_aside);
}
END_TEST

START_TEST(a_report_survives_the_wire_and_a_bad_one_is_refused)
{
	struct heartbeat_frame back, f = { .kind = HEARTBEAT_BEAT,
					   .number = 1,
					   .has_links = true,
					   .slow = { .delays_ms = { UINT32_MAX, 7 },
						     .state = SLOW_STARVED + (unsigned)_i,
						     .is_aside = true } };
	struct buf out = { 0 };

	ck_assert(heartbeat_frame_put(&f, 4096, &out));
	ck_assert_int_eq(heartbeat_frame_get(buf_span(&out), &back), _i ? ERR_BAD_INPUT : OK);
	if (_i == 0) {
		ck_assert(back.slow.delays_ms[0] == UINT32_MAX && back.slow.delays_ms[1] == 7);
		ck_assert(back.slow.state == SLOW_STARVED && back.slow.is_aside &&
			  !back.slow.is_complete);
	}
	buf_free(&out);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("slow_verdict");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 60);
	tcase_add_loop_test(all, a_disk_is_slow_above_100_ms_and_ten_times_most_peers, 0,
			    (int)G_N_ELEMENTS(disks));
	tcase_add_test(all, a_verdict_lasts_thirty_seconds_and_ten_minutes_if_it_recurs);
	tcase_add_test(all, neither_a_start_nor_one_long_stall_is_a_fault);
	tcase_add_test(all, a_starved_node_refuses_clients_only_while_a_peer_is_complete);
	tcase_add_test(all,
		       a_node_that_lacks_partitions_refuses_after_thirty_seconds_unless_all_do);
	tcase_add_loop_test(all, one_node_is_aside_at_a_time, 0, (int)G_N_ELEMENTS(rivals));
	tcase_add_loop_test(all, a_report_survives_the_wire_and_a_bad_one_is_refused, 0, 2);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
