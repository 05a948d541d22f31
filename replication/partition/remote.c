/* remote.c: the owner's side of what came in frames: decode, hand to the partition, encode the
 * answer. What is in a frame is hostile until it is decoded. Here is what ops (remote_ops.c), reads
 * (remote_reads.c) and watches (remote_watches.c) have in common. */
#include "replication/partition/owner.h"
#include "replication/partition/remote_private.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"

#include <glib.h>

guint remote_key_hash(gconstpointer key)
{
	const struct remote_key *k = key;

	return (guint)(k->request * 31 + k->front.loop + k->front.node.v * 1024);
}

gboolean remote_key_equal(gconstpointer va, gconstpointer vb)
{
	const struct remote_key *a = va, *b = vb;

	return a->request == b->request && peer_address_eq(a->front, b->front);
}

struct remote_table *remote_table_of(const struct node *n, unsigned loop)
{
	return n->owners[loop]->remote;
}

struct partition *remote_partition(const struct node *n, unsigned loop, uint32_t id)
{
	return id >= n->partition_count ? NULL : n->owners[loop]->partitions[id];
}

uint64_t remote_expires_ms(void)
{
	return clock_boot_ms() + SESSION_OP_DEADLINE_SECONDS * 1000;
}

struct remote_table *remote_table_new(void)
{
	struct remote_table *t = g_new0(struct remote_table, 1);

	t->ops = remote_ops_new();
	t->reads = remote_reads_new();
	t->feeds = remote_feeds_new();
	t->headers = remote_headers_new();
	return t;
}

void remote_table_free(struct remote_table **t)
{
	if (*t == NULL)
		return;
	remote_ops_free(&(*t)->ops);
	remote_reads_free(&(*t)->reads);
	remote_feeds_free(&(*t)->feeds);
	g_hash_table_destroy((*t)->headers);
	g_free(*t);
	*t = NULL;
}

void remote_tick(struct remote_table *t, uint64_t now_ms)
{
	remote_reads_tick(t->reads, now_ms);
	remote_feeds_tick(t->feeds, now_ms);
}

void remote_sweep(struct remote_table *t, uint64_t now_ms)
{
	remote_ops_tick(t->ops, now_ms);
	remote_headers_tick(t->headers, now_ms);
}

void remote_take_frame(struct node *n, struct peer_frame *f)
{
	loop_assert_mine(n->loops[f->loop]);
	switch (f->kind) {
	case PEER_OP: remote_op_take(n, f); return;
	case PEER_READ: remote_read_take(n, f); return;
	case PEER_READ_CREDIT:
	case PEER_READ_CANCEL: remote_read_steer(n, f); return;
	case PEER_WATCH:
	case PEER_UNWATCH: remote_watch_take(n, f); return;
	case PEER_OP_RESULT:
	case PEER_READ_FRAME:
	case PEER_READ_STATE:
	case PEER_HINT:
	case PEER_LEADER: break; /* a front end's */
	}
}
