/* etcd_rows.c: rows that were read or told, compared with what is known; news are passed on. See
 * etcd_state.h. */
#include "replication/coordinator/etcd_state.h"
#include "replication/coordinator/known_nodes.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- partitions ---- */

void etcd_partition_bad(struct etcd *e, partition_id p)
{
	struct coordinator_row row = { .kind = COORDINATOR_ROW_PARTITION, .partition = p };

	if (e->slots[p.v].bad)
		return;
	e->slots[p.v].bad = true;
	etcd_tell(e, COORDINATOR_BAD_ROW, &row);
}

static enum etcd_verdict take_partition(struct etcd *e, partition_id p, const struct etcd_row *row,
					uint64_t as_of)
{
	struct etcd_slot *s = &e->slots[p.v];
	struct configuration c;

	s->listed = e->list.number;
	if (row_take_config(row->value, &c, NULL) < 0) {
		etcd_partition_bad(e, p);
		return SEEN_SAME;
	}
	enum etcd_verdict v = etcd_seen_compare(
		&s->seen, (struct etcd_seen){ row->mod_revision, c.version }, as_of);
	if (v == SEEN_NEWER || v == SEEN_SAME)
		s->bad = false;
	if (v == SEEN_NEWER) {
		struct news_item item = { p, c };

		s->config = c;
		g_array_append_val(e->news, item);
		etcd_turn_soon(e);
	}
	return v;
}

/* ---- nodes and the cluster ---- */

static struct etcd_node *node_of(struct etcd *e, node_id id)
{
	struct etcd_node *n = g_hash_table_lookup(e->nodes, GUINT_TO_POINTER(id.v));

	if (n == NULL) {
		n = mem_zalloc(1, sizeof(*n));
		g_hash_table_insert(e->nodes, GUINT_TO_POINTER(id.v), n);
	}
	return n;
}

static enum etcd_verdict take_node(struct etcd *e, struct coordinator_row *row, uint64_t as_of)
{
	struct etcd_node *n = node_of(e, row->node.id);
	enum etcd_verdict v =
		etcd_seen_compare(&n->seen, (struct etcd_seen){ row->revision, 0 }, as_of);

	if (v != SEEN_NEWER)
		return v;
	n->row = row->node;
	e->nodes_changed = true;
	etcd_turn_soon(e); /* for etcd_nodes_remember() */
	etcd_tell(e, COORDINATOR_ROW, row);
	if (row->node.id.v == e->options.node.v)
		etcd_register_look(e, &row->node);
	return v;
}

static enum etcd_verdict take_meta(struct etcd *e, struct coordinator_row *row, uint64_t as_of)
{
	enum etcd_verdict v =
		etcd_seen_compare(&e->meta_seen, (struct etcd_seen){ row->revision, 0 }, as_of);

	if (v == SEEN_NEWER) {
		(void)etcd_mark_meta(&e->mark, row->meta.recovered, row->meta.protocol);
		etcd_tell(e, COORDINATOR_ROW, row);
	}
	return v;
}

/* Whom nobody remembers could not come back after etcd has lost everything. */
void etcd_nodes_remember(struct etcd *e)
{
	GList *ids = g_hash_table_get_keys(e->nodes);

	if (e->nodes_changed && e->list.ended > 0 && e->nodes_path != NULL) {
		struct buf text = { 0 };

		known_copies_put(&text, e->options.copies);
		for (const GList *at = ids; at != NULL; at = at->next) {
			const struct etcd_node *n = g_hash_table_lookup(e->nodes, at->data);

			if (n->seen.revision != 0)
				known_nodes_put(&text, &n->row);
		}
		if (known_nodes_save(e->nodes_path, buf_span(&text)) < 0)
			log_warn("cannot save the list of cluster nodes", LOG_ERRNO(errno));
		buf_free(&text);
		e->nodes_changed = false;
	}
	g_list_free(ids);
}

/* ---- all ---- */

bool etcd_row_take(struct etcd *e, const struct etcd_row *row, uint64_t as_of)
{
	struct coordinator_row r = { .revision = row->mod_revision };
	enum etcd_verdict v = SEEN_SAME;

	if (row_key_take(row->key, e->cluster, &r) < 0) {
		etcd_mark_row(&e->mark, row);
		return true; /* of a later version, or an operator's */
	}
	switch (r.kind) {
	case COORDINATOR_ROW_PARTITION:
		if (r.partition.v < e->options.partitions)
			v = take_partition(e, r.partition, row, as_of);
		break;
	case COORDINATOR_ROW_NODE:
		if (row_take_node(row->value, &r.node) == OK)
			v = take_node(e, &r, as_of);
		break;
	case COORDINATOR_ROW_META:
		if (row_take_meta(row->value, &r.meta) == OK)
			v = take_meta(e, &r, as_of);
		break;
	}
	if (v == SEEN_WENT_BACK)
		etcd_went_back(e, "a key is older than before");
	else
		etcd_mark_row(&e->mark, row);
	return v != SEEN_WENT_BACK;
}

void etcd_news_flush(struct etcd *e)
{
	guint count = e->news->len;
	struct coordinator_news *n;

	if (count == 0)
		return;
	n = mem_alloc(sizeof(*n) + count * sizeof(n->news[0]));
	n->count = count;
	for (guint i = 0; i < count; i++) {
		const struct news_item *item = &g_array_index(e->news, struct news_item, i);

		n->news[i].partition = item->partition;
		n->news[i].config = item->config;
	}
	g_array_set_size(e->news, 0);
	coordinator_tell_news(e->sink, n);
	free(n);
}

void etcd_rows_forget(struct etcd *e)
{
	for (unsigned i = 0; i < e->options.partitions; i++) {
		e->slots[i].seen = (struct etcd_seen){ 0 };
		e->slots[i].config = (struct configuration){ 0 };
		e->slots[i].bad = false;
		e->slots[i].listed = 0;
	}
	g_hash_table_remove_all(e->nodes);
	e->meta_seen = (struct etcd_seen){ 0 };
	g_array_set_size(e->news, 0);
}
