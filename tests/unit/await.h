/* await.h: wait for what other threads or the clock bring about. A busy machine takes its time, so
 * what is waited for has half a minute; what must not happen is looked at after something that came
 * later, never after a sleep. */
#ifndef TESTS_UNIT_AWAIT_H
#define TESTS_UNIT_AWAIT_H

#include "storage/base/clock.h"

#include <check.h>
#include <unistd.h>

enum { AWAIT_MILLISECONDS = 30000 };

#define await(condition) \
	do { \
		uint64_t until_ = clock_boot_ms() + AWAIT_MILLISECONDS; \
		while (!(condition)) { \
			ck_assert_msg(clock_boot_ms() < until_, "never: %s", #condition); \
			(void)usleep(1000); \
		} \
	} while (0)

/* Sleeps where time itself is tested, or for the duration of a fault. */
static inline void let_time_pass(unsigned milliseconds, const char *why)
{
	(void)why;
	(void)usleep(milliseconds * 1000);
}

#endif
