/* heartbeat_private.h: what heartbeat.c (the thread) and heartbeat_shared.c (what loops see of it)
 * have in common. For nobody else. */
#ifndef REPLICATION_TRANSPORT_HEARTBEAT_PRIVATE_H
#define REPLICATION_TRANSPORT_HEARTBEAT_PRIVATE_H

#include "replication/transport/heartbeat.h"
#include "replication/transport/heartbeat_state.h"
#include "replication/transport/lane_probe.h"
#include "storage/base/inbox.h"

#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>

struct counter;
struct histogram;

enum { HEARTBEAT_PLACES = 2 * HEARTBEAT_PEERS_MAX }; /* of a hash table that stays half empty */

/* What slow_health.c publishes of a node, as in struct slow_status. Anyone reads. */
struct slow_shared {
	/* Loop 0 writes. */
	_Atomic uint64_t zone;
	_Atomic bool is_set_aside;

	/* The thread writes. */
	_Atomic enum slow_state state;
	_Atomic bool is_aside;
	_Atomic uint32_t delay_ms, others_ms;
	_Atomic uint64_t since_ms;
};

struct heartbeat_peer {
	/* Fixed. */
	node_id node;

	/* The thread writes, anyone reads. */
	_Atomic bool present;
	_Atomic bool removed;                            /* it was present */
	_Atomic bool stopped;                            /* it says so, with all it leads */
	_Atomic bool leaving;                            /* it says so */
	_Atomic bool full;                               /* its disk, as it says */
	_Atomic bool scarce;                             /* ... or nearly */
	_Atomic unsigned more_channels[HEARTBEAT_LANES]; /* that it has, after the first */
	_Atomic unsigned lane_report;                    /* its newest (lane_health.c) */
	_Atomic enum lane_state lane_states[LANES];      /* from this node to it */
	_Atomic enum link_state link_state; /* link_health.h, as are the next three lines */
	_Atomic unsigned link_penalty;
	_Atomic bool is_unsettled, is_outcast;
	_Atomic uint64_t bad_since_ms, alive_ms;
	_Atomic uint64_t silent_since_ms;
	_Atomic uint64_t sieve_ms;    /* when it last reported Sieve; 0: it has none */
	_Atomic uint64_t unheard_ms;  /* when it was added; 0 after its first beat */
	_Atomic uint64_t promised_ms; /* until when we promised */
	_Atomic uint64_t counted_ms;  /* HB4: of partitions that are not excepted */
	_Atomic uint64_t round_trip_ms, best_round_trip_ms; /* as in `state` */
	_Atomic uint64_t *excepted; /* per partition: counted_ms + 1, or 0: not excepted */
	/* Per partition, as it says: version << 2 | is its copy gone << 1 | has it stopped; or 0.
	 */
	_Atomic uint64_t *named;

	struct slow_shared slow;

	/* The thread and the lanes (link_proof.h). */
	struct link_proof proofs[HEARTBEAT_LANES][TRANSPORT_CHANNELS_MAX];

	/* Under the lock. */
	bool met;
	struct boot_id boot;

	/* The thread only. */
	struct heartbeat_state state;
	bool beat_due;
	bool round_due; /* the next beat is of a round */
	uint64_t round; /* number of a round's beat that is not answered yet; 0: none */
	bool answer_due;
	struct heartbeat_frame heard; /* the newest beat, while its answer is due */
	GArray *excepted_now;         /* partitions with an entry in `excepted`, sorted */
	GArray *named_now;            /* and in `named` */
	bool silent;
	uint64_t redial_ms;
	struct lane_probe probes[LANES];
	struct link_verdict verdict;
	struct slow_report slow_report; /* of its newest beat */
	bool reports_large;             /* its beats count our large frames: */
	uint64_t large_told[HEARTBEAT_LANES][TRANSPORT_CHANNELS_MAX];
};

/* A partition that we lead. */
struct heartbeat_name {
	partition_id partition;
	uint64_t version;
	enum heartbeat_lead lead;
	unsigned count;
	node_id members[HEARTBEAT_MEMBERS_MAX];
};

/* Of one loop. */
struct watch_loop {
	_Atomic uint64_t answered;  /* number of the newest probe that the loop has taken */
	_Atomic uint32_t waited_ms; /* by that probe; 0 once the thread has read it */
	uint64_t asked;             /* the thread only, as is the next */
	uint64_t asked_ms;
};

struct heartbeat {
	uint32_t magic;

	/* Fixed at open; any thread may read. */
	struct heartbeat_options o;
	int wake_fd;
	pthread_t thread;
	bool started;
	bool has_sieve;

	/* Shared. */
	struct inbox inbox;
	_Atomic bool stopping;
	_Atomic bool leaving; /* we say so */
	_Atomic bool round_wanted;
	_Atomic bool has_all_partitions; /* slow_health_set_lacking() */
	struct slow_shared slow;
	_Atomic(struct heartbeat_peer *) peers[HEARTBEAT_PLACES]; /* never taken out */
	pthread_mutex_t lock; /* names, peer_count, boots; never held across I/O */
	GArray *names;        /* struct heartbeat_name, sorted by partition */
	unsigned peer_count;

	/* The partitions' loops write, anyone reads. */
	_Atomic uint64_t *marks;    /* per partition: adopted << 1 | open */
	_Atomic uint64_t *named_ms; /* per partition: HB5; 0: not named, or stopped */

	/* The thread only. */
	struct link *link;
	struct heartbeat_tick tick;
	uint64_t clear_ms; /* nothing that happened before is held against anybody */
	uint64_t probe_ms;
	struct watch_loop *loops;
	struct histogram *round_trip;
	struct counter *late;
	struct lane_verdict verdicts[LANES];
	unsigned heard_peers;
	bool judges_links; /* FEATURE_BAD_LINKS applies */
	struct link_survey survey;
	struct slow_verdict slow_verdict;

	/* The thread writes, anyone reads. */
	_Atomic bool stopped;     /* we are stuck, and say so */
	_Atomic uint64_t well_ms; /* no more since then: whoever heard it may have taken over */
	_Atomic uint64_t ticked_ms;
	_Atomic unsigned lane_faults;    /* this node's, as in a lane report */
	_Atomic unsigned lowest_penalty; /* of this node and the peers that it hears */
	_Atomic bool has_blocked_lane;   /* to or from any peer */
	_Atomic unsigned link_penalty;   /* as in `survey`, as is the next */
	_Atomic bool is_outcast;
	_Atomic enum slow_refusal slow_refusal;
	_Atomic bool has_slow_node_aside; /* this one or a peer */
};

/* NULL: it was never in the map. Thread: any. */
struct heartbeat_peer *heartbeat_peer_of(const struct heartbeat *h, node_id node);
/* As above, or a new one. NULL: there are HEARTBEAT_PEERS_MAX. Thread: any. */
struct heartbeat_peer *heartbeat_peer_make(struct heartbeat *h, node_id node);
void heartbeat_peer_free(struct heartbeat_peer *p); /* accepts NULL */

/* ---- what frames say of all this; thread: the heartbeats' ---- */

/* What we lead together with the peer, for a beat whose send time was read before (HB5). */
void heartbeat_list_names(struct heartbeat *h, node_id peer, struct heartbeat_list *ret);
/* Of what the peer's beat named, what we promise nothing for. The promise was noted (HB3). */
void heartbeat_list_exceptions(const struct heartbeat *h, const struct heartbeat_list *named,
			       struct heartbeat_list *ret);

/* ---- lane_health.c; thread: the heartbeats' ---- */

/* Evaluates the probes of all peers, and sends those that are due. */
void lane_health_tick(struct heartbeat *h, uint64_t now_ms);
/* Returns the lane report for the next beat to the peer. */
unsigned lane_health_report(const struct heartbeat *h, const struct heartbeat_peer *p);
/* Forgets the proofs of a peer that has restarted or was removed. */
void lane_health_restart(struct heartbeat_peer *p);

/* ---- link_health.c; thread: the heartbeats' ---- */

/* Updates the verdicts. `is_late`: this tick is. `is_slow`: a loop or a sync is taking long. */
void link_health_tick(struct heartbeat *h, uint64_t now_ms, bool is_late, bool is_slow);
/* Completes a beat whose channels are filled in. */
void link_health_put_beat(const struct heartbeat *h, const struct heartbeat_peer *p,
			  struct heartbeat_frame *beat);
void link_health_take_beat(struct heartbeat_peer *p, const struct heartbeat_frame *beat);
/* Completes the answer to p->heard. */
void link_health_put_answer(const struct heartbeat *h, const struct heartbeat_peer *p,
			    struct heartbeat_frame *answer);
/* The answer must have been taken into p->state. */
void link_health_take_answer(const struct heartbeat *h, struct heartbeat_peer *p,
			     const struct heartbeat_frame *answer);
/* Drops the verdict on a peer that was removed. */
void link_health_forget(struct heartbeat_peer *p);

/* ---- slow_health.c; thread: the heartbeats' ---- */

/* Updates the verdict. This tick is `late_ms` overdue. */
void slow_health_tick(struct heartbeat *h, uint64_t now_ms, uint64_t late_ms);

/* ---- publishing; thread: the heartbeats' ---- */

void heartbeat_publish_promise(struct heartbeat_peer *p);
void heartbeat_publish_silence(struct heartbeat_peer *p);
/* An answer was taken into p->state. */
void heartbeat_publish_answer(const struct heartbeat *h, struct heartbeat_peer *p);
/* A beat was: what it says of partitions is in *l. */
void heartbeat_publish_beat(const struct heartbeat *h, struct heartbeat_peer *p,
			    const struct heartbeat_list *l);
/* The peer has restarted or is gone: nothing counts any more. */
void heartbeat_publish_nothing(struct heartbeat_peer *p);
/* Who it is now; NULL: it is gone. */
void heartbeat_publish_boot(struct heartbeat *h, struct heartbeat_peer *p,
			    const struct boot_id *boot);

#endif
