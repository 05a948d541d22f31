/* indexer_queue.c: the mailboxes that wait for the index, in the order in which their turns come
 * (IX8). The flusher reports changes as notes, which the thread moves into its queue. */
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/indexer/indexer_private.h"

#include <assert.h>
#include <glib.h>

enum { AGE_MILLISECONDS = 1000 };

struct note {
	struct note *next;
	partition_id partition;
	struct cut_news news;
	uint64_t boot_ms;
};

void indexer_note(void *indexer, partition_id p, const struct cut_news *news, size_t count)
{
	const struct indexer_group *g = ((struct indexer *)indexer)->group;
	struct indexer *x = g->at[p.v % g->count];
	uint64_t now = clock_boot_ms();

	if (atomic_load(&x->note_count) + count > INDEX_WAITING_MAX) {
		atomic_store(&x->looked_at[p.v], 0);
		return;
	}
	atomic_fetch_add(&x->note_count, (unsigned)count);
	for (size_t i = 0; i < count; i++) {
		struct note *n = mem_alloc(sizeof(*n));

		atomic_fetch_add(&x->messages, news[i].added);
		*n = (struct note){ atomic_load(&x->notes), p, news[i], now };
		while (!atomic_compare_exchange_weak(&x->notes, &n->next, n))
			continue;
	}
	pthread_cond_signal(&x->changed); /* without the lock: if it is missed, the nap ends soon */
}

static int by_turn(const void *va, const void *vb)
{
	const struct waiting *a = va, *b = vb;

	if (a->due_ms != b->due_ms)
		return a->due_ms < b->due_ms ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

static void set_turn(struct indexer *x, struct waiting *w, uint64_t due_ms)
{
	g_tree_remove(x->turns, w);
	w->due_ms = due_ms;
	w->number = ++x->queued;
	g_tree_insert(x->turns, w, w);
}

void indexer_wait(struct indexer *x, const struct waiting *news)
{
	struct waiting *w = g_hash_table_lookup(x->waiting, news);
	uint64_t now = clock_boot_ms();

	if (w == NULL && g_hash_table_size(x->waiting) >= INDEX_WAITING_MAX) {
		atomic_store(&x->looked_at[news->key.partition.v], 0);
		return;
	}
	if (w == NULL) {
		w = g_new(struct waiting, 1);
		*w = *news;
		w->first_ms = news->first_ms == 0 ? now : news->first_ms;
		w->due_ms = UINT64_MAX;
		g_hash_table_add(x->waiting, w);
	} else {
		w->messages += news->messages;
		w->must_sort |= news->must_sort;
	}
	if (w->due_ms > now)
		set_turn(x, w, MAX(news->due_ms, now));
	atomic_fetch_add(&x->messages, news->messages);
}

static void take_note(struct indexer *x, const struct note *n)
{
	struct waiting news = { .key = { n->partition, n->news.mailbox },
				.account = n->news.account,
				.messages = n->news.added,
				.first_ms = n->boot_ms,
				.must_sort = n->news.is_replaced };

	if (n->news.changes_queue) { /* IX9 */
		atomic_store(&x->looked_at[n->partition.v], 0);
		indexer_sweep_later(x, n->partition, SWEEP_MAILBOXES);
		x->sweep.next_ms = 0;
	}
	if (n->news.is_replaced)
		indexer_sweep_later(x, n->partition, SWEEP_MAILBOXES);
	if (n->news.expunged > 0)
		indexer_sweep_count_expunged(x, n->partition, news.account, n->news.expunged);
	if (n->news.added == 0 && !n->news.is_replaced)
		return;
	const struct waiting *queued = g_hash_table_lookup(x->waiting, &news);

	if (news.messages + (queued == NULL ? 0 : queued->messages) < INDEX_TURN_MESSAGES)
		news.due_ms = n->boot_ms + x->quiet_ms;
	indexer_wait(x, &news);
	atomic_fetch_sub(&x->messages, news.messages); /* the queue counts them now */
}

static void take_notes(struct indexer *x)
{
	struct note *newest = atomic_exchange(&x->notes, NULL), *oldest = NULL;

	for (struct note *n; (n = newest) != NULL; oldest = n) {
		newest = n->next;
		n->next = oldest;
	}
	for (struct note *n; (n = oldest) != NULL; free(n)) {
		oldest = n->next;
		take_note(x, n);
		atomic_fetch_sub(&x->note_count, 1);
	}
}

/* Once a second. What is in work still counts: it was there when this began. */
static void find_oldest(struct indexer *x)
{
	uint64_t now = clock_boot_ms(), oldest = 0;
	GHashTableIter i;
	gpointer at;

	if (now < x->next_age_ms)
		return;
	x->next_age_ms = now + AGE_MILLISECONDS;
	g_hash_table_iter_init(&i, x->waiting);
	while (g_hash_table_iter_next(&i, &at, NULL)) {
		const struct waiting *w = at;

		if (oldest == 0 || w->first_ms < oldest)
			oldest = w->first_ms;
	}
	atomic_store(&x->oldest_ms, oldest);
}

static void take(struct indexer *x, struct waiting *w, struct waiting *ret)
{
	bool was_queued = g_tree_remove(x->turns, w);

	assert(was_queued);
	*ret = *w;
	g_hash_table_remove(x->waiting, ret);
}

/* A client has just waited for what the index lacks: that comes first, and at full speed. */
static bool take_wanted(struct indexer *x, struct waiting *ret)
{
	struct indexed_mailbox m;
	struct waiting *w;

	x->hurries = text_index_take_wanted(x->o.index, x->shard, &m);
	if (!x->hurries)
		return false;
	*ret = (struct waiting){ .key = { m.partition, m.mailbox }, .account = m.account };
	w = g_hash_table_lookup(x->waiting, ret);
	if (w != NULL)
		take(x, w, ret);
	return true;
}

bool indexer_take_next(struct indexer *x, struct waiting *ret)
{
	take_notes(x);
	find_oldest(x);
	if (take_wanted(x, ret))
		return true;
	uint64_t now = clock_boot_ms();

	for (GTreeNode *first; (first = g_tree_node_first(x->turns)) != NULL;) {
		struct waiting *w = g_tree_node_key(first);

		if (w->due_ms > now)
			break;
		if (!w->needs_store || !indexer_cold_is_paused(x, now)) {
			take(x, w, ret);
			return true;
		}
		set_turn(x, w, x->cold.resume_ms);
	}
	return false;
}

void indexer_queue_init(struct indexer *x)
{
	x->waiting = g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, g_free, NULL);
	x->turns = g_tree_new(by_turn);
}

void indexer_queue_free(struct indexer *x)
{
	take_notes(x);
	g_tree_destroy(x->turns);
	g_hash_table_destroy(x->waiting);
}
