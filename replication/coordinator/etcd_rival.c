/* etcd_rival.c: detects that both machines of a pair have taken over.
 *
 * Each then has a recovered etcd of its own, in which the other's node is removed. So a node with
 * such an etcd on its machine reads its own row at the same port of each removed node's machine.
 * The result is only reported. A machine that does not respond is no rival. */
#include "replication/coordinator/etcd_state.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"

#include <string.h>

enum { SEARCH_MILLISECONDS = 5000, PAIR_MEMBERS = 2 };

static void end_rival_search(struct etcd *e, const char *rival)
{
	e->rival.asked.v = 0;
	e->rival.due_ms = loop_now_ms(e->loop) + SEARCH_MILLISECONDS;
	pthread_mutex_lock(&e->mutex);
	bool is_new = *rival != '\0' && strcmp(e->status.rival, rival) != 0;

	(void)g_strlcpy(e->status.rival, rival, sizeof(e->status.rival));
	pthread_mutex_unlock(&e->mutex);
	if (is_new)
		log_error("another machine has taken over too", LOG_STR("host", rival));
}

/* Returns the next removed node whose machine has no member of our etcd, or NULL. */
static const struct node_row *next_removed_node(const struct etcd *e)
{
	const struct node_row *next = NULL;
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, e->nodes);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct node_row *row = &((const struct etcd_node *)value)->row;

		if (row->state == NODE_REMOVED && row->id.v > e->rival.asked.v &&
		    (next == NULL || row->id.v < next->id.v) && strchr(row->address, ':') != NULL &&
		    etcd_checks_member_at(e, row->address) == NULL)
			next = row;
	}
	return next;
}

static void ask_next_machine(struct etcd *e);

static void take_own_row(struct etcd_call *call)
{
	struct etcd_rival *r = (struct etcd_rival *)call;
	const struct etcd_reply reply = { call->status, buf_span(&call->reply) };
	struct node_row own = { 0 };
	struct etcd_rows rows;
	struct arena a;

	arena_init(&a);
	bool is_rival = etcd_take_range(&reply, &a, &rows) == OK && rows.count == 1 &&
			rows.header.cluster != r->e->mark.cluster &&
			row_take_node(rows.rows[0].value, &own) == OK && own.state == NODE_REMOVED;

	arena_free(&a);
	etcd_wire_drop(r->wire);
	if (is_rival)
		end_rival_search(r->e, r->host);
	else
		ask_next_machine(r->e);
}

static void open_rival_wire(struct etcd *e)
{
	struct etcd_rival *r = &e->rival;
	struct buf key = { 0 };

	row_key_node(&key, e->cluster, e->reg.self.id);
	etcd_put_range(&r->body, &(struct etcd_range){ .key = buf_span(&key) });
	buf_free(&key);
	r->e = e;
	r->wire = etcd_wire_new(e->loop, &e->options.tls);
	r->call = (struct etcd_call){ .url = r->url,
				      .body = buf_span(&r->body),
				      .limit_ms = ETCD_ANSWER_MAX_MILLISECONDS,
				      .reply_max_bytes = ETCD_ANSWER_MAX_BYTES,
				      .may_connect = true,
				      .ended = take_own_row };
}

static void ask_next_machine(struct etcd *e)
{
	struct etcd_rival *r = &e->rival;
	const struct node_row *row = next_removed_node(e);
	const char *own_url = etcd_checks_member_at(e, e->reg.self.address);

	if (row == NULL || own_url == NULL || e->checks.voters > PAIR_MEMBERS) {
		end_rival_search(e, "");
		return;
	}
	if (r->wire == NULL)
		open_rival_wire(e);
	r->asked = row->id;
	(void)g_snprintf(r->host, sizeof(r->host), "%.*s",
			 (int)(strrchr(row->address, ':') - row->address), row->address);
	(void)g_snprintf(r->url, sizeof(r->url), "%.*s://%s%s/v3/kv/range",
			 (int)strcspn(own_url, ":"), own_url, r->host, strrchr(own_url, ':'));
	etcd_wire_start(r->wire, &r->call);
}

void etcd_rival_tick(struct etcd *e, uint64_t now_ms)
{
	if (!e->stopped && e->mark.recovered != 0 && e->reg.state == REG_DONE &&
	    e->rival.asked.v == 0 && now_ms >= e->rival.due_ms)
		ask_next_machine(e);
}

void etcd_rival_forget(struct etcd *e)
{
	etcd_wire_free(&e->rival.wire);
	buf_free(&e->rival.call.reply);
	buf_free(&e->rival.body);
	e->rival = (struct etcd_rival){ 0 };
}
