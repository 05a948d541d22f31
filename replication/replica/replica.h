/* replica.h: one partition's part in the replication protocol (R1 to R24), pure: no threads, clock,
 * sockets or disk. Whoever drives it (replication/partition/partition_replica.c; tests/sim) hands
 * in one thing that happened (struct replica_input), and carries out what stands in struct
 * replica_out afterwards, in the order of its fields.
 *
 * Where the rules stand, each marked by its name:
 *	replica.c           start, the dispatch, adopting, R8, R9
 *	replica_leader.c    R1, R3, R4, R5 (from the swap on), R12 to R17, R21, R23
 *	replica_follower.c  R2, R3 (a member learns what is committed), R5 (until the swap)
 *	replica_swap.c      R6
 *	replica_join.c      R7, R10, R11
 *	replica_aside.c     R24
 *	replica_rollback.c  R20, R22
 *	replica_lease.c     leases
 *
 * Invariants, checked after every step by replica_check():
 *   RC1  applied <= committed <= durable <= last
 *   RC2  nothing is proposed before the replica is recovered (R5), and only in its own version (I2)
 *   RC3  the adopted version never falls (I4)
 *   RC4  a damaged replica (R11) does not lead
 *   RC5  what is committed is never dropped, unless it was set aside (I5, R22) */
#ifndef REPLICATION_REPLICA_REPLICA_H
#define REPLICATION_REPLICA_REPLICA_H

#include "replication/coordinator/coordinator.h"
#include "replication/replica/log_versions.h"
#include "replication/replica/replica_lease.h"
#include "storage/base/ids.h"
#include "storage/log/log.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	REPLICA_PEERS_MAX = FOLLOWERS_MAX + 1, /* followers and a learner */
	REPLICA_SENDS_MAX = 2 * REPLICA_PEERS_MAX + 2,
};

/* ---- messages between replicas (wire forms: replica_wire.h, replica_stream.h) ---- */

enum replica_message_kind {
	MESSAGE_APPEND = 1, /* R1: prev, entries, committed, last */
	MESSAGE_ACK,        /* R2: verified, damaged */
	MESSAGE_REFUSE,     /* R2: prev (what was refused), end, committed, damaged */
	MESSAGE_TELL,       /* the configuration, to who may not know it; R22: prev.seq, end */
	MESSAGE_OFFER,      /* R7: the log does not reach back far enough: a snapshot? */
	MESSAGE_REQUEST,    /* R7: yes, as transfer `transfer` */
};

struct replica_message {
	enum replica_message_kind kind;
	node_id from, to;
	/* The sender's; its version is that of the message (I4). A message that has come in a
	 * stream has only the version. */
	struct configuration config;
	bool is_steady; /* R19: the receiver needs only the version, so a stream may carry it */
	struct log_pos prev;
	/* APPEND on its way in: entries prev.seq + 1 ..., contiguous, lent for the step. On its way
	 * out: count 0, and the driver takes (prev.seq, up_to] from the log, as many as fit the
	 * frame; if that is not all, it says so (INPUT_SENT). */
	struct log_entry *const *entries;
	size_t count;
	log_seq up_to;
	log_seq committed;
	log_seq last; /* APPEND: the end of the leader's log */
	log_seq verified;
	struct log_pos end; /* of the follower's log; ACK: only if that is beyond its leader's */
	bool damaged;
	bool helpless; /* TELL, R13: the leader has too few members, and its swap hangs */
	uint64_t transfer;
};

/* ---- what goes in ---- */

/* R20: how the previous run of this replica has ended. */
enum replica_origin {
	ORIGIN_CRASH,      /* or it is not known yet: the disk may be an old copy */
	ORIGIN_CLEAN_STOP, /* the disk has everything that the replica has acknowledged */
	ORIGIN_OUTDATED,   /* the disk does not know of that run (D2) */
};

enum replica_input_kind {
	INPUT_MESSAGE,  /* message: a peer's */
	INPUT_TICK,     /* peers: every REPLICA_TICK_MILLISECONDS */
	INPUT_EXCEPTED, /* peers: what replica_promises() says is published (leases) */
	INPUT_WRITTEN,  /* ticket, adopted, end: of a write that is durable; in their order */
	INPUT_FAILED,   /* the disk failed; the replica stops */
	INPUT_APPLIED,  /* seq: committed entries up to here are applied */
	/* config: read, watched, or what won against our swap; while the replica is STARTING only
	 * what a linearizable read has shown (R9). */
	INPUT_CONFIG,
	INPUT_SWAPPED,       /* config: our swap has succeeded */
	INPUT_SWAP_OPEN,     /* the coordinator does not know yet; told for the record (R6) */
	INPUT_PROPOSE,       /* replica_may_propose() */
	INPUT_SENT,          /* node, seq: the entries that were sent to it end at seq */
	INPUT_HAND_OVER,     /* node: make it the leader (R10) */
	INPUT_TAKE_ON,       /* node: make it a learner (R7) */
	INPUT_LEAVE_OUT,     /* node: a planned swap-out of a follower or a learner */
	INPUT_SNAPSHOT,      /* transfer, pos: has come whole and was verified (R7) */
	INPUT_INSTALLED,     /* pos: is the state and the base of the log now (S9) */
	INPUT_NO_SNAPSHOT,   /* transfer: will not come any more */
	INPUT_NOT_INSTALLED, /* what was wanted by out.install or out.drop did not happen */
	INPUT_TRUNCATED,     /* seq: the log begins behind it (S6) */
	INPUT_UNWANTED,      /* the partition has all its copies without this one (S9, drop) */
	INPUT_ORIGIN,        /* origin: once, before any swap of this incarnation can succeed */
};

struct replica_input {
	enum replica_input_kind kind;
	uint64_t now_ms; /* CLOCK_BOOTTIME, never falls */
	const struct replica_message *message;
	const struct peer_facts *peers; /* of the nodes that replica_peers() names */
	unsigned peer_count;
	/* TICK: when each of config.former was heard last, in its order; 0: it can't help. */
	uint64_t former_heard_ms[FORMER_MEMBERS_MAX];
	uint64_t former_boot[FORMER_MEMBERS_MAX]; /* a leader's TICK: as peer_facts.boot */
	bool full;     /* TICK: this node's disk is; what is written waits until there is room */
	bool scarce;   /* TICK: it is, or soon will be */
	uint64_t zone; /* a leader's TICK: this node's, as peer_facts.zone */
	bool is_aside; /* MESSAGE: the sender is the learner, and is aside (R24) */
	/* MESSAGE: an empty learner gets a snapshot even if the log reaches back to its start. */
	bool prefers_snapshot;
	bool leader_compares; /* UNWANTED: all nodes know FEATURE_ROLLBACK */
	enum replica_origin origin;
	uint64_t ticket;
	uint64_t adopted;
	log_seq end;
	log_seq seq;
	node_id node;
	uint64_t transfer;
	struct log_pos pos;
	struct configuration config;
};

/* ---- what comes out ---- */

/* One write, durable as a whole, in the order of the fields; writes are carried out in the order
 * of their tickets, and each comes back as INPUT_WRITTEN with ticket, adopt and end. */
struct replica_write {
	uint64_t ticket; /* 0: no write */
	uint64_t adopt;  /* 0: none */
	bool begin;      /* drop all entries, the log begins anew behind `base` */
	struct log_pos base;
	bool cut; /* drop the entries above cut_to */
	struct log_pos cut_to;
	struct log_entry *const *entries; /* of the message that came in: take references */
	size_t count;
	bool proposed;  /* the entry out.proposed, which the caller makes, instead of `entries` */
	log_seq end;    /* of the log after it */
	bool keep_mark; /* R11: damaged; the mark stays where it is */
};

/* All zero: nothing. Order of the fields is order of work. */
struct replica_out {
	bool excepted; /* publish replica_promises(), then INPUT_EXCEPTED */
	struct replica_write write;
	struct log_pos proposed; /* R1: INPUT_PROPOSE's entry */
	unsigned send_count;
	struct replica_message sends[REPLICA_SENDS_MAX];
	bool read_config; /* linearizable */
	bool swap;
	struct configuration wanted; /* with swap */
	bool apply;                  /* (from, to], then INPUT_APPLIED */
	log_seq from, to;
	bool stream; /* R7: stream a snapshot to `stream_to`; goes on if it is under way */
	node_id stream_to;
	uint64_t transfer;
	bool install;   /* S9: what came as r->transfer, then INPUT_INSTALLED */
	bool drop;      /* S9: all that there is of it, then INPUT_INSTALLED with pos {0, 0} */
	bool set_aside; /* R22: with `drop`: first keep a copy, after `apply` */
	bool recovered; /* from now on ops may be evaluated, reads served (under the lease) */
	bool deposed;   /* R8: leads no more; what is in flight has an unknown outcome */
	bool damaged;   /* R11: found at start, or by INPUT_ORIGIN */
	bool lost;      /* R11: leads without what is missing, which was acknowledged once */
	bool alarm;     /* it was asked to drop what is committed, and has stopped */
};

/* ---- the state ---- */

enum replica_state {
	REPLICA_STARTING,     /* knows no configuration yet; acknowledges nothing (R9) */
	REPLICA_FOLLOWING,    /* follower, learner, or no member just now */
	REPLICA_CLAIMING,     /* is named leader, but first wants a version of its own (R9, R11) */
	REPLICA_RECOVERING,   /* leads; everything acknowledged and applied first (R5) */
	REPLICA_LEADING,      /* evaluates ops, serves reads */
	REPLICA_HANDING_OVER, /* evaluates nothing any more (R10) */
	REPLICA_STOPPED,      /* its disk failed, or an alarm */
};

/* What a leader knows of a follower or of the learner. */
struct replica_peer {
	node_id node;
	uint64_t boot; /* R21: the incarnation of which all this is known */
	bool learner;
	bool provisional; /* R7: a learner whose Acks and promises count */
	bool damaged;     /* R11: it says so */
	bool answered;    /* R3: has acknowledged something in the current version: */
	log_seq acked;
	bool probing; /* R2: the newest common entry is not known; `sent` is a guess */
	log_seq sent; /* entries up to here are on their way */
	log_seq told; /* the committed seq it was last told */
	uint64_t sent_ms;
	uint64_t asked_ms;   /* R23: when it was last sent a question or a probe */
	uint64_t waiting_ms; /* R4: since when it has made no progress; 0: it owes nothing */
	bool spared;         /* ... and this node was away itself, so it was given longer */
	bool stalls;         /* R7: its last answer showed no progress */
	bool met;            /* it has answered something since it was taken on */
	bool far;            /* R7: the log does not reach back to what it has */
};

/* R6: a swap whose outcome is not known. */
struct open_swap {
	bool open;
	uint64_t since_ms;
	struct configuration wanted;
};

struct replica {
	/* Fixed at start. */
	node_id self;
	uint64_t boot;
	unsigned min_insync;
	unsigned rotation; /* R5: the partition's index among those of its loop */
	uint64_t started_ms;

	enum replica_state state;
	bool damaged;                /* R11 */
	log_seq mark;                /* ... until it has acknowledged this */
	uint64_t repair_ticket;      /* ... Acks wait for this write of the repair; 0: none */
	node_id heir;                /* R9: would lead, and who has shown to have more; 0: nobody */
	bool accept_loss;            /* ... or nobody else has it, and people say: go on */
	uint64_t began;              /* the version that it found at its start */
	bool vouched;                /* R9: it has been shown since to lack nothing */
	uint64_t outdone_ms;         /* ... or when that it lacks something; 0: never */
	struct configuration config; /* version 0: not known yet */
	uint64_t adopted;            /* I4; in force at once, ... */
	uint64_t adopted_durable;    /* ... but nothing that follows from it leaves before */
	uint64_t adopted_ms;
	bool promised; /* leases: before it adopted this, somebody may have been promised something
			*/
	struct open_swap swap;
	uint64_t swap_counter;

	/* Disks that were rolled back. */
	enum replica_origin origin;
	bool compared;             /* R20: its log with that of another member, since its start */
	bool diverged;             /* R22: it has committed entries that the partition has lost */
	uint64_t contained_in;     /* ... or the leader of this version has shown to have them */
	uint64_t resumes_after;    /* R22: the first entry above this version is to be recorded, */
	struct resumption resumed; /* ... and is this one, until the configuration has it */

	/* The log. */
	log_seq durable;
	log_seq committed;
	log_seq applied;     /* handed out and done */
	log_seq applying;    /* handed out */
	uint64_t ticket;     /* of the newest write */
	uint64_t cut_ticket; /* until this write is durable ... */
	log_seq cut_to;      /* ... no older one proves more than this */

	/* Time. */
	uint64_t now_ms;
	uint64_t tick_ms;     /* the last one */
	uint64_t timers_ms;   /* nobody is suspected for what was before it */
	uint64_t read_ms;     /* when the configuration was last asked for */
	uint64_t answered_ms; /* when the coordinator was last heard of */
	uint64_t renewed_ms;  /* as a leader: when a version was made for a damaged learner */
	uint64_t cut_off_ms;  /* would take over, but hears too few: since when; 0: no */

	uint64_t full_ms; /* since when this node's disk is full; 0: it is not */

	/* Following. */
	uint64_t idle_ms;         /* R5: since when its leader is heard, and does not lead */
	uint64_t withheld_ms;     /* ... since when it is promised nothing for that */
	uint64_t helpless_ms;     /* R13: when its leader said so; leading: when it said so */
	bool taking_over;         /* R5: suspects the leader; promises nothing */
	bool relents;             /* R5: ... but it is back, and the swap open: promises again */
	log_seq beyond;           /* R9: where the log ends, if its leader's is shorter; else 0 */
	uint64_t lacks_ms;        /* ... since when it lacks what is committed; 0: it does not */
	log_seq verified;         /* R2: by the leader's Appends in the current version */
	log_seq acked;            /* R2: of that, what was said */
	log_seq known;            /* R3: committed, as far as was verified */
	log_seq committed_before; /* when it adopted a version while it ran: its leader has that */
	log_seq leaders_last;     /* the end of its log, in the first Append of this version */
	bool owes_ack;            /* when what is on its way to the disk is durable */
	bool owes_refusal;
	struct log_pos refused;
	bool owes_tell;
	bool met; /* its leader knows that it leads this version, as far as that concerns us */
	uint64_t told_ms;
	uint64_t transfer; /* R7: drawn in this incarnation; 0: none */
	uint64_t transfers;
	bool installing;

	/* Leading. */
	struct replica_peer peers[REPLICA_PEERS_MAX];
	unsigned peer_count;
	bool yields;       /* R12: too few are left; others may take over at once */
	bool cramped;      /* R16: too few can write to their disks, and nobody else may lead */
	uint64_t alone_ms; /* since when */
	uint64_t few_ms;   /* since when too few can make changes, and will soon; 0: enough can */
	bool crowded;      /* R4: some followers are full, and the others nearly */
	bool roomless;     /* ... since the disks of all others are full */
	bool has_heirs;    /* without this node there are enough for changes */
	uint64_t lease_from_ms; /* promises from before it yielded count no more */
	uint64_t leased_ms;     /* when the lease was last seen to hold */
	uint64_t leads_ms;      /* since when, in whichever version */
	node_id passed_over; /* R17: the last learner that lost its place without an answer ... */
	uint64_t passed_over_ms;    /* ... when */
	uint64_t pass_after_ms;     /* ... and when the next one may, after that */
	unsigned passed_over_again; /* ... and how often before, one after the other */
	uint64_t passed_over_boot;  /* its incarnation at that time; 0: not known */
	bool passed_over_restarted; /* it has another incarnation now */
	node_id target; /* R10; before HANDING_OVER: as soon as the coordinator answers */
	uint64_t hand_over_ms;

	/* Last, because it is large and most of it is rarely used. */
	struct log_versions log; /* log.last: proposed, or written down, or on its way there */
};

/* What the disk holds at start, beside the versions of the log's entries. */
struct replica_start {
	node_id self;
	uint64_t boot; /* of this incarnation */
	unsigned min_insync;
	unsigned rotation; /* R5: the partition's index among those of its loop */
	uint64_t now_ms;
	uint64_t adopted; /* the highest version that was adopted; 0: none yet */
	const struct log_versions *log;
	struct log_pos applied;     /* C: what state/ holds; not beyond the end of the log (S8) */
	struct log_pos mark;        /* what this replica once acknowledged */
	log_seq committed;          /* R22: the log is known to be committed up to here; may be 0 */
	enum replica_origin origin; /* if it is known already */
	bool accept_loss;           /* R11: if it is damaged and alone, lead with what is left */
};

void replica_start(struct replica *r, const struct replica_start *s, struct replica_out *out);
/* The only door: one thing that happened. `out` is written as a whole, except the unused sends. */
void replica_step(struct replica *r, const struct replica_input *in, struct replica_out *out);

/* The replica leads its configuration, recovered or not. */
bool replica_leads(const struct replica *r);
/* R20: returns whether the replica has reason to believe that its disk was not rolled back. */
bool replica_is_verified(const struct replica *r);
/* R20: lists the members of which one must answer before this leader serves; returns how many. */
unsigned replica_awaited(const struct replica *r, node_id ret[static FOLLOWERS_MAX]);
/* R5, R12: may an op be evaluated now, and its entry proposed? */
bool replica_may_propose(const struct replica *r);
/* R12: has it the members that a change needs? */
bool replica_has_enough(const struct replica *r);
/* The same, for what needs next to no room: also while too many disks are full. */
bool replica_may_delete(const struct replica *r);
/* R17: changes are refused, and need not wait: it is not only for a moment that too few members are
 * there, or can write. */
bool replica_refuses(const struct replica *r);
/* R15: its own disk is full: do enough others have room, who take over in a moment? */
bool replica_has_heirs(const struct replica *r);
/* R12: so few are there, or can write, that others are to join at once. */
bool replica_lacks_members(const struct replica *r);
/* R7: the learner, if it needs a snapshot; 0: it does not, or there is none. */
node_id replica_far_learner(const struct replica *r);
/* R17: is it, or was it a moment ago, a learner that leaves everything unanswered, so that another
 * one should have its place? One that is up may have to wait for the coordinator (R9). After one
 * the next loses its place later, and then later each time: they may all be waiting. */
bool replica_is_deaf(const struct replica *r, node_id node);
/* Leases: the version of which this replica promises its leader not to take over from it; 0: it
 * promises nothing. A heartbeat that names another version is answered with an exception. */
uint64_t replica_promises(const struct replica *r);
/* Leases: what a heartbeat names for this partition; 0: this node does not lead it. */
uint64_t replica_names(const struct replica *r);
/* The other nodes that it deals with: whose facts a tick needs. At most REPLICA_PEERS_MAX. */
unsigned replica_peers(const struct replica *r, node_id ret[static REPLICA_PEERS_MAX]);

/* When a pin was taken. Version 0: before the replica had recovered; no lease makes that good. */
struct read_point {
	uint64_t version;
	uint64_t at_ms;
};
struct read_point replica_read_point(const struct replica *r, uint64_t now_ms);

/* Leases: may what was pinned at `at` be answered now? The facts are taken after the pin. With
 * `strict` only a round of heartbeats that began after the pin counts. */
bool replica_may_read(const struct replica *r, const struct read_point *at,
		      const struct replica_input *now, bool strict);

#endif
