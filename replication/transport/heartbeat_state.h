/* heartbeat_state.h: what one node knows by heartbeats of its peers (L1): who was heard when, which
 * of its beats were answered, and what the answers except. Pure: time is handed in, in ms of
 * CLOCK_BOOTTIME. One struct heartbeat_state per peer.
 *
 * A beat names what its sender leads together with the peer, (partition, version), and what of it
 * the sender has stopped. The answer to beat n promises not to take over anything of it for 1 s,
 * but for the exceptions that it lists.
 *
 * Invariants:
 *   HB1  answered_ms is the time *at which the beat was sent*, by our clock, of the newest beat
 *        that was answered. It never falls.
 *   HB2  for a partition in `excepted` the newest beat whose answer counts is the one noted there.
 *        The list is sorted by partition. */
#ifndef REPLICATION_TRANSPORT_HEARTBEAT_STATE_H
#define REPLICATION_TRANSPORT_HEARTBEAT_STATE_H

#include "replication/transport/link_verdict.h"
#include "replication/transport/slow_verdict.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A partition in a beat (what the sender leads) or in an answer (what the receiver has adopted). */
struct heartbeat_item {
	partition_id partition;
	uint64_t version;
	bool stopped; /* in a beat: the leader has stopped; others may take over at once (R12) */
	bool gone;    /* ... and its copy with it: it can't follow either */
};

/* Sorted by partition, each once. {0} is empty; free(items). */
struct heartbeat_list {
	struct heartbeat_item *items;
	size_t count;
	size_t capacity;
};
void heartbeat_list_put(struct heartbeat_list *l, struct heartbeat_item item);
void heartbeat_list_free(struct heartbeat_list *l);

/* ---- on the wire ---- */

enum heartbeat_kind { HEARTBEAT_BEAT = 1, HEARTBEAT_ANSWER };
enum { HEARTBEAT_LANES = 2 }; /* control and bulk */
enum { HEARTBEAT_LANE_REPORT_BITS = 6 };

/* kind (1) | number, flags, count as varints | per item: partition (as a difference), version and
 * flags as varints | in a beat: a mark of each lane as a varint. Since FEATURE_BODY_LANE, if a
 * lane has several channels: for each lane the number of further channels and their marks.
 *
 * Since FEATURE_BAD_LINKS, a flag announces two more parts, all varints. After the flags: the
 * link's state, the penalty, the number of suspects and their ids, and in a beat the slow_state
 * with its two flags, and the delays. After each mark: `large`. */
struct heartbeat_frame {
	enum heartbeat_kind kind;
	uint64_t number;      /* of the beat, from 1, in one incarnation of its sender */
	bool stopped;         /* the sender's disk or a loop of it is stuck: it leads nothing */
	bool leaving;         /* the sender is about to stop: it wants to lead nothing more */
	bool full;            /* the sender's disk is full, */
	bool scarce;          /* ... or nearly */
	unsigned lane_report; /* lane_health.c; in the flags, since FEATURE_LANE_PROBES */
	bool has_sieve;       /* the sender runs Sieve scripts; older releases ignore the flag */
	struct heartbeat_list list;
	/* In an answer: the sender's unix time, or 0. It takes the place of a beat's first mark,
	 * which older releases skip. */
	int64_t time;
	/* In a beat: the receiver's newest frame that came in each channel (link_proof.h). */
	bool has_opened;                         /* else it is of an older version */
	unsigned more_channels[HEARTBEAT_LANES]; /* that the sender has, after the first */
	uint64_t opened[HEARTBEAT_LANES][TRANSPORT_CHANNELS_MAX];
	bool has_links; /* otherwise the next three are not sent */
	struct link_report links;
	struct slow_report slow;                                 /* in a beat */
	uint64_t large[HEARTBEAT_LANES][TRANSPORT_CHANNELS_MAX]; /* as in struct link_proof */
};

/* Append it. False: more than `room` bytes. */
bool heartbeat_frame_put(const struct heartbeat_frame *f, size_t room, struct buf *out);
/* 0 or ERR_BAD_INPUT; *list* is the caller's on 0. */
int heartbeat_frame_get(struct span in, struct heartbeat_frame *ret);

/* ---- one peer ---- */

struct heartbeat_exception {
	partition_id partition;
	uint64_t counted_ms; /* send time of the newest beat whose answer counts; 0: none */
};

struct heartbeat_state {
	/* Our beats. */
	uint64_t number; /* of the newest one */
	uint64_t sent_ms[HEARTBEAT_RECENT_BEATS];
	uint64_t answered; /* number; 0: none */
	uint64_t answered_ms;
	uint64_t round_trip_ms; /* of that beat */
	/* The shortest one. It creeps upwards, because the route to the peer may have changed. */
	uint64_t best_round_trip_ms;
	struct heartbeat_exception *excepted;
	size_t excepted_count;
	/* The peer's. */
	uint64_t heard_ms;   /* beat or answer; 0: never */
	uint64_t restart_ms; /* suspicion begins here at the earliest */
	uint64_t beat;       /* the newest of its beats */
	bool stopped;        /* it says so */
	bool leaving;        /* ... and that */
	bool full, scarce;   /* ... and that */
};

/* We know of it from now on. */
void heartbeat_state_init(struct heartbeat_state *s, uint64_t now_ms);
void heartbeat_state_free(struct heartbeat_state *s);
/* The peer runs in another incarnation: what the former said is void. */
void heartbeat_state_restarted(struct heartbeat_state *s, uint64_t now_ms);
/* A beat leaves now; returns its number. */
uint64_t heartbeat_state_send(struct heartbeat_state *s, uint64_t now_ms);
/* An answer came. False: to no recent beat of ours, or older than one that was answered. */
bool heartbeat_state_answer(struct heartbeat_state *s, const struct heartbeat_frame *f,
			    uint64_t now_ms);
/* A beat came. False: it is older than another that came: no answer is due. */
bool heartbeat_state_beat(struct heartbeat_state *s, const struct heartbeat_frame *f,
			  uint64_t now_ms);
/* Our own tick was late: nobody is suspected for what happened meanwhile. */
void heartbeat_state_clear(struct heartbeat_state *s, uint64_t now_ms);
/* Since when none of our beats was answered, as of heartbeat_state_silent_since(). */
uint64_t heartbeat_state_unheard_since(const struct heartbeat_state *s);
/* Since when nothing was heard: the later of heard_ms and restart_ms. */
uint64_t heartbeat_state_silent_since(const struct heartbeat_state *s);
/* The send time of the newest beat whose answer counts for this partition; 0: none. */
uint64_t heartbeat_state_counted(const struct heartbeat_state *s, partition_id p);

/* ---- our own ticks ---- */

struct heartbeat_tick {
	uint64_t due_ms;
};
/* The next tick is due at *due_ms. True: this one came more than HEARTBEAT_LATE_MILLISECONDS
 * late. */
bool heartbeat_tick(struct heartbeat_tick *t, uint64_t now_ms);

#endif
