#include "server/spam/learn_queue.h"

#include "storage/base/fair.h"

#include <assert.h>
#include <pthread.h>

static const struct fair_limits queue_limits = {
	.lanes[FAIR_USERS] = { .capacity = LEARN_QUEUE_MAX_MESSAGES,
			       .client_max = LEARN_ACCOUNT_MAX_MESSAGES },
};

struct queued_message {
	struct fair_item queued;
	struct learn_item item;
};

struct learn_queue {
	pthread_mutex_t lock; /* for all that follows */
	struct fair_pool *pool;
	uint32_t messages;
};

struct learn_queue *learn_queue_new(void)
{
	struct learn_queue *q = g_new0(struct learn_queue, 1);

	(void)pthread_mutex_init(&q->lock, NULL);
	q->pool = fair_new(&queue_limits);
	return q;
}

void learn_queue_free(struct learn_queue **q)
{
	if (*q == NULL)
		return;
	for (struct learn_item item; learn_queue_take(*q, &item);)
		learn_item_clear(&item);
	fair_free(&(*q)->pool);
	(void)pthread_mutex_destroy(&(*q)->lock);
	g_free(*q);
	*q = NULL;
}

uint32_t learn_queue_add(struct learn_queue *q, const struct notice *n)
{
	const struct fair_key key = fair_account_key(FAIR_USERS, n->account);
	struct fair_share *share = NULL;
	uint32_t dropped = n->count;

	assert(n->kind == NOTICE_SPAM || n->kind == NOTICE_HAM);
	(void)pthread_mutex_lock(&q->lock);
	for (; dropped > 0 && fair_fits(q->pool, key, 1); dropped--)
		share = fair_force(q->pool, key, 1);
	/* The messages with the highest UIDs are usually the newest. */
	for (uint32_t i = dropped; i < n->count; i++) {
		struct queued_message *m = g_new(struct queued_message, 1);

		m->item = (struct learn_item){ .account = g_strdup(n->account),
					       .name = g_strdup(n->name),
					       .is_spam = n->kind == NOTICE_SPAM,
					       .mailbox = n->mailbox,
					       .uid = n->first_uid + i };
		fair_enqueue(&m->queued, share, m);
		q->messages++;
	}
	(void)pthread_mutex_unlock(&q->lock);
	return dropped;
}

bool learn_queue_take(struct learn_queue *q, struct learn_item *ret)
{
	(void)pthread_mutex_lock(&q->lock);
	struct queued_message *m = fair_next(q->pool, fair_least_busy, NULL);
	bool has_item = m != NULL;

	if (has_item) {
		fair_dequeue(&m->queued);
		fair_release(q->pool, &m->queued.share, 1);
		q->messages--;
		*ret = m->item;
		g_free(m);
	}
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
