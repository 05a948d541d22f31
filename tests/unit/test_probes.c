/* The decisions behind measured health: when a lane is blocked, which node is at fault, when a
 * partition has stalled, and what a disk probe finds. */
#include "replication/partition/commit_watch.h"
#include "replication/partition/disk_probe.h"
#include "replication/transport/lane_probe.h"
#include "storage/base/clock.h"

#include <check.h>
#include <glib.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

/* ---- lanes ---- */

enum { TICK_MILLISECONDS = 100, CHANNELS = 4 };

struct lane_scene {
	struct lane_probe probe;
	uint64_t now_ms;
	unsigned peers, sent;
	uint64_t marks[CHANNELS];
	unsigned blocked_channels; /* a bit for each */
	bool is_late;
};

static enum lane_state pass(struct lane_scene *s, uint64_t ms)
{
	for (uint64_t end_ms = s->now_ms + ms; s->now_ms < end_ms;) {
		s->now_ms += TICK_MILLISECONDS;
		struct lane_observation o = { s->now_ms, lane_probe_interval_ms(s->peers, false),
					      s->marks[s->probe.channel], !s->is_late };
		if (!lane_probe_observe(&s->probe, &o))
			continue;
		unsigned channel = s->probe.turn % CHANNELS;

		lane_probe_sent(&s->probe, channel, s->marks[channel], s->now_ms);
		s->marks[channel] += (s->blocked_channels >> channel & 1) == 0;
		s->sent++;
	}
	return s->probe.state;
}

START_TEST(a_lane_is_unknown_until_a_probe_arrives_or_stays_missing)
{
	struct lane_scene s = { .peers = 2, .blocked_channels = 15, .marks = { 77 } };

	ck_assert_int_eq(pass(&s, LANE_BLOCKED_MILLISECONDS), LANE_UNKNOWN);
	ck_assert_int_eq(pass(&s, TICK_MILLISECONDS), LANE_BLOCKED);
	lane_probe_restart(&s.probe);
	ck_assert_int_eq(pass(&s, 1000), LANE_BLOCKED);
	s.blocked_channels = 0;
	ck_assert_int_eq(pass(&s, 1200), LANE_OPEN);
	lane_probe_restart(&s.probe);
	ck_assert_int_eq(s.probe.state, LANE_UNKNOWN);
}
END_TEST

START_TEST(one_blocked_channel_blocks_the_lane_without_flapping)
{
	struct lane_scene s = { .peers = 2, .blocked_channels = 1 << 2 };

	ck_assert_int_eq(pass(&s, 8000), LANE_BLOCKED);
	for (int i = 0; i < 600; i++)
		ck_assert_int_eq(pass(&s, TICK_MILLISECONDS), LANE_BLOCKED);
}
END_TEST

START_TEST(a_busy_machine_makes_a_lane_unknown_but_never_blocked)
{
	struct lane_scene s = { .peers = 2 };

	ck_assert_int_eq(pass(&s, 1000), LANE_OPEN);
	s.blocked_channels = 15;
	for (int i = 0; i < 20; i++) {
		s.is_late = false;
		ck_assert_int_ne(pass(&s, 4000), LANE_BLOCKED);
		s.is_late = true;
		(void)pass(&s, TICK_MILLISECONDS);
	}
	ck_assert_int_eq(s.probe.state, LANE_UNKNOWN);
}
END_TEST

START_TEST(a_thousand_nodes_probe_rarely_but_repeat_a_lost_probe)
{
	struct lane_scene s = { .peers = 1000 };

	ck_assert_int_eq(pass(&s, 100000), LANE_OPEN);
	ck_assert_uint_le(s.sent, 5); /* 50 a second, for all peers together */
	s.blocked_channels = 15;
	(void)pass(&s, 500);
	ck_assert(s.probe.is_outstanding);
	s.blocked_channels = 0;
	ck_assert_int_eq(pass(&s, 10000), LANE_OPEN);
}
END_TEST

static const struct {
	struct lane_tally tally;
	enum lane_fault fault;
} verdicts[] = {
	{ { 0, 0, 0 }, LANE_FAULT_NONE },     { { 2, 1, 1 }, LANE_FAULT_NONE },
	{ { 999, 3, 0 }, LANE_FAULT_NONE },   { { 2, 0, 2 }, LANE_FAULT_INCOMING },
	{ { 2, 2, 2 }, LANE_FAULT_INCOMING }, { { 2, 2, 1 }, LANE_FAULT_OUTGOING },
	{ { 1, 1, 0 }, LANE_FAULT_OUTGOING },
};

START_TEST(a_node_is_at_fault_if_most_peers_are_affected_for_a_while)
{
	struct lane_verdict v = { 0 };

	lane_verdict_update(&v, &verdicts[_i].tally, 10000);
	lane_verdict_update(&v, &verdicts[_i].tally, 10000 + LANE_SETTLE_MILLISECONDS - 1);
	ck_assert_int_eq(v.fault, LANE_FAULT_NONE);
	lane_verdict_update(&v, &verdicts[_i].tally, 10000 + LANE_SETTLE_MILLISECONDS);
	ck_assert_int_eq(v.fault, verdicts[_i].fault);
}
END_TEST

/* ---- commits ---- */

static const struct {
	struct commit_sample first;
	unsigned commits, arrivals; /* in each second */
	enum commit_obstacle stall;
} partitions[] = {
	{ { .committed = 5 }, 0, 0, COMMIT_POSSIBLE },
	{ { .has_uncommitted = true, .first_waiting = 1 }, 1, 1, COMMIT_POSSIBLE },
	{ { .first_waiting = 1 }, 0, 1, COMMIT_POSSIBLE }, /* changes without an effect */
	{ { .has_uncommitted = true }, 0, 0, COMMIT_ENTRY_WAITS },
	{ { .first_waiting = 1 }, 0, 0, COMMIT_CHANGE_WAITS },
	{ { .obstacle = COMMIT_NO_LEADER }, 0, 0, COMMIT_NO_LEADER },
};

START_TEST(a_partition_stalls_after_ten_seconds_without_a_commit)
{
	struct commit_sample s = partitions[_i].first;
	struct commit_watch w = { 0 };

	for (uint64_t second = 1; second <= 12; second++) {
		ck_assert(second > 11 || commit_watch_stalled_ms(&w) == 0);
		commit_watch_sample(&w, &s, second * 1000);
		s.committed += partitions[_i].commits;
		s.first_waiting += partitions[_i].arrivals;
	}
	ck_assert_int_eq(commit_watch_stalled_ms(&w) != 0 ? w.obstacle : COMMIT_POSSIBLE,
			 partitions[_i].stall);
	s.committed++;
	commit_watch_sample(&w, &s, 13000);
	ck_assert_uint_eq(commit_watch_stalled_ms(&w), 0);
}
END_TEST

START_TEST(a_stall_continues_when_its_cause_changes)
{
	struct commit_watch w = { 0 };

	commit_watch_sample(&w, &(struct commit_sample){ .has_uncommitted = true }, 1000);
	commit_watch_sample(&w, &(struct commit_sample){ .obstacle = COMMIT_FEW_REPLICAS }, 5000);
	commit_watch_sample(&w, &(struct commit_sample){ .obstacle = COMMIT_NO_LEADER }, 11000);
	ck_assert_uint_eq(commit_watch_stalled_ms(&w), 10000);
}
END_TEST

/* ---- disks ---- */

static void await_disk(const struct disk_probe *p, enum disk_health health)
{
	for (uint64_t end_ms = clock_boot_ms() + 60000; disk_probe_health(p) != health;) {
		ck_assert_uint_lt(clock_boot_ms(), end_ms);
		g_usleep(10000);
	}
}

/* A limit on the size of files makes the writes fail. */
START_TEST(a_disk_probe_misses_a_folder_that_has_disappeared)
{
	char *dir = g_dir_make_tmp("disk-probe-XXXXXX", NULL);
	char *state = g_build_filename(dir, "state", NULL);

	ck_assert_int_eq(g_mkdir_with_parents(state, 0700), 0);
	struct disk_probe *p = disk_probe_start(dir);

	await_disk(p, DISK_WORKING);
	ck_assert_int_eq(rmdir(state), 0);
	await_disk(p, DISK_UNKNOWN);
	ck_assert_int_eq(g_mkdir_with_parents(state, 0700), 0);
	await_disk(p, DISK_WORKING);
	disk_probe_stop(&p);
	ck_assert(rmdir(state) == 0 && rmdir(dir) == 0);
	g_free(state);
	g_free(dir);
}
END_TEST

START_TEST(a_disk_probe_finds_failing_writes_and_leaves_no_file)
{
	char *dir = g_dir_make_tmp("disk-probe-XXXXXX", NULL);
	struct rlimit before;

	ck_assert_int_eq(disk_probe_health(NULL), DISK_UNKNOWN);
	ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &before), 0);
	(void)signal(SIGXFSZ, SIG_IGN);
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, before.rlim_max });
	struct disk_probe *p = disk_probe_start(dir);

	for (int i = 0; i < 6000 && disk_probe_health(p) != DISK_FAILING; i++)
		g_usleep(10000);
	uint64_t broken_ms = disk_probe_broken_since_ms(p);

	(void)setrlimit(RLIMIT_FSIZE, &before);
	ck_assert_uint_ne(broken_ms, 0);
	await_disk(p, DISK_WORKING);
	ck_assert_uint_eq(disk_probe_broken_since_ms(p), 0);
	ck_assert_int_eq(rmdir(dir), 0);
	disk_probe_stop(&p);
	g_free(dir);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("probes");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 180);
	tcase_add_test(all, a_lane_is_unknown_until_a_probe_arrives_or_stays_missing);
	tcase_add_test(all, one_blocked_channel_blocks_the_lane_without_flapping);
	tcase_add_test(all, a_busy_machine_makes_a_lane_unknown_but_never_blocked);
	tcase_add_test(all, a_thousand_nodes_probe_rarely_but_repeat_a_lost_probe);
	tcase_add_loop_test(all, a_node_is_at_fault_if_most_peers_are_affected_for_a_while, 0,
			    (int)G_N_ELEMENTS(verdicts));
	tcase_add_loop_test(all, a_partition_stalls_after_ten_seconds_without_a_commit, 0,
			    (int)G_N_ELEMENTS(partitions));
	tcase_add_test(all, a_stall_continues_when_its_cause_changes);
	tcase_add_test(all, a_disk_probe_finds_failing_writes_and_leaves_no_file);
	tcase_add_test(all, a_disk_probe_misses_a_folder_that_has_disappeared);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
