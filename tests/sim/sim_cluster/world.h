/* world.h: a simulated cluster: real replicas (replication/replica/replica.h) on simulated nodes,
 * with a network, disks, clocks, an etcd, clients and faults that come out of one seed. One
 * partition.
 *
 * Everything happens in events, in the order of their times; an event of a node that is paused
 * waits, one of an incarnation that is dead is dropped. After each event the invariants are
 * checked (check.c). Times are microseconds of the world; a node's clock drifts. */
#ifndef TESTS_SIM_CLUSTER_WORLD_H
#define TESTS_SIM_CLUSTER_WORLD_H

#include "tests/sim/lib/sim_random.h"
#include "tests/sim/sim_cluster/machine.h"

#include "replication/placement/placer.h"
#include "replication/replica/replica.h"
#include "replication/transport/lane_probe.h"
#include "replication/transport/link_verdict.h"
#include "replication/transport/slow_verdict.h"

enum {
	NODES_MAX = 5,
	MS = 1000,
	SECOND = 1000 * MS,
	WAITING_MAX = 64,
	HISTORY_MAX = 4096,
	VERSIONS_MAX = 1024,
	OLD_ACKS = 16,
	BOOTS_REMEMBERED = 64,
	STARVE_ROUND = 5 * SECOND,
};

/* ---- what a node keeps ---- */

/* Entries base.seq + 1 ..., counted references. */
struct sim_log {
	struct log_pos base;
	struct log_entry **entries;
	size_t count, capacity;
};

struct sim_state {
	struct log_pos applied;
	struct machine machine;
};

/* One write on its way to the disk: all of it or nothing of it survives a crash. */
struct sim_write {
	struct replica_write w;
	struct log_entry **entries; /* own */
	bool install;               /* S9 */
	struct sim_state state;
	struct configuration config; /* with w.adopt */
	log_seq committed;
	uint64_t since, done_at;
	uint64_t own_time; /* without the wait for earlier writes */
};

struct sim_disk {
	struct sim_log log;
	uint64_t adopted;
	struct configuration config; /* the newest that was written with it */
	struct sim_state state;
	struct log_pos mark, mark_synced;
	log_seq committed; /* R22: stored with the mark */
	bool damaged;      /* it lost what was acknowledged (R11); the world knows */
	bool old;          /* ... since it was put back from a copy: the node can't know */
	uint64_t boots[BOOTS_REMEMBERED]; /* the newest first */
	uint64_t stopped_boot;            /* R20: it ended cleanly, and was trusted; or 0 */
	bool is_outdated;                 /* D2: etcd knew of a start that `boots` lacked */
	struct sim_write *queue;
	size_t first, end, capacity; /* of the queue */
	uint64_t slow_until, slow_by;
	uint64_t sync_time; /* of every sync in a life of slow_faults.c; 0: the usual one */
};

/* ---- heartbeats ---- */

enum { BEATS_KEPT = 64 };
struct sim_heart {       /* what one node knows of another one */
	uint64_t number; /* of our newest beat */
	uint64_t sent_ms[BEATS_KEPT];
	uint64_t named[BEATS_KEPT];
	uint64_t answered; /* number */
	uint64_t peer_boot, heard_number;
	uint64_t heard_ms;
	bool stuck, full;
	uint64_t stopped_version;
	uint64_t names; /* the version in which it says to lead, or to have stopped */
	uint64_t promise_ms, promise_version;

	/* verdicts.c. One lane stands for both. */
	struct link_verdict verdict;
	struct lane_probe probe;
	uint64_t probes_taken, probes_told; /* of the peer's; of ours, as it reports */
	bool is_blocked_from;
	struct slow_report slow;
};

/* ---- nodes ---- */

struct waiting_op {
	struct op op;
	uint64_t request;
};

struct sim_node {
	node_id id;
	bool up;
	uint64_t boot;
	uint64_t registered; /* the newest incarnation that etcd knows of */
	uint64_t etcd_boot;  /* the same, but only if that one has reached etcd (D2) */
	uint64_t started_ms;
	uint64_t paused_until;
	/* Its loops get no CPU for `starves` of each STARVE_ROUND; its heartbeats do. */
	uint64_t starving_since, starving_until, starves;
	uint64_t full_until;     /* its disk; also through a crash */
	uint64_t etcd_cut_until; /* it alone does not reach etcd */
	uint64_t streams_at;     /* when it learns that the upgrade is finalized (R19) */
	bool draining;
	bool removed; /* by the operator, as lost */
	int64_t clock_offset;
	int drift_ppm;
	struct replica r;
	struct sim_log log; /* in memory: with what is on its way to the disk */
	struct machine machine;
	struct sim_disk disk;
	struct sim_disk copy; /* of `disk`, if has_copy */
	bool has_copy;
	struct sim_heart hearts[NODES_MAX + 1];
	struct link_survey survey;
	struct slow_verdict slow;
	uint64_t syncs, sync_us, probed_at; /* for that verdict */
	uint64_t zone;

	/* Ops: as replication/partition/partition.c. */
	struct waiting_op waiting[WAITING_MAX];
	unsigned waiting_count;
	struct waiting_op batch[ENTRY_CHANGES_MAX];
	struct result results[ENTRY_CHANGES_MAX];
	unsigned batch_count;
	struct change changes[ENTRY_CHANGES_MAX];
	unsigned change_count;
	struct span proposing;
	bool in_flight;
	log_seq flight_seq;

	/* The coordinator's client. */
	struct configuration wanted;
	bool swapping;
	unsigned attempts;
	uint64_t wanted_at; /* when it first asked for it */
	uint64_t list_at;   /* a watch is a hint: all is listed again from time to time */

	/* A snapshot that comes in: what was asked for, and what is being installed. */
	uint64_t transfer_at;
	struct sim_state incoming;
	uint64_t streaming, streaming_until; /* the transfer that it sends */
	log_seq streamed;                    /* ... what it ends with */

	/* Who should hold a copy (place.c). */
	struct sim_placer *placer;
	struct place_memory memory;
	uint64_t rescued_at;

	/* As a front end: who leads, as far as it has heard. */
	struct configuration map;

	/* What the heartbeats say beside the replica. */
	bool stuck;        /* its disk; the node leads nothing */
	uint64_t stuck_ms; /* until when */
	uint64_t gone;     /* the version that it led when its partition stopped */

	/* For the checks. */
	uint64_t adopted_ever; /* I4 */
	uint64_t adopted_once; /* D3: the same, whatever became of the disk */
	struct {               /* leases: what it last promised, in whichever incarnation */
		unsigned to;
		uint64_t version, at_ms;
		uint64_t began; /* the version that was adopted when this one started */
	} promise;
	struct { /* R21: each peer's incarnation at the last tick, and the version that it led */
		uint64_t boot, version;
	} ticked[NODES_MAX + 1];
	bool asked; /* R9: this incarnation has read the configuration */
	/* R19: Appends in streams since it started, which it could not use, and the last one. */
	unsigned useless_appends;
	uint64_t useless_at;
};

/* ---- events ---- */

enum event_kind {
	EV_TICK,
	EV_BEAT_TIMER,
	EV_BEAT,
	EV_BEAT_ANSWER,
	EV_MESSAGE,
	EV_SNAPSHOT,
	EV_SYNCED,  /* the disk's; happens even if the process stands still */
	EV_WRITTEN, /* ... and is told about */
	EV_FLUSH,
	EV_REQUEST, /* a client's op arrives */
	EV_READ,    /* the second half of a read, or of an answer without a record */
	EV_ANSWER,  /* at a client */
	EV_HINT,    /* "I do not lead": who does, as far as that one knows */
	EV_ORDER,   /* the placer's */
	EV_CLIENT,  /* it repeats, or begins anew */
	EV_ETCD_SWAP,
	EV_ETCD_READ,
	EV_SWAP_TIMER,
	EV_WATCH,  /* is resumed */
	EV_CONFIG, /* an answer of etcd, or a watch */
	EV_FAULT,
	EV_TROUBLE,
	EV_ROLLBACK,
	EV_LOOK,
	EV_LINK_FAULT,
	EV_LINK_LOOK,
	EV_SLOW_FAULT,
	EV_SLOW_LOOK,
	EV_START,
	EV_RECOVER, /* somebody tries to make etcd anew */
};

enum config_how { CONFIG_READ, CONFIG_SWAPPED, CONFIG_LOST, CONFIG_WATCHED };

struct event {
	uint64_t at, order;
	struct event *next; /* in the world's list of used ones */
	enum event_kind kind;
	unsigned node; /* 0: none */
	uint64_t boot; /* 0: of any incarnation */
	unsigned from;
	uint64_t number, version, request, other_boot;
	bool flag, stuck, full;
	struct log_entry **entries; /* own; message's */
	union {
		struct replica_message message; /* EV_MESSAGE */
		struct replica_write written;   /* EV_WRITTEN */
		struct sim_state state;         /* EV_SNAPSHOT */
		struct {                        /* etcd's */
			enum config_how how;
			struct configuration config;
		};
		struct place_order place;
		struct { /* EV_BEAT, EV_BEAT_ANSWER */
			struct link_report links;
			struct slow_report slow;
			uint64_t probes_taken;
			bool is_blocked;
		};
		struct { /* clients' */
			struct waiting_op op;
			struct result result;
			struct read_point point;
		};
	};
};

/* ---- clients ---- */

struct client {
	struct op op;
	uint64_t request; /* of the newest attempt; reads count no other */
	bool busy;
	uint64_t floor; /* modseq of the key that had been answered when it began */
	unsigned via;   /* the node that it is connected to */
	uint64_t since; /* when it was ready to ask */
	uint64_t seen[KEYS];
};

/* ---- the world ---- */

enum link_fault_kind {
	FAULT_CUT,
	FAULT_SIZE, /* large frames are dropped */
	FAULT_FLAPS,
	FAULT_RARE_FLAPS,
	FAULT_CUT_AND_RESTARTS,
	FAULT_OF_NODES, /* all links are good */
};

struct link_fault {
	enum link_fault_kind kind;
	unsigned a, b;
	bool is_one_way;   /* from a to b */
	uint64_t down, up; /* of each flap */
	unsigned events;
	uint64_t isolated_until; /* a node was last cut off */
	uint64_t began, version; /* 0: it has not begun */
	uint64_t serves_at;      /* from then on, every client must be served */
};

enum slow_fault_kind {
	SLOW_FAULT_DISK,
	SLOW_FAULT_STARVED,
	SLOW_FAULT_FLAPS,
	SLOW_FAULT_AND_RESTARTS, /* of other nodes */
	SLOW_FAULT_ONLY_ZONE,    /* all other nodes share the second zone */
	SLOW_FAULT_ALL_DISKS,
	SLOW_FAULT_STALLS, /* single ones, with fast periods in between */
};

struct slow_fault {
	enum slow_fault_kind kind;
	unsigned node;      /* 0: it has not begun */
	uint64_t delay;     /* of each sync or pause */
	uint64_t version;   /* when it began */
	uint64_t serves_at; /* from then on, the clients of the other nodes must be served, */
	uint64_t rests_at;  /* and from then on quickly */
	unsigned looks, late_looks;
};

struct committed {
	uint64_t version;
	uint64_t id;
};

struct world {
	uint64_t seed;
	struct sim_random random;
	uint64_t now, order, events;
	struct heap_place { /* the key is here, too: most events are never looked at on the way */
		uint64_t at, order;
		struct event *e;
	} * heap;
	size_t heap_count, heap_capacity;
	struct event *spare;
	bool verbose;
	bool chatty;            /* tells messages, too */
	bool calm;              /* the faults have stopped */
	unsigned settled_after; /* s of calm */
	node_id lost;           /* a machine that never comes back */

	unsigned node_count;
	unsigned min_insync;
	struct sim_node nodes[NODES_MAX + 1];
	bool cut[NODES_MAX + 1][NODES_MAX + 1];
	/* Until then messages are lost on their way, and heartbeats are not. */
	uint64_t mute_until[NODES_MAX + 1][NODES_MAX + 1];
	uint64_t dialing_until[NODES_MAX + 1][NODES_MAX + 1]; /* until then everything is lost */
	unsigned loss, slow;                                  /* per mille */
	bool has_link_fault; /* a life of link_faults.c or slow_faults.c */
	bool has_slow_fault; /* the latter */
	struct link_fault link_fault;
	struct slow_fault slow_fault;

	/* What kind of world it is, per mille if nothing else is said. */
	unsigned doubles;
	unsigned frame;    /* entries that fit one */
	unsigned uploads;  /* ops before which pieces of a large message come */
	unsigned restless; /* ticks in which somebody wants another leader or other members */
	unsigned blind;    /* changes of the configuration that a watch does not show */
	bool is_pair;      /* two nodes, as with a witness */
	bool is_narrow;    /* narrow.c */
	bool measures;     /* avail.c counts, and finds nothing wrong */
	bool patient;      /* troubles last, and nothing new comes for a while */
	bool rolls_back;   /* disks are put back; messages reach no later incarnation (N4) */
	bool strict;       /* reads: strict; clocks stand still during pauses */
	unsigned keeps;    /* entries of the log, at most, for who was away */
	unsigned snapshot_seconds; /* that one takes; 0: nearly nothing */

	/* etcd */
	struct configuration etcd;
	struct configuration history[VERSIONS_MAX];
	uint64_t changed_at[VERSIONS_MAX];
	uint64_t etcd_down_until;
	bool forgets;                       /* a world in which it does */
	bool emptied;                       /* it has lost everything (recover.c) */
	uint64_t remade;                    /* the version with which it was made anew last */
	unsigned etcd_slow;                 /* per mille */
	uint64_t placer_boot, placer_until; /* who was elected */

	struct client clients[CLIENTS];
	uint64_t tokens, requests;

	/* What the network kept for too long: Acks, delivered again to who leads once more. */
	struct replica_message old_acks[OLD_ACKS];

	/* check.c */
	struct committed *committed; /* by seq */
	size_t committed_count, committed_capacity;
	struct machine truth;
	uint64_t (*written)[HISTORY_MAX]; /* token by key and modseq */
	uint64_t floors[KEYS];
	uint8_t *tokens_done; /* by token */
	size_t tokens_capacity;
	struct {
		unsigned node;
		uint64_t boot;
	} proposers[VERSIONS_MAX];
	uint64_t recovered; /* the highest version in which a leader has */
	bool excused;       /* nobody undamaged is left (R11) */
	char failure[256];

	/* avail.c: who could serve, and since when. */
	uint64_t could_print, could_since;
	uint64_t wished_at; /* until when there were reasons to change who is a member */
	unsigned could;     /* bits of the nodes that could serve when it was looked at last */
	uint64_t reached_at[NODES_MAX + 1]; /* when each node was last seen not to be cut off */
	uint64_t could_ms, dead_ms, longest_ms, restless_ms;
	unsigned troubles; /* that are still to come at this moment */

	struct {
		unsigned step;
		unsigned away; /* the node that failed in the first step; or 0 */
		bool may_fork; /* no node can notice in time what the old disks lack */
		bool has_lost; /* a leader has recovered without committed entries */
		uint64_t count, set_aside;
		log_seq fork; /* the first entry that was committed in their place; or 0 */
	} rollback;

	struct {
		uint64_t entry_time;             /* for which an entry occupies a link */
		uint64_t free_at[NODES_MAX + 1]; /* when the link to each node is idle */
		log_seq carried[NODES_MAX + 1];  /* the last entry that it has carried */
		unsigned starved;                /* the node that receives no entries; or 0 */
		uint64_t starved_at;
		unsigned leader;
		uint64_t version; /* of the configuration, once the cluster has started */
		uint64_t commits, committed_at;
	} narrow;

	uint64_t commits, reads, crashes, takeovers, snapshots, hand_overs, damages;
};

/* ---- world.c ---- */

void world_run(struct world *w);
void world_free(struct world *w);
struct event *world_event(struct world *w, enum event_kind kind, uint64_t delay);
/* An event of a node in its present incarnation. */
struct event *node_event(struct world *w, struct sim_node *n, enum event_kind kind, uint64_t delay);
/* A message from a node to another one; NULL: lost. */
struct event *net_event(struct world *w, enum event_kind kind, unsigned from, unsigned to);
struct event *net_event_after(struct world *w, enum event_kind kind, unsigned from, unsigned to,
			      uint64_t delay);
uint64_t between(struct world *w, uint64_t from, uint64_t to);
bool per_mille(struct world *w, unsigned n);
void say(struct world *w, const struct sim_node *n, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* ---- node.c ---- */

void node_start(struct world *w, struct sim_node *n);
void node_crash(struct world *w, struct sim_node *n, bool power);
/* Ends the process cleanly, without giving its partition away. */
void node_shut_down(struct world *w, struct sim_node *n);
void node_stop(struct world *w, struct sim_node *n);
void node_step(struct world *w, struct sim_node *n, struct replica_input *in);
uint64_t node_ms(const struct world *w, const struct sim_node *n);
void node_on_tick(struct world *w, struct sim_node *n);
void node_on_message(struct world *w, struct sim_node *n, struct event *e);
void node_on_written(struct world *w, struct sim_node *n, const struct event *e);
void node_on_flush(struct world *w, struct sim_node *n);
void node_on_config(struct world *w, struct sim_node *n, const struct event *e);
void node_on_snapshot(struct world *w, struct sim_node *n, const struct event *e);
struct replica_input node_facts(struct world *w, struct sim_node *n,
				struct peer_facts facts[static REPLICA_PEERS_MAX]);

/* ---- service.c: ops and reads at a node ---- */

void service_on_request(struct world *w, struct sim_node *n, const struct event *e);
void service_on_read(struct world *w, struct sim_node *n, const struct event *e);
void service_turn(struct world *w, struct sim_node *n);
void service_propose(struct world *w, struct sim_node *n, const struct replica_out *out);
void service_applied(struct world *w, struct sim_node *n, log_seq seq);
void service_deposed(struct sim_node *n);

/* ---- heart.c ---- */

void heart_on_timer(struct world *w, struct sim_node *n);
void heart_on_beat(struct world *w, struct sim_node *n, const struct event *e);
void heart_on_answer(struct world *w, struct sim_node *n, const struct event *e);

/* ---- verdicts.c ---- */

void verdicts_tick(struct world *w, struct sim_node *n);
/* These fill in a beat to a peer, and the answer to one. */
void verdicts_put_beat(const struct sim_node *n, struct event *beat);
void verdicts_put_answer(const struct world *w, const struct sim_node *n, const struct event *beat,
			 struct event *answer);
void verdicts_on_beat(struct sim_node *n, const struct event *beat);
void verdicts_on_answer(const struct world *w, struct sim_node *n, const struct event *answer);
/* Returns the penalty of a node as n sees it (G12). */
unsigned verdicts_penalty(const struct world *w, const struct sim_node *n, node_id node);
/* Returns true if n takes the node for starved, and is not slow itself (G13). */
bool verdicts_is_starved(const struct world *w, const struct sim_node *n, node_id node);
/* Returns true if n takes the node to be aside (R24). */
bool verdicts_is_aside(const struct world *w, const struct sim_node *n, node_id node);

/* ---- slow_faults.c ---- */

/* Returns when the fault ends. */
uint64_t slow_fault_plan(struct world *w);
void slow_fault_on_event(struct world *w);
void slow_fault_on_look(struct world *w);

/* ---- link_faults.c ---- */

/* Returns when the fault ends. */
uint64_t link_fault_plan(struct world *w);
void link_fault_on_event(struct world *w);
void link_fault_on_look(struct world *w);
/* Returns true if a large frame is lost, which also stalls its connection. */
bool link_fault_drops_large(struct world *w, unsigned from, unsigned to);
/* The same for an event, which may not be large. */
bool link_fault_drops(struct world *w, const struct event *e);

/* ---- disk.c ---- */

void sim_log_add(struct sim_log *l, struct log_entry *e); /* takes a reference of its own */
void sim_log_cut(struct sim_log *l, log_seq to);
void sim_log_truncate(struct sim_log *l, log_seq to);
void sim_log_reset(struct sim_log *l, struct log_pos base);
struct log_pos sim_log_last(const struct sim_log *l);
struct log_entry *sim_log_at(const struct sim_log *l, log_seq seq); /* NULL */

void disk_submit(struct world *w, struct sim_node *n, const struct replica_write *wr,
		 struct log_entry *const *entries, size_t count);
void disk_install(struct world *w, struct sim_node *n, const struct sim_state *s);
/* Its oldest write has been under way for so long that the heartbeats call it stuck. */
bool disk_is_stuck(const struct world *w, const struct sim_disk *d);
void disk_on_synced(struct world *w, struct sim_node *n);
/* What is left of what was on its way. */
void disk_crash(struct world *w, struct sim_node *n, bool power);
void disk_damage(struct world *w, struct sim_node *n);
/* Also one that is whole again, but has not written that down. */
bool disk_is_damaged(const struct sim_disk *d);
void disk_free(struct sim_disk *d);
/* The disk as it stands there now. */
void disk_copy(struct sim_disk *to, const struct sim_disk *from);
/* n is down, and gets this back. */
void disk_put_back(struct world *w, struct sim_node *n, const struct sim_disk *copy);
/* Somebody does not have again what its copy lacked. */
bool disk_is_old_somewhere(const struct world *w);

/* ---- etcd.c ---- */

void etcd_swap(struct world *w, struct sim_node *n, const struct configuration *wanted);
void etcd_read(struct world *w, struct sim_node *n);
void etcd_on_swap(struct world *w, const struct event *e);
void etcd_on_read(struct world *w, const struct event *e);
void etcd_on_timer(struct world *w, struct sim_node *n, const struct event *e);

void etcd_on_watch(struct world *w, struct sim_node *n);
bool etcd_is_reached(const struct world *w, const struct sim_node *n);

/* ---- place.c ---- */

void place_start(struct world *w, struct sim_node *n);
void place_stop(struct sim_node *n);
void place_tick(struct world *w, struct sim_node *n);
void place_on_news(struct sim_node *n, const struct configuration *c);
/* Somebody else is to lead. */
void place_hand_over(struct world *w);
void place_on_order(struct world *w, struct sim_node *n, const struct event *e);

/* A configuration stands there from now on. */
void etcd_becomes(struct world *w, const struct configuration *c);

/* ---- recover.c ---- */

void recover_begin(struct world *w);
void recover_on_event(struct world *w);

/* ---- client.c ---- */

void client_start(struct world *w, unsigned c);
void client_on_timer(struct world *w, const struct event *e);
void client_on_answer(struct world *w, const struct event *e);
void client_on_hint(struct world *w, struct sim_node *n, const struct event *e);
/* The front end n has heard of a configuration. */
void client_on_map(struct sim_node *n, const struct configuration *c);

/* ---- fault.c ---- */

void fault_plan(struct world *w);
void fault_on_event(struct world *w, const struct event *e);
void fault_calm(struct world *w);
/* May its log lose something now? */
bool fault_may_damage(const struct world *w, const struct sim_node *n);
void fault_fill_disk(struct world *w, struct sim_node *n, uint64_t length);
void fault_slow_down(struct world *w, struct sim_node *n, uint64_t length);
/* The partition stops on it, until somebody starts the node anew. */
void fault_stop(struct world *w, struct sim_node *n, uint64_t length);
/* Its machine is overloaded: its loops stand still, again and again. */
void fault_starve(struct world *w, struct sim_node *n, uint64_t length);
/* When they go on; a time that is not after now: they do. */
uint64_t fault_starves_until(const struct world *w, const struct sim_node *n);
/* n does something that matters: a good moment to die. */
void fault_moment(struct world *w, struct sim_node *n);

/* ---- trouble.c, avail.c: patient lives ---- */

void trouble_plan(struct world *w);
void trouble_on_event(struct world *w);
void avail_on_look(struct world *w);
/* Until then there are reasons to change who is a member. */
void avail_expect_wishes(struct world *w, uint64_t until);
/* n, which leads, refuses a change at once. */
void avail_on_refusal(struct world *w, const struct sim_node *n);
/* Etcd is about to take a configuration. */
void avail_on_swap(struct world *w, const struct configuration *c);

/* ---- narrow.c ---- */

/* Turns the world into one without other faults. */
void narrow_plan(struct world *w);
/* Returns the event that delivers the message, or NULL if it is lost. */
struct event *narrow_event(struct world *w, const struct replica_message *m);
/* N11: returns false if the front ends would hold a chunk back. */
bool narrow_admits(const struct world *w, const struct sim_node *leader);
/* Checks that commits continue, and that no node is removed without a reason. */
void narrow_check(struct world *w);

/* ---- rollback.c ---- */

void rollback_on_event(struct world *w, const struct event *e);
/* A node starts, registers in etcd if it can (D2), or records a clean stop. */
void rollback_on_start(struct sim_node *n);
void rollback_register(struct world *w, struct sim_node *n);
void rollback_on_shutdown(const struct world *w, struct sim_node *n);
/* The operator removes the lost node if a partition waits for it. */
void rollback_release_lost(struct world *w);

/* ---- check.c ---- */

bool check_has_committed(const struct world *w, const struct sim_node *n);
void check_fail(struct world *w, const char *invariant, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void check_proposed(struct world *w, struct sim_node *n, const struct log_entry *e);
/* R19: a stream carries this message. */
void check_streamed(struct world *w, const struct replica_message *m);
void check_promise(struct world *w, const struct sim_node *n);
void check_step(struct world *w, struct sim_node *n, const struct replica_input *in,
		const struct replica_out *out);
void check_applies(struct world *w, struct sim_node *n, const struct log_entry *e);
/* R22: n is about to drop its copy, or to install a snapshot. */
void check_discards(struct world *w, const struct sim_node *n, const struct replica_out *out);
/* Checks how often the leader and, unless nodes restart, the configuration have changed. */
void check_rest(struct world *w, uint64_t since_version, bool nodes_restart);
void check_swapped(struct world *w);
/* I1, after a disk has changed. */
void check_members(struct world *w);
void check_started(struct world *w, struct sim_node *n);
void check_answer(struct world *w, const struct client *c, const struct result *r);
void check_recovered(struct world *w, const struct sim_node *n);
/* P7: n answers under its lease. */
void check_lease(struct world *w, const struct sim_node *n);
/* P2: the floor under what an op that begins now may see. */
uint64_t check_floor(const struct world *w, unsigned key);
bool check_is_available(struct world *w);
/* Nobody is left who has everything: there is nothing to wait for. */
bool check_is_lost(const struct world *w);
void check_free(struct world *w);

#endif
