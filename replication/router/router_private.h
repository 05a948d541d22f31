/* router_private.h: the router's inside; for router*.c alone. */
#ifndef REPLICATION_ROUTER_ROUTER_PRIVATE_H
#define REPLICATION_ROUTER_ROUTER_PRIVATE_H

#include "replication/partition/peer_frame.h"
#include "replication/partition/shared.h"
#include "replication/router/feed_cache.h"
#include "replication/router/map.h"
#include "replication/router/router.h"
#include "replication/router/router_loop.h"
#include "storage/base/limits.h"

#include <glib.h>

enum {
	ROUTER_TICK_MILLISECONDS = 250,
	ROUTER_CLUSTER_TICK_MILLISECONDS = 50,
	ROUTER_REPEAT_MILLISECONDS = 1000, /* an op or a read without a sign of life */
	ROUTER_LOSSY_MILLISECONDS = 20,    /* both, where losses are made on purpose */
	ROUTER_REFUSED_MILLISECONDS = 100, /* by who does not lead, and nobody else is known */
	ROUTER_WAIT_MILLISECONDS = SESSION_OP_DEADLINE_SECONDS * 1000,
	ROUTER_CARRIERS_MAX = 8,
};

struct router {
	/* Fixed. */
	struct node *node;
	struct loop *loop;
	unsigned index;
	void *front;
	const struct change_sink *sink;

	_Atomic unsigned outstanding; /* ops and reads; anyone reads */
	struct op_call *ops;          /* outstanding */
	struct read_call *reads;      /* likewise */
	GHashTable *ops_by_request;   /* those that went out in frames */
	GHashTable *reads_by_request;
	uint64_t long_frame_ms; /* when a frame of a long response last arrived */
	uint64_t ops_due_ms;    /* no op has to be repeated before this time */
	GHashTable
		*watches; /* struct router_watch, of other loops' mailboxes; see router_watch.c */
	uint64_t renew_watches_ms; /* when all of them are renewed next */
	bool has_delayed_hints;    /* a watch may have a hint_ms */
	struct map *map;
	struct outage *outages; /* by partition; see router_outage.c */
	uint64_t scan_outages_ms;
	unsigned asked_instead; /* router_whom(): counts */
	unsigned upload_window; /* router_upload_window() */
	uint64_t last_request;  /* begins at random: no other incarnation uses the same */
	uint64_t last_header;   /* op_header.h */
	uint64_t header_seed;   /* of their hashes, so that no client can aim at one */
	struct feed_cache *feeds;
	struct arena arena; /* of one decoded answer at a time */

	/* While a hint is told: the reads that it has caused, and that others may ride on. */
	bool hinting;
	unsigned carrier_count;
	struct read_call *carriers[ROUTER_CARRIERS_MAX];

	/* Answered in LOOP_ANSWER, not from within the call (O1). */
	struct op_call *refused_ops;
	struct read_call *ended_reads;
	struct loop_timer *tick;
	bool look;      /* in LOOP_ANSWER: something may be sent that waited */
	bool abandoned; /* the process ends: nothing is waited for any more */
};

/* The partition, if it is a call away; NULL: it has to be a frame. */
struct partition *router_here(const struct router *r, partition_id p);
/* Where frames about it go, to this node (the loop that owns it) or another. */
struct peer_address router_target(const struct router *r, partition_id p, node_id node);
/* When to ask again who was asked in vain: in this turn, if something newer is known than the
 * version that was `tried`; else after a while. */
uint64_t router_try_again_ms(struct router *r, partition_id p, uint64_t tried);
/* Look at all that waits, in this turn. */
void router_look(struct router *r);
/* Whoever was asked does not lead it, but says who did in this version. False: that is no news. */
bool router_hear(struct router *r, partition_id p, uint64_t version, node_id leader);
/* Whom to ask: who leads. While nothing is heard of that node, or if it was asked last and does not
 * lead (`refused`, 0: nobody; `tried`: the version known then), in turn the others that had the
 * partition, one of whom has taken over or knows who has. 0: nobody is known. */
node_id router_whom(struct router *r, partition_id p, node_id refused, uint64_t tried);
/* Returns true if the leader is unknown, or if it or a follower sends no heartbeats. */
bool router_misses_member(const struct router *r, partition_id p);
/* Returns the longest heartbeat_delay_ms() of the partition's members. */
uint64_t router_heartbeat_delay_ms(const struct router *r, partition_id p);

/* An op or a read without a sign of life for that long is looked after. */
uint64_t router_repeat_ms(const struct router *r);

/* ---- router_op.c ---- */
void router_take_op_result(struct router *r, const struct peer_frame *f);
void router_answer_refused_ops(struct router *r);
void router_tick_ops(struct router *r, uint64_t now_ms);
/* Another node leads the partition, or (`another` is false) the same in a new version: what waited
 * for that is sent when it is looked at. As are the next two. */
void router_move_ops(struct router *r, partition_id p, bool another);
void router_abandon_ops(struct router *r);

/* ---- router_read.c ---- */
void router_move_reads(struct router *r, partition_id p);
void router_abandon_reads(struct router *r);
void router_take_read_frame(struct router *r, const struct peer_frame *f);
void router_take_read_state(struct router *r, const struct peer_frame *f);
/* Answer those that were ended by ourselves. */
void router_answer_ended_reads(struct router *r);
void router_tick_reads(struct router *r, uint64_t now_ms);

/* ---- router_outage.c ---- */
void router_outages_init(struct router *r);
void router_outages_free(struct router *r);
void router_tick_outages(struct router *r, uint64_t now_ms);
/* Records that a request is still unanswered, unless the partition is already suspected. */
void router_suspect(struct router *r, partition_id p, uint64_t now_ms);
/* Records that the partition has answered under its lease. */
void router_note_answer(struct router *r, partition_id p);
void router_note_op_done(struct router *r, partition_id p);
void router_note_op_timeout(struct router *r, partition_id p);
/* Returns when the partition's outage ends a wait, or UINT64_MAX if it has none. */
uint64_t router_give_up_ms(const struct router *r, partition_id p, uint64_t not_before_ms);
/* Returns the patience_ms of a new read. If that is now, the read fails without being sent. */
uint64_t router_read_patience_ms(const struct router *r, partition_id p, uint64_t command_ms);
/* Returns the deadline of a new op, or 0 if it must be refused without being sent. */
uint64_t router_op_deadline_ms(const struct router *r, partition_id p, uint64_t command_ms);

/* ---- router_watch.c ---- */
GHashTable *router_watches_new(void);
void router_tick_watches(struct router *r, uint64_t now_ms);
void router_move_watches(struct router *r, partition_id p);
/* Returns how many of this loop's sessions watch the mailbox. */
unsigned router_watchers(struct router *r, partition_id p, mailbox_id m);
void router_take_hint(struct router *r, const struct peer_frame *f);

#endif
