/* owner.h: the single-writer role of a loop: its partitions, and what they share: batches,
 * scratch memory, the way to the log writer, the flusher and the readers.
 * Thread: the loop's own, if nothing else is said. */
#ifndef REPLICATION_PARTITION_OWNER_H
#define REPLICATION_PARTITION_OWNER_H

#include "proto/op.pb-c.h"
#include "proto/record.pb-c.h"
#include "replication/partition/disk_news.h"
#include "replication/partition/gather.h"
#include "replication/partition/partition.h"
#include "storage/change/batch.h"
#include "storage/change/flag_groups.h"

struct loop;
struct node;

/* Tables with a row for each recent client are scanned only once in so many ticks. */
enum { OWNER_SWEEP_TICKS = 10 };

/* Ops that are held, so that many leave together (owner_gather.c). */
struct company {
	struct gather gather;
	struct partition *held;   /* with ops that wait for company */
	uint32_t held_ops;        /* so many */
	bool leaves;              /* what was held is being evaluated */
	struct fine_timer *timer; /* NULL: the node is alone, and nothing is held */
};

struct owner {
	/* Fixed at open. */
	struct node *node;
	struct loop *loop;
	unsigned index;

	struct partition **partitions; /* by id; NULL: another loop's */
	struct partition *ready;       /* have something to do in LOOP_EVALUATE */
	struct batch_pool pool;
	struct flag_groups groups[4]; /* scratch of one evaluation */
	struct batch *logged;         /* came back from the log writer, to be published */
	struct batch *logged_last;
	size_t pages_bytes;          /* about, of all loaded mailboxes */
	struct remote_table *remote; /* jobs that came in frames */
	struct sign_outs *sign_outs; /* that are said again */
	uint64_t ticks;
	struct arena arena;   /* of one answer at a time */
	struct arena applied; /* of the log entry that is being applied */
	struct streams *streams;
	struct forwarding *forwarding; /* NULL: the node is alone */
	struct loop_timer *tick;
	struct loop_timer *replica_tick; /* NULL: the node is alone */
	struct company company;
	uint64_t commits, commit_ms; /* the batches since the last replica tick, and their time */
	struct disk_news disk;       /* the first loop's */
};

struct owner *owner_new(struct node *n, struct loop *l);
void owner_free(struct owner **o);

/* It has ops, reads or a change of state to look at in this turn. */
void owner_ready(struct owner *o, struct partition *p);
uint64_t owner_now_ms(const struct owner *o);
/* The log writer gave it back; it is published in LOOP_PUBLISH. */
void owner_logged(struct owner *o, struct batch *b);
/* Hold ops from now on; before the loop runs. */
void owner_gather(struct owner *o);
/* Shall the ops of p wait for company? If so they are evaluated when the loop lets all go. */
bool owner_holds(struct owner *o, struct partition *p);
/* The ops of `b` are being answered, while `waiting` others of the same partition wait for them. */
void owner_answered(struct owner *o, const struct batch *b, uint32_t waiting);
/* At the end of LOOP_EVALUATE: evaluate what was held, if it is time. */
void owner_let_go(struct owner *o);
/* The node has others (node->peers): its replicas tick. Before the loop runs; thread: main. */
void owner_meet_peers(struct owner *o);
/* A round of heartbeats was answered: reads that waited for it look again. */
void owner_on_round(struct owner *o);
/* The node stops: hand over and leave what there is. Returns how many partitions still hold it;
 * each tick tries on, ask again. */
unsigned owner_leave(struct owner *o);
/* Nobody waits for the disk any more: answer all that is outstanding, now. */
void owner_abandon(struct owner *o);
/* Three, of the loop's; whoever uses them clears them first. */
struct flag_groups *owner_flag_groups(struct owner *o);
#endif
