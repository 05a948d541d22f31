/* read.h: reads at the owner: answered from pins, short ones on the loop, long ones by reader
 * threads, frame by frame under credits (W6).
 * Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_READ_H
#define REPLICATION_PARTITION_READ_H

#include "replication/partition/partition.h"
#include "storage/change/job.h"

/* Is it meant for one node, by its number, whatever that leads? */
static inline bool read_is_for_node(const Tm__Read *read)
{
	return read->what_case == TM__READ__WHAT_NODE && read->node->node != 0;
}

/* Answer a NODE. */
void read_node(const struct partition *p, struct read_job *j);

/* The whole answer to a read that asks for a mailbox's changes alone, in `a` and until the mailbox
 * changes. False: it has to be offered as any read, since it would wait, fail or take several
 * frames. Readers that get the same *view see the same flags. */
bool read_changes_now(struct partition *p, const Tm__Read *read, struct arena *a,
		      Tm__ReadFrame *ret, uint64_t *view);

/* Answer the reads that wait. Part of partition_turn(). */
void read_turn(struct partition *p);
/* What was parked for a load looks again. */
void read_unpark(struct partition *p);
/* Those that waited too long are answered UNAVAILABLE. */
void read_expire(struct partition *p, uint64_t now_ms);

/* The front end has room for more frames, or wants none any more. */
void read_credit(struct partition *p, struct read_job *j, unsigned frames);
void read_cancel(struct partition *p, struct read_job *j);
/* The job goes without an end: the node stops, no thread reads any more. */
void read_drop(struct read_job *j);

#endif
