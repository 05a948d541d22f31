/* Inboxes and the pool of workers: order, bounds, and that no wake-up is lost. */
#include "storage/base/err.h"
#include "storage/base/inbox.h"
#include "storage/base/workpool.h"

#include <check.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

enum { PRODUCERS = 4, PER_PRODUCER = 20000 };

struct note {
	struct message m;
	unsigned producer;
	uint64_t number;
};

struct receiver {
	struct inbox inbox;
	uint64_t last[PRODUCERS];
	uint64_t count;
	_Atomic uint64_t refused;
};

static void note_deliver(struct message *m, void *receiver)
{
	struct note *n = (struct note *)m;
	struct receiver *r = receiver;

	ck_assert_uint_eq(n->number, r->last[n->producer] + 1);
	r->last[n->producer] = n->number;
	r->count++;
	free(n);
}

static void note_drop(struct message *m)
{
	free(m);
}

static struct message *note_new(unsigned producer, uint64_t number)
{
	struct note *n = calloc(1, sizeof(*n));

	*n = (struct note){ { .deliver = note_deliver, .drop = note_drop }, producer, number };
	return &n->m;
}

START_TEST(order_and_bound)
{
	struct receiver r = { 0 };
	struct message_list l = { 0 };

	inbox_init(&r.inbox, 5, &r, NULL, NULL);
	for (uint64_t i = 1; i <= 3; i++)
		message_list_put(&l, note_new(0, i));
	ck_assert(inbox_offer(&r.inbox, &l));
	ck_assert_ptr_null(l.first);
	ck_assert_uint_eq(inbox_length(&r.inbox), 3);

	for (uint64_t i = 4; i <= 6; i++)
		message_list_put(&l, note_new(0, i));
	ck_assert(!inbox_offer(&r.inbox, &l)); /* 6 > 5: nothing is taken */
	ck_assert_uint_eq(l.count, 3);
	ck_assert_uint_eq(inbox_length(&r.inbox), 3);
	ck_assert(inbox_reserve(&r.inbox, 2));
	ck_assert(!inbox_reserve(&r.inbox, 1));
	inbox_force(&r.inbox, &l);
	ck_assert_uint_eq(inbox_deliver(&r.inbox), 6);
	ck_assert_uint_eq(inbox_length(&r.inbox), 2);

	message_list_put(&l, note_new(0, 7));
	message_list_put(&l, note_new(0, 8));
	inbox_put_reserved(&r.inbox, &l);
	ck_assert_uint_eq(inbox_deliver(&r.inbox), 2);
	ck_assert_uint_eq(inbox_length(&r.inbox), 0);
	ck_assert_uint_eq(inbox_deliver(&r.inbox), 0);

	ck_assert(inbox_offer_one(&r.inbox, note_new(0, 9)));
	inbox_drop(&r.inbox);
	ck_assert_uint_eq(r.count, 8);
}
END_TEST

struct producer {
	struct receiver *r;
	unsigned index;
	pthread_t thread;
};

static void *producer_main(void *data)
{
	struct producer *p = data;
	struct message_list l = { 0 };

	for (uint64_t i = 1; i <= PER_PRODUCER; i++) {
		message_list_put(&l, note_new(p->index, i));
		if (l.count < i % 7 && i < PER_PRODUCER)
			continue;
		while (!inbox_offer(&p->r->inbox, &l)) {
			atomic_fetch_add(&p->r->refused, 1);
			sched_yield();
		}
	}
	return NULL;
}

/* The consumer sleeps often: with a lost wake-up this test hangs. */
START_TEST(many_producers_one_sleeper)
{
	static struct receiver r;
	struct producer p[PRODUCERS];

	inbox_init(&r.inbox, 64, &r, NULL, NULL);
	for (unsigned i = 0; i < PRODUCERS; i++) {
		p[i] = (struct producer){ &r, i, 0 };
		pthread_create(&p[i].thread, NULL, producer_main, &p[i]);
	}
	while (r.count < PRODUCERS * PER_PRODUCER) {
		ck_assert(inbox_wait(&r.inbox, -1));
		inbox_deliver(&r.inbox);
	}
	for (unsigned i = 0; i < PRODUCERS; i++)
		pthread_join(p[i].thread, NULL);
	ck_assert(!inbox_wait(&r.inbox, 0));
	ck_assert(!inbox_wait(&r.inbox, 5));
}
END_TEST

static void *offer_three(void *data)
{
	struct receiver *r = data;

	for (uint64_t i = 1; i <= 3; i++) {
		inbox_force_one(&r->inbox, note_new(0, i));
		sched_yield();
	}
	return NULL;
}

/* With a lost wake-up, this test hangs. */
START_TEST(a_sleeper_can_wait_for_many)
{
	for (int round = 0; round < 200; round++) {
		struct receiver r = { 0 };
		pthread_t thread;

		inbox_init(&r.inbox, 10, &r, NULL, NULL);
		pthread_create(&thread, NULL, offer_three, &r);
		while (inbox_length(&r.inbox) < 3)
			(void)inbox_wait_for_many(&r.inbox, 3, INT64_C(3600) * 1000 * 1000);
		pthread_join(thread, NULL);
		ck_assert(inbox_wait_for_many(&r.inbox, 4, 10)); /* fewer, after the timeout */
		ck_assert_uint_eq(inbox_deliver(&r.inbox), 3);
		ck_assert(!inbox_wait_for_many(&r.inbox, 1, 10));
	}
}
END_TEST

static void ignore_signal(int number)
{
	(void)number;
}

static void *wait_for_an_hour(void *data)
{
	return inbox_wait(data, INT64_C(3600) * 1000) ? data : NULL;
}

/* A signal has the same effect as the late wake-up for a message that was already taken. */
START_TEST(only_a_message_ends_a_wait_early)
{
	struct receiver r = { 0 };
	pthread_t thread;
	void *result;

	sigaction(SIGUSR1, &(struct sigaction){ .sa_handler = ignore_signal }, NULL);
	inbox_init(&r.inbox, 10, &r, NULL, NULL);
	pthread_create(&thread, NULL, wait_for_an_hour, &r.inbox);
	for (int i = 0; i < 100; i++) {
		pthread_kill(thread, SIGUSR1);
		usleep(100);
	}
	inbox_force_one(&r.inbox, note_new(0, 1));
	pthread_join(thread, &result);
	ck_assert_uint_eq(inbox_deliver(&r.inbox), 1);
	ck_assert_ptr_nonnull(result);
}
END_TEST

static void count_wake(void *data)
{
	++*(int *)data;
}

START_TEST(wakes_only_a_sleeper)
{
	struct receiver r = { 0 };
	int wakes = 0;

	inbox_init(&r.inbox, 10, &r, count_wake, &wakes);
	inbox_offer_one(&r.inbox, note_new(0, 1));
	ck_assert_int_eq(wakes, 0);
	ck_assert(!inbox_may_sleep(&r.inbox));
	inbox_deliver(&r.inbox);
	ck_assert(inbox_may_sleep(&r.inbox));
	inbox_offer_one(&r.inbox, note_new(0, 2));
	inbox_offer_one(&r.inbox, note_new(0, 3));
	ck_assert_int_eq(wakes, 1); /* the second saw that it is being woken */
	inbox_woke(&r.inbox);
	inbox_deliver(&r.inbox);
}
END_TEST

struct add {
	struct job job;
	_Atomic int *sum;
	_Atomic int *gate; /* wait until it is 1 */
};

static void add_run(struct job *j, unsigned worker)
{
	struct add *a = (struct add *)j;

	ck_assert_uint_lt(worker, 3);
	while (a->gate != NULL && atomic_load(a->gate) == 0)
		sched_yield();
	atomic_fetch_add(a->sum, 1);
	free(a);
}

static void add_drop(struct job *j)
{
	atomic_fetch_add(((struct add *)j)->sum, 1000);
	free(j);
}

static struct job *add_new(_Atomic int *sum, _Atomic int *gate)
{
	struct add *a = calloc(1, sizeof(*a));

	*a = (struct add){ { .run = add_run, .drop = add_drop }, sum, gate };
	return &a->job;
}

START_TEST(pool_runs_all)
{
	struct workpool *p = NULL;
	_Atomic int sum = 0;

	ck_assert_int_eq(workpool_open("test", 3, 1000, &p), OK);
	for (int i = 0; i < 1000; i++)
		ck_assert_int_eq(workpool_offer(p, add_new(&sum, NULL)), OK);
	while (atomic_load(&sum) < 1000)
		sched_yield();
	workpool_close(&p);
	ck_assert_ptr_null(p);
	workpool_close(&p);
}
END_TEST

START_TEST(pool_is_bounded_and_drops)
{
	struct workpool *p = NULL;
	_Atomic int sum = 0, gate = 0;

	ck_assert_int_eq(workpool_open("test", 1, 2, &p), OK);
	ck_assert_int_eq(workpool_offer(p, add_new(&sum, &gate)), OK);
	while (workpool_length(p) > 0)
		sched_yield(); /* the worker has it */
	ck_assert_int_eq(workpool_offer(p, add_new(&sum, &gate)), OK);
	ck_assert_int_eq(workpool_offer(p, add_new(&sum, &gate)), OK);
	struct job *over = add_new(&sum, &gate);
	ck_assert_int_eq(workpool_offer(p, over), ERR_BUSY);
	free(over);
	atomic_store(&gate, 1);
	workpool_close(&p);
	ck_assert_int_eq(atomic_load(&sum) % 1000 + atomic_load(&sum) / 1000, 3);
}
END_TEST

struct waiter {
	struct job job;
	_Atomic int *waiting, *gate;
};

static void waiter_run(struct job *j, unsigned worker)
{
	struct waiter *w = (struct waiter *)j;

	(void)worker;
	workpool_wait_begin();
	atomic_fetch_add(w->waiting, 1);
	while (atomic_load(w->gate) == 0)
		usleep(100);
	workpool_wait_end();
	atomic_fetch_sub(w->waiting, 1);
}

/* Later rounds reuse the substitutes of the first. */
START_TEST(pool_replaces_waiting_threads)
{
	enum { WAITERS = 5 };
	struct workpool *p = NULL;
	struct waiter waiters[WAITERS];
	_Atomic int sum = 0, waiting = 0, gate = 0;

	ck_assert_int_eq(workpool_open("test", 1, 100, &p), OK);
	for (int round = 1; round <= 20; round++) {
		gate = 0;
		for (int i = 0; i < WAITERS; i++) {
			waiters[i] = (struct waiter){ { .run = waiter_run }, &waiting, &gate };
			ck_assert_int_eq(workpool_offer(p, &waiters[i].job), OK);
		}
		ck_assert_int_eq(workpool_offer(p, add_new(&sum, NULL)), OK);
		while (sum < round || waiting < WAITERS)
			usleep(100);
		gate = 1;
		while (waiting > 0)
			usleep(100);
	}
	workpool_close(&p);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("inbox");
	TCase *t = tcase_create("inbox");

	tcase_set_timeout(t, 60);
	tcase_add_test(t, order_and_bound);
	tcase_add_test(t, many_producers_one_sleeper);
	tcase_add_test(t, wakes_only_a_sleeper);
	tcase_add_test(t, a_sleeper_can_wait_for_many);
	tcase_add_test(t, only_a_message_ends_a_wait_early);
	tcase_add_test(t, pool_runs_all);
	tcase_add_test(t, pool_is_bounded_and_drops);
	tcase_add_test(t, pool_replaces_waiting_threads);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
