/* etcd_client.c: the line to etcd, and what is sent and repeated through it.
 *
 *	CLOSED --(something is due)--> GREETING --(answered)--> OPEN
 *	   ^                              |                      |
 *	   +--(no answer: next endpoint)--+----------------------+
 *
 * Whatever is not answered as it should be closes the line: what was sent through it and not
 * answered is open, and everything goes to the next endpoint. */
#include "replication/coordinator/etcd_client.h"

#include "storage/base/err.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/random.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	ENDPOINT_TOLD_BYTES = 64,
	WHY_TOLD_BYTES = COORDINATOR_WHY_MAX_BYTES - ENDPOINT_TOLD_BYTES - 2,
	SLOWEST_MEMORY_MILLISECONDS = 10 * 1000,
	SLOWEST_FACTOR = 4,
};
enum line_state { LINE_CLOSED, LINE_GREETING, LINE_OPEN };

struct etcd_client {
	struct loop *loop;
	struct etcd_client_options options;
	struct etcd_wire *wire;
	struct loop_timer *timer;
	struct etcd_request *requests; /* newest first */

	enum line_state line;
	bool halted;
	unsigned endpoint;
	unsigned refusals;    /* greetings without an answer, in a row */
	uint64_t greet_at_ms; /* not before */
	uint64_t greeting_floor;
	struct buf greeting_body;
	char greeting_url[ETCD_ENDPOINT_MAX_BYTES + 32];
	struct etcd_call greeting;
	uint64_t greeted_ms; /* when it was sent */

	uint64_t slowest_ms;    /* the longest time that a recent answer has taken */
	uint64_t slowest_at_ms; /* when that answer arrived */

	uint64_t repeats;
	uint64_t troubled_since_ms;
	char why[COORDINATOR_WHY_MAX_BYTES + 1];
};

static uint64_t any_revision(void *data)
{
	(void)data;
	return 0;
}

static bool greeted_by_any(void *data, const struct etcd_header *h, uint64_t floor)
{
	(void)data;
	(void)h;
	(void)floor;
	return true;
}

const struct etcd_client_hooks etcd_any_history = { NULL, any_revision, greeted_by_any };

bool etcd_endpoint_is_good(const char *url, const struct etcd_tls *tls)
{
	const char *scheme = tls->ca != NULL ? "https://" : "http://";

	return strncmp(url, scheme, strlen(scheme)) == 0 && strlen(url) < ETCD_ENDPOINT_MAX_BYTES;
}

uint64_t etcd_backoff_ms(unsigned failures)
{
	uint64_t ms = ETCD_REPEAT_MILLISECONDS;
	uint32_t random = 0;

	assert(failures > 0);
	for (unsigned i = 1; i < failures && ms < ETCD_REPEAT_MAX_MILLISECONDS; i++)
		ms *= 2;
	random_fill(&random, sizeof(random));
	return ms * 3 / 4 + random % (ms / 2);
}

/* How long an attempt may take: far less than the 7 s that etcd itself would let it hang. */
uint64_t etcd_limit_ms(unsigned attempts)
{
	uint64_t ms = ETCD_ANSWER_MILLISECONDS;

	for (unsigned i = 0; i < attempts && ms < ETCD_ANSWER_MAX_MILLISECONDS; i++)
		ms *= 2;
	return ms;
}

static const char *endpoint(const struct etcd_client *c)
{
	return c->options.endpoints->urls[c->endpoint];
}

static void wake(struct etcd_client *c)
{
	loop_mark(c->loop, LOOP_ANSWER);
}

/* ---- trouble ---- */

static void note_trouble(struct etcd_client *c, const char *why)
{
	if (c->troubled_since_ms == 0)
		c->troubled_since_ms = loop_now_ms(c->loop);
	snprintf(c->why, sizeof(c->why), "%.*s: %.*s", ENDPOINT_TOLD_BYTES, endpoint(c),
		 WHY_TOLD_BYTES, why);
}

static uint64_t recent_slowest_ms(const struct etcd_client *c)
{
	return loop_now_ms(c->loop) < c->slowest_at_ms + SLOWEST_MEMORY_MILLISECONDS ? c->slowest_ms
										     : 0;
}

static void note_answer(struct etcd_client *c, uint64_t sent_ms)
{
	uint64_t now_ms = loop_now_ms(c->loop);

	c->troubled_since_ms = 0;
	if (now_ms - sent_ms >= recent_slowest_ms(c)) {
		c->slowest_ms = now_ms - sent_ms;
		c->slowest_at_ms = now_ms;
	}
}

/* While etcd is slow, as with a slow disk under its leader, a repeat only adds to its work. */
static uint64_t attempt_limit_ms(const struct etcd_client *c, unsigned attempts)
{
	uint64_t usual_ms = etcd_limit_ms(attempts),
		 slow_ms = SLOWEST_FACTOR * recent_slowest_ms(c);

	return CLAMP(slow_ms, usual_ms, ETCD_ANSWER_MAX_MILLISECONDS);
}

/* All that went through it and was not answered is open; it goes out again at once, but for the
 * one that failed, which has its own time. */
static void close_line(struct etcd_client *c)
{
	for (struct etcd_request *r = c->requests; r != NULL; r = r->next) {
		if (!r->sent)
			continue;
		etcd_wire_cancel(c->wire, &r->call);
		r->sent = false;
		r->open = true;
		r->due_ms = 0;
	}
	etcd_wire_drop(c->wire);
	c->line = LINE_CLOSED;
	c->endpoint = (c->endpoint + 1) % c->options.endpoints->count;
	wake(c);
}

/* ---- greeting ---- */

/* Each endpoint is tried once, without a pause: nothing was sent yet. Then it is time to wait. */
static void refused(struct etcd_client *c, const char *why)
{
	unsigned count = c->options.endpoints->count;

	note_trouble(c, why);
	c->refusals++;
	if (c->refusals % count == 0)
		c->greet_at_ms = loop_now_ms(c->loop) + etcd_backoff_ms(c->refusals / count);
	close_line(c);
}

/* Nobody could be reached, and that was what they waited for. */
static void all_due(struct etcd_client *c)
{
	for (struct etcd_request *r = c->requests; r != NULL; r = r->next)
		r->due_ms = 0;
}

static void greeting_ended(struct etcd_call *call)
{
	struct etcd_client *c =
		(struct etcd_client *)(void *)((char *)call -
					       offsetof(struct etcd_client, greeting));
	struct etcd_reply reply = { call->status, buf_span(&call->reply) };
	struct etcd_rows rows;
	struct arena a;

	if (call->status == 0) {
		refused(c, call->why);
		return;
	}
	arena_init(&a);
	int rc = etcd_take_range(&reply, &a, &rows);
	arena_free(&a);
	if (rc < 0) {
		struct etcd_error e = etcd_take_error(&reply);

		refused(c, e.why);
		return;
	}
	if (!c->options.hooks.greeted(c->options.hooks.data, &rows.header, c->greeting_floor)) {
		assert(c->halted);
		return;
	}
	note_answer(c, c->greeted_ms);
	if (c->refusals > 0)
		all_due(c);
	c->refusals = 0;
	c->line = LINE_OPEN;
	wake(c);
}

static void greet(struct etcd_client *c)
{
	snprintf(c->greeting_url, sizeof(c->greeting_url), "%s/v3/kv/range", endpoint(c));
	c->greeting.url = c->greeting_url;
	c->greeting.body = buf_span(&c->greeting_body);
	c->greeting.limit_ms = attempt_limit_ms(c, c->refusals / c->options.endpoints->count);
	c->greeted_ms = loop_now_ms(c->loop);
	c->greeting.reply_max_bytes = ETCD_ANSWER_MAX_BYTES;
	c->greeting.may_connect = true;
	c->greeting.ended = greeting_ended;
	c->greeting_floor = c->options.hooks.floor(c->options.hooks.data);
	c->line = LINE_GREETING;
	etcd_wire_start(c->wire, &c->greeting);
}

/* ---- requests ---- */

static void unlink_request(struct etcd_client *c, struct etcd_request *r)
{
	struct etcd_request **at = &c->requests;

	while (*at != r)
		at = &(*at)->next;
	*at = r->next;
	r->client = NULL;
	r->sent = false;
}

/* The connection was gone before: once, that is no reason to wait. */
static void repeat(struct etcd_client *c, struct etcd_request *r, bool never_left)
{
	r->attempts++;
	r->sent = false;
	c->repeats++;
	close_line(c);
	r->due_ms = never_left && r->attempts == 1
			    ? 0
			    : loop_now_ms(c->loop) + etcd_backoff_ms(r->attempts);
}

/* E3: only this one says that it was not applied; whatever else may still be. (Without
 * a connection nothing is sent at all.) It is repeated all the same. */
static bool surely_not_applied(const struct etcd_reply *reply)
{
	return reply->status == 400 && etcd_take_error(reply).code == ETCD_CODE_INVALID;
}

static void request_ended(struct etcd_call *call)
{
	struct etcd_request *r =
		(struct etcd_request *)(void *)((char *)call - offsetof(struct etcd_request, call));
	struct etcd_client *c = r->client;
	struct buf body = call->reply;
	struct etcd_reply reply = { call->status, buf_span(&body) };
	uint64_t sent_ms = r->sent_ms; /* take() may free the request. */

	call->reply = (struct buf){ 0 };
	if (call->status == 0) {
		note_trouble(c, call->why);
		/* "Never left" is about this try: curl may have tried the old connection before. */
		r->open = true;
		repeat(c, r, call->never_left);
	} else {
		unlink_request(c, r);
		if (r->take(r, &reply, r->floor)) {
			note_answer(c, sent_ms);
		} else {
			struct etcd_error e = etcd_take_error(&reply);

			r->open = r->open || !surely_not_applied(&reply);
			r->client = c;
			r->next = c->requests;
			c->requests = r;
			note_trouble(c, e.why);
			repeat(c, r, false);
		}
	}
	buf_free(&body);
}

static void send_request(struct etcd_client *c, struct etcd_request *r)
{
	snprintf(r->url, sizeof(r->url), "%s%s", endpoint(c), r->path);
	r->call.url = r->url;
	r->call.body = buf_span(&r->body);
	r->call.limit_ms = attempt_limit_ms(c, r->attempts);
	r->sent_ms = loop_now_ms(c->loop);
	r->call.reply_max_bytes = ETCD_ANSWER_MAX_BYTES;
	r->call.may_connect = false;
	r->call.ended = request_ended;
	r->floor = c->options.hooks.floor(c->options.hooks.data);
	r->sent = true;
	etcd_wire_start(c->wire, &r->call);
}

void etcd_client_send(struct etcd_client *c, struct etcd_request *r)
{
	assert(r->client == NULL);
	r->client = c;
	r->attempts = 0;
	r->open = r->sent = false;
	r->due_ms = 0;
	r->next = c->requests;
	c->requests = r;
	wake(c);
}

void etcd_client_cancel(struct etcd_client *c, struct etcd_request *r)
{
	if (r->client == NULL)
		return;
	assert(r->client == c);
	etcd_wire_cancel(c->wire, &r->call);
	unlink_request(c, r);
}

/* ---- the turn ---- */

/* When the next request is due; UINT64_MAX: none waits. */
static uint64_t next_due_ms(const struct etcd_client *c)
{
	uint64_t due = UINT64_MAX;

	for (const struct etcd_request *r = c->requests; r != NULL; r = r->next)
		if (!r->sent && r->due_ms < due)
			due = r->due_ms;
	return due;
}

static void send_due(struct etcd_client *c, uint64_t now)
{
	for (struct etcd_request *r = c->requests; r != NULL; r = r->next)
		if (!r->sent && r->due_ms <= now)
			send_request(c, r);
}

static void step(struct etcd_client *c)
{
	uint64_t now = loop_now_ms(c->loop), due = next_due_ms(c);

	if (c->halted || c->line == LINE_GREETING || due == UINT64_MAX)
		return;
	if (c->line == LINE_CLOSED && due < c->greet_at_ms)
		due = c->greet_at_ms;
	if (due > now) {
		loop_timer_start(c->timer, due - now, 0);
	} else if (c->line == LINE_CLOSED) {
		greet(c);
	} else {
		send_due(c, now);
		wake(c); /* for what is due later */
	}
}

void etcd_client_turn(struct etcd_client *c)
{
	step(c);
}

static void on_timer(void *data)
{
	step(data);
}

/* ---- life ---- */

void etcd_client_halt(struct etcd_client *c)
{
	c->halted = true;
	close_line(c);
}

void etcd_client_resume(struct etcd_client *c, unsigned endpoint)
{
	if (c->line != LINE_CLOSED && c->endpoint != endpoint)
		close_line(c);
	c->endpoint = endpoint;
	c->halted = false;
	c->refusals = 0;
	c->greet_at_ms = 0;
	wake(c);
}

unsigned etcd_client_endpoint(const struct etcd_client *c)
{
	return c->endpoint;
}

void etcd_client_figures(const struct etcd_client *c, struct etcd_client_figures *ret)
{
	*ret = (struct etcd_client_figures){ c->repeats, c->troubled_since_ms, c->why };
}

struct etcd_client *etcd_client_new(struct loop *l, const struct etcd_client_options *o)
{
	struct etcd_client *c = mem_zalloc(1, sizeof(*c));
	struct etcd_range greeting = { .key = o->greeting_key };

	assert(o->endpoints->count > 0);
	c->loop = l;
	c->options = *o;
	c->wire = etcd_wire_new(l, &o->tls);
	c->timer = loop_timer_new(l, on_timer, c);
	etcd_put_range(&c->greeting_body, &greeting);
	return c;
}

void etcd_client_free(struct etcd_client **cc)
{
	struct etcd_client *c = *cc;

	if (c == NULL)
		return;
	assert(c->requests == NULL);
	etcd_wire_free(&c->wire);
	loop_timer_free(&c->timer);
	buf_free(&c->greeting_body);
	buf_free(&c->greeting.reply);
	free(c);
	*cc = NULL;
}
