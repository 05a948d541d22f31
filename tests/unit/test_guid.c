/* test_guid.c: the ids of bodies follow the clock, and still give distinct threads and hashes. */
#include "tests/unit/await.h"

#include "storage/base/clock.h"
#include "storage/base/guid.h"
#include "storage/base/hash_key.h"

#include <check.h>
#include <stdlib.h>

enum { IDS = 10000, HASH_COLLISIONS_MAX = 5, ORDERED_PAIRS = 20, US_PER_MS = 1000 };

START_TEST(later_ids_sort_after_earlier_ones)
{
	for (unsigned i = 0; i < ORDERED_PAIRS; i++) {
		const guid earlier = guid_draw_ordered();
		const uint64_t drawn_us = clock_real_us();

		await(clock_real_us() > drawn_us + US_PER_MS);
		const guid later = guid_draw_ordered();

		ck_assert_int_lt(memcmp(earlier.b, later.b, sizeof(guid)), 0);
	}
}
END_TEST

START_TEST(ids_of_one_moment_differ_in_their_folded_bits)
{
	static uint64_t folded[IDS];
	GHashTable *threads = g_hash_table_new(g_int64_hash, g_int64_equal);
	GHashTable *hashes = g_hash_table_new(NULL, NULL);

	for (unsigned i = 0; i < IDS; i++) {
		const guid g = guid_draw_ordered();

		folded[i] = guid_fold(g.b);
		ck_assert(g_hash_table_add(threads, &folded[i]));
		g_hash_table_add(hashes, GUINT_TO_POINTER(guid_hash(&g)));
	}
	ck_assert_uint_ge(g_hash_table_size(hashes), IDS - HASH_COLLISIONS_MAX);
	g_hash_table_destroy(hashes);
	g_hash_table_destroy(threads);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("guid");
	TCase *t = tcase_create("guid");

	tcase_add_test(t, later_ids_sort_after_earlier_ones);
	tcase_add_test(t, ids_of_one_moment_differ_in_their_folded_bits);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
