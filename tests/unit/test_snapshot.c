/* A partition's snapshot goes from a leader to a learner and is installed there: over a network
 * that loses, doubles and reorders, while the leader is written to, with damage, full disks, and
 * death between any two steps (R7, S9, S10). */
#include "tests/unit/killed_child.h"
#include "tests/unit/snapshot_world.h"

#include "storage/base/crash_point.h"

/* 50 MB, and the leader is written to all the time: neither side holds more than a window. */
START_TEST(a_large_partition_is_never_in_memory)
{
	world_make();
	fill(520, 100 * 1024);
	struct row_place sent = sum_of(&w.a, 1);
	ck_assert_uint_gt(sent.offset, 50u << 20);
	ck_assert_uint_eq(snapshot_hold(&w.a.p).v, UINT64_MAX);

	ask();
	ck_assert_uint_le(snapshot_hold(&w.a.p).v, newer.seq.v);
	int last = -1;
	for (unsigned i = 0; !is_installed(); i++) {
		ask();
		turn();
		if (i % 100 == 0 && w.pieces > 0)
			rows_fill(w.a.node.db->state_kv, (struct pgen){ id, 1 },
				  (struct log_pos){ { 60 + i }, 6 }, 20, 1000 + i % 1000);
		if (w.installed == 0) {
			ck_assert_int_ge(snapshot_progress(&w.b.p), last);
			last = snapshot_progress(&w.b.p);
		}
	}
	ck_assert_int_eq(last, 100);
	/* Until it is told; on a slow machine by a second transfer. */
	ck_assert_uint_ne(snapshot_hold(&w.a.p).v, UINT64_MAX);
	check_installed(&sent);
	ck_assert_uint_ge(w.most, SNAPSHOT_PIECE_BYTES);
	snapshot_send_end(&w.a.p);
	ck_assert_uint_eq(snapshot_hold(&w.a.p).v, UINT64_MAX);
	world_free();
}
END_TEST

START_TEST(what_is_lost_is_sent_again)
{
	static const struct weather weathers[] = {
		{ 10, 10, 20, 0 }, { .lost = 10 },  { .doubled = 30 },
		{ .late = 20 },    { 40, 0, 0, 0 },
	};
	/* The first one combines the faults. */
	size_t count = getenv("TIDEMARK_LONG") != NULL ? sizeof(weathers) / sizeof(weathers[0]) : 1;

	for (size_t i = 0; i < count; i++) {
		world_make();
		w.weather = weathers[i];
		fill(60, 100 * 1024);
		struct row_place sent = sum_of(&w.a, 1);

		run_until(is_installed);
		check_installed(&sent);
		world_free();
	}
}
END_TEST

static bool has_failed(void)
{
	return w.failed > 0 && nothing_is_left();
}

START_TEST(what_is_damaged_is_never_installed)
{
	for (int i = 0; i < 5; i++) {
		world_make();
		w.weather.damaged = 1 + random_below(&w.random, 25); /* of about 30 */
		fill(30, 100 * 1024);
		struct row_place old = sum_of(&w.b, 1);

		run_until(has_failed);
		ck_assert_uint_eq(w.whole, 0);
		only_generation(&w.b, 1);
		struct row_place there = sum_of(&w.b, 1);
		sums_equal(&old, &there);
		world_free();
	}
}
END_TEST

static bool has_some(void)
{
	return w.pieces > 20;
}

static bool was_refused(void)
{
	return w.whole > 0 && nothing_is_left();
}

/* R7: over a log that reaches beyond it, or by a replica that wants another: nothing is left. */
START_TEST(what_is_not_wanted_leaves_nothing)
{
	world_make();
	w.install = false;
	fill(30, 100 * 1024);
	run_until(was_refused);
	only_generation(&w.b, 1);
	ck_assert_int_eq(snapshot_install(&w.b.p, TRANSFER), ERR_NOT_FOUND);

	w.b.p.replica.transfer = TRANSFER + 1;
	w.pieces = 0;
	run_until(has_some);
	w.b.p.replica.transfer = 0; /* another leader */
	run_until(nothing_is_left);
	only_generation(&w.b, 1);
	for (int i = 0; i < 100; i++)
		turn();
	ck_assert_int_eq(snapshot_progress(&w.a.p), -1); /* it was told */

	w.b.p.replica.transfer = TRANSFER + 2;
	w.b.p.replica.config.leader = (node_id){ 9 };
	w.pieces = 0;
	ask();
	for (int i = 0; i < 100; i++)
		turn();
	ck_assert_uint_gt(w.pieces, 0);
	ck_assert_int_eq(snapshot_progress(&w.b.p), -1); /* not of this leader */
	world_free();
}
END_TEST

START_TEST(a_leader_begins_anew)
{
	world_make();
	fill(60, 100 * 1024);
	run_until(has_some);
	snapshot_send_end(&w.a.p);
	for (int i = 0; i < 10; i++)
		turn();
	struct row_place sent = sum_of(&w.a, 1);
	run_until(is_installed);
	check_installed(&sent);
	world_free();
}
END_TEST

static bool nobody_sends(void)
{
	return snapshot_hold(&w.a.p).v == UINT64_MAX;
}

/* Whoever is left alone gives up, and what is held goes. */
START_TEST(silence_ends_it)
{
	world_make();
	fill(60, 100 * 1024);
	run_until(has_some);
	w.weather.lost = 100;
	uint64_t until = w.now_ms + (uint64_t)IDLE_MAX * STEP_MS;
	while (!has_failed() || !nobody_sends()) {
		turn();
		ck_assert_uint_lt(w.now_ms, until);
	}
	only_generation(&w.b, 1);
	world_free();
}
END_TEST

START_TEST(only_so_many_at_a_time)
{
	world_make();
	fill(30, 100 * 1024);
	atomic_store(&w.b.node.snapshot_bounds.receiving, SNAPSHOT_RECEIVING_MAX);
	for (int i = 0; i < 500; i++) {
		ask();
		turn();
	}
	ck_assert_int_eq(snapshot_progress(&w.b.p), -1);
	ck_assert_uint_lt(w.pieces, 10); /* it asks, now and then */
	atomic_store(&w.b.node.snapshot_bounds.receiving, SNAPSHOT_RECEIVING_MAX - 1);
	struct row_place sent = sum_of(&w.a, 1);
	run_until(is_installed);
	ck_assert_uint_eq(atomic_load(&w.b.node.snapshot_bounds.receiving),
			  SNAPSHOT_RECEIVING_MAX - 1);
	check_installed(&sent);
	world_free();
}
END_TEST

START_TEST(bandwidth_is_bounded)
{
	struct snapshot_bounds b = { .bandwidth = 1000000 };
	uint64_t taken = 0;

	for (uint64_t ms = 5000; ms < 15000; ms++)
		while (snapshot_bounds_take(&b, 1000, ms * 1000000))
			taken += 1000;
	ck_assert_uint_ge(taken, 9900000);
	ck_assert_uint_le(taken, 10200000);

	world_make();
	w.a.node.snapshot_bounds.bandwidth = 1 << 20;
	fill(30, 100 * 1024);
	struct row_place sent = sum_of(&w.a, 1);
	uint64_t began = w.now_ms;
	run_until(is_installed);
	ck_assert_uint_ge((w.now_ms - began) * (1 << 20) / 1000, sent.offset - (1 << 19));
	world_free();
}
END_TEST

static bool was_dropped(void)
{
	return w.b.dropped;
}

START_TEST(a_partition_is_dropped)
{
	struct db_partition part;

	world_make();
	w.b.p.replica.transfer = 0;
	fill(3, 1000);
	ck_assert_int_eq(snapshot_drop(&w.b.p), OK);
	ck_assert_int_eq(snapshot_drop(&w.b.p), ERR_BUSY);
	run_until(was_dropped);
	ck_assert_int_eq(w.rc, OK);
	ck_assert_uint_gt(w.rows.generation, 1);
	only_generation(&w.b, w.rows.generation);
	ck_assert_uint_eq(sum_of(&w.b, w.rows.generation).rows, 0);
	side_close(&w.b);
	side_open(&w.b);
	ck_assert_int_eq(db_partition(w.b.node.db, id, &part), OK);
	ck_assert_int_eq(part.seam, SEAM_FINE);
	ck_assert_uint_eq(part.log.base.seq.v + part.log.last.seq.v + part.mark.seq.v, 0);
	ck_assert_int_eq(part.short_of_mark || part.mark_damaged, false);

	w.b.p.replica.transfer = TRANSFER; /* and it comes back */
	struct row_place sent = sum_of(&w.a, 1);
	run_until(is_installed);
	check_installed(&sent);
	world_free();
}
END_TEST

#if TIDEMARK_HOOKS
/* A full disk, at one call of a store after another: it takes longer, and comes to the same. */
START_TEST(a_full_disk_only_takes_longer)
{
	struct test_random random = random_start("a_full_disk_only_takes_longer");
	bool fired = true;

	for (uint64_t nth = 1; fired; nth += random_step(&random)) {
		world_make();
		fill(3, 100 * 1024);
		struct row_place sent = sum_of(&w.a, 1);

		fault_fail_nth(nth, ERR_NO_SPACE);
		run_until(is_installed);
		fired = fault_fired();
		fault_fail_nth(0, OK);
		check_installed(&sent);
		world_free();
		ck_assert_uint_lt(nth, 500);
	}
}
END_TEST

/* The child: two nodes, until it is killed. */
START_TEST(install_until_killed)
{
	memset(&w, 0, sizeof(w));
	snprintf(w.a.dir.path, sizeof(w.a.dir.path), "%s/a", getenv(CHILD_VARIABLE));
	snprintf(w.b.dir.path, sizeof(w.b.dir.path), "%s/b", getenv(CHILD_VARIABLE));
	world_open();
	run_until(is_installed);
}
END_TEST

static const struct {
	const char *point;
	bool installed, begun;
} deaths[] = {
	{ "snapshot.drawn:1", false, false },   { "snapshot.written:1", false, false },
	{ "snapshot.written:9", false, false }, { "snapshot.verified:1", false, false },
	{ "install.pointer:1", false, false },  { "install.flushed:1", true, false },
	{ "install.begun:1", true, true },      { "install.deleted:1", true, true },
};

static struct fixture_dir sub_dir(const struct fixture_dir *d, const char *name)
{
	struct fixture_dir s;

	ck_assert_int_lt(snprintf(s.path, sizeof(s.path), "%.55s/%s", d->path, name), 64);
	return s;
}

/* The old state or the new one, whole, and no row of anything else; and then it can go on. */
START_TEST(killed_between_any_two_steps)
{
	for (size_t i = 0; i < sizeof(deaths) / sizeof(deaths[0]); i++) {
		struct fixture_dir dir = dir_make();
		struct db_partition part;

		memset(&w, 0, sizeof(w));
		w.a.dir = sub_dir(&dir, "a");
		w.b.dir = sub_dir(&dir, "b");
		world_open();
		fill(15, 100 * 1024);
		struct row_place sums[2] = { sum_of(&w.b, 1), sum_of(&w.a, 1) };
		ck_assert_int_eq(kv_flush(w.a.node.db->state_kv), OK);
		world_close();
		run_child_until_killed(dir.path, deaths[i].point);

		memset(&w.a.p, 0, sizeof(w.a.p));
		memset(&w.b.p, 0, sizeof(w.b.p));
		world_open();
		uint32_t g = store_pgen(w.b.node.db->store, id).generation;
		ck_assert_int_eq(g != 1, deaths[i].installed);
		only_generation(&w.b, g);
		struct row_place there = sum_of(&w.b, g);
		sums_equal(&sums[deaths[i].installed], &there);
		ck_assert_int_eq(db_partition(w.b.node.db, id, &part), OK);
		ck_assert_int_eq(part.installing, deaths[i].installed && !deaths[i].begun);
		ck_assert_int_eq(part.seam == SEAM_FINE, !part.installing);
		ck_assert_int_eq(part.short_of_mark || part.mark_damaged, false);
		ck_assert_uint_eq(part.log.base.seq.v, deaths[i].begun ? newer.seq.v : older.seq.v);
		run_until(is_installed);
		check_installed(&sums[1]);
		world_close();
		dir_remove(&dir);
	}
}
END_TEST
#endif

int main(void)
{
	Suite *s = suite_create("snapshot");
	TCase *c = tcase_create("all");
	SRunner *r = srunner_create(s);

	tcase_set_timeout(c, 120);
	suite_add_tcase(s, c);
#if TIDEMARK_HOOKS
	if (getenv(CHILD_VARIABLE) != NULL) {
		tcase_add_test(c, install_until_killed);
		srunner_set_fork_status(r, CK_NOFORK);
		srunner_run_all(r, CK_NORMAL);
		return 2;
	}
	tcase_add_test(c, killed_between_any_two_steps);
	tcase_add_test(c, a_full_disk_only_takes_longer);
#endif
	tcase_add_test(c, a_large_partition_is_never_in_memory);
	tcase_add_test(c, what_is_lost_is_sent_again);
	tcase_add_test(c, what_is_damaged_is_never_installed);
	tcase_add_test(c, what_is_not_wanted_leaves_nothing);
	tcase_add_test(c, a_leader_begins_anew);
	tcase_add_test(c, silence_ends_it);
	tcase_add_test(c, only_so_many_at_a_time);
	tcase_add_test(c, bandwidth_is_bounded);
	tcase_add_test(c, a_partition_is_dropped);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
