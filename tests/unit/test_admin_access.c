/* Who may do what at the admin port: root, other users of the machine, and who has the token. */
#include "tests/unit/admin_fixture.h"
#include "tests/unit/skip.h"

#include "server/admin/peer_user.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/un.h>

static const char *const for_operators[] = {
	"GET /accounts",          "DELETE /accounts/joe", "GET /cluster",
	"GET /cluster/owner/joe", "POST /cluster/accept", "GET /anything/else",
};

START_TEST(another_user_of_this_machine_sees_health_only)
{
	opener_of_sockets = STRANGER;
	ck_assert_int_eq(ask("GET /healthz", NULL), 200);
	ck_assert_int_eq(ask("GET /readyz", NULL), 200);
	ck_assert_int_eq(ask("GET /metrics", NULL), 200);
	ck_assert_int_eq(ask("GET /status", NULL), 200);
	for (size_t i = 0; i < sizeof(for_operators) / sizeof(for_operators[0]); i++)
		ck_assert_msg(ask(for_operators[i], NULL) == 401, "%s: %s", for_operators[i],
			      reply.at);
	ck_assert(says("WWW-Authenticate: Bearer\r\n"));
	ck_assert_int_eq(ask("PUT /accounts/joe", "{\"password\":\"secret\"}"), 401);
	ck_assert_int_eq(ask("POST /accounts", "{\"name\":\"jim\",\"password\":\"secret\"}"), 401);
	ck_assert_str_eq(fake.last, "");
}
END_TEST

/* Gives the token of the file, with its last character changed if `wrong`. */
static int ask_with_token(const char *line, const char *scheme, bool wrong)
{
	char token[100] = "", headers[200];
	FILE *f = fopen(token_file, "re");

	ck_assert_ptr_nonnull(f);
	ck_assert_int_eq(fscanf(f, "%99s", token), 1);
	(void)fclose(f);
	if (wrong)
		token[strlen(token) - 1] ^= 1;
	(void)snprintf(headers, sizeof(headers), "Authorization: %s%s\r\n", scheme, token);
	return ask_with(line, headers, NULL);
}

START_TEST(who_has_the_token_may_do_everything)
{
	struct stat st;

	opener_of_sockets = STRANGER;
	ck_assert_int_eq(ask_with("GET /accounts", "Authorization: Bearer \r\n", NULL), 401);
	ck_assert_int_eq(admin_make_token(token_file), OK);
	ck_assert_int_eq(stat(token_file, &st), 0);
	ck_assert_uint_eq(st.st_mode & 07777, 0600);
	ck_assert_int_eq(ask_with_token("GET /accounts", "Bearer ", false), 200);
	ck_assert_int_eq(ask_with_token("DELETE /accounts/joe", "bearer ", false), 204);
	ck_assert_int_eq(ask_with_token("GET /accounts", "Bearer ", true), 401);
	ck_assert_int_eq(ask_with_token("GET /accounts", "Basic ", false), 401);
	ck_assert_int_eq(ask_with_token("GET /accounts", "", false), 401);

	FILE *f = fopen(token_file, "we"); /* one that could be guessed opens nothing */
	ck_assert_int_eq(fputs("secret\n", f), 1);
	(void)fclose(f);
	ck_assert_int_eq(ask_with_token("GET /accounts", "Bearer ", false), 401);
}
END_TEST

START_TEST(a_token_stays_over_restarts)
{
	char a[100], b[100];

	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(admin_make_token(token_file), OK);
		FILE *f = fopen(token_file, "re");
		ck_assert_ptr_nonnull(fgets(i == 0 ? a : b, sizeof(a), f));
		(void)fclose(f);
	}
	ck_assert_str_eq(a, b);
	ck_assert_uint_eq(strlen(a), 65);
	ck_assert_int_eq(admin_make_token("/nowhere/token"), ERR_IO);
}
END_TEST

START_TEST(a_page_of_somebody_else_gets_nowhere)
{
	static const char *const good[] = { "localhost",   "LocalHost:1080", "127.0.0.1",
					    "127.1.2.3:9", "[::1]:1080",     "[::1]" };
	static const char *const bad[] = {
		"evil.example",           "evil.example:1080", "localhost.evil",
		"127.0.0.1.evil.example", "10.0.0.1",          "[::2]",
		"127.0.0.1:80@evil",      "[::1]evil",         ""
	};
	static const char *const types[] = { "text/plain", "application/x-www-form-urlencoded",
					     "application/jsonp", "" };
	char headers[100];

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		(void)snprintf(headers, sizeof(headers), "Host: %s\r\n", good[i]);
		ck_assert_msg(ask_with("GET /accounts", headers, NULL) == 200, "%s", good[i]);
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		(void)snprintf(headers, sizeof(headers), "Host: %s\r\n", bad[i]);
		ck_assert_msg(ask_with("GET /accounts", headers, NULL) == 403, "%s", bad[i]);
		ck_assert_int_eq(ask_with("GET /metrics", headers, NULL), 200);
	}
	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		(void)snprintf(headers, sizeof(headers), "Content-Type: %s\r\n", types[i]);
		ck_assert_msg(ask_with("PUT /accounts/joe", headers, "{\"password\":\"a\"}") == 415,
			      "%s: %s", types[i], reply.at);
	}
	ck_assert_str_eq(fake.last, "");
	ck_assert_int_eq(ask_with("PUT /accounts/joe",
				  "Content-Type: Application/JSON; charset=utf-8\r\n",
				  "{\"password\":\"a\"}"),
			 204);
	ck_assert_int_eq(ask("POST /cluster/finalize", NULL), 204);
}
END_TEST

static int dial_socket(void)
{
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	(void)snprintf(at.sun_path, sizeof(at.sun_path), "%s", socket_file);
	ck_assert_int_eq(connect(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	return fd;
}

START_TEST(a_socket_of_its_own_needs_no_more)
{
	struct admin_options o;
	struct admin *second = NULL, *third = NULL;
	struct stat st;

	options_for_all(&o);
	o.socket = socket_file;
	ck_assert_int_eq(admin_open(&o, &second), OK);
	ck_assert_int_eq(stat(socket_file, &st), 0);
	ck_assert_uint_eq(st.st_mode, S_IFSOCK | 0600);
	int fd = dial_socket();
	send_request(fd, "GET /accounts", "Host: tidemark\r\n", NULL);
	ck_assert_int_eq(read_reply(fd), 200);
	ck_assert_int_eq(admin_open(&o, &third), ERR_EXISTS);
	admin_close(&second);
	ck_assert_int_eq(access(socket_file, F_OK), -1);
}
END_TEST

START_TEST(what_a_killed_server_left_behind_is_replaced)
{
	struct admin_options o;
	struct admin *second = NULL;
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	(void)snprintf(at.sun_path, sizeof(at.sun_path), "%s", socket_file);
	ck_assert_int_eq(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	(void)close(fd);
	options_for_all(&o);
	o.socket = socket_file;
	ck_assert_int_eq(admin_open(&o, &second), OK);
	admin_close(&second);
	(void)close(creat(socket_file, 0600)); /* a file is not ours to remove */
	ck_assert_int_eq(admin_open(&o, &second), ERR_EXISTS);
	ck_assert_int_eq(unlink(socket_file), 0);
}
END_TEST

START_TEST(a_port_may_have_open_pages_only)
{
	struct admin_options o;

	admin_close(&admin);
	options_for_all(&o);
	o.only_open_pages = true;
	ck_assert_int_eq(admin_open(&o, &admin), OK);
	ck_assert_int_eq(ask("GET /metrics", NULL), 200);
	for (size_t i = 0; i < sizeof(for_operators) / sizeof(for_operators[0]); i++)
		ck_assert_int_eq(ask(for_operators[i], NULL), 404);
}
END_TEST

/* Both ends of a connection; the one that calls is a stranger's. */
static void connect_two(int family, int *ret_server, int *ret_client)
{
	struct sockaddr_in6 six = { .sin6_family = AF_INET6, .sin6_addr = in6addr_any };
	struct sockaddr_in four = { .sin_family = AF_INET };
	socklen_t n = sizeof(six);
	int l = socket(AF_INET6, SOCK_STREAM, 0);

	ck_assert_int_eq(bind(l, (struct sockaddr *)&six, n), 0);
	ck_assert_int_eq(listen(l, 1), 0);
	ck_assert_int_eq(getsockname(l, (struct sockaddr *)&six, &n), 0);
	six.sin6_addr = in6addr_loopback;
	four.sin_port = six.sin6_port;
	four.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	(void)setfsuid(STRANGER);
	*ret_client = socket(family, SOCK_STREAM, 0);
	(void)setfsuid(geteuid());
	if (family == AF_INET)
		ck_assert_int_eq(connect(*ret_client, (struct sockaddr *)&four, sizeof(four)), 0);
	else
		ck_assert_int_eq(connect(*ret_client, (struct sockaddr *)&six, sizeof(six)), 0);
	*ret_server = accept(l, NULL, NULL);
	(void)close(l);
}

START_TEST(the_kernel_knows_who_calls)
{
	static int (*const asks[])(int, uid_t *) = { peer_user, peer_user_of_table };
	static const int families[] = { AF_INET, AF_INET6 };
	int server, client;
	uid_t user;

	for (int i = 0; i < 4; i++) {
		connect_two(families[i / 2], &server, &client);
		user = 0;
		ck_assert_int_eq(asks[i % 2](server, &user), OK);
		ck_assert_uint_eq(user, STRANGER);
		ck_assert(!peer_is_local_and_closed(server));
		ck_assert_int_eq(shutdown(client, SHUT_WR), 0); /* it may wait for the answer */
		ck_assert_int_eq(asks[i % 2](server, &user), OK);
		ck_assert_uint_eq(user, STRANGER);
		(void)close(client); /* what is nobody's any more looks like root's */
		user = STRANGER;
		ck_assert_int_eq(asks[i % 2](server, &user), ERR_NOT_FOUND);
		ck_assert_uint_eq(user, STRANGER);
		ck_assert(peer_is_local_and_closed(server));
		(void)close(server);
	}
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("admin_access");
	TCase *t = tcase_create("admin");
	bool is_root = geteuid() == 0; /* Only root can play another user. */

	log_set_level(LOG_LEVEL_ERROR);
	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	add_test_if(is_root, "needs root", t, another_user_of_this_machine_sees_health_only);
	add_test_if(is_root, "needs root", t, who_has_the_token_may_do_everything);
	tcase_add_test(t, a_token_stays_over_restarts);
	tcase_add_test(t, a_page_of_somebody_else_gets_nowhere);
	tcase_add_test(t, a_socket_of_its_own_needs_no_more);
	tcase_add_test(t, what_a_killed_server_left_behind_is_replaced);
	tcase_add_test(t, a_port_may_have_open_pages_only);
	add_test_if(is_root, "needs root", t, the_kernel_knows_who_calls);
	suite_add_tcase(suite, t);
	SRunner *r = srunner_create(suite);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
