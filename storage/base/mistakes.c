/* mistakes.c: which mistake is switched on. One per process, set before threads start; a global
 * for the same reason as crash points: a place that makes a mistake must not need an argument. */
#include "storage/base/mistakes.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

const char *const mistake_names[] = {
	"truncate-before-durable", /* the log is cut before the state that contains it is on disk */
	"cold-missed-debit",       /* a repacked body still counts in its previous pack */
	"cold-double-debit",       /* it is subtracted twice */
	"cold-packs-into-dead",    /* BodiesPacked takes effect although the pack is not open */
	"torn-cut",                /* the rows of one cut are written in two batches */
	"apply-twice",             /* a record that is applied twice counts twice */
	"answer-before-sync",      /* a write is answered before its fsync */
	"dedup-forgotten",         /* replay does not bring back the results of ops */
	"load-misses-changes",     /* pages are published without the changes that came meanwhile */
	"refusal-not-looked-up",   /* of an op that may have happened before the start */
	"refusal-before-replay",   /* the same, while what the log holds is not applied */
	"rights-not-stored",       /* they are in memory and in the log alone */
	"own-not-stored",          /* what a reader has for himself: likewise */
	"own-tells-all",           /* it raises the modseq that everybody sees */
	"moved-by-two",            /* a message that is on its way to another account goes again */
	"notes-stay-behind",       /* when a message goes to another account */
	"arrival-forgotten",       /* what came by a MOVE comes again after some minutes */
	"reservation-not-withdrawn", /* a domain frees a reservation whose op can still arrive */
	"stays-but-arrives",         /* a refused MOVE is taken back without a Withdraw */
	"rebuild-mixes-states",      /* a rebuild takes rows from replicas at different entries */
	"bad-links-ignored",         /* they add nothing to the penalty */
	"silence-needs-no-witness",  /* the link to a dead node is bad */
	"verdict-never-grows",       /* one that recurs is as short as the first */
	"unsettled-node-wins",       /* the penalty of a node that has just started is believed */
	"small-frames-prove",        /* a lane counts as open although it drops large frames */
	"slow-nodes-ignored",        /* no node steps aside */
	"peers-not-compared",        /* a node steps aside although all are slow */
	"one-stall-is-slow",         /* a single long delay is a fault */
	"slowness-never-remembered", /* a verdict that recurs is as short as the first */
	"aside-never-needed",        /* the node stays a learner although members are missing */
	"aside-ignores-zones",       /* it leaves all members in one zone */
	"chunk-overtaken",           /* a write passes an earlier one that waits for its chunk */
	"chunk-not-synced",          /* a row names a chunk that is still being written */
	"scope-of-first-record",     /* a load skips an entry by looking at its first record only */
	"late-rows-never",           /* flag changes are not written while more keep arriving */
	"run-not-read",              /* a flag history row is continued without being read */

	/* Those of bulk/ (tests/sim/sim_bodies.c). */
	"bodies-not-synced",        /* BU1: a compressed file */
	"bodies-removed-unflushed", /* BU2: the moves are not on the disk */
	"bodies-readers-ignored",   /* BU2 */
	"bodies-move-unchecked",    /* BM2: a deleted chunk gets a place */
	"bodies-missed-in-transit", /* a lookup overlaps with the conversion */
	"bodies-not-indexed",       /* BI1: the places of an older release get no references */
	"bodies-not-adopted",       /* a file is removed that an old copy of state/ needs */
	"bodies-shared-unchecked",  /* BG1: a body is shared while it moves */

	/* The packer's (tests/sim/sim_cold.c). */
	"cold-no-read-back",         /* CP3 */
	"cold-repeated-put",         /* CP2: under the same name */
	"cold-numbered-names",       /* CP2: a clone chooses the same names */
	"cold-replicas-not-checked", /* CP4 */
	"cold-no-heartbeat",         /* CP6 */
	"cold-unknown-ignored",      /* CP7 */
	"cold-blind-rounds-count",   /* CP7: while a shared store is down */
	"cold-identity-ignored",     /* CP10 */
	"cold-expiry-by-date",       /* CP7: instead of by rounds */

	/* The standby's (tests/sim/sim_standby.c). */
	"standby-gets-uncommitted",    /* SB1 */
	"standby-single-poll",         /* SB2: any positions make a point */
	"standby-arrival-not-linking", /* SB2: the CopyIn of a move */
	"standby-time-of-answer",      /* SB3: instead of the time before the poll */
	"standby-applies-on-arrival",  /* SB4: each partition advances on its own */
	"standby-snapshot-ahead",      /* SB4: of the point, and is installed */
	"standby-trusts-versions",     /* SB5: the bytes of the last entry are not compared */
	"standby-history-ignored",     /* SB5 */
	"standby-any-epoch-fits",      /* SB5: even one that the leader does not know */
	"standby-epoch-never-ends",    /* SB5: a copy of a running site has only part of one */
	"standby-point-unproven",      /* SB5: its epochs are accepted without a check */
	"standby-one-stop-counts",     /* SB7: partition 0 speaks for all */
	"standby-stop-suffices",       /* SB7: for a promotion, although it can be canceled */
	"standby-stamp-ignored",       /* SB7: a late request changes the phase */
	"standby-retired-rewritten",   /* SB7: by a late write of the switch itself */
	"standby-retired-resumes",     /* SB7 */

	/* The replica's, by rule (tests/sim/sim_cluster.c). */
	"commit-by-majority",          /* R3: instead of by all */
	"acks-of-older-versions",      /* R3: count */
	"leaders-disk-not-waited-for", /* R3: an entry is durable here when it is proposed */
	"proposed-before-adopted",     /* D3: a follower has not adopted the version */
	"apply-beyond-verified",       /* R3: by a follower */
	"previous-not-compared",       /* R2: before entries are taken */
	"append-cuts-what-agrees",     /* R2: and not only what conflicts */
	"ack-names-the-end",           /* R2: of the log, verified or not */
	"ack-before-sync",             /* R2: is sent */
	"lower-version-obeyed",        /* I4 */
	"adopted-not-durable",         /* I4 */
	"restart-in-old-version",      /* R9: a leader goes on in it */
	"acks-before-config",          /* R9: to whoever led once */
	"shrunk-before-swapped",       /* R4, R6: the smaller configuration is in force at once */
	"late-swap-is-done",           /* R6: is what it is taken for */
	"late-swap-is-failed",         /* R6 */
	"evaluate-before-recovery",    /* R5: after a takeover */
	"evaluate-after-hand-over",    /* R5, R10: before recovery */
	"takeover-after-start",        /* R5: within a second of it */
	"provisional-does-not-count",  /* R7: its Acks are not waited for */
	"join-without-everything",     /* R7: a learner is swapped in too early */
	"old-copy-leads",              /* R9 */
	"old-snapshot-installed",      /* R7: of another incarnation, over a longer log */
	"deposed-but-deaf",            /* R8: a leader does not listen to higher versions */
	"short-log-unnoticed",         /* R11 */
	"lease-too-long",              /* leases: longer than the promise */
	"promise-in-any-version",      /* leases: no exception for another adopted version */
	"yield-forgotten",             /* R12: promises from before it count after it */
	"refused-too-soon",            /* R17: a change that others could make in a moment */
	"lease-during-hand-over",      /* R10: who led is left out, full, and still reads */
	"promise-while-taking-over",   /* leases: no exception for an open takeover */
	"takeover-despite-promise",    /* R5: one that relented leads at once when it has won */
	"claim-despite-promise",       /* leases, R9: an old swap makes a leader at once */
	"blind-repeat",                /* R23: entries are resent although they may still arrive */
	"any-answer-is-progress",      /* R4: an answer to a question restarts the timer */
	"stalled-learner-counts", /* R7: a learner that receives no entries becomes provisional */
	"stream-never-left",      /* R19: an unanswered Append is repeated in the stream */
	"stream-commits-all",     /* R19: an item names the end of the log as committed */
	"stream-renames-entries", /* R19: older entries get the version of their item */
	"removes-without-comparing", /* R20: a restarted replica trusts its disk */
	"grows-without-comparing",   /* R20: ... enough to add a member, which vouches for it */
	"released-without-loss",     /* R20: the UIDVALIDITYs stay */
	"restart-not-noticed",       /* R21: what a follower acknowledged before still counts */
	"discards-silently",         /* R22: committed entries that the leader lacks */
	"resumption-not-recorded",   /* R22: a snapshot replaces them unnoticed */

	/* The server's (tests/soak/mistakes.py). */
	"pop3-deletion-forgotten", /* QUIT succeeds without the expunge */
	"expunge-keeps-usage",     /* the message still counts toward the quota */
	"lmtp-leaks-descriptors",  /* in each session */

	/* Those that the simulated driver, disk and etcd make. */
	"no-dedup",                       /* an op that is repeated is evaluated again */
	"stream-version-assumed",         /* R19: an item is taken to be of the receiver's */
	"older-numbers-taken",            /* of ops, after newer ones */
	"lease-before-pin",               /* is looked at, instead of after it */
	"mark-within-the-log",            /* R11: it is lost with what it speaks of */
	"any-clean-stop-counts",          /* R20: also that of a replica that was not verified */
	"stale-reads-of-etcd",            /* are taken for current */
	"swap-does-not-compare",          /* but sets */
	"restarted-nodes-report-nothing", /* when etcd has lost everything */
	"recoveries-count-from-reports",  /* their versions: nobody may have heard of the last */
	NULL,
};

#if TIDEMARK_HOOKS

static const char *active;

static const char *known(const char *name)
{
	for (size_t i = 0; mistake_names[i] != NULL; i++)
		if (strcmp(mistake_names[i], name) == 0)
			return mistake_names[i];
	return NULL;
}

bool mistake_active(const char *name)
{
	if (active == NULL)
		return false;
	assert(known(name) != NULL); /* not in the list above? */
	return strcmp(active, name) == 0;
}

bool mistake_set(const char *name)
{
	active = name == NULL ? NULL : known(name);
	return name == NULL || active != NULL;
}

#else

bool mistake_set(const char *name)
{
	return name == NULL;
}

#endif
