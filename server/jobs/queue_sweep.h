/* queue_sweep.h: lets the queues that are in use drop their unused keywords (rule QA3 in
 * storage/change/evaluate_queue.h). It finds them in the leaders' memory, and reads no disk.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_QUEUE_SWEEP_H
#define SERVER_JOBS_QUEUE_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds; 0: QUEUE_KEYWORD_SECONDS. Never NULL. */
struct sweep *queue_sweep_new(struct front *f, unsigned seconds);

#endif
