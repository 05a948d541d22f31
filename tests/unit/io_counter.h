/* io_counter.h: how much a test has read and written, according to the kernel. */
#ifndef TESTS_UNIT_IO_COUNTER_H
#define TESTS_UNIT_IO_COUNTER_H

#include <check.h>
#include <fcntl.h>
#include <glib.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns a counter of "self", the process, or of "thread-self". */
static inline uint64_t io_counter(const char *whose, const char *name)
{
	g_autofree char *path = g_strdup_printf("/proc/%s/io", whose);
	char text[512] = "";
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	ck_assert_int_gt(read(fd, text, sizeof(text) - 1), 0);
	close(fd);
	return strtoull(strstr(text, name) + strlen(name), NULL, 10);
}

#endif
