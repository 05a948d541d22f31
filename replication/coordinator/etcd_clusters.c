#include "replication/coordinator/etcd_clusters.h"

#include "replication/coordinator/coordinator_rows.h"
#include "replication/coordinator/etcd_client.h"
#include "storage/base/err.h"
#include "storage/base/loop.h"

#include <assert.h>
#include <glib.h>

#define FIRST_KEY "/tidemark/"
#define END_KEY   "/tidemark0" /* '0' follows '/' */

enum {
	LIST_MILLISECONDS = 5000,
	CLUSTER_PREFIX_BYTES = sizeof(FIRST_KEY) - 1 + CLUSTER_UUID_BYTES - 1
};

struct cluster_list {
	struct loop *loop;
	struct etcd_client *client;
	struct etcd_request request;
	struct loop_timer *deadline;
	struct buf next_key;
	bool is_complete;
	struct buf *why;
	etcd_cluster_row *each;
	void *data;
};

static void request_page(struct cluster_list *l)
{
	buf_reset(&l->request.body);
	etcd_put_range(&l->request.body, &(struct etcd_range){ .key = buf_span(&l->next_key),
							       .end = span_str(END_KEY),
							       .limit = ETCD_PAGE_MAX_ROWS });
	etcd_client_send(l->client, &l->request);
}

/* Also advances next_key. It skips the partitions, which follow the nodes. */
static void take_cluster_row(struct cluster_list *l, const struct etcd_row *from)
{
	char cluster[CLUSTER_UUID_BYTES] = "";
	struct coordinator_row row = { .revision = from->mod_revision };

	buf_reset(&l->next_key);
	buf_put_span(&l->next_key, from->key);
	buf_putc(&l->next_key, '\0');
	if (from->key.bytes > CLUSTER_PREFIX_BYTES)
		memcpy(cluster, from->key.at + strlen(FIRST_KEY), sizeof(cluster) - 1);
	if (!g_uuid_string_is_valid(cluster) || row_key_take(from->key, cluster, &row) != OK)
		return;
	if (row.kind == COORDINATOR_ROW_PARTITION) {
		l->next_key.bytes = CLUSTER_PREFIX_BYTES;
		buf_putc(&l->next_key, '0');
	} else if (row.kind == COORDINATOR_ROW_META ||
		   row_take_node(from->value, &row.node) == OK) {
		l->each(l->data, cluster, &row);
	}
}

static bool take_cluster_page(struct etcd_request *r, const struct etcd_reply *reply,
			      uint64_t floor)
{
	struct cluster_list *l = r->data;
	struct etcd_rows rows;
	struct arena a;

	(void)floor;
	arena_init(&a);
	bool is_answer = etcd_take_range(reply, &a, &rows) == OK;

	for (size_t i = 0; is_answer && i < rows.count; i++)
		take_cluster_row(l, &rows.rows[i]);
	arena_free(&a);
	l->is_complete = is_answer && !rows.more;
	if (l->is_complete)
		loop_stop(l->loop);
	else if (is_answer)
		request_page(l);
	return is_answer;
}

static void turn_list_client(struct loop *loop, void *data)
{
	const struct cluster_list *l = data;

	(void)loop;
	if (l->client != NULL)
		etcd_client_turn(l->client);
}

static void time_out_list(void *data)
{
	loop_stop(data);
}

static void close_list(struct loop *loop, void *data)
{
	struct cluster_list *l = data;
	struct etcd_client_figures figures;

	(void)loop;
	etcd_client_figures(l->client, &figures);
	if (!l->is_complete)
		buf_printf(l->why, "etcd does not answer: %s", figures.why);
	etcd_client_cancel(l->client, &l->request);
	etcd_client_free(&l->client);
	loop_timer_free(&l->deadline);
	buf_free(&l->request.body);
	buf_free(&l->request.call.reply);
	buf_free(&l->next_key);
}

int etcd_clusters_list(const struct coordinator_etcd_options *o, struct buf *why, void *data,
		       etcd_cluster_row *each)
{
	struct etcd_endpoints endpoints = { .count = o->endpoint_count };
	struct cluster_list l = { .why = why, .each = each, .data = data };
	struct etcd_client_options client = { .endpoints = &endpoints,
					      .tls = o->tls,
					      .greeting_key = span_str(FIRST_KEY),
					      .hooks = etcd_any_history };
	int rc = loop_create(0, &l.loop);

	if (rc != OK) {
		buf_puts(why, "cannot create an event loop");
		return rc;
	}
	assert(endpoints.count <= ETCD_ENDPOINTS_MAX);
	for (unsigned i = 0; i < endpoints.count; i++)
		(void)g_strlcpy(endpoints.urls[i], o->endpoints[i], sizeof(endpoints.urls[i]));
	l.client = etcd_client_new(l.loop, &client);
	l.request = (struct etcd_request){ .path = "/v3/kv/range",
					   .take = take_cluster_page,
					   .data = &l };
	l.deadline = loop_timer_new(l.loop, time_out_list, l.loop);
	loop_timer_start(l.deadline, LIST_MILLISECONDS, 0);
	loop_add_phase(l.loop, LOOP_ANSWER, turn_list_client, &l);
	loop_on_stop(l.loop, close_list, &l);
	buf_puts(&l.next_key, FIRST_KEY);
	request_page(&l);
	loop_run(l.loop);
	loop_destroy(&l.loop);
	return l.is_complete ? OK : ERR_TIMED_OUT;
}
