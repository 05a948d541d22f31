#include "replication/coordinator/etcd_watch.h"

#include "storage/base/err.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

struct etcd_watch {
	struct loop *loop;
	struct etcd_watch_options options;
	struct etcd_wire *wire;
	struct loop_timer *timer; /* of silence, or until the next try */
	bool runs;
	bool streaming;
	enum {
		STREAM_OPENING,
		STREAM_OPEN,      /* etcd has confirmed it */
		STREAM_REPORTING, /* it reports progress so often that silence means a failure */
		STREAM_QUIET,     /* it has been silent without having reported progress */
	} manner;
	uint64_t next_revision; /* that has not been told */
	unsigned endpoint;
	unsigned failures; /* in a row, without anything told in between */
	uint64_t stream;   /* counts streams: a hook may end the present one */
	struct buf body;
	char url[ETCD_ENDPOINT_MAX_BYTES + 32];
	struct etcd_call call;
};

static void stream_open(struct etcd_watch *w);

static void stream_close(struct etcd_watch *w)
{
	w->streaming = false;
	w->stream++;
	etcd_wire_drop(w->wire);
}

/* The first time at once: the next endpoint may well know more. */
static void broken(struct etcd_watch *w, const char *why)
{
	uint64_t after = w->failures == 0 ? 0 : etcd_backoff_ms(w->failures);

	stream_close(w);
	w->failures++;
	w->endpoint = (w->endpoint + 1) % w->options.endpoints->count;
	loop_timer_start(w->timer, after, 0);
	w->options.hooks.broken(w->options.hooks.data, why);
}

static void on_timer(void *data)
{
	struct etcd_watch *w = data;

	if (!w->streaming) {
		if (w->runs)
			stream_open(w);
	} else if (w->manner == STREAM_OPENING || w->manner == STREAM_REPORTING) {
		broken(w, "watch timed out");
	} else {
		w->manner = STREAM_QUIET;
		loop_timer_start(w->timer, ETCD_WATCH_SILENCE_MILLISECONDS, 0);
		w->options.hooks.quiet(w->options.hooks.data);
	}
}

bool etcd_watch_confirm(struct etcd_watch *w, uint64_t changed, uint64_t now)
{
	if (changed >= w->next_revision)
		return false;
	if (now >= w->next_revision)
		w->next_revision = now + 1;
	if (w->streaming && w->manner == STREAM_QUIET)
		w->failures = 0;
	return true;
}

void etcd_watch_reopen(struct etcd_watch *w)
{
	if (w->streaming)
		broken(w, "watch has missed a change");
}

/* What `created` says about the revision is no promise that all before it was told. */
static void move_on(struct etcd_watch *w, const struct etcd_watch_news *n)
{
	uint64_t told = n->count == 0 ? n->header.revision : 0;

	if (n->created) {
		w->manner = STREAM_OPEN;
		return;
	}
	if (n->count == 0 && w->manner == STREAM_OPEN)
		w->manner = STREAM_REPORTING;
	for (size_t i = 0; i < n->count; i++)
		if (n->events[i].row.mod_revision > told)
			told = n->events[i].row.mod_revision;
	if (told >= w->next_revision)
		w->next_revision = told + 1;
	w->failures = 0;
}

static void on_message(struct etcd_watch *w, struct span line)
{
	struct etcd_watch_news n;
	struct arena a;

	arena_init(&a);
	if (etcd_take_watch(line, &a, &n) < 0) {
		broken(w, "unreadable watch response");
	} else if (n.ended && n.compact_revision != 0) {
		etcd_watch_stop(w);
		w->options.hooks.compacted(w->options.hooks.data);
	} else if (n.ended) {
		broken(w, n.why);
	} else {
		loop_timer_start(w->timer, ETCD_WATCH_SILENCE_MILLISECONDS, 0);
		move_on(w, &n);
		if (!w->options.hooks.news(w->options.hooks.data, &n))
			broken(w, "another etcd");
	}
	arena_free(&a);
}

/* A message is a line. */
static void on_part(struct etcd_call *call)
{
	struct etcd_watch *w =
		(struct etcd_watch *)(void *)((char *)call - offsetof(struct etcd_watch, call));
	uint64_t stream = w->stream;
	struct buf got = call->reply;
	size_t used = 0;
	const char *end;

	call->reply = (struct buf){ 0 }; /* a hook may end the call */
	while (stream == w->stream && used < got.bytes &&
	       (end = memchr(got.at + used, '\n', got.bytes - used)) != NULL) {
		struct span line = span_of(got.at + used, (size_t)(end - got.at) - used);

		used += line.bytes + 1;
		if (line.bytes > 0)
			on_message(w, line);
	}
	if (stream == w->stream) {
		buf_drop_front(&got, used);
		call->reply = got;
	} else {
		buf_free(&got);
	}
}

static void on_ended(struct etcd_call *call)
{
	struct etcd_watch *w =
		(struct etcd_watch *)(void *)((char *)call - offsetof(struct etcd_watch, call));
	struct etcd_reply reply = { call->status, buf_span(&call->reply) };
	struct etcd_error e = etcd_take_error(&reply);

	if (call->status == 0)
		broken(w, call->why);
	else
		broken(w, call->status == 200 ? "watch closed" : e.why);
}

static void stream_open(struct etcd_watch *w)
{
	buf_reset(&w->body);
	etcd_put_watch(&w->body, w->options.from, w->options.to, w->next_revision);
	snprintf(w->url, sizeof(w->url), "%s/v3/watch", w->options.endpoints->urls[w->endpoint]);
	w->call.url = w->url;
	w->call.body = buf_span(&w->body);
	w->call.limit_ms = 0;
	w->call.connect_ms = etcd_limit_ms(w->failures / w->options.endpoints->count);
	w->call.reply_max_bytes = ETCD_WATCH_MAX_BYTES;
	w->call.may_connect = true;
	w->call.part = on_part;
	w->call.ended = on_ended;
	w->streaming = true;
	w->manner = STREAM_OPENING;
	loop_timer_start(w->timer, ETCD_WATCH_SILENCE_MILLISECONDS, 0);
	etcd_wire_start(w->wire, &w->call);
}

void etcd_watch_start(struct etcd_watch *w, uint64_t revision)
{
	if (w->runs)
		return;
	w->runs = true;
	w->next_revision = revision;
	w->failures = 0;
	stream_open(w);
}

void etcd_watch_stop(struct etcd_watch *w)
{
	if (!w->runs)
		return;
	w->runs = false;
	loop_timer_stop(w->timer);
	stream_close(w);
}

struct etcd_watch *etcd_watch_new(struct loop *l, const struct etcd_watch_options *o)
{
	struct etcd_watch *w = mem_zalloc(1, sizeof(*w));

	w->loop = l;
	w->options = *o;
	w->wire = etcd_wire_new(l, &o->tls);
	w->timer = loop_timer_new(l, on_timer, w);
	return w;
}

void etcd_watch_free(struct etcd_watch **ww)
{
	struct etcd_watch *w = *ww;

	if (w == NULL)
		return;
	etcd_watch_stop(w);
	etcd_wire_free(&w->wire);
	loop_timer_free(&w->timer);
	buf_free(&w->body);
	buf_free(&w->call.reply);
	free(w);
	*ww = NULL;
}
