/* loop.c: the turn (loop.h) on top of libuv's iteration.
 *
 * libuv runs timers, then our prepare hook, then polls and calls the sockets' callbacks, then our
 * check hook, then close callbacks. The check hook is where messages are delivered and phases run.
 * The prepare hook decides whether the poll may sleep: not while a phase is marked or the inbox
 * has something; an active idle handle makes libuv poll without waiting.
 *
 * Invariants:
 *   LP1  the inbox's sleep flag is set only from prepare to check, so others pay for a wake-up only
 *        while the thread is in epoll_wait or about to enter it.
 *   LP2  a gathered message has its place in the target's inbox already. */
#include "storage/base/loop.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/log_limit.h"
#include "storage/base/loop_private.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <uv.h>

struct loop *loop_of(void *data)
{
	struct loop *l = data;

	assert(l != NULL && l->magic == LOOP_MAGIC);
	loop_assert_mine(l);
	return l;
}

/* Its address identifies a thread, without the library call of pthread_self(). */
static _Thread_local char thread_marker;

/* Does the caller run on it? Thread: any. */
static bool loop_is_mine(const struct loop *l)
{
	return !atomic_load_explicit(&l->running, memory_order_acquire) ||
	       l->owner == &thread_marker;
}

bool loop_runs_here(const struct loop *l)
{
	return atomic_load_explicit(&l->running, memory_order_acquire) && loop_is_mine(l);
}

void loop_assert_mine(const struct loop *l)
{
	assert(loop_is_mine(l));
}

unsigned loop_index(const struct loop *l)
{
	return l->index;
}

struct uv_loop_s *loop_uv(struct loop *l)
{
	loop_assert_mine(l);
	return &l->uv;
}

void loop_set_slot(struct loop *l, enum loop_slot slot, void *p)
{
	loop_assert_mine(l);
	l->slots[slot] = p;
}

void *loop_slot(const struct loop *l, enum loop_slot slot)
{
	loop_assert_mine(l);
	return l->slots[slot];
}

uint64_t loop_now_ms(struct loop *l)
{
	if (!l->now_fresh) {
		l->now_ms = clock_boot_ms();
		l->now_fresh = true;
	}
	return l->now_ms;
}

bool loop_may_log(struct loop *l, uint64_t *ret_left_out)
{
	return log_limit_allows(&l->strangers, loop_now_ms(l), ret_left_out);
}

/* ---- the turn ---- */

/* A counter that one thread writes needs no locked instruction. */
static void counter_add(_Atomic uint64_t *counter, uint64_t n)
{
	uint64_t v = atomic_load_explicit(counter, memory_order_relaxed);

	atomic_store_explicit(counter, v + n, memory_order_relaxed);
}

static void loop_stays_awake(uv_idle_t *handle)
{
	(void)handle; /* that it is active is all */
}

static void loop_before_poll(uv_prepare_t *handle)
{
	struct loop *l = loop_of(handle->data);
	bool awake = l->marked != 0 || atomic_load(&l->stopping) || !inbox_may_sleep(&l->inbox);

	if (awake)
		uv_idle_start(&l->idle, loop_stays_awake);
	else
		uv_idle_stop(&l->idle);
	counter_add(&l->busy_us, (clock_boot_ns() - l->poll_ended_ns) / 1000u);
	l->now_fresh = false;
}

static void loop_call_deferred(struct loop *l)
{
	l->deferred_now = l->deferred;
	l->deferred = NULL;
	l->deferred_end = &l->deferred;
	while (l->deferred_now != NULL) {
		struct loop_deferred *d = l->deferred_now;

		l->deferred_now = d->next;
		d->queued = false;
		d->fn(d);
	}
}

static void loop_send_gathered(struct loop *l)
{
	for (size_t i = 0; i < l->port_count; i++)
		inbox_put_reserved(l->ports[i].to, &l->ports[i].list);
	/* What the deferred calls have sent has just left, and needs no further turn. */
	if (l->deferred == NULL)
		l->marked &= ~(1u << LOOP_SEND);
}

static void loop_run_phases(struct loop *l)
{
	for (unsigned phase = 0; phase < LOOP_PHASES; phase++) {
		if ((l->marked & 1u << phase) == 0)
			continue;
		l->marked &= ~(1u << phase);
		if (phase == LOOP_SEND)
			loop_call_deferred(l);
		for (size_t i = 0; i < l->hook_count[phase]; i++)
			l->hooks[phase][i].fn(l, l->hooks[phase][i].data);
		if (phase == LOOP_SEND)
			loop_send_gathered(l);
	}
}

static void loop_call_stops(struct loop *l)
{
	while (l->stop_count > 0) {
		struct hook h = l->stops[--l->stop_count];

		h.fn(l, h.data);
	}
}

static void loop_after_poll(uv_check_t *handle)
{
	struct loop *l = loop_of(handle->data);

	inbox_woke(&l->inbox);
	l->poll_ended_ns = clock_boot_ns();
	counter_add(&l->turns, 1);
	counter_add(&l->messages, inbox_deliver(&l->inbox));
	loop_run_phases(l);
	if (atomic_load(&l->stopping)) {
		loop_call_stops(l);
		loop_run_phases(l);
		uv_stop(&l->uv);
	}
}

void loop_mark(struct loop *l, enum loop_phase phase)
{
	loop_assert_mine(l);
	l->marked |= 1u << phase;
}

void loop_add_phase(struct loop *l, enum loop_phase phase, void (*fn)(struct loop *l, void *data),
		    void *data)
{
	loop_assert_mine(l);
	assert(l->hook_count[phase] < LOOP_HOOKS_MAX);
	l->hooks[phase][l->hook_count[phase]++] = (struct hook){ fn, data };
}

void loop_on_stop(struct loop *l, void (*fn)(struct loop *l, void *data), void *data)
{
	loop_assert_mine(l);
	assert(l->stop_count < LOOP_STOPS_MAX);
	l->stops[l->stop_count++] = (struct hook){ fn, data };
}

void loop_defer(struct loop *l, struct loop_deferred *d, void (*fn)(struct loop_deferred *d))
{
	loop_assert_mine(l);
	d->fn = fn;
	if (d->queued)
		return;
	d->queued = true;
	d->next = NULL;
	*l->deferred_end = d;
	l->deferred_end = &d->next;
	loop_mark(l, LOOP_SEND);
}

static bool deferred_unlink(struct loop_deferred **at, const struct loop_deferred *d)
{
	while (*at != NULL && *at != d)
		at = &(*at)->next;
	if (*at == NULL)
		return false;
	*at = d->next;
	return true;
}

void loop_undefer(struct loop *l, struct loop_deferred *d)
{
	loop_assert_mine(l);
	if (!d->queued)
		return;
	d->queued = false;
	if (deferred_unlink(&l->deferred_now, d))
		return;
	bool found = deferred_unlink(&l->deferred, d);
	assert(found);
	l->deferred_end = &l->deferred;
	while (*l->deferred_end != NULL)
		l->deferred_end = &(*l->deferred_end)->next;
}

/* ---- messages ---- */

struct inbox *loop_inbox(struct loop *l)
{
	return &l->inbox;
}

int loop_post_one(struct loop *to, struct message *m)
{
	return inbox_offer_one(&to->inbox, m) ? OK : ERR_BUSY;
}

static struct port *loop_port(struct loop *l, struct inbox *to)
{
	if (l->port_last < l->port_count && l->ports[l->port_last].to == to)
		return &l->ports[l->port_last];
	for (l->port_last = 0; l->port_last < l->port_count; l->port_last++)
		if (l->ports[l->port_last].to == to)
			return &l->ports[l->port_last];

	struct port *ports = mem_resize(l->ports, l->port_count + 1, sizeof(*ports));
	l->ports = ports;
	ports[l->port_count] = (struct port){ .to = to };
	return &ports[l->port_count++];
}

static void loop_gather(struct loop *l, struct inbox *to, struct message *m)
{
	loop_assert_mine(l);
	message_list_put(&loop_port(l, to)->list, m);
	loop_mark(l, LOOP_SEND);
}

int loop_send(struct loop *l, struct inbox *to, struct message *m)
{
	if (!inbox_reserve(to, 1))
		return ERR_BUSY;
	loop_gather(l, to, m);
	return OK;
}

void loop_send_forced(struct loop *l, struct inbox *to, struct message *m)
{
	inbox_reserve_forced(to, 1);
	loop_gather(l, to, m);
}

void loop_send_now(struct loop *l, struct inbox *to)
{
	loop_assert_mine(l);
	inbox_put_reserved(to, &loop_port(l, to)->list);
}

/* Thread: any. */
static void loop_wake(void *data)
{
	struct loop *l = data;
	uint64_t one = 1;

	atomic_fetch_add_explicit(&l->wakeups, 1, memory_order_relaxed);
	while (write(l->wake_fd, &one, sizeof(one)) < 0 && errno == EINTR)
		;
}

/* The inbox is looked at after the poll anyway. */
static void loop_on_wake(uv_poll_t *handle, int status, int events)
{
	struct loop *l = loop_of(handle->data);
	uint64_t times;

	(void)status;
	(void)events;
	(void)!read(l->wake_fd, &times, sizeof(times)); /* does not block */
}

/* LP1, sooner: the check hook comes behind all callbacks and delivers. */
void loop_takes_messages(struct loop *l)
{
	loop_assert_mine(l);
	inbox_woke(&l->inbox);
}

/* ---- life ---- */

static void loop_init_handles(struct loop *l)
{
	uv_poll_init(&l->uv, &l->wake, l->wake_fd);
	uv_prepare_init(&l->uv, &l->prepare);
	uv_check_init(&l->uv, &l->check);
	uv_idle_init(&l->uv, &l->idle);
	uv_timer_init(&l->uv, &l->tick);
	l->wake.data = l;
	l->prepare.data = l;
	l->check.data = l;
	l->idle.data = l;
	l->tick.data = l;
	uv_poll_start(&l->wake, UV_READABLE, loop_on_wake);
	uv_prepare_start(&l->prepare, loop_before_poll);
	uv_check_start(&l->check, loop_after_poll);
}

int loop_create(unsigned index, struct loop **ret)
{
	struct loop *l = mem_aligned(_Alignof(struct loop), sizeof(*l));

	l->magic = LOOP_MAGIC;
	l->index = index;
	l->deferred_end = &l->deferred;
	l->poll_ended_ns = clock_boot_ns();
	inbox_init(&l->inbox, INBOX_MAX_MESSAGES, l, loop_wake, l);
	l->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (l->wake_fd < 0 || uv_loop_init(&l->uv) != 0) {
		if (l->wake_fd >= 0)
			(void)close(l->wake_fd);
		free(l);
		return ERR_IO;
	}
	loop_init_handles(l);
	*ret = l;
	return OK;
}

void loop_run(struct loop *l)
{
	assert(!atomic_load(&l->running));
	l->owner = &thread_marker;
	atomic_store_explicit(&l->running, true, memory_order_release);
	uv_run(&l->uv, UV_RUN_DEFAULT);
	atomic_store_explicit(&l->running, false, memory_order_release);
}

static void *loop_main(void *data)
{
	struct loop *l = data;
	char name[16];

	(void)snprintf(name, sizeof(name), "loop-%u", l->index);
	pthread_setname_np(pthread_self(), name);
	loop_run(l);
	return NULL;
}

int loop_start(struct loop *l)
{
	return thread_start(&l->thread, loop_main, l);
}

void loop_stop(struct loop *l)
{
	atomic_store(&l->stopping, true);
	loop_wake(l);
}

void loop_join(struct loop *l)
{
	pthread_join(l->thread, NULL);
}

void loop_give_up(struct loop *l)
{
	assert(!atomic_load(&l->running));
	loop_call_stops(l);
}

static void loop_close_handle(uv_handle_t *handle, void *data)
{
	struct loop *l = data;

	assert(handle == (uv_handle_t *)&l->wake || handle == (uv_handle_t *)&l->prepare ||
	       handle == (uv_handle_t *)&l->check || handle == (uv_handle_t *)&l->idle ||
	       handle == (uv_handle_t *)&l->tick ||
	       uv_is_closing(handle)); /* a stop hook forgot it */
	if (!uv_is_closing(handle))
		uv_close(handle, NULL);
}

void loop_destroy(struct loop **loop)
{
	struct loop *l = *loop;

	if (l == NULL)
		return;
	assert(!atomic_load(&l->running));
	loop_give_up(l);
	loop_send_gathered(l);
	inbox_drop(&l->inbox);
	uv_walk(&l->uv, loop_close_handle, l);
	uv_run(&l->uv, UV_RUN_DEFAULT);
	int rc = uv_loop_close(&l->uv);
	assert(rc == 0);
	(void)close(l->wake_fd);
	free(l->ports);
	l->magic = 0;
	free(l);
	*loop = NULL;
}

void loop_figures(const struct loop *l, struct loop_figures *ret)
{
	ret->turns = atomic_load_explicit(&l->turns, memory_order_relaxed);
	ret->messages = atomic_load_explicit(&l->messages, memory_order_relaxed);
	ret->wakeups = atomic_load_explicit(&l->wakeups, memory_order_relaxed);
	ret->busy_us = atomic_load_explicit(&l->busy_us, memory_order_relaxed);
}
