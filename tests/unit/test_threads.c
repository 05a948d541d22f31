/* Which conversation an id belongs to, as far as it is in memory. */
#include "storage/base/limits.h"
#include "storage/change/threads.h"

#include <check.h>
#include <stdlib.h>

static const struct thread_key one = { 1, 100, false };
static const struct thread_key two = { 1, 200, false };
static const struct thread_key elsewhere = { 2, 100, false };

START_TEST(what_was_put_is_known)
{
	struct threads *t = threads_new();
	uint64_t thread = 0;

	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_UNKNOWN);
	threads_put_none(t, one);
	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_NONE);
	threads_put(t, one, 7);
	threads_put_none(t, one); /* what was read is older than what was committed */
	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_KNOWN);
	ck_assert_uint_eq(thread, 7);
	ck_assert_int_eq(threads_look(t, two, &thread), THREAD_UNKNOWN);
	ck_assert_int_eq(threads_look(t, elsewhere, &thread), THREAD_UNKNOWN);
	threads_clear(t);
	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_UNKNOWN);
	threads_free(&t);
	ck_assert_ptr_null(t);
	threads_free(&t);
}
END_TEST

START_TEST(records_are_taken)
{
	struct threads *t = threads_new();
	Tm__Record r = TM__RECORD__INIT;
	Tm__MessagesAdded added = TM__MESSAGES_ADDED__INIT;
	Tm__AddedMessage message = TM__ADDED_MESSAGE__INIT;
	Tm__AddedMessage *messages[] = { &message };
	Tm__MessageRow row = TM__MESSAGE_ROW__INIT;
	uint64_t hashes[] = { 100, 200 };
	uint64_t thread = 0;

	threads_apply(t, &r, (log_seq){ 5 });
	r.what_case = TM__RECORD__WHAT_MESSAGES_ADDED;
	r.messages_added = &added;
	added.account = 1;
	added.n_messages = 1;
	added.messages = messages;
	message.n_thread_hashes = 2;
	message.thread_hashes = hashes;
	threads_apply(t, &r, (log_seq){ 5 }); /* no row: hostile bytes */
	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_UNKNOWN);
	message.row = &row;
	row.thread = 9;
	threads_apply(t, &r, (log_seq){ 5 });
	ck_assert_int_eq(threads_look(t, two, &thread), THREAD_KNOWN);
	ck_assert_uint_eq(thread, 9);
	ck_assert_int_eq(threads_look(t, elsewhere, &thread), THREAD_UNKNOWN);
	for (int i = 0; i < 2 * THREADS_KEEP_SECONDS; i++)
		threads_age(t, (log_seq){ 4 });
	/* A load that began long ago would not find its row. */
	ck_assert_int_eq(threads_look(t, two, &thread), THREAD_KNOWN);
	threads_age(t, (log_seq){ 5 });
	ck_assert_int_eq(threads_look(t, two, &thread), THREAD_UNKNOWN);
	threads_free(&t);
}
END_TEST

START_TEST(what_is_wanted_is_wanted_once)
{
	struct threads *t = threads_new();
	struct thread_key keys[3];

	threads_want(t, one);
	threads_want(t, one);
	threads_want(t, two);
	threads_want(t, elsewhere);
	threads_put_none(t, two); /* came meanwhile */
	ck_assert_uint_eq(threads_wanted(t), 2);
	threads_take_wanted(t, keys);
	ck_assert_uint_eq(keys[0].account + keys[1].account, 3);
	ck_assert_uint_eq(threads_wanted(t), 0);
	threads_free(&t);
}
END_TEST

static enum thread_answer read_row(void *data, struct thread_key k, uint64_t *thread)
{
	++*(int *)data;
	*thread = 7;
	return k.account == 2 ? THREAD_UNKNOWN : k.hash == 100 ? THREAD_KNOWN : THREAD_NONE;
}

START_TEST(what_needs_no_disk_is_read_at_once)
{
	struct threads *t = threads_new();
	uint64_t thread = 0;
	int reads = 0;

	ck_assert(!threads_find(t, two)); /* nothing can be read at once */
	threads_clear(t);
	threads_read_by(t, read_row, &reads);
	ck_assert(threads_find(t, one));
	ck_assert(threads_find(t, two));
	ck_assert(!threads_find(t, elsewhere));
	ck_assert_int_eq(reads, 3);
	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_KNOWN);
	ck_assert_uint_eq(thread, 7);
	ck_assert_int_eq(threads_look(t, two, &thread), THREAD_NONE);
	ck_assert_int_eq(threads_look(t, elsewhere, &thread), THREAD_UNKNOWN);
	ck_assert_uint_eq(threads_wanted(t), 1);
	threads_free(&t);
}
END_TEST

START_TEST(what_is_old_is_forgotten)
{
	struct threads *t = threads_new();
	uint64_t thread = 0;

	threads_put(t, one, 7);
	threads_age(t, (log_seq){ 0 });
	threads_put_none(t, two);
	for (int i = 0; i < THREADS_KEEP_SECONDS; i++)
		threads_age(t, (log_seq){ 0 });
	ck_assert_int_eq(threads_look(t, one, &thread), THREAD_UNKNOWN);
	ck_assert_int_eq(threads_look(t, two, &thread), THREAD_NONE);
	threads_free(&t);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("threads");
	TCase *t = tcase_create("threads");

	tcase_add_test(t, what_was_put_is_known);
	tcase_add_test(t, records_are_taken);
	tcase_add_test(t, what_is_wanted_is_wanted_once);
	tcase_add_test(t, what_needs_no_disk_is_read_at_once);
	tcase_add_test(t, what_is_old_is_forgotten);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
