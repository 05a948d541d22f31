/* loop_private.h: what a loop is made of; for loop*.c alone.
 *
 *   loop.c           the turn, messages, the loop's life
 *   loop_alarm.c     coarse timers
 *   loop_handles.c   precise timers and descriptors; needs only loop.h */
#ifndef STORAGE_BASE_LOOP_PRIVATE_H
#define STORAGE_BASE_LOOP_PRIVATE_H

#include "storage/base/log_limit.h"
#include "storage/base/loop.h"

#include <pthread.h>
#include <uv.h>

enum {
	LOOP_MAGIC = 0x6c6f6f70,
	LOOP_HOOKS_MAX = 8, /* per phase */
	LOOP_STOPS_MAX = 32,
	ALARM_SLOTS = 256,
};

struct hook {
	void (*fn)(struct loop *l, void *data);
	void *data;
};

/* What goes to one target at the end of the turn. */
struct port {
	struct inbox *to;
	struct message_list list;
};

struct loop {
	uint32_t magic;

	/* Fixed at creation; any thread may read. */
	unsigned index;
	pthread_t thread; /* of loop_start() */

	/* Shared. */
	struct inbox inbox;
	int wake_fd;
	_Atomic bool stopping;
	_Atomic uint64_t wakeups;

	/* Owner thread only. */
	uv_loop_t uv;
	uv_poll_t wake; /* not uv_async_t: its receiver spins until the sender is through */
	uv_prepare_t prepare;
	uv_check_t check;
	uv_idle_t idle; /* active: do not sleep */
	uv_timer_t tick;
	unsigned marked; /* one bit per phase */
	struct hook hooks[LOOP_PHASES][LOOP_HOOKS_MAX];
	size_t hook_count[LOOP_PHASES];
	struct hook stops[LOOP_STOPS_MAX];
	size_t stop_count;
	struct loop_deferred *deferred; /* oldest first */
	struct loop_deferred **deferred_end;
	struct loop_deferred *deferred_now; /* being called */
	struct port *ports;
	size_t port_count;
	size_t port_last; /* the one used last: mostly the one wanted next */
	struct loop_alarm *alarms[ALARM_SLOTS];
	size_t alarm_count;
	uint64_t alarm_tick; /* all slots up to this one were visited */
	uint64_t now_ms;
	bool now_fresh;
	uint64_t poll_ended_ns;
	void *slots[LOOP_SLOTS];
	struct log_limit strangers;

	/* Owner writes, anyone reads. */
	_Atomic bool running;
	const char *owner; /* its thread's marker; valid while `running` */
	_Atomic uint64_t turns;
	_Atomic uint64_t messages;
	_Atomic uint64_t busy_us;
};

/* The loop behind the `data` of one of its handles. */
struct loop *loop_of(void *data);

#endif
