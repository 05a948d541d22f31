/* test_router_watch.c: the renewal of watches at another node (W7). */
#include "replication/partition/partition.h"
#include "replication/router/router_private.h"

#include <check.h>

void __wrap_peer_frame_force(struct peer_frame *f);
partition_id __wrap_router_partition(const struct router *r, const char *account);
struct partition *__wrap_router_here(const struct router *r, partition_id p);
node_id __wrap_router_whom(struct router *r, partition_id p, node_id refused, uint64_t tried);
struct peer_address __wrap_router_target(const struct router *r, partition_id p, node_id node);

enum { MAILBOXES = 80, KNOWN = 7 };

static uint64_t tick_ms, sent_ms[MAILBOXES];
static unsigned renewals;

void __wrap_peer_frame_force(struct peer_frame *f)
{
	ck_assert_int_eq(f->kind, PEER_WATCH);
	ck_assert_uint_eq(f->modseq, KNOWN);
	sent_ms[f->number] = tick_ms;
	renewals += f->request != 0;
	peer_frame_free(f);
}

partition_id __wrap_router_partition(const struct router *r, const char *account)
{
	(void)r;
	(void)account;
	return (partition_id){ 0 };
}

struct partition *__wrap_router_here(const struct router *r, partition_id p)
{
	(void)r;
	(void)p;
	return NULL;
}

node_id __wrap_router_whom(struct router *r, partition_id p, node_id refused, uint64_t tried)
{
	(void)r;
	(void)p;
	(void)refused;
	(void)tried;
	return (node_id){ 2 };
}

struct peer_address __wrap_router_target(const struct router *r, partition_id p, node_id node)
{
	(void)r;
	(void)p;
	return (struct peer_address){ .node = node };
}

START_TEST(watches_of_any_age_are_renewed_together_within_ten_seconds)
{
	static struct node node;
	struct router r = { .node = &node, .watches = router_watches_new() };
	unsigned watched = 0, rounds = 0;

	for (tick_ms = 1000; tick_ms < 36000; tick_ms += 100) {
		renewals = 0;
		router_tick_watches(&r, tick_ms);
		ck_assert(renewals == 0 || renewals == watched);
		rounds += renewals > 0;
		for (unsigned i = 0; i < watched; i++)
			ck_assert_uint_lt(tick_ms - sent_ms[i], 10000);
		if (watched < MAILBOXES)
			router_watch(&r, "joe", (mailbox_id){ watched++ }, (modseq){ KNOWN });
	}
	ck_assert_uint_eq(rounds, 3);
	g_hash_table_unref(r.watches);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("router_watch");
	TCase *t = tcase_create("router_watch");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, watches_of_any_age_are_renewed_together_within_ten_seconds);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
