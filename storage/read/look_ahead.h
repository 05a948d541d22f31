/* look_ahead.h: readers that need more of each message than the pin has read the rows of some at
 * once. For read_*.c alone; thread: the reader's. */
#ifndef STORAGE_READ_LOOK_AHEAD_H
#define STORAGE_READ_LOOK_AHEAD_H

#include "storage/read/reader_kinds.h"

enum { LOOK_AHEAD_MESSAGES = 64 };

struct looked_up {
	const struct page_entry *entry; /* the pin's */
	struct message_info info;
	bool found;
};

/* {0} is at the beginning. Whoever is done with a message adds one to `next`. */
struct look_ahead {
	unsigned count, next;
	unsigned planned; /* the bodies of the messages before this one have been prefetched */
	bool ended;
	bool some_gone;                           /* a row was not there any more */
	struct looked_up at[LOOK_AHEAD_MESSAGES]; /* only `count` of them are ever read */
};

/* The next messages of the walk; `found`: their rows are not needed. */
void look_ahead_take(struct look_ahead *l, struct pages_walk *w, bool found);
/* Read their rows. */
int look_ahead_read(struct look_ahead *l, struct reader *r);
/* The message at hand, NULL if there are no more; who was expunged meanwhile is left out. False:
 * more have to be taken first. */
bool look_ahead_current(struct look_ahead *l, struct looked_up **ret);
/* Returns true if the message at hand has not been prefetched, and more messages follow. The caller
 * then plans the reads from `planned` on, and advances `planned`. */
bool look_ahead_begin_plan(struct look_ahead *l);

#endif
