/* cpu_time.h: limits on CPU time, which detect a cost that grows too fast. Unlike elapsed time, it
 * hardly depends on the machine's load. */
#ifndef TESTS_UNIT_CPU_TIME_H
#define TESTS_UNIT_CPU_TIME_H

#include <check.h>
#include <glib.h>
#include <time.h>

enum { EMULATOR_SLOWDOWN = 20 };

/* Returns the limit for this run, in the unit of `native_limit`. */
static inline double cpu_time_limit(double native_limit)
{
	return g_getenv("TEST_EMULATOR") != NULL ? native_limit * EMULATOR_SLOWDOWN : native_limit;
}

/* `began` is a result of clock(). */
#define assert_cpu_seconds_below(began, seconds) \
	ck_assert_double_lt((double)(clock() - (began)) / CLOCKS_PER_SEC, cpu_time_limit(seconds))

#endif
