/* evaluate_queue.h: accounts that the operator has marked as queues. Their messages are jobs.
 *
 *   QA1  AccountRow.queue and UsageRow.queue change in one record. The second tells the indexer to
 *        leave the account out, and the flusher to mark the bodies of removed jobs, which the
 *        janitor then collects after JOB_COLLECT_SECONDS (S12). They count as waste (S14) only
 *        while one in the partition has waited for JOB_OVERDUE_SECONDS.
 *   QA2  A queue has no folder for deleted mail. The op that marks it deletes the folder, and sets
 *        keep_deleted to zero days until the mark is removed.
 *   QA3  A keyword is dropped if no message has carried it and no op has named it since the last
 *        DROP_KEYWORDS (server/jobs/queue_sweep.h). Only the leader's memory knows that, so a
 *        failover postpones it, and mailboxes that are not loaded keep theirs.
 *   QA4  An appended job is a thread of its own, because the rows of threads are never deleted.
 *
 * A login raises the limits of its sessions and commands (server/auth/auth.h).
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EVALUATE_QUEUE_H
#define STORAGE_CHANGE_EVALUATE_QUEUE_H

#include "storage/change/evaluate.h"

enum evaluated evaluate_change_queue(struct evaluation *e, const Tm__ChangeQueue *op);

#endif
