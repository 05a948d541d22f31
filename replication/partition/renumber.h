/* renumber.h: what follows from an accepted loss (tidemarkd --accept-loss): the log of a partition
 * fell short of what was acknowledged, or it is not known whether it did, and the partition is to
 * serve what is left. The same after a copy of it was put back (renumber_wanted.h), or when a
 * recovery made etcd anew and accepted a loss: that stands in the configuration, so whoever leads
 * knows of it, and once this has begun in the partition row, too. Clients may have seen more: so
 * each of its mailboxes gets a UIDVALIDITY that none ever had, and they resync from nothing
 * (promise P2 holds, as UIDs and mod-sequences mean nothing beyond their UIDVALIDITY). Ids and
 * UIDVALIDITYs that were given in the lost part are passed over.
 *
 * Course, on a recovered leader, before it serves anything:
 *   1  a record that sets the partition row's renumber_below. Until it is durable the damaged mark
 *      stays (log_write.keep_mark), afterwards it is this that a restart goes on from.
 *      In a restored copy, the same change pauses the push subscriptions (rule PS3).
 *   2  a loader lists the mailboxes with a lower UIDVALIDITY; nobody can make new ones meanwhile.
 *   3  records that end the console sessions (renumber_sessions.h).
 *   4  records with the mailboxes' rows, a batch after the other; the last clears renumber_below.
 *
 * Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_RENUMBER_H
#define REPLICATION_PARTITION_RENUMBER_H

#include "proto/record.pb-c.h"
#include "storage/base/arena.h"

#include <stdbool.h>

struct partition;
struct renumber; /* opaque */

/* A recovery has accepted a loss for which this was not begun yet, here or by another leader. */
bool renumber_is_due(const struct partition *p);
/* Begin, or go on with what the partition row says. Never NULL. */
struct renumber *renumber_new(struct partition *p);
void renumber_free(struct renumber **r); /* accepts NULL, leaves NULL; no loader has it */
/* We lead no more: whoever does goes on, if there is anything to go on with. Leaves NULL. */
void renumber_give_up(struct renumber **r);
/* The next change, made in `a` and at most about `room` bytes long, while nothing is in flight.
 * NULL: it waits for its loader, or it is done. */
Tm__Change *renumber_evaluate(struct renumber *r, struct arena *a, size_t room);
bool renumber_is_done(const struct renumber *r);

#endif
