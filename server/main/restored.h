/* restored.h: tidemarkd --restored: the data directory is a copy that was put back. Clients have
 * seen what came after it, so nothing that was given out since may be given again: each mailbox
 * gets a new UIDVALIDITY at the next start (replication/partition/renumber_wanted.h). To go on with
 * higher UIDs and mod-sequences instead would not do: a message that was expunged after the copy
 * was made is there again, under a UID that clients know to be gone for ever.
 *
 * The copy of a node of a cluster becomes a node that is alone, if it holds every partition: a new
 * cluster can begin with it (ops/node init --from). Thread: main; nothing runs. */
#ifndef SERVER_MAIN_RESTORED_H
#define SERVER_MAIN_RESTORED_H

#include "storage/base/buf.h"

#include <stdint.h>

/* 0 or ERR_*; `why` gets a line for people. It may be repeated. `above`: clients may have seen
 * UIDVALIDITYs up to this one, which were given after the copy was made; 0: the clock is enough to
 * be above them. `whole`: it was merged of all nodes' copies, so what is empty here is empty. */
int restored_mark(const char *dir, uint32_t above, bool whole, struct buf *why);

#endif
