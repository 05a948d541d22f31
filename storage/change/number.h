/* number.h: one number for each account, from which all its mailboxes draw their modseqs. So what
 * has changed in an account since some moment is what has a higher one, in whichever mailbox. JMAP
 * calls such a moment a state. IMAP wants the modseqs of a mailbox to rise, not to be dense.
 *
 *   AN1  account.number is the highest that was given. It has no row of its own: it is the highest
 *        in the counters rows, and UsageRow.number for what leaves no mailbox behind (DELETE,
 *        RENAME, subscriptions). So a STORE writes no more than its mailbox's counters.
 *   AN2  An evaluation takes the next one. It counts once the record is applied, first to the
 *        batch's work state, which goes if the batch is not committed.
 *   AN3  Some modseqs stand apart: what another server has given keeps its own, and a mailbox that
 *        has got one above ACCOUNT_NUMBER_MAX from there counts alone, or it would lift all others.
 *        Such a change takes a number as well and says so in CountersRow.apart. What changed since
 *        an older state cannot be told any more, and never while a mailbox counts alone.
 *   AN4  Versions before protocol 6 count by mailbox. One that leads for a while may give a number
 *        that another mailbox has given. The highest is above all of them even then, so modseqs go
 *        on rising. States are told only once the cluster is finalized: then none such can lead.
 *        A node that is alone locks them out before it serves JMAP (identity_refuse_older()).
 *
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_NUMBER_H
#define STORAGE_CHANGE_NUMBER_H

#include "storage/change/account.h"

/* The account's next. */
static inline uint64_t number_next(const struct account *a)
{
	return (a->has_work ? a->work_number : a->number) + 1;
}

/* The next modseq of one of its mailboxes. `apart`: the one after its newest, in any case (AN3). */
uint64_t number_give(const struct account *a, struct mailbox_counters *c, bool apart);
/* How high it is by the rows of a loaded account (AN1). */
uint64_t number_by_rows(const struct account *a);
static inline uint64_t number_by_mailbox(const struct mailbox_counters *c)
{
	return account_number_by(counters_newest(c), c->apart);
}
/* A mailbox goes: since which number can it be told what changed in the account? */
void number_mailbox_goes(const struct account *a, const struct mailbox_counters *c,
			 struct usage *usage);

/* ---- what JMAP calls a state (RFC 8620, 5.1) ---- */

/* A restored backup and an accepted loss give INBOX another UIDVALIDITY: no older state fits. */
struct account_moment {
	uint32_t uidvalidity; /* INBOX's */
	uint64_t number;
};

/* As its owner sees it: what others have for themselves, such as \Seen, does not change it. It
 * is never below the number from which the account is followed. */
struct account_moment account_moment(const struct account *a);
/* The same for the next op, behind those of its batch. */
struct account_moment account_moment_now(const struct account *a);
/* Is it noted which mails go (storage/state/departures.h)? A program has asked for that within
 * DEPARTURES_DAYS (FollowAccount). */
bool account_is_followed(const struct account *a, int64_t now);
/* The same of one of its mailboxes. JMAP never sees the one with deleted mail (kept.h). */
bool mailbox_is_followed(const struct mailbox *m, int64_t now);
/* Would FollowAccount change something? It does once a day. */
bool account_wants_follower(const struct account *a, int64_t now);
/* Can it be told what has changed since then? Otherwise a client has to ask for everything. */
bool account_tells_since(const struct account *a, struct account_moment since, int64_t now);

#endif
