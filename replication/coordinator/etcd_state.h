/* etcd_state.h: what the parts of the etcd back end share; private to them.
 *
 *	coordinator_etcd.c   the thread, its inbox, health, no going back
 *	etcd_rows.c          what was read or told, compared with what is known
 *	etcd_list.c          lists of everything, reads of one key, the watch
 *	etcd_writes.c        compare-and-swaps, gathered and repeated until they are settled
 *	etcd_swaps.c         reads and swaps of partitions
 *	etcd_nodes.c         rows of nodes and of the cluster, the registration
 *	etcd_placer.c        the placer's lock
 *	etcd_members.c       endpoints beside those that were configured
 *	etcd_checks.c        whether all of its members are there
 *	etcd_rival.c         whether another machine has taken over too
 *	etcd_successor.c     after it went back: was it recovered, or is it as before?
 *
 * Thread: the coordinator's loop, for all of it. */
#ifndef REPLICATION_COORDINATOR_ETCD_STATE_H
#define REPLICATION_COORDINATOR_ETCD_STATE_H

#include "replication/coordinator/coordinator_etcd.h"
#include "replication/coordinator/coordinator_rows.h"
#include "replication/coordinator/etcd_mark.h"
#include "replication/coordinator/etcd_watch.h"

#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>

struct etcd;

/* A linearizable read of one key. */
struct etcd_read {
	struct etcd_request request; /* first */
	struct etcd *e;
	bool running;
	bool is_range;          /* it gets the first of several rows */
	partition_id partition; /* of whoever reads it, as it likes */
	/* The rows have been taken in. 0 or 1 of them. */
	void (*got)(struct etcd *e, struct etcd_read *r, const struct etcd_rows *rows);
};

/* A compare-and-swap. */
struct etcd_write {
	struct etcd_write *next;
	struct buf key;
	uint64_t base; /* the revision that it compares; 0: it creates */
	struct buf value;
	bool in_batch;
	/* Once; the write is forgotten before and may be freed. As of `as_of`: `o` says whether it
	 * succeeded and, if not, what stands there. */
	void (*settled)(struct etcd *e, struct etcd_write *w, const struct etcd_outcome *o,
			uint64_t as_of);
	/* Instead of it: etcd went back and was accepted anew, or the coordinator closes. */
	void (*dropped)(struct etcd *e, struct etcd_write *w);
};

struct etcd_swap; /* etcd_swaps.c */
struct etcd_batch;

struct etcd_slot { /* a partition */
	struct etcd_seen seen;
	struct configuration config; /* the newest known; version 0: none */
	bool asked;                  /* a read was asked for since the newest one began */
	bool reading;                /* one has begun, */
	bool reading_asked;          /* ... somebody asked for it, */
	bool by_list;                /* ... and it is the list that is running */
	bool bad;                    /* absent or unreadable, and told */
	uint64_t listed;             /* number of the list that has shown it last */
	struct etcd_swap *swaps;     /* not settled, newest first */
};

struct etcd_node {
	struct etcd_seen seen;
	struct node_row row;
};

struct etcd_list {
	struct etcd_request request; /* first */
	struct etcd *e;
	bool running;
	bool wanted;       /* again, when this one is done */
	uint64_t number;   /* counts lists */
	uint64_t ended;    /* of them */
	uint64_t revision; /* of its first page; 0: that is still to come */
	struct buf from;   /* the next page */
};

enum registration { REG_NONE, REG_READING, REG_WRITING, REG_DONE };

struct etcd_register {
	enum registration state;
	struct node_row self;
	char boot_before[BOOT_ID_BYTES]; /* as read */
	bool cloned;                     /* told */
	bool waits_for_list;             /* to see who else there is */
	struct etcd_read read;
	struct etcd_write write;
};

/* etcd_successor.c */
enum etcd_return {
	ETCD_AWAY,
	ETCD_RECOVERED, /* it was made anew, and is to be accepted */
	ETCD_BACK,      /* it is the one that we know, with all that it had */
};

struct etcd_successor {
	struct etcd_look {
		struct etcd_client *client; /* NULL: nothing was looked at yet */
		struct etcd_request request;
	} meta, history;
	bool may_return; /* it was another one as a whole, and not a row of it that was older */
	enum etcd_return found;
	unsigned endpoint; /* ... there */
	uint64_t cluster;  /* ... with this id */
};

enum placer_state {
	PLACER_IDLE,
	PLACER_LOOKING, /* is there one? */
	PLACER_LEASING, /* no: asks for a lease */
	PLACER_TAKING,  /* creates the key under it */
	PLACER_HOLDING,
};

struct etcd_placer {
	enum placer_state state;
	bool stands;
	uint64_t lease;
	uint64_t valid_until_ms; /* by our clock, from when it was asked for */
	uint64_t asked_ms;
	uint64_t next_ms; /* when to look, or to keep alive */
	struct swap_name name;
	struct buf key, value;
	struct etcd_read read;
	struct etcd_request request; /* lease, txn or keepalive */
	struct etcd_request revoke;
	struct etcd *e;
};

struct etcd_member {
	char url[ETCD_ENDPOINT_MAX_BYTES];
	uint64_t silent_since_ms; /* 0: it answered when it was last asked */
	char why[COORDINATOR_WHY_MAX_BYTES];
	bool told; /* that it is silent */
};

struct etcd_checks { /* etcd_checks.c */
	struct etcd *e;
	struct etcd_wire *wire; /* NULL: nobody was asked yet */
	struct etcd_call call;
	struct buf body;
	char url[ETCD_ENDPOINT_MAX_BYTES + 32];
	uint64_t due_ms;
	bool running;
	unsigned at; /* who is asked */
	unsigned count;
	struct etcd_member members[ETCD_ENDPOINTS_MAX];
	unsigned voters; /* also those that never ran */
	bool was_missing, missing_told;
};

struct etcd_rival {
	struct etcd_call call; /* first */
	struct etcd *e;
	struct etcd_wire *wire; /* NULL before the first request */
	struct buf body;
	node_id asked; /* the removed node at `host`; 0: no request is in flight */
	char host[NODE_ADDRESS_MAX_BYTES + 1], url[NODE_ADDRESS_MAX_BYTES + 32];
	uint64_t due_ms;
};

struct etcd {
	struct coordinator c; /* first */

	/* Fixed. */
	struct coordinator_etcd_options options; /* its pointers are copies of ours */
	struct etcd_endpoints endpoints;
	char cluster[CLUSTER_UUID_BYTES];
	char boot[BOOT_ID_BYTES];
	const struct coordinator_sink *sink;
	struct loop *loop;
	struct buf key_meta, key_from, key_to;

	/* The coordinator's thread. */
	struct etcd_client *client;
	struct etcd_watch *watch;
	struct loop_timer *tick;
	struct etcd_mark mark;
	struct etcd_slot *slots;
	GArray *want; /* partition_id: asked, or with a swap that needs its base */
	GHashTable *nodes;
	struct etcd_seen meta_seen;
	struct etcd_list list;
	uint64_t list_due_ms;
	struct etcd_read probe;
	struct etcd_read *one;       /* of a single partition */
	struct etcd_request members; /* etcd_members.c, if members_asked */
	bool members_asked;
	struct etcd_write *writes, **writes_end; /* that wait for a batch */
	struct etcd_batch *batches;              /* under way */
	uint64_t placers_counted;                /* names of the placer's key */
	struct etcd_register reg;
	struct etcd_placer placer;
	struct etcd_successor successor;
	struct etcd_checks checks;
	struct etcd_rival rival;
	char *nodes_path;   /* NULL: they are not written down */
	bool nodes_changed; /* since they were */
	GArray *news;       /* of struct news_item, for the end of the turn */
	bool stopped;       /* it went back */
	bool full;          /* it has no space */
	bool closing;
	char stopped_why[COORDINATOR_WHY_MAX_BYTES + 1];

	/* Anyone. */
	_Atomic unsigned unsettled_swaps; /* the coordinator writes it */
	_Atomic unsigned rows_waiting;    /* writes of write() */
	pthread_mutex_t mutex;            /* of: */
	struct coordinator_status status;
};

struct news_item {
	partition_id partition;
	struct configuration config;
};

/* ---- coordinator_etcd.c ---- */

/* A linearizable answer's header: false if etcd went back; then nothing of the answer counts and
 * everything has stopped. The mark is durable before anybody is told what the answer said. */
bool etcd_answered(struct etcd *e, const struct etcd_header *h, uint64_t floor);
void etcd_went_back(struct etcd *e, const char *why);
void etcd_turn_soon(struct etcd *e);
void etcd_tell(struct etcd *e, enum coordinator_event_kind kind, const struct coordinator_row *row);

/* ---- etcd_rows.c ---- */

/* False: etcd went back. */
bool etcd_row_take(struct etcd *e, const struct etcd_row *row, uint64_t as_of);
/* Tell once that the partition has no configuration, or an unreadable one. */
void etcd_partition_bad(struct etcd *e, partition_id p);
void etcd_news_flush(struct etcd *e);
/* Their rows, for a time without etcd (known_nodes.h). */
void etcd_nodes_remember(struct etcd *e);
/* Everything known is forgotten, after accept(). */
void etcd_rows_forget(struct etcd *e);

/* ---- etcd_list.c ---- */

void etcd_list_start(struct etcd *e); /* or once more, when one is running */
void etcd_list_forget(struct etcd *e);
/* `key` is taken over. */
void etcd_read_start(struct etcd *e, struct etcd_read *r, struct buf *key);
void etcd_read_forget(struct etcd *e, struct etcd_read *r);
void etcd_watch_open(struct etcd *e);

/* ---- etcd_members.c ---- */

/* If the options want it. */
void etcd_members_ask(struct etcd *e);
/* The place of a good one, where it is known or put now. */
unsigned etcd_members_add(struct etcd *e, const char *url);
void etcd_members_forget(struct etcd *e);

/* ---- etcd_checks.c ---- */

void etcd_checks_tick(struct etcd *e, uint64_t now_ms);
/* These are all. */
void etcd_checks_begin(struct etcd *e, const struct etcd_members *members);
void etcd_checks_forget(struct etcd *e);
/* Returns the URL of the member on the machine of a node's address, or NULL. */
const char *etcd_checks_member_at(const struct etcd *e, const char *address);

/* ---- etcd_rival.c ---- */

void etcd_rival_tick(struct etcd *e, uint64_t now_ms);
void etcd_rival_forget(struct etcd *e);

/* ---- etcd_successor.c ---- */

enum etcd_return etcd_successor_tick(struct etcd *e);
void etcd_successor_turn(struct etcd *e);
void etcd_successor_forget(struct etcd *e);

/* ---- etcd_writes.c ---- */

void etcd_write_queue(struct etcd *e, struct etcd_write *w);
void etcd_writes_turn(struct etcd *e);
void etcd_writes_forget(struct etcd *e);
/* Since when the oldest is under way; 0: none is. */
uint64_t etcd_writes_since_ms(const struct etcd *e);
/* How many have an attempt that may still take effect. */
unsigned etcd_writes_open(const struct etcd *e);

/* ---- etcd_swaps.c ---- */

void etcd_swaps_read(struct etcd *e, partition_id p);
void etcd_swaps_swap(struct etcd *e, partition_id p, const struct configuration *wanted);
void etcd_swaps_turn(struct etcd *e);
/* Those that waited for it may go. */
void etcd_swaps_registered(struct etcd *e);
/* A read of all of them (by a list) begins, ends. */
void etcd_swaps_list_begins(struct etcd *e);
void etcd_swaps_list_ends(struct etcd *e);
void etcd_swaps_forget(struct etcd *e);

/* ---- etcd_nodes.c ---- */

void etcd_register_start(struct etcd *e, const struct node_row *self);
/* It is sure that we are no copy; or nobody wants to know. */
bool etcd_is_registered(const struct etcd *e);
/* The node's own row, as it was read or told. */
void etcd_register_look(struct etcd *e, const struct node_row *row);
/* A list of everything is complete. */
void etcd_register_listed(struct etcd *e);
void etcd_register_forget(struct etcd *e);
void etcd_rows_write(struct etcd *e, const struct coordinator_row *row);

/* ---- etcd_placer.c ---- */

void etcd_placer_stand(struct etcd *e, bool stand);
void etcd_placer_tick(struct etcd *e, uint64_t now_ms);
void etcd_placer_forget(struct etcd *e);

#endif
