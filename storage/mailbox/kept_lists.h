/* kept_lists.h: the last answers to Email/query of an account, whole: the next page of one is there
 * already, however long its mails were searched. A list is found by what was asked and by the state
 * that it depends on; a new one takes the place of the one used longest ago.
 *
 * Threads: under the lock of the mail_ids that its numbers are of. */
#ifndef STORAGE_MAILBOX_KEPT_LISTS_H
#define STORAGE_MAILBOX_KEPT_LISTS_H

#include "storage/base/buf.h"

#include <stdbool.h>
#include <stdint.h>

enum { KEPT_LISTS = 4 };

/* Numbers of Emails; malloc'ed. */
struct email_list {
	uint32_t *at;
	uint32_t count;
};

struct kept_list {
	struct buf key;
	struct email_list list;
	uint64_t used; /* 0: never */
};

/* {0} is a valid one. */
struct kept_lists {
	struct kept_list at[KEPT_LISTS];
	uint64_t uses;
};

/* NULL: it is not there. Valid until the next kept_lists_put(). */
const struct email_list *kept_lists_find(struct kept_lists *k, struct span key);
/* Takes over *list, which stays valid as long. Returns it. */
const struct email_list *kept_lists_put(struct kept_lists *k, struct span key,
					struct email_list list);
size_t kept_lists_bytes(const struct kept_lists *k);
void kept_lists_free(struct kept_lists *k); /* leaves {0} */

#endif
