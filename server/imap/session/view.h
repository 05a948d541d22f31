/* view.h: what one session has been told of its selected mailbox. Pure: no sockets, no clock, no
 * store.
 *
 * A view consists of a bitmap of the UIDs that the client knows, and of these values:
 *   held  the UIDs whose expunge has not been reported yet. They stay in the bitmap (V1).
 *   S     `seen`, the sync point: the last change that the session has received (V2).
 *   T     the HIGHESTMODSEQ that is reported to the client. Only view_told() computes it.
 *
 * Invariants: the rules V1 to V3 of docs/imap.md; view_check() checks the first two. Every UID in
 * the view is below its `uidnext`. If a list of changes arrives only in part, S falls back and the
 * session requests them again. T does not fall, because it rises only after they were reported.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_VIEW_H
#define SERVER_IMAP_SESSION_VIEW_H

#include "storage/base/ids.h"
#include "storage/base/uidset.h"
#include "storage/query/seq_set.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct roaring_bitmap_s;

struct view {
	/* Private to view.c. */
	struct roaring_bitmap_s *uids; /* NULL: nothing */
	struct uidset held;            /* vanished in the store, not yet told */
	uint64_t held_from;            /* nothing held vanished before this modseq */
	uint64_t withheld_from; /* nor was a change of flags not told before this one; 0: none */
	uint64_t seen;          /* S */
	uint32_t uidnext;
	uint32_t exists; /* of uids, held ones included */
	/* The highest `run_count` UIDs have no gaps and end at `highest`. Most commands concern
	 * these newest messages, and need not read the bitmap. */
	uint32_t highest, run_count;
};

/* {0} is a valid empty view. */
void view_free(struct view *v); /* leaves an empty view */

/* SELECT: the mailbox as it is now is what the client knows. */
void view_reset(struct view *v, const struct uidset *all, uint32_t uidnext, modseq seen);

/* The same as `from`, in which nothing is held. */
void view_copy(struct view *v, const struct view *from);

static inline uint32_t view_exists(const struct view *v)
{
	return v->exists;
}

static inline uint32_t view_uidnext(const struct view *v)
{
	return v->uidnext;
}

static inline modseq view_seen(const struct view *v)
{
	return (modseq){ v->seen };
}

/* T: the one function that computes [HIGHESTMODSEQ]. */
modseq view_told(const struct view *v);
bool view_holds(const struct view *v); /* is something held? */
/* What is held, a part of the view. */
static inline const struct uidset *view_held(const struct view *v)
{
	return &v->held;
}

/* The one place where a position becomes a UID; false if the view is shorter. */
bool view_uid_at(const struct view *v, seqno n, msg_uid *ret);
/* False if the message is not in the view. */
bool view_seqno_of(const struct view *v, msg_uid uid, seqno *ret);
bool view_has(const struct view *v, msg_uid uid);

/* The same as view_seqno_of() for many UIDs in any order, while the view does not change: each
 * then takes nanoseconds. */
struct view_numbers {
	const struct view *view;
	uint32_t *table; /* by UID, from the lowest on; NULL: not worth it */
	uint32_t lowest, highest;
};
/* For `count` UIDs. */
struct view_numbers view_numbers_make(const struct view *v, size_t count);
void view_numbers_free(struct view_numbers *n); /* {0} too */
bool view_number(const struct view_numbers *n, msg_uid uid, seqno *ret);
/* All of it. *ret is replaced. */
void view_uids(const struct view *v, struct uidset *ret);
uint32_t view_highest_uid(const struct view *v); /* 0: empty */
/* Those of `s` that are in the view. */
void view_intersect(const struct view *v, struct uidset *s);

/* Sequence numbers -> UIDs, as the view is now: each range from the UID of its first number to that
 * of its last, so that it costs nothing how many there are. UIDs between them that are gone may be
 * among them: view_intersect() takes them out. ERR_BAD_INPUT if a number is beyond EXISTS, also "*"
 * in an empty mailbox (BAD; RFC 9051, 9: seq-number). *ret is replaced. Not for "$". UIDs that a
 * client gives are resolved by seq_set_resolve(). */
int view_resolve_seqnos(const struct view *v, const struct seq_set *seqnos, struct uidset *ret);
/* How many of these are in the view. Costs by ranges, too. */
uint64_t view_count(const struct view *v, const struct uidset *uids);

/* ---- taking over what a read or an op answered ---- */

/* These vanished in the store, after view_seen(), and none of those in the view before the modseq
 * `first` (0: that is not known). Those in the view are held until they are told. Before
 * view_advance(). */
void view_hold(struct view *v, const struct uidset *vanished, modseq first);
/* The full answer: everything in the view that is not in `all` vanished. */
void view_hold_missing(struct view *v, const struct uidset *all);
/* New messages; those below view_uidnext() are left out: they were told, or are gone. True: tell
 * EXISTS. */
bool view_add(struct view *v, const struct uidset *new_uids);
/* S and the mailbox's uidnext rise to those of the answer. Lower values change nothing. */
void view_advance(struct view *v, modseq seen, uint32_t uidnext);
/* A change of flags is not told, because the client wants none: T stays below it. */
void view_withhold(struct view *v, modseq change);
/* From now on it wants them: S falls to before the first that was not told. */
void view_release(struct view *v);
/* S falls to `seen`: an answer that was to tell changes after it did not come. The caller has told
 * no T above it. */
void view_fall_back(struct view *v, modseq seen);

/* ---- telling ---- */

/* Tell what is held as VANISHED: it leaves the view and is put into *gone (replaced). */
void view_tell_vanished(struct view *v, struct uidset *gone);
/* Tell what is held as EXPUNGE: tell() is called with each sequence number, in the order in which
 * they must be sent (descending, so that none shifts another). *gone as above. */
void view_tell_expunge(struct view *v, void (*tell)(void *data, seqno n), void *data,
		       struct uidset *gone);

size_t view_bytes(const struct view *v); /* tests */
bool view_check(const struct view *v);   /* tests */

#endif
