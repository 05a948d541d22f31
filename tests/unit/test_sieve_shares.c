/* Whose turn it is for a worker: nobody takes the others' time, and who has used up a share is
 * remembered. */
#include "server/sieve/shares.h"

#include <check.h>
#include <stdlib.h>

enum { TIMEOUT_MS = 10000 };

static struct shares *shares;
static struct job jobs[10];

static void setup(void)
{
	shares = shares_new(TIMEOUT_MS, NULL);
}

static void teardown(void)
{
	shares_free(&shares);
	ck_assert_ptr_null(shares);
}

/* The n-th job, of this account. */
static void put(size_t n, uint64_t account)
{
	jobs[n].client = (struct fair_key){ FAIR_RESERVED, 0, account };
	jobs[n].until_ms = 1000 + n;
	ck_assert(shares_put(shares, &jobs[n]));
}

/* Which one is next, and begins; -1: none. */
static int begin(uint64_t now_ms, struct share **ret)
{
	struct job *j = shares_next(shares, now_ms);

	if (j == NULL)
		return -1;
	shares_take(shares, j);
	*ret = share_begin(shares, j);
	return (int)(j - jobs);
}

START_TEST(accounts_take_turns)
{
	struct share *a[3];

	put(0, 1);
	put(1, 1);
	put(2, 1);
	put(3, 2);
	ck_assert_int_eq(begin(0, &a[0]), 0);
	ck_assert_int_eq(begin(0, &a[1]), 3); /* not the next of the first one */
	ck_assert_int_eq(begin(0, &a[2]), 1); /* now nobody else waits */
	share_end(a[0], 0, false, 0);
	share_end(a[1], 0, false, 0);
	share_end(a[2], 0, false, 0);
	ck_assert_int_eq(begin(0, &a[0]), 2);
	share_end(a[0], 0, false, 0);
	ck_assert_int_eq(begin(0, &a[0]), -1);
}
END_TEST

START_TEST(what_is_slow_has_one_worker)
{
	struct share *a, *b;

	put(0, 1);
	put(1, 1);
	ck_assert_int_eq(begin(0, &a), 0);
	share_slow(a);
	ck_assert_int_eq(begin(0, &b), -1);
	share_end(a, 300, true, 0);
	ck_assert_int_eq(begin(0, &b), 1);
	share_end(b, 0, false, 0);
}
END_TEST

START_TEST(who_has_used_less_goes_first)
{
	struct share *a, *b;

	put(0, 1);
	ck_assert_int_eq(begin(0, &a), 0);
	share_end(a, 5000, false, 0);
	put(1, 1);
	put(2, 2);
	ck_assert_int_eq(begin(0, &b), 2);
	share_end(b, 0, false, 0);
	ck_assert_int_eq(begin(0, &a), 1);
	share_end(a, 0, false, 0);
}
END_TEST

/* It has less time for each mail until that is forgotten. */
START_TEST(a_share_is_used_up)
{
	struct share *a;
	uint64_t spent = SIEVE_SHARE_TIMEOUTS * TIMEOUT_MS;

	put(0, 1);
	ck_assert_int_eq(begin(0, &a), 0);
	ck_assert_uint_eq(share_timeout_ms(shares, a, 0), TIMEOUT_MS);
	share_end(a, spent + 100, false, 0);
	put(1, 1);
	ck_assert_int_eq(begin(0, &a), 1);
	ck_assert_uint_eq(share_timeout_ms(shares, a, 0), SIEVE_SPENT_MILLISECONDS);
	ck_assert_uint_eq(share_timeout_ms(shares, a, 200 * SIEVE_SHARE_FADE), TIMEOUT_MS);
	share_end(a, 0, false, 0);
}
END_TEST

START_TEST(who_waits_too_long_is_found)
{
	put(0, 1);
	put(1, 2);
	ck_assert_ptr_null(shares_take_late(shares, 999));
	ck_assert_ptr_eq(shares_take_late(shares, 1000), &jobs[0]);
	ck_assert_ptr_null(shares_take_late(shares, 1000));
	ck_assert_ptr_eq(shares_take_late(shares, UINT64_MAX), &jobs[1]);
	ck_assert_ptr_null(shares_take_late(shares, UINT64_MAX));
}
END_TEST

/* Sixty accounts of the neighbor's domain queue large scripts, as checks and at delivery. */
START_TEST(large_scripts_leave_room_for_a_neighbors_deliveries)
{
	enum { LARGE = 600, ALL = LARGE + 24 };
	struct job *all = g_new0(struct job, ALL);
	size_t refused = 0;

	for (size_t i = 0; i < LARGE; i++) {
		all[i].client =
			(struct fair_key){ i % 2 == 0 ? FAIR_USERS : FAIR_RESERVED, 0, i / 10 };
		all[i].request.bytes = SIEVE_SCRIPT_MAX_BYTES;
		refused += !shares_put(shares, &all[i]);
	}
	ck_assert_uint_gt(refused, LARGE / 2);
	for (size_t i = LARGE; i < ALL; i++) {
		all[i].client = (struct fair_key){ FAIR_RESERVED, 0, ALL };
		ck_assert(shares_put(shares, &all[i]));
	}
	for (size_t i = refused; i < ALL; i++)
		ck_assert_ptr_nonnull(shares_take_late(shares, UINT64_MAX));
	g_free(all);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("sieve_shares");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, accounts_take_turns);
	tcase_add_test(t, what_is_slow_has_one_worker);
	tcase_add_test(t, who_has_used_less_goes_first);
	tcase_add_test(t, a_share_is_used_up);
	tcase_add_test(t, who_waits_too_long_is_found);
	tcase_add_test(t, large_scripts_leave_room_for_a_neighbors_deliveries);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
