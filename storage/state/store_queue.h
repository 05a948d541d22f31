/* store_queue.h: what state/ knows about the accounts that are queues
 * (storage/change/evaluate_queue.h). Errors and threads are as in store.h. */
#ifndef STORAGE_STATE_STORE_QUEUE_H
#define STORAGE_STATE_STORE_QUEUE_H

#include "proto/read.pb-c.h"
#include "storage/state/store.h"

/* Returns false also if the account does not exist, or cannot be read. */
bool store_is_queue(struct store_snapshot *s, partition_id p, account_id a);

/* Fills to->queue_folders, in `arena`, with at most QUEUE_FOLDERS_MAX folders. */
int store_queue_folders(struct store_snapshot *s, partition_id p, account_id a, struct arena *arena,
			Tm__ListedAccount *to);

#endif
