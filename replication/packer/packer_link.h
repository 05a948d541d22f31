/* packer_link.h: how a packer thread uses a partition's loop: to commit a record, and to ask the
 * other replicas whether they can read a pack. The thread blocks; the loop never does.
 *
 * Thread: the one that runs the partition's job, unless a function states otherwise. */
#ifndef REPLICATION_PACKER_PACKER_LINK_H
#define REPLICATION_PACKER_PACKER_LINK_H

#include "proto/record.pb-c.h"
#include "storage/base/buf.h"

struct packer_link; /* opaque */
struct partition;

struct packer_link *packer_link_new(struct partition *p);
/* Ends the present and all later waits. The loops must have ended. Thread: main. */
void packer_link_close(struct packer_link *l);
/* Call it after the loops' inboxes were dropped. Accepts NULL, leaves NULL. Thread: main. */
void packer_link_free(struct packer_link **link);

/* These implement struct pack_host for the configuration with this version. */
int packer_link_commit(struct packer_link *l, uint64_t version, Tm__Record *record);
int packer_link_check_replicas(struct packer_link *l, uint64_t version, const Tm__PackName *pack,
			       struct buf *why);

#endif
