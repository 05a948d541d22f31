/* body_owners.h: finds the group of accounts to which a chunk belongs (account_group.h).
 *
 * A chunk's key names only its body, and the body's references name only mailboxes. The mailboxes
 * of a generation are therefore read once and cached; none ever changes its account.
 *
 * A chunk is everyone's if its body is shared (bulk_groups.h), has no reference, or has one from an
 * unknown mailbox. So are the rare large chunks of MIME structures.
 *
 * Thread: any that may block; one at a time. */
#ifndef STORAGE_BODIES_BODY_OWNERS_H
#define STORAGE_BODIES_BODY_OWNERS_H

#include "storage/kv/keys.h"

#include <glib.h>

/* The cache. The owner sets `state`, the store below kv_bulk.h, and zeroes the other fields. */
struct body_owners {
	struct kv *state;
	struct pgen p;
	GArray *mailboxes; /* those of `p`; NULL: they are not read */
};

/* Returns the chunk's group, and GROUP_EVERYONE if a row is unreadable. */
unsigned body_owners_group(struct body_owners *o, struct span key);
/* Empties the cache, which lacks the mailboxes that were created since it was filled. */
void body_owners_reset(struct body_owners *o);

#endif
