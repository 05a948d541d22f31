/* coordinator_etcd.h: the coordinator of a cluster: etcd, by the rules E1 to E9. One thread, a loop
 * of its own. Where these rules are:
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
 * ops/python/tidemark/etcd_arguments.py */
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
