#include "ops/loadgen/worker.h"

#include "ops/loadgen/http.h"

#include "storage/base/clock.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

enum {
	EVENTS_MAX = 256,
	OPENING_MAX = 16,         /* connections that one worker opens at a time */
	RETRY_US = 20 * 1000,     /* after a connection could not be made */
	DRAIN_US = 90 * 1000000,  /* for the last answers */
	TURN_MAX_US = 100 * 1000, /* a worker looks at the clock at least so often */
};

uint64_t now_us(void)
{
	return clock_boot_ns() / 1000;
}

uint64_t client_random(struct client *c, uint64_t below)
{
	c->random ^= c->random << 13;
	c->random ^= c->random >> 7;
	c->random ^= c->random << 17;
	return (c->random >> 11) % below;
}

void client_say(struct client *c, const char *format, ...)
{
	char text[TEXT_MAX_BYTES];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	wire_command(&c->wire, text);
}

/* ---- the tally ---- */

static void tally_slice(struct worker *w, uint64_t now, uint64_t latency)
{
	const struct load *l = w->load;
	uint64_t i = now < l->begin_us ? w->tally.slices : (now - l->begin_us) / (SLICE_MS * 1000);

	if (i >= w->tally.slices)
		return;
	w->tally.course[i].answered++;
	if (latency > w->tally.course[i].longest_us)
		w->tally.course[i].longest_us = latency;
}

/* Throughput is what was answered in the time measured; latencies are those of all operations that
 * should have begun in it, so that a stall at its end is not forgotten. A paced run counts every
 * answer. */
static void tally_answer(struct client *c, enum answer a)
{
	struct load *l = c->load;
	struct tally *t = &c->worker->tally;
	uint64_t now = now_us(), latency = now - c->intended_us;
	bool in_time = l->options->paced || (now >= l->begin_us && now < l->end_us);

	if (a == ANSWER_NO)
		t->refused++;
	if (in_time && a == ANSWER_COUNTS)
		t->counted++;
	if (in_time && l->options->resume && SSL_session_reused(c->wire.tls))
		t->resumed++;
	if (in_time && (a == ANSWER_OTHER || a == ANSWER_UNTIMED))
		t->others++;
	if (a == ANSWER_UNTIMED)
		return;
	if (c->intended_us >= l->begin_us && c->intended_us < l->end_us)
		histogram_add(&t->latencies[c->kind], latency);
	if (l->options->paced)
		histogram_add(&t->recent, latency);
	tally_slice(c->worker, now, latency);
}

void worker_notified(struct client *c, uint64_t latency_us)
{
	uint64_t now = now_us();

	if (now < c->load->begin_us || now >= c->load->end_us)
		return;
	c->worker->tally.counted++;
	histogram_add(&c->worker->tally.latencies[0], latency_us);
	tally_slice(c->worker, now, latency_us);
}

/* ---- opening ---- */

static void set_events(struct client *c, int what)
{
	struct epoll_event e = { .events = EPOLLIN, .data.ptr = c };

	if (c->wire.out.bytes > 0)
		e.events |= EPOLLOUT;
	if (epoll_ctl(c->worker->epoll, what, c->wire.fd, &e) != 0)
		bench_die("epoll: %s", strerror(errno));
}

static bool speaks_jmap(const struct client *c)
{
	return (c->load->mode->wants & SPEAKS_JMAP) != 0;
}

static const struct endpoint *endpoint_of(const struct client *c)
{
	const struct load_options *o = c->load->options;
	bool lmtp = (c->load->mode->wants & SPEAKS_LMTP) != 0;

	if (speaks_jmap(c))
		return &o->jmap[c->server % o->jmap_count];
	return lmtp ? &o->lmtp[c->server % o->lmtp_count] : &o->servers[c->server];
}

static bool may_break(const struct load *l)
{
	return l->options->at_command != NULL;
}

static void client_step(struct client *c);

static void client_open(struct client *c)
{
	bool lmtp = (c->load->mode->wants & SPEAKS_LMTP) != 0;
	const struct endpoint *e = endpoint_of(c);

	c->opened_us = now_us();
	if (!wire_open(&c->wire, e, lmtp ? NULL : c->load->tls)) {
		if (!may_break(c->load))
			bench_die("cannot connect to %s:%s", e->host, e->port);
		c->server = (c->server + 1) % c->load->options->servers_count;
		c->opened_us += RETRY_US;
		return;
	}
	c->phase = CLIENT_GREETED;
	c->worker->closed--;
	c->worker->opening++;
	c->step = 0;
	if (speaks_jmap(c)) /* HTTP has no greeting */
		client_step(c);
	set_events(c, EPOLL_CTL_ADD);
}

static void open_some(struct worker *w, uint64_t now)
{
	const struct load *l = w->load;

	for (unsigned i = w->first; i < l->options->clients && w->opening < OPENING_MAX;
	     i += w->step)
		if (l->clients[i].phase == CLIENT_CLOSED && l->clients[i].opened_us <= now)
			client_open(&l->clients[i]);
}

/* It goes on at the next server. What it waited for is waited for until it works again. */
static void client_broke(struct client *c, const char *why)
{
	struct worker *w = c->worker;

	if (!may_break(c->load))
		bench_die("client %u: %s", c->index, why);
	if (c->waiting && c->stalled_us == 0)
		c->stalled_us = c->intended_us;
	if (c->load->mode->broken != NULL)
		c->load->mode->broken(c);
	c->opened_us = now_us();
	if (c->phase != CLIENT_READY) {
		w->opening--;
		c->opened_us += RETRY_US;
	}
	c->phase = CLIENT_CLOSED;
	c->waiting = false;
	c->server = (c->server + 1) % c->load->options->servers_count;
	wire_close(&c->wire);
	w->closed++;
	w->tally.broken++;
}

/* ---- operations ---- */

/* Those that only listen never begin anything. */
static bool acts(const struct client *c)
{
	return (c->load->mode->wants & ONE_ACTS) == 0 || c->index == 0;
}

static uint64_t interval_us(const struct load *l)
{
	unsigned acting = (l->mode->wants & ONE_ACTS) != 0 ? 1 : l->options->clients;

	return (uint64_t)(1e6 * acting / l->options->rate);
}

/* The last connection is gone without a word, as those of programs that are in a hurry. */
static bool log_in_anew(struct client *c)
{
	if (c->load->options->resume)
		wire_close_resumable(&c->wire);
	else
		wire_close(&c->wire);
	c->worker->closed++;
	client_open(c);
	return true;
}

/* Begin the next operation, if it is time and if there is one. */
static void client_next(struct client *c, uint64_t now)
{
	struct load *l = c->load;
	bool open_loop = l->options->rate > 0;
	uint64_t intended = c->stalled_us != 0 ? c->stalled_us : open_loop ? c->next_us : now;

	if (c->waiting || c->phase != CLIENT_READY || l->begin_us == 0 || !acts(c))
		return;
	if (intended > now || (intended >= l->end_us && c->stalled_us == 0))
		return;
	if (l->options->paced && l->operations_left-- <= 0)
		return;
	if (open_loop && c->stalled_us == 0)
		c->next_us += interval_us(l);
	c->stalled_us = 0;
	c->intended_us = intended;
	if ((l->mode->wants & LOGS_IN) != 0)
		c->waiting = log_in_anew(c);
	else
		c->waiting = l->mode->next != NULL && l->mode->next(c);
}

/* Begins the client's next operation outside of the handling of its own events. */
static void client_start(struct client *c, uint64_t now)
{
	client_next(c, now);
	if (!wire_flush(&c->wire))
		client_broke(c, "the connection broke");
	else if (c->wire.out.bytes > 0)
		set_events(c, EPOLL_CTL_MOD);
}

/* Gives the turn to the client that has rested longest. At least one client must be resting. */
static void start_next_in_rotation(struct worker *w, uint64_t now)
{
	struct load *l = w->load;

	for (;;) {
		struct client *c = &l->clients[w->due];
		bool was_waiting = c->waiting;

		if (!was_waiting)
			client_start(c, now);
		if (!c->waiting)
			return; /* the slice is over, and the client keeps its turn */
		w->due = w->due + w->step < l->options->clients ? w->due + w->step : w->first;
		if (!was_waiting)
			return;
	}
}

static void finish_operation(struct client *c, enum answer a)
{
	tally_answer(c, a);
	c->waiting = false;
	if (c->load->options->active > 0)
		start_next_in_rotation(c->worker, now_us());
	else
		client_next(c, now_us());
}

static void client_step(struct client *c)
{
	struct worker *w = c->worker;
	char text[TEXT_MAX_BYTES];

	if (c->load->mode->enter != NULL && c->load->mode->enter(c, c->step++, text)) {
		c->phase = CLIENT_ENTERING;
		if (!speaks_jmap(c))
			wire_command(&c->wire, text);
		return;
	}
	c->phase = CLIENT_READY;
	w->opening--;
	uint64_t now = now_us();

	if (c->load->begin_us == 0) { /* not again, after one broke */
		w->tally.last_open_us = now;
		histogram_add(&w->tally.opening, now - c->opened_us);
	}
	if (c->waiting) /* for this */
		finish_operation(c, ANSWER_COUNTS);
	else
		client_next(c, now);
}

static void greeted(struct client *c)
{
	const struct load_options *o = c->load->options;
	char user[128];

	if ((c->load->mode->wants & SPEAKS_LMTP) != 0) {
		c->phase = CLIENT_LOGIN;
		buf_puts(&c->wire.out, "LHLO bench.example.org\r\n");
		return;
	}
	c->phase = CLIENT_LOGIN;
	load_user(o, load_account(c->load, c->index), user, sizeof(user));
	client_say(c, "LOGIN \"%s\" \"%s\"", user, o->password);
}

static void operation_answered(struct client *c, char *line)
{
	enum answer a = c->load->mode->answered(c, line);

	if (a == ANSWER_MORE)
		return;
	if (a == ANSWER_NO && !may_break(c->load))
		load_wrong(c->load, &c->load->wrong, "client %u: %s", c->index, line);
	finish_operation(c, a);
}

static void on_tagged(struct client *c, char *line)
{
	if (c->phase == CLIENT_READY && c->waiting) {
		operation_answered(c, line);
	} else if (c->phase == CLIENT_LOGIN || c->phase == CLIENT_ENTERING) {
		if (response_ok(line))
			client_step(c);
		else
			client_broke(c, line);
	}
}

static void on_untagged(struct client *c, char *line, size_t bytes)
{
	if (c->load->mode->untagged != NULL)
		c->load->mode->untagged(c, line, bytes);
}

static void on_line(struct client *c, char *line, size_t bytes)
{
	bool lmtp = (c->load->mode->wants & SPEAKS_LMTP) != 0;

	if (lmtp && bytes > 3 && line[3] == '-')
		return; /* more lines of this reply follow */
	if (c->phase == CLIENT_GREETED)
		greeted(c);
	else if (lmtp || (line[0] != '*' && line[0] != '+'))
		on_tagged(c, line);
	else if (strncmp(line, "* BYE", 5) == 0)
		client_broke(c, line);
	else
		on_untagged(c, line, bytes);
}

static void on_stream_line(struct client *c, char *line, size_t bytes)
{
	if (c->phase == CLIENT_READY)
		on_untagged(c, line, bytes);
	else if (response_number(line, " ") == 200)
		client_step(c);
	else
		client_broke(c, line);
}

/* False: nothing more has come. */
static bool take_one(struct client *c)
{
	struct http_response r;
	size_t bytes;

	if (speaks_jmap(c) && !c->is_stream) {
		if (!http_next(&c->wire, &r))
			return false;
		on_tagged(c, r.body);
		return true;
	}
	char *line = c->is_stream ? http_next_line(&c->wire, &bytes) : wire_next(&c->wire, &bytes);

	if (line != NULL && c->is_stream)
		on_stream_line(c, line, bytes);
	else if (line != NULL)
		on_line(c, line, bytes);
	return line != NULL;
}

static void on_event(struct client *c)
{
	bool alive = wire_receive(&c->wire);
	bool queued = c->wire.out.bytes > 0;

	while (c->phase != CLIENT_CLOSED && take_one(c))
		continue;
	if (c->phase == CLIENT_CLOSED)
		return;
	if (!alive || !wire_flush(&c->wire))
		client_broke(c, "the connection broke");
	else if (queued || c->wire.out.bytes > 0)
		set_events(c, EPOLL_CTL_MOD);
}

/* ---- turns ---- */

/* Open loop: begin what is due; returns when the next thing is. The clients' times follow each
 * other in the order of the clients. */
static uint64_t begin_due(struct worker *w, uint64_t now)
{
	struct load *l = w->load;

	for (unsigned seen = w->first; seen < l->options->clients; seen += w->step) {
		struct client *c = &l->clients[w->due];

		if (!acts(c))
			break;
		if (c->next_us > now)
			return c->next_us;
		if (c->phase == CLIENT_READY && !c->waiting)
			client_start(c, now);
		w->due += w->step;
		if (w->due >= l->options->clients || (l->mode->wants & ONE_ACTS) != 0)
			w->due = w->first;
	}
	return now + TURN_MAX_US;
}

static void turn(struct worker *w, uint64_t until)
{
	struct epoll_event events[EVENTS_MAX];
	uint64_t now = now_us(), wait = until > now ? until - now : 0;

	if (w->closed > 0)
		open_some(w, now);
	if (w->closed > 0 && wait > RETRY_US)
		wait = RETRY_US;
	if (wait > TURN_MAX_US)
		wait = TURN_MAX_US;

	struct timespec t = { .tv_sec = 0, .tv_nsec = (long)wait * 1000 };
	int n = epoll_pwait2(w->epoll, events, EVENTS_MAX, &t, NULL);

	if (n < 0 && errno != EINTR)
		bench_die("epoll: %s", strerror(errno));
	for (int i = 0; i < n; i++)
		on_event(events[i].data.ptr);
}

/* Is an operation under way, or one due that should have begun before the end? */
static bool any_busy(const struct worker *w)
{
	const struct load *l = w->load;

	for (unsigned i = w->first; i < l->options->clients; i += w->step) {
		const struct client *c = &l->clients[i];

		if (c->waiting || c->stalled_us != 0 || c->phase != CLIENT_READY ||
		    (l->options->rate > 0 && acts(c) && c->next_us < l->end_us) ||
		    (l->mode->busy != NULL && l->mode->busy(c)))
			return true;
	}
	return false;
}

static void drive(struct worker *w)
{
	struct load *l = w->load;
	uint64_t now = now_us();

	for (unsigned i = w->first; i < l->options->active; i += w->step)
		start_next_in_rotation(w, now);
	for (unsigned i = w->first; i < l->options->clients && l->options->active == 0;
	     i += w->step) {
		struct client *c = &l->clients[i];

		c->next_us =
			now + (uint64_t)(l->options->rate > 0 ? 1e6 * i / l->options->rate : 0);
		client_start(c, now);
	}
	while ((now = now_us()) < l->end_us && l->operations_left > 0)
		turn(w, l->options->rate > 0 ? begin_due(w, now) : l->end_us);
	while (any_busy(w)) {
		if ((now = now_us()) > l->end_us + DRAIN_US)
			bench_die("the last answers did not arrive within %d s",
				  DRAIN_US / 1000000);
		turn(w, l->options->rate > 0 ? begin_due(w, now) : now + TURN_MAX_US);
	}
}

void *worker_run(void *arg)
{
	struct worker *w = arg;

	w->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (w->epoll < 0)
		bench_die("epoll: %s", strerror(errno));
	for (unsigned i = w->first; i < w->load->options->clients; i += w->step) {
		w->load->clients[i].worker = w;
		w->closed++;
	}
	w->due = w->first;
	w->tally.first_open_us = now_us();
	while (w->closed > 0 || w->opening > 0)
		turn(w, now_us() + TURN_MAX_US);
	(void)pthread_barrier_wait(w->ready);
	for (;;) {
		(void)pthread_barrier_wait(w->ready);
		if (w->load->finished)
			return NULL;
		drive(w);
		(void)pthread_barrier_wait(w->ready);
	}
}
