/* clock_jump.c: the machine's clock, as one process sees it, jumps (LD_PRELOAD): the file
 * CLOCK_JUMP has the seconds that it is ahead of the true one, as int64_t. Clocks that never jump
 * are left alone. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum {
	SLICE_NANOSECONDS = 100 * 1000 * 1000,
	SECOND_NANOSECONDS = 1000 * 1000 * 1000,
	EPOCH_SECONDS = 1000 * 1000 * 1000, /* a time above that is one since 1970 */
};

static const int64_t *ahead;

static __attribute__((constructor)) void map_file(void)
{
	const char *path = getenv("CLOCK_JUMP");
	int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	void *p = mmap(NULL, sizeof(*ahead), PROT_READ, MAP_SHARED, fd, 0);
	if (p != MAP_FAILED)
		ahead = p;
	(void)close(fd);
}

static int64_t jump(void)
{
	return ahead == NULL ? 0 : __atomic_load_n(ahead, __ATOMIC_RELAXED);
}

int clock_gettime(clockid_t id, struct timespec *ret)
{
	int rc = (int)syscall(SYS_clock_gettime, id, ret);

	if (rc == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE))
		ret->tv_sec += jump();
	return rc;
}

int gettimeofday(struct timeval *restrict ret, void *restrict zone)
{
	struct timespec ts;

	(void)zone;
	(void)clock_gettime(CLOCK_REALTIME, &ts);
	*ret = (struct timeval){ ts.tv_sec, ts.tv_nsec / 1000 };
	return 0;
}

time_t time(time_t *ret)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_REALTIME, &ts);
	if (ret != NULL)
		*ret = ts.tv_sec;
	return ts.tv_sec;
}

/* Whoever waits until a time of day wakes now and then, for nothing, as is allowed, and looks
 * whether it has come: so a jump is felt while waiting, too. */
int pthread_cond_timedwait(pthread_cond_t *restrict c, pthread_mutex_t *restrict m,
			   const struct timespec *restrict until)
{
	static int (*real)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
	struct timespec now;

	if (real == NULL)
		real = (int (*)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *))dlsym(
			RTLD_NEXT, "pthread_cond_timedwait");
	if (until->tv_sec < EPOCH_SECONDS)
		return real(c, m, until);
	(void)clock_gettime(CLOCK_REALTIME, &now);
	int64_t left =
		(until->tv_sec - now.tv_sec) * SECOND_NANOSECONDS + until->tv_nsec - now.tv_nsec;
	int64_t wait = left < 0 ? 0 : left < SLICE_NANOSECONDS ? left : SLICE_NANOSECONDS;

	now.tv_sec -= jump();
	now.tv_nsec += wait;
	if (now.tv_nsec >= SECOND_NANOSECONDS) {
		now.tv_sec++;
		now.tv_nsec -= SECOND_NANOSECONDS;
	}
	int rc = real(c, m, &now);
	return rc == ETIMEDOUT && wait < left ? 0 : rc;
}
