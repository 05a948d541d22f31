#include "storage/base/fine_timer.h"

#include "storage/base/clock.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>
#include <uv.h>

struct fine_timer {
	struct loop_watch *watch;
	int fd;
	uint64_t fires_us; /* 0: it is not set */
	void (*fn)(void *data);
	void *data;
};

static void on_fire(void *data)
{
	struct fine_timer *t = data;
	uint64_t times;

	if (read(t->fd, &times, sizeof(times)) != sizeof(times))
		return; /* it was set again or canceled meanwhile */
	t->fires_us = 0;
	t->fn(t->data);
}

struct fine_timer *fine_timer_new(struct loop *l, void (*fn)(void *data), void *data)
{
	struct fine_timer *t = mem_zalloc(1, sizeof(*t));

	t->fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
	t->fn = fn;
	t->data = data;
	t->watch = t->fd < 0 ? NULL : loop_watch_new(l, t->fd, on_fire, t);
	if (t->watch == NULL)
		fine_timer_free(&t);
	return t;
}

static void set_timer(struct fine_timer *t, uint64_t at_us, uint64_t after_us)
{
	struct itimerspec at = { .it_value = { .tv_sec = (time_t)(after_us / 1000000),
					       .tv_nsec = (long)(after_us % 1000000) * 1000 } };
	int rc = timerfd_settime(t->fd, 0, &at, NULL);

	assert(rc == 0);
	(void)rc;
	t->fires_us = at_us;
}

void fine_timer_fire_by(struct fine_timer *t, uint64_t at_us)
{
	if (t->fires_us != 0 && t->fires_us <= at_us)
		return;
	uint64_t now_us = clock_boot_ns() / 1000;

	set_timer(t, at_us, at_us > now_us ? at_us - now_us : 1);
}

void fine_timer_cancel(struct fine_timer *t)
{
	if (t != NULL && t->fires_us != 0)
		set_timer(t, 0, 0);
}

void fine_timer_free(struct fine_timer **t)
{
	if (*t == NULL)
		return;
	loop_watch_free(&(*t)->watch);
	if ((*t)->fd >= 0)
		(void)close((*t)->fd);
	free(*t);
	*t = NULL;
}
