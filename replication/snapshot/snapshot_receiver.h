/* snapshot_receiver.h: one stream of a partition's rows from its leader (S9, R7): written down
 * under a generation of its own, which nobody reads, and compared with what was sent.
 *
 * In the flow: pieces -> snapshot.c -> [receiver] -> state/ -> SNAPSHOT_ASIDE -> installer.
 *
 * Pieces are taken in their order only, and as many as the window allows; what is not next is
 * dropped and asked for again. What it wrote goes when it ends, or at the next start.
 * Pieces of the search index are imported (index_copy.h); if that fails, the transfer continues.
 *
 * Thread: the partition's loop; steps run on reader threads. */
#ifndef REPLICATION_SNAPSHOT_SNAPSHOT_RECEIVER_H
#define REPLICATION_SNAPSHOT_SNAPSHOT_RECEIVER_H

#include "replication/snapshot/snapshot_wire.h"
#include "replication/snapshot/snapshot_work.h"
#include "storage/kv/keys.h"

struct snapshot_receiver;
struct index_import;

enum snapshot_event {
	SNAPSHOT_ASIDE,  /* whole, verified and durable: snapshot_receiver_rows() */
	SNAPSHOT_FAILED, /* damaged, or the sender is silent: end it */
	SNAPSHOT_GONE,   /* ended, and what it wrote is deleted: free it */
};

struct snapshot_receiver_options {
	struct snapshot_ways ways;
	node_id from;
	struct snapshot_id id;
	uint64_t now_ms;
	/* On the loop; it may call anything here. */
	void (*event)(void *data, enum snapshot_event event);
	void *data;
};

/* NULL: SNAPSHOT_RECEIVING_MAX are under way. */
struct snapshot_receiver *snapshot_receiver_new(const struct snapshot_receiver_options *o);
/* Delete what it wrote, then SNAPSHOT_GONE, from a later call. */
void snapshot_receiver_end(struct snapshot_receiver *r);
/* It has gone, or was given away. Accepts NULL, leaves NULL. */
void snapshot_receiver_free(struct snapshot_receiver **r);
/* No step is under way and none will be: let go of what is the store's. Thread: any. */
void snapshot_receiver_stop(struct snapshot_receiver *r);

/* p->id is its id. */
void snapshot_receiver_take(struct snapshot_receiver *r, const struct snapshot_piece *p,
			    uint64_t now_ms);
void snapshot_receiver_tick(struct snapshot_receiver *r, uint64_t now_ms);

struct snapshot_id snapshot_receiver_id(const struct snapshot_receiver *r);
/* Once it lies aside: what to install. Then the rows are the caller's. */
bool snapshot_receiver_is_aside(const struct snapshot_receiver *r);
struct pgen snapshot_receiver_rows(const struct snapshot_receiver *r, struct log_pos *ret);
/* Returns the imported search index for the caller to end, or NULL. */
struct index_import *snapshot_receiver_take_index(struct snapshot_receiver *r);
/* Returns why a search index that was sent could not be imported, or OK. */
int snapshot_receiver_index_result(const struct snapshot_receiver *r);
int snapshot_receiver_result(const struct snapshot_receiver *r); /* why it failed */
int snapshot_receiver_percent(const struct snapshot_receiver *r);

/* Tell who sends this stream something, without a receiver. */
void snapshot_credit_send(const struct snapshot_ways *w, node_id to,
			  const struct snapshot_credit *c);

#endif
