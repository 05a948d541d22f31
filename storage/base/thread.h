/* thread.h: how a thread of ours begins: with every signal blocked, since signals are for main. */
#ifndef STORAGE_BASE_THREAD_H
#define STORAGE_BASE_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/* On 0 *ret runs run(data), and the caller joins it. ERR_IO: the system gives no more threads. */
int thread_start(pthread_t *ret, void *(*run)(void *data), void *data);
/* Works like thread_start() for a thread that is never joined. Do not call pthread_detach() on
 * another thread: if that ends at the same moment, the C library can read its unmapped stack. */
int thread_start_detached(void *(*run)(void *data), void *data);

/* Returns the time of CLOCK_MONOTONIC at which a wait of this length ends. */
struct timespec thread_deadline_ms(uint64_t ms);
struct timespec thread_deadline_ns(uint64_t ns);

/* A patient thread pushes nobody aside when it wakes up: what runs is finished first, and more goes
 * along with what waits. With a core to spare there is no difference. So are the threads that this
 * one starts from now on. */
void thread_be_patient(bool patient);

/* A prompt thread works for a moment between waits, and others wait for it. When it wakes up it
 * goes before the thread that has the core; its share of the cores stays the same. */
void thread_be_prompt(void);

/* This thread gets what all others leave. */
void thread_be_last(void);

/* Returns the CPU time that the calling thread has used. */
uint64_t thread_cpu_ns(void);

/* How it fares since it began to work. */
struct thread_pace {
	uint64_t wall_ns, cpu_ns;
};
void thread_pace_begin(struct thread_pace *p);
/* For such a thread, between pieces of work: it rests for a moment after each half millisecond, so
 * that who waits for the core has it, and twice as long as it had to wait itself. While others need
 * all cores it takes a twentieth of one. */
void thread_give_way(struct thread_pace *p);

#endif
