/* link_proof.h: does what a lane sends arrive? A connection can be lost without a word to either
 * end (a firewall forgets it, a machine's address has moved): TCP goes on to take what is written
 * for as long as its buffer has room, and tells of it after a quarter of an hour. So each node says
 * in its heartbeats, which have a connection of their own, which frame of the peer it has opened
 * last in each of the other lanes. A lane that sent something since, and sees that this does not
 * change for a while, gives its connection up. What is idle costs nothing.
 *
 * In the flow: the peer's link -> its heartbeat -> our heartbeat -> [proof] -> our link. */
#ifndef REPLICATION_TRANSPORT_LINK_PROOF_H
#define REPLICATION_TRANSPORT_LINK_PROOF_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LINK_LARGE_FRAME_BYTES = 9001 }; /* does not fit one packet, not even a jumbo frame (N9) */

/* A data frame of a session: 0 is none, and in one session a later one is greater. */
uint64_t link_mark(uint64_t session, uint64_t counter);

/* Of one peer in one lane; the lane and the heartbeats share it. */
struct link_proof {
	_Atomic uint64_t opened;  /* the peer's newest frame that came; the lane writes it */
	_Atomic uint64_t large;   /* counts its large frames and lone challenges; the same */
	_Atomic uint64_t told;    /* ours, as the peer says; the heartbeats write it, as the next */
	_Atomic uint64_t told_ms; /* when it said so last; 0: it never did, as older versions */
	_Atomic uint64_t heard_since_ms; /* ... and since when it has, without a break */
	_Atomic uint64_t moved_ms;       /* when `told` last changed */
};

/* A frame of the peer was opened. Thread: the lane's. */
void link_proof_opened(struct link_proof *p, uint64_t mark);
/* The peer says what it has. Thread: the heartbeats'. */
void link_proof_told(struct link_proof *p, uint64_t mark, uint64_t now_ms);

/* Returns true if the peer has reported a new frame within LINK_PROOF_MILLISECONDS. Accepts NULL.
 * Thread: any. */
bool link_proof_is_moving(const struct link_proof *p, uint64_t now_ms);

/* What a lane knows of one connection. {0}: nothing was sent. Thread: the lane's. */
struct link_progress {
	bool waits;        /* something was sent that the peer may not have */
	uint64_t sent;     /* the mark of the last frame */
	size_t bytes;      /* of the largest that it may not have */
	uint64_t seen;     /* what the peer had when it was last looked at */
	uint64_t since_ms; /* that has not changed */
	unsigned vain;     /* connections that were given up since all had arrived */
};

void link_progress_sent(struct link_progress *g, uint64_t mark, size_t bytes, uint64_t now_ms);
/* False: it is time to give the connection up. */
bool link_progress_is_fine(struct link_progress *g, const struct link_proof *p);
/* When to look again; UINT64_MAX: not before something is sent. */
uint64_t link_progress_due_ms(const struct link_progress *g, uint64_t now_ms);
/* The connection is another one now; `vain`: because nothing arrived. */
void link_progress_anew(struct link_progress *g, bool vain);

#endif
