/* The course of commands: states, order, literals, limits, ends. */
#include "tests/unit/play.h"

START_TEST(greets_and_logs_in)
{
	struct conn *c = play_connect();

	expect(c, "* OK [CAPABILITY IMAP4rev1 LITERAL+ SASL-IR ID ENABLE IDLE NAMESPACE CHILDREN "
		  "UNSELECT UIDPLUS MOVE CONDSTORE QRESYNC ESEARCH SEARCHRES WITHIN LIST-EXTENDED "
		  "LIST-STATUS SPECIAL-USE CREATE-SPECIAL-USE STATUS=SIZE MULTIAPPEND OBJECTID "
		  "SAVEDATE MULTISEARCH CATENATE APPENDLIMIT=67108864 SAVELIMIT=10000 QUOTA "
		  "QUOTA=RES-STORAGE "
		  "QUOTA=RES-MESSAGE QUOTA=RES-MAILBOX METADATA LIST-METADATA SORT "
		  "SORT=DISPLAY THREAD=ORDEREDSUBJECT THREAD=REFERENCES THREAD=REFS I18NLEVEL=1 "
		  "ESORT PARTIAL CONTEXT=SEARCH CONTEXT=SORT ANNOTATE-EXPERIMENT-1 BINARY "
		  "SEARCH=FUZZY REPLACE PREVIEW NOTIFY ACL RIGHTS=texkn LIST-MYRIGHTS IMAP4rev2 "
		  "AUTH=PLAIN] Tidemark ready\r\n");
	talk(c, "a LOGIN alice wrong\r\n", "a NO [AUTHENTICATIONFAILED] Authentication failed\r\n");
	talk(c, "b SELECT INBOX\r\n", "b BAD Log in first\r\n");
	say(c, "c AUTHENTICATE PLAIN\r\n");
	expect(c, "+ \r\n");
	say(c, "*\r\n");
	expect(c, "c BAD Authentication cancelled\r\n");
	say(c, "d AUTHENTICATE PLAIN AGFsaWNlAHJpZ2h0\r\n");
	expect_part(c, "COMPRESS=DEFLATE] Logged in\r\n");
	talk(c, "e LOGIN alice right\r\n", "e BAD Already logged in\r\n");
	talk(c, "f NOOP\r\n", "f OK NOOP completed\r\n");
}
END_TEST

START_TEST(runs_pipelined_commands_in_order)
{
	struct conn *c = play_connect();

	fake_conn_take(c);
	say(c, "a LOGIN alice right\r\nb CREATE x\r\nc STATUS x (MESSAGES)\r\nd SELECT x\r\n"
	       "e FETCH 1 FLAGS\r\nf UNSELECT\r\ng DELETE x\r\nh NOOP\r\n");
	const char *got = fake_conn_take(c);
	static const char *const order[] = { "a OK",
					     "b OK [MAILBOXID (F0-2)]",
					     "* STATUS x (MESSAGES 0)",
					     "c OK",
					     "* 0 EXISTS",
					     "d OK [READ-WRITE]",
					     "e BAD",
					     "f OK",
					     "g OK",
					     "h OK" };

	for (size_t i = 0; i < 10; i++) {
		const char *at = strstr(got, order[i]);

		ck_assert_msg(at != NULL, "%s is missing in %s", order[i], got);
		got = at;
	}
}
END_TEST

START_TEST(takes_literals_and_refuses_them_in_the_wrong_state)
{
	struct conn *c = play_connect();

	fake_conn_take(c);
	talk(c, "a LOGIN {5}\r\n", "+ OK\r\n");
	talk(c, "alice {5+}\r\n", "");
	say(c, "right\r\n");
	expect_part(c, "Logged in\r\n");
	talk(c, "b CREATE {3}\r\n", "+ OK\r\n");
	talk(c, "abc\r\n", "b OK [MAILBOXID (F0-2)] CREATE completed\r\n");
	talk(c, "c LOGIN {5}\r\n", "c BAD Already logged in\r\n");
	talk(c, "d NOOP\r\n", "d OK NOOP completed\r\n");
}
END_TEST

START_TEST(ends_after_too_many_bad_commands)
{
	struct conn *c = play_login();

	for (int i = 0; i < SESSION_BAD_COMMANDS_MAX - 1; i++) {
		say(c, "x nonsense\r\n");
		expect_part(c, "x BAD ");
	}
	talk(c, "a NOOP\r\n", "a OK NOOP completed\r\n");
	for (int i = 0; i < SESSION_BAD_COMMANDS_MAX; i++) {
		ck_assert(!fake_conn_is_closed(c));
		say(c, "x nonsense\r\n");
	}
	expect_part(c, "* BYE ");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(says_goodbye)
{
	struct conn *c = play_select();

	talk(c, "a LOGOUT\r\nb NOOP\r\n", "* BYE Good-bye\r\na OK LOGOUT completed\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(waits_until_the_output_is_taken)
{
	struct conn *c = play_login();

	fake_conn_set_full(c, true);
	talk(c, "a NOOP\r\n", "");
	fake_conn_set_full(c, false);
	fake_run();
	expect(c, "a OK NOOP completed\r\n");
}
END_TEST

START_TEST(has_deadlines)
{
	struct conn *c = play_connect();

	ck_assert_uint_eq(fake_conn_deadline_ms(c), SESSION_LOGIN_MAX_SECONDS * 1000);
	say(c, "a LOGIN alice right\r\n");
	ck_assert_uint_eq(fake_conn_deadline_ms(c), SESSION_IDLE_MAX_SECONDS * 1000);
	say(c, "a CREATE {3}\r\n");
	ck_assert_uint_eq(fake_conn_deadline_ms(c), SESSION_LITERAL_STALL_MAX_SECONDS * 1000);
	fake_conn_take(c);
	fake_conn_deadline(c);
	expect(c, "* BYE Timed out waiting for the rest of the command\r\n");
}
END_TEST

START_TEST(lingers_for_what_is_outstanding)
{
	struct conn *c = play_select();

	world_append("INBOX", "", "x");
	fake_hold(true);
	say(c, "a NOOP\r\n");
	ck_assert_uint_eq(front_clients(play_front), 1);
	fake_conn_die(c);
	ck_assert_uint_eq(front_clients(play_front), 1);
	fake_hold(false);
	fake_run();
	ck_assert_uint_eq(front_clients(play_front), 0);
}
END_TEST

START_TEST(ends_without_a_tag_when_the_fate_is_unknown)
{
	struct conn *c = play_select();

	fake_fail_op(0, TM__OUTCOME__UNKNOWN_FATE);
	talk(c, "a CREATE x\r\nb NOOP\r\n",
	     "* BYE [UNAVAILABLE] It is unknown whether the command was executed; please "
	     "check\r\n");
	ck_assert(fake_conn_is_closed(c));
	c = play_select();
	fake_hold(true);
	say(c, "a CREATE y\r\n");
	fake_late();
	expect(c, "* BYE [UNAVAILABLE] It is unknown whether the command was executed; please "
		  "check\r\n");
	fake_conn_die(c);
	ck_assert_uint_eq(front_clients(play_front), 2);
}
END_TEST

#define EXPIRED \
	"* BYE [EXPIRED] Signed out by the operator, or because the password was changed; log in " \
	"again\r\n"

START_TEST(ends_when_the_leader_refuses_who_asks)
{
	struct conn *c = play_select();

	fake_fail_op(0, TM__OUTCOME__SIGNED_OUT);
	talk(c, "a CREATE x\r\nb NOOP\r\n", EXPIRED);
	ck_assert(fake_conn_is_closed(c));
	c = play_select();
	fake_fail_read(TM__OUTCOME__NO_ACCOUNT);
	talk(c, "a LIST \"\" *\r\n", EXPIRED);
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

static void sign_out(uint16_t partition, uint64_t account, uint64_t credentials)
{
	front_sink()->signed_out(play_front, (partition_id){ partition }, (account_id){ account },
				 credentials);
	fake_run();
}

static void change_credentials(void)
{
	world_sign_out();
	fake_run();
}

START_TEST(ends_when_the_account_is_another)
{
	struct conn *stranger = play_connect();
	struct conn *quiet = play_select(), *idle = play_select();
	struct account *alice = play_node_alice();

	expect_part(stranger, "* OK");
	say(idle, "a IDLE\r\n");
	expect_part(idle, "+ idling\r\n");
	sign_out(0, alice->id.v, alice->credentials); /* nothing is new */
	sign_out(0, alice->id.v + 1, 12);             /* another account */
	sign_out(1, alice->id.v, 12);
	expect(quiet, "");
	expect(idle, "");
	change_credentials();
	expect(quiet, EXPIRED);
	expect(idle, EXPIRED);
	ck_assert(fake_conn_is_closed(quiet) && fake_conn_is_closed(idle));
	quiet = play_select();
	sign_out(0, alice->id.v, 0); /* deleted */
	expect(quiet, EXPIRED);
	expect(stranger, "");
}
END_TEST

/* A leader that was cut off has missed the second change, and repeats the first. */
START_TEST(an_outdated_notice_ends_no_later_session)
{
	struct account *alice = play_node_alice();

	change_credentials();
	uint64_t outdated = alice->credentials;

	change_credentials();
	struct conn *quiet = play_select(), *idle = play_select();

	talk(idle, "a IDLE\r\n", "+ idling\r\n");
	sign_out(0, alice->id.v, outdated);
	talk(quiet, "a NOOP\r\n", "a OK NOOP completed\r\n");
	world_append("INBOX", "", "x");
	fake_run();
	expect_part(idle, "* 1 EXISTS\r\n");
	talk(idle, "DONE\r\n", "a OK IDLE completed\r\n");
}
END_TEST

/* Returns a session whose login the leader has accepted, but which has not received that answer. */
static struct conn *session_in_doubt(void)
{
	struct conn *c = play_login();

	fake_hold(true);
	sign_out(0, play_node_alice()->id.v, 12);
	talk(c, "a NOOP\r\n", "");
	return c;
}

static void deliver_answers(void)
{
	fake_hold(false);
	fake_run();
}

START_TEST(commands_wait_until_the_leader_accepts_the_login)
{
	struct conn *c = session_in_doubt();

	deliver_answers();
	expect(c, "a OK NOOP completed\r\n");
}
END_TEST

START_TEST(a_change_during_the_check_ends_the_session)
{
	struct conn *c = session_in_doubt();

	change_credentials();
	deliver_answers();
	expect(c, EXPIRED);
}
END_TEST

START_TEST(a_login_that_no_leader_confirms_ends)
{
	struct conn *c = session_in_doubt();

	fake_fail_read(TM__OUTCOME__UNAVAILABLE);
	deliver_answers();
	expect(c, "* BYE [UNAVAILABLE] The account is temporarily unavailable; log in again\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(a_client_may_disconnect_during_the_check)
{
	fake_conn_die(session_in_doubt());
	deliver_answers();
	ck_assert_uint_eq(front_clients(play_front), 0);
}
END_TEST

static void delete_alice(void)
{
	front_sink()->signed_out(play_front, (partition_id){ 0 }, play_node_alice()->id, 0);
}

/* After it was claimed what is \Recent there. Leaks are found under ASan. */
START_TEST(a_mailbox_goes_while_it_is_selected)
{
	struct conn *c = play_login();

	world_append("INBOX", "", "x");
	fake_fail_read_frame(1, TM__OUTCOME__NO_MAILBOX);
	talk(c, "a SELECT INBOX\r\n", "a NO [NONEXISTENT] No such mailbox\r\n");
}
END_TEST

/* While SETACL tells the partitions who shares. */
START_TEST(who_is_signed_out_shares_nothing_more)
{
	struct conn *c = play_login();

	talk(c, "a SETACL INBOX anyone lr\r\n", "a OK SETACL completed\r\n");
	ck_assert_uint_eq(fake_ops_done(), 2);
	fake_after_op(delete_alice);
	talk(c, "b SETACL INBOX anyone lrs\r\n", EXPIRED);
	ck_assert_uint_eq(fake_ops_done(), 3);
}
END_TEST

START_TEST(stops_with_the_server)
{
	struct conn *idle = play_login(), *busy = play_login();

	fake_hold(true);
	say(busy, "a CREATE x\r\n");
	front_stop(play_front, false);
	expect(idle, "* BYE [UNAVAILABLE] The server is shutting down\r\n");
	expect(busy, "");
	fake_hold(false);
	fake_run();
	expect(busy, "a OK [MAILBOXID (F0-2)] CREATE completed\r\n"
		     "* BYE [UNAVAILABLE] The server is shutting down\r\n");
	expect(play_connect(), "* BYE [UNAVAILABLE] The server is shutting down\r\n");
}
END_TEST

START_TEST(small_commands)
{
	struct conn *c = play_login();

	talk(c, "a NAMESPACE\r\n",
	     "* NAMESPACE ((\"\" \"/\")) ((\"Other Users/\" \"/\")) NIL\r\na OK NAMESPACE "
	     "completed\r\n");
	talk(c, "b ID (\"name\" \"x\")\r\n",
	     "* ID (\"name\" \"Tidemark\")\r\nb OK ID completed\r\n");
	talk(c, "c ENABLE X-NOTHING CONDSTORE\r\n",
	     "* ENABLED CONDSTORE\r\nc OK ENABLE completed\r\n");
	talk(c, "d CHECK\r\n", "d BAD Select a mailbox first\r\n");
	talk(c, "e STARTTLS\r\n", "e BAD Already logged in\r\n");
	talk(c, "f COMPRESS DEFLATE\r\n", "f OK DEFLATE active\r\n<DEFLATE>");
	talk(c, "g COMPRESS DEFLATE\r\n", "g NO [COMPRESSIONACTIVE] DEFLATE is already active\r\n");
	talk(c, "h UNAUTHENTICATE\r\n", "h OK Logged out\r\n<PLAIN>");
	talk(c, "i NAMESPACE\r\n", "i BAD Log in first\r\n");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("session_basic");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, play_begin, play_end);
	tcase_add_test(t, greets_and_logs_in);
	tcase_add_test(t, runs_pipelined_commands_in_order);
	tcase_add_test(t, takes_literals_and_refuses_them_in_the_wrong_state);
	tcase_add_test(t, ends_after_too_many_bad_commands);
	tcase_add_test(t, says_goodbye);
	tcase_add_test(t, waits_until_the_output_is_taken);
	tcase_add_test(t, has_deadlines);
	tcase_add_test(t, lingers_for_what_is_outstanding);
	tcase_add_test(t, ends_without_a_tag_when_the_fate_is_unknown);
	tcase_add_test(t, ends_when_the_leader_refuses_who_asks);
	tcase_add_test(t, ends_when_the_account_is_another);
	tcase_add_test(t, an_outdated_notice_ends_no_later_session);
	tcase_add_test(t, commands_wait_until_the_leader_accepts_the_login);
	tcase_add_test(t, a_change_during_the_check_ends_the_session);
	tcase_add_test(t, a_login_that_no_leader_confirms_ends);
	tcase_add_test(t, a_client_may_disconnect_during_the_check);
	tcase_add_test(t, a_mailbox_goes_while_it_is_selected);
	tcase_add_test(t, who_is_signed_out_shares_nothing_more);
	tcase_add_test(t, stops_with_the_server);
	tcase_add_test(t, small_commands);
	suite_add_tcase(s, t);
	return play_run(s);
}
