/* shared.h: what all partitions and routers of a node share: its options, its store, its threads,
 * its loops. replication/node.c makes it, and has its life cycle.
 * Thread: as said at each field. */
#ifndef REPLICATION_PARTITION_SHARED_H
#define REPLICATION_PARTITION_SHARED_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "replication/coordinator/coordinator.h"
#include "replication/partition/janitor.h"
#include "replication/snapshot/snapshot_pace.h"
#include "replication/snapshot/snapshot_work.h"
#include "replication/transport/seal.h"
#include "storage/base/features.h"
#include "storage/base/quota.h"
#include "storage/datadir/db.h"

#include <stdatomic.h>
#include <stdbool.h>

enum { NODE_OP_KINDS = 256 }; /* above the highest Tm__Op.what_case */

struct change_sink;
struct counter;
struct disk_probe;
struct eraser;
struct last_run;
struct node;
struct loop;
struct node_cluster;
struct metrics;
struct node_placer;
struct outgoing;
struct owner;
struct pack_probes;
struct packer;
struct partition;
struct peer_frame;
struct peers;
struct repair_link;
struct router;
struct scrubber;

/* What a node of a cluster needs beside its data directory. All strings outlive the node. */
struct node_cluster_options {
	/* etcd: "https://HOST:PORT" each, and PEM files. */
	const char *const *etcd;
	unsigned etcd_count;
	const char *etcd_ca, *etcd_cert, *etcd_key;

	struct seal_keys keys;
	unsigned key_generation;                          /* of the one that seals */
	const char *bind_host;                            /* an address of this machine, or "*" */
	const char *advertise;                            /* how its peers reach it */
	uint16_t control_port, bulk_port, heartbeat_port; /* 0: one that is free (tests) */
	const char *zone;                                 /* may be NULL */
	unsigned min_insync;
	unsigned copies;                    /* of each partition */
	bool strict;                        /* reads never go by the lease alone */
	uint64_t replace_after_ms;          /* 0: NODE_GONE_SECONDS */
	bool replaces_by_address;           /* D7 */
	uint64_t snapshot_bytes_per_second; /* 0: what clients leave (snapshot_pace.h) */
	struct metrics *metrics;            /* may be NULL */

	/* A secret of this node's, that becomes the cluster's if it has none; and the one that it
	 * has. Thread: loop 0. */
	uint8_t secret[32];
	void (*secret_known)(void *data, const uint8_t secret[32]);

	/* This process must end: another runs with its identity, or the cluster does not know it.
	 * It was logged. Thread: loop 0. */
	void (*refused)(void *data);
	void *data;
};

struct notice;
struct sharing_rules;
struct transport_message;

struct node_options {
	struct db_options db;
	unsigned readers;   /* threads; 0: one per core; SEARCH has others */
	size_t pages_bytes; /* memory budget of all mailboxes in use; 0: 512 MiB */
	bool route_remote;  /* every op and read goes encoded, as if to another node (tests) */
	bool lossy;         /* and every few frames one is lost, or comes twice (tests) */
	const char *const *new_folders; /* of new accounts, beside INBOX; ends with NULL; or NULL */
	bool accept_loss;               /* serve partitions whose log fell short of its mark */
	struct janitor_options janitor;
	uint32_t unwanted_seconds;                  /* 0: PARTITION_UNWANTED_SECONDS */
	const struct node_cluster_options *cluster; /* NULL: it is alone. Outlives the node */
	/* The disk failed for good: the process must end soon. Thread: any. */
	void (*disk_failed)(void *data);
	/* Answers the parts of `read` that concern the server's sessions and metrics. It allocates
	 * from the arena. May be NULL. Thread: any. */
	void (*tell_seen)(void *data, const Tm__ReadNode *read, struct arena *a,
			  Tm__NodeAnswer *out);
	/* Implements repair_peers.answer_cold. May be NULL. Thread: any. */
	char *(*answer_cold)(void *data, int kind);
	/* Reports a change that this node has committed as the leader. `n` is valid during the
	 * call. May be NULL. Thread: the partition's loop, which is `l`. */
	void (*noticed)(void *data, struct loop *l, const struct notice *n);
	bool reports_changes; /* `noticed` also gets NOTICE_CHANGE and NOTICE_PUSH */
	void *data;
};

/* What the partitions call of the routers, which stand above them. Thread: the loop's. */
struct router_door {
	/* A frame for the front-end side has come. */
	void (*frame)(struct router *r, struct peer_frame *f);
	/* A move to another account that its front end has not finished in time: go on with it, and
	 * say partition_move_tried(). */
	void (*finish_move)(struct router *r, partition_id p, const struct outgoing *m);
	/* An account has other credentials, or is gone (0). */
	void (*signed_out)(struct router *r, partition_id p, account_id a, uint64_t credentials);
	/* A replica of this node has adopted a configuration; thread: loop `loop`. */
	void (*configuration)(struct node *n, unsigned loop, partition_id p,
			      const struct configuration *c);
	/* Returns whether the operator has removed that node from the cluster. */
	bool (*is_removed)(const struct node *n, node_id other);
	/* Another node has reported its disk; thread: loop 0. */
	void (*disk_report)(struct node *n, const struct transport_message *m);
};

struct node {
	/* Fixed once it is started; any thread may read. */
	struct node_options options;
	struct db *db;
	unsigned partition_count;
	struct loop *const *loops;
	unsigned loop_count;
	struct owner **owners;
	struct router **routers;
	struct workpool *loaders;
	struct workpool *readers;
	struct workpool *searchers; /* reads that may take minutes for one message */
	struct coordinator *coordinator;
	struct node_cluster *cluster; /* NULL: it is alone, as are the next two */
	struct node_placer *placer;
	struct peers *peers;
	struct repair_link *repair;      /* NULL: it is alone */
	struct sent_chunks *sent_chunks; /* likewise */
	struct admission *admission;     /* likewise */
	struct scrubber *scrubber;       /* NULL in a simulation */
	struct disk_probe *disk_probe;   /* likewise */
	struct packer *packer;
	struct pack_probes *pack_probes; /* NULL: it is alone */
	struct snapshot_bounds snapshot_bounds;
	struct snapshot_pace snapshot_pace; /* loop 0's */
	struct renumber_wanted *renumber_wanted;
	struct last_run *last_run; /* NULL: it is alone */
	struct eraser *eraser;     /* the server's; may be NULL */
	uint64_t boot;             /* the first 16 digits of its boot id */
	const struct change_sink *sink;
	const struct router_door *door;
	struct counter *ops[NODE_OP_KINDS]; /* by Tm__Op.what_case; NULL: nobody counts */
	struct counter *reads;
	struct counter *over_quota;
	struct counter *freed_jobs;

	/* Anyone. */
	_Atomic unsigned protocol;     /* node_knows(). Alone: this program's */
	_Atomic unsigned min_protocol; /* that partition_may_store() has recorded */
	struct quota_presets quotas;   /* of accounts without limits of their own; at first none */
	_Atomic bool own_seen;         /* \Seen of mailboxes that are shared from now on */
	_Atomic unsigned history_days; /* that what happened is remembered; 0: not at all */
	_Atomic bool history_subjects; /* with what people wrote */
	_Atomic uint64_t upload_quota_bytes; /* of each account; 0: no limit */
	_Atomic bool erases_messages;        /* an erasure includes deleted messages */
	_Atomic int64_t history_max_seconds; /* the limit that this puts on the history; 0: none */
	const struct sharing_rules *_Atomic sharing; /* at first NULL */
	_Atomic unsigned settled;                    /* partitions that are recovered or given up */
	_Atomic unsigned stopped;                    /* of these, given up */
	_Atomic unsigned standby_rows;               /* replicas that know of a standby */
	_Atomic uint64_t standby_points;             /* that it was seen to reach (main_site.c) */
	_Atomic bool is_standby_connected;           /* likewise */
	_Atomic uint64_t standby_warned_ms;          /* that the log's budget has failed it */
	_Atomic uint64_t replica_warned_ms;          /* the same for an absent replica */
	_Atomic bool disk_failure_told;
	_Atomic bool was_short_of_space;    /* G15: it is, or was lately */
	_Atomic bool others_receive_copies; /* G8: placer_has_other_learners() */
	_Atomic bool is_setting_aside;      /* R22: a partition is being copied */
	_Atomic bool is_closing;            /* that copy is to be given up */
	struct {
		_Atomic unsigned round; /* of asking the loops */
		_Atomic unsigned told;  /* of them, in this round */
		_Atomic unsigned left;  /* partitions that still hold this node, say these */
	} leaving;
};

/* Where an account lives: XXH64 of its name modulo the number of partitions. */
partition_id node_partition_of(const struct node *n, const char *account);
/* Who asks, as the rows of what he has for himself name him (storage/mailbox/own_state.h). */
uint64_t node_reader(const struct node *n, const Tm__Asker *asker);
/* Each partition has an account of the system's own for "anyone" and for each group ("$staff"),
 * made when it is first needed: it knows who has shared something with them. So a LIST asks nobody
 * else. No account can have its name, which lives in that partition as others do: g_free() it. */
char *node_system_account(const struct node *n, partition_id p, const char *identifier);

/* A beat went there lately, and its answer came back. Thread: any. */
bool node_reaches(const struct node *n, node_id peer);

/* Its place on the loop that owns it. Thread: any; what is in it is that loop's. */
struct partition *node_partition(const struct node *n, partition_id p);
struct router *node_router(const struct node *n, unsigned loop);
/* A partition is recovered, or led elsewhere, or given up. */
void node_partition_settled(struct node *n, bool serves);
/* One that served, or followed, does no more. */
void node_partition_stopped(struct node *n);
void node_disk_failed(struct node *n, int rc);
/* Do all nodes know it (D5)? */
static inline bool node_knows(const struct node *n, enum feature f)
{
	return protocol_has(atomic_load_explicit(&n->protocol, memory_order_relaxed), f);
}
/* Does what happens get into the accounts' history? */
static inline bool node_remembers(const struct node *n)
{
	return node_knows(n, FEATURE_HISTORY) &&
	       atomic_load_explicit(&n->history_days, memory_order_relaxed) > 0;
}
/* NULL until all nodes know quotas. */
const struct quota_presets *node_quotas(const struct node *n);

#endif
