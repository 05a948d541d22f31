/* killed_child.h: run this test program again, until a crash point kills it. The child is a new
 * program, because RocksDB's threads do not survive a fork. */
#ifndef TESTS_UNIT_KILLED_CHILD_H
#define TESTS_UNIT_KILLED_CHILD_H

#include <check.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

/* Set only in the child, to the directory in which it works. */
#define CHILD_VARIABLE "TIDEMARK_TEST_CHILD_DIR"

/* The kernel cannot execute a program for another architecture, so TEST_EMULATOR names its
 * emulator. */
static inline void run_child_until_killed(const char *dir, const char *crash_at)
{
	char self[PATH_MAX] = { 0 };
	int status;

	ck_assert_int_gt(readlink("/proc/self/exe", self, sizeof(self) - 1), 0);
	pid_t child = fork();
	if (child == 0) {
		/* NOLINTBEGIN(concurrency-mt-unsafe): the child has one thread. */
		setenv("TIDEMARK_CRASH_AT", crash_at, 1);
		setenv(CHILD_VARIABLE, dir, 1);
		const char *emulator = getenv("TEST_EMULATOR");
		/* NOLINTEND(concurrency-mt-unsafe) */
		if (emulator != NULL)
			execlp(emulator, emulator, self, NULL);
		else
			execl("/proc/self/exe", self, NULL);
		_exit(1);
	}
	ck_assert_int_eq(waitpid(child, &status, 0), child);
	ck_assert_msg(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL,
		      "the child was not killed at %s: status %d", crash_at, status);
}

#endif
