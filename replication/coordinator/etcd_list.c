/* etcd_list.c: how we learn what there is: lists, reads of one key, and the watch.
 *
 * A list goes over everything but the placer, in pages, all at the revision of the first page; the
 * watch then goes on from there. A watch is a hint, so everything is listed again every 60 s, in a
 * large cluster less often: all nodes do that, and each list has the rows of all. */
#include "replication/coordinator/etcd_state.h"
#include "storage/base/err.h"
#include "storage/base/loop.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { LIST_NODES = 50 }; /* for each so many, ETCD_LIST_MILLISECONDS more */

/* ---- lists ---- */

static void send_page(struct etcd *e);

static void begin(struct etcd *e)
{
	struct etcd_list *l = &e->list;

	l->revision = 0;
	buf_reset(&l->from);
	buf_put_span(&l->from, buf_span(&e->key_from));
}

static void end(struct etcd *e)
{
	struct etcd_list *l = &e->list;

	l->running = false;
	l->ended++;
	for (unsigned i = 0; i < e->options.partitions; i++)
		if (e->slots[i].listed != l->number)
			etcd_partition_bad(e, (partition_id){ (uint16_t)i });
	uint64_t times = 1 + g_hash_table_size(e->nodes) / LIST_NODES;
	e->list_due_ms = loop_now_ms(e->loop) + times * ETCD_LIST_MILLISECONDS;
	etcd_watch_start(e->watch, l->revision + 1); /* if it does not run already */
	etcd_swaps_list_ends(e);
	etcd_news_flush(e);
	etcd_tell(e, COORDINATOR_LISTED, NULL);
	etcd_register_listed(e);
	etcd_members_ask(e);
	if (l->wanted)
		etcd_list_start(e);
}

/* The rows of a page, which begin where we asked and rise; else it is no answer. */
static bool in_order(const struct etcd_list *l, const struct etcd_rows *rows)
{
	const char *before = l->from.at;
	size_t bytes = l->from.bytes;

	for (size_t i = 0; i < rows->count; i++) {
		struct span key = rows->rows[i].key;
		size_t both = key.bytes < bytes ? key.bytes : bytes;
		int order = memcmp(before, key.at, both);

		if (order > 0 || (order == 0 && key.bytes < bytes) ||
		    (order == 0 && key.bytes == bytes && i > 0))
			return false;
		before = key.at;
		bytes = key.bytes;
	}
	return true;
}

static bool take_page(struct etcd *e, const struct etcd_rows *rows)
{
	struct etcd_list *l = &e->list;

	if (l->revision == 0)
		l->revision = rows->header.revision;
	for (size_t i = 0; i < rows->count; i++)
		if (!etcd_row_take(e, &rows->rows[i], l->revision))
			return false;
	if (!rows->more)
		return true;
	buf_reset(&l->from);
	buf_put_span(&l->from, rows->rows[rows->count - 1].key);
	buf_putc(&l->from, '\0'); /* the next key that there can be */
	return true;
}

static bool list_take(struct etcd_request *r, const struct etcd_reply *reply, uint64_t floor)
{
	struct etcd_list *l = (struct etcd_list *)(void *)r;
	struct etcd *e = l->e;
	struct etcd_rows rows;
	struct arena a;
	bool fine;

	if (l->revision != 0 && etcd_take_error(reply).code == ETCD_CODE_OUT_OF_RANGE) {
		begin(e); /* its revision was compacted away */
		send_page(e);
		return true;
	}
	arena_init(&a);
	fine = etcd_take_range(reply, &a, &rows) == OK && in_order(l, &rows) &&
	       etcd_answered(e, &rows.header, floor) && take_page(e, &rows);
	arena_free(&a);
	if (!fine)
		return false;
	if (rows.more)
		send_page(e);
	else
		end(e);
	return true;
}

static void send_page(struct etcd *e)
{
	struct etcd_list *l = &e->list;
	struct etcd_range range = { buf_span(&l->from), buf_span(&e->key_to), ETCD_PAGE_MAX_ROWS,
				    l->revision, false };

	buf_reset(&l->request.body);
	etcd_put_range(&l->request.body, &range);
	l->request.path = "/v3/kv/range";
	l->request.take = list_take;
	l->e = e;
	etcd_client_send(e->client, &l->request);
}

void etcd_list_start(struct etcd *e)
{
	struct etcd_list *l = &e->list;

	l->wanted = l->running;
	if (l->running || e->stopped)
		return;
	l->running = true;
	l->number++;
	begin(e);
	etcd_swaps_list_begins(e);
	send_page(e);
}

void etcd_list_forget(struct etcd *e)
{
	etcd_client_cancel(e->client, &e->list.request);
	e->list.running = e->list.wanted = false;
}

/* ---- one key ---- */

static bool read_take(struct etcd_request *request, const struct etcd_reply *reply, uint64_t floor)
{
	struct etcd_read *r = (struct etcd_read *)(void *)request;
	struct etcd *e = r->e;
	struct etcd_rows rows;
	struct arena a;
	bool fine;

	arena_init(&a);
	fine = etcd_take_range(reply, &a, &rows) == OK && rows.count <= 1 &&
	       (r->is_range || !rows.more) && etcd_answered(e, &rows.header, floor) &&
	       (rows.count == 0 || etcd_row_take(e, &rows.rows[0], rows.header.revision));
	if (fine) {
		r->running = false;
		r->got(e, r, &rows);
	}
	arena_free(&a);
	return fine;
}

static void read_range(struct etcd *e, struct etcd_read *r, const struct etcd_range *range)
{
	assert(!r->running);
	r->e = e;
	r->running = true;
	r->is_range = range->end.bytes > 0;
	r->request.path = "/v3/kv/range";
	r->request.take = read_take;
	buf_reset(&r->request.body);
	etcd_put_range(&r->request.body, range);
	etcd_client_send(e->client, &r->request);
}

void etcd_read_start(struct etcd *e, struct etcd_read *r, struct buf *key)
{
	read_range(e, r, &(struct etcd_range){ .key = buf_span(key) });
	buf_free(key);
}

void etcd_read_forget(struct etcd *e, struct etcd_read *r)
{
	etcd_client_cancel(e->client, &r->request);
	buf_free(&r->request.body);
	buf_free(&r->request.call.reply);
	r->running = false;
}

/* ---- the watch ---- */

static void take_event(struct etcd *e, const struct etcd_event *event)
{
	struct coordinator_row row;

	if (!event->deleted) {
		(void)etcd_row_take(e, &event->row, 0);
		return;
	}
	/* Never by us. */
	if (row_key_take(event->row.key, e->cluster, &row) == OK &&
	    row.kind == COORDINATOR_ROW_PARTITION && row.partition.v < e->options.partitions)
		etcd_partition_bad(e, row.partition);
}

static bool on_news(void *data, const struct etcd_watch_news *n)
{
	struct etcd *e = data;

	if (e->mark.cluster != 0 && n->header.cluster != e->mark.cluster)
		return false;
	for (size_t i = 0; i < n->count && !e->stopped; i++)
		take_event(e, &n->events[i]);
	return true;
}

static void on_compacted(void *data)
{
	etcd_list_start(data); /* whose end starts it again */
}

static void probed(struct etcd *e, struct etcd_read *r, const struct etcd_rows *rows)
{
	(void)e;
	(void)r;
	(void)rows;
}

static void probe(struct etcd *e,
		  void (*got)(struct etcd *e, struct etcd_read *r, const struct etcd_rows *rows))
{
	if (e->probe.running)
		return;
	e->probe.got = got;
	read_range(e, &e->probe, &(struct etcd_range){ .key = buf_span(&e->key_meta) });
}

/* Is it etcd, or was it that member? */
static void on_broken(void *data, const char *why)
{
	(void)why;
	probe(data, probed);
}

static void got_newest_row(struct etcd *e, struct etcd_read *r, const struct etcd_rows *rows)
{
	uint64_t changed = rows->count == 0 ? 0 : rows->rows[0].mod_revision;

	(void)r;
	if (!etcd_watch_confirm(e->watch, changed, rows->header.revision))
		etcd_watch_reopen(e->watch);
}

/* Finding the newest row makes etcd read all of them, so it is done only after a change. That may
 * have been one of another user of this etcd. */
static void got_revision(struct etcd *e, struct etcd_read *r, const struct etcd_rows *rows)
{
	if (etcd_watch_confirm(e->watch, rows->header.revision, rows->header.revision))
		return;
	r->got = got_newest_row;
	read_range(e, r,
		   &(struct etcd_range){ buf_span(&e->key_from), buf_span(&e->key_to), .limit = 1,
					 .newest_first = true });
}

static void on_quiet(void *data)
{
	probe(data, got_revision);
}

void etcd_watch_open(struct etcd *e)
{
	struct etcd_watch_options o = {
		.endpoints = &e->endpoints,
		.tls = e->options.tls,
		.from = buf_span(&e->key_from),
		.to = buf_span(&e->key_to),
		.hooks = { e, on_news, on_compacted, on_broken, on_quiet },
	};

	e->watch = etcd_watch_new(e->loop, &o);
}
