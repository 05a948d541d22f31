/* play.h: whole IMAP sessions in a test: bytes in, bytes out, no sockets, no threads. Include it
 * once in a test program, and name that in CMakeLists.txt. */
#ifndef TESTS_UNIT_PLAY_H
#define TESTS_UNIT_PLAY_H

#include "tests/unit/fake_conn.h"
#include "tests/unit/play_node.h"
#include "tests/unit/play_office.h"
#include "tests/unit/play_world.h"

#include "server/imap/command/commands.h"
#include "server/imap/session/session.h"

#include <check.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>

static struct loop *play_loop; /* whose connections need not move */
static struct front *play_front;
static struct imap_service *play_service;
static struct conn *play_conns[16];
static unsigned play_count;

static void play_begin(void)
{
	play_office_open();
	play_node_begin(&play_office);
	world_begin();
	play_loop = play_node_loop(0);
	play_front = play_node_front(0);
	play_service = imap_service_create(NULL);
	play_count = 0;
}

static void play_end(void)
{
	for (unsigned i = 0; i < play_count; i++)
		fake_conn_die(play_conns[i]);
	fake_hold(false);
	fake_run();
	for (unsigned i = 0; i < play_count; i++)
		fake_conn_free(play_conns[i]);
	ck_assert_uint_eq(front_clients(play_front), 0);
	play_office_close();
	play_node_end();
	imap_service_free(&play_service);
}

static struct conn *play_connect(void)
{
	struct conn *c = fake_conn_open(play_loop, &dialog_handler, &play_service->dialog);

	play_conns[play_count++] = c;
	return c;
}

/* The client says it; everything that follows happens. */
static void say(struct conn *c, const char *text)
{
	fake_conn_send(c, span_str(text));
	fake_run();
}

#define expect(c, text) ck_assert_str_eq(fake_conn_take(c), (text))
#define expect_part(c, text) \
	do { \
		const char *got_ = fake_conn_take(c); \
		ck_assert_msg(strstr(got_, (text)) != NULL, "no '%s' in '%s'", (text), got_); \
	} while (0)
#define talk(c, text, answer) \
	do { \
		say((c), (text)); \
		expect((c), (answer)); \
	} while (0)

__attribute__((unused)) static struct conn *play_login(void)
{
	struct conn *c = play_connect();

	say(c, "l LOGIN alice right\r\n");
	expect_part(c, "\r\nl OK [CAPABILITY IMAP4rev1 ");
	return c;
}

/* Logged in, and with INBOX selected, whatever that says. */
__attribute__((unused)) static struct conn *play_select(void)
{
	struct conn *c = play_login();

	say(c, "s SELECT INBOX\r\n");
	expect_part(c, "\r\ns OK [READ-WRITE] SELECT completed\r\n");
	return c;
}

__attribute__((unused)) static struct conn *play_select_qresync(void)
{
	struct conn *c = play_login();

	say(c, "e ENABLE QRESYNC\r\ns SELECT INBOX\r\n");
	expect_part(c, "\r\ns OK [READ-WRITE] SELECT completed\r\n");
	return c;
}

static int play_run(Suite *s)
{
	SRunner *r = srunner_create(s);

	srunner_set_fork_status(r, CK_NOFORK);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

#endif
