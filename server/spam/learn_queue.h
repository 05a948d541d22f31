/* learn_queue.h: the bounded queue of messages that wait to be learned. It holds their UIDs, not
 * their text. Accounts take turns, and the messages of one account keep their order.
 * Thread: any. */
#ifndef SERVER_SPAM_LEARN_QUEUE_H
#define SERVER_SPAM_LEARN_QUEUE_H

#include "storage/base/notice.h"

enum { LEARN_QUEUE_MAX_MESSAGES = 20000, LEARN_ACCOUNT_MAX_MESSAGES = 1000 };

struct learn_queue;

struct learn_item {
	char *account, *name; /* as in struct notice */
	bool is_spam;
	mailbox_id mailbox;
	uint32_t uid;
};

struct learn_queue *learn_queue_new(void);
/* Accepts NULL, leaves NULL. */
void learn_queue_free(struct learn_queue **q);
/* Adds the messages of a NOTICE_SPAM or NOTICE_HAM. Returns how many of them did not fit. */
uint32_t learn_queue_add(struct learn_queue *q, const struct notice *n);
/* Removes the next message, or returns false. The caller frees *ret with learn_item_clear(). */
bool learn_queue_take(struct learn_queue *q, struct learn_item *ret);
uint32_t learn_queue_length(struct learn_queue *q);
void learn_item_clear(struct learn_item *item);

#endif
