/* test_guid.c: the ids of bodies follow the clock, and still give distinct threads and hashes. */
#include "tests/unit/await.h"

#include "storage/base/bytes.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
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

enum { SET_IDS = 20, SAMPLES = 4000 };

struct id_set {
	guid ids[2 * SET_IDS];
	size_t count;
	bool is_sampled[2 * SET_IDS];
};

/* Returns the index of the smallest id after `after`, or `count`. */
static size_t index_after(const struct id_set *set, guid after)
{
	size_t best = set->count;

	for (size_t i = 0; i < set->count; i++)
		if (memcmp(&set->ids[i], &after, sizeof(guid)) > 0 &&
		    (best == set->count || memcmp(&set->ids[i], &set->ids[best], sizeof(guid)) < 0))
			best = i;
	return best;
}

static int next_in_set(void *data, guid after, guid *ret)
{
	const struct id_set *set = data;
	const size_t at = index_after(set, after);

	if (at == set->count)
		return ERR_NOT_FOUND;
	*ret = set->ids[at];
	return OK;
}

/* Bit 0 of _i adds ordered ids, of consecutive milliseconds, and bit 1 adds scattered ones. */
START_TEST(samples_reach_every_id_of_both_kinds)
{
	const uint64_t first_ms = clock_real_us() / US_PER_MS - (uint64_t)IDS * IDS;
	struct id_set set = { 0 };

	for (unsigned i = 0; i < SET_IDS; i++) {
		if ((_i & 1) != 0)
			be64_put(set.ids[set.count++].b, ((first_ms + i) << 16) + 1);
		if ((_i & 2) != 0)
			be64_put(set.ids[set.count++].b, UINT64_MAX / SET_IDS * (i + 1));
	}
	for (unsigned i = 0; i < SAMPLES; i++) {
		guid start;

		ck_assert_int_eq(guid_draw_sample_start(next_in_set, &set, &start), OK);
		if (index_after(&set, start) < set.count)
			set.is_sampled[index_after(&set, start)] = true;
	}
	for (size_t i = 0; i < set.count; i++)
		ck_assert_msg(set.is_sampled[i], "id %zu was never sampled", i);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("guid");
	TCase *t = tcase_create("guid");

	tcase_add_test(t, later_ids_sort_after_earlier_ones);
	tcase_add_test(t, ids_of_one_moment_differ_in_their_folded_bits);
	tcase_add_loop_test(t, samples_reach_every_id_of_both_kinds, 0, 4);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
