#include "storage/base/thread.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"

#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
	STEP_NS = 500 * 1000, /* of work; nobody waits longer for the core */
	REST_MIN_NS = 1000,
	REST_MAX_NS = 100 * 1000 * 1000,
	REST_TIMES = 2,
	PROMPT_SLICE_NS = 100 * 1000, /* the least that Linux takes */
};

static int create_thread(pthread_t *ret, const pthread_attr_t *attributes, void *(*run)(void *data),
			 void *data)
{
	sigset_t all, before;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	int rc = pthread_create(ret, attributes, run, data);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return rc == 0 ? OK : ERR_IO;
}

int thread_start(pthread_t *ret, void *(*run)(void *data), void *data)
{
	return create_thread(ret, NULL, run, data);
}

int thread_start_detached(void *(*run)(void *data), void *data)
{
	pthread_attr_t attributes;
	pthread_t thread;

	if (pthread_attr_init(&attributes) != 0)
		return ERR_IO;
	(void)pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	int rc = create_thread(&thread, &attributes, run, data);

	(void)pthread_attr_destroy(&attributes);
	return rc;
}

struct timespec thread_deadline_ns(uint64_t ns)
{
	const uint64_t second_ns = 1000000000;
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	ns += (uint64_t)now.tv_nsec;
	return (struct timespec){ now.tv_sec + (time_t)(ns / second_ns), (long)(ns % second_ns) };
}

struct timespec thread_deadline_ms(uint64_t ms)
{
	return thread_deadline_ns(ms * 1000000);
}

void thread_be_patient(bool patient)
{
	struct sched_param none = { 0 };

	/* Where it is not allowed, only speed is lost. */
	(void)pthread_setschedparam(pthread_self(), patient ? SCHED_BATCH : SCHED_OTHER, &none);
}

/* The first version of the kernel's struct sched_attr, which the C library does not have. */
struct scheduling {
	uint32_t bytes, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t slice_ns, deadline_ns, period_ns;
};

/* Since Linux 6.12 the thread with the shortest time slice goes first. Older kernels ignore the
 * slice. No privilege is needed. */
void thread_be_prompt(void)
{
	struct scheduling s;

	thread_be_patient(false);
	if (syscall(SYS_sched_getattr, 0, &s, sizeof(s), 0) != 0)
		return;
	s.slice_ns = PROMPT_SLICE_NS;
	(void)syscall(SYS_sched_setattr, 0, &s, 0);
}

/* A tenth of what others get. With less it may stand still for seconds where the cores are busy,
 * with a lock of malloc or RocksDB, and keep a process that was killed from ending. */
void thread_be_last(void)
{
	(void)setpriority(PRIO_PROCESS, (id_t)gettid(), 10);
	(void)prctl(PR_SET_TIMERSLACK, 1ul); /* its shortest rests are short */
}

uint64_t thread_cpu_ns(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

void thread_pace_begin(struct thread_pace *p)
{
	*p = (struct thread_pace){ clock_boot_ns(), thread_cpu_ns() };
}

/* To yield lets in threads of this process, and costs next to nothing. Where each service has a
 * share of its own of the cores, only a rest lets in others. */
void thread_give_way(struct thread_pace *p)
{
	(void)sched_yield();
	if (clock_boot_ns() - p->wall_ns < STEP_NS)
		return; /* saves the system call that the CPU time needs */
	uint64_t worked = thread_cpu_ns() - p->cpu_ns;

	if (worked < STEP_NS)
		return;
	uint64_t spent = clock_boot_ns() - p->wall_ns;
	uint64_t rest = spent > worked ? (spent - worked) * REST_TIMES : 0;

	rest = rest < REST_MIN_NS ? REST_MIN_NS : rest > REST_MAX_NS ? REST_MAX_NS : rest;
	(void)nanosleep(&(struct timespec){ .tv_nsec = (long)rest }, NULL);
	thread_pace_begin(p);
}
