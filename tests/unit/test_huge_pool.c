/* The pool of large blocks: blocks do not overlap, are used again, and go back to the system. */
#include "storage/base/clock.h"
#include "storage/base/huge_pool.h"

#include <check.h>
#include <pthread.h>
#include <string.h>

enum { BLOCKS = 40, PAGES = 3, THREADS = 4, ROUNDS = 5 };

static uint64_t later(void)
{
	return clock_boot_ms() + HUGE_KEEP_MILLISECONDS;
}

static void take_all(char *blocks[static BLOCKS], int first_letter)
{
	for (int i = 0; i < BLOCKS; i++) {
		blocks[i] = huge_take();
		ck_assert_uint_eq(direct_gap((uintptr_t)blocks[i]), 0);
		memset(blocks[i], first_letter + i, HUGE_BLOCK_BYTES);
	}
}

static void give_checked(char *block, int letter)
{
	ck_assert(block[0] == (char)letter && block[HUGE_BLOCK_BYTES - 1] == (char)letter);
	huge_give(block);
}

START_TEST(only_unused_pages_go_back)
{
	uint64_t began = clock_boot_ms();
	char *blocks[BLOCKS];

	take_all(blocks, 0);
	ck_assert_uint_eq(huge_trim(later()), PAGES);
	for (int i = 0; i < BLOCKS - 1; i++)
		give_checked(blocks[i], i);
	ck_assert_uint_eq(huge_trim(began), PAGES);
	ck_assert_uint_eq(huge_trim(later()), 2); /* the first, and that of the last block */
	give_checked(blocks[BLOCKS - 1], BLOCKS - 1);
	ck_assert_uint_eq(huge_trim(later()), 1);
	ck_assert_ptr_eq(huge_take(), blocks[0]);
	huge_give(blocks[0]);
}
END_TEST

static void *take_and_give(void *data)
{
	int letter = *(const int *)data;
	char *blocks[BLOCKS];

	for (int round = 0; round < ROUNDS; round++) {
		take_all(blocks, letter);
		ck_assert_uint_le(huge_trim(later()), THREADS * PAGES);
		for (int i = 0; i < BLOCKS; i++)
			give_checked(blocks[i], letter + i);
	}
	return NULL;
}

START_TEST(threads_never_share_a_block)
{
	pthread_t threads[THREADS];
	int letters[THREADS];

	for (int i = 0; i < THREADS; i++) {
		letters[i] = i * BLOCKS;
		ck_assert_int_eq(pthread_create(&threads[i], NULL, take_and_give, &letters[i]), 0);
	}
	for (int i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	ck_assert_uint_eq(huge_trim(later()), 1);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("huge_pool");
	TCase *t = tcase_create("huge_pool");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, only_unused_pages_go_back);
	tcase_add_test(t, threads_never_share_a_block);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed != 0;
}
