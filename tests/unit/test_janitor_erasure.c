/* test_janitor_erasure.c: when a leader reports a collection as done to each of its requesters. */
#include "replication/partition/janitor_erasure.h"
#include "replication/partition/owner.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/loop.h"
#include "storage/change/upload_table.h"
#include "storage/state/gone_rows.h"

#include <check.h>

static struct db db;
static struct node node = { .db = &db };
static struct owner owner = { .node = &node };
static struct partition partition = { .owner = &owner };
static struct janitor_erasure erasure;

static void setup(void)
{
	ck_assert_int_eq(loop_create(0, &owner.loop), OK);
	db.gone = gone_rows_new();
	partition.accounts.uploads = upload_table_new();
	janitor_erasure_init(&erasure, &partition);
	erasure.accounts = (struct account_counts){ .existing = 1, .deleted = 1 };
}

static void teardown(void)
{
	upload_table_free(&partition.accounts.uploads);
	gone_rows_free(&db.gone);
	loop_destroy(&owner.loop);
}

/* Runs a scan that finds one body. Returns whether it is deleted. */
static bool scan(enum body_kind kind, int64_t age_seconds)
{
	ck_assert(janitor_erasure_prepare(&erasure));
	bool collects = janitor_erasure_collects(&erasure, (guid){ { 1 } }, kind,
						 clock_real_seconds() - age_seconds, false);

	janitor_erasure_end_scan(&erasure, NULL, false);
	return collects;
}

/* Opens the upload of that body, for an unknown account. */
static void store_chunk(int64_t age_seconds)
{
	guid g = { { 1 } };

	upload_table_stored(partition.accounts.uploads,
			    &(Tm__ChunkStored){ .guid = { sizeof(g.b), g.b },
						.when = clock_real_seconds() - age_seconds });
}

START_TEST(a_requester_waits_only_for_rows_as_old_as_its_request)
{
	uint64_t old = 0, recent = 0;

	ck_assert(!janitor_erasure_request(&erasure, 200, &old));
	ck_assert(!janitor_erasure_request(&erasure, 0, &recent));
	ck_assert(janitor_erasure_start(&erasure));
	ck_assert(!janitor_erasure_request(&erasure, 200, &old));
	store_chunk(190);
	ck_assert(!scan(BODY_UPLOAD, 190));
	ck_assert(!janitor_erasure_request(&erasure, 200, &old));
	store_chunk(10);
	ck_assert(!scan(BODY_UPLOAD, 10));
	ck_assert(janitor_erasure_request(&erasure, 200, &old));
	ck_assert(!janitor_erasure_request(&erasure, 0, &recent));
}
END_TEST

START_TEST(an_upload_with_a_mime_structure_is_dated_by_its_last_chunk)
{
	uint64_t ticket = 0;

	ck_assert(!janitor_erasure_request(&erasure, 200, &ticket));
	ck_assert(janitor_erasure_start(&erasure));
	store_chunk(190);
	ck_assert(!scan(BODY_MESSAGE, 10)); /* a purge has renewed the row's time */
	ck_assert(!janitor_erasure_request(&erasure, 200, &ticket));
	store_chunk(10);
	ck_assert(!scan(BODY_MESSAGE, 10));
	ck_assert(janitor_erasure_request(&erasure, 200, &ticket));
}
END_TEST

START_TEST(a_later_request_does_not_restart_the_deletions)
{
	uint64_t first = 0, second = 0;

	ck_assert(!janitor_erasure_request(&erasure, 200, &first));
	ck_assert(janitor_erasure_start(&erasure));
	ck_assert(scan(BODY_MESSAGE, 0));
	ck_assert(!janitor_erasure_request(&erasure, 200, &first));
	ck_assert(!janitor_erasure_request(&erasure, 200, &second));
	ck_assert(!janitor_erasure_start(&erasure));
	store_chunk(0);
	ck_assert(!scan(BODY_UPLOAD, 0));
	ck_assert(janitor_erasure_request(&erasure, 200, &first));
	ck_assert(!janitor_erasure_request(&erasure, 200, &second)); /* it needs a later scan */
	ck_assert(janitor_erasure_start(&erasure));
}
END_TEST

START_TEST(an_upload_is_deleted_as_soon_as_it_is_closed)
{
	uint64_t ticket = 0;

	ck_assert(!janitor_erasure_request(&erasure, 0, &ticket));
	ck_assert(janitor_erasure_start(&erasure));
	ck_assert(scan(BODY_UPLOAD, 0));
	store_chunk(UPLOAD_QUIET_SECONDS + 1);
	ck_assert(!scan(BODY_UPLOAD, UPLOAD_QUIET_SECONDS + 1));
	ck_assert(janitor_erasure_awaits_upload(&erasure));
}
END_TEST

START_TEST(only_uploads_of_unknown_accounts_expire_early)
{
	struct upload_table *t = partition.accounts.uploads;
	guid g[] = { { { 1 } }, { { 2 } } };

	for (size_t i = 0; i < 2; i++)
		upload_table_stored(t, &(Tm__ChunkStored){ .guid = { sizeof(guid), g[i].b } });
	upload_table_count(t, (ProtobufCBinaryData){ sizeof(guid), g[1].b }, (account_id){ 7 }, 1,
			   0);
	upload_table_age_unknown(t, clock_real_seconds() + 1);
	ck_assert_int_eq(upload_table_use(t, g[0]), UPLOAD_NOT_OPEN);
	ck_assert_int_eq(upload_table_use(t, g[1]), UPLOAD_OF_ACCOUNT);
}
END_TEST

START_TEST(a_read_error_neither_deletes_an_upload_nor_ends_the_collection)
{
	uint64_t ticket = 0;

	ck_assert(!janitor_erasure_request(&erasure, 0, &ticket));
	ck_assert(janitor_erasure_start(&erasure));
	ck_assert(!scan(BODY_UNDECIDED, UPLOAD_QUIET_SECONDS + 1));
	ck_assert(!janitor_erasure_request(&erasure, 0, &ticket));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("janitor_erasure");
	TCase *c = tcase_create("janitor_erasure");
	SRunner *r = srunner_create(s);

	tcase_set_timeout(c, 60);
	tcase_add_checked_fixture(c, setup, teardown);
	tcase_add_test(c, a_requester_waits_only_for_rows_as_old_as_its_request);
	tcase_add_test(c, an_upload_with_a_mime_structure_is_dated_by_its_last_chunk);
	tcase_add_test(c, a_later_request_does_not_restart_the_deletions);
	tcase_add_test(c, an_upload_is_deleted_as_soon_as_it_is_closed);
	tcase_add_test(c, only_uploads_of_unknown_accounts_expire_early);
	tcase_add_test(c, a_read_error_neither_deletes_an_upload_nor_ends_the_collection);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
