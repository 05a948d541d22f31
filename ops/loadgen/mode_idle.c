/* mode_idle.c: clients that wait. In `idle` one client changes flags, and how long it takes until
 * each of the others hears of it is measured. In `connections` nothing happens: what many
 * connections cost is measured, and how fast they can be opened. */
#include "ops/loadgen/control.h"
#include "ops/loadgen/worker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NOOP_TIMEOUT_MS = 60 * 1000 };

/* What the writer has done, by UID. It goes through all messages in turn, so that a change is told
 * to everybody long before the same message changes again. */
struct news {
	char name[48];
	_Atomic(uint64_t) *changed_us; /* when the last STORE was sent */
	_Atomic(uint64_t) changes;     /* answered OK */
	_Atomic(uint64_t) next_us;     /* when the writer begins the next one */
};

struct listener {
	uint64_t *seen_us; /* by UID: the STORE it was told of last */
	uint64_t told;
	uint64_t number; /* the writer: of changes begun */
	uint32_t uid;    /* the writer: under way */
};

static bool is_writer(const struct client *c)
{
	return c->index == 0;
}

static void prepare(struct load *l)
{
	const struct load_options *o = l->options;
	struct news *n = bench_alloc(1, sizeof(*n));
	struct control k = { 0 };

	if ((l->can & CAN_IDLE) == 0)
		bench_die("the server does not support IDLE");
	if (o->clients < 2)
		bench_die("idle needs at least two clients");
	l->state = n;
	n->changed_us = bench_alloc(o->messages + 1, sizeof(*n->changed_us));
	(void)snprintf(n->name, sizeof(n->name), "bench-idle-%u", o->messages);
	control_open(&k, l, 1);
	control_fill(&k, n->name, o->messages);
	control_ask(&k, "SELECT \"%s\"", n->name);
	control_ask(&k, "UID STORE 1:* -FLAGS.SILENT (\\Flagged)");
	control_close(&k);
	for (unsigned i = 0; i < o->clients; i++) {
		struct listener *s = bench_alloc(1, sizeof(*s));

		s->seen_us = bench_alloc(o->messages + 1, sizeof(*s->seen_us));
		l->clients[i].state = s;
		if (i > 0 && o->servers_count > 1) /* the writer is alone at the first server */
			l->clients[i].server = 1 + (i - 1) % (o->servers_count - 1);
	}
}

static bool enter(struct client *c, unsigned step, char *text)
{
	const struct news *n = c->load->state;

	if (step == 0)
		(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", n->name);
	else if (!is_writer(c))
		client_say(c, "IDLE"); /* which is not answered until it ends */
	return step == 0;
}

/* The writer's. */
static bool next(struct client *c)
{
	struct news *n = c->load->state;
	struct listener *s = c->state;
	unsigned messages = c->load->options->messages;

	s->uid = 1 + (uint32_t)(s->number % messages);
	n->changed_us[s->uid] = now_us();
	client_say(c, "UID STORE %u %cFLAGS.SILENT (\\Flagged)", s->uid,
		   s->number / messages % 2 == 0 ? '+' : '-');
	s->number++;
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct news *n = c->load->state;
	struct listener *s = c->state;
	uint64_t uid = response_number(line, "* ");

	(void)bytes;
	if (is_writer(c) || strstr(line, " FETCH (") == NULL || uid == 0 ||
	    uid > c->load->options->messages)
		return; /* here the numbers of messages are their UIDs */
	uint64_t changed = n->changed_us[uid];

	if (changed == 0 || changed == s->seen_us[uid])
		return;
	s->seen_us[uid] = changed;
	s->told++;
	worker_notified(c, now_us() - changed);
}

static enum answer answered(struct client *c, char *line)
{
	struct news *n = c->load->state;

	if (!response_ok(line))
		return ANSWER_NO;
	n->changes++;
	n->next_us = c->next_us;
	return ANSWER_OTHER;
}

static bool busy(const struct client *c)
{
	const struct news *n = c->load->state;
	const struct listener *s = c->state;

	return !is_writer(c) && (n->next_us < c->load->end_us || s->told < n->changes);
}

static void verify(struct load *l)
{
	const struct news *n = l->state;

	for (unsigned i = 1; i < l->options->clients; i++) {
		const struct listener *s = l->clients[i].state;

		if (s->told != n->changes)
			load_wrong(l, &l->lost, "client %u was notified of %llu of %llu changes", i,
				   (unsigned long long)s->told, (unsigned long long)n->changes);
	}
}

static void release(struct load *l)
{
	struct news *n = l->state;

	for (unsigned i = 0; i < l->options->clients; i++)
		free(((struct listener *)l->clients[i].state)->seen_us);
	free(n->changed_us);
	free(n);
}

const struct mode mode_idle = {
	.name = "idle",
	.what = "one client changes flags, the others are notified by IDLE",
	.wants = SHARED_ACCOUNT | ONE_ACTS,
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.busy = busy,
	.verify = verify,
	.free = release,
};

/* ---- connections ---- */

static void prepare_connections(struct load *l)
{
	struct control k = { 0 };

	for (unsigned i = 0; i < l->options->accounts; i++) {
		control_open(&k, l, i + 1);
		control_fill(&k, "bench-connections", l->options->messages);
		control_close(&k);
	}
}

static bool enter_connections(struct client *c, unsigned step, char *text)
{
	(void)c;
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT bench-connections");
	return step == 0;
}

static bool is_alive(struct wire *w)
{
	size_t bytes;
	char *line;

	wire_command(w, "NOOP");
	if (!wire_flush(w))
		return false;
	for (;;) {
		if (!wire_wait(w, NOOP_TIMEOUT_MS) || !wire_receive(w))
			return false;
		while ((line = wire_next(w, &bytes)) != NULL)
			if (line[0] != '*')
				return response_ok(line);
	}
}

static void verify_connections(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++)
		if (!is_alive(&l->clients[i].wire))
			load_wrong(l, &l->lost, "connection %u does not answer", i);
}

const struct mode mode_connections = {
	.name = "connections",
	.what = "idle connections: the time to open them and their memory use (--pid)",
	.wants = OPENS_ONLY,
	.prepare = prepare_connections,
	.enter = enter_connections,
	.verify = verify_connections,
};
