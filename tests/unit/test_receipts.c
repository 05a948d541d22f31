/* The rows of table receipt: their limits in age and number, and the deletion of their account. */
#include "tests/unit/history_fixture.h"

#include "server/lmtp/lmtp_receipt.h"
#include "storage/base/time_units.h"
#include "storage/state/receipt_rows.h"

enum { BEGIN = 1000, LIFE_SECONDS = RECEIPT_DAYS * DAY_SECONDS };

static void add_receipt(struct history *h, int64_t when, uint64_t key)
{
	maker_begin(&h->maker, when);
	Tm__ReceiptNoted *n = MAKE(&h->maker, ReceiptNoted, receipt_noted, RECEIPT_NOTED);
	Tm__Receipt receipt = TM__RECEIPT__INIT;

	receipt.key = key;
	receipt.check = ~key;
	n->account = 1;
	n->receipt = &receipt;
	add_entry(h);
}

static bool has(struct history *h, uint64_t key)
{
	struct store_snapshot *s;
	uint64_t check = 0;

	end_cut(h);
	ck_assert_int_eq(store_snapshot_open(h->store, &s), OK);
	int rc = store_receipt(s, (partition_id){ 0 }, (account_id){ 1 }, key, &check);

	store_snapshot_close(&s);
	ck_assert(rc == ERR_NOT_FOUND || (rc == OK && check == ~key));
	return rc == OK;
}

static int take_oldest(void *data, account_id a, int64_t oldest)
{
	(void)a;
	*(int64_t *)data = oldest;
	return OK;
}

/* Returns what the janitor sees; 0: no account has receipts. */
static int64_t oldest(struct history *h)
{
	struct store_snapshot *s;
	int64_t found = 0;

	end_cut(h);
	ck_assert_int_eq(store_snapshot_open(h->store, &s), OK);
	ck_assert_int_eq(store_receipts(s, (partition_id){ 0 }, take_oldest, &found), OK);
	store_snapshot_close(&s);
	return found;
}

START_TEST(a_copy_in_another_mailbox_is_no_retry)
{
	Tm__Receipt whole = TM__RECEIPT__INIT;
	uint64_t key = lmtp_receipt_of_copy(&whole, 0, "A").key;

	ck_assert_uint_eq(lmtp_receipt_of_copy(&whole, 0, "A").key, key);
	ck_assert_uint_ne(lmtp_receipt_of_copy(&whole, 0, "C").key, key);
	ck_assert_uint_ne(lmtp_receipt_of_copy(&whole, 1, "A").key, key);
}
END_TEST

START_TEST(receipts_expire_independently_of_the_history)
{
	struct history h;

	history_make(&h, (unsigned)_i);
	put_inbox(&h);
	add_receipt(&h, BEGIN, 9);
	add_receipt(&h, BEGIN + 1, 3);
	ck_assert_int_eq(oldest(&h), BEGIN); /* without a summary */
	forget(&h, BEGIN + LIFE_SECONDS, INT64_MAX);
	ck_assert_int_eq(oldest(&h), BEGIN);
	forget(&h, BEGIN + LIFE_SECONDS + 1, 0);
	ck_assert(!has(&h, 9) && has(&h, 3));
	ck_assert_int_eq(oldest(&h), BEGIN + 1);
	forget(&h, BEGIN + LIFE_SECONDS + 2, 0);
	ck_assert_int_eq(oldest(&h), 0);
	history_free(&h);
}
END_TEST

START_TEST(the_older_half_of_too_many_is_deleted)
{
	struct history h;

	history_make(&h, 7001);
	put_inbox(&h);
	for (uint64_t key = 1; key <= RECEIPTS_MAX + RECEIPT_SAMPLING; key++) {
		add_receipt(&h, BEGIN + (int64_t)key, key);
		if (key == RECEIPTS_MAX - RECEIPT_SAMPLING)
			ck_assert(has(&h, 1));
	}
	ck_assert(!has(&h, 1) && !has(&h, RECEIPTS_MAX / 2 - RECEIPT_SAMPLING));
	ck_assert(has(&h, RECEIPTS_MAX / 2 + RECEIPT_SAMPLING + 1));
	ck_assert_int_gt(oldest(&h), BEGIN + RECEIPTS_MAX / 2 - RECEIPT_SAMPLING);
	history_free(&h);
}
END_TEST

START_TEST(a_deleted_account_has_none)
{
	struct history h;

	history_make(&h, (unsigned)_i);
	put_inbox(&h);
	add_receipt(&h, BEGIN, 9);
	maker_begin(&h.maker, BEGIN);
	put_account_deleted(&h.maker, 1, "ann");
	add_entry(&h);
	ck_assert(!has(&h, 9));
	ck_assert_int_eq(oldest(&h), 0);
	history_free(&h);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("receipts");
	TCase *t = tcase_create("receipts");

	tcase_add_test(t, a_copy_in_another_mailbox_is_no_retry);
	tcase_add_loop_test(t, receipts_expire_independently_of_the_history, 1, 4);
	tcase_add_test(t, the_older_half_of_too_many_is_deleted);
	tcase_add_loop_test(t, a_deleted_account_has_none, 1, 4);
	tcase_set_timeout(t, 120);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
