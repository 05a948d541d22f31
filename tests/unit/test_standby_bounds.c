/* The bounds of what a leader stores for a standby: epochs (SB5), and requests for chunks (SB9). */
#include "replication/standby/chunk_requests.h"
#include "replication/standby/standby_epochs.h"

#include <check.h>

START_TEST(a_dropped_epoch_proves_nothing)
{
	const uint64_t last_seq = 100000;
	const Tm__DirectoryRow *row = NULL;
	struct arena a;

	arena_init(&a);
	for (uint64_t id = 1; id <= EPOCHS_MAX + 1; id++)
		row = epochs_add(row, (struct epoch_pos){ 10 * id, id }, &a);
	ck_assert_uint_eq(row->epochs->n_ids, EPOCHS_MAX);
	ck_assert_uint_eq(epochs_last(row), EPOCHS_MAX + 1);
	ck_assert(epochs_include(row, last_seq, (struct epoch_pos){ 0, 0 }));
	ck_assert(!epochs_include(row, last_seq, (struct epoch_pos){ 9, 0 }));
	ck_assert(!epochs_include(row, last_seq, (struct epoch_pos){ 19, 1 }));
	ck_assert(epochs_include(row, last_seq, (struct epoch_pos){ 29, 2 }));
	ck_assert(!epochs_include(row, last_seq, (struct epoch_pos){ 30, 2 }));
	arena_free(&a);
}
END_TEST

START_TEST(abandoned_requests_expire_and_their_answers_are_ignored)
{
	Tm__StandbyChunk wanted = TM__STANDBY_CHUNK__INIT, answer = wanted;
	const uint64_t later_ms = 60000;
	struct chunk_requests r = { 0 };
	ProtobufCBinaryData value;
	struct arena a;

	arena_init(&a);
	for (wanted.id = 1; wanted.id < 1000; wanted.id++)
		ck_assert(!chunk_requests_poll(&r, &wanted, 0, &a, &value));
	ck_assert_uint_lt(r.waiting.length, 100);
	wanted.id = 2;
	ck_assert(!chunk_requests_poll(&r, &wanted, later_ms, &a, &value));
	chunk_requests_expire(&r, later_ms);
	answer.id = 1;
	answer.value = arena_copy_bytes(&a, span_str("body"));
	chunk_requests_answer(&r, &answer);
	ck_assert_uint_eq(chunk_requests_next(&r)->id, 2);
	answer.id = 2;
	chunk_requests_answer(&r, &answer);
	ck_assert_ptr_null(chunk_requests_next(&r));
	ck_assert(chunk_requests_poll(&r, &wanted, later_ms, &a, &value));
	ck_assert(span_eq(span_of(value.data, value.len), span_str("body")));
	ck_assert_uint_eq(r.waiting.length, 0);
	arena_free(&a);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("standby_bounds");
	TCase *all = tcase_create("all");

	tcase_add_test(all, a_dropped_epoch_proves_nothing);
	tcase_add_test(all, abandoned_requests_expire_and_their_answers_are_ignored);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
