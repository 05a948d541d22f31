/* remote_feeds.c: sends the changed rows of a mailbox once to each front-end loop (W10).
 *
 * A feed is the series of rows that one loop has been sent for one view of a mailbox. Each answer
 * continues the feed where the previous answer ended, whichever session it is for. The loop keeps
 * the rows, and completes each session's answer from them (feed_cache.h). Nothing here knows
 * whether an answer arrived: a loop that lacks rows asks without a feed. */
#include "replication/partition/owner.h"
#include "replication/partition/read.h"
#include "replication/partition/remote_private.h"
#include "storage/base/limits.h"

struct feed_key {
	struct remote_key front; /* `request` is the mailbox's id */
	uint64_t view;
	uint32_t partition, uidvalidity;
};

struct feed {
	struct feed_key key; /* first */
	uint64_t id;
	uint64_t from, to; /* the rows with mod-sequences in (from, to] were sent */
	uint64_t used_ms;
};

struct remote_feeds {
	GHashTable *by_key;
	uint64_t last_id;
};

static guint feed_key_hash(gconstpointer key)
{
	const struct feed_key *k = key;

	return remote_key_hash(&k->front) + (guint)(k->view * 131 + (uint64_t)k->partition * 8191);
}

static gboolean feed_key_equal(gconstpointer va, gconstpointer vb)
{
	const struct feed_key *a = va, *b = vb;

	return remote_key_equal(&a->front, &b->front) && a->view == b->view &&
	       a->partition == b->partition && a->uidvalidity == b->uidvalidity;
}

struct remote_feeds *remote_feeds_new(void)
{
	struct remote_feeds *t = g_new0(struct remote_feeds, 1);

	t->by_key = g_hash_table_new_full(feed_key_hash, feed_key_equal, g_free, NULL);
	return t;
}

void remote_feeds_free(struct remote_feeds **t)
{
	if (*t == NULL)
		return;
	g_hash_table_destroy((*t)->by_key);
	g_free(*t);
	*t = NULL;
}

static gboolean feed_is_old(gpointer key, gpointer value, gpointer now_ms)
{
	const struct feed *f = key;

	(void)value;
	return f->used_ms + FEED_KEEP_MILLISECONDS < *(const uint64_t *)now_ms;
}

void remote_feeds_tick(struct remote_feeds *t, uint64_t now_ms)
{
	g_hash_table_foreach_remove(t->by_key, feed_is_old, &now_ms);
}

/* Gives `c` the rows of all messages that changed after `after`, also of messages that are new to
 * the session. Returns false if they do not fit a short answer. */
static bool put_rows_after(struct partition *p, const Tm__Read *read, uint64_t after,
			   struct arena *a, Tm__Changes *c)
{
	Tm__Read all = *read;
	Tm__Known known = *read->known;
	Tm__ReadFrame frame;
	uint64_t view;

	known.seen = after;
	known.uidnext = c->uidnext;
	known.keywords_version = c->keywords_version;
	known.want_rows = true;
	all.known = &known;
	if (!read_changes_now(p, &all, a, &frame, &view) ||
	    protobuf_c_message_get_packed_size(&frame.base) > PEER_SHORT_ANSWER_MAX_BYTES / 2)
		return false;
	c->rows = frame.changes->rows;
	c->n_rows = frame.changes->n_rows;
	return true;
}

bool remote_feed_answer(struct remote_feeds *t, struct partition *p, struct peer_address front,
			const Tm__Read *read, struct arena *a, Tm__ReadFrame *ret)
{
	const Tm__Known *known = read->known;
	struct feed_key key = { .front.front = front, .partition = p->id.v };

	if (known == NULL || !known->use_feed || !known->want_rows || known->want_notes ||
	    known->seen == 0)
		return false;
	Tm__Read counters = *read;
	Tm__Known without_rows = *known;

	without_rows.want_rows = false;
	counters.known = &without_rows;
	if (!read_changes_now(p, &counters, a, ret, &key.view) || ret->changes->full)
		return false;
	Tm__Changes *c = ret->changes;

	if (known->seen >= c->highestmodseq)
		return true;
	key.front.request = ret->mailbox;
	key.uidvalidity = c->uidvalidity;
	struct feed *f = g_hash_table_lookup(t->by_key, &key);
	bool continues = f != NULL && f->from <= known->seen && f->to <= c->highestmodseq;
	uint64_t after = continues ? f->to : known->seen;

	if (after < c->highestmodseq && !put_rows_after(p, read, after, a, c)) {
		if (continues) /* otherwise only this session is far behind */
			g_hash_table_remove(t->by_key, &key);
		return false;
	}
	if (f == NULL) {
		f = g_new(struct feed, 1);
		*f = (struct feed){ .key = key, .id = ++t->last_id };
		g_hash_table_add(t->by_key, f);
	}
	f->from = continues ? f->from : after;
	f->to = c->highestmodseq;
	f->used_ms = owner_now_ms(p->owner);
	c->feed = f->id;
	c->rows_after = after;
	return true;
}
