#include "ops/loadgen/load.h"

#include "ops/loadgen/control.h"
#include "ops/loadgen/result.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>

enum { COMPLAINTS_MAX = 20, WORKER_STACK_BYTES = 1024 * 1024 };

unsigned load_account(const struct load *l, unsigned client)
{
	return (l->mode->wants & SHARED_ACCOUNT) != 0 ? 1 : 1 + client % l->options->accounts;
}

void load_user(const struct load_options *o, unsigned account, char *to, size_t room)
{
	const char *mark = strstr(o->user, "%u");
	unsigned number = o->numbers != NULL ? o->numbers[(account - 1) % o->numbers_count]
					     : 1 + (account - 1) * o->accounts_apart;

	if (mark == NULL)
		(void)snprintf(to, room, "%s", o->user);
	else
		(void)snprintf(to, room, "%.*s%u%s", (int)(mark - o->user), o->user, number,
			       mark + 2);
}

void load_wrong(struct load *l, _Atomic(uint64_t) *what, const char *format, ...)
{
	char text[512];
	va_list args;

	(*what)++;
	if (l->complaints++ >= COMPLAINTS_MAX)
		return;
	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	(void)fprintf(stderr, "bench: WRONG: %s\n", text);
}

/* ---- the workers ---- */

static void start_workers(struct load *l, struct worker *workers, pthread_barrier_t *ready)
{
	const struct load_options *o = l->options;
	unsigned slices = (unsigned)(o->seconds * 1000 / SLICE_MS) + 1;
	pthread_attr_t attr;

	if (pthread_attr_init(&attr) != 0 ||
	    pthread_attr_setstacksize(&attr, WORKER_STACK_BYTES) != 0)
		bench_die("threads: %s", strerror(errno));
	for (unsigned i = 0; i < o->threads; i++) {
		struct worker *w = &workers[i];

		*w = (struct worker){ .load = l, .ready = ready, .first = i, .step = o->threads };
		w->tally.course = bench_alloc(slices, sizeof(*w->tally.course));
		w->tally.slices = slices;
		if (pthread_create(&w->thread, &attr, worker_run, w) != 0)
			bench_die("cannot start a thread");
	}
	(void)pthread_attr_destroy(&attr);
}

static void sum_up(struct tally *sum, const struct worker *w)
{
	const struct tally *t = &w->tally;

	for (unsigned i = 0; i < KINDS_MAX; i++)
		histogram_merge(&sum->latencies[i], &t->latencies[i]);
	histogram_merge(&sum->opening, &t->opening);
	sum->counted += t->counted;
	sum->others += t->others;
	sum->resumed += t->resumed;
	sum->refused += t->refused;
	sum->broken += t->broken;
	if (sum->first_open_us == 0 || t->first_open_us < sum->first_open_us)
		sum->first_open_us = t->first_open_us;
	if (t->last_open_us > sum->last_open_us)
		sum->last_open_us = t->last_open_us;
	for (unsigned i = 0; i < sum->slices; i++) {
		sum->course[i].answered += t->course[i].answered;
		if (t->course[i].longest_us > sum->course[i].longest_us)
			sum->course[i].longest_us = t->course[i].longest_us;
	}
}

/* ---- the run ---- */

static void sleep_until(uint64_t us)
{
	uint64_t now;

	while ((now = now_us()) < us) {
		uint64_t left = us - now;
		struct timespec t = { .tv_sec = (time_t)(left / 1000000),
				      .tv_nsec = (long)(left % 1000000) * 1000 };

		(void)nanosleep(&t, NULL);
	}
}

static pid_t start_command(const char *command)
{
	char *const argv[] = { (char[]){ "sh" }, (char[]){ "-c" }, strdup(command), NULL };
	pid_t pid;

	if (argv[2] == NULL || posix_spawn(&pid, "/bin/sh", NULL, NULL, argv, environ) != 0)
		bench_die("cannot run %s", command);
	free(argv[2]);
	return pid;
}

/* The time measured, as the main thread sees it. */
static void watch_run(struct load *l, struct result *r)
{
	const struct load_options *o = l->options;
	bool memory = (l->mode->wants & OPENS_ONLY) != 0;
	pid_t command = 0;
	int status = 0;

	sleep_until(l->begin_us);
	r->before = process_usage(o->pids, o->pids_count, memory);
	if (o->at_command != NULL) {
		sleep_until(l->begin_us + (uint64_t)(o->at_seconds * 1e6));
		command = start_command(o->at_command);
	}
	sleep_until(l->end_us);
	r->after = process_usage(o->pids, o->pids_count, true);
	if (command != 0 && (waitpid(command, &status, 0) != command || status != 0))
		bench_die("the command of --at failed: %s", o->at_command);
}

/* Runs the only slice of a run that is not paced. */
static void run_once(struct load *l, pthread_barrier_t *step, struct result *r)
{
	const struct load_options *o = l->options;

	l->begin_us = now_us() + (uint64_t)(o->warm_up * 1e6);
	l->measured_us = (uint64_t)(o->seconds * 1e6);
	l->end_us = l->begin_us + l->measured_us;
	l->operations_left = INT64_MAX;
	(void)pthread_barrier_wait(step);
	watch_run(l, r);
	(void)pthread_barrier_wait(step);
}

/* Reads a line "SECONDS [OPERATIONS]" and sets the limits of the next slice. Returns false at the
 * end of stdin. */
static bool read_slice(struct load *l)
{
	char line[128], *end;

	if (fgets(line, sizeof(line), stdin) == NULL)
		return false;
	double seconds = strtod(line, &end);
	long long operations = strtoll(end, &end, 10);

	if (!(seconds > 0 && seconds < 1e6) || operations < 0 || end[strspn(end, " \r\n")] != '\0')
		bench_die("--paced expects lines of the form SECONDS [OPERATIONS]");
	l->operations_left = operations > 0 ? operations : INT64_MAX;
	l->begin_us = now_us();
	l->end_us = l->begin_us + (uint64_t)(seconds * 1e6);
	return true;
}

/* Runs the slices that stdin requests, and prints one line when the last reply of each is in. */
static void run_paced(struct load *l, struct worker *workers, pthread_barrier_t *step,
		      struct result *r)
{
	const struct load_options *o = l->options;
	uint64_t counted_before = 0, resumed_before = 0;

	r->before = process_usage(o->pids, o->pids_count, false);
	(void)puts("{\"ready\":true}");
	while (fflush(stdout) == 0 && read_slice(l)) {
		struct histogram latencies = { 0 };
		uint64_t counted = 0, resumed = 0;

		(void)pthread_barrier_wait(step);
		(void)pthread_barrier_wait(step);
		uint64_t us = now_us() - l->begin_us;

		for (unsigned i = 0; i < o->threads; i++) {
			counted += workers[i].tally.counted;
			resumed += workers[i].tally.resumed;
			histogram_merge(&latencies, &workers[i].tally.recent);
			workers[i].tally.recent = (struct histogram){ 0 };
		}
		(void)printf("{\"counted\":%llu,\"us\":%llu,\"p50_us\":%llu,\"resumed\":%llu}\n",
			     (unsigned long long)(counted - counted_before), (unsigned long long)us,
			     (unsigned long long)histogram_quantile(&latencies, 0.5),
			     (unsigned long long)(resumed - resumed_before));
		counted_before = counted;
		resumed_before = resumed;
		l->measured_us += us;
	}
	r->after = process_usage(o->pids, o->pids_count, true);
}

static void run_workers(struct load *l, struct tally *total, struct result *r)
{
	const struct load_options *o = l->options;
	struct worker *workers = bench_alloc(o->threads, sizeof(*workers));
	pthread_barrier_t ready;

	if (pthread_barrier_init(&ready, NULL, o->threads + 1) != 0)
		bench_die("cannot create a thread barrier");
	start_workers(l, workers, &ready);
	(void)pthread_barrier_wait(&ready);
	if (o->paced)
		run_paced(l, workers, &ready, r);
	else
		run_once(l, &ready, r);
	l->finished = true;
	(void)pthread_barrier_wait(&ready);
	total->slices = workers[0].tally.slices - 1;
	total->course = bench_alloc(total->slices + 1, sizeof(*total->course));
	for (unsigned i = 0; i < o->threads; i++) {
		(void)pthread_join(workers[i].thread, NULL);
		sum_up(total, &workers[i]);
		free(workers[i].tally.course);
		(void)close(workers[i].epoll);
	}
	(void)pthread_barrier_destroy(&ready);
	free(workers);
}

static void make_clients(struct load *l)
{
	const struct load_options *o = l->options;

	l->clients = bench_alloc(o->clients, sizeof(*l->clients));
	for (unsigned i = 0; i < o->clients; i++) {
		l->clients[i].load = l;
		l->clients[i].index = i;
		l->clients[i].server = i % o->servers_count;
		l->clients[i].random = (o->seed + i + 1) * 0x9e3779b97f4a7c15u;
	}
}

static SSL_CTX *make_tls(void)
{
	SSL_CTX *tls = SSL_CTX_new(TLS_client_method());

	if (tls == NULL)
		bench_die("no TLS");
	(void)SSL_CTX_set_mode(tls,
			       SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	return tls;
}

static void look_at_server(struct load *l)
{
	struct control c = { 0 };

	control_open(&c, l, 1);
	l->can = control_capabilities(&c);
	control_close(&c);
}

int load_run(const struct load_options *o, const struct mode *m)
{
	struct load l = { .options = o, .mode = m, .tls = o->tls ? make_tls() : NULL };
	struct tally *total = bench_alloc(1, sizeof(*total));
	struct result r = { .load = &l, .total = total };

	make_clients(&l);
	look_at_server(&l);
	if (m->prepare != NULL)
		m->prepare(&l);
	process_wait_quiet(o->pids, o->pids_count);
	r.idle = process_usage(o->pids, o->pids_count, (m->wants & OPENS_ONLY) != 0);
	run_workers(&l, total, &r);
	if (m->verify != NULL)
		m->verify(&l);
	result_print(&r);
	if (m->free != NULL)
		m->free(&l);
	for (unsigned i = 0; i < o->clients; i++) {
		free(l.clients[i].state);
		wire_close(&l.clients[i].wire);
	}
	free(l.clients);
	free(total->course);
	free(total);
	SSL_CTX_free(l.tls);
	return l.lost + l.doubled + l.reordered + l.wrong == 0 ? 0 : 1;
}
