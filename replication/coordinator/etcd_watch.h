/* etcd_watch.h: one watch stream over a range of keys (E6): on a connection of its own, with
 * progress notifications; 6 s of silence, an error, a cancellation or its end: it is closed and
 * opened again at the next endpoint, from the last revision that was
 * told + 1. If that was compacted away, it says so and stops.
 *
 * A stock etcd reports progress only every ten minutes, and its gateway takes no requests on an
 * open stream. The silence of such a stream proves nothing, so the owner checks it by a read.
 *
 * Thread: the loop's. The hooks may start and stop it. */
#ifndef REPLICATION_COORDINATOR_ETCD_WATCH_H
#define REPLICATION_COORDINATOR_ETCD_WATCH_H

#include "replication/coordinator/etcd_client.h"

struct etcd_watch;

struct etcd_watch_hooks {
	void *data;
	/* It lives during the call. False: it is of another etcd, so this goes on elsewhere. */
	bool (*news)(void *data, const struct etcd_watch_news *n);
	void (*compacted)(void *data);               /* it has stopped: list, and start it again */
	void (*broken)(void *data, const char *why); /* it goes on at the next endpoint */
	void (*quiet)(void *data); /* call etcd_watch_confirm(), or else etcd_watch_reopen() */
};

struct etcd_watch_options {
	const struct etcd_endpoints *endpoints; /* outlives the watch, as do the spans */
	struct etcd_tls tls;
	struct span from, to;
	struct etcd_watch_hooks hooks;
};

/* Never NULL; it does not run yet. */
struct etcd_watch *etcd_watch_new(struct loop *l, const struct etcd_watch_options *o);
/* Tell what happened from `revision` on. Does nothing if it runs. */
void etcd_watch_start(struct etcd_watch *w, uint64_t revision);
void etcd_watch_stop(struct etcd_watch *w);
/* Takes the result of a read: at revision `now`, no key has changed since revision `changed`.
 * Returns false if the watch has not delivered that revision. */
bool etcd_watch_confirm(struct etcd_watch *w, uint64_t changed, uint64_t now);
/* Continues at the next endpoint. */
void etcd_watch_reopen(struct etcd_watch *w);
/* Accepts NULL, leaves NULL. */
void etcd_watch_free(struct etcd_watch **w);

#endif
