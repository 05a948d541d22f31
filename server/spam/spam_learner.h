/* spam_learner.h: teaches rspamd the messages that users move into and out of their Junk mailbox.
 *
 * In the flow: leader -> notice -> learn_queue.h -> [learner] -> FETCH -> rspamd.h.
 *
 * The learner handles one message at a time. It reads the message on one loop and posts it on its
 * own thread, so no client waits for rspamd. The queue is lost when the process ends. */
#ifndef SERVER_SPAM_SPAM_LEARNER_H
#define SERVER_SPAM_SPAM_LEARNER_H

#include "server/front/front.h"
#include "storage/base/notice.h"

struct spam_learner;

/* Uses the section `rspamd` of the front's configuration, which must have a URL. On 0, *ret owns
 * the learner. On an error, `why` may explain it. Thread: main, before the loops run. */
int spam_learner_open(struct front *f, struct spam_learner **ret, struct buf *why);
/* Queues the messages of a NOTICE_SPAM or NOTICE_HAM. Thread: any. */
void spam_learner_add(struct spam_learner *l, const struct notice *n);
/* Ends the learner's thread. Accepts NULL. Thread: main, after the loops have stopped. */
void spam_learner_stop(struct spam_learner *l);
/* Accepts NULL, leaves NULL. Thread: main, after the loops have been destroyed. */
void spam_learner_free(struct spam_learner **l);

#endif
