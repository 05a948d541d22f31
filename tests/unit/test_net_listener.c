/* Who is let in: limits, who has not logged in, ports, and the end of file descriptors. */
#include "tests/unit/await.h"
#include "tests/unit/net_harness.h"

#include "server/net/net_private.h"

#include <arpa/inet.h>
#include <sys/resource.h>

static struct server server;

START_TEST(limits)
{
	struct client c[3], over = { 0 };

	server_start(&server, 2);
	net_set_limits(server.net, 10, 3);
	for (int i = 0; i < 3; i++)
		client_open(&c[i], listener_port(server.plain), NULL);
	over.fd = socket_to(listener_port(server.plain));
	client_expect(&over, "* BYE too many\r\n");
	client_expect_end(&over);
	client_close(&over);
	client_close(&c[0]);
	struct net_figures f;
	for (int i = 0; i < 5000; i++) {
		net_figures(server.net, &f);
		if (f.connections == 2)
			break;
		usleep(1000);
	}
	client_open(&c[0], listener_port(server.plain), NULL);
	net_set_limits(server.net, 3, 10);
	over = (struct client){ .fd = socket_to(listener_port(server.plain)) };
	client_expect(&over, "* BYE too many\r\n");
	client_close(&over);
	net_figures(server.net, &f);
	ck_assert_uint_eq(f.refused, 2);
	ck_assert_uint_eq(f.accepted, 4);
	for (int i = 0; i < 3; i++)
		client_close(&c[i]);
	server_stop(&server);
}
END_TEST

static union net_address from(const char *address)
{
	union net_address a = { .family = AF_INET };

	if (inet_pton(AF_INET, address, &a.v4.sin_addr) != 1) {
		a.family = AF_INET6;
		ck_assert_int_eq(inet_pton(AF_INET6, address, &a.v6.sin6_addr), 1);
	}
	return a;
}

/* Who has not logged in counts against a lower limit, but not where everybody comes from. */
START_TEST(strangers)
{
	static const char *const trusted[] = { "127.0.0.1", "::1", "10.1.2.3" };
	union net_address a = from("192.0.2.1"), b = from("192.0.2.2");
	struct net_guest g[4], one;
	struct net_figures f;
	struct network webmail;
	struct loop *loop;
	struct net *net;

	ck_assert_int_eq(loop_create(0, &loop), OK);
	ck_assert_int_eq(net_create(&loop, 1, &net), OK);
	net_set_limits(net, 100, 4);
	net_set_strangers(net, 2);
	ck_assert_int_eq(network_parse(span_str("10.0.0.0/8"), &webmail), OK);
	net_set_trusted(net, &webmail, 1);

	ck_assert(net_admit(net, &a, true, &g[0]) && net_admit(net, &a, true, &g[1]));
	ck_assert(!net_admit(net, &a, true, &one));
	ck_assert(net_admit(net, &b, true, &one)); /* another address */
	net_leave(net, &b, &one);
	ck_assert(net_admit(net, &a, false, &g[2])); /* nobody logs in there: LMTP */
	net_know(net, &a, &g[0]);
	net_know(net, &a, &g[0]);
	ck_assert(net_admit(net, &a, true, &g[3]));
	ck_assert(!net_admit(net, &a, false, &one)); /* four in all */
	for (int i = 0; i < 4; i++)
		net_leave(net, &a, &g[i]);
	for (int i = 0; i < 3; i++) {
		union net_address t = from(trusted[i]);

		for (int k = 0; k < 4; k++)
			ck_assert(net_admit(net, &t, true, &g[k]) && g[k].trusted);
		for (int k = 0; k < 4; k++)
			net_leave(net, &t, &g[k]);
	}
	net_figures(net, &f);
	ck_assert_uint_eq(f.connections, 0);
	ck_assert_uint_eq(f.refused, 2);
	ck_assert_uint_eq(f.refused_strangers, 1);
	loop_stop(loop);
	loop_run(loop);
	net_free(&net);
	loop_destroy(&loop);
}
END_TEST

START_TEST(ports_are_exclusive)
{
	struct sockaddr_in at = { .sin_family = AF_INET };
	struct listener *other = NULL;
	struct listener_options o = { .address = "127.0.0.1", .handler = &visit_handler };
	int on = 1;

	server_start(&server, 4);
	struct loop *loop;
	struct net *net;
	ck_assert_int_eq(loop_create(0, &loop), OK);
	ck_assert_int_eq(net_create(&loop, 1, &net), OK);
	o.port = listener_port(server.plain);
	ck_assert_int_eq(listener_open(net, &o, &other), ERR_EXISTS);
	o.address = "0.0.0.0";
	ck_assert_int_eq(listener_open(net, &o, &other), ERR_EXISTS);
	o.address = "localhost";
	ck_assert_int_eq(listener_open(net, &o, &other), ERR_BAD_INPUT);
	o.address = "192.0.2.1";
	ck_assert_int_eq(listener_open(net, &o, &other), ERR_BAD_INPUT);
	o.address = "::";
	o.port = 0;
	ck_assert_int_eq(listener_open(net, &o, &other), OK);
	ck_assert_uint_ne(listener_port(other), 0);
	loop_destroy(&loop);
	listener_free(&other);
	net_free(&net);

	/* Nor can a stranger share it. */
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	at.sin_port = htons(listener_port(server.plain));
	ck_assert_int_ne(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	close(fd);

	/* All loops accept. */
	unsigned seen = 0;
	for (int i = 0; i < 200 && seen != 15; i++) {
		struct client c;

		client_open(&c, listener_port(server.plain), NULL);
		client_say(&c, "WHO\r\n");
		seen |= 1u << (strstr(client_line(&c), "loop=")[5] - '0');
		client_close(&c);
	}
	ck_assert_uint_eq(seen, 15);

	struct client c;
	uint16_t port = listener_port(server.plain);
	client_open(&c, port, NULL);
	listener_stop(server.plain);
	at.sin_port = htons(port);
	int rc = 0;
	for (int i = 0; i < 500 && rc == 0; i++) { /* it happens soon */
		usleep(10000);
		fd = socket(AF_INET, SOCK_STREAM, 0);
		rc = connect(fd, (struct sockaddr *)&at, sizeof(at));
		close(fd);
	}
	ck_assert_int_ne(rc, 0);
	client_say(&c, "ECHO 2\r\nok"); /* who is there stays */
	client_expect(&c, "ok");
	client_close(&c);
	server_stop(&server);
}
END_TEST

START_TEST(out_of_descriptors)
{
	struct rlimit before, low;
	struct loop_figures f0, f1;
	struct client c;
	int fds[16];

	server_start(&server, 1);
	getrlimit(RLIMIT_NOFILE, &before);
	for (int i = 0; i < 16; i++)
		fds[i] = socket(AF_INET, SOCK_STREAM, 0);
	low = before;
	low.rlim_cur = (rlim_t)fds[15] + 1; /* not one more */
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_port = htons(listener_port(server.plain)) };
	at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	setrlimit(RLIMIT_NOFILE, &low);
	ck_assert_int_eq(connect(fds[0], (struct sockaddr *)&at, sizeof(at)), 0);
	struct net_figures n;
	await((net_figures(server.net, &n), n.accept_failures > 0));
	loop_figures(server.loops[0], &f0);
	usleep(300000);
	loop_figures(server.loops[0], &f1);
	ck_assert_uint_lt(f1.turns - f0.turns, 30); /* it does not spin */
	setrlimit(RLIMIT_NOFILE, &before);
	memset(&c, 0, sizeof(c));
	c.fd = fds[0];
	client_expect(&c, "HELLO\r\n"); /* and goes on by itself */
	client_close(&c);
	for (int i = 1; i < 16; i++)
		close(fds[i]);
	server_stop(&server);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net_listener");
	TCase *t = tcase_create("net_listener");

	signal(SIGPIPE, SIG_IGN);
	tcase_set_timeout(t, 120);
	tcase_add_test(t, limits);
	tcase_add_test(t, strangers);
	tcase_add_test(t, ports_are_exclusive);
	tcase_add_test(t, out_of_descriptors);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
