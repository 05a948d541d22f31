/* etcd_successor.c: etcd went back, so nothing is read from it or written to it
 * (coordinator_etcd.c). Two things end that:
 *
 *	- `ops/cluster recover` has made it anew. Then its row `meta` names a recovery that is
 *	  newer than any that this node knows: an etcd that was restored from an old copy names
 *	  none such.
 *	- The one that we know is back: another one was there for a while, as when its disk was not
 *	  mounted. Then at the end of the history that we know stands the very row that stood there
 *	  (etcd_mark.h). A higher revision would not do: an old copy reaches that as well, in time.
 *
 * Each is a request that is repeated, at one endpoint after the other, until that is so: on a line
 * of its own, since the node's holds requests that were meant for the etcd of before, and two that
 * take turns on one could each miss the endpoint that has its answer. So a node that was down or
 * paused meanwhile needs nobody. */
#include "replication/coordinator/etcd_state.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

static void found(struct etcd *e, enum etcd_return what, const struct etcd_look *where,
		  const struct etcd_header *h)
{
	struct etcd_successor *s = &e->successor;

	s->found = what;
	s->endpoint = etcd_client_endpoint(where->client);
	s->cluster = h->cluster;
}

static bool take_meta(struct etcd_request *r, const struct etcd_reply *reply, uint64_t floor)
{
	struct etcd *e = r->data;
	struct cluster_meta meta = { 0 };
	struct etcd_rows rows;
	struct arena a;

	(void)floor;
	arena_init(&a);
	bool recovered = etcd_take_range(reply, &a, &rows) == OK && rows.count == 1 &&
			 row_take_meta(rows.rows[0].value, &meta) == OK &&
			 meta.recovered > e->mark.recovered;
	arena_free(&a);
	if (recovered)
		found(e, ETCD_RECOVERED, &e->successor.meta, &rows.header);
	return recovered;
}

static bool take_history(struct etcd_request *r, const struct etcd_reply *reply, uint64_t floor)
{
	struct etcd *e = r->data;
	struct etcd_rows rows;
	struct arena a;

	(void)floor;
	arena_init(&a);
	bool back = etcd_take_range(reply, &a, &rows) == OK && etcd_mark_knows(&e->mark, &rows);
	arena_free(&a);
	if (back && e->successor.found == ETCD_AWAY)
		found(e, ETCD_BACK, &e->successor.history, &rows.header);
	return back;
}

static void look(struct etcd *e, struct etcd_look *l, const struct etcd_range *range,
		 bool (*take)(struct etcd_request *, const struct etcd_reply *, uint64_t))
{
	struct etcd_client_options o = {
		.endpoints = &e->endpoints,
		.tls = e->options.tls,
		.greeting_key = buf_span(&e->key_meta),
		.hooks = etcd_any_history,
	};

	l->client = etcd_client_new(e->loop, &o);
	l->request.path = "/v3/kv/range";
	l->request.take = take;
	l->request.data = e;
	etcd_put_range(&l->request.body, range);
	etcd_client_send(l->client, &l->request);
}

static void begin(struct etcd *e)
{
	struct etcd_successor *s = &e->successor;
	struct etcd_range meta = { .key = buf_span(&e->key_meta) };
	struct etcd_range history = { buf_span(&e->key_from), buf_span(&e->key_to),
				      ETCD_TXN_MAX_ROWS, etcd_mark_end(&e->mark), true };

	look(e, &s->meta, &meta, take_meta);
	if (s->may_return)
		look(e, &s->history, &history, take_history);
}

enum etcd_return etcd_successor_tick(struct etcd *e)
{
	struct etcd_successor *s = &e->successor;

	if (!e->stopped)
		return ETCD_AWAY;
	if (s->meta.client == NULL)
		begin(e);
	if (s->found == ETCD_RECOVERED)
		log_info("etcd was recovered; using it again");
	if (s->found == ETCD_BACK)
		log_info("etcd has all its data again; using it again");
	return s->found;
}

void etcd_successor_turn(struct etcd *e)
{
	if (e->successor.meta.client != NULL)
		etcd_client_turn(e->successor.meta.client);
	if (e->successor.history.client != NULL)
		etcd_client_turn(e->successor.history.client);
}

static void forget(struct etcd_look *l)
{
	etcd_client_cancel(l->client, &l->request);
	buf_free(&l->request.body);
	buf_free(&l->request.call.reply);
	etcd_client_free(&l->client);
}

void etcd_successor_forget(struct etcd *e)
{
	struct etcd_successor *s = &e->successor;

	forget(&s->meta);
	forget(&s->history);
	*s = (struct etcd_successor){ 0 };
}
