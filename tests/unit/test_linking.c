/* test_linking.c: the linker's options give programs that can be loaded, whatever their size. */
#include <check.h>
#include <link.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/auxv.h>

/* Gives this program a .tbss and no .tdata, which is the layout that mold 1.10 gets wrong. */
static _Thread_local volatile char zeroed;

static bool is_loaded(const ElfW(Phdr) * segments, size_t count, ElfW(Addr) address)
{
	for (size_t i = 0; i < count; i++) {
		const ElfW(Phdr) *segment = &segments[i];

		if (segment->p_type == PT_LOAD && address >= segment->p_vaddr &&
		    address - segment->p_vaddr < segment->p_memsz)
			return true;
	}
	return false;
}

START_TEST(relro_begins_in_a_loaded_segment)
{
	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	const ElfW(Phdr) *segments = (const void *)getauxval(AT_PHDR);
	const size_t count = getauxval(AT_PHNUM);

	ck_assert_int_eq(zeroed, 0);
	ck_assert_uint_gt(count, 0);
	for (size_t i = 0; i < count; i++)
		if (segments[i].p_type == PT_GNU_RELRO)
			ck_assert(is_loaded(segments, count, segments[i].p_vaddr));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("linking");
	TCase *t = tcase_create("linking");

	tcase_add_test(t, relro_begins_in_a_loaded_segment);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
