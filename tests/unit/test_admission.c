/* test_admission.c: the window to a leader, and the queue before it (N11). */
#include "replication/router/admission.h"
#include "replication/router/send_window.h"
#include "storage/base/inbox.h"

#include <check.h>
#include <glib.h>
#include <stdlib.h>

enum { CHUNK = MESSAGE_CHUNK_BYTES, START_MS = 100000 };

/* ---- the window ---- */

/* Nodes that always have a chunk to send share a link with an endless queue. They start one
 * after the other, and their disks are fast at first. */
struct link_model {
	unsigned nodes;
	unsigned chunk_ms, disk_ms;
	bool delays_heartbeats;
	unsigned queue_max_ms; /* what the windows must achieve */
};

static const struct link_model links[] = {
	{ 1, 1, 5, true, 200 },    { 6, 1, 5, true, 400 },      { 6, 10, 5, true, 400 },
	{ 6, 10, 5, false, 400 },  { 6, 50, 5, true, 400 },     { 6, 10, 500, true, 500 },
	{ 1, 10, 500, true, 500 }, { 6, 10, 500, false, 1600 },
};

struct flight {
	unsigned node;
	uint64_t sent_ms, queue_ms, answered_ms;
};

START_TEST(windows_fill_a_link_and_keep_its_queue_short)
{
	enum { NODES_MAX = 6, STAGGER_MS = 1500, FAST_MS = 5000, WARM_MS = 40000, RUN_MS = 600000 };
	const struct link_model *m = &links[_i];
	struct send_window windows[NODES_MAX];
	size_t in_flight[NODES_MAX] = { 0 };
	GQueue flights = G_QUEUE_INIT;
	uint64_t free_ms = 0, busy_ms = 0, longest_ms = 0;

	for (unsigned n = 0; n < m->nodes; n++)
		send_window_init(&windows[n], START_MS);
	for (uint64_t now = START_MS; now < START_MS + WARM_MS + RUN_MS; now++) {
		struct flight *f;

		while ((f = g_queue_peek_head(&flights)) != NULL && f->answered_ms <= now) {
			struct send_window_answer a = { CHUNK, f->sent_ms, now,
							m->delays_heartbeats ? f->queue_ms : 0 };

			send_window_answered(&windows[f->node], &a);
			in_flight[f->node] -= CHUNK;
			g_free(g_queue_pop_head(&flights));
		}
		for (unsigned n = 0; n < m->nodes && now >= START_MS + n * STAGGER_MS; n++)
			while (send_window_has_room(&windows[n], in_flight[n], now)) {
				uint64_t queue_ms = MAX(free_ms, now) - now;
				uint64_t disk_ms = now < START_MS + FAST_MS ? 5 : m->disk_ms;

				free_ms = now + queue_ms + m->chunk_ms;
				f = g_new(struct flight, 1);
				*f = (struct flight){ n, now, queue_ms, free_ms + disk_ms };
				g_queue_push_tail(&flights, f);
				in_flight[n] += CHUNK;
				longest_ms = MAX(longest_ms, queue_ms);
			}
		busy_ms += now >= START_MS + WARM_MS && free_ms > now;
	}
	g_queue_clear_full(&flights, g_free);
	ck_assert_uint_le(longest_ms, m->queue_max_ms);
	ck_assert_uint_ge(busy_ms, RUN_MS * 3 / 4);
}
END_TEST

START_TEST(an_unused_window_shrinks)
{
	struct send_window w;

	send_window_init(&w, START_MS);
	w.bytes = SEND_WINDOW_MAX_BYTES;
	ck_assert(send_window_has_room(&w, SEND_WINDOW_FIRST_BYTES, START_MS + 1000));
	ck_assert(!send_window_has_room(&w, SEND_WINDOW_FIRST_BYTES, START_MS + 60000));
}
END_TEST

/* ---- the queue ---- */

enum { OPS_MAX = 8 };

static struct admission *admission;
static struct inbox home;
static struct admission_ticket *tickets[OPS_MAX];
static char sent[OPS_MAX + 1]; /* the ops' numbers, in the order of their admission */

static void set_up(void)
{
	admission = admission_new(2);
	inbox_init(&home, 1, NULL, NULL, NULL);
	memset(sent, 0, sizeof(sent));
}

static void tear_down(void)
{
	for (unsigned i = 0; i < OPS_MAX; i++)
		admission_leave(&tickets[i], START_MS);
	inbox_drop(&home);
	admission_free(&admission);
}

static void record_admission(void *data, bool needs_sync)
{
	ck_assert(needs_sync);
	sent[strlen(sent)] = (char)('0' + ((struct admission_ticket **)data - tickets));
}

/* Each op fills the window. */
static void enter(unsigned op, uint32_t leader, uint16_t partition, const char *account)
{
	const struct admission_request r = { .leader = { leader },
					     .partition = { partition },
					     .account = account,
					     .bytes = SEND_WINDOW_MAX_BYTES,
					     .home = &home,
					     .admitted = record_admission,
					     .data = &tickets[op] };

	admission_enter(admission, &r, START_MS, &tickets[op]);
}

static void leave(unsigned op)
{
	admission_leave(&tickets[op], START_MS);
	while (inbox_deliver(&home) > 0)
		continue;
}

START_TEST(accounts_take_turns_and_other_leaders_do_not_wait)
{
	for (unsigned op = 0; op < 4; op++)
		enter(op, 1, 0, "importer");
	enter(4, 1, 0, "ann");
	enter(5, 2, 1, "bob");
	ck_assert_str_eq(sent, "05");
	leave(0);
	leave(1);
	leave(4);
	leave(2);
	ck_assert_str_eq(sent, "051423");
}
END_TEST

START_TEST(a_partition_that_cannot_commit_blocks_only_itself)
{
	enter(0, 1, 0, "ann");
	enter(1, 1, 0, "ann");
	enter(2, 1, 1, "bob");
	admission_tick(tickets[0], START_MS + ADMISSION_OVERDUE_MILLISECONDS);
	enter(3, 2, 0, "ann"); /* The partition has a new leader. */
	(void)inbox_deliver(&home);
	admission_committed(tickets[2], 0, START_MS);
	ck_assert(!admission_ticket_is_moving(tickets[1], START_MS));
	leave(2);
	ck_assert_str_eq(sent, "02");
	leave(0);
	ck_assert_uint_eq(strlen(sent), 4);
}
END_TEST

START_TEST(an_op_may_end_before_it_learns_of_its_turn)
{
	for (unsigned op = 0; op < 4; op++)
		enter(op, 1, 0, "ann");
	admission_leave(&tickets[0], START_MS);
	admission_leave(&tickets[2], START_MS);
	ck_assert(admission_is_waiting(tickets[1]));
	leave(1);
	ck_assert_str_eq(sent, "03");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("admission");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 120);
	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_loop_test(c, windows_fill_a_link_and_keep_its_queue_short, 0,
			    G_N_ELEMENTS(links));
	tcase_add_test(c, an_unused_window_shrinks);
	tcase_add_test(c, accounts_take_turns_and_other_leaders_do_not_wait);
	tcase_add_test(c, a_partition_that_cannot_commit_blocks_only_itself);
	tcase_add_test(c, an_op_may_end_before_it_learns_of_its_turn);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
