/* test_managesieve.c: ManageSieve over a socket, with a whole node behind it; only the worker that
 * looks at scripts is played by the test. */
#include "front_fixture.h"

#include "server/auth/auth.h"
#include "server/auth/scram.h"
#include "server/dialog/account_sessions.h"
#include "server/dialog/dialog.h"
#include "server/managesieve/managesieve.h"
#include "server/net/net.h"
#include "server/sieve/scripts.h"
#include "server/sieve/sieve.h"
#include "storage/base/mem.h"

#include <sys/socket.h>
#include <unistd.h>

static struct net *net;
static struct auth *auth;
static struct account_sessions *accounts;
static struct managesieve *service;
static int fd = -1;
static struct buf got; /* from the server */

/* ---- the worker ---- */

struct sieve_check {
	struct loop_deferred deferred;
	struct span script;
	void (*done)(void *data, enum sieve_verdict v, struct span text);
	void *data;
};
static unsigned checks; /* under way */
static bool hold;
static struct sieve_check *held; /* the last one */

static void answer_check(struct loop_deferred *d)
{
	struct sieve_check *c = (struct sieve_check *)d, was = *c;
	struct span s = c->script;

	free(c);
	checks--;
	if (memmem(s.at, s.bytes, "wrong", 5) != NULL)
		was.done(was.data, SIEVE_BAD, span_str("line 1: error\nline 2: error"));
	else if (memmem(s.at, s.bytes, "odd", 3) != NULL)
		was.done(was.data, SIEVE_GOOD, span_str("line 1: warning"));
	else
		was.done(was.data, SIEVE_GOOD, span_str(""));
}

struct sieve_check *sieve_check(struct sieve *s, struct loop *l, const char *account,
				struct span script,
				void (*done)(void *data, enum sieve_verdict v, struct span text),
				void *data)
{
	struct sieve_check *c = mem_zalloc(1, sizeof(*c));
	(void)s;
	(void)account;

	*c = (struct sieve_check){ .script = script, .done = done, .data = data };
	checks++;
	held = c;
	if (!hold)
		loop_defer(l, &c->deferred, answer_check);
	return c;
}

void sieve_check_drop(struct sieve_check **c)
{
	if (*c != NULL) {
		loop_undefer(f.loop, &(*c)->deferred);
		checks--;
	}
	free(*c);
	*c = NULL;
}

const char *sieve_extensions(const struct sieve *s)
{
	(void)s;
	return "fileinto vacation";
}

unsigned sieve_redirects_max(const struct sieve *s)
{
	(void)s;
	return 4;
}

/* ---- the client ---- */

static void turn(void)
{
	char bytes[65536];
	ssize_t n;

	(void)uv_run(loop_uv(f.loop), UV_RUN_NOWAIT);
	while (fd >= 0 && (n = read(fd, bytes, sizeof(bytes))) > 0)
		buf_put(&got, bytes, (size_t)n);
}

static void send_all(struct span s)
{
	while (s.bytes > 0) {
		ssize_t n = write(fd, s.at, s.bytes);

		if (n > 0)
			s = span_of(s.at + n, s.bytes - (size_t)n);
		turn();
	}
}

/* What the server says from now on, up to this text. */
static const char *until(const char *end)
{
	static struct buf text;
	char *at = NULL;

	while (at == NULL) {
		turn();
		at = got.bytes == 0 ? NULL : memmem(got.at, got.bytes, end, strlen(end));
	}
	size_t n = (size_t)(at - got.at) + strlen(end);
	buf_reset(&text);
	buf_put(&text, got.at, n);
	buf_putc(&text, '\0');
	buf_drop_front(&got, n);
	return text.at;
}

static void expect(const char *command, const char *answer)
{
	send_all(span_str(command));
	const char *said = until(answer);
	ck_assert_msg(strcmp(said, answer) == 0, "to %s:\n%s", command, said);
}

static void make_account(void)
{
	Tm__CreateAccount c = TM__CREATE_ACCOUNT__INIT;
	struct scram_verifiers v;
	struct arena a;

	arena_init(&a);
	ck_assert_int_eq(scram_make_verifiers(span_str("pencil"), 4096, true, &v), OK);
	c.n_verifiers = scram_to_messages(&v, &a, &c.verifiers);
	send_op(TM__OP__WHAT_CREATE_ACCOUNT, &c);
	arena_free(&a);
}

static void setup(void)
{
	const struct auth_options o = { .mechanisms = AUTH_ALL,
					.plaintext_on_loopback = true,
					.iterations = 4096,
					.failure_delay_ms = 50,
					.failure_delay_max_ms = 100,
					.cores = 1 };
	int fds[2];

	make_dir();
	ck_assert_int_eq(auth_create(&o, &auth), OK);
	f.options = (struct front_options){ .auth = auth };
	start();
	ck_assert_int_eq(net_create(&f.loop, 1, &net), OK);
	accounts = account_sessions_new(NULL);
	service = managesieve_create(&(struct managesieve_options){ .accounts = accounts });
	make_account();
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	fd = fds[0];
	ck_assert_ptr_nonnull(conn_open(f.loop, fds[1], &dialog_handler, service, NULL));
}

static void hang_up(void)
{
	if (fd >= 0)
		(void)close(fd);
	fd = -1;
	while (front_clients(f.front) > 0)
		(void)uv_run(loop_uv(f.loop), UV_RUN_ONCE);
}

static void teardown(void)
{
	hang_up();
	ck_assert_uint_eq(checks, 0);
	auth_free(&auth);
	stop();
	managesieve_free(&service);
	account_sessions_free(&accounts);
	net_free(&net);
	buf_free(&got);
	remove_dir();
}

static void login(void)
{
	(void)until("OK \"Tidemark ready\"\r\n");
	/* ann, pencil */
	expect("AUTHENTICATE \"PLAIN\" \"AGFubgBwZW5jaWw=\"\r\n", "OK \"Logged in\"\r\n");
}

START_TEST(who_may_do_what)
{
	const char *said = until("OK \"Tidemark ready\"\r\n");

	ck_assert_ptr_nonnull(strstr(said, "\"SIEVE\" \"fileinto vacation\"\r\n"));
	ck_assert_ptr_nonnull(strstr(said, "\"SASL\" \"PLAIN "));
	ck_assert_ptr_nonnull(strstr(said, "\"VERSION\" \"1.0\"\r\n"));
	ck_assert_ptr_null(strstr(said, "OWNER"));
	expect("LISTSCRIPTS\r\n", "NO \"Authenticate first\"\r\n");
	expect("AUTHENTICATE \"PLAIN\" \"AGFubgBwZW5jaWxz\"\r\n",
	       "NO \"Authentication failed\"\r\n");
	expect("AUTHENTICATE \"PLAIN\"\r\n", "\"\"\r\n");
	expect("\"*\"\r\n", "NO \"Authentication cancelled\"\r\n");
	expect("AUTHENTICATE \"PLAIN\"\r\n", "\"\"\r\n");
	expect("\"*\" \"*\"\r\n", "NO \"Malformed authentication response\"\r\n");
	expect("AUTHENTICATE \"PLAIN\"\r\n", "\"\"\r\n");
	expect("{16+}\r\nAGFubgBwZW5jaWw=\r\n", "OK \"Logged in\"\r\n");
	expect("AUTHENTICATE \"PLAIN\"\r\n", "NO \"Already authenticated\"\r\n");
	send_all(span_str("CAPABILITY\r\n"));
	said = until("OK \"Capabilities listed\"\r\n");
	ck_assert_ptr_nonnull(strstr(said, "\"OWNER\" \"ann\"\r\n"));
	expect("UNAUTHENTICATE\r\n", "OK \"Logged out\"\r\n");
	expect("UNAUTHENTICATE\r\n", "NO \"Authenticate first\"\r\n");
	expect("LOGOUT\r\n", "OK \"Logged out\"\r\n");
}
END_TEST

START_TEST(scripts_are_looked_at_first)
{
	login();
	expect("PUTSCRIPT \"a\" \"wrong\"\r\nLISTSCRIPTS\r\n",
	       "NO {34}\r\na: line 1: error\r\na: line 2: error\r\nOK \"Scripts listed\"\r\n");
	expect("CHECKSCRIPT \"wrong\"\r\n", "NO {28}\r\nline 1: error\r\nline 2: error\r\n");
	expect("CHECKSCRIPT \"odd\"\r\n", "OK (WARNINGS) \"line 1: warning\"\r\n");
	expect("PUTSCRIPT \"a\" \"odd\"\r\nSETACTIVE \"a\"\r\nLISTSCRIPTS\r\n",
	       "OK (WARNINGS) \"line 1: warning\"\r\nOK \"Active script changed\"\r\n"
	       "\"a\" ACTIVE\r\nOK \"Scripts listed\"\r\n");
	expect("PUTSCRIPT \"a\" \"wrong\"\r\nGETSCRIPT \"a\"\r\n",
	       "NO {34}\r\na: line 1: error\r\na: line 2: error\r\n"
	       "{3}\r\nodd\r\nOK \"Script retrieved\"\r\n");
	expect("CHECKSCRIPT \"\"\r\n", "OK \"The script is valid\"\r\n");
}
END_TEST

START_TEST(what_is_too_big_is_read_away)
{
	static char big[SCRIPT_MAX_BYTES + 1];
	char head[64];

	login();
	memset(big, '#', sizeof(big));
	(void)snprintf(head, sizeof(head), "PUTSCRIPT \"a\" {%zu+}\r\n", sizeof(big));
	send_all(span_str(head));
	send_all(span_of(big, sizeof(big)));
	expect("\r\n", "NO (QUOTA/MAXSIZE) \"The script is too big\"\r\n");
	(void)snprintf(head, sizeof(head), "PUTSCRIPT \"a\" {%d+}\r\n", 5000000);
	send_all(span_str(head));
	for (int i = 0; i < 5000000 / 50000; i++)
		send_all(span_of(big, 50000));
	expect("\r\nNOOP \"here\"\r\n", "NO (QUOTA/MAXSIZE) \"The script is too big\"\r\n"
					"OK (TAG \"here\") \"Done\"\r\n");
	(void)snprintf(head, sizeof(head), "PUTSCRIPT \"a\" {%zu+}\r\n", sizeof(big) - 1);
	send_all(span_str(head));
	send_all(span_of(big, sizeof(big) - 1));
	expect("\r\n", "OK \"Script stored\"\r\n");
	expect("NOOP {999999999+}\r\n", "BYE (QUOTA/MAXSIZE) \"The literal is too big\"\r\n");
}
END_TEST

START_TEST(a_connection_that_ends_waits_for_nothing)
{
	login();
	hold = true;
	send_all(span_str("PUTSCRIPT \"a\" \"keep;\"\r\n"));
	while (checks == 0)
		turn();
	net_drop_all(f.loop);
	hang_up();
	hold = false;
}
END_TEST

START_TEST(a_stop_comes_after_the_answer)
{
	login();
	hold = true;
	send_all(span_str("PUTSCRIPT \"a\" \"keep;\"\r\n"));
	while (checks == 0)
		turn();
	hold = false;
	front_stop(f.front, false);
	loop_defer(f.loop, &held->deferred, answer_check);
	expect("", "OK \"Script stored\"\r\n"
		   "BYE (TRYLATER) \"The server is shutting down\"\r\n");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("managesieve");
	TCase *t = tcase_create("all");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, who_may_do_what);
	tcase_add_test(t, scripts_are_looked_at_first);
	tcase_add_test(t, what_is_too_big_is_read_away);
	tcase_add_test(t, a_connection_that_ends_waits_for_nothing);
	tcase_add_test(t, a_stop_comes_after_the_answer);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
