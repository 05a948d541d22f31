/* test_forwarding.c: forwarded ops wait for each other only after a round, and all leave. */
#include "replication/partition/forwarding.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"

#include <check.h>

bool __wrap_peer_frame_send(struct peer_frame *f);
void __wrap_peer_frame_force(struct peer_frame *f);

static struct {
	struct loop *loop;
	struct forwarding *forwarding;
	unsigned ops, immediate, delayed;
	size_t op_bytes;
} trial;

static void count_sent(unsigned *counter, struct peer_frame *f)
{
	++*counter;
	peer_frame_free(f);
	if (trial.immediate + trial.delayed == trial.ops)
		loop_stop(trial.loop);
}

bool __wrap_peer_frame_send(struct peer_frame *f)
{
	count_sent(&trial.immediate, f);
	return true;
}

void __wrap_peer_frame_force(struct peer_frame *f)
{
	count_sent(&trial.delayed, f);
}

static void submit_ops(struct loop_deferred *d)
{
	(void)d;
	for (unsigned i = 0; i < trial.ops; i++)
		ck_assert(forwarding_send(trial.forwarding,
					  peer_frame_blank(NULL, PEER_OP, trial.op_bytes)));
}

/* Returns how many of the ops were held, once all have left. */
static unsigned held_after(unsigned answers, unsigned ops, size_t op_bytes)
{
	struct loop_deferred clients = { 0 };

	ck_assert_int_eq(loop_create(0, &trial.loop), OK);
	trial.forwarding = forwarding_new(trial.loop);
	trial.ops = ops;
	trial.op_bytes = op_bytes;
	trial.immediate = trial.delayed = 0;
	for (unsigned i = 0; i < answers; i++)
		forwarding_answered(trial.forwarding);
	loop_defer(trial.loop, &clients, submit_ops);
	loop_run(trial.loop);
	forwarding_free(&trial.forwarding);
	loop_destroy(&trial.loop);
	return trial.delayed;
}

START_TEST(few_clients_and_large_ops_never_wait)
{
	ck_assert_uint_eq(held_after(3, 3, 100), 0);
	ck_assert_uint_eq(held_after(10, 10, 60000), 0);
}
END_TEST

START_TEST(an_op_leaves_even_if_the_other_clients_do_not_return)
{
	uint64_t start_ns = clock_boot_ns();

	ck_assert_uint_eq(held_after(10, 1, 100), 1);
	ck_assert_uint_ge((clock_boot_ns() - start_ns) / 1000, GATHER_MIN_MICROSECONDS);
}
END_TEST

START_TEST(the_number_of_held_ops_is_limited)
{
	ck_assert_uint_eq(held_after(1000, 1000, 100), 256);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("forwarding");
	TCase *t = tcase_create("forwarding");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, few_clients_and_large_ops_never_wait);
	tcase_add_test(t, an_op_leaves_even_if_the_other_clients_do_not_return);
	tcase_add_test(t, the_number_of_held_ops_is_limited);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
