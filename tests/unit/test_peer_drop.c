/* test_peer_drop.c: which dropped messages between nodes are worth a warning. */
#include "replication/transport/peer_drop.h"
#include "storage/base/logfmt.h"

#include <check.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static struct peer_drops drops;
static int log_fd;
static uint64_t now_ms;

static void setup(void)
{
	log_fd = memfd_create("log", MFD_CLOEXEC);
	log_set_fd(log_fd);
	peer_drops_init(&drops, NULL, "control");
	now_ms = 1000;
}

static void teardown(void)
{
	(void)close(log_fd);
}

/* Each second, drops a message for each of the `count` peers from `first` on. */
static void drop_for(unsigned seconds, enum peer_drop why, uint32_t first, uint32_t count)
{
	for (unsigned i = 0; i < seconds; i++, now_ms += 1000)
		for (uint32_t peer = first; peer < first + count; peer++)
			peer_drops_count(&drops, why, (node_id){ peer }, 1, now_ms);
}

static bool was_logged(const char *text)
{
	char log[16384] = "";

	ck_assert_int_gt(pread(log_fd, log, sizeof(log) - 1, 0), 0);
	return strstr(log, text) != NULL;
}

START_TEST(restarts_cause_no_warning)
{
	static const enum peer_drop reasons[] = { DROP_TOO_LATE, DROP_OLD_SESSION, DROP_UNASKED,
						  DROP_LOST_PEER, DROP_UNKNOWN_NODE };

	for (uint32_t peer = 2; peer < 12; peer++) /* one node after another */
		drop_for(20, reasons[_i], peer, 1);
	for (int i = 0; i < 5; i++) { /* the same node repeatedly */
		now_ms += 15000;
		drop_for(20, reasons[_i], 2, 1);
	}
	ck_assert(was_logged("dropped messages between nodes"));
	ck_assert(!was_logged("level=warn"));
}
END_TEST

START_TEST(drops_that_continue_are_a_warning)
{
	drop_for(5, DROP_TOO_LATE, 9, 1);
	drop_for(120, DROP_TOO_LATE, 2, (uint32_t)_i);
	ck_assert(was_logged("level=warn"));
}
END_TEST

START_TEST(drops_that_keep_recurring_are_a_warning)
{
	for (int i = 0; i < 30; i++, now_ms += 29000)
		drop_for(1, DROP_QUEUE_FULL, 2, 1);
	ck_assert(was_logged("level=warn"));
}
END_TEST

START_TEST(a_wrong_key_is_a_warning_immediately)
{
	drop_for(1, DROP_UNKNOWN_KEY, 2, 1);
	ck_assert(was_logged("level=warn"));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("peer_drop");
	TCase *c = tcase_create("peer_drop");
	SRunner *r = srunner_create(s);

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_add_loop_test(c, restarts_cause_no_warning, 0, 5);
	tcase_add_loop_test(c, drops_that_continue_are_a_warning, 1, 4);
	tcase_add_test(c, drops_that_keep_recurring_are_a_warning);
	tcase_add_test(c, a_wrong_key_is_a_warning_immediately);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
