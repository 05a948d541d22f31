/* tsan_glib.c: tells TSan how GLib's queues, reference counts and thread pools order accesses.
 *
 * Debian's GLib is not instrumented, and uses futexes and atomics that TSan cannot see. The TSan
 * build links our calls to these wrappers (CMakeLists.txt). Unlike suppressions, they leave the
 * data that is passed between the threads checked. */
#include <assert.h>
#include <glib.h>

void __tsan_acquire(void *address);
void __tsan_release(void *address);
void AnnotateIgnoreWritesBegin(const char *file, int line);
void AnnotateIgnoreWritesEnd(const char *file, int line);

void __real_g_async_queue_push(GAsyncQueue *queue, void *item);
void __real_g_async_queue_push_front(GAsyncQueue *queue, void *item);
void *__real_g_async_queue_timeout_pop(GAsyncQueue *queue, guint64 timeout_us);
void *__real_g_async_queue_try_pop(GAsyncQueue *queue);
void __real_g_atomic_rc_box_release_full(void *box, GDestroyNotify clear);
GThreadPool *__real_g_thread_pool_new(GFunc run, void *data, int threads, gboolean is_exclusive,
				      GError **error);
gboolean __real_g_thread_pool_push(GThreadPool *pool, void *task, GError **error);
void __real_g_thread_pool_free(GThreadPool *pool, gboolean drops_tasks, gboolean waits);

/* ---- queues ---- */

/* GLib allocates a list node after the release, and the receiver frees it before the acquire. TSan
 * would take the allocation for a racing write. */
static void begin_push(void *queue)
{
	__tsan_release(queue);
	AnnotateIgnoreWritesBegin(__FILE__, __LINE__);
}

static void end_push(void)
{
	AnnotateIgnoreWritesEnd(__FILE__, __LINE__);
}

static void *acquire_item(GAsyncQueue *queue, void *item)
{
	if (item != NULL)
		__tsan_acquire(queue);
	return item;
}

void __wrap_g_async_queue_push(GAsyncQueue *queue, void *item)
{
	begin_push(queue);
	__real_g_async_queue_push(queue, item);
	end_push();
}

void __wrap_g_async_queue_push_front(GAsyncQueue *queue, void *item)
{
	begin_push(queue);
	__real_g_async_queue_push_front(queue, item);
	end_push();
}

void *__wrap_g_async_queue_timeout_pop(GAsyncQueue *queue, guint64 timeout_us)
{
	return acquire_item(queue, __real_g_async_queue_timeout_pop(queue, timeout_us));
}

void *__wrap_g_async_queue_try_pop(GAsyncQueue *queue)
{
	return acquire_item(queue, __real_g_async_queue_try_pop(queue));
}

/* ---- reference counts ---- */

static _Thread_local GDestroyNotify pending_clear;

static void acquire_and_clear(void *box)
{
	__tsan_acquire(box);
	if (pending_clear != NULL)
		pending_clear(box);
}

void __wrap_g_atomic_rc_box_release_full(void *box, GDestroyNotify clear)
{
	pending_clear = clear;
	__tsan_release(box);
	__real_g_atomic_rc_box_release_full(box, acquire_and_clear);
}

void __wrap_g_atomic_rc_box_release(void *box)
{
	__wrap_g_atomic_rc_box_release_full(box, NULL);
}

/* ---- thread pools ---- */

struct pool_function {
	GFunc run;
	void *data;
};

static void run_pool_task(void *task, void *function)
{
	const struct pool_function *f = function;

	__tsan_acquire(function);
	f->run(task, f->data);
	__tsan_release(function);
}

GThreadPool *__wrap_g_thread_pool_new(GFunc run, void *data, int threads, gboolean is_exclusive,
				      GError **error)
{
	struct pool_function *f = g_new(struct pool_function, 1);

	*f = (struct pool_function){ run, data };
	return __real_g_thread_pool_new(run_pool_task, f, threads, is_exclusive, error);
}

gboolean __wrap_g_thread_pool_push(GThreadPool *pool, void *task, GError **error)
{
	begin_push(pool->user_data);
	gboolean is_pushed = __real_g_thread_pool_push(pool, task, error);

	end_push();
	return is_pushed;
}

/* This pushes items too, to wake the pool's threads. */
void __wrap_g_thread_pool_free(GThreadPool *pool, gboolean drops_tasks, gboolean waits)
{
	void *function = pool->user_data;

	assert(waits);
	begin_push(function);
	__real_g_thread_pool_free(pool, drops_tasks, waits);
	end_push();
	__tsan_acquire(function);
	g_free(function);
}
