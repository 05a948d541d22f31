/* changes.h: the mod-sequences that a server gave to changes, to be compared at the end: of two
 * changes in one mailbox none may have the same (RFC 7162, 3.1: "each STORE command performed on
 * the same mailbox will get a different mod-sequence value"). One list per client, no lock. */
#ifndef OPS_LOADGEN_CHANGES_H
#define OPS_LOADGEN_CHANGES_H

#include "ops/loadgen/load.h"

struct change {
	uint32_t mailbox, uid;
	uint64_t modseq;
};

struct changes {
	struct change *at;
	size_t count, room;
};

void changes_add(struct changes *c, uint32_t mailbox, uint32_t uid, uint64_t modseq);
/* Move what is in `from` to `into`; `from` is empty then. */
void changes_join(struct changes *into, struct changes *from);
/* Complain of those that share a mod-sequence; then free them. */
void changes_check(struct load *l, struct changes *c);

#endif
