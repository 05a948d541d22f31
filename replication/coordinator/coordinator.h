/* coordinator.h: who leads a partition, and which nodes there are. One interface, two back ends:
 * `local`, where the node is always its own leader and the adopted version in its log is the
 * configuration, and `etcd`.
 *
 * A request returns at once. What comes of it is told through the sink, from the inbox of the
 * thread that it concerns, never from within the request. */
#ifndef REPLICATION_COORDINATOR_COORDINATOR_H
#define REPLICATION_COORDINATOR_COORDINATOR_H

#include "storage/base/ids.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CLUSTER_UUID_BYTES = 37, BOOT_ID_BYTES = 33, CLUSTER_SECRET_BYTES = 65 }; /* with NUL */
enum { FOLLOWERS_MAX = 3 }; /* three copies, and a fourth while a partition moves */
enum { FORMER_MEMBERS_MAX = FOLLOWERS_MAX + 1 };

/* Who proposed a configuration: a node, in one incarnation, by its n-th swap of the partition. */
struct swap_id {
	node_id node;  /* 0: nobody, the cluster was made with it */
	uint64_t boot; /* the first 16 digits of its boot id */
	uint64_t counter;
};

/* The newest version of which it was a member: the later, the less it lacks. */
struct former_member {
	node_id node;
	uint64_t version;
};

/* R22: the first entry that was committed after a restart without some of the replicas. */
enum { RESUMPTIONS_MAX = 3 };
struct resumption {
	log_seq seq;
	uint64_t version; /* of that entry; 0: there is none */
};

struct configuration {
	uint64_t version; /* 0: there is none */
	node_id leader;
	node_id followers[FOLLOWERS_MAX];
	unsigned follower_count;
	node_id learner; /* 0: none */
	struct swap_id by;
	/* Who was left out, the last first, since there were last more members than changes need:
	 * so that also a leader that has restarted takes back who lacks least. A hint. */
	struct former_member former[FORMER_MEMBERS_MAX];
	unsigned former_count;
	/* The version with which a recovery last accepted that clients may have seen more than its
	 * members have: who leads and has not heard of this loss (PartitionRow) gives
	 * every mailbox a new UIDVALIDITY first (renumber.h). 0: there was none. */
	uint64_t loss;
	/* It began with fewer than min_insync members and has not had so many yet: until then those
	 * are enough for changes (R14). */
	bool growing;
	struct resumption resumed[RESUMPTIONS_MAX]; /* the newest first */
};

static inline bool swap_id_eq(const struct swap_id *a, const struct swap_id *b)
{
	return a->node.v == b->node.v && a->boot == b->boot && a->counter == b->counter;
}

struct cluster_meta {
	/* 64 hexadecimal digits, for what all nodes must say alike; empty: of a version before. */
	char secret[CLUSTER_SECRET_BYTES];

	char cluster[CLUSTER_UUID_BYTES];
	unsigned partitions;
	unsigned protocol;  /* finalized: every node speaks it */
	unsigned keys;      /* generation of the cluster key that is in use */
	uint64_t recovered; /* when etcd was last made anew (ms since 1970), rising; 0: never */
	bool by_size;       /* G4: the nodes have weights; since FEATURE_DISKS */
};

enum node_state { NODE_MEMBER, NODE_DRAINING, NODE_REMOVED };

struct node_row {
	node_id id;
	char boot[BOOT_ID_BYTES]; /* of the incarnation that runs; empty: it never started */
	char address[NODE_ADDRESS_MAX_BYTES + 1]; /* where its peers reach it */
	char zone[NODE_ZONE_MAX_BYTES + 1];
	unsigned protocol;     /* the highest it speaks */
	enum node_state state; /* what the operator wants of it */
	bool is_set_aside;     /* by the operator (R24) */
	/* G4, since FEATURE_DISKS; 0: not set. */
	uint64_t disk_bytes;   /* as the placer has recorded it */
	uint64_t weight_bytes; /* the operator's, which replaces that */
};

/* ---- what is told ---- */

enum coordinator_answer_kind {
	COORDINATOR_READ,    /* by a linearizable read that began after it was asked for */
	COORDINATOR_SWAPPED, /* our swap succeeded: `config` is what was wanted */
	COORDINATOR_LOST,    /* our swap never will: `config` is a higher version than its base */
};

struct coordinator_answer {
	enum coordinator_answer_kind kind;
	partition_id partition;
	struct configuration config;
};

/* Configurations that exist, or existed a moment ago: hints. A replica reads before it acts. */
struct coordinator_news {
	size_t count;
	struct {
		partition_id partition;
		struct configuration config;
	} news[];
};

enum coordinator_health {
	COORDINATOR_WELL,
	COORDINATOR_SILENT,  /* no answer: failovers and moves wait */
	COORDINATOR_FULL,    /* answers reads, but has no space to write */
	COORDINATOR_STOPPED, /* it went back (emptied, restored): not used until accept() */
};

/* A row with its place in history, so that it can be compared and swapped. */
enum coordinator_row_kind { COORDINATOR_ROW_META, COORDINATOR_ROW_NODE, COORDINATOR_ROW_PARTITION };
struct coordinator_row {
	enum coordinator_row_kind kind;
	uint64_t revision; /* of its last change; 0: it is not there */
	struct cluster_meta meta;
	struct node_row node;
	partition_id partition;
	struct configuration config; /* of the partition */
};

enum coordinator_event_kind {
	COORDINATOR_HEALTH,       /* `health` has changed, `why` says why */
	COORDINATOR_ROW,          /* meta or a node is new or has changed: `row` */
	COORDINATOR_LISTED,       /* everything that there is has been told once more */
	COORDINATOR_WRITTEN,      /* write(): done, `row` is what stands there now */
	COORDINATOR_NOT_WRITTEN,  /* write(): somebody was first, `row` is what stands there now */
	COORDINATOR_REGISTERED,   /* register_node(): this incarnation is the node */
	COORDINATOR_UNREGISTERED, /* register_node(): there is no such node, or it was removed */
	COORDINATOR_CLONED,       /* another incarnation is this node: a copied data directory */
	COORDINATOR_BAD_ROW,      /* `row.partition` has no configuration, or an unreadable one */
	COORDINATOR_PLACER_WON,   /* this node is the placer */
	COORDINATOR_PLACER_LOST,
};

struct coordinator_event {
	enum coordinator_event_kind kind;
	enum coordinator_health health;
	char why[COORDINATOR_WHY_MAX_BYTES + 1];
	struct coordinator_row row;
};

struct inbox;

/* Who listens. All of it outlives the coordinator. */
struct coordinator_sink {
	void *data;
	struct inbox *const *loops; /* partition p is looked after by loop p mod loop_count */
	unsigned loop_count;
	struct inbox *control; /* gets the events */
	/* On the partition's loop. */
	void (*answer)(void *data, const struct coordinator_answer *a);
	/* On every loop, for its copy of the cluster map. */
	void (*news)(void *data, unsigned loop, const struct coordinator_news *n);
	/* On control's thread. */
	void (*event)(void *data, const struct coordinator_event *e);
};

/* ---- what is asked ---- */

struct coordinator_status {
	enum coordinator_health health;
	char why[COORDINATOR_WHY_MAX_BYTES + 1]; /* of the health; empty: well */
	unsigned unsettled_swaps;                /* asked for, and no answer yet */
	unsigned open_writes;                    /* with an attempt that may still take effect */
	uint64_t repeats;                        /* requests that were sent again */
	uint64_t history;                        /* etcd's cluster id; 0: not known yet */
	uint64_t revision;                       /* the highest seen */
	/* As they were told last, also before a restart; 0: never. */
	unsigned protocol;  /* finalized */
	uint64_t recovered; /* struct cluster_meta */
	/* Of etcd, as they were seen last; 0: not yet, or nobody says how many there should be. */
	unsigned members, members_wanted;
	unsigned members_silent;                /* that have not answered for a while */
	char rival[NODE_ADDRESS_MAX_BYTES + 1]; /* a host that has taken over too, or empty */
};

struct coordinator {
	/* One COORDINATOR_READ follows. Thread: the partition's loop; also of swap. */
	void (*read)(struct coordinator *c, partition_id p);
	/* Compare-and-swap: succeeds if the present version is wanted->version - 1. wanted->by
	 * names it, and is stored with it: by that name not only the back end knows the swap again,
	 * but also the replica, whoever tells it. It is repeated until it is settled (R6): one
	 * COORDINATOR_SWAPPED or COORDINATOR_LOST follows, if need be much later, perhaps after
	 * the replica has learnt it elsewhere and asked for another. */
	void (*swap)(struct coordinator *c, partition_id p, const struct configuration *wanted);

	/* The following: thread: any. */

	/* Write this incarnation into the node's row, and watch that it stays there. The state and
	 * the weights in the row are kept. */
	void (*register_node)(struct coordinator *c, const struct node_row *self);
	/* Compare-and-swap of meta, a node, or (only revision 0) a partition that is not there:
	 * writes row if the present revision is row->revision. Repeated until it is settled.
	 * ERR_BUSY: too many wait, nothing was taken. ERR_UNSUPPORTED: there are no such rows. */
	int (*write)(struct coordinator *c, const struct coordinator_row *row);
	/* Stand for placer, or step down. Losing is harmless: its effects are swaps. */
	void (*placer)(struct coordinator *c, bool stand);
	/* After `ops/cluster recover`: what it holds now is right, though it went back. It is also
	 * at `url`, a good one (etcd_client.h); NULL: where it was. */
	void (*accept)(struct coordinator *c, const char *url);
	void (*status)(struct coordinator *c, struct coordinator_status *ret);
	/* Thread: main, after the loops have ended. Open swaps stay open. Leaves NULL. */
	void (*close)(struct coordinator **c);
};

/* ---- for the back ends ---- */

void coordinator_tell_answer(const struct coordinator_sink *s, const struct coordinator_answer *a);
/* Copied once for each loop. */
void coordinator_tell_news(const struct coordinator_sink *s, const struct coordinator_news *n);
void coordinator_tell_event(const struct coordinator_sink *s, const struct coordinator_event *e);

/* The leader or a follower. */
bool configuration_has_member(const struct configuration *c, node_id node);
/* Who hears first when another leads, beside the leader: followers, then the learner, then former
 * members, as many as there is room for. Returns how many. */
enum { CONFIGURATION_OTHERS_MAX = FOLLOWERS_MAX + 1 };
unsigned configuration_others(const struct configuration *c,
			      node_id ret[static CONFIGURATION_OTHERS_MAX]);
/* Behind those that are there; not if it is a member, is there, or there is no room. */
void configuration_add_former(struct configuration *c, struct former_member f);
bool configuration_eq(const struct configuration *a, const struct configuration *b); /* tests */

#endif
