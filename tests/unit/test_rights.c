/* What a row of rights gives to whom, and what SetRights makes of it (storage/change/rights.h). */
#include "storage/change/rights.h"

#include <check.h>
#include <stdlib.h>

static Tm__RightsEntry entry(const char *identifier, uint64_t account, unsigned rights)
{
	Tm__RightsEntry e = TM__RIGHTS_ENTRY__INIT;

	e.identifier = (char *)(uintptr_t)identifier;
	e.account = account;
	e.rights = rights;
	return e;
}

static Tm__Asker asker(const char *name, uint64_t account, char **groups, size_t count)
{
	Tm__Asker who = TM__ASKER__INIT;

	who.name = (char *)(uintptr_t)name;
	who.account = account;
	who.groups = groups;
	who.n_groups = count;
	return who;
}

START_TEST(the_owner_may_do_everything)
{
	Tm__Asker owner = TM__ASKER__INIT;

	ck_assert_uint_eq(rights_of(NULL, NULL), RIGHTS_ALL);
	ck_assert_uint_eq(rights_of(NULL, &owner), RIGHTS_ALL);
}
END_TEST

START_TEST(rights_are_joined_and_taken_away)
{
	Tm__RightsEntry e[] = {
		entry("joe", 7, RIGHT_LOOKUP),
		entry("anyone", 0, RIGHT_READ),
		entry("$staff", 0, RIGHT_WRITE | RIGHT_SEEN),
		entry("-joe", 0, RIGHT_SEEN),
		entry("-$others", 0, RIGHT_READ),
	};
	Tm__RightsEntry *at[] = { &e[0], &e[1], &e[2], &e[3], &e[4] };
	Tm__RightsRow row = TM__RIGHTS_ROW__INIT;
	char staff[] = "staff", others[] = "others";
	char *groups[] = { staff, others };
	Tm__Asker joe = asker("joe", 7, groups, 1), other_joe = asker("joe", 8, NULL, 0);
	Tm__Asker ann = asker("ann", 7, groups, 2);

	row.entries = at;
	row.n_entries = 5;
	ck_assert_uint_eq(rights_of(NULL, &joe), 0);
	ck_assert_uint_eq(rights_of(&row, &joe), RIGHT_LOOKUP | RIGHT_READ | RIGHT_WRITE);
	ck_assert_uint_eq(rights_of(&row, &other_joe), RIGHT_READ);
	ck_assert_uint_eq(rights_of(&row, &ann), RIGHT_WRITE | RIGHT_SEEN);
}
END_TEST

/* The rights that `identifier` has in the row after an op; the row becomes the next one. */
static unsigned after(struct arena *a, Tm__RightsRow **row, const char *identifier,
		      uint64_t account, Tm__StoreMode mode, unsigned rights)
{
	Tm__SetRights op = TM__SET_RIGHTS__INIT;
	Tm__RightsEntry e = entry(identifier, account, rights);

	op.entry = &e;
	op.mode = mode;
	*row = rights_set(*row, &op, 0, a);
	for (size_t i = 0; *row != NULL && i < (*row)->n_entries; i++)
		if (strcmp((*row)->entries[i]->identifier, identifier) == 0)
			return (*row)->entries[i]->rights;
	return 0;
}

START_TEST(one_identifier_is_changed)
{
	Tm__RightsRow *row = NULL;
	struct arena a;

	arena_init(&a);
	ck_assert_uint_eq(after(&a, &row, "joe", 7, TM__STORE_MODE__ADD, 3), 3);
	ck_assert_uint_eq(after(&a, &row, "ann", 8, TM__STORE_MODE__REPLACE, 1), 1);
	ck_assert_uint_eq(after(&a, &row, "joe", 7, TM__STORE_MODE__ADD, 4), 7);
	ck_assert_uint_eq(after(&a, &row, "joe", 7, TM__STORE_MODE__REMOVE, 1), 6);
	ck_assert_uint_eq(row->n_entries, 2);
	/* Who has the name now does not inherit what the former one had. */
	ck_assert_uint_eq(after(&a, &row, "joe", 9, TM__STORE_MODE__ADD, 1), 1);
	ck_assert_uint_eq(after(&a, &row, "joe", 9, TM__STORE_MODE__REPLACE, 0), 0);
	ck_assert_uint_eq(row->n_entries, 1);
	ck_assert_uint_eq(after(&a, &row, "ann", 8, TM__STORE_MODE__REMOVE, RIGHTS_ALL), 0);
	ck_assert_ptr_null(row);
	arena_free(&a);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("rights");
	TCase *t = tcase_create("all");

	tcase_add_test(t, the_owner_may_do_everything);
	tcase_add_test(t, rights_are_joined_and_taken_away);
	tcase_add_test(t, one_identifier_is_changed);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
