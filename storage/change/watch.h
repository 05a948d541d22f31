/* watch.h: who wants to hear when a mailbox changes (W7). Kept by the partition, apart from its
 * mailboxes, so that a watch survives when one is unloaded.
 * Hints are gathered and leave once per turn: watch_tell().
 *
 * The sessions that a hint wakes are selected as follows:
 *
 *   - A change that affects only one user of a shared mailbox wakes only that user's sessions.
 *   - Each hint identifies the previous one. A loop that detects a gap cannot know which user was
 *     affected, so it wakes all sessions that watch the mailbox.
 *   - If several woken sessions ask the same question for the same user, their loop sends it once
 *     and gives the answer to all of them.
 *   - A session that follows all mailboxes of an account has a single watch. It remembers a
 *     position in the partition's log instead of a mod-sequence, and requests the changes since
 *     that position.
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_WATCH_H
#define STORAGE_CHANGE_WATCH_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stddef.h>

struct watches; /* opaque */

/* What a front end is told of a mailbox. */
struct hint {
	mailbox_id mailbox;
	modseq newest; /* 0: it is gone */
	/* What it was told before, and renews with. If it has not heard of that, a hint was lost,
	 * and nobody knows whom that was for. */
	modseq before;
	const uint64_t *readers; /* it changed for them alone (storage/mailbox/own_state.h) */
	size_t reader_count;     /* 0: for everybody */
};

struct watches *watches_new(void);
void watches_free(struct watches **w);

/* Front end `front` watches until `until_ms` (boot time) or until it says that it
 * does not any more; once per front, saying it again prolongs it. True: it did not watch before,
 * and wants to hear what comes after `known`. */
bool watch_add(struct watches *w, mailbox_id m, struct peer_address front, uint64_t until_ms,
	       modseq known);
void watch_remove(struct watches *w, mailbox_id m, struct peer_address front);
/* A change was committed, for this reader or for all (READER_ALL); newest.v == 0: the mailbox is
 * gone. */
void watch_changed(struct watches *w, mailbox_id m, modseq newest, uint64_t reader);
/* `front` renews and last heard of `known`: was it told more? *newest, if true; 0: gone. */
bool watch_has_news(const struct watches *w, mailbox_id m, struct peer_address front, modseq known,
		    modseq *newest);
/* Drop the watches that were not renewed in time. */
void watch_expire(struct watches *w, uint64_t now_ms);
/* True: there is something to tell. */
bool watch_pending(const struct watches *w);
/* Calls `fn` for each (front, mailbox) with news, once. */
void watch_tell(struct watches *w,
		void (*fn)(void *data, struct peer_address front, const struct hint *h),
		void *data);

#endif
