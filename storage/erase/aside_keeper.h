/* aside_keeper.h: counts the items of aside.h, and deletes those that are no longer needed or whose
 * space is needed (AS1).
 *
 * A replacement is verified when every partition is settled, and a complete scrub that started
 * after that leaves no damage. The keeper requests that scrub. Lost bodies do not count if an
 * erasure waits for the item, unless that is protected and so may have them.
 *
 * Thread: the eraser's, unless stated otherwise. */
#ifndef STORAGE_ERASE_ASIDE_KEEPER_H
#define STORAGE_ERASE_ASIDE_KEEPER_H

#include "storage/base/ids.h"
#include "storage/kv/aside.h"

struct aside_keeper; /* opaque */
struct db;
struct scrubber;

/* What a cluster node knows about the copies of a partition. */
enum copy_status {
	COPIES_UNKNOWN,
	COPIES_ELSEWHERE, /* another node leads it, and this one is not in sync */
	COPIES_SETTLED,   /* this node is in sync, or enough other nodes are */
};

struct aside_figures {
	uint64_t items, bytes;
};

/* The arguments outlive the last step. Never NULL. Thread: main. */
struct aside_keeper *aside_keeper_new(struct db *db, struct scrubber *scrubber, const char *dir);
void aside_keeper_free(struct aside_keeper *k);

/* Call it at least once a second. It lists the items from time to time. */
void aside_keeper_step(struct aside_keeper *k);

/* Thread: any. */
void aside_keeper_note_copies(struct aside_keeper *k, partition_id p, enum copy_status status);
struct aside_figures aside_keeper_figures(struct aside_keeper *k, enum aside_reason reason);

#endif
