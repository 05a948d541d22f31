/* test_router_deadline.c: how long a command waits (O11, O12). The real router runs on a simulated
 * clock, against a model of the leader of two partitions. */
#include "replication/router/admission.h"
#include "replication/router/carry.h"
#include "replication/router/router_private.h"
#include "replication/router/upload.h"
#include "replication/transport/heartbeat.h"
#include "storage/base/err.h"
#include "storage/base/loop.h"

#include <check.h>

uint64_t __wrap_clock_boot_ms(void);
uint64_t __wrap_loop_now_ms(struct loop *l);
struct loop_timer *__real_loop_timer_new(struct loop *l, void (*fn)(void *data), void *data);
struct loop_timer *__wrap_loop_timer_new(struct loop *l, void (*fn)(void *data), void *data);
struct heartbeat *__wrap_peers_heartbeat(const struct peers *p);
uint64_t __wrap_heartbeat_silent_since_ms(const struct heartbeat *h, node_id peer);
bool __wrap_peer_frame_send(struct peer_frame *f);
void __wrap_peer_frame_force(struct peer_frame *f);
struct partition *__wrap_router_here(const struct router *r, partition_id p);
int __wrap_partition_offer_op(struct partition *p, struct op_job *j);

enum { SELF = 1, LEADER = 2, FOLLOWER = 3, PARTITIONS = 2 };
enum { STEP_MS = 50, SECOND_MS = 1000, DEADLINE_MS = 30000, NEVER_MS = 200000 };

struct held_read {
	uint64_t request, came_ms;
	uint32_t sent, allowed;
	bool is_probe;
};

static struct {
	bool has_lease;
	uint64_t work_ms; /* that it needs for a client's read */
	uint32_t frames;  /* of that read */
	GList *reads;
	unsigned received;  /* reads and ops; it never answers an op */
	bool is_local;      /* it runs on the router's loop */
	struct op_job *job; /* the last op that it has received there */
} leader;

static uint64_t now_ms, follower_died_ms;
static struct router *router;
static void (*tick)(void *data);
static bool has_ended;
static Tm__Outcome outcome;

/* ---- the surroundings ---- */

uint64_t __wrap_clock_boot_ms(void)
{
	return now_ms;
}

uint64_t __wrap_loop_now_ms(struct loop *l)
{
	(void)l;
	return now_ms;
}

struct loop_timer *__wrap_loop_timer_new(struct loop *l, void (*fn)(void *data), void *data)
{
	tick = fn;
	return __real_loop_timer_new(l, fn, data);
}

struct heartbeat *__wrap_peers_heartbeat(const struct peers *p)
{
	(void)p;
	return NULL;
}

uint64_t __wrap_heartbeat_silent_since_ms(const struct heartbeat *h, node_id peer)
{
	(void)h;
	return peer.v == FOLLOWER && follower_died_ms != 0 ? follower_died_ms : now_ms;
}

/* ---- the leader ---- */

struct partition *__wrap_router_here(const struct router *r, partition_id p)
{
	(void)r;
	(void)p;
	return leader.is_local ? (struct partition *)&leader : NULL;
}

int __wrap_partition_offer_op(struct partition *p, struct op_job *j)
{
	(void)p;
	leader.job = j;
	return OK;
}

static void commit_local_op(void)
{
	Tm__OpResult done = TM__OP_RESULT__INIT;

	ck_assert_ptr_nonnull(leader.job);
	struct op_job *job = g_steal_pointer(&leader.job);

	job->reply(job, &done);
}

static void reply(const struct held_read *h, enum peer_frame_kind kind, const ProtobufCMessage *m)
{
	struct peer_frame *f = peer_frame_new(router->node, kind, 0, (struct peer_address){ 0 }, m);

	f->request = h->request;
	f->number = h->sent;
	router_take_frame(router, f);
	peer_frame_free(f);
}

static void forget_read(struct held_read *h)
{
	leader.reads = g_list_remove(leader.reads, h);
	g_free(h);
}

static void hold_read(const struct peer_frame *f)
{
	Tm__Read *read = tm__read__unpack(NULL, f->bytes, (const uint8_t *)f->at);
	struct held_read *h = g_new(struct held_read, 1);

	*h = (struct held_read){ f->request, now_ms, 0, (uint32_t)f->number,
				 read->what_case == TM__READ__WHAT_NODE };
	leader.reads = g_list_append(leader.reads, h);
	tm__read__free_unpacked(read, NULL);
}

bool __wrap_peer_frame_send(struct peer_frame *f)
{
	leader.received++;
	if (f->kind == PEER_READ)
		hold_read(f);
	peer_frame_free(f);
	return true;
}

void __wrap_peer_frame_force(struct peer_frame *f)
{
	GList *at = leader.reads;

	while (at != NULL && ((struct held_read *)at->data)->request != f->request)
		at = at->next;
	if (at != NULL && f->kind == PEER_READ_CANCEL) {
		forget_read(at->data);
	} else if (at != NULL) {
		((struct held_read *)at->data)->allowed = (uint32_t)f->number;
		reply(at->data, PEER_READ_STATE, NULL);
	}
	peer_frame_free(f);
}

/* Like the real one, it needs the lease only to begin, and redirects what it has held for 30 s. */
static void serve_read(struct held_read *h)
{
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	if (!leader.has_lease && h->sent == 0) {
		if (now_ms < h->came_ms + DEADLINE_MS)
			return;
		frame.outcome = TM__OUTCOME__NOT_LEADER;
	} else if (h->sent == h->allowed ||
		   (!h->is_probe && now_ms < h->came_ms + leader.work_ms)) {
		return;
	}
	frame.n = ++h->sent;
	frame.end = h->is_probe || frame.outcome != TM__OUTCOME__DONE || h->sent == leader.frames;
	reply(h, PEER_READ_FRAME, &frame.base);
	if (frame.end)
		forget_read(h);
}

static void step(void)
{
	now_ms += STEP_MS;
	for (GList *at = leader.reads, *next; at != NULL; at = next) {
		next = at->next;
		serve_read(at->data);
	}
	tick(router);
	router_answer_refused_ops(router);
	router_answer_ended_reads(router);
}

static void pass(uint64_t ms)
{
	for (uint64_t end_ms = now_ms + ms; now_ms < end_ms;)
		step();
}

static void set_up(void)
{
	static const struct node_cluster_options cluster;
	static struct db db = { .identity.node = SELF };
	static struct node node = { .options.cluster = &cluster,
				    .db = &db,
				    .partition_count = PARTITIONS,
				    .loop_count = 1,
				    .routers = &router,
				    .peers = (struct peers *)&db };
	const struct configuration c = { .version = 1,
					 .leader = { LEADER },
					 .followers = { { SELF }, { FOLLOWER } },
					 .follower_count = 2 };
	struct loop *l = NULL;

	now_ms = 1000000;
	leader.has_lease = true;
	leader.frames = 1;
	ck_assert_int_eq(loop_create(0, &l), OK);
	router = router_new(&node, l, NULL);
	for (unsigned p = 0; p < PARTITIONS; p++)
		router_note(router, (partition_id){ (uint16_t)p }, &c);
}

static void tear_down(void)
{
	struct loop *l = router->loop;

	loop_give_up(l);
	router_free(&router);
	loop_destroy(&l);
	g_clear_list(&leader.reads, g_free);
	memset(&leader, 0, sizeof(leader));
	follower_died_ms = 0;
}

static void lose_follower(void)
{
	follower_died_ms = now_ms;
	leader.has_lease = false;
}

/* ---- the client ---- */

static void on_frame(struct read_call *c, const Tm__ReadFrame *f)
{
	(void)c;
	has_ended = f->end;
	outcome = f->outcome;
}

static struct read_call *send_read(uint32_t partition, uint64_t command_ms)
{
	static Tm__ListAccounts what = TM__LIST_ACCOUNTS__INIT;
	static struct read_call c;

	c = (struct read_call){ .read = TM__READ__INIT,
				.frame = on_frame,
				.command_ms = command_ms };
	c.read.partition = partition;
	c.read.what_case = TM__READ__WHAT_ACCOUNTS;
	c.read.accounts = &what;
	has_ended = false;
	router_read(router, &c);
	return &c;
}

static void on_result(struct op_call *c, const Tm__OpResult *r)
{
	(void)c;
	has_ended = true;
	outcome = r->outcome;
}

static void on_late(struct op_call *c)
{
	(void)c;
	has_ended = true;
	outcome = TM__OUTCOME__UNKNOWN_FATE;
}

/* Like a session, it reuses its call without clearing the router's fields. */
static void send_op(uint64_t command_ms)
{
	static char account[] = "joe";
	static struct op_call c = { .done = on_result, .is_late = on_late };

	tm__op__init(&c.op);
	c.op.account = account;
	c.command_ms = command_ms;
	has_ended = false;
	router_op(router, &c);
}

static void on_carried(void *data, const Tm__OpResult *r)
{
	(void)data;
	on_result(NULL, r);
}

static void on_uploaded(void *data, Tm__Outcome o)
{
	(void)data;
	has_ended = true;
	outcome = o;
}

static struct upload *begin_upload(uint64_t command_ms)
{
	const struct upload_owner owner = { .stored = on_uploaded, .command_ms = command_ms };

	has_ended = false;
	return upload_begin(router, "joe", 0, true, &owner);
}

static void put_chunk(struct upload *u)
{
	static char bytes[MESSAGE_CHUNK_BYTES];

	memset(bytes, 'x', sizeof(bytes));
	ck_assert(upload_put(u, span_of(bytes, sizeof(bytes))));
}

/* Checks that the request ends between `after_ms` and `slack_ms` later. */
static void expect_end(Tm__Outcome expected, uint64_t after_ms, uint64_t slack_ms)
{
	uint64_t began_ms = now_ms;

	while (!has_ended && now_ms < began_ms + NEVER_MS)
		step();
	ck_assert_uint_le(now_ms - began_ms, after_ms + slack_ms + STEP_MS);
	ck_assert_uint_ge(now_ms - began_ms, after_ms);
	ck_assert_int_eq(outcome, expected);
}

/* Returns when the command arrived. Its first request is answered after an outage of 20 s. */
static uint64_t begin_command_in_outage(void)
{
	uint64_t command_ms = now_ms;

	lose_follower();
	(void)send_read(router_partition(router, "joe").v, command_ms);
	pass(20000);
	follower_died_ms = 0;
	leader.has_lease = true;
	expect_end(TM__OUTCOME__DONE, 0, 0);
	return command_ms;
}

/* ---- tests ---- */

/* In the second run, all heartbeats arrive, and only the read reveals the outage. */
START_TEST(a_leader_without_its_lease_does_not_extend_the_deadline)
{
	lose_follower();
	follower_died_ms = _i == 0 ? now_ms : 0;
	(void)send_read(0, now_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, 0);
	ck_assert_uint_eq(router_outstanding(router), 0); /* Probes do not delay a shutdown. */
}
END_TEST

START_TEST(a_leader_that_works_extends_it)
{
	leader.work_ms = 100000;
	(void)send_read(0, now_ms);
	expect_end(TM__OUTCOME__DONE, leader.work_ms, 0);
}
END_TEST

START_TEST(a_slow_client_extends_it_even_in_an_outage)
{
	leader.frames = READ_CREDIT_FRAMES + 1;
	struct read_call *c = send_read(0, now_ms);

	pass(SECOND_MS);
	lose_follower();
	pass(100000);
	ck_assert(!has_ended);
	router_read_credit(router, c, 1);
	expect_end(TM__OUTCOME__DONE, 0, 0);
}
END_TEST

START_TEST(the_requests_of_a_command_share_its_deadline)
{
	uint64_t command_ms = now_ms;

	lose_follower();
	(void)send_read(0, command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, 0);
	(void)send_read(1, command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, 0, SECOND_MS);
	leader.received = 0;
	send_op(command_ms);
	ck_assert_uint_eq(leader.received, 0); /* Only then is the refusal certain. */
	expect_end(TM__OUTCOME__UNAVAILABLE, 0, 0);
	(void)send_read(0, now_ms); /* The next command has its own. */
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, 0);
}
END_TEST

START_TEST(its_ops_do_so_even_if_reads_are_answered)
{
	uint64_t command_ms = now_ms;

	send_op(command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, SECOND_MS);
	(void)send_read(router_partition(router, "joe").v, command_ms);
	expect_end(TM__OUTCOME__DONE, 0, 0);
	send_op(command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, 0, 0);
	send_op(now_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, SECOND_MS);
}
END_TEST

START_TEST(a_copy_to_another_account_does_so_too)
{
	struct uidset uids = { 0 };
	const struct carry_order order = { .from_account = "joe",
					   .uids = &uids,
					   .to_account = "ann",
					   .to_mailbox = "INBOX",
					   .command_ms = now_ms };

	uidset_add(&uids, 1);
	lose_follower();
	pass(20000);
	has_ended = false;
	(void)carry_begin(router, &order, on_carried, NULL);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS - 20000, SECOND_MS);
	uidset_free(&uids);
}
END_TEST

/* O4 */
START_TEST(a_local_op_becomes_late_after_a_refused_one)
{
	uint64_t command_ms = now_ms;

	send_op(command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, SECOND_MS);
	send_op(command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, 0, 0);
	leader.is_local = true;
	send_op(now_ms);
	expect_end(TM__OUTCOME__UNKNOWN_FATE, DEADLINE_MS + 10 * SECOND_MS, SECOND_MS);
	commit_local_op();
	send_op(command_ms); /* The partition commits again, so an old command is served too. */
	commit_local_op();
	expect_end(TM__OUTCOME__DONE, 0, 0);
}
END_TEST

START_TEST(an_op_gets_the_rest_of_the_deadline_when_reads_resume)
{
	uint64_t command_ms = begin_command_in_outage();

	pass(3000);
	send_op(command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS - 20000 - STEP_MS, SECOND_MS);
}
END_TEST

START_TEST(an_upload_gets_the_rest_of_the_deadline_when_reads_resume)
{
	struct upload *u = begin_upload(begin_command_in_outage());

	put_chunk(u);
	upload_finish(u);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS - 20000 - STEP_MS, SECOND_MS);
	upload_drop(&u);
}
END_TEST

START_TEST(a_stored_chunk_renews_the_deadline_of_its_upload)
{
	struct upload *u = begin_upload(begin_command_in_outage());

	leader.is_local = true;
	put_chunk(u);
	commit_local_op();
	leader.is_local = false;
	put_chunk(u);
	upload_finish(u);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, SECOND_MS);
	upload_drop(&u);
}
END_TEST

/* P5. All heartbeats arrive, so only the other partition is suspected. */
START_TEST(an_outage_does_not_shorten_the_ops_of_another_partition)
{
	uint64_t command_ms = now_ms;

	leader.has_lease = false;
	(void)send_read((router_partition(router, "joe").v + 1U) % PARTITIONS, command_ms);
	pass(20000);
	leader.has_lease = true;
	expect_end(TM__OUTCOME__DONE, 0, 0);
	send_op(command_ms);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS, SECOND_MS);
}
END_TEST

START_TEST(lookups_fail_immediately_after_30_s_without_any_request)
{
	lose_follower();
	pass(20000);
	(void)send_read(0, ROUTER_IMPATIENT_COMMAND);
	expect_end(TM__OUTCOME__UNAVAILABLE, DEADLINE_MS - 20000, SECOND_MS);
	for (uint32_t i = 0; i < 100; i++) {
		pass(SECOND_MS);
		(void)send_read(i % PARTITIONS, ROUTER_IMPATIENT_COMMAND);
		expect_end(TM__OUTCOME__UNAVAILABLE, 0, 0);
	}
	follower_died_ms = 0;
	leader.has_lease = true;
	(void)send_read(0, ROUTER_IMPATIENT_COMMAND);
	expect_end(TM__OUTCOME__DONE, 0, 0);
}
END_TEST

/* P5. No client's request shows the end of the outage. */
START_TEST(lookups_and_old_commands_wait_for_a_later_failover)
{
	uint64_t command_ms = _i == 0 ? ROUTER_IMPATIENT_COMMAND : now_ms;

	lose_follower();
	pass(100000);
	follower_died_ms = 0;
	leader.has_lease = true;
	pass(2000);
	lose_follower();
	pass(2000);
	(void)send_read(0, command_ms);
	pass(10000);
	leader.has_lease = true;
	expect_end(TM__OUTCOME__DONE, 0, 0);
}
END_TEST

START_TEST(a_healthy_partition_gets_no_probes)
{
	(void)send_read(0, now_ms);
	pass(100000);
	ck_assert_uint_eq(leader.received, 1);
}
END_TEST

/* ---- a busy link (N11) ---- */

enum { CHUNKS = 100 };
static unsigned chunks_done, chunks_refused;

static void count_chunk(struct op_call *c, const Tm__OpResult *r)
{
	(void)c;
	*(r->outcome == TM__OUTCOME__DONE ? &chunks_done : &chunks_refused) += 1;
}

/* Each is so large that it travels alone. */
static void send_chunks(void)
{
	static char account[] = "joe";
	static Tm__PutChunk chunk = TM__PUT_CHUNK__INIT;
	static struct op_call calls[CHUNKS];

	router->node->admission = admission_new(PARTITIONS);
	router->node->peers = NULL;
	leader.is_local = true;
	chunks_done = chunks_refused = 0;
	chunk.bytes.len = 1 << 30;
	for (unsigned i = 0; i < CHUNKS; i++) {
		calls[i] = (struct op_call){ .op = TM__OP__INIT, .done = count_chunk };
		calls[i].op.account = account;
		calls[i].op.what_case = TM__OP__WHAT_PUT_CHUNK;
		calls[i].op.put_chunk = &chunk;
		router_op(router, &calls[i]);
	}
}

START_TEST(waiting_for_admission_counts_only_while_nothing_commits)
{
	enum { COMMITTED = CHUNKS - 10 };
	struct peers *peers = router->node->peers;

	send_chunks();
	for (unsigned i = 0; i < COMMITTED; i++) {
		pass(SECOND_MS);
		commit_local_op();
		(void)inbox_deliver(loop_inbox(router->loop));
	}
	ck_assert(router_is_throttling(router, router_partition(router, "joe")));
	pass(DEADLINE_MS - 2 * SECOND_MS);
	ck_assert(!router_is_throttling(router, router_partition(router, "joe")));
	ck_assert(chunks_done == COMMITTED && chunks_refused == 0);
	pass(5 * (uint64_t)SECOND_MS);
	ck_assert_uint_eq(chunks_refused, CHUNKS - COMMITTED - 1);
	commit_local_op();
	admission_free(&router->node->admission);
	router->node->peers = peers;
}
END_TEST

START_TEST(a_frame_is_not_requested_again_while_others_arrive)
{
	struct peer_frame *other =
		peer_frame_blank(router->node, PEER_READ_FRAME, READ_FRAME_MAX_BYTES);

	leader.work_ms = NEVER_MS;
	(void)send_read(0, now_ms);
	((struct held_read *)leader.reads->data)->sent = 1; /* It does not arrive. */
	uint64_t request = ((struct held_read *)leader.reads->data)->request;

	for (unsigned ms = 0; ms < 12 * SECOND_MS; ms += STEP_MS) {
		router_take_frame(router, other);
		step();
		if (ms < 7 * SECOND_MS)
			ck_assert(g_hash_table_contains(router->reads_by_request, &request));
	}
	ck_assert(!g_hash_table_contains(router->reads_by_request, &request));
	peer_frame_free(other);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("router_deadline");
	TCase *t = tcase_create("router_deadline");

	tcase_set_timeout(t, 120);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_loop_test(t, a_leader_without_its_lease_does_not_extend_the_deadline, 0, 2);
	tcase_add_test(t, a_leader_that_works_extends_it);
	tcase_add_test(t, a_slow_client_extends_it_even_in_an_outage);
	tcase_add_test(t, the_requests_of_a_command_share_its_deadline);
	tcase_add_test(t, its_ops_do_so_even_if_reads_are_answered);
	tcase_add_test(t, a_copy_to_another_account_does_so_too);
	tcase_add_test(t, a_local_op_becomes_late_after_a_refused_one);
	tcase_add_test(t, an_op_gets_the_rest_of_the_deadline_when_reads_resume);
	tcase_add_test(t, an_upload_gets_the_rest_of_the_deadline_when_reads_resume);
	tcase_add_test(t, a_stored_chunk_renews_the_deadline_of_its_upload);
	tcase_add_test(t, an_outage_does_not_shorten_the_ops_of_another_partition);
	tcase_add_test(t, lookups_fail_immediately_after_30_s_without_any_request);
	tcase_add_loop_test(t, lookups_and_old_commands_wait_for_a_later_failover, 0, 2);
	tcase_add_test(t, a_healthy_partition_gets_no_probes);
	tcase_add_test(t, waiting_for_admission_counts_only_while_nothing_commits);
	tcase_add_test(t, a_frame_is_not_requested_again_while_others_arrive);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
