/* mode_jobs.c: workers speak the protocol for backlogs of docs/queues.md, on a queue of --messages
 * jobs. An operation claims --batch jobs and enqueues as many, so the backlog stays the same:
 *
 *	if no free job is known:  STORE (complete); EXPUNGE and FETCH (a random window, with bodies)
 *	until enough are won:     STORE (complete the last ones) and STORE (claim)
 *	APPEND
 *
 * Each body is compared, and no job may be won or completed twice. No job fails, and no lease
 * expires. */
#include "ops/loadgen/control.h"
#include "ops/loadgen/text.h"

#include "storage/base/clock.h"

#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MAILBOX "bench-jobs"

/* The first five are those of ops/examples/queue_worker.py. */
enum {
	WINDOW_MIN = 10,
	HEAD_WINDOWS = 200,  /* windows lie within so many of the oldest */
	SPREAD_WINDOWS = 10, /* ... the one after a listing */
	SMALL_BYTES = 8192,
	RELIST_US = 3 * 1000 * 1000,
	LEASE_SECONDS = 3600,
	FILL_JOBS = 1000,
	RING_UIDS = 1 << 26,
};

enum job_state { JOB_UNSEEN, JOB_WON, JOB_COMPLETED };

struct job_queue {
	_Atomic(uint64_t) numbers; /* of the texts that were enqueued */
	_Atomic(uint8_t) *states;  /* enum job_state, by UID modulo RING_UIDS */
};

/* Jobs that one STORE can change, because none was seen with a higher MODSEQ. */
struct job_set {
	unsigned count;
	uint64_t modseq;
	uint32_t uids[BATCH_MAX];
};

enum worker_step { STEP_FETCH, STEP_STORE, STEP_ENQUEUE };

struct job_worker {
	char name[32];
	enum worker_step step;
	unsigned unanswered; /* commands */
	unsigned won;        /* in this operation */
	uint64_t relist_us;
	struct job_set free, claimed, completed;
	unsigned completing; /* jobs of the STORE that is in flight, until they are confirmed */
	struct buf expected;
};

static unsigned window_of(const struct load *l)
{
	return MAX(l->options->batch, (unsigned)WINDOW_MIN);
}

static void set_add(struct job_set *s, uint64_t uid, uint64_t modseq)
{
	if (s->count == BATCH_MAX)
		bench_die("the server has reported more jobs than were requested");
	s->modseq = s->count == 0 ? modseq : MAX(s->modseq, modseq);
	s->uids[s->count++] = (uint32_t)uid;
}

/* Appends the last `count` UIDs, and removes them from the set. */
static void take_uids(struct buf *out, struct job_set *s, unsigned count)
{
	s->count -= count;
	for (unsigned i = 0; i < count; i++) {
		if (i > 0)
			buf_putc(out, ',');
		buf_put_u64(out, s->uids[s->count + i]);
	}
}

static void put_jobs(struct buf *out, struct load *l, unsigned count)
{
	const struct load_options *o = l->options;
	struct job_queue *q = l->state;

	for (uint64_t n = atomic_fetch_add(&q->numbers, count); count > 0; count--, n++) {
		buf_printf(out, " {%u+}\r\n", text_size(n, o->size_min, o->size_max));
		text_put(out, n, o->size_min, o->size_max, o->text_bytes);
	}
}

/* ---- before ---- */

static void fill(struct control *k, unsigned jobs)
{
	struct buf command = { 0 };

	for (unsigned have = 0; have < jobs; have += FILL_JOBS) {
		buf_reset(&command);
		buf_puts(&command, "APPEND " MAILBOX);
		put_jobs(&command, k->load, MIN(jobs - have, (unsigned)FILL_JOBS));
		buf_putc(&command, '\0');
		control_ask_long(k, command.at);
	}
	buf_free(&command);
}

static void prepare(struct load *l)
{
	const unsigned needs = CAN_QRESYNC | CAN_LITERAL_PLUS | CAN_MULTIAPPEND;
	const struct load_options *o = l->options;
	struct control k = { 0 };

	if ((l->can & needs) != needs)
		bench_die("the server lacks QRESYNC, LITERAL+ or MULTIAPPEND");
	if (o->messages <= (uint64_t)o->clients * o->batch || o->messages > RING_UIDS / 4)
		bench_die("--messages must exceed --clients times --batch, and be at most %d",
			  RING_UIDS / 4);
	if (o->size_max >= SMALL_BYTES)
		bench_die("--size must be below %d, because jobs are prefetched", SMALL_BYTES);
	struct job_queue *q = l->state = bench_alloc(1, sizeof(*q));

	q->states = bench_alloc(RING_UIDS, sizeof(*q->states));
	control_open(&k, l, 1);
	control_make(&k, MAILBOX);
	fill(&k, o->messages);
	control_close(&k);
	for (unsigned i = 0; i < o->clients; i++) {
		struct job_worker *w = l->clients[i].state = bench_alloc(1, sizeof(*w));

		(void)snprintf(w->name, sizeof(w->name), "worker-%08x%08x", (unsigned)getpid(), i);
	}
}

/* ---- the run ---- */

static bool enter(struct client *c, unsigned step, char *text)
{
	static const char *const commands[] = {
		"ENABLE IMAP4rev2 QRESYNC", ("SELECT " MAILBOX),
		"NOTIFY SET (SELECTED-DELAYED (MessageNew MessageExpunge))"
	};

	(void)c;
	if (step < G_N_ELEMENTS(commands))
		(void)g_strlcpy(text, commands[step], TEXT_MAX_BYTES);
	return step < G_N_ELEMENTS(commands);
}

/* Returns the buffer to which the caller appends the command and its CRLF. */
static struct buf *begin_command(struct client *c, enum worker_step step)
{
	struct job_worker *w = c->state;

	w->step = step;
	w->unanswered++;
	buf_printf(&c->wire.out, "a%llu ", (unsigned long long)++c->wire.tag);
	return &c->wire.out;
}

static void send_store(struct client *c, struct job_set *s, unsigned count, const char *state)
{
	const struct job_worker *w = c->state;
	struct buf *out = begin_command(c, STEP_STORE);
	int64_t due = clock_real_seconds() + LEASE_SECONDS;

	buf_puts(out, "UID STORE ");
	take_uids(out, s, count);
	buf_printf(out, " (UNCHANGEDSINCE %llu) FLAGS (%s %s", (unsigned long long)s->modseq, state,
		   w->name);
	for (char power = '0'; due > 0; due /= 10, power++)
		if (due % 10 != 0)
			buf_put(out,
				(char[]){ ' ', 'd', 'u', 'e', '-', (char)('0' + due % 10), 'e',
					  power },
				8);
	buf_puts(out, ")\r\n");
}

static void send_window(struct client *c)
{
	struct job_worker *w = c->state;
	unsigned window = window_of(c->load), head = HEAD_WINDOWS * window;

	if (w->completed.count > 0) {
		buf_puts(begin_command(c, STEP_FETCH), "UID EXPUNGE ");
		take_uids(&c->wire.out, &w->completed, w->completed.count);
		buf_puts(&c->wire.out, "\r\n");
	}
	if (now_us() > w->relist_us) {
		buf_printf(begin_command(c, STEP_FETCH),
			   "UID FETCH 1:* (FLAGS MODSEQ) (PARTIAL 1:%d)\r\n",
			   HEAD_WINDOWS * WINDOW_MIN);
		w->relist_us = now_us() + RELIST_US;
		head = SPREAD_WINDOWS * window;
	}
	head = MIN(head, c->load->options->messages);
	unsigned first = 1 + (unsigned)client_random(c, head > window ? head - window + 1 : 1);

	buf_printf(begin_command(c, STEP_FETCH),
		   "UID FETCH 1:* (FLAGS MODSEQ BODY.PEEK[]<0.%d>) (PARTIAL %u:%u)\r\n",
		   SMALL_BYTES, first, first + window - 1);
}

static bool send_next(struct client *c)
{
	struct job_worker *w = c->state;
	unsigned batch = c->load->options->batch, wanted = MIN(batch - w->won, w->free.count);

	if (w->won == batch) {
		buf_puts(begin_command(c, STEP_ENQUEUE), "APPEND " MAILBOX);
		put_jobs(&c->wire.out, c->load, batch);
		buf_puts(&c->wire.out, "\r\n");
		return true;
	}
	w->completing = w->claimed.count;
	if (w->completing > 0)
		send_store(c, &w->claimed, w->completing, "\\Deleted job-done");
	if (wanted > 0)
		send_store(c, &w->free, wanted, "try-1");
	if (w->unanswered == 0)
		send_window(c);
	return true;
}

static void check_body(struct client *c, const char *body, const char *end)
{
	const struct load_options *o = c->load->options;
	struct job_worker *w = c->state;

	buf_reset(&w->expected);
	text_put(&w->expected, response_number(body, "Message-ID: <"), o->size_min, o->size_max,
		 o->text_bytes);
	if (!span_eq(buf_span(&w->expected), span_of(body, (size_t)(end - body))))
		load_wrong(c->load, &c->load->wrong, "a job differs from the enqueued one");
}

static void advance(struct load *l, uint64_t uid, enum job_state to)
{
	struct job_queue *q = l->state;

	if (atomic_exchange(&q->states[uid % RING_UIDS], (uint8_t)to) != to - 1)
		load_wrong(l, &l->doubled, "job %llu was won or completed twice",
			   (unsigned long long)uid);
	if (to == JOB_COMPLETED)
		q->states[(uid + RING_UIDS / 2) % RING_UIDS] = JOB_UNSEEN;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct job_worker *w = c->state;
	char *body = memchr(line, '\n', bytes);

	if (w->step == STEP_FETCH ? body == NULL : w->step != STEP_STORE)
		return;
	if (body != NULL)
		*body++ = '\0';
	uint64_t uid = response_number(line, "(UID "), modseq = response_number(line, "MODSEQ (");

	if (body != NULL && strstr(line, "FLAGS ()") != NULL) {
		check_body(c, body, line + bytes - 1);
		set_add(&w->free, uid, modseq);
	} else if (body != NULL || uid == 0 || strstr(line, w->name) == NULL) {
		return;
	} else if (strstr(line, "job-done") != NULL) {
		advance(c->load, uid, JOB_COMPLETED);
		set_add(&w->completed, uid, modseq);
		w->completing--;
	} else {
		advance(c->load, uid, JOB_WON);
		set_add(&w->claimed, uid, modseq);
		w->won++;
	}
}

static enum answer answered(struct client *c, char *line)
{
	struct job_worker *w = c->state;

	if (!response_ok(line) && strstr(line, "[EXPUNGEISSUED]") == NULL)
		bench_die("client %u: %s", c->index, line);
	if (--w->unanswered > 0)
		return ANSWER_MORE;
	if (w->completing != 0)
		load_wrong(c->load, &c->load->lost, "%s has lost a claim", w->name);
	w->completing = 0;
	if (w->step == STEP_ENQUEUE) {
		w->won = 0;
		return ANSWER_COUNTS;
	}
	(void)send_next(c);
	return ANSWER_MORE;
}

static void broken(struct client *c)
{
	bench_die("client %u has lost its connection, which this mode does not resume", c->index);
}

/* ---- after ---- */

/* Each job that was won has been replaced. */
static void verify(struct load *l)
{
	struct control k = { 0 };
	uint64_t expected = l->options->messages;

	for (unsigned i = 0; i < l->options->clients; i++) {
		const struct job_worker *w = l->clients[i].state;

		expected += w->claimed.count + w->completed.count;
	}
	control_open(&k, l, 1);
	uint64_t found = control_count_messages(&k, MAILBOX);

	control_close(&k);
	if (found != expected)
		load_wrong(l, &l->lost, "the queue has %llu jobs instead of %llu",
			   (unsigned long long)found, (unsigned long long)expected);
}

static void release(struct load *l)
{
	struct job_queue *q = l->state;

	for (unsigned i = 0; i < l->options->clients; i++)
		buf_free(&((struct job_worker *)l->clients[i].state)->expected);
	free(q->states);
	free(q);
}

const struct mode mode_jobs = {
	.name = "jobs",
	.what = "workers enqueue, claim, read, complete and remove the jobs of one queue",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare,
	.enter = enter,
	.next = send_next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};
