/* The rules of fair.h, and a thread pool that follows them. */
#include "tests/unit/await.h"

#include "storage/base/err.h"
#include "storage/base/fair.h"
#include "storage/base/metrics.h"
#include "storage/base/workpool.h"

#include <check.h>
#include <stdlib.h>

enum { CAPACITY = 256, OFFENDERS = 60 };

static struct fair_pool *pool;

static void setup(void)
{
	static const struct fair_limits limits = {
		.lanes[FAIR_USERS] = { .capacity = CAPACITY },
		.lanes[FAIR_RESERVED] = { .capacity = CAPACITY, .client_max = 16, .modest = 4 },
	};

	pool = fair_new(&limits);
}

static void teardown(void)
{
	fair_free(&pool);
}

static struct fair_key user(uint64_t group, uint64_t client)
{
	return (struct fair_key){ FAIR_USERS, group, client };
}

/* Claims until the pool refuses, and returns the sum. */
static size_t grab(struct fair_key key, size_t amount)
{
	size_t sum = 0;

	while (fair_claim(pool, key, amount) != NULL)
		sum += amount;
	return sum;
}

START_TEST(one_client_gets_half_and_regains_what_it_releases)
{
	struct metrics *m = metrics_create();
	struct fair_share *share = fair_claim(pool, user(1, 1), 10);

	fair_measure(pool, m, "x");
	ck_assert_uint_eq(grab(user(1, 1), 1), CAPACITY / 2 - 10);
	fair_release(pool, &share, 10);
	ck_assert_ptr_null(share);
	ck_assert_uint_eq(grab(user(1, 1), 1), 10);
	ck_assert_uint_eq(
		counter_value(metrics_counter(m, "tidemark_pool_refusals_total", "pool=\"x\"", "")),
		2);
	metrics_free(&m);
}
END_TEST

/* The offenders are in one group or in many, and make small or large claims. */
START_TEST(offenders_leave_room_even_in_their_own_group)
{
	for (uint64_t i = 0; i < OFFENDERS; i++)
		(void)grab(user(_i % 2 == 0 ? 0 : i, i), _i < 2 ? 1 : 8);
	ck_assert(fair_fits(pool, user(0, OFFENDERS), 1));
	ck_assert(fair_fits(pool, user(OFFENDERS, OFFENDERS), 1));
}
END_TEST

START_TEST(no_group_fills_a_lane_and_no_lane_fills_another)
{
	size_t sum = 0;

	for (uint64_t i = 0; i < 1000; i++)
		sum += grab(user(0, i), 1);
	ck_assert_uint_eq(sum, CAPACITY * 7 / 8);
	for (uint64_t i = 1; i < 1000; i++)
		sum += grab(user(i, i), 1);
	ck_assert_uint_eq(sum, CAPACITY);
	ck_assert_uint_eq(grab((struct fair_key){ FAIR_RESERVED, 0, 0 }, 1), 16);
	for (uint64_t i = 1; i < 30; i++)
		ck_assert_uint_ge(grab((struct fair_key){ FAIR_RESERVED, 0, i }, 1), 4);
}
END_TEST

/* Queues the items "a", "b" and so on, and checks the order in which they are served. */
static void check_order(const struct fair_key *keys, size_t count, struct fair_pool *workers,
			const char *expected)
{
	struct fair_item items[10], *next;
	char order[11] = "";

	for (size_t i = 0; i < count; i++)
		fair_enqueue(&items[i], fair_force(pool, keys[i], 1), &items[i]);
	for (size_t i = 0; (next = fair_next(pool, fair_least_busy, workers)) != NULL; i++) {
		order[i] = (char)('a' + (next - items));
		if (workers != NULL)
			(void)fair_force(workers, fair_item_key(next), 1);
		fair_dequeue(next);
		fair_release(pool, &next->share, 1);
	}
	ck_assert_str_eq(order, expected);
}

START_TEST(lanes_groups_and_clients_take_turns)
{
	const struct fair_key keys[] = { user(1, 1),
					 user(1, 1),
					 user(1, 2),
					 user(1, 3),
					 user(2, 4),
					 user(2, 4),
					 { FAIR_RESERVED, 1, 1 } };

	check_order(keys, G_N_ELEMENTS(keys), NULL, "agecfdb");
	(void)fair_force(pool, user(1, 1), 1); /* a job that is still running */
	check_order(keys, G_N_ELEMENTS(keys), NULL, "cgedfab");
}
END_TEST

START_TEST(an_item_waits_for_its_share_of_the_workers)
{
	const struct fair_limits four = { .lanes[FAIR_USERS].capacity = 4 };
	const struct fair_key keys[] = { user(1, 1), user(1, 1), user(1, 2), user(1, 2),
					 user(1, 3) };
	struct fair_pool *workers = fair_new(&four);

	check_order(keys, G_N_ELEMENTS(keys), workers, "ace");
	fair_free(&workers);
}
END_TEST

enum kinship { UNRELATED, SAME_GROUP, SAME_CLIENT };

static enum kinship kinship_of(struct fair_key a, struct fair_key b)
{
	return a.group != b.group ? UNRELATED : a.client != b.client ? SAME_GROUP : SAME_CLIENT;
}

#define ACCOUNTS(a, b)  kinship_of(fair_account_key(0, a), fair_account_key(0, b))
#define ADDRESSES(a, b) kinship_of(fair_address_key(0, a, NULL), fair_address_key(0, b, NULL))

START_TEST(keys_follow_domains_and_networks)
{
	ck_assert(ACCOUNTS("ann@a.test", "ann@a.test 7") == SAME_GROUP);
	ck_assert(ACCOUNTS("ann@a.test", "ann@b.test") == UNRELATED);
	ck_assert(ACCOUNTS("ann", "bob") == UNRELATED);
	ck_assert(ADDRESSES("192.0.2.1", "::ffff:192.0.2.1") == SAME_CLIENT);
	ck_assert(ADDRESSES("192.0.2.1", "192.0.2.2") == SAME_GROUP);
	ck_assert(ADDRESSES("192.0.2.1", "203.0.113.1") == UNRELATED);
	ck_assert(ADDRESSES("2001:db8::1", "2001:db8::2") == SAME_CLIENT);
	ck_assert(ADDRESSES("2001:db8::1", "2001:db8:0:1::1") == SAME_GROUP);
	ck_assert(kinship_of(fair_address_key(0, "::1", "ann"),
			     fair_address_key(0, "::1", "bob")) == SAME_GROUP);
}
END_TEST

static _Atomic bool may_end;
static _Atomic unsigned started, neighbors_position;

static void run_offender(struct job *j, unsigned worker)
{
	(void)j;
	(void)worker;
	started++;
	while (!may_end)
		g_usleep(1000);
}

static void run_neighbor(struct job *j, unsigned worker)
{
	(void)j;
	(void)worker;
	neighbors_position = ++started;
}

/* With one thread, the neighbor waits for one more job. With shared threads, it does not wait. */
START_TEST(a_job_overtakes_the_backlog_of_another_domain)
{
	const struct fair_limits threads = { .lanes[FAIR_USERS].capacity = 8 };
	struct job jobs[CAPACITY], neighbor = { .run = run_neighbor };
	const bool shares_threads = _i == 1;
	struct workpool *p = NULL;
	unsigned accepted = 0;

	may_end = false;
	started = neighbors_position = 0;
	ck_assert_int_eq(workpool_open("test", shares_threads ? 8 : 1, CAPACITY, &p), OK);
	if (shares_threads)
		workpool_share_threads(p, &threads);
	for (unsigned i = 0; i < CAPACITY; i++) {
		jobs[i] = (struct job){ .run = run_offender };
		accepted += workpool_offer_for(p, &jobs[i], user(1, i % OFFENDERS)) == OK;
	}
	await(started == (shares_threads ? 7 : 1));
	ck_assert_int_eq(workpool_offer_for(p, &neighbor, user(2, 0)), OK);
	may_end = !shares_threads;
	await(neighbors_position != 0);
	ck_assert_uint_eq(neighbors_position, shares_threads ? 8 : 3);
	may_end = true;
	await(started == accepted + 1);
	workpool_close(&p);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fair");
	TCase *t = tcase_create("all");

	tcase_set_timeout(t, 120);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, one_client_gets_half_and_regains_what_it_releases);
	tcase_add_loop_test(t, offenders_leave_room_even_in_their_own_group, 0, 4);
	tcase_add_test(t, no_group_fills_a_lane_and_no_lane_fills_another);
	tcase_add_test(t, lanes_groups_and_clients_take_turns);
	tcase_add_test(t, an_item_waits_for_its_share_of_the_workers);
	tcase_add_test(t, keys_follow_domains_and_networks);
	tcase_add_loop_test(t, a_job_overtakes_the_backlog_of_another_domain, 0, 2);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
