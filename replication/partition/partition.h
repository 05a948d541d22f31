/* partition.h: one partition at its owner: the single writer.
 *
 * In the flow: ops and reads come in (router.c), wait, are evaluated as one batch while no other
 * evaluated batch is in flight, become one log entry, go to the log writer, and are applied and
 * answered when the entry is committed. Reads are answered from pins, short ones here, long ones
 * by reader threads.
 *
 * Thread: the loop that owns it, if nothing else is said.
 *
 * Invariants: the rules W1 to W4. */
#ifndef REPLICATION_PARTITION_PARTITION_H
#define REPLICATION_PARTITION_PARTITION_H

#include "replication/partition/commit_watch.h"
#include "replication/partition/dedup.h"
#include "replication/partition/gather.h"
#include "replication/partition/log_keep.h"
#include "replication/partition/own_change.h"
#include "replication/partition/tail.h"
#include "replication/placement/place_order.h"
#include "replication/replica/replica.h"
#include "replication/transport/seal.h"
#include "storage/base/err.h"
#include "storage/change/accounts.h"
#include "storage/change/job.h"
#include "storage/change/threads.h"
#include "storage/log/entry.h"
#include "storage/log/entry_group.h"
#include "storage/log/log.h"
#include "storage/log/log_runs.h"
#include "storage/state/flusher.h"

#include <glib.h>

struct batch;
struct owner;
struct janitor;
struct load;
struct log_fetch;
struct node;
struct renumber;
struct snapshot;
struct standby_feed;
struct transport_message;

/* A node that has asked a leader to be left out: in which incarnation, and when. */
struct leave_request {
	node_id node;
	struct boot_id boot;
	uint64_t at_ms;
};

/* What a replica of several tells the heartbeats, and asks of them. */
struct partition_lead {
	/* As it was last published. */
	uint64_t adopted;
	bool open;
	uint64_t names; /* 0: nothing */
	bool yields;
	/* Reads that wait for a round of heartbeats. */
	struct read_point asked;  /* at_ms 0: none waits */
	struct read_point proven; /* what came until then may be answered, in that version */
	uint64_t round_ms;        /* when it was last asked for */
	/* The node stops, or its disk is full: since when it tries to get rid of this partition. */
	uint64_t leaving_ms; /* 0: no */
	uint64_t leave_told_ms;
	struct place_memory memory;
	uint64_t rescued_ms; /* when it last had too few members (place_order.h) */
	uint64_t told;       /* the version that this node's routers were told last */
	/* A leader: the last requests to leave. With only one, it would add and remove two stopped
	 * replicas in turn. */
	struct leave_request left[FORMER_MEMBERS_MAX];
	bool gone; /* it was stopped while it led: the others may take over at once */
};

/* What decides when a stopped replica may start again (partition_restart.c). */
struct partition_restart {
	bool is_wanted;  /* partition_stop() has stopped it in a cluster */
	bool is_reading; /* a loader reads what it starts from */
	uint64_t stopped_ms;
	uint64_t repairs;        /* scrubber_repairs() at the last attempt */
	uint64_t written_ticket; /* of the last log write that has come back */
	unsigned open_swaps;     /* that the coordinator has not answered */
};

/* Disks that were rolled back (partition_rollback.c). */
struct partition_rollback {
	bool knows_origin;   /* the replica has had its INPUT_ORIGIN */
	bool is_waiting;     /* R20: as it was last logged */
	bool is_copying;     /* R22: a job writes the copy in aside/ */
	struct log_pos kept; /* where the copy ends that was set aside last */
	uint64_t retry_ms;   /* after a failure, no copy begins before this */
};

struct partition {
	/* Fixed at open. */
	partition_id id;
	struct owner *owner;

	struct accounts accounts;
	GHashTable *system_names; /* read_account.c: identifier -> account in this partition */
	struct dedup *dedup;

	/* Ops and reads that wait for evaluation, for recovery, or for a load. */
	struct op_job *ops_first, *ops_last;
	size_t ops_waiting;
	struct op_job *chunks_first, *chunks_last; /* PutChunks: they wait for no evaluation */
	struct op_job *parked_ops;
	struct read_job *reads_first, *reads_last;
	struct read_job *parked_reads;
	size_t reads_waiting;

	/* Batches in flight, in the order of their seqs. */
	struct batch *flight_first, *flight_last;
	bool evaluated_in_flight;
	struct partition *next_held; /* owner_gather.c */
	bool held;
	uint32_t held_ops;       /* waited when it was looked at */
	struct batch *proposing; /* evaluated, and being given its place by the replica */
	struct batch *unproven;  /* without a change: answered when we surely lead still */

	/* N8: the last entry that went over the bulk lane, for each of replica.peers. */
	log_seq bulk_sent[REPLICA_PEERS_MAX];

	struct tail tail;         /* W3 */
	struct entry_group group; /* of what is applied */
	log_seq apply_next;       /* the first that is not applied */
	bool is_applying_late;    /* R3: committed entries wait for partition_apply_late() */
	struct log_keep keep;
	bool truncating;
	log_seq truncated; /* the log on the disk, up to here at least */
	struct flush_partition flush;
	struct load *loads; /* readers at work for us; each holds the tail from its start */

	/* At start: the log begins anew (S8). */
	bool begin;
	struct log_pos begin_at;
	uint64_t replay_to; /* entries up to here were in the log at start */
	bool accept_loss;
	struct renumber *renumber; /* nothing is served before it is done; NULL: nothing to do */

	struct janitor *janitor;
	struct own_changes own;         /* of the packer */
	uint64_t dedup_lookup_until_ms; /* rule S11 */
	/* Until when what was applied is in state/; and until when it is once `marked` is. */
	uint64_t flushed_ms, marked_ms;
	log_seq marked;
	bool fresh;                   /* has not led since its start, or since an install */
	bool dedup_unreadable;        /* a row could not be read: what it says is not known */
	struct partition *next_ready; /* in one of the owner's lists */
	bool ready;
	struct log_fetch *fetches; /* partition_send.c: readers at the log for a peer */
	struct snapshot *snapshot; /* snapshot.h */
	uint64_t unwanted_ms;      /* since when others have it all; 0: this copy is needed */
	uint64_t made_room_ms;     /* when a copy was dropped for its room; 0: never */
	bool settled;              /* node_partition_settled() was told */
	bool stopped;              /* its log or state is damaged: answers UNAVAILABLE */
	bool abandoned;            /* ... and what was in flight has been answered */

	/* The scrubber and the repair threads write these. */
	_Atomic bool must_truncate;       /* the log has an unreadable entry */
	_Atomic uint64_t paused_until_ms; /* no change is evaluated before; 0: no pause */

	struct standby_feed *standby; /* standby_feed.h */
	struct commit_watch commits;
	struct partition_restart restart;
	struct partition_rollback rollback;
	struct partition_lead lead; /* partition_lead.c */

	/* partition_prefetch() ends within the replica. */
	struct replica replica;
	struct configuration heard;      /* while it was starting */
	struct configuration remembered; /* the newest that it adopted before its start */
};

/* What the disk holds of it at start: `entries` (owned from here) are those above C, in order. */
struct partition_start {
	uint64_t adopted;            /* highest version; 0: none yet */
	struct configuration config; /* the newest that was written down; version 0: none */
	struct log_pos mark;         /* what was acknowledged; beyond the log: damaged (R11) */
	struct partition_values values;
	struct pgen pgen;
	log_seq log_base;     /* the log on the disk begins behind it */
	struct log_runs kept; /* what it has up to C: for others, who may lack it */
	bool begin;           /* the log ends below C and begins anew there (S8) */
	struct log_pos applied;
	bool accept_loss;   /* something may be lost that was acknowledged: serve what is left */
	GPtrArray *entries; /* struct log_entry *, owning */
};

struct partition *partition_new(struct owner *o, partition_id id);
void partition_free(struct partition **p);
/* Reads a partition's rows and log; it may block. ERR_CORRUPT: the rows are unreadable. */
int partition_start_read(struct node *n, partition_id id, struct partition_start *ret);
/* Takes the place of partition_start() if partition_start_read() has met damage. */
void partition_start_stopped(struct partition *p, int rc);
/* Ask the coordinator, adopt, recover. */
void partition_start(struct partition *p, struct partition_start *s);

/* Take an op or a read in. Never answers from within the call. ERR_BUSY: the queue is full, and
 * nothing was taken. */
int partition_offer_op(struct partition *p, struct op_job *j);
int partition_offer_read(struct partition *p, struct read_job *j);

/* One turn of it: evaluate what waits, answer reads. Called by the owner in LOOP_EVALUATE. */
void partition_turn(struct partition *p);

/* ---- the replica among others (partition_replica.c, partition_lead.c) ---- */

/* The coordinator's answer. */
void partition_on_answer(struct partition *p, const struct coordinator_answer *a);
/* A configuration that was heard of: a hint. */
void partition_on_news(struct partition *p, const struct configuration *c);
/* Prefetches what a step of the replica reads. */
void partition_prefetch(const struct partition *p);
/* What another node's replica says, or asks (streams.h, PEER_LEAVE); it stays the caller's. */
void partition_take_message(struct partition *p, const struct replica_message *m);
void partition_take_leave(struct partition *p, const struct transport_message *m);
/* PEER_REJOIN: the sender takes back its request to leave. */
void partition_take_rejoin(struct partition *p, const struct transport_message *m);
/* Wishes to its leader (R7, R10). False: not now, ask again; true: what comes of it stands in the
 * configuration, sooner or later, or it does not. */
bool partition_take_on(struct partition *p, node_id node);
bool partition_leave_out(struct partition *p, node_id node);
bool partition_hand_over(struct partition *p, node_id node);
/* Neither does it leave, nor is its disk full, nor does it hang, nor is it silent. */
bool partition_may_give_to(const struct partition *p, node_id node);
/* R15: is a disk full of those that a change needs? */
bool partition_lacks_room(const struct partition *p);
const struct configuration *partition_config(const struct partition *p);
/* The node is about to stop: lead nothing and be no member, as far as the others allow it. True:
 * so it is. Each tick tries on. */
bool partition_leave(struct partition *p);
/* Every REPLICA_TICK_MILLISECONDS, on a node with others. */
void partition_replica_tick(struct partition *p);
/* R20: returns whether a clean stop may vouch for the replica. Thread: main, after the loops. */
bool partition_is_verified(const struct partition *p);
/* A round of heartbeats was answered. */
void partition_on_round(struct partition *p);
/* snapshot.h calls them. */
void partition_on_snapshot(struct partition *p, uint64_t transfer, struct log_pos pos);
void partition_on_no_snapshot(struct partition *p, uint64_t transfer);
void partition_on_installed(struct partition *p, struct log_pos pos, struct pgen pgen,
			    const struct partition_values *v, int rc);

/* For people. */
struct partition_status {
	struct configuration config; /* while it starts: what it remembers */
	uint64_t adopted;            /* may be higher, if a release that kept only this ran last */
	enum replica_state state;
	log_seq last, committed, applied;
	uint64_t last_version; /* of the last entry */
	bool damaged, stopped, yields, swap_open;
	bool diverged;          /* R22: it has changes that the partition has lost */
	unsigned awaited_count; /* R20: the leader waits for one of these */
	node_id awaited[FOLLOWERS_MAX];
	unsigned lag_count; /* a leader: of each follower, and of the learner */
	struct {
		node_id node;
		uint64_t entries; /* that it has not acknowledged */
		bool answered;
	} lag[REPLICA_PEERS_MAX];
};
void partition_status(const struct partition *p, struct partition_status *ret);

/* What router_door.finish_move has tried is over: if the move is still there, it is tried again
 * after a while. */
void partition_move_tried(struct partition *p, client_id move);

/* It leads the partition, and may answer reads now. */
bool partition_serves(const struct partition *p);

/* The log writer is done with a batch, or with an adopted version. */
void partition_on_logged(struct partition *p, struct batch *b, int rc);
/* A reader has loaded something: what waited looks again. */
void partition_on_loaded(struct partition *p);
/* Reports a quota warning that an earlier leader may have left unsent. */
void partition_report_loaded(const struct partition *p, const struct account *a);
/* Look after what is old: parked jobs, dedup, accounts and pages over the budget. Each second. */
void partition_tick(struct partition *p, uint64_t now_ms);

/* The account, made (not loaded) if it is not in memory. */
struct account *partition_account(struct partition *p, const char *name);

/* The process ends and does not wait for the disk: what is in flight is answered UNKNOWN_FATE, what
 * was not handed over is refused, and nothing is evaluated or applied any more. */
void partition_abandon(struct partition *p);
/* Its state contradicts its log, or cannot be read: it says so and serves nothing any more. */
void partition_stop(struct partition *p, const char *what, int rc);
/* What was to be read of it could not be. If our disk is the reason, and others have it, too, it
 * stops: true. */
bool partition_read_failed(struct partition *p, const char *what, int rc);
bool partition_recovered(const struct partition *p);

#endif
