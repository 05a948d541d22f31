/* test_shares.c: notes of who shares something with an account, and the listseq by which they go
 * (server/jobs/share_sweep.h). */
#include "node_fixture.h"

#include "storage/base/right_bits.h"

static const Tm__MailboxList *list(void)
{
	static Tm__ListMailboxes what;

	tm__read__init(&f.read.read);
	tm__list_mailboxes__init(&what);
	f.read.read.account = (char *)(uintptr_t) "ann";
	f.read.read.what_case = TM__READ__WHAT_LIST;
	f.read.read.list = &what;
	run(send_read);
	ck_assert_int_eq(f.end->outcome, TM__OUTCOME__DONE);
	return f.last->list;
}

static Tm__Outcome give(const char *identifier, unsigned rights, uint64_t listseq)
{
	Tm__SetRights s = TM__SET_RIGHTS__INIT;
	Tm__RightsEntry e = TM__RIGHTS_ENTRY__INIT;

	e.identifier = (char *)(uintptr_t)identifier;
	e.rights = rights;
	s.name = (char *)(uintptr_t) "INBOX";
	s.entry = &e;
	s.mode = TM__STORE_MODE__REPLACE;
	s.listseq = listseq;
	return op(TM__OP__WHAT_SET_RIGHTS, &s)->outcome;
}

/* How many owners are noted after it. */
static size_t note(uint64_t account, uint64_t listseq, bool forget)
{
	Tm__NoteShare n = TM__NOTE_SHARE__INIT;

	n.owner = (char *)(uintptr_t) "bob";
	n.account = account;
	n.listseq = listseq;
	n.forget = forget;
	ck_assert_int_eq(op(TM__OP__WHAT_NOTE_SHARE, &n)->outcome, TM__OUTCOME__DONE);
	return list()->n_owners;
}

/* The note that was made for it may have gone since. */
START_TEST(a_first_right_needs_the_listseq_of_its_note)
{
	setup(false);
	create_account();
	uint64_t listseq = list()->listseq;

	ck_assert_int_eq(give("anyone", RIGHT_READ, listseq + 1), TM__OUTCOME__CHANGED);
	ck_assert_int_eq(give("anyone", RIGHT_READ, listseq), TM__OUTCOME__DONE);
	ck_assert_uint_gt(list()->listseq, listseq);
	ck_assert_int_eq(give("$staff", RIGHT_READ, listseq), TM__OUTCOME__CHANGED);
	ck_assert_int_eq(give("anyone", RIGHT_LOOKUP, listseq), TM__OUTCOME__DONE);
	ck_assert_int_eq(give("anyone", 0, 0), TM__OUTCOME__DONE);
	ck_assert_int_eq(give("anyone", RIGHT_READ, listseq), TM__OUTCOME__CHANGED);
	teardown();
}
END_TEST

START_TEST(a_note_goes_only_as_it_was_seen)
{
	setup(false);
	create_account();
	ck_assert_uint_eq(note(7, 10, false), 1);
	ck_assert_uint_eq(note(7, 12, false), 1);
	ck_assert_uint_eq(note(7, 11, false), 1); /* it comes late */
	ck_assert_uint_eq(note(7, 11, true), 1);
	stop();
	start();
	ck_assert_uint_eq(note(7, 12, true), 0);
	ck_assert_uint_eq(note(7, 12, true), 0);
	teardown();
}
END_TEST

/* Of the version before, without number and listseq. */
START_TEST(an_old_note_is_the_lowest)
{
	setup(false);
	create_account();
	ck_assert_uint_eq(note(0, 0, false), 1);
	ck_assert_uint_eq(note(3, 1, false), 1);
	ck_assert_uint_eq(note(0, 0, true), 1);
	ck_assert_uint_eq(note(3, 1, true), 0);
	ck_assert_uint_eq(note(0, 0, false), 1);
	ck_assert_uint_eq(note(0, 0, true), 0);
	teardown();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("shares");
	TCase *t = tcase_create("all");

	tcase_add_test(t, a_first_right_needs_the_listseq_of_its_note);
	tcase_add_test(t, a_note_goes_only_as_it_was_seen);
	tcase_add_test(t, an_old_note_is_the_lowest);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
