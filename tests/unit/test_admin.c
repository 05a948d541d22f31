/* The pages of the admin port, over real sockets. */
#include "tests/unit/admin_fixture.h"
#include "tests/unit/await.h"

#include "server/admin/exchange.h"

START_TEST(health_ready_metrics_status)
{
	ck_assert_int_eq(ask("GET /healthz", NULL), 200);
	ck_assert_int_eq(ask("GET /readyz", NULL), 200);
	why_not = "2 partitions are not recovered";
	ck_assert_int_eq(ask("GET /readyz", NULL), 503);
	ck_assert(says("2 partitions are not recovered"));
	ck_assert_int_eq(ask("GET /metrics", NULL), 200);
	ck_assert(says("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"));
	ck_assert(says("\ntidemark_admin_requests_total 4\n"));
	ck_assert_int_eq(ask("GET /status?x=y", NULL), 200);
	ck_assert(says("{\"node\":1}"));
	ck_assert_int_eq(ask("GET /", NULL), 404);
	ck_assert_int_eq(ask("GET /accounts/", NULL), 404);
	ck_assert_int_eq(ask("HEAD /healthz", NULL), 200);
	ck_assert_int_eq(ask("POST /healthz", "x"), 405);
	ck_assert(says("Allow: GET, HEAD\r\n"));
}
END_TEST

START_TEST(accounts_are_listed_by_name)
{
	ck_assert_int_eq(ask("GET /accounts", NULL), 200);
	ck_assert(says("{\"accounts\":[{\"name\":\"\\\"ann\\\"\",\"created\":5},"
		       "{\"name\":\"joe\",\"created\":5},{\"name\":\"zoe\",\"created\":5}]}"));
	fake.leaderless = true;
	ck_assert_int_eq(ask("GET /accounts", NULL), 503);
	ck_assert(says("cannot list the accounts"));
}
END_TEST

START_TEST(accounts_are_made_changed_deleted)
{
	ck_assert_int_eq(ask("POST /accounts", "{\"name\":\"Jim\",\"password\":\"secret\"}"), 201);
	ck_assert(says("{\"name\":\"jim\"}"));
	ck_assert_str_eq(fake.last, "20 jim");
	ck_assert(fake.right_password);
	ck_assert_int_eq(ask("POST /accounts", "{\"name\":\"joe\",\"password\":\"secret\"}"), 409);
	ck_assert_int_eq(ask("PUT /accounts/joe", "{\"password\":\"secret\"}"), 204);
	ck_assert(fake.right_password);
	ck_assert_int_eq(ask("PUT /accounts/%6Aim", "{\"password\":\"secret\"}"), 404);
	ck_assert_str_eq(fake.last, "21 jim");
	ck_assert_int_eq(ask("DELETE /accounts/joe", NULL), 204);
	ck_assert_str_eq(fake.last, "22 joe");
	ck_assert_int_eq(ask("DELETE /accounts/j%C3%B6rg%40x", NULL), 404);
	ck_assert_str_eq(fake.last_read, "j\xc3\xb6rg@x");
}
END_TEST

START_TEST(what_is_refused)
{
	static const char *const bodies[] = {
		"",
		"{",
		"[]",
		"{\"name\":\"a\"}",
		"{\"password\":\"a\"}",
		"{\"name\":\"a\",\"password\":\"{SHA512-CRYPT}$6$x$y\"}",
		"{\"name\":\"a\",\"password\":\"{plain}x\"}",
		"{\"name\":\"a\",\"password\":5}",
		"{\"name\":\"a\",\"password\":\"b\",\"x\":1}",
		"{\"name\":\"a\",\"name\":\"b\",\"password\":\"b\"}",
		"{\"name\":\"a b\",\"password\":\"b\"}",
		"{\"name\":\"a/b\",\"password\":\"b\"}",
		"{\"name\":\"\",\"password\":\"b\"}",
		"{\"name\":\"a\",\"password\":\"\"}",
		"{\"name\":\"a\",\"password\":\"x\\ny\"}",
		"{\"name\":\"a\\u0000b\",\"password\":\"y\"}",
	};

	for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++)
		ck_assert_msg(ask("POST /accounts", bodies[i]) == 400, "%s: %s", bodies[i],
			      reply.at);
	ck_assert(says("{\"error\":"));
	ck_assert_int_eq(ask("PUT /accounts/a%2Fb", "{\"password\":\"x\"}"), 404);
	ck_assert_int_eq(ask("DELETE /accounts/joe%00x", NULL), 404);
	ck_assert_int_eq(ask("DELETE /accounts/joe%zz", NULL), 404);
	ck_assert_int_eq(ask("DELETE /accounts", NULL), 405);
	ck_assert_int_eq(ask("PATCH /accounts/joe", "x"), 405);
	ck_assert_int_eq(ask_with("DELETE /accounts/joe", "Origin: http://evil.example\r\n", NULL),
			 403);
	ck_assert_str_eq(fake.last, "");
	char *big = calloc(1, 20000);
	memset(big, 'x', 19999);
	ck_assert_int_eq(ask("POST /accounts", big), 413);
	free(big);
}
END_TEST

static void answer_message(struct message *m, void *receiver)
{
	(void)m;
	(void)receiver;
	answer(NULL);
}

START_TEST(what_the_cluster_is_is_shown)
{
	ck_assert_int_eq(ask("GET /cluster", NULL), 200);
	ck_assert(says("{\"node\":7}"));
	ck_assert_int_eq(ask("GET /cluster/owner/J%C3%84NE", NULL), 200);
	ck_assert(says("{\"account\":\"j\xc3\xa4ne\",\"leader\":3}"));
	ck_assert_int_eq(ask("GET /cluster/owner/", NULL), 400);
	ck_assert_int_eq(ask("POST /cluster", "{}"), 405);
	ck_assert_int_eq(ask("GET /clusters", NULL), 404);
	ck_assert_int_eq(ask("GET /cluster/other", NULL), 404);
}
END_TEST

START_TEST(what_an_operator_wants_is_passed_on)
{
	ck_assert_int_eq(ask("POST /cluster/nodes/12", "{\"state\":\"draining\"}"), 204);
	ck_assert_int_eq(last_wish.kind, ADMIN_WISH_DRAINING);
	ck_assert_uint_eq(last_wish.node, 12);
	ck_assert_int_eq(ask("POST /cluster/nodes/12", "{\"state\":\"lost\"}"), 204);
	ck_assert_int_eq(last_wish.kind, ADMIN_WISH_LOST);
	ck_assert_int_eq(ask("POST /cluster/accept", "{}"), 204);
	ck_assert_int_eq(last_wish.kind, ADMIN_WISH_ACCEPT);
	ck_assert_ptr_null(last_wish.etcd);
	ck_assert_int_eq(ask("POST /cluster/accept", "{\"etcd\":\"https://10.0.0.2:7147\"}"), 204);
	ck_assert_str_eq(wished_etcd, "https://10.0.0.2:7147");
	ck_assert_int_eq(ask("POST /cluster/accept", "{\"etcd\":7147}"), 400);
	ck_assert_int_eq(ask("POST /cluster/finalize", "{}"), 204);
	ck_assert_int_eq(last_wish.kind, ADMIN_WISH_FINALIZE);

	ck_assert_int_eq(ask("GET /cluster/nodes/12", NULL), 405);
	ck_assert_int_eq(ask("GET /cluster/accept", NULL), 405);
	ck_assert_int_eq(ask("POST /cluster/nodes/12", "{\"state\":\"dead\"}"), 400);
	ck_assert_int_eq(ask("POST /cluster/nodes/12", "draining"), 400);
	ck_assert_int_eq(ask("POST /cluster/nodes/0", "{\"state\":\"removed\"}"), 404);
	ck_assert_int_eq(ask("POST /cluster/nodes/12x", "{\"state\":\"removed\"}"), 404);
	ck_assert_int_eq(ask("POST /cluster/nodes/4294967296", "{\"state\":\"removed\"}"), 404);

	wish_result = ERR_BAD_INPUT;
	ck_assert_int_eq(ask("POST /cluster/nodes/12", "{\"state\":\"removed\"}"), 409);
	ck_assert(says("it still holds partitions"));
	wish_result = ERR_NOT_FOUND;
	ck_assert_int_eq(ask("POST /cluster/nodes/12", "{\"state\":\"member\"}"), 404);
	wish_result = ERR_TIMED_OUT;
	ck_assert_int_eq(ask("POST /cluster/finalize", "{}"), 503);
	wish_result = ERR_UNSUPPORTED;
	ck_assert_int_eq(ask("POST /cluster/finalize", "{}"), 409);
}
END_TEST

START_TEST(requests_do_not_wait_for_each_other)
{
	int fd = dial();

	fake.hold = true;
	send_request(fd, "DELETE /accounts/joe", "", NULL);
	while (!fake.held)
		(void)usleep(1000);
	ck_assert_int_eq(ask("GET /healthz", NULL), 200);
	fake.hold = false;
	static struct message wake;
	wake = (struct message){ .deliver = answer_message };
	ck_assert_int_eq(loop_post_one(loop, &wake), OK);
	ck_assert_int_eq(read_reply(fd), 204);
}
END_TEST

START_TEST(clients_and_server_may_go_away_meanwhile)
{
	static struct message wake;
	int fd = dial();

	fake.hold = true;
	send_request(fd, "DELETE /accounts/joe", "", NULL);
	while (!fake.held)
		(void)usleep(1000);
	admin_close(&admin);
	(void)read_reply(fd);
	wake = (struct message){ .deliver = answer_message };
	ck_assert_int_eq(loop_post_one(loop, &wake), OK);
}
END_TEST

/* The wait counts toward their deadlines (O11). With _i == 1, the listener closes meanwhile. */
START_TEST(lengthy_requests_take_turns)
{
	static struct message release;
	int fds[3 * EXCHANGE_TURNS];

	fake.hold = true;
	for (size_t i = 0; i < G_N_ELEMENTS(fds); i++) {
		fds[i] = dial();
		send_request(fds[i],
			     i % 2 ? "GET /accounts/joe/trace" : "GET /accounts/joe/history", "",
			     NULL);
	}
	while (fake.history_reads < EXCHANGE_TURNS)
		(void)usleep(1000);
	for (int i = 0; i < 5; i++) /* Each takes the same path as the requests before it. */
		ck_assert_int_eq(ask("GET /accounts/joe/names", NULL), 200);
	ck_assert_uint_eq(fake.history_reads, EXCHANGE_TURNS);
	uint64_t arrived_ms = clock_boot_ms();

	await(clock_boot_ms() > arrived_ms + 20);
	if (_i == 1)
		admin_close(&admin);
	release = (struct message){ .deliver = release_histories };
	ck_assert_int_eq(loop_post_one(loop, &release), OK);
	for (size_t i = 0; i < G_N_ELEMENTS(fds); i++)
		ck_assert_int_eq(read_reply(fds[i]) == 200, _i == 0);
	/* The loop must not stop before each history has read its events and its flags. */
	while (fake.history_answers < 2 * fake.history_reads)
		(void)usleep(1000);
	ck_assert_uint_le(fake.latest_command_ms, arrived_ms);
}
END_TEST

/* A partition may answer reads, but commit nothing (R16). With _i == 1, the listener closes. */
START_TEST(a_request_that_waits_for_its_audit_entry_has_no_turn)
{
	static struct message release;
	int fds[2 * EXCHANGE_TURNS];

	router_takes_audit_entries = true;
	for (size_t i = 0; i < G_N_ELEMENTS(fds); i++) {
		fds[i] = dial();
		send_request(fds[i],
			     i % 2 ? "GET /accounts/joe/trace" : "GET /accounts/joe/history", "",
			     NULL);
	}
	await(fake.audit_entry_count == G_N_ELEMENTS(fds));
	if (_i == 1)
		admin_close(&admin);
	release = (struct message){ .deliver = release_audit_entries };
	ck_assert_int_eq(loop_post_one(loop, &release), OK);
	for (size_t i = 0; i < G_N_ELEMENTS(fds); i++)
		ck_assert_int_eq(read_reply(fds[i]) == 200, _i == 0);
	router_takes_audit_entries = false;
}
END_TEST

START_TEST(a_port_is_taken_once)
{
	const struct admin_options o = { .address = "127.0.0.1", .port = admin_port(admin) };
	const struct admin_options bad = { .address = "localhost" };
	struct admin *other = NULL;

	ck_assert_int_eq(admin_open(&o, &other), ERR_EXISTS);
	ck_assert_int_eq(admin_open(&bad, &other), ERR_BAD_INPUT);
	ck_assert_ptr_null(other);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("admin");
	TCase *t = tcase_create("admin");

	log_set_level(LOG_LEVEL_ERROR);
	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, health_ready_metrics_status);
	tcase_add_test(t, accounts_are_listed_by_name);
	tcase_add_test(t, accounts_are_made_changed_deleted);
	tcase_add_test(t, what_is_refused);
	tcase_add_test(t, what_the_cluster_is_is_shown);
	tcase_add_test(t, what_an_operator_wants_is_passed_on);
	tcase_add_test(t, requests_do_not_wait_for_each_other);
	tcase_add_test(t, clients_and_server_may_go_away_meanwhile);
	tcase_add_loop_test(t, lengthy_requests_take_turns, 0, 2);
	tcase_add_loop_test(t, a_request_that_waits_for_its_audit_entry_has_no_turn, 0, 2);
	tcase_add_test(t, a_port_is_taken_once);
	suite_add_tcase(suite, t);
	SRunner *r = srunner_create(suite);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
