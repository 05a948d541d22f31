#include "server/spam/learn_queue.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

struct queued_range {
	bool is_spam;
	mailbox_id mailbox;
	uint32_t uid, count;
};

/* It exists while it has messages. */
struct queued_account {
	char *account, *name;
	GQueue ranges; /* struct queued_range */
	uint32_t messages;
};

struct learn_queue {
	pthread_mutex_t lock; /* for all that follows */
	GHashTable *accounts; /* account -> struct queued_account; owns them */
	GQueue turns;         /* the same structs, the next one first */
	uint32_t messages;
};

static void free_queued_account(void *data)
{
	struct queued_account *a = data;

	g_queue_clear_full(&a->ranges, g_free);
	g_free(a->account);
	g_free(a->name);
	g_free(a);
}

struct learn_queue *learn_queue_new(void)
{
	struct learn_queue *q = g_new0(struct learn_queue, 1);

	(void)pthread_mutex_init(&q->lock, NULL);
	q->accounts = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, free_queued_account);
	return q;
}

void learn_queue_free(struct learn_queue **q)
{
	if (*q == NULL)
		return;
	g_queue_clear(&(*q)->turns);
	g_hash_table_destroy((*q)->accounts);
	(void)pthread_mutex_destroy(&(*q)->lock);
	g_free(*q);
	*q = NULL;
}

static void add_range(struct learn_queue *q, struct queued_account *a, const struct notice *n,
		      uint32_t count)
{
	struct queued_range *r = g_new(struct queued_range, 1);

	if (a == NULL) {
		a = g_new0(struct queued_account, 1);
		a->account = g_strdup(n->account);
		a->name = g_strdup(n->name);
		(void)g_hash_table_insert(q->accounts, a->account, a);
		g_queue_push_tail(&q->turns, a);
	}
	/* The messages with the highest UIDs are usually the newest. */
	*r = (struct queued_range){ .is_spam = n->kind == NOTICE_SPAM,
				    .mailbox = n->mailbox,
				    .uid = n->first_uid + (n->count - count),
				    .count = count };
	g_queue_push_tail(&a->ranges, r);
	a->messages += count;
	q->messages += count;
}

uint32_t learn_queue_add(struct learn_queue *q, const struct notice *n)
{
	assert(n->kind == NOTICE_SPAM || n->kind == NOTICE_HAM);
	(void)pthread_mutex_lock(&q->lock);
	struct queued_account *a = g_hash_table_lookup(q->accounts, n->account);
	uint32_t room = MIN(LEARN_QUEUE_MAX_MESSAGES - q->messages,
			    LEARN_ACCOUNT_MAX_MESSAGES - (a == NULL ? 0 : a->messages));
	uint32_t count = MIN(room, n->count);

	if (count > 0)
		add_range(q, a, n, count);
	(void)pthread_mutex_unlock(&q->lock);
	return n->count - count;
}

static void take_first(struct learn_queue *q, struct queued_account *a, struct learn_item *ret)
{
	struct queued_range *r = g_queue_peek_head(&a->ranges);

	*ret = (struct learn_item){ .account = g_strdup(a->account),
				    .name = g_strdup(a->name),
				    .is_spam = r->is_spam,
				    .mailbox = r->mailbox,
				    .uid = r->uid++ };
	if (--r->count == 0)
		g_free(g_queue_pop_head(&a->ranges));
	q->messages--;
	if (--a->messages > 0)
		g_queue_push_tail(&q->turns, a);
	else
		(void)g_hash_table_remove(q->accounts, ret->account);
}

bool learn_queue_take(struct learn_queue *q, struct learn_item *ret)
{
	(void)pthread_mutex_lock(&q->lock);
	struct queued_account *a = g_queue_pop_head(&q->turns);
	bool has_item = a != NULL;

	if (has_item)
		take_first(q, a, ret);
	(void)pthread_mutex_unlock(&q->lock);
	return has_item;
}

uint32_t learn_queue_length(struct learn_queue *q)
{
	(void)pthread_mutex_lock(&q->lock);
	uint32_t messages = q->messages;

	(void)pthread_mutex_unlock(&q->lock);
	return messages;
}

void learn_item_clear(struct learn_item *item)
{
	g_free(item->account);
	g_free(item->name);
	*item = (struct learn_item){ 0 };
}
