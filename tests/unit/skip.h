/* skip.h: reports a test that this machine cannot run, so that the long run requires a pass. */
#ifndef TESTS_UNIT_SKIP_H
#define TESTS_UNIT_SKIP_H

#include <check.h>
#include <stdbool.h>
#include <stdio.h>

/* Adds the test if it is `possible`. Prints a line for tests/runner/junit.py in either case. */
static inline void add_test_if(bool possible, const char *reason, TCase *t, const TTest *test)
{
	if (!possible) {
		(void)printf("skipped: %s: %s\n", test->name, reason);
		return;
	}
	(void)printf("added: %s\n", test->name);
	tcase_add_test(t, test);
}

#endif
