/* Failed logins cost time, however many come at once, and lock nobody out. */
#include "server/auth/throttle.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

static struct throttle *t;
static const uint64_t T0 = 1000000;

static void setup(void)
{
	t = throttle_create(1000, 15000, 1024);
}

static void teardown(void)
{
	throttle_free(&t);
}

/* ---- one attempt after the other ---- */

/* How long one attempt waits; it then ends like this. */
static uint64_t attempt_from(const struct throttle_from *from, const char *account,
			     enum throttle_end how, uint64_t now)
{
	struct throttle_turn turn;
	uint64_t began = now;
	uint64_t ms = throttle_begin(t, &turn, span_str(account), from, now);

	while (ms != 0) {
		ck_assert(ms != THROTTLE_REFUSED);
		now += ms;
		ms = throttle_again(t, &turn, now);
	}
	throttle_over(t, &turn, how, now);
	return now - began;
}

static uint64_t attempt(const char *account, const char *address, uint64_t now)
{
	return attempt_from(&(struct throttle_from){ .address = address }, account,
			    THROTTLE_NOTHING, now);
}

/* So many wrong ones, long ago enough to wait for nothing. */
static void miss(const char *account, const char *address, unsigned times, uint64_t now)
{
	for (unsigned i = 0; i < times; i++)
		(void)attempt_from(&(struct throttle_from){ .address = address }, account,
				   THROTTLE_WRONG, now);
}

static void succeed(const char *account, const char *address, uint64_t now)
{
	(void)attempt_from(&(struct throttle_from){ .address = address }, account, THROTTLE_RIGHT,
			   now);
}

START_TEST(delays_grow_to_the_maximum)
{
	static const uint64_t want[] = { 0, 0, 0, 1000, 2000, 4000, 8000, 15000, 15000 };
	uint64_t now = T0;

	for (size_t i = 0; i < sizeof(want) / sizeof(want[0]); i++) {
		struct throttle_from from = { .address = "192.0.2.1" };
		uint64_t delay = attempt_from(&from, "joe", THROTTLE_WRONG, now);
		ck_assert_uint_eq(delay, want[i]);
		now += delay;
	}
}
END_TEST

START_TEST(others_do_not_wait)
{
	miss("joe", "192.0.2.1", 15, T0);
	ck_assert_uint_eq(attempt("joe", "192.0.2.2", T0), 0); /* elsewhere */
	ck_assert_uint_eq(attempt("jim", "192.0.2.1", T0), 0); /* same address, few failures */
	ck_assert_uint_gt(attempt("joe", "192.0.2.1", T0), 0);
}
END_TEST

static void miss_names(const char *address, int names)
{
	char name[32];

	for (int i = 0; i < names; i++) {
		(void)snprintf(name, sizeof(name), "user%d", i);
		miss(name, address, 1, T0);
	}
}

START_TEST(an_address_that_guesses_many_names_waits)
{
	miss_names("192.0.2.1", THROTTLE_ADDRESS_FREE + 3);
	ck_assert_uint_ge(attempt("fresh", "192.0.2.1", T0), 8000);
	ck_assert_uint_eq(attempt("fresh", "192.0.2.9", T0), 0);
}
END_TEST

/* Many names may fail from there, but not any number of them. */
START_TEST(from_this_machine_comes_everybody)
{
	static const char *const addresses[] = { "127.0.0.1", "::1", "::ffff:127.0.0.1" };

	for (size_t i = 0; i < 3; i++) {
		miss("joe", addresses[i], 40, T0);
		ck_assert_uint_eq(attempt("jim", addresses[i], T0), 0);
		ck_assert_uint_gt(attempt("joe", addresses[i], T0), 0);
	}
	miss_names("127.0.0.1", THROTTLE_SHARED_FREE);
	ck_assert_uint_gt(attempt("fresh", "127.0.0.1", T0), 0);
	ck_assert_uint_le(attempt("fresh", "127.0.0.1", T0 + 5000),
			  THROTTLE_KNOWN_MAX_MILLISECONDS);
}
END_TEST

START_TEST(a_named_proxy_is_like_this_machine)
{
	struct throttle_from proxy = { .address = "192.0.2.1", .shared = true };

	miss_names("192.0.2.1", THROTTLE_ADDRESS_FREE + 3);
	ck_assert_uint_eq(attempt_from(&proxy, "fresh", THROTTLE_NOTHING, T0), 0);
}
END_TEST

START_TEST(a_known_good_address_waits_little)
{
	succeed("joe", "192.0.2.1", T0);
	miss("jim", "192.0.2.1", 100, T0);
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0), 0);
	miss("joe", "192.0.2.1", 100, T0);
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0 + 20000), THROTTLE_KNOWN_MAX_MILLISECONDS);
}
END_TEST

START_TEST(success_forgives_and_time_heals)
{
	miss("joe", "192.0.2.1", 6, T0);
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0), 8000);
	succeed("joe", "192.0.2.1", T0);
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0 + 8000), 0);
	miss("jim", "192.0.2.1", 6, T0);
	ck_assert_uint_eq(attempt("jim", "192.0.2.1", T0 + THROTTLE_HALF_SECONDS * 1000), 1000);
	ck_assert_uint_eq(attempt("jim", "192.0.2.1", T0 + THROTTLE_HALF_SECONDS * 2000), 0);
}
END_TEST

/* ---- many at once ---- */

enum { CROWD = 40 };

static struct crowd {
	struct throttle_turn turns[CROWD];
	uint64_t next_ms[CROWD]; /* asks again then; 0: is looked at; THROTTLE_REFUSED */
	unsigned looked_at, refused;
} crowd;

static const struct throttle_from here = { .address = "192.0.2.1" };

static void crowd_take(unsigned i, uint64_t ms, uint64_t now)
{
	crowd.next_ms[i] = ms == 0 || ms == THROTTLE_REFUSED ? ms : now + ms;
	crowd.looked_at += ms == 0;
	crowd.refused += ms == THROTTLE_REFUSED;
}

static void crowd_begins(uint64_t now)
{
	crowd = (struct crowd){ 0 };
	for (unsigned i = 0; i < CROWD; i++)
		crowd_take(i, throttle_begin(t, &crowd.turns[i], span_str("joe"), &here, now), now);
}

/* Whoever was looked at ends like this; the others ask again when they were told to. */
static void crowd_goes_on(enum throttle_end how, uint64_t from, uint64_t to)
{
	for (uint64_t now = from; now <= to; now++) {
		for (unsigned i = 0; i < CROWD; i++) {
			if (crowd.next_ms[i] == 0)
				throttle_over(t, &crowd.turns[i], how, now);
			else if (crowd.next_ms[i] == now)
				crowd_take(i, throttle_again(t, &crowd.turns[i], now), now);
		}
	}
}

/* So many guesses are looked at in a minute, by connections that never give up. */
static unsigned guesses(unsigned connections, uint64_t from)
{
	struct throttle_turn turns[90] = { 0 };
	uint64_t next_ms[90] = { 0 };
	unsigned looked_at = 0;

	for (uint64_t now = from; now < from + 60000; now += 10)
		for (unsigned i = 0; i < connections; i++) {
			if (now < next_ms[i])
				continue;
			uint64_t ms =
				next_ms[i] % 10 == 0 /* it begins */
					? throttle_begin(t, &turns[i], span_str("joe"), &here, now)
					: throttle_again(t, &turns[i], now);
			if (ms == 0)
				throttle_over(t, &turns[i], THROTTLE_WRONG, now + 3);
			looked_at += ms == 0;
			next_ms[i] = ms == 0                  ? now + 10
				     : ms == THROTTLE_REFUSED ? now + 100
							      : (now + ms + 9) / 10 * 10 + 1;
		}
	for (unsigned i = 0; i < connections; i++)
		throttle_over(t, &turns[i], THROTTLE_WRONG, from + 60000);
	return looked_at;
}

/* Also where the account has logged in before, and so waits little. */
START_TEST(many_connections_guess_no_faster_than_one)
{
	const uint64_t hour_ms = 3600 * 1000;

	ck_assert_uint_le(guesses(1, T0), 10);
	ck_assert_uint_le(guesses(90, T0 + hour_ms), 40); /* some wait, so that users can */
	succeed("joe", "192.0.2.1", T0 + 2 * hour_ms);
	unsigned one = guesses(1, T0 + 2 * hour_ms);
	succeed("joe", "192.0.2.1", T0 + 3 * hour_ms);
	ck_assert_uint_lt(guesses(90, T0 + 3 * hour_ms), 2 * one);
}
END_TEST

/* Exchanges that are left open say nothing of how they end, so nobody is refused for them. */
START_TEST(open_exchanges_let_no_crowd_through)
{
	struct throttle_turn open[THROTTLE_PAIR_FREE];

	for (unsigned i = 0; i < THROTTLE_PAIR_FREE; i++)
		ck_assert_uint_eq(throttle_begin(t, &open[i], span_str("joe"), &here, T0), 0);
	crowd_begins(T0);
	crowd_goes_on(THROTTLE_WRONG, T0, T0 + 16000);
	ck_assert_uint_le(crowd.looked_at, THROTTLE_PAIR_FREE + THROTTLE_PAIR_WAITING);
	ck_assert_uint_ge(crowd.refused, CROWD - THROTTLE_PAIR_FREE - 2 * THROTTLE_PAIR_WAITING);
}
END_TEST

START_TEST(guesses_at_once_are_no_faster_than_one_by_one)
{
	crowd_begins(T0);
	ck_assert_uint_eq(crowd.looked_at, THROTTLE_PAIR_FREE);
	crowd_goes_on(THROTTLE_WRONG, T0, T0 + 100);
	ck_assert_uint_eq(crowd.looked_at, THROTTLE_PAIR_FREE);
	ck_assert_uint_eq(crowd.refused, CROWD - THROTTLE_PAIR_FREE - THROTTLE_PAIR_WAITING);

	/* A user who is where they come from finds a place, and waits no longer than ever. */
	ck_assert_uint_le(attempt_from(&here, "joe", THROTTLE_NOTHING, T0 + 2000), 15000);
	ck_assert_uint_eq(attempt("joe", "192.0.2.2", T0 + 2000), 0);
	crowd_goes_on(THROTTLE_WRONG, T0 + 101, T0 + 15000);
	ck_assert_uint_eq(crowd.looked_at, THROTTLE_PAIR_FREE + THROTTLE_PAIR_WAITING);

	/* The next wave is refused at once, but for those that may wait. */
	crowd_begins(T0 + 20000);
	ck_assert_uint_eq(crowd.looked_at, 0);
	ck_assert_uint_eq(crowd.refused, CROWD - THROTTLE_PAIR_WAITING - 1);
}
END_TEST

START_TEST(a_client_with_many_connections_waits_for_the_first_only)
{
	crowd_begins(T0);
	crowd_goes_on(THROTTLE_RIGHT, T0, T0 + 500);
	ck_assert_uint_eq(crowd.looked_at, CROWD);
	ck_assert_uint_eq(crowd.refused, 0);
}
END_TEST

/* Nobody keeps others waiting by beginning and not going on. */
START_TEST(who_dawdles_holds_up_nobody_for_ever)
{
	struct throttle_turn idle[THROTTLE_PAIR_FREE];

	for (unsigned i = 0; i < THROTTLE_PAIR_FREE; i++)
		ck_assert_uint_eq(throttle_begin(t, &idle[i], span_str("joe"), &here, T0), 0);
	ck_assert_uint_eq(attempt_from(&here, "joe", THROTTLE_RIGHT, T0), 1000);
	ck_assert_uint_eq(attempt_from(&here, "joe", THROTTLE_RIGHT, T0 + 1000), 0);
}
END_TEST

START_TEST(who_leaves_the_line_makes_room)
{
	miss("joe", "192.0.2.1", 5, T0);
	for (int round = 0; round < 20; round++) {
		crowd_begins(T0);
		for (unsigned i = 0; i < CROWD; i++)
			throttle_over(t, &crowd.turns[i], THROTTLE_WRONG, T0);
		ck_assert_uint_ge(crowd.refused, CROWD - THROTTLE_PAIR_WAITING - 1);
		ck_assert_uint_le(crowd.refused, CROWD - THROTTLE_PAIR_WAITING);
	}
	/* They were not looked at. */
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0 + 20000), 4000);
}
END_TEST

/* ---- the table ---- */

START_TEST(ipv6_counts_by_network)
{
	miss("joe", "2001:db8::1", 5, T0);
	ck_assert_uint_gt(attempt("joe", "2001:db8::ffff", T0), 0);
	ck_assert_uint_eq(attempt("joe", "2001:db8:0:1::1", T0), 0);
	miss("jim", "::ffff:192.0.2.1", 5, T0);
	ck_assert_uint_gt(attempt("jim", "192.0.2.1", T0), 0);
	miss("jim", "unknown", 5, T0);
	ck_assert_uint_gt(attempt("jim", "unknown", T0), 0);
}
END_TEST

START_TEST(a_flood_of_names_does_not_displace_the_known)
{
	succeed("joe", "192.0.2.1", T0);
	miss_names("192.0.2.1", 20000);
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0 + 1), 0);
}
END_TEST

START_TEST(no_delay_at_all_can_be_configured)
{
	throttle_set(t, 0, 0);
	miss("joe", "192.0.2.1", 100, T0);
	ck_assert_uint_eq(attempt("joe", "192.0.2.1", T0), 0);
	crowd_begins(T0);
	ck_assert_uint_eq(crowd.looked_at, CROWD);
}
END_TEST

START_TEST(guessers_wait_however_many_users_have_logged_in)
{
	char name[32];

	for (unsigned i = 0; i < 10000; i++) {
		snprintf(name, sizeof(name), "user%u", i);
		succeed(name, "192.0.2.1", T0);
	}
	miss("joe", "192.0.2.2", THROTTLE_PAIR_FREE, T0 + 1);
	ck_assert_uint_eq(attempt("joe", "192.0.2.2", T0 + 1), 1000);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("auth");
	TCase *c = tcase_create("throttle");

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_add_test(c, delays_grow_to_the_maximum);
	tcase_add_test(c, others_do_not_wait);
	tcase_add_test(c, an_address_that_guesses_many_names_waits);
	tcase_add_test(c, from_this_machine_comes_everybody);
	tcase_add_test(c, a_named_proxy_is_like_this_machine);
	tcase_add_test(c, a_known_good_address_waits_little);
	tcase_add_test(c, success_forgives_and_time_heals);
	tcase_add_test(c, open_exchanges_let_no_crowd_through);
	tcase_add_test(c, guesses_at_once_are_no_faster_than_one_by_one);
	tcase_add_test(c, many_connections_guess_no_faster_than_one);
	tcase_add_test(c, a_client_with_many_connections_waits_for_the_first_only);
	tcase_add_test(c, who_dawdles_holds_up_nobody_for_ever);
	tcase_add_test(c, who_leaves_the_line_makes_room);
	tcase_add_test(c, ipv6_counts_by_network);
	tcase_add_test(c, a_flood_of_names_does_not_displace_the_known);
	tcase_add_test(c, guessers_wait_however_many_users_have_logged_in);
	tcase_add_test(c, no_delay_at_all_can_be_configured);
	suite_add_tcase(suite, c);
	SRunner *r = srunner_create(suite);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
