/* test_dialog.c: a small protocol of its own, to see what each gets from dialog.h. */
#include "tests/unit/play.h"

#include "server/dialog/account_sessions.h"
#include "server/dialog/dialog.h"

/* ---- the protocol ---- */

/* LOGIN name password, AUTH mechanism [response], LOGOUT, COUNT, SEEN uid, BOTH (of these at once),
 * SAVE n and n bytes, NUMBERS, LATER (until the test says so), HEAR (until DONE), QUIT. */
struct memo_session {
	struct dialog dialog; /* first */
	size_t literal;       /* so many bytes come next */
};

static struct dialog *later; /* waits */
static struct dialog *last;  /* that listened */
static bool is_lasting;      /* a session wants to do something at its end */
static unsigned ended;       /* how many have */
static int number;           /* that NUMBERS says next */
static int fills;            /* and with which the output is full */
static struct conn *c;

static void say_line(struct dialog *d, const char *text)
{
	buf_printf(dialog_out(d), "%s\r\n", text);
}

static void on_count(struct dialog *d, const Tm__ReadFrame *f)
{
	if (f->list != NULL && f->list->n_mailboxes == 1)
		buf_printf(dialog_out(d), "%u\r\n", f->list->mailboxes[0]->counters->exists);
	else if (f->end && f->outcome != TM__OUTCOME__DONE)
		say_line(d, "not now");
}

static void count(struct dialog *d)
{
	Tm__ListMailboxes *list = dialog_read(d, TM__READ__WHAT_LIST)->list;

	list->status = true;
	list->only = (char *)(uintptr_t) "INBOX";
	dialog_send_read(d, on_count);
}

static void on_seen(struct dialog *d, const Tm__OpResult *r)
{
	say_line(d, r->outcome == TM__OUTCOME__DONE ? "marked" : "not now");
}

static void mark(struct dialog *d, uint32_t uid)
{
	struct uidset uids = { 0 };
	Tm__StoreFlags *store = dialog_op(d, TM__OP__WHAT_STORE_FLAGS)->store_flags;

	uidset_add(&uids, uid);
	store->mailbox = 1;
	store->mode = TM__STORE_MODE__ADD;
	store->system = FLAG_SEEN;
	store->uids = uidset_encode_arena(&uids, dialog_arena(d));
	uidset_free(&uids);
	dialog_send_op(d, on_seen);
}

static bool say_number(struct dialog *d)
{
	buf_printf(dialog_out(d), "%d ", number);
	if (++number == fills)
		fake_conn_set_full(c, true);
	return number < 5;
}

static void take_words(struct dialog *d, char **word)
{
	struct memo_session *s = (struct memo_session *)d;
	struct span initial =
		word[1] != NULL && word[2] != NULL ? span_str(word[2]) : (struct span){ 0 };

	if (strcmp(word[0], "LOGIN") == 0) {
		dialog_user(d, span_str(word[1]));
		if (!dialog_pass(d, initial))
			say_line(d, "who?");
	} else if (strcmp(word[0], "AUTH") == 0) {
		dialog_authenticate(d, span_str(word[1]), initial);
	} else if (strcmp(word[0], "LOGOUT") == 0) {
		dialog_log_out(d);
	} else if (strcmp(word[0], "COUNT") == 0) {
		count(d);
	} else if (strcmp(word[0], "SEEN") == 0) {
		mark(d, (uint32_t)atoi(word[1]));
	} else if (strcmp(word[0], "BOTH") == 0) {
		count(d);
		mark(d, 1);
	} else if (strcmp(word[0], "HEAR") == 0) {
		last = d;
		dialog_wait(d);
		dialog_listen(d);
	} else if (strcmp(word[0], "DONE") == 0) {
		dialog_go_on(d);
	} else if (strcmp(word[0], "SAVE") == 0) {
		s->literal = (size_t)atoi(word[1]);
	} else if (strcmp(word[0], "NUMBERS") == 0) {
		number = 0;
		dialog_say_more(d, say_number);
	} else if (strcmp(word[0], "LATER") == 0) {
		dialog_wait(d);
		later = d;
	} else if (strcmp(word[0], "QUIT") == 0) {
		dialog_close(d);
	} else {
		say_line(d, "what?");
		dialog_count_bad(d);
	}
}

static void take_line(struct dialog *d, enum line how, struct span line)
{
	char *text = how == LINE_TOO_LONG ? g_strdup("long") : g_strndup(line.at, line.bytes);
	char **words = g_strsplit(text, " ", 3);

	if (words[0] != NULL)
		take_words(d, words);
	g_strfreev(words);
	g_free(text);
}

static bool take(struct dialog *d, struct span in)
{
	struct memo_session *s = (struct memo_session *)d;
	size_t n = s->literal;

	if (n == 0)
		return dialog_take_line(d, in);
	if (in.bytes < n)
		return false;
	conn_consume(d->conn, n);
	buf_printf(dialog_out(d), "saved <%.*s>\r\n", (int)n, in.at);
	s->literal = 0;
	return true;
}

static void greet(struct dialog *d)
{
	say_line(d, "hello");
}

static void login_done(struct dialog *d, enum auth_outcome how, const char *text,
		       const struct auth_account *who)
{
	(void)who;
	buf_printf(dialog_out(d), "%s: %s\r\n", how == AUTH_DONE ? d->who.account : "?", text);
}

static void bye(struct dialog *d, enum dialog_end why, const char *text)
{
	(void)why;
	buf_printf(dialog_out(d), "%s%s\r\n", dialog_is_waiting(d) ? "... " : "", text);
}

static void on_end(struct dialog *d)
{
	if (is_lasting) {
		is_lasting = false;
		mark(d, 1);
		return;
	}
	ended++;
}

static const struct dialog_protocol memo = {
	.name = "memo",
	.session_bytes = sizeof(struct memo_session),
	.line_max_bytes = 64,
	.idle_seconds = 60,
	.greet = greet,
	.line = take_line,
	.take = take,
	.login_done = login_done,
	.bye = bye,
	.end = on_end,
};

/* ---- what it gets ---- */

static struct dialog_service service;

static void setup(void)
{
	play_begin();
	ended = 0;
	world_append("INBOX", "", "a: b\r\n\r\n");
	dialog_service_init(&service, &memo, play_service->dialog.accounts, NULL);
	c = play_conns[play_count++] = fake_conn_open(play_loop, &dialog_handler, &service);
	expect(c, "hello\r\n");
}

static void teardown(void)
{
	play_end();
	ck_assert_uint_eq(ended, 1);
}

static void log_in(void)
{
	talk(c, "LOGIN alice right\r\n", "alice: Logged in\r\n");
}

START_TEST(each_command_waits_for_the_one_before)
{
	fake_hold(true);
	say(c, "LOGIN alice wrong\r\nLOGIN alice right\r\nCOUNT\r\nSEEN 1\r\nNUMBERS\r\n");
	expect(c, "");
	fake_hold(false);
	fake_run();
	expect(c, "?: Authentication failed\r\nalice: Logged in\r\n1\r\nmarked\r\n0 1 2 3 4 ");
	say(c, "LATER\r\nCOUNT\r\n");
	expect(c, "");
	ck_assert_uint_eq(fake_conn_deadline_ms(c), 0);
	say_line(later, "now");
	dialog_go_on(later);
	fake_run();
	expect(c, "now\r\n1\r\n");
}
END_TEST

START_TEST(an_op_and_a_read_at_the_same_time)
{
	log_in();
	fake_hold(true);
	say(c, "BOTH\r\nNUMBERS\r\n");
	expect(c, "");
	fake_hold(false);
	fake_run();
	expect(c, "1\r\nmarked\r\n0 1 2 3 4 ");
	ck_assert_uint_eq(fake_ops_done(), 1);
}
END_TEST

/* And it is still there when its connection ends meanwhile. */
START_TEST(it_may_listen_while_it_waits)
{
	log_in();
	say(c, "HEAR\r\n");
	ck_assert_uint_eq(fake_conn_deadline_ms(c), 60 * 1000);
	talk(c, "DONE\r\nCOUNT\r\n", "1\r\n");
	fake_hold(true);
	say(c, "HEAR\r\nBOTH\r\n");
	fake_conn_die(c);
	ck_assert_uint_eq(ended, 0);
	fake_hold(false);
	fake_run();
	ck_assert_uint_eq(ended, 0); /* for DONE, which can't come */
	dialog_go_on(last);
}
END_TEST

START_TEST(an_exchange_of_sasl)
{
	talk(c, "AUTH PLAIN\r\n", "+ \r\n");
	talk(c, "*\r\n", "?: Authentication cancelled\r\n");
	talk(c, "AUTH PLAIN\r\n", "+ \r\n");
	talk(c, "0123456789012345678901234567890123456789012345678901234567890123456789\r\n",
	     "?: Malformed authentication response\r\n");
	talk(c, "AUTH FOO\r\n", "?: Unsupported authentication mechanism\r\n");
	talk(c, "AUTH PLAIN\r\nAGFsaWNlAHJpZ2h0\r\nCOUNT\r\n", "+ \r\nalice: Logged in\r\n1\r\n");
	talk(c, "LOGOUT\r\nAUTH PLAIN AGFsaWNlAHJpZ2h0\r\n", "alice: Logged in\r\n");
}
END_TEST

START_TEST(literals_may_come_in_pieces)
{
	say(c, "SAVE 8\r\nab\r\n");
	expect(c, "");
	talk(c, "cd\r\nSAVE 1\r\nx", "saved <ab\r\ncd\r\n>\r\nsaved <x>\r\n");
}
END_TEST

START_TEST(a_slow_client_gets_as_much_as_fits)
{
	const char *all = "0 1 2 3 4 1\r\n";

	log_in();
	for (fills = 1; fills <= 5; fills++) {
		say(c, "NUMBERS\r\nCOUNT\r\n");
		ck_assert_uint_eq(strlen(fake_conn_take(c)), (size_t)fills * 2);
		fake_conn_set_full(c, false);
		fake_run();
		expect(c, all + fills * 2);
	}
	fills = 0;
}
END_TEST

START_TEST(nonsense_ends_it)
{
	for (int i = 0; i < SESSION_BAD_COMMANDS_MAX - 1; i++)
		talk(c, "foo\r\n", "what?\r\n");
	talk(c, "SAVE 0\r\n", "");
	for (int i = 0; i < SESSION_BAD_COMMANDS_MAX - 1; i++)
		talk(c, "foo\r\n", "what?\r\n");
	ck_assert(!fake_conn_is_closed(c));
	talk(c, "foo\r\nCOUNT\r\n", "what?\r\nToo many invalid commands\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(strangers_and_the_silent_are_left)
{
	ck_assert_uint_le(fake_conn_deadline_ms(c), SESSION_LOGIN_MAX_SECONDS * 1000);
	log_in();
	ck_assert_uint_eq(fake_conn_deadline_ms(c), 60 * 1000);
	say(c, "NUMBERS\r\n");
	fake_conn_deadline(c); /* it still reads */
	ck_assert_uint_eq(fake_conn_deadline_ms(c), 60 * 1000);
	expect(c, "0 1 2 3 4 ");
	fake_conn_deadline(c);
	expect(c, "Autologout: idle for too long\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(the_server_stops_between_commands)
{
	log_in();
	fake_hold(true);
	say(c, "COUNT\r\nCOUNT\r\n");
	front_stop(play_front, false);
	expect(c, "");
	fake_hold(false);
	fake_run();
	expect(c, "1\r\nThe server is shutting down\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(or_at_once)
{
	log_in();
	fake_hold(true);
	say(c, "COUNT\r\n");
	front_stop(play_front, true);
	expect(c, "... The server is shutting down\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(who_is_refused_is_signed_out)
{
	log_in();
	fake_fail_op(0, TM__OUTCOME__SIGNED_OUT);
	talk(c, "SEEN 1\r\nCOUNT\r\n",
	     "... Signed out by the operator, or because the password was changed; log in "
	     "again\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

START_TEST(an_op_of_unknown_fate_ends_it)
{
	log_in();
	fake_hold(true);
	say(c, "SEEN 1\r\n");
	fake_late();
	expect(c, "... It is unknown whether the command was executed; please check\r\n");
	ck_assert(fake_conn_is_closed(c));
}
END_TEST

/* It is there until its op has come back, and may do one thing more. */
START_TEST(it_outlives_its_connection)
{
	log_in();
	is_lasting = true;
	fake_hold(true);
	say(c, "SEEN 1\r\n");
	fake_conn_die(c);
	ck_assert_uint_eq(ended, 0);
	fake_hold(false);
	fake_run();
	ck_assert_uint_eq(ended, 1);
	ck_assert_uint_eq(fake_ops_done(), 2);
}
END_TEST

/* Its account may have another session meanwhile. */
START_TEST(its_place_is_free_at_once)
{
	account_sessions_set_max(service.accounts, 1);
	log_in();
	fake_hold(true);
	say(c, "SEEN 1\r\n");
	ck_assert(!account_sessions_enter(service.accounts, "alice", false));
	fake_conn_die(c);
	ck_assert_uint_eq(ended, 0);
	ck_assert(account_sessions_enter(service.accounts, "alice", false));
	account_sessions_leave(service.accounts, "alice");
}
END_TEST

START_TEST(a_login_dies_with_it)
{
	fake_hold(true);
	say(c, "LOGIN alice right\r\n");
	fake_conn_die(c);
	ck_assert_uint_eq(ended, 1);
}
END_TEST

START_TEST(a_read_ends_soon)
{
	log_in();
	fake_hold(true);
	say(c, "COUNT\r\n");
	fake_conn_die(c);
	ck_assert_uint_eq(ended, 0); /* the router still has it */
	fake_hold(false);
	fake_run();
	ck_assert_uint_eq(ended, 1);
}
END_TEST

START_TEST(a_wait_may_end_when_nobody_listens)
{
	say(c, "LATER\r\n");
	fake_conn_die(c);
	ck_assert_uint_eq(ended, 0);
	say_line(later, "now");
	dialog_go_on(later);
	ck_assert_uint_eq(ended, 1);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("dialog");
	TCase *t = tcase_create("dialog");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, each_command_waits_for_the_one_before);
	tcase_add_test(t, an_op_and_a_read_at_the_same_time);
	tcase_add_test(t, it_may_listen_while_it_waits);
	tcase_add_test(t, an_exchange_of_sasl);
	tcase_add_test(t, literals_may_come_in_pieces);
	tcase_add_test(t, a_slow_client_gets_as_much_as_fits);
	tcase_add_test(t, nonsense_ends_it);
	tcase_add_test(t, strangers_and_the_silent_are_left);
	tcase_add_test(t, the_server_stops_between_commands);
	tcase_add_test(t, or_at_once);
	tcase_add_test(t, who_is_refused_is_signed_out);
	tcase_add_test(t, an_op_of_unknown_fate_ends_it);
	tcase_add_test(t, it_outlives_its_connection);
	tcase_add_test(t, its_place_is_free_at_once);
	tcase_add_test(t, a_login_dies_with_it);
	tcase_add_test(t, a_read_ends_soon);
	tcase_add_test(t, a_wait_may_end_when_nobody_listens);
	suite_add_tcase(suite, t);
	return play_run(suite);
}
