/* mode_jmap_events.c: one client changes a mail in one account after the other. All other clients
 * have a stream of events open (RFC 8620 7.3), and how long it takes until those of that account
 * hear of it is measured. One event may tell of several changes: the oldest counts then. */
#include "ops/loadgen/jmap_marks.h"
#include "ops/loadgen/worker.h"

#include <glib.h>
#include <stdlib.h>
#include <string.h>

enum { KEPT_CHANGES = 64, LAST_EVENT_US = 10 * 1000 * 1000 };

/* Of an account. The writer writes, its listeners read. */
struct news {
	struct marker marker;                    /* the writer's alone */
	_Atomic(uint64_t) sent_us[KEPT_CHANGES]; /* of change i at i % KEPT_CHANGES */
	_Atomic(uint64_t) begun;                 /* changes */
	_Atomic(unsigned) state;                 /* a hash of the newest; 0: none yet */
};

struct events {
	struct marks marks;
	struct news *news;
	unsigned turn;         /* the account that the writer changes */
	_Atomic(bool) is_over; /* the writer has had its last answer */
};

struct listener {
	struct news *news;
	uint64_t told;  /* changes */
	unsigned state; /* a hash */
};

static bool is_writer(const struct client *c)
{
	return c->index == 0;
}

static void prepare(struct load *l)
{
	const struct load_options *o = l->options;
	struct events *e = l->state = bench_alloc(1, sizeof(*e));

	if (o->clients < 2 || o->at_command != NULL)
		bench_die("jmap-events needs at least two clients and does not support --at");
	marks_make(l, &e->marks, jmap_accounts_open(l));
	e->news = bench_alloc(o->accounts, sizeof(*e->news));
	for (unsigned a = 0; a < o->accounts; a++)
		e->news[a].marker = marker_of(l, &e->marks, a, 0, 1);
	for (unsigned i = 1; i < o->clients; i++) {
		struct listener *s = l->clients[i].state = bench_alloc(1, sizeof(*s));

		s->news = &e->news[load_account(l, i) - 1];
		l->clients[i].is_stream = true;
	}
}

static bool enter(struct client *c, unsigned step, char *text)
{
	text[0] = '\0';
	if (is_writer(c) || step > 0)
		return false;
	const struct jmap_account *a = ((struct listener *)c->state)->news->marker.account;
	GString *path = g_string_new(a->events);

	(void)g_string_replace(path, "{types}", "Email", 1);
	(void)g_string_replace(path, "{closeafter}", "no", 1);
	(void)g_string_replace(path, "{ping}", "0", 1);
	buf_printf(&c->wire.out, "GET %s HTTP/1.1\r\n%s\r\n", path->str, a->fields);
	(void)g_string_free(path, TRUE);
	return true;
}

/* ---- the writer ---- */

static bool next(struct client *c)
{
	struct events *e = c->load->state;

	e->turn = (e->turn + 1) % c->load->options->accounts;
	struct news *n = &e->news[e->turn];

	n->sent_us[n->begun % KEPT_CHANGES] = now_us();
	n->begun++;
	marker_post(&n->marker, c);
	return true;
}

static enum answer answered(struct client *c, char *answer)
{
	struct events *e = c->load->state;
	struct news *n = &e->news[e->turn];
	bool is_done = marker_answered(&n->marker, c, answer);

	if (is_done)
		n->state = g_str_hash(n->marker.state);
	e->is_over = c->next_us >= c->load->end_us;
	return is_done ? ANSWER_UNTIMED : ANSWER_NO;
}

/* ---- the listeners ---- */

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct listener *s = c->state;
	uint64_t begun = s->news->begun;
	char state[JMAP_STATE_BYTES];

	(void)bytes;
	if (strncmp(line, "data:", 5) != 0 || !jmap_string_of(line, "\"Email\"", state))
		return;
	s->state = g_str_hash(state);
	if (s->told < begun)
		worker_notified(c, now_us() - s->news->sent_us[s->told % KEPT_CHANGES]);
	s->told = begun;
}

static bool is_behind(const struct listener *s)
{
	return s->news->state != 0 && s->state != s->news->state;
}

static bool busy(const struct client *c)
{
	const struct events *e = c->load->state;

	return !is_writer(c) && (!e->is_over || is_behind(c->state)) &&
	       now_us() < c->load->end_us + LAST_EVENT_US;
}

static void verify(struct load *l)
{
	const struct events *e = l->state;

	for (unsigned i = 1; i < l->options->clients; i++) {
		const struct listener *s = l->clients[i].state;

		if (is_behind(s))
			load_wrong(l, &l->lost, "client %u was not notified of the state %s", i,
				   s->news->marker.state);
	}
	marks_verify(l, &e->marks);
}

static void release(struct load *l)
{
	struct events *e = l->state;

	marks_free(l, &e->marks);
	free(e->news);
	free(e);
}

const struct mode mode_jmap_events = {
	.name = "jmap-events",
	.what = "one client changes messages, the others are notified by EventSource",
	.wants = SPEAKS_JMAP | ONE_ACTS,
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.busy = busy,
	.verify = verify,
	.free = release,
};
