/* Folders of an account, and who sees them, as GET /accounts/NAME says it. */
#include "tests/unit/cpu_time.h"

#include "server/admin/reports/show_folders.h"
#include "storage/base/mem.h"
#include "storage/base/right_bits.h"

#include <check.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* More than fit an account; each is compared with all others, or this takes minutes. */
enum { MANY = 200 * 1000, NAME_BYTES = 16 };

START_TEST(many_folders_are_shown_at_once)
{
	char(*names)[NAME_BYTES] = mem_alloc(MANY * sizeof(*names));
	Tm__MailboxRow *rows = mem_alloc(MANY * sizeof(*rows));
	Tm__ListedMailbox *boxes = mem_alloc(MANY * sizeof(*boxes));
	Tm__MailboxList list = TM__MAILBOX_LIST__INIT;

	list.mailboxes = mem_alloc(MANY * sizeof(Tm__ListedMailbox *));
	list.subscriptions = mem_alloc(MANY * sizeof(char *));
	for (size_t i = 0; i < MANY; i++) {
		(void)snprintf(names[i], NAME_BYTES, "f%06zu", i);
		tm__mailbox_row__init(&rows[i]);
		tm__listed_mailbox__init(&boxes[i]);
		rows[i].name = names[i];
		boxes[i].row = &rows[i];
		list.mailboxes[list.n_mailboxes++] = &boxes[i];
		if (i % 2 == 1)
			list.subscriptions[list.n_subscriptions++] = names[i];
	}
	clock_t began = clock();
	json_t *shown = show_folders(&list);
	assert_cpu_seconds_below(began, 30);

	ck_assert_uint_eq(json_array_size(shown), MANY);
	for (size_t i = 0; i < MANY; i++)
		ck_assert_int_eq(
			json_is_true(json_object_get(json_array_get(shown, i), "subscribed")),
			i % 2 == 1);
	json_decref(shown);
	free(list.subscriptions);
	free(list.mailboxes);
	free(boxes);
	free(rows);
	free(names);
}
END_TEST

/* Of ann's folders joe may see "a/b" and "c", and not "a". "a b" stands between the first two. */
START_TEST(a_parent_that_is_hidden_is_named)
{
	static const char *const names[] = { "a", "a b", "a/b", "c" };
	Tm__RightsEntry entry = TM__RIGHTS_ENTRY__INIT;
	Tm__RightsEntry *entries[] = { &entry };
	Tm__RightsRow given = TM__RIGHTS_ROW__INIT;
	Tm__MailboxRow rows[4];
	Tm__ListedMailbox boxes[4], *all[4];
	Tm__MailboxList theirs = TM__MAILBOX_LIST__INIT, own = TM__MAILBOX_LIST__INIT;
	Tm__Asker joe = TM__ASKER__INIT;
	json_t *to = json_array();

	entry.identifier = joe.name = (char *)(uintptr_t) "joe";
	entry.account = joe.account = 7;
	entry.rights = RIGHT_LOOKUP | RIGHT_READ;
	given.entries = entries;
	given.n_entries = 1;
	for (int i = 0; i < 4; i++) {
		tm__mailbox_row__init(&rows[i]);
		tm__listed_mailbox__init(&boxes[i]);
		rows[i].name = (char *)(uintptr_t)names[i];
		boxes[i].row = &rows[i];
		boxes[i].others = i >= 2 ? &given : NULL;
		all[i] = &boxes[i];
	}
	theirs.mailboxes = all;
	theirs.n_mailboxes = 4;
	const struct shown_owner ann = { "ann", "ann", "Other Users", true, &theirs };
	const struct viewer v = { &joe, &own };

	show_received(to, &ann, &v);
	ck_assert_uint_eq(json_array_size(to), 2);
	ck_assert_str_eq(json_string_value(json_object_get(json_array_get(to, 0), "why")),
			 "parent-hidden");
	ck_assert_str_eq(json_string_value(json_object_get(json_array_get(to, 1), "why")),
			 "not-subscribed");
	json_decref(to);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("show_folders");
	TCase *tests = tcase_create("all");

	tcase_set_timeout(tests, 60);
	tcase_add_test(tests, many_folders_are_shown_at_once);
	tcase_add_test(tests, a_parent_that_is_hidden_is_named);
	suite_add_tcase(suite, tests);
	SRunner *runner = srunner_create(suite);
	srunner_run_all(runner, CK_NORMAL);
	int failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
