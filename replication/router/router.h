/* router.h: which partition, who leads it; brings ops and reads there and their answers back.
 *
 * In the flow: session -> [router] -> the owner's loop: a call where the partition is this loop's
 * own, a message to another loop's inbox, encoded frames to another node (with `--route remote`
 * always). One router per loop; everything here is called on its loop only.
 *
 * Invariants: the rules O1 to O3, O11 and O12. */
#ifndef REPLICATION_ROUTER_ROUTER_H
#define REPLICATION_ROUTER_ROUTER_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "replication/coordinator/coordinator.h"
#include "replication/router/change_sink.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/features.h"
#include "storage/base/ids.h"
#include "storage/base/inbox.h"
#include "storage/change/job.h"

struct admission_ticket;
struct loop;
struct partition;
struct router;

/* As a call's command_ms: the command does not wait for a partition that has already been
 * unavailable for a whole deadline (O12). It counts as having arrived long ago. */
enum { ROUTER_IMPATIENT_COMMAND = 1 };

/* An op under way. Embedded in its command; the owner fills the first group and must keep all of
 * it, and what `op` points to, alive and unmoved until change_sink.op_done. {0} before. */
struct op_call {
	/* Filled in by who asks. */
	Tm__Op op;   /* with client, number, account and what; the router sets partition */
	void *owner; /* the front client that asked (server/front/front.h) */
	/* When the client's command arrived, in boot time (O11); 0: the call stands alone. */
	uint64_t command_ms;
	/* Instead of change_sink.op_done and op_late, for what the router's room asks itself; NULL:
	 * those. */
	void (*done)(struct op_call *c, const Tm__OpResult *result);
	void (*is_late)(struct op_call *c);
	/* The read of changes that is likely to follow (W9), with `known`; NULL: none. */
	const Tm__Read *next_read;

	/* While the result is told: the whole answer to `next_read`, or NULL. */
	const Tm__ReadFrame *next_frame;

	/* The router's. */
	struct op_job job;
	struct router *router;
	struct op_call *prev, *next;     /* of all that are outstanding */
	uint64_t request;                /* 0: it went by a call, not in a frame */
	uint64_t deadline_ms;            /* boot time; then it is withdrawn */
	struct admission_ticket *ticket; /* N11; NULL: it is small */
	uint64_t next_try_ms; /* while it waits for admission: when it was last checked */
	uint64_t tried;       /* version of the map by which it was sent the last time */
	node_id asked;        /* whom, then */
	uint16_t attempts;    /* that were handed over */
	bool refused : 1;     /* the last of them: who was asked does not lead */
	bool outstanding : 1;
	bool withdrawing : 1;
	bool late : 1;
	struct { /* of the previous op; see op_header.h */
		uint64_t hash, id, used_ms;
		node_id kept_by; /* 0: no leader is known to remember it */
	} header;
};

/* A read under way; the same rules. */
struct read_call {
	/* account, mailbox or name, known, what; the router sets request and, but for a list of
	 * accounts, partition */
	Tm__Read read;
	void *owner;
	uint64_t command_ms;
	void (*frame)(struct read_call *c, const Tm__ReadFrame *f); /* as `done` of an op */

	struct read_job job;
	struct router *router;
	struct read_call *prev, *next;
	struct partition *here; /* it went to it by a call; NULL: in frames, or it waits */
	/* Equal reads that follow one hint are sent once (W7): the riders wait for the carrier. */
	struct read_call *carrier, *riders, *next_rider;
	node_id asked;        /* whom, the last time */
	uint32_t granted;     /* of `allowed`: the frames that it was told to send */
	uint64_t tried;       /* as of an op */
	uint64_t deadline_ms; /* without any sign of life until then: UNAVAILABLE */
	uint64_t patience_ms; /* An outage does not end it before this time (O11). */
	uint64_t next_try_ms;
	Tm__ReadPosition position; /* after the last frame, if has_position */
	Tm__Outcome ended_as;
	uint32_t got, allowed; /* frames of this request */
	uint32_t missing_seen; /* this one was sent, says the owner, and is not here; 0: none */
	bool outstanding;
	bool cancelled;
	bool cancelling; /* router_read_cancel() is on the stack */
	bool in_frames;
	bool uses_feed;
	bool is_probe; /* of router_outage.c: nobody waits for it */
	bool must_ask; /* nobody is asked just now; at next_try_ms, or when a leader is known */
	bool has_position, vanished_told;
};

void router_op(struct router *r, struct op_call *c);
void router_read(struct router *r, struct read_call *c);

/* The session has told what it got: `frames` more may come (they start with READ_CREDIT_FRAMES). */
void router_read_credit(struct router *r, struct read_call *c, unsigned frames);
/* No more frames are wanted; the one with `end` still comes, but never from within the call. */
void router_read_cancel(struct router *r, struct read_call *c);

/* From now on sink->mailbox_changed is called on this loop when the mailbox has changed beyond
 * `known`. One watch per (loop, mailbox), counted. Register first, ask afterwards. */
void router_watch(struct router *r, const char *account, mailbox_id m, modseq known);
void router_unwatch(struct router *r, const char *account, mailbox_id m);
/* Somebody asked after a hint, and was not answered: hint once more in a second. */
void router_watch_again(struct router *r, const char *account, mailbox_id m);

/* Who asks, as hints name the readers of a mailbox. */
uint64_t router_reader(const struct router *r, const Tm__Asker *asker);

/* XXH64(account) mod P; `account` in lower case and NFC. */
partition_id router_partition(const struct router *r, const char *account);
/* The account of "anyone" or of a group in a partition (node_system_account()); NULL: there is no
 * such partition. */
char *router_system_account(const struct router *r, unsigned partition, const char *identifier);
/* How many there are, numbered from 0. */
unsigned router_partitions(const struct router *r);
/* As far as this loop's map knows; 0: its leader is unknown. Thread: any. */
node_id router_leader(const struct router *r, partition_id p);
/* The first from this number on that this node leads; router_partitions(): none. */
unsigned router_next_led(const struct router *r, unsigned from);
/* Returns true if large ops for the partition wait only because the network is busy (N11). */
bool router_is_throttling(const struct router *r, partition_id p);
/* Returns whether this node leads the partition and this loop receives its notices. */
bool router_owns(const struct router *r, partition_id p);
/* Do all nodes know it (D5)? Thread: any. */
bool router_knows(const struct router *r, enum feature f);
/* Does what happens get into the accounts' history? */
bool router_remembers(const struct router *r);
/* Returns the loop of this node that owns the account's partition, or -1 with `--route remote`. At
 * SELECT a connection moves there, even if another node leads: that loop runs the channel to the
 * leader's loop (N7), so ops and results share the frames of its streams. */
int router_owner_loop(const struct router *r, const char *account);
/* Returns whether this node leads the account's partition, as far as this loop knows. */
bool router_leads_account(const struct router *r, const char *account);

#endif
