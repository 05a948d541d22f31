/* place_order.h: what the placer tells the leader of a partition (PEER_PLACE), and what the leader
 * does about it. Pure.
 *
 * An order says what the partition should come to, not what to do: the leader looks at its own
 * configuration and takes the next step towards it, one at a time. An order for another version
 * than the leader's is old, and is dropped; the placer repeats what is still to be done. */
#ifndef REPLICATION_PLACEMENT_PLACE_ORDER_H
#define REPLICATION_PLACEMENT_PLACE_ORDER_H

#include "replication/placement/place.h"
#include "storage/base/bytes.h"

struct place_order {
	uint64_t version; /* of the configuration for which it was thought out */
	node_id leader;   /* who should lead; 0: who leads is not to be changed now */
	unsigned count;
	struct {
		node_id node;
		bool ready; /* it is there, and can be taken on now */
	} wanted[PLACE_COPIES_MAX];
	bool is_learner_aside; /* R24; is not sent, because each node knows it */
};

/* Wire format 1, big-endian: version (8) | leader (4) | count (1) | count times: node (4), ready
 * (1). Unknown bytes after that are ignored. */
enum { PLACE_ORDER_BYTES = 8 + 4 + 1 + PLACE_COPIES_MAX * (4 + 1) };

/* Returns how many bytes it takes. */
size_t place_order_put(uint8_t out[static PLACE_ORDER_BYTES], const struct place_order *o);
/* ERR_BAD_INPUT: too short, or it wants nobody, somebody twice, or a leader that it does not want.
 */
int place_order_take(struct span bytes, struct place_order *ret);

enum place_step_kind {
	PLACE_NOTHING,   /* it is so, or nothing can be done now */
	PLACE_TAKE_ON,   /* R7 */
	PLACE_LEAVE_OUT, /* a member, or a learner */
	PLACE_HAND_OVER, /* R10 */
};
struct place_step {
	enum place_step_kind kind;
	node_id node;
};

/* The next step from `c`, whose leader asks: take on who is missing and ready; when nobody is
 * missing any more, leave out who is not wanted, and hand over. While a learner is on its way
 * nothing else happens, unless it is not wanted, or not there any more while another is. One that
 * is aside may stay a learner for long, and permits handovers. */
struct place_step place_next(const struct configuration *c, const struct place_order *o);

/* ---- penalties (G10, G12) ---- */

/* How a leader sees the nodes, including itself. */
struct place_penalties {
	unsigned (*penalty)(const void *data, node_id node);
	/* Returns true if the follower is settled and able to lead. */
	bool (*may_win)(const void *data, node_id node);
	const void *data;
};

/* Returns the follower with the lowest penalty below the leader's, or 0. The search starts at
 * another follower in each partition, which spreads the leaderships. */
node_id place_better_leader(const struct configuration *c, partition_id p,
			    const struct place_penalties *view);

/* ---- too few members for changes ---- */

/* Who was a member when, as one replica has seen it, or its configurations say: the later, the less
 * it lacks. */
enum { PLACE_MEMORY_MAX = 2 * (FOLLOWERS_MAX + 1) };
struct place_memory {
	uint64_t version; /* the newest that was seen */
	struct {
		node_id node;
		uint64_t version; /* the newest of which it was a member */
		bool lacks_much;  /* ... and yet, as it turned out since */
	} members[PLACE_MEMORY_MAX];
};
void place_remember(struct place_memory *m, const struct configuration *c);
/* It was taken back, and needs a snapshot: its disk is old or damaged, or it was away for long. It
 * counts again when it has been a member again. */
void place_lacks_much(struct place_memory *m, node_id node);
/* 0: never, long ago, or it needs a snapshot. */
uint64_t place_was_member(const struct place_memory *m, node_id node);

/* Then only this decides who joins, and no order does: two that decide undo each other. Nor does
 * one for a while after it: a new version begins with the hope that nobody is lost. */
enum { PLACE_RESCUED_MILLISECONDS = 5000 };
struct place_rescue {
	const struct place_memory *memory;
	const struct place_order *order; /* or NULL: the placer may have died with who is missing */
	bool (*is_usable)(const void *data, node_id node); /* runs, has room, does not leave */
	const void *data;
	/* It is there, and answers nothing: the last choice. Or NULL. */
	bool (*is_deaf)(const void *data, node_id node);
};

/* The next step from `c`: who was a member last, if it can be used, also in the place of a learner
 * that lacks more; if there is none, whom the order wants. */
struct place_step place_rescue(const struct configuration *c, const struct place_rescue *r);

#endif
