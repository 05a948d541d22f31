/* sieve.c: the workers, and the thread that looks after them.
 *
 *	job_send() -> waiting -> a worker's -> job_return()
 *	                            |    ^
 *	                 job_ask()  v    | sieve_run_tell()
 *	                           its loop
 *
 * Who sends a job gives it to a worker itself, if one has time, so that the thread need not wake.
 * Everything else the thread does: it starts and ends workers, and takes their answers.
 *
 *   SV1  a job is returned exactly once.
 *   SV2  a worker has at most one job. While that is at its loop with a question no time runs. */
#include "server/sieve/sieve.h"

#include "server/sieve/answer.h"
#include "server/sieve/job.h"
#include "server/sieve/process.h"
#include "server/sieve/shares.h"
#include "storage/base/clock.h"
#include "storage/base/cpus.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

/* The timeout is of processor time; on a busy machine it takes so many times as long. */
enum { LOOK_MILLISECONDS = 50, PATH_BYTES = 4096, PATIENCE = 10 };

struct worker {
	struct process process;
	bool ready;        /* it has said what it can */
	uint64_t until_ms; /* it is to answer by then; idle: it ends then */
	uint64_t began_ms; /* its job */
	uint64_t cpu_ms;   /* that it had used by then */
	uint64_t most_ms;  /* that the job may use */
	unsigned runs;
	struct job *job;
	struct share *share; /* of the job's account */
	bool slow;           /* the job is; the worker gives way to others until it ends */
	bool asks;           /* the job is at its loop */
	bool died;
};

struct sieve {
	/* Fixed. */
	struct sieve_options options;
	char program[PATH_BYTES];
	unsigned quick_max; /* workers that are not slow */
	pthread_t thread;
	int wakes; /* an eventfd */
	struct counter *ended[SIEVE_ABSENT + 1];
	struct gauge *alive;

	/* Shared. */
	_Atomic unsigned owed; /* jobs that are ours */
	_Atomic bool closing;
	_Atomic(char *) extensions;
	pthread_mutex_t lock;
	pthread_cond_t looked_at;
	bool looked;      /* under the lock: the first worker has begun, or failed */
	struct inbox new; /* what came while `hands` was taken */

	/* Under `hands`, which the thread leaves only to sleep. */
	pthread_mutex_t hands;
	struct worker workers[SIEVE_WORKERS_MAX];
	struct shares *shares; /* and the jobs that wait */
	uint64_t again_ms;     /* when the next worker may be started */
};

/* ---- jobs ---- */

static void take_new(struct message *m, void *receiver);
static void take(struct sieve *s, struct job *j);
static bool hand_out_ready(struct sieve *s);

static void wake(void *data)
{
	const struct sieve *s = data;
	const uint64_t one = 1;

	(void)!write(s->wakes, &one, sizeof(one));
}

void job_send(struct job *j)
{
	struct sieve *s = j->sieve;

	atomic_fetch_add(&s->owed, 1);
	if (atomic_load(&s->closing)) {
		atomic_fetch_sub(&s->owed, 1);
		job_return(j, SIEVE_ABSENT);
		return;
	}
	if (pthread_mutex_trylock(&s->hands) == 0) {
		take(s, j);
		bool left = !hand_out_ready(s);
		(void)pthread_mutex_unlock(&s->hands);
		if (left)
			wake(s);
		return;
	}
	j->back = (struct message){ .deliver = take_new };
	inbox_force_one(&s->new, &j->back); /* the thread refuses the excess in its next turn */
}

/* It is not ours any more. */
static void let_go(struct sieve *s)
{
	atomic_fetch_sub(&s->owed, 1);
}

static void end(struct sieve *s, struct job *j, enum sieve_end how)
{
	if (s->ended[how] != NULL)
		counter_add(s->ended[how], 1);
	let_go(s);
	job_return(j, how);
}

/* A refusal is not counted as "unavailable", because scripts can run. */
static void queue_job(struct sieve *s, struct job *j)
{
	j->until_ms = clock_boot_ms() + SIEVE_WAITING_SECONDS * 1000;
	if (shares_put(s->shares, j))
		return;
	let_go(s);
	job_return(j, SIEVE_ABSENT);
}

/* Its worker has died. It may have been another's fault, once. */
static void try_again(struct sieve *s, struct job *j)
{
	if (j->again) {
		end(s, j, SIEVE_STOPPED);
		return;
	}
	j->again = true;
	queue_job(s, j);
}

/* ---- workers ---- */

static void tell_looked(struct sieve *s)
{
	(void)pthread_mutex_lock(&s->lock);
	s->looked = true;
	(void)pthread_cond_signal(&s->looked_at);
	(void)pthread_mutex_unlock(&s->lock);
}

/* It could not begin: nothing is asked for a while. */
static void fail_start(struct sieve *s, const char *why)
{
	s->again_ms = clock_boot_ms() + SIEVE_AGAIN_MILLISECONDS;
	log_error("cannot run Sieve scripts; mail for accounts with scripts is deferred; is the "
		  "package dovecot-sieve installed?",
		  LOG_STR("program", s->program), LOG_STR("why", why));
	tell_looked(s);
}

static void start(struct sieve *s, struct worker *w)
{
	static char name[] = "tidemark-sieve", keeps[] = "keeps";
	const char *delimiters = s->options.delimiters == NULL ? "+" : s->options.delimiters;
	char score[24], sends[24];
	char *const arguments[] = { name,
				    (char *)(uintptr_t)s->options.hostname,
				    s->options.sends ? sends : keeps,
				    (char *)(uintptr_t)delimiters,
				    (char *)(uintptr_t)s->options.spam_header, /* may end them */
				    score,
				    NULL };

	(void)snprintf(sends, sizeof(sends), "sends=%u", sieve_redirects_max(s));
	(void)snprintf(score, sizeof(score), "%llu", (unsigned long long)s->options.spam_score);
	int rc = process_start(&w->process, s->program, arguments);

	if (rc != 0) {
		char why[128];
		fail_start(s, strerror_r(rc, why, sizeof(why)));
		return;
	}
	w->until_ms = clock_boot_ms() + SIEVE_START_SECONDS * 1000;
	if (s->alive != NULL)
		gauge_add(s->alive, 1);
}

static uint64_t used_ms(const struct worker *w)
{
	uint64_t now = process_cpu_ms(&w->process);

	return now < w->cpu_ms ? 0 : now - w->cpu_ms;
}

/* It has no job any more. If that has killed it, another one has to start. */
static void end_share(struct worker *w)
{
	uint64_t used = used_ms(w);

	if (w->share != NULL)
		share_end(w->share, used + (w->died ? SIEVE_DEATH_MILLISECONDS : 0), w->slow,
			  clock_boot_ms());
	w->share = NULL;
	w->cpu_ms += used; /* it uses none while it waits */
}

static void stop(struct sieve *s, struct worker *w)
{
	end_share(w);
	(void)process_end(&w->process);
	*w = (struct worker){ 0 };
	if (s->alive != NULL)
		gauge_add(s->alive, -1);
}

/* It has died, or speaks nonsense. A job that is at its loop comes back, and finds no worker. */
static void lose(struct sieve *s, struct worker *w)
{
	struct job *j = w->asks ? NULL : w->job;
	bool ready = w->ready;

	w->died = true;
	stop(s, w);
	if (!ready)
		fail_start(s, "it ended at once");
	else
		log_warn("a Sieve worker has died");
	if (j != NULL)
		try_again(s, j);
}

/* It takes too long, or the places of others. */
static void stop_job(struct sieve *s, struct worker *w)
{
	struct job *j = w->job;

	log_warn("a Sieve script was stopped: it takes too long", LOG_U64("used_ms", used_ms(w)),
		 LOG_U64("timeout_ms", w->most_ms));
	stop(s, w);
	end(s, j, SIEVE_STOPPED);
}

static void be_idle(struct sieve *s, struct worker *w)
{
	end_share(w);
	w->job = NULL;
	w->asks = false;
	w->until_ms = clock_boot_ms() + SIEVE_IDLE_SECONDS * 1000;
	if (w->runs >= SIEVE_WORKER_RUNS_MAX || w->slow)
		stop(s, w);
}

static void give(struct sieve *s, struct worker *w, struct job *j)
{
	uint64_t now = clock_boot_ms();

	w->job = j;
	w->share = share_begin(s->shares, j);
	w->most_ms = share_timeout_ms(s->shares, w->share, now);
	w->runs++;
	w->until_ms = now + s->options.timeout_ms * PATIENCE;
	w->began_ms = now;
	process_send(&w->process, buf_span(&j->request), j->message);
}

/* The loop has answered the question. */
static void tell(struct sieve *s, struct job *j)
{
	j->told = false;
	tm__sieve_answer__free_unpacked(j->answer, NULL);
	j->answer = NULL;
	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++) {
		struct worker *w = &s->workers[i];
		if (w->job != j)
			continue;
		w->asks = false;
		w->until_ms += clock_boot_ms() - j->until_ms;
		process_send(&w->process, buf_span(&j->there), -1);
		return;
	}
	try_again(s, j);
}

static void begin(struct sieve *s, struct worker *w, const Tm__SieveAnswer *hello)
{
	char *extensions = mem_strdup(hello->extensions);
	char *none = NULL;

	if (!atomic_compare_exchange_strong(&s->extensions, &none, extensions))
		free(extensions); /* those of the first count */
	w->ready = true;
	be_idle(s, w);
	tell_looked(s);
}

/* Mails may wait long for the relay, for many recipients at once. What the disk has no room for
 * stays in memory. */
static void put_aside(const struct sieve *s, struct frame_files *texts)
{
	struct stat text;

	for (size_t i = 0; s->options.data != NULL && i < texts->count; i++) {
		if (fstat(texts->at[i], &text) < 0 || text.st_size <= SIEVE_MEMORY_MAX_BYTES)
			continue;
		int fd = frame_file_to_disk(texts->at[i], (uint64_t)text.st_size, s->options.data);
		if (fd < 0)
			continue;
		(void)close(texts->at[i]);
		texts->at[i] = fd;
	}
}

static void take_answer(struct sieve *s, struct worker *w, Tm__SieveAnswer *a)
{
	struct job *j = w->job;

	if (!w->ready) {
		begin(s, w, a);
		tm__sieve_answer__free_unpacked(a, NULL);
		return;
	}
	j->answer = a;
	if (a->asks) {
		w->asks = true;
		j->until_ms = clock_boot_ms(); /* since when the worker waits */
		let_go(s);
		job_ask(j);
		return;
	}
	j->texts = w->process.files;
	w->process.files.count = 0;
	be_idle(s, w);
	put_aside(s, &j->texts);
	end(s, j, j->unanswered ? SIEVE_ABSENT : SIEVE_RAN);
}

/* What it has said. */
static void hear(struct sieve *s, struct worker *w)
{
	struct span frame;
	enum frame_state state = frame_look(&w->process.in, &frame);
	Tm__SieveAnswer *a;

	if (state == FRAME_MORE)
		return;
	a = state == FRAME_BAD || (w->ready && (w->job == NULL || w->asks))
		    ? NULL /* nobody has asked */
		    : tm__sieve_answer__unpack(NULL, frame.bytes, (const uint8_t *)frame.at);
	if (a == NULL || !answer_makes_sense(a, w->process.files.count)) {
		if (a != NULL)
			tm__sieve_answer__free_unpacked(a, NULL);
		lose(s, w);
		return;
	}
	frame_done(&w->process.in);
	take_answer(s, w, a);
}

/* ---- a turn of the thread ---- */

static void take(struct sieve *s, struct job *j)
{
	if (j->told) {
		tell(s, j);
		return;
	}
	queue_job(s, j);
}

static void take_new(struct message *m, void *receiver)
{
	take(receiver, (struct job *)((char *)m - offsetof(struct job, back)));
}

/* Checks are stopped before deliveries, and longer jobs before shorter ones. */
static bool is_stopped_before(const struct worker *a, const struct worker *b)
{
	bool is_check = a->job->client.lane == FAIR_USERS;

	return is_check != (b->job->client.lane == FAIR_USERS) ? is_check : used_ms(a) > used_ms(b);
}

/* Makes room when slow jobs have all workers. */
static void stop_slowest(struct sieve *s)
{
	struct worker *slowest = NULL;

	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++) {
		struct worker *w = &s->workers[i];
		if (w->slow && !w->asks && (slowest == NULL || is_stopped_before(w, slowest)))
			slowest = w;
	}
	if (slowest != NULL)
		stop_job(s, slowest);
}

static struct worker *find_ready(struct sieve *s)
{
	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++)
		if (s->workers[i].ready && s->workers[i].job == NULL)
			return &s->workers[i];
	return NULL;
}

/* Another one? */
static bool may_start(const struct sieve *s)
{
	unsigned quick = 0;
	bool one_begins = false;

	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++) {
		const struct worker *w = &s->workers[i];
		quick += w->process.pid != 0 && !w->slow;
		one_begins = one_begins || (w->process.pid != 0 && !w->ready);
	}
	return !one_begins && quick < s->quick_max && clock_boot_ms() >= s->again_ms;
}

static void start_another(struct sieve *s)
{
	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++)
		if (s->workers[i].process.pid == 0) {
			start(s, &s->workers[i]);
			return;
		}
	stop_slowest(s);
}

static bool anybody(const struct sieve *s)
{
	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++)
		if (s->workers[i].process.pid != 0)
			return true;
	return false;
}

static bool all_is_sent(const struct sieve *s)
{
	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++)
		if (s->workers[i].process.out.bytes > 0)
			return false;
	return true;
}

/* To those who have time. False: the thread has something to do. */
static bool hand_out_ready(struct sieve *s)
{
	uint64_t now = clock_boot_ms();
	struct worker *w;
	struct job *j;

	while ((j = shares_next(s->shares, now)) != NULL && (w = find_ready(s)) != NULL) {
		shares_take(s->shares, j);
		give(s, w, j);
	}
	return all_is_sent(s) && (j == NULL || (anybody(s) && !may_start(s)));
}

static void hand_out(struct sieve *s)
{
	struct job *j;

	if (!hand_out_ready(s) && shares_next(s->shares, clock_boot_ms()) != NULL && may_start(s))
		start_another(s);
	while ((j = shares_take_late(s->shares, anybody(s) ? clock_boot_ms() : UINT64_MAX)) != NULL)
		end(s, j, SIEVE_ABSENT);
}

/* It can't have used more than has passed. */
static bool is_young(const struct worker *w)
{
	uint64_t ms = clock_boot_ms() - w->began_ms;

	return w->job != NULL && ms < SIEVE_SLOW_MILLISECONDS && ms < w->most_ms;
}

static void look_at_time(struct sieve *s, struct worker *w)
{
	if (w->process.pid == 0 || w->asks || is_young(w))
		return;
	if (clock_boot_ms() >= w->until_ms || (w->job != NULL && used_ms(w) >= w->most_ms)) {
		if (!w->ready)
			lose(s, w);
		else if (w->job == NULL)
			stop(s, w);
		else
			stop_job(s, w);
	} else if (w->job != NULL && !w->slow && used_ms(w) >= SIEVE_SLOW_MILLISECONDS) {
		w->slow = true;
		share_slow(w->share);
		process_give_way(&w->process);
	}
}

static void rest(struct sieve *s)
{
	struct pollfd fds[SIEVE_WORKERS_MAX + 1] = { { .fd = s->wakes, .events = POLLIN } };
	uint64_t count;

	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++) {
		const struct process *p = &s->workers[i].process;
		fds[i + 1].fd = p->pid == 0 ? -1 : p->fd;
		fds[i + 1].events = (short)(POLLIN | (p->out.bytes > 0 ? POLLOUT : 0));
	}
	int ms = anybody(s) ? LOOK_MILLISECONDS : -1;
	(void)pthread_mutex_unlock(&s->hands);
	(void)poll(fds, SIEVE_WORKERS_MAX + 1, inbox_may_sleep(&s->new) ? ms : 0);
	inbox_woke(&s->new);
	(void)pthread_mutex_lock(&s->hands);
	if (fds[0].revents != 0)
		(void)!read(s->wakes, &count, sizeof(count));
	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++) {
		if (fds[i + 1].fd < 0 || fds[i + 1].revents == 0)
			continue;
		if (process_go_on(&s->workers[i].process))
			hear(s, &s->workers[i]);
		else
			lose(s, &s->workers[i]);
	}
}

static void give_up(struct sieve *s)
{
	struct job *j;

	for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++) {
		struct worker *w = &s->workers[i];
		j = w->asks ? NULL : w->job;
		if (w->process.pid != 0)
			stop(s, w);
		if (j != NULL)
			end(s, j, SIEVE_ABSENT);
	}
	while ((j = shares_take_late(s->shares, UINT64_MAX)) != NULL)
		end(s, j, SIEVE_ABSENT);
}

static void *run(void *data)
{
	struct sieve *s = data;

	(void)pthread_mutex_lock(&s->hands);
	start(s, &s->workers[0]);
	while (!atomic_load(&s->closing) || atomic_load(&s->owed) > 0) {
		inbox_deliver(&s->new);
		if (atomic_load(&s->closing)) {
			give_up(s);
			continue;
		}
		for (unsigned i = 0; i < SIEVE_WORKERS_MAX; i++)
			look_at_time(s, &s->workers[i]);
		hand_out(s);
		rest(s);
	}
	give_up(s);
	(void)pthread_mutex_unlock(&s->hands);
	return NULL;
}

/* ---- life ---- */

/* Where it is installed, or built: beside this program. */
static void find_program(struct sieve *s)
{
	static const char *const places[] = { "tidemark-sieve", "../lib/tidemark/tidemark-sieve" };
	char here[PATH_BYTES / 2];
	ssize_t n = readlink("/proc/self/exe", here, sizeof(here) - 1);
	char *slash;

	here[n < 0 ? 0 : n] = '\0';
	slash = strrchr(here, '/');
	if (slash != NULL)
		*slash = '\0';
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		(void)snprintf(s->program, sizeof(s->program), "%s/%s", here, places[i]);
		if (access(s->program, X_OK) == 0)
			return;
	}
}

static void register_metrics(struct sieve *s, struct metrics *m)
{
	static const char *const labels[] = {
		[SIEVE_RAN] = "outcome=\"done\"",
		[SIEVE_STOPPED] = "outcome=\"stopped\"",
		[SIEVE_ABSENT] = "outcome=\"unavailable\"",
	};

	if (m == NULL)
		return;
	for (int i = 0; i <= SIEVE_ABSENT; i++)
		s->ended[i] = metrics_counter(
			m, "tidemark_sieve_runs_total", labels[i],
			"Sieve scripts that were run or checked, by `outcome`: done, stopped (they "
			"ran too long; the log names the account) or unavailable (scripts cannot "
			"run, so mail is deferred).");
	s->alive = metrics_gauge(m, "tidemark_sieve_workers", NULL, "Sieve worker processes.");
}

static unsigned count_workers(void)
{
	unsigned cores = cpus_allowed();

	if (cores > SIEVE_QUICK_WORKERS_MAX)
		return SIEVE_QUICK_WORKERS_MAX;
	return cores < 2 ? 2 : cores;
}

static void free_all(struct sieve *s)
{
	(void)close(s->wakes);
	(void)pthread_mutex_destroy(&s->lock);
	(void)pthread_mutex_destroy(&s->hands);
	(void)pthread_cond_destroy(&s->looked_at);
	free(atomic_load(&s->extensions));
	shares_free(&s->shares);
	free(s);
}

int sieve_open(const struct sieve_options *o, struct sieve **ret)
{
	struct sieve *s = mem_aligned(_Alignof(struct sieve), sizeof(*s));

	s->options = *o;
	inbox_init(&s->new, 1, s, wake, s);
	s->shares = shares_new(o->timeout_ms, o->metrics);
	s->quick_max = count_workers();
	s->wakes = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	(void)pthread_mutex_init(&s->lock, NULL);
	(void)pthread_mutex_init(&s->hands, NULL);
	(void)pthread_cond_init(&s->looked_at, NULL);
	if (o->worker != NULL)
		(void)snprintf(s->program, sizeof(s->program), "%s", o->worker);
	else
		find_program(s);
	register_metrics(s, o->metrics);
	int rc = s->wakes < 0 ? ERR_IO : thread_start(&s->thread, run, s);
	if (rc < 0) {
		free_all(s);
		return rc;
	}
	(void)pthread_mutex_lock(&s->lock);
	while (!s->looked)
		(void)pthread_cond_wait(&s->looked_at, &s->lock);
	(void)pthread_mutex_unlock(&s->lock);
	*ret = s;
	return OK;
}

void sieve_stop(struct sieve *s)
{
	if (s == NULL)
		return;
	atomic_store(&s->closing, true);
	wake(s);
}

void sieve_close(struct sieve **s)
{
	if (*s == NULL)
		return;
	sieve_stop(*s);
	(void)pthread_join((*s)->thread, NULL);
	free_all(*s);
	*s = NULL;
}

const char *sieve_extensions(const struct sieve *s)
{
	const char *e = atomic_load(&s->extensions);

	return e == NULL ? "" : e;
}

unsigned sieve_redirects_max(const struct sieve *s)
{
	if (!s->options.sends)
		return 0;
	return s->options.redirects_max == 0 ? SIEVE_REDIRECTS_MIN : s->options.redirects_max;
}
