/* test_departures.c: which mails went from an account that a program follows, or were hidden by
 * \Deleted, is told since any number (storage/state/departures.h), and with which one they came. */
#include "tests/unit/node_fixture.h"

#include "replication/partition/partition.h"
#include "replication/partition/shared.h"
#include "storage/base/flag_bits.h"
#include "storage/change/number.h"
#include "storage/check/check.h"
#include "storage/state/departures.h"
#include "storage/state/flusher.h"

#define TEXT(z) ((char *)(uintptr_t)(z))

/* ---- asking ---- */

static struct {
	uint64_t account, number, inbox, box, box_came, box_changed;
} now;

static void look_now(void)
{
	const struct partition *p = node_partition(f.node, node_partition_of(f.node, "ann"));
	const struct account *a = accounts_find(&p->accounts, "ann");
	const struct mailbox *box = account_mailbox_named(a, "Box");

	now.account = a->id.v;
	now.number = a->number;
	now.inbox = account_mailbox_named(a, "INBOX")->id.v;
	if (box != NULL) {
		now.box = box->id.v;
		now.box_came = box->came;
		now.box_changed = box->changed_row;
	}
	sem_post(&f.answered);
}

static uint64_t number(void)
{
	run(look_now);
	return now.number;
}

/* "name:uid" of what went, "-uid" if it was hidden; "h1:2" and "s1:2": hidden, shown; "!Box". */
static int take(void *data, uint64_t at, mailbox_id m, const Tm__DepartureRow *row)
{
	struct buf *out = data;
	const char *name = m.v == now.inbox ? "i" : "b";
	struct uidset_iter it;
	struct uid_range r;

	ck_assert_uint_le(at, now.number);
	for (size_t i = 0; i < row->n_mails; i++) {
		const Tm__DepartedMail *mail = row->mails[i];

		ck_assert_uint_eq(mail->guid.len, 16);
		ck_assert_uint_gt(mail->came, 0);
		ck_assert_uint_lt(mail->came, at);
		buf_printf(out, "%s%s%u ", name, mail->hidden ? "-" : ":", mail->uid);
	}
	uidset_iter_init(&it, span_of(row->hidden.data, row->hidden.len));
	while (row->hidden.len > 0 && uidset_iter_next(&it, &r))
		buf_printf(out, "h%u:%u ", r.lo, r.hi);
	uidset_iter_init(&it, span_of(row->shown.data, row->shown.len));
	while (row->shown.len > 0 && uidset_iter_next(&it, &r))
		buf_printf(out, "s%u:%u ", r.lo, r.hi);
	if (row->mailbox[0] != '\0')
		buf_printf(out, "!%s ", row->mailbox);
	return OK;
}

static int since(uint64_t number_then, struct buf *out)
{
	struct store_snapshot *s = NULL;

	(void)number();
	out->bytes = 0;
	ck_assert_int_eq(flusher_flush_now(f.node->db->flusher, false), OK);
	ck_assert_int_eq(store_snapshot_open(f.node->db->store, &s), OK);
	int rc = departures_since(s, node_partition_of(f.node, "ann"), (account_id){ now.account },
				  number_then, take, out);
	store_snapshot_close(&s);
	buf_putc(out, '\0');
	return rc;
}

#define TELLS(then, want) \
	do { \
		struct buf b_ = { 0 }; \
		ck_assert_int_eq(since(then, &b_), OK); \
		ck_assert_str_eq(b_.at, want); \
		buf_free(&b_); \
	} while (0)

/* ---- changing ---- */

static void set_deleted(uint32_t uid, bool on)
{
	Tm__StoreFlags s = TM__STORE_FLAGS__INIT;

	s.mailbox = now.inbox;
	s.uids = uids(uid, uid);
	s.system = FLAG_DELETED;
	s.mode = on ? TM__STORE_MODE__ADD : TM__STORE_MODE__REMOVE;
	ck_assert_int_eq(op(TM__OP__WHAT_STORE_FLAGS, &s)->outcome, TM__OUTCOME__DONE);
}

static void expunge(uint32_t lo, uint32_t hi)
{
	Tm__Expunge x = TM__EXPUNGE__INIT;

	x.mailbox = now.inbox;
	x.uids = uids(lo, hi);
	ck_assert_int_eq(op(TM__OP__WHAT_EXPUNGE, &x)->outcome, TM__OUTCOME__DONE);
}

static void follow(void)
{
	Tm__FollowAccount a = TM__FOLLOW_ACCOUNT__INIT;

	ck_assert_int_eq(op(TM__OP__WHAT_FOLLOW_ACCOUNT, &a)->outcome, TM__OUTCOME__DONE);
}

static void copy(const char *target, uint32_t lo, uint32_t hi)
{
	Tm__Copy c = TM__COPY__INIT;

	c.source = now.inbox;
	c.uids = uids(lo, hi);
	c.target = TEXT(target);
	ck_assert_int_eq(op(TM__OP__WHAT_COPY, &c)->outcome, TM__OUTCOME__DONE);
}

static void box_of(uint32_t lo, uint32_t hi)
{
	Tm__CreateMailbox c = TM__CREATE_MAILBOX__INIT;

	c.name = TEXT("Box");
	ck_assert_int_eq(op(TM__OP__WHAT_CREATE_MAILBOX, &c)->outcome, TM__OUTCOME__DONE);
	copy("Box", lo, hi);
}

static void delete_box(void)
{
	Tm__DeleteMailbox d = TM__DELETE_MAILBOX__INIT;

	d.name = TEXT("Box");
	ck_assert_int_eq(op(TM__OP__WHAT_DELETE_MAILBOX, &d)->outcome, TM__OUTCOME__DONE);
}

static void subscribe_box(void)
{
	Tm__Subscribe s = TM__SUBSCRIBE__INIT;

	s.name = TEXT("Box");
	s.on = true;
	ck_assert_int_eq(op(TM__OP__WHAT_SUBSCRIBE, &s)->outcome, TM__OUTCOME__DONE);
}

/* ---- tests ---- */

START_TEST(what_went_is_told_since_any_number)
{
	setup(false);
	create_account();
	(void)number();
	for (int i = 0; i < 6; i++)
		(void)append("x\r\n", 0);
	expunge(1, 1);
	TELLS(0, ""); /* nobody follows it */
	follow();
	uint64_t first = number();
	set_deleted(2, true);
	uint64_t second = number();
	set_deleted(2, false);
	set_deleted(3, true);
	expunge(3, 4);
	TELLS(first, "h2:2 s2:2 h3:3 i-3 i:4 ");
	TELLS(second, "s2:2 h3:3 i-3 i:4 ");
	TELLS(number(), "");
	stop();
	start();
	ck_assert_int_eq(read_inbox(), TM__OUTCOME__DONE);
	TELLS(second, "s2:2 h3:3 i-3 i:4 ");
	teardown();
}
END_TEST

static int found_purge(void *data, account_id a, mailbox_id m)
{
	(void)a;
	(void)m;
	*(bool *)data = true;
	return OK;
}

static bool is_purged(void)
{
	struct store_snapshot *s = NULL;
	bool waits = false;

	ck_assert_int_eq(store_snapshot_open(f.node->db->store, &s), OK);
	ck_assert_int_eq(store_purges(s, node_partition_of(f.node, "ann"), found_purge, &waits),
			 OK);
	store_snapshot_close(&s);
	return !waits;
}

/* Before its rows are purged and afterwards. */
START_TEST(mails_of_a_deleted_mailbox_are_told_at_any_time)
{
	struct buf b = { 0 };

	setup_with(false, (struct janitor_options){ .interval_ms = 500 });
	create_account();
	(void)number();
	follow();
	for (int i = 0; i < 3; i++)
		(void)append("x\r\n", i == 1 ? FLAG_DELETED : 0);
	uint64_t then = number();
	box_of(1, 3);
	delete_box();
	for (bool purged = false, last = false; !last; usleep(10000)) {
		last = purged;
		ck_assert_int_eq(since(then, &b), OK);
		ck_assert_ptr_nonnull(strstr(b.at, "!Box "));
		ck_assert_ptr_nonnull(strstr(b.at, "b:1 b-2 b:3 "));
		ck_assert_uint_eq(strlen(b.at), strlen("!Box b:1 b-2 b:3 "));
		purged = is_purged();
	}
	buf_free(&b);
	teardown();
}
END_TEST

static void find(void *data, const char *text)
{
	(void)data;
	ck_assert_msg(strstr(text, "the message's MIME structure is missing") != NULL, "%s", text);
}

static void rows_fit(void)
{
	struct buf why = { 0 };
	struct check_result r;
	struct db *db;

	ck_assert_int_eq(db_open(&(struct db_options){ .dir = f.dir }, &db, &why), OK);
	ck_assert_int_eq(check_db(db, find, NULL, &r), OK);
	db_close(&db);
	buf_free(&why);
}

/* Then a program that knows an older state begins anew. */
START_TEST(of_too_much_the_older_half_is_forgotten)
{
	enum { MAILS = 1 << 17, SLICE = MAILS / 8 };
	struct buf b = { 0 };
	uint64_t at[9];

	setup(false);
	create_account();
	(void)number();
	follow();
	(void)append("x\r\n", 0);
	for (uint32_t n = 1; n < MAILS; n *= 2)
		copy("INBOX", 1, n);
	for (uint32_t i = 0; i < 8; i++) {
		at[i] = number();
		expunge(i * SLICE + 1, (i + 1) * SLICE);
	}
	ck_assert_int_eq(since(at[0], &b), ERR_NOT_FOUND);
	ck_assert_int_eq(since(at[7], &b), OK);
	ck_assert_ptr_nonnull(strstr(b.at, "i:131072 "));
	buf_free(&b);
	stop();
	rows_fit();
	start();
	teardown();
}
END_TEST

START_TEST(mailboxes_say_when_they_came_and_changed)
{
	setup(false);
	create_account();
	(void)append("x\r\n", 0);
	uint64_t before = number();

	box_of(1, 1);
	(void)number();
	ck_assert_uint_gt(now.box_came, before);
	ck_assert_uint_eq(now.box_changed, now.box_came);
	uint64_t came = now.box_came;
	subscribe_box();
	ck_assert_uint_eq(number(), now.box_changed);
	ck_assert_uint_eq(now.box_came, came);
	stop();
	start();
	ck_assert_int_eq(read_inbox(), TM__OUTCOME__DONE);
	ck_assert_uint_eq(number(), now.box_changed);
	ck_assert_uint_eq(now.box_came, came);
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("departures");
	TCase *t = tcase_create("departures");

	tcase_set_timeout(t, 60);
	tcase_add_test(t, what_went_is_told_since_any_number);
	tcase_add_test(t, mails_of_a_deleted_mailbox_are_told_at_any_time);
	tcase_add_test(t, of_too_much_the_older_half_is_forgotten);
	tcase_add_test(t, mailboxes_say_when_they_came_and_changed);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
