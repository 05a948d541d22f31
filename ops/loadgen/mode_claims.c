/* mode_claims.c: a mailbox as a queue. Workers claim its messages by a conditional STORE; of
 * several that try at the same moment one must win. When all are claimed the queue is full again:
 * what was claimed by setting $claimed is then claimed by clearing it. So every message is claimed
 * exactly once in each round, and every claim costs one command. */
#include "ops/loadgen/control.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TRIES = 20 };

struct message {
	uint64_t modseq; /* of the last claim, or from before */
	uint32_t round;  /* it was claimed in */
	_Atomic(bool)
		abandoned; /* a claim was under way when the connection broke: it may come late */
};

/* Guarded by `lock`, but for what is atomic. */
struct queue {
	pthread_mutex_t lock;
	char name[48];
	struct message *messages; /* by UID */
	unsigned left;            /* to be claimed in this round */
	_Atomic(uint32_t) round;  /* from 1 on; odd: $claimed is set */
};

/* A message as this worker knows it. */
struct known {
	uint64_t modseq;
	bool claimed; /* $claimed */
};

struct dequeuer {
	struct known *known; /* by UID */
	uint32_t uid, round;
	uint64_t tried; /* with this MODSEQ */
	uint64_t told;
	bool asks; /* what a message is like now */
};

static bool is_set(uint32_t round)
{
	return round % 2 == 1;
}

/* ---- before ---- */

static void learn(struct known *known, unsigned messages, const char *line)
{
	uint64_t uid = response_number(line, "UID "), modseq = response_number(line, "MODSEQ (");

	if (uid == 0 || uid > messages || modseq <= known[uid].modseq)
		return;
	known[uid].modseq = modseq;
	if (strstr(line, "FLAGS (") != NULL)
		known[uid].claimed = strstr(line, "$claimed") != NULL;
}

static void learn_first(struct control *k, char *line, size_t bytes)
{
	(void)bytes;
	learn(k->state, k->load->options->messages, line);
}

static void prepare(struct load *l)
{
	struct queue *q = bench_alloc(1, sizeof(*q));
	unsigned n = l->options->messages;
	struct known *known = bench_alloc(n + 1, sizeof(*known));
	struct control k = { 0 };

	if ((l->can & CAN_CONDSTORE) == 0)
		bench_die("the server does not support CONDSTORE");
	l->state = q;
	(void)pthread_mutex_init(&q->lock, NULL);
	q->messages = bench_alloc(n + 1, sizeof(*q->messages));
	q->left = n;
	q->round = 1;
	(void)snprintf(q->name, sizeof(q->name), "bench-queue-%u", n);
	control_open(&k, l, 1);
	control_fill(&k, q->name, n);
	control_ask(&k, "SELECT \"%s\" (CONDSTORE)", q->name);
	control_ask(&k, "UID STORE 1:* -FLAGS.SILENT ($claimed)");
	k.each = learn_first;
	k.state = known;
	control_ask(&k, "UID FETCH 1:* (FLAGS MODSEQ)");
	control_close(&k);
	for (unsigned i = 1; i <= n; i++)
		q->messages[i].modseq = known[i].modseq;
	for (unsigned i = 0; i < l->options->clients; i++) {
		struct dequeuer *d = bench_alloc(1, sizeof(*d));

		d->known = bench_alloc(n + 1, sizeof(*d->known));
		memcpy(d->known, known, (n + 1) * sizeof(*known));
		l->clients[i].state = d;
	}
	free(known);
}

/* ---- the run ---- */

static bool enter(struct client *c, unsigned step, char *text)
{
	const struct queue *q = c->load->state;

	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\" (CONDSTORE)", q->name);
	return step == 0;
}

/* One that it believes to be free: by chance, or if that does not find any, the next one. */
static uint32_t pick(struct client *c, uint32_t round)
{
	const struct queue *q = c->load->state;
	const struct dequeuer *d = c->state;
	unsigned n = c->load->options->messages;
	uint32_t uid = 1;

	for (unsigned i = 0; i < TRIES + n; i++) {
		uid = i < TRIES ? 1 + (uint32_t)client_random(c, n) : 1 + uid % n;
		if (d->known[uid].claimed != is_set(round) && !q->messages[uid].abandoned)
			return uid;
	}
	return 0;
}

static bool next(struct client *c)
{
	struct queue *q = c->load->state;
	struct dequeuer *d = c->state;

	d->round = q->round;
	d->uid = pick(c, d->round);
	d->asks = d->uid == 0;
	d->told = 0;
	if (d->asks) { /* somebody claims the last ones just now */
		client_say(c, "NOOP");
		return true;
	}
	d->tried = d->known[d->uid].modseq;
	client_say(c, "UID STORE %u (UNCHANGEDSINCE %llu) %cFLAGS.SILENT ($claimed)", d->uid,
		   (unsigned long long)d->tried, is_set(d->round) ? '+' : '-');
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct dequeuer *d = c->state;

	(void)bytes;
	learn(d->known, c->load->options->messages, line);
	if (d->uid != 0 && response_number(line, "UID ") == d->uid)
		d->told = response_number(line, "MODSEQ (");
}

/* The queue is full again after the last one. */
static void one_less(struct load *l)
{
	struct queue *q = l->state;

	if (--q->left > 0)
		return;
	q->left = l->options->messages;
	for (unsigned i = 1; i <= l->options->messages; i++)
		q->left -= q->messages[i].abandoned;
	if (q->left == 0)
		bench_die("no message is left; increase --messages");
	q->round++;
}

static void won(struct client *c)
{
	struct load *l = c->load;
	struct queue *q = l->state;
	struct dequeuer *d = c->state;
	struct message *m = &q->messages[d->uid];

	(void)pthread_mutex_lock(&q->lock);
	if (m->round >= d->round && !m->abandoned)
		load_wrong(l, &l->doubled, "message %u has two winners, MODSEQ %llu and %llu",
			   d->uid, (unsigned long long)m->modseq, (unsigned long long)d->told);
	else if (!m->abandoned)
		one_less(l);
	m->round = d->round;
	if (d->told > m->modseq)
		m->modseq = d->told;
	(void)pthread_mutex_unlock(&q->lock);
	d->known[d->uid] = (struct known){ .modseq = d->told, .claimed = is_set(d->round) };
}

static enum answer answered(struct client *c, char *line)
{
	struct dequeuer *d = c->state;

	if (d->asks) {
		d->asks = false;
		return response_ok(line) ? ANSWER_OTHER : ANSWER_NO;
	}
	if (strstr(line, "[MODIFIED") != NULL) {
		if (d->known[d->uid].modseq != d->tried)
			return ANSWER_OTHER;
		d->asks = true; /* it was not told what the message is like now */
		client_say(c, "UID FETCH %u (FLAGS MODSEQ)", d->uid);
		return ANSWER_MORE;
	}
	if (!response_ok(line))
		return ANSWER_NO;
	won(c);
	return ANSWER_COUNTS;
}

static void broken(struct client *c)
{
	struct queue *q = c->load->state;
	const struct dequeuer *d = c->state;

	if (!c->waiting || d->asks)
		return;
	(void)pthread_mutex_lock(&q->lock);
	struct message *m = &q->messages[d->uid];

	bool counted = !m->abandoned && m->round != q->round;

	m->abandoned = true;
	if (counted)
		one_less(c->load);
	(void)pthread_mutex_unlock(&q->lock);
}

/* ---- after ---- */

static void check_row(struct control *k, char *line, size_t bytes)
{
	struct load *l = k->load;
	const struct queue *q = l->state;
	uint64_t uid = response_number(line, "UID "), modseq = response_number(line, "MODSEQ (");

	(void)bytes;
	if (strstr(line, " FETCH (") == NULL || uid == 0 || uid > l->options->messages)
		return;
	const struct message *m = &q->messages[uid];

	if (m->abandoned)
		return;
	if (modseq != m->modseq || (strstr(line, "$claimed") != NULL) != is_set(m->round))
		load_wrong(l, &l->lost, "%s; the last claim %s $claimed with MODSEQ %llu", line,
			   is_set(m->round) ? "set" : "cleared", (unsigned long long)m->modseq);
}

static void verify(struct load *l)
{
	const struct queue *q = l->state;
	struct control k = { 0 };

	control_open(&k, l, 1);
	control_ask(&k, "EXAMINE \"%s\"", q->name);
	k.each = check_row;
	control_ask(&k, "UID FETCH 1:* (FLAGS MODSEQ)");
	control_close(&k);
}

static void release(struct load *l)
{
	struct queue *q = l->state;

	for (unsigned i = 0; i < l->options->clients; i++)
		free(((struct dequeuer *)l->clients[i].state)->known);
	(void)pthread_mutex_destroy(&q->lock);
	free(q->messages);
	free(q);
}

const struct mode mode_claims = {
	.name = "claims",
	.what = "workers claim the messages of one queue by UNCHANGEDSINCE, each exactly once",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};
