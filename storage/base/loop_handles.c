/* loop_handles.c: precise timers and watched descriptors (loop.h). Each is one handle of libuv. */
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <uv.h>

/* ---- precise timers ---- */

struct loop_timer {
	uv_timer_t uv;
	void (*fn)(void *data);
	void *data;
};

struct loop_timer *loop_timer_new(struct loop *l, void (*fn)(void *data), void *data)
{
	struct loop_timer *t = mem_zalloc(1, sizeof(*t));

	uv_timer_init(loop_uv(l), &t->uv);
	t->uv.data = t;
	t->fn = fn;
	t->data = data;
	return t;
}

static void timer_on_fire(uv_timer_t *handle)
{
	struct loop_timer *t = handle->data;

	t->fn(t->data);
}

void loop_timer_start(struct loop_timer *t, uint64_t after_ms, uint64_t repeat_ms)
{
	uv_update_time(t->uv.loop);
	uv_timer_start(&t->uv, timer_on_fire, after_ms, repeat_ms);
}

void loop_timer_stop(struct loop_timer *t)
{
	uv_timer_stop(&t->uv);
}

static void timer_on_close(uv_handle_t *handle)
{
	free(handle->data);
}

void loop_timer_free(struct loop_timer **t)
{
	if (*t == NULL)
		return;
	uv_close((uv_handle_t *)&(*t)->uv, timer_on_close);
	*t = NULL;
}

/* ---- descriptors ---- */

struct loop_watch {
	uv_poll_t uv;
	void (*fn)(void *data);
	void *data;
};

static void watch_on_ready(uv_poll_t *handle, int status, int events)
{
	struct loop_watch *w = handle->data;

	(void)status;
	(void)events;
	w->fn(w->data);
}

struct loop_watch *loop_watch_new(struct loop *l, int fd, void (*fn)(void *data), void *data)
{
	struct loop_watch *w = mem_zalloc(1, sizeof(*w));

	if (uv_poll_init(loop_uv(l), &w->uv, fd) != 0) {
		free(w);
		return NULL;
	}
	w->uv.data = w;
	w->fn = fn;
	w->data = data;
	uv_poll_start(&w->uv, UV_READABLE, watch_on_ready);
	return w;
}

static void watch_on_close(uv_handle_t *handle)
{
	free(handle->data);
}

void loop_watch_free(struct loop_watch **w)
{
	if (*w == NULL)
		return;
	uv_poll_stop(&(*w)->uv);
	uv_close((uv_handle_t *)&(*w)->uv, watch_on_close);
	*w = NULL;
}
