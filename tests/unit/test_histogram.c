#include "ops/loadgen/histogram.c"

#include <check.h>
#include <stdlib.h>

/* The value below which a part lies is at most 1/64 too low, whatever its size. */
START_TEST(quantiles_are_near)
{
	for (uint64_t scale = 1; scale < 100000000; scale *= 7) {
		struct histogram *h = calloc(1, sizeof(*h));

		for (uint64_t i = 1; i <= 1000; i++)
			histogram_add(h, i * scale);
		for (unsigned part = 1; part < 1000; part += 37) {
			uint64_t exact = (part + 1) * scale;
			uint64_t found = histogram_quantile(h, part / 1000.0);

			ck_assert_uint_le(found, exact);
			ck_assert_uint_ge(found, exact - exact / 64 - scale);
		}
		ck_assert_uint_eq(h->max, 1000 * scale);
		free(h);
	}
}
END_TEST

START_TEST(merging_is_as_adding)
{
	struct histogram *a = calloc(3, sizeof(*a));

	for (uint64_t i = 0; i < 10000; i++) {
		histogram_add(&a[i % 2], i * i);
		histogram_add(&a[2], i * i);
	}
	histogram_merge(&a[0], &a[1]);
	ck_assert_mem_eq(&a[0], &a[2], sizeof(*a));
	free(a);
}
END_TEST

START_TEST(the_longest_times_have_a_bucket)
{
	struct histogram *h = calloc(1, sizeof(*h));

	ck_assert_uint_eq(histogram_quantile(h, 0.5), 0);
	histogram_add(h, UINT64_MAX);
	ck_assert_uint_ge(histogram_quantile(h, 0.5), UINT64_MAX - UINT64_MAX / 64);
	free(h);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("histogram");
	TCase *tc = tcase_create("all");

	tcase_add_test(tc, quantiles_are_near);
	tcase_add_test(tc, merging_is_as_adding);
	tcase_add_test(tc, the_longest_times_have_a_bucket);
	suite_add_tcase(suite, tc);

	SRunner *runner = srunner_create(suite);

	srunner_run_all(runner, CK_NORMAL);
	int failed = srunner_ntests_failed(runner);

	srunner_free(runner);
	return failed == 0 ? 0 : 1;
}
