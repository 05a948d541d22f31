/* test_snapshot_pace.c: the automatic bandwidth of snapshots, against a link with an endless queue
 * and a disk that snapshots share with clients. */
#include "replication/snapshot/snapshot_pace.h"
#include "storage/base/limits.h"

#include <check.h>
#include <glib.h>
#include <stdbool.h>
#include <stdlib.h>

#define MIB UINT64_C(1048576)
enum { TICK_MS = REPLICA_TICK_MILLISECONDS, TICKS_PER_SECOND = 1000 / TICK_MS };
enum { IN_FLIGHT_BYTES = SNAPSHOT_RECEIVING_MAX * SNAPSHOT_WINDOW_BYTES };
enum { LAG_TICKS = 2 }; /* until a loop has reported a delay */

struct world {
	uint64_t link, disk; /* the bytes per second that clients leave */
	uint64_t commit_ms;  /* on an idle disk; 0: there are no clients */
	bool is_idle;        /* no snapshot is sent */

	struct snapshot_pace pace;
	uint64_t bandwidth, queued_bytes, delays_ms[LAG_TICKS];
};

struct outcome {
	uint64_t bandwidth, longest_delay_ms, mean_commit_ms;
};

static struct pace_sample tick(struct world *w)
{
	uint64_t drained = w->link / TICKS_PER_SECOND;
	uint64_t sent = w->is_idle ? 0 : w->bandwidth / TICKS_PER_SECOND;
	struct pace_sample s = { .heartbeat_delay_ms = w->delays_ms[0] };

	s.sent_bytes = MIN(sent, IN_FLIGHT_BYTES + drained - w->queued_bytes);
	w->queued_bytes += s.sent_bytes;
	w->queued_bytes -= MIN(w->queued_bytes, drained);
	memmove(w->delays_ms, w->delays_ms + 1, sizeof(w->delays_ms) - sizeof(w->delays_ms[0]));
	w->delays_ms[LAG_TICKS - 1] = w->queued_bytes * 1000 / w->link;
	s.commits = w->commit_ms > 0;
	s.commit_ms = w->commit_ms * (s.sent_bytes * TICKS_PER_SECOND > w->disk ? 20 : 1);
	w->bandwidth = snapshot_pace_next(&w->pace, &s);
	return s;
}

static struct outcome run(struct world *w, unsigned seconds)
{
	struct outcome o = { 0 };

	for (unsigned i = 0; i < seconds * TICKS_PER_SECOND; i++) {
		struct pace_sample s = tick(w);

		o.bandwidth += s.sent_bytes;
		o.mean_commit_ms += s.commit_ms;
		o.longest_delay_ms = MAX(o.longest_delay_ms, s.heartbeat_delay_ms);
	}
	o.bandwidth /= seconds;
	o.mean_commit_ms /= (uint64_t)seconds * TICKS_PER_SECOND;
	return o;
}

/* From 5 Mbit/s to 40 Gbit/s. */
START_TEST(a_link_is_filled_and_no_lease_expires)
{
	struct world w = { .link = MIB * 6 / 10 << _i, .disk = UINT64_MAX };
	struct outcome o = run(&w, 120);

	ck_assert_uint_ge(o.bandwidth, w.link / 2);
	ck_assert_uint_lt(o.longest_delay_ms, LEASE_MILLISECONDS - HEARTBEAT_MILLISECONDS);
}
END_TEST

START_TEST(clients_take_and_return_the_link)
{
	struct world w = { .link = 100 * MIB, .disk = UINT64_MAX };

	(void)run(&w, 30);
	w.link = 20 * MIB;
	ck_assert_uint_lt(run(&w, 30).longest_delay_ms,
			  LEASE_MILLISECONDS - HEARTBEAT_MILLISECONDS);
	w.link = 100 * MIB;
	ck_assert_uint_ge(run(&w, 30).bandwidth, 70 * MIB);
}
END_TEST

START_TEST(commits_limit_it_but_never_stop_it)
{
	struct world w = { .link = 1000 * MIB, .disk = 200 * MIB, .commit_ms = 2 };

	(void)run(&w, 10);
	struct outcome o = run(&w, 60);

	ck_assert(o.bandwidth >= 140 * MIB && o.bandwidth <= w.disk);
	ck_assert_uint_le(o.mean_commit_ms, 7 * w.commit_ms);
	w.commit_ms = 50; /* The clients alone have made it slow. */
	ck_assert_uint_ge(run(&w, 5).bandwidth, PACE_BUSY_BYTES);
	ck_assert_uint_ge(run(&w, 60).bandwidth, 100 * MIB);
}
END_TEST

START_TEST(a_later_copy_starts_slowly_again)
{
	struct world w = { .link = 1000 * MIB, .disk = UINT64_MAX };

	(void)run(&w, 30);
	w.is_idle = true;
	(void)run(&w, 60);
	ck_assert_uint_eq(w.bandwidth, PACE_FIRST_BYTES);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("snapshot_pace");
	TCase *c = tcase_create("all");

	tcase_add_loop_test(c, a_link_is_filled_and_no_lease_expires, 0, 14);
	tcase_add_test(c, clients_take_and_return_the_link);
	tcase_add_test(c, commits_limit_it_but_never_stop_it);
	tcase_add_test(c, a_later_copy_starts_slowly_again);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
