/* coordinator_etcd.h: the coordinator of a cluster: etcd, by the rules E1 to E9. One thread, a loop
 * of its own. The rules are implemented in these files:
 *
 *	E1  swap            etcd_json.c (etcd_put_txn), etcd_writes.c
 *	E2  JSON            etcd_json.c; values: coordinator_rows.c
 *	E3  outcome         etcd_json.c (what is an answer), etcd_swaps.c (what it settles)
 *	E4  repeat          etcd_client.c
 *	E5  read            etcd_list.c
 *	E6  watch           etcd_watch.c; the list every 60 s: coordinator_etcd.c (on_tick)
 *	E7  no going back   etcd_mark.c, coordinator_etcd.c, etcd_client.c (greeting)
 *	E8  placer          etcd_placer.c
 *	E9  members         etcd_members.c
 *
 * TLS: etcd_wire.c (set_tls); how etcd is started:
 * ops/python/tidemark/etcd_arguments.py
 *
 * The JSON gateway supports HTTP/2 only over TLS. With plain HTTP, requests take turns on the one
 * connection that E7 has checked. E7 is defined in replication/README.md.
 *
 *   E1  A swap is a transaction that compares the key's MOD revision, and returns the current value
 *       if that differs. It does not compare VERSION, which restarts after a deletion. One request
 *       carries up to 50 swaps, each with its own outcome.
 *   E2  Requests and responses follow the gateway's JSON conventions (etcd_json.h).
 *   E3  A response is valid only with status 200 and etcd's header. A retried swap has succeeded if
 *       the stored configuration names it. Only status 400 with code 3 proves that a request was
 *       not applied; after any other error, even 503, etcd may still apply it.
 *   E4  A failed request is repeated with the same bytes at the next member, after 0.5, 1, 2 and 4
 *       s. The first attempt times out after 1 s, because a request that is in flight when etcd's
 *       leader fails hangs for 7 s, whereas a new one succeeds after 0.6 s.
 *   E5  All reads are linearizable. Lists are read in pages of 1,000 keys, all at one revision.
 *   E6  Each node has one watch, on a separate connection, and reopens it at the next member after
 *       6 s of silence. If etcd does not report progress that often, it does so only when a read
 *       shows a missed change. An event may be outdated, so it is only a hint. The node also
 *       rereads all keys every 60 s, an interval that grows to 21 minutes for 1,000 nodes.
 *   E8  The placer is the node that has created the key `placer`, under a lease of 10 s. Two
 *       placers would do no harm, because every move takes effect only through a swap.
 *   E9  A node uses the members that etcd lists in addition to cluster.etcd, and checks each every
 *       15 s. `tidemark node recover` sends the address of a new etcd to the running nodes. */
#ifndef REPLICATION_COORDINATOR_COORDINATOR_ETCD_H
#define REPLICATION_COORDINATOR_COORDINATOR_ETCD_H

#include "replication/coordinator/coordinator.h"
#include "replication/coordinator/etcd_wire.h"

struct coordinator_etcd_options {
	const char *const *endpoints; /* "https://HOST:PORT" */
	unsigned endpoint_count;
	struct etcd_tls tls;
	bool all_members;    /* use endpoints, too, that etcd says it has */
	const char *cluster; /* uuid */
	unsigned partitions;
	unsigned copies; /* of each, as is configured: only to be written down */
	node_id node;
	const char *boot; /* 32 hex digits */
	/* Has this node, as its directory remembers, run as `boot`? NULL: nothing is remembered.
	 * Thread: the coordinator's. */
	bool (*ran_as)(void *data, const char *boot);
	/* The node's row names `boot`, which may be empty, and this run is about to replace it. May
	 * be NULL. Thread: the coordinator's. */
	void (*succeeds)(void *data, const char *boot);
	void *data;
	/* The file that keeps how far we have seen etcd's history; NULL: forgotten at the end. */
	const char *mark_path;
	const char *nodes_path; /* known_nodes.h; NULL: they are not written down */
};

/* Starts its thread, which lists everything and begins to watch. On 0 *ret owns it: its close().
 * On failure `why` has a line for people. Thread: main. */
int coordinator_etcd_new(const struct coordinator_etcd_options *o,
			 const struct coordinator_sink *sink, struct coordinator **ret,
			 struct buf *why);

#endif
