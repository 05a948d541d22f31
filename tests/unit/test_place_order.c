/* test_place_order.c: what a leader makes of its orders (replication/placement/place_order.h), and
 * whom it takes on when it has too few members. */
#include "replication/placement/place_order.h"
#include "storage/base/err.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

static struct configuration config(uint64_t version, const char *members, uint32_t learner)
{
	struct configuration c = { .version = version, .learner = { learner } };

	c.leader.v = (uint32_t)(members[0] - '0');
	for (unsigned i = 1; members[i] != '\0'; i++)
		c.followers[c.follower_count++].v = (uint32_t)(members[i] - '0');
	return c;
}

/* Wanted: digits; a '!' before those that are not ready. */
static struct place_order order(const char *wanted, uint32_t leader)
{
	struct place_order o = { .version = 1, .leader = { leader } };

	for (; *wanted != '\0'; wanted++) {
		o.wanted[o.count].ready = *wanted != '!';
		wanted += *wanted == '!';
		o.wanted[o.count++].node.v = (uint32_t)(*wanted - '0');
	}
	return o;
}

static void next_is(const char *members, uint32_t learner, struct place_order o,
		    enum place_step_kind kind, uint32_t node)
{
	struct configuration c = config(1, members, learner);
	struct place_step s = place_next(&c, &o);

	ck_assert_int_eq(s.kind, kind);
	ck_assert_uint_eq(s.node.v, node);
}

START_TEST(a_learner_that_is_aside_permits_handovers_but_no_removal)
{
	struct place_order o = order("123", 2), moving = order("134", 1);

	next_is("12", 3, o, PLACE_NOTHING, 0);
	o.is_learner_aside = moving.is_learner_aside = true;
	next_is("12", 3, o, PLACE_HAND_OVER, 2);
	next_is("124", 3, moving, PLACE_NOTHING, 0);
}
END_TEST

START_TEST(one_step_at_a_time)
{
	next_is("123", 0, order("123", 1), PLACE_NOTHING, 0);
	next_is("123", 0, order("124", 4), PLACE_TAKE_ON, 4);
	next_is("123", 4, order("124", 4), PLACE_NOTHING, 0);
	next_is("1234", 0, order("124", 4), PLACE_LEAVE_OUT, 3);
	next_is("124", 0, order("124", 4), PLACE_HAND_OVER, 4);
	next_is("412", 0, order("124", 4), PLACE_NOTHING, 0);
	/* The leader itself is not wanted: first the others, then it hands over, then it goes. */
	next_is("1234", 0, order("234", 2), PLACE_HAND_OVER, 2);
	next_is("2341", 0, order("234", 2), PLACE_LEAVE_OUT, 1);
	/* Nobody is left out before everyone is there. */
	next_is("125", 0, order("12!3", 1), PLACE_NOTHING, 0);
	next_is("125", 0, order("1!3!4", 1), PLACE_NOTHING, 0);
	next_is("12", 0, order("12!3", 2), PLACE_HAND_OVER, 2);
	/* Unless there is no room for who is there. */
	next_is("1256", 0, order("34", 3), PLACE_LEAVE_OUT, 2);
	/* Learners that come to nothing make room. */
	next_is("12", 5, order("123", 1), PLACE_LEAVE_OUT, 5);
	next_is("12", 3, order("12!3", 1), PLACE_NOTHING, 0);
	next_is("1", 3, order("12!3", 1), PLACE_LEAVE_OUT, 3);
	/* Who leads is not to be changed, or cannot be. */
	next_is("123", 0, order("123", 0), PLACE_NOTHING, 0);
	next_is("123", 0, order("1!23", 2), PLACE_NOTHING, 0);
	/* A leader that is drained does not wait for a planned leader that is impaired. */
	next_is("1234", 0, order("!423", 4), PLACE_HAND_OVER, 2);
	next_is("1234", 0, order("!4!23", 4), PLACE_HAND_OVER, 3);
	next_is("1234", 0, order("!4!2!3", 4), PLACE_NOTHING, 0);
	next_is("2341", 0, order("!423", 4), PLACE_LEAVE_OUT, 1);
	next_is("234", 0, order("!423", 4), PLACE_NOTHING, 0);
	next_is("123", 0, order("!423", 4), PLACE_NOTHING, 0); /* it has to stay anyway */
}
END_TEST

/* `data`: the digits of those that can be used. */
static bool is_here(const void *data, node_id node)
{
	return strchr(data, (int)('0' + node.v)) != NULL;
}

static uint32_t deaf;

static bool is_deaf(const void *data, node_id node)
{
	(void)data;
	return node.v == deaf;
}

static void rescue_is(const struct place_memory *m, const struct place_order *o, const char *here,
		      uint32_t learner, uint32_t node)
{
	struct configuration c = config(9, "1", learner);
	struct place_step s =
		place_rescue(&c, &(struct place_rescue){ m, o, is_here, here, is_deaf });

	ck_assert_int_eq(s.kind, node == 0 ? PLACE_NOTHING : PLACE_TAKE_ON);
	ck_assert_uint_eq(s.node.v, node);
}

START_TEST(with_too_few_members_who_was_one_last_joins)
{
	struct place_order o = order("1!24", 1);
	struct place_memory m = { .version = 0 };
	struct configuration was[] = { config(1, "123", 0), config(2, "12", 4), config(3, "1", 4) };

	for (unsigned i = 0; i < 3; i++)
		place_remember(&m, &was[i]);
	ck_assert_uint_eq(place_was_member(&m, (node_id){ 2 }), 2);
	ck_assert_uint_eq(place_was_member(&m, (node_id){ 4 }), 0);
	rescue_is(&m, NULL, "1234", 0, 2);
	rescue_is(&m, NULL, "1234", 4, 2); /* it has everything, and 4 has to be sent all of it */
	rescue_is(&m, NULL, "1234", 3, 2);
	rescue_is(&m, NULL, "1234", 2, 0);
	rescue_is(&m, NULL, "14", 4, 0);
	rescue_is(&m, NULL, "14", 0, 0);
	deaf = 2;
	rescue_is(&m, NULL, "1234", 2, 3);
	rescue_is(&m, NULL, "124", 4, 0); /* it stays */
	rescue_is(&m, NULL, "12", 4, 2);  /* nobody else is there */
	deaf = 0;
	/* Who needs a snapshot lacks more than who was left out before, and stays if nobody else is
	 * there, until it is a member again. */
	struct place_memory old = { .version = 0 };
	struct configuration then[] = { config(1, "123", 0), config(2, "12", 0), config(3, "1", 2),
					config(4, "12", 0), config(5, "1", 0) };

	for (unsigned i = 0; i < 3; i++)
		place_remember(&old, &then[i]);
	rescue_is(&old, NULL, "1234", 2, 0);
	place_lacks_much(&old, (node_id){ 2 });
	rescue_is(&old, NULL, "1234", 2, 3);
	deaf = 3;
	rescue_is(&old, NULL, "1234", 3, 2); /* better than nobody */
	deaf = 0;
	place_lacks_much(&old, (node_id){ 3 });
	rescue_is(&old, NULL, "1234", 3, 0);
	for (unsigned i = 3; i < 5; i++)
		place_remember(&old, &then[i]);
	rescue_is(&old, NULL, "1234", 3, 2);
	/* A leader that has restarted knows it from the configuration. */
	struct place_memory again = { .version = 0 };
	struct configuration now = config(4, "1", 0);

	now.former[0] = (struct former_member){ { 2 }, 2 };
	now.former[1] = (struct former_member){ { 3 }, 1 };
	now.former_count = 2;
	place_remember(&again, &now);
	rescue_is(&again, NULL, "1234", 4, 2);
	rescue_is(&again, NULL, "134", 4, 3);
	/* An order removes nobody, and is followed if nobody else is there. */
	rescue_is(&m, &o, "134", 3, 0);
	rescue_is(&m, &o, "14", 0, 4);
	rescue_is(&m, &o, "14", 3, 4);
}
END_TEST

START_TEST(orders_on_the_wire)
{
	uint8_t bytes[PLACE_ORDER_BYTES + 1];
	struct place_order o = order("12!7", 2), back;
	size_t n = place_order_put(bytes, &o);

	ck_assert_uint_eq(n, 28);
	ck_assert_int_eq(place_order_take(span_of(bytes, n), &back), OK);
	ck_assert_uint_eq(back.version, 1);
	ck_assert_uint_eq(back.leader.v, 2);
	ck_assert_uint_eq(back.count, 3);
	ck_assert_uint_eq(back.wanted[2].node.v, 7);
	ck_assert(back.wanted[1].ready && !back.wanted[2].ready);
	for (size_t i = 0; i < n; i++)
		ck_assert_int_eq(place_order_take(span_of(bytes, i), &back), ERR_BAD_INPUT);
	ck_assert_int_eq(place_order_take(span_of(bytes, n + 1), &back), OK);
	bytes[12] = 4;
	ck_assert_int_eq(place_order_take(span_of(bytes, n), &back), ERR_BAD_INPUT);
	bytes[12] = 3;
	bytes[16] = 2; /* twice */
	ck_assert_int_eq(place_order_take(span_of(bytes, n), &back), ERR_BAD_INPUT);
	bytes[16] = 1;
	bytes[11] = 3; /* a leader that is not wanted */
	ck_assert_int_eq(place_order_take(span_of(bytes, n), &back), ERR_BAD_INPUT);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("place_order");
	TCase *c = tcase_create("place_order");

	tcase_add_test(c, a_learner_that_is_aside_permits_handovers_but_no_removal);
	tcase_add_test(c, one_step_at_a_time);
	tcase_add_test(c, with_too_few_members_who_was_one_last_joins);
	tcase_add_test(c, orders_on_the_wire);
	suite_add_tcase(s, c);
	SRunner *run = srunner_create(s);
	srunner_run_all(run, CK_NORMAL);
	int failed = srunner_ntests_failed(run);
	srunner_free(run);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
