/* router_watch.c: what the sessions of this loop watch, one watch per mailbox. A watch at another
 * loop or node is a lease that is renewed with the modseq that was last heard of, and the owner
 * answers if there is more: so a hint that was lost is late, never missing. A loop renews all its
 * watches in one turn, so that those for one peer share a frame. */
#include "replication/partition/partition.h"
#include "replication/router/router_private.h"
#include "storage/base/hash_key.h"
#include "storage/base/loop.h"
#include "storage/change/watch.h"

struct router_watch {
	struct mailbox_key key; /* first */
	unsigned count;         /* sessions */
	modseq known;           /* of the last hint; at first what the first session had seen */
	uint64_t hint_ms;       /* here; 0: not */
};

GHashTable *router_watches_new(void)
{
	return g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, NULL, g_free);
}

static struct router_watch *find(struct router *r, partition_id p, mailbox_id m)
{
	struct mailbox_key key = { p, m };

	return g_hash_table_lookup(r->watches, &key);
}

static uint64_t renew_after_ms(const struct router *r)
{
	return r->node->options.lossy ? ROUTER_TICK_MILLISECONDS : WATCH_RENEW_MILLISECONDS;
}

static void send_frame(struct router *r, enum peer_frame_kind kind, const struct router_watch *w,
		       bool again)
{
	partition_id p = w->key.partition;
	node_id leader = router_whom(r, p, (node_id){ 0 }, 0);

	if (leader.v == 0)
		return; /* when one is known */
	struct peer_frame *f =
		peer_frame_new(r->node, kind, r->index, router_target(r, p, leader), NULL);

	f->partition = p;
	f->number = w->key.mailbox.v;
	f->modseq = w->known.v;
	f->request = again;
	peer_frame_force(f);
}

/* Let whoever watches ask, whatever it knows, but not from within this call. */
static void hint_here(struct router *r, const struct router_watch *w)
{
	struct peer_frame *f = peer_frame_new(r->node, PEER_HINT, r->index,
					      (struct peer_address){ .loop = r->index }, NULL);

	f->partition = w->key.partition;
	f->number = w->key.mailbox.v;
	peer_frame_force(f);
}

static void send(struct router *r, enum peer_frame_kind kind, struct router_watch *w, bool again)
{
	struct partition *mine = router_here(r, w->key.partition);
	struct peer_address here = { .loop = r->index };

	if (mine == NULL) {
		send_frame(r, kind, w, again);
	} else if (kind == PEER_WATCH) {
		(void)watch_add(mine->accounts.watches, w->key.mailbox, here, UINT64_MAX, w->known);
		if (again)
			hint_here(r, w); /* it may have missed something */
	} else {
		watch_remove(mine->accounts.watches, w->key.mailbox, here);
	}
}

void router_watch(struct router *r, const char *account, mailbox_id m, modseq known)
{
	partition_id p = router_partition(r, account);
	struct router_watch *w = find(r, p, m);

	if (w == NULL) {
		w = g_new0(struct router_watch, 1);
		w->key = (struct mailbox_key){ p, m };
		g_hash_table_add(r->watches, w);
	}
	/* Who comes later may know more than the others have heard. */
	if (w->count++ == 0) {
		w->known = known;
		send(r, PEER_WATCH, w, false);
	}
}

void router_unwatch(struct router *r, const char *account, mailbox_id m)
{
	struct router_watch *w = find(r, router_partition(r, account), m);

	if (w == NULL || --w->count > 0)
		return;
	send(r, PEER_UNWATCH, w, false);
	g_hash_table_remove(r->watches, w);
}

void router_watch_again(struct router *r, const char *account, mailbox_id m)
{
	struct router_watch *w = find(r, router_partition(r, account), m);

	if (w == NULL)
		return;
	w->hint_ms = loop_now_ms(r->loop) + WATCH_AGAIN_MILLISECONDS;
	r->has_delayed_hints = true;
}

unsigned router_watchers(struct router *r, partition_id p, mailbox_id m)
{
	const struct router_watch *w = find(r, p, m);

	return w == NULL ? 0 : w->count;
}

static void tell(struct router *r, const struct peer_frame *f, uint64_t reader)
{
	r->hinting = true;
	r->sink->mailbox_changed(r->front, f->partition, (mailbox_id){ f->number },
				 (modseq){ f->modseq }, reader);
	r->hinting = false;
	r->carrier_count = 0;
}

void router_take_hint(struct router *r, const struct peer_frame *f)
{
	struct router_watch *w = find(r, f->partition, (mailbox_id){ f->number });

	if (w == NULL)
		return;
	bool missed = f->request > w->known.v; /* a hint for somebody */

	if (f->modseq > w->known.v)
		w->known.v = f->modseq;
	if (missed)
		tell(r, f, READER_ALL);
	for (size_t i = 0; !missed && i < peer_hint_readers(f); i++)
		tell(r, f, peer_hint_reader(f, i));
}

void router_tick_watches(struct router *r, uint64_t now_ms)
{
	bool renews = now_ms >= r->renew_watches_ms;
	GHashTableIter it;
	gpointer value;

	if (!renews && !r->has_delayed_hints)
		return;
	if (renews)
		r->renew_watches_ms = now_ms + renew_after_ms(r);
	r->has_delayed_hints = false;
	g_hash_table_iter_init(&it, r->watches);
	while (g_hash_table_iter_next(&it, &value, NULL)) {
		struct router_watch *w = value;

		if (w->hint_ms != 0 && now_ms >= w->hint_ms) {
			w->hint_ms = 0;
			hint_here(r, w);
		}
		r->has_delayed_hints = r->has_delayed_hints || w->hint_ms != 0;
		if (renews && router_here(r, w->key.partition) == NULL)
			send(r, PEER_WATCH, w, true);
	}
}

void router_move_watches(struct router *r, partition_id p)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, r->watches);
	while (g_hash_table_iter_next(&it, &value, NULL)) {
		struct router_watch *w = value;

		if (w->key.partition.v == p.v)
			send(r, PEER_WATCH, w, true);
	}
}
