/* kept.h: the mailbox in which people find what was deleted lately (accounts.keep-deleted).
 *
 * It is a mailbox like any other, with USE_KEPT in its row. Whatever is expunged elsewhere moves
 * there, and stays until its days are over (server/jobs/keep_sweep.h).
 *
 *   KM1  A message is expunged and kept in one log entry, as by a MOVE, so no crash loses it.
 *   KM2  Everybody may read there, and take messages out by MOVE or COPY. Only the server itself
 *        puts some in, or expunges them.
 *   KM3  Nothing there counts for a quota. It is full when it holds as much as the quota allows
 *        elsewhere (KM7).
 *   KM4  What has been copied to another mailbox just before is not kept: that is how programs
 *        without MOVE move mail. Its copy will be. Drafts and spam are not kept either (KM6).
 *   KM5  If the configuration wants none any more, the mailbox stays for KEPT_LEFT_SECONDS. So a
 *        node with an older configuration, or a slip of the operator's, takes nothing away.
 *   KM6  Expunges in Drafts and Junk are not kept, so no message becomes exempt without leaving a
 *        copy. A MOVE to Drafts, to Junk or to another account keeps a copy, even if its source is
 *        this mailbox. Messages that were in a mailbox before it got one of these special uses are
 *        kept when they are expunged (ENTRY_RULE_CHANGE).
 *   KM7  A full folder purges nothing, because a client could then destroy mail by flooding it.
 *        Instead, messages that arrive in the account while it is full are not kept for as long as
 *        it is full (CountersRow.overflow_uid). As in KM6, a MOVE then keeps a copy, and a COPY
 *        does not count for KM4. The older messages fit the quota, so the folder stays below twice
 *        that. Before FEATURE_OVERFLOW, a full folder purges its oldest messages.
 *
 * An account without such a mailbox pays one comparison for an EXPUNGE.
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_KEPT_H
#define STORAGE_CHANGE_KEPT_H

#include "proto/record.pb-c.h"
#include "storage/base/right_bits.h"
#include "storage/change/account.h"

struct evaluation;

enum { KEEP_NO_DAYS = 1 }; /* as in AccountRow.keep_deleted */

static inline bool mailbox_is_kept(const struct mailbox *m)
{
	return (m->special_use & USE_KEPT) != 0;
}

/* What the caller may do with it. NULL: it is the server itself. */
unsigned mailbox_rights(const struct mailbox *m, const Tm__Asker *who);
/* What MOVE needs at its source (RFC 6851 4.2). */
unsigned mailbox_move_needs(const struct mailbox *m);

/* Returns whether messages that arrive in `m` can be expunged without being kept (KM6). */
static inline bool mailbox_is_exempt(const struct mailbox *m)
{
	return (m->special_use & (USE_DRAFTS | USE_JUNK)) != 0;
}

/* How many of its mailboxes count for no quota. */
uint64_t kept_left_out(const struct account *a);

/* Copies were committed: their sources need not be kept for a while. */
void kept_note_copies(const struct account *a, const Tm__MessagesCopied *r);
/* Reduces `uids`, which are about to leave `from`, to the messages that must be kept. */
void kept_select(const struct evaluation *e, const struct mailbox *from, struct uidset *uids);
/* Returns whether messages that arrive in the account now are exempt under KM7. */
bool kept_is_full(const struct evaluation *e, const struct account *a);
/* Messages are about to arrive in `m`. Updates its new counters, before their uidnext rises. */
void kept_note_arrival(const struct evaluation *e, const struct mailbox *m,
		       struct mailbox_counters *counters);

#endif
