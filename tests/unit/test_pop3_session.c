/* POP3 when something fails: what is said, what is deleted, and what a session leaves that dies. */
#include "tests/unit/play.h"

#include "server/dialog/dialog.h"
#include "server/pop3/pop3.h"
#include "server/pop3/pop3_limits.h"

static struct pop3 *pop3;
static struct conn *c;

static void three_messages(void)
{
	play_begin();
	pop3 = pop3_create(&(struct pop3_options){ "mx", play_service->dialog.accounts, NULL });
	for (int i = 0; i < 3; i++)
		world_append("INBOX", i == 0 ? "\\Deleted" : "", "a: b\r\n\r\n.\r\n");
	c = play_conns[play_count++] = fake_conn_open(play_loop, &dialog_handler, pop3);
	expect(c, "+OK mx Tidemark POP3 ready\r\n");
}

static void end(void)
{
	play_end();
	pop3_free(&pop3);
}

static void log_in(void)
{
	talk(c, "USER alice\r\nPASS right\r\n", "+OK Send PASS\r\n+OK 3 messages (33 octets)\r\n");
}

/* INBOX, as IMAP sees it: UIDs and flags. */
static void inbox_is(const char *want)
{
	struct conn *imap = play_select();

	say(imap, "a FETCH 1:* (UID FLAGS)\r\n");
	expect_part(imap, want);
}

START_TEST(a_quit_that_cannot_delete_says_so)
{
	log_in();
	say(c, "DELE 2\r\nDELE 3\r\n");
	fake_conn_take(c);
	fake_fail_op(0, TM__OUTCOME__UNAVAILABLE);
	talk(c, "QUIT\r\n", "-ERR [SYS/TEMP] Some messages were not deleted, try again later\r\n");
	ck_assert(fake_conn_is_closed(c));
	inbox_is("* 3 FETCH (UID 3 FLAGS ");
}
END_TEST

START_TEST(a_quit_of_unknown_fate_says_so)
{
	log_in();
	say(c, "DELE 2\r\n");
	fake_conn_take(c);
	fake_hold(true);
	say(c, "QUIT\r\n");
	expect(c, "");
	fake_late();
	expect(c, "-ERR [SYS/TEMP] It is unknown whether the messages were deleted\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(who_has_said_quit_need_not_wait)
{
	log_in();
	say(c, "RETR 3\r\nDELE 2\r\n");
	fake_hold(true);
	say(c, "QUIT\r\n");
	fake_conn_die(c);
	fake_hold(false);
	fake_run();
	inbox_is("* 1 FETCH (UID 1 FLAGS (\\Recent \\Deleted))\r\n* 2 FETCH (UID 3 FLAGS (\\Recent "
		 "\\Seen))\r\na OK");
}
END_TEST

START_TEST(a_flag_that_cannot_be_set_keeps_nothing_from_being_deleted)
{
	log_in();
	say(c, "RETR 3\r\nDELE 2\r\n");
	fake_conn_take(c);
	fake_fail_op(0, TM__OUTCOME__UNAVAILABLE);
	talk(c, "QUIT\r\n", "+OK Bye\r\n");
	inbox_is("* 2 FETCH (UID 3 FLAGS (\\Recent))\r\na OK");
}
END_TEST

START_TEST(a_message_that_breaks_off_has_no_end)
{
	log_in();
	fake_fail_read(TM__OUTCOME__UNAVAILABLE);
	talk(c, "RETR 1\r\n", "-ERR [SYS/TEMP] The message is temporarily unavailable\r\n");
	talk(c, "RETR 1\r\n", "+OK 11 octets\r\na: b\r\n\r\n..\r\n.\r\n");
	ck_assert(!fake_conn_is_closed(c));
}
END_TEST

START_TEST(a_mailbox_that_cannot_be_read_lets_nobody_in)
{
	fake_fail_read(TM__OUTCOME__UNAVAILABLE);
	say(c, "USER alice\r\nPASS right\r\nSTAT\r\n");
	expect(c, "+OK Send PASS\r\n"
		  "-ERR [SYS/TEMP] The mailbox is not available, try again later\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(who_is_silent_is_left_without_a_word)
{
	ck_assert_uint_le(fake_conn_deadline_ms(c), SESSION_LOGIN_MAX_SECONDS * 1000);
	log_in();
	say(c, "DELE 2\r\n");
	fake_conn_take(c);
	ck_assert_uint_eq(fake_conn_deadline_ms(c), POP3_IDLE_MAX_SECONDS * 1000);
	fake_conn_deadline(c);
	expect(c, "");
	ck_assert(fake_conn_is_closed(c));
	inbox_is("* 3 FETCH (UID 3 FLAGS ");
}
END_TEST

START_TEST(the_end_of_the_server_is_said_between_answers)
{
	log_in();
	fake_hold(true);
	say(c, "RETR 1\r\n");
	front_stop(play_front, false);
	expect(c, "");
	fake_hold(false);
	fake_run();
	expect(c, "+OK 11 octets\r\na: b\r\n\r\n..\r\n.\r\n"
		  "-ERR [SYS/TEMP] The server is shutting down\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("pop3_session");
	TCase *t = tcase_create("failures");

	tcase_add_checked_fixture(t, three_messages, end);
	tcase_add_test(t, a_quit_that_cannot_delete_says_so);
	tcase_add_test(t, a_quit_of_unknown_fate_says_so);
	tcase_add_test(t, who_has_said_quit_need_not_wait);
	tcase_add_test(t, a_flag_that_cannot_be_set_keeps_nothing_from_being_deleted);
	tcase_add_test(t, a_message_that_breaks_off_has_no_end);
	tcase_add_test(t, a_mailbox_that_cannot_be_read_lets_nobody_in);
	tcase_add_test(t, who_is_silent_is_left_without_a_word);
	tcase_add_test(t, the_end_of_the_server_is_said_between_answers);
	suite_add_tcase(suite, t);
	return play_run(suite);
}
