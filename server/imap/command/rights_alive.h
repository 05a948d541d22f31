/* rights_alive.h: what deleted accounts leave in a mailbox's rights is nobody's, and must not look
 * like a right of who has the name by now.
 *
 * Numbers of accounts are never used again: the partitions of the names that stand there are asked,
 * one after the other, whose are gone. If one does not answer, what is left counts as alive: that
 * gives nobody anything.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_RIGHTS_ALIVE_H
#define SERVER_IMAP_COMMAND_RIGHTS_ALIVE_H

#include "proto/row.pb-c.h"
#include "server/front/front.h"
#include "storage/base/arena.h"

struct rights_alive;

/* What is gone is taken out of `row`. Then `done` comes, not from within the call. NULL: there is
 * nothing to be asked, and `done` does not come. All is in the arena. */
struct rights_alive *rights_alive_begin(struct front *f, Tm__RightsRow *row, struct arena *arena,
					void (*done)(void *data), void *data);
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void rights_alive_drop(struct rights_alive **r);

#endif
