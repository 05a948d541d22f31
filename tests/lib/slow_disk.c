/* slow_disk.c: delays the syncs of a process (LD_PRELOAD) by the microseconds in the file
 * $SLOW_DISKS/PID, for as long as that file exists. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SECOND_MICROSECONDS = 1000 * 1000 };

static void delay_sync(void)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the server does not change its environment */
	const char *folder = getenv("SLOW_DISKS");
	char path[PATH_MAX], text[32] = "";

	if (folder == NULL)
		return;
	(void)snprintf(path, sizeof(path), "%s/%d", folder, (int)getpid());
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	long us = read(fd, text, sizeof(text) - 1) > 0 ? strtol(text, NULL, 10) : 0;

	(void)close(fd);
	(void)nanosleep(
		&(struct timespec){ us / SECOND_MICROSECONDS, us % SECOND_MICROSECONDS * 1000 },
		NULL);
}

int fdatasync(int fildes)
{
	delay_sync();
	return (int)syscall(SYS_fdatasync, fildes);
}

int fsync(int fd)
{
	delay_sync();
	return (int)syscall(SYS_fsync, fd);
}
