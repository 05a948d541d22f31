/* etcd_wire.h: HTTP/2 over TLS on a loop: one curl multi with one connection at a time (the back
 * end has two of them, one for requests and one for the watch, so that neither waits for the
 * other). The only user of libcurl.
 *
 * Thread: the loop's. Callbacks come from the loop, never from within a call of ours, and may call
 * everything here. */
#ifndef REPLICATION_COORDINATOR_ETCD_WIRE_H
#define REPLICATION_COORDINATOR_ETCD_WIRE_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct loop;
struct etcd_wire;

/* Files in PEM, read anew for each connection. Only `ca` is trusted, nothing of the system's. */
struct etcd_tls {
	const char *ca;          /* NULL: plain HTTP/1.1 */
	const char *certificate; /* of the client; NULL: it has none */
	const char *key;
};

/* One POST. The caller keeps it, and `body`, until it has ended or is cancelled. */
struct etcd_call {
	/* Set by the caller; all else zero. */
	const char *url;
	struct span body;
	uint64_t limit_ms;      /* for all of it, including the connection; 0: none */
	uint64_t connect_ms;    /* for the connection, if there is no other limit */
	size_t reply_max_bytes; /* more is a failure */
	bool may_connect;       /* else it goes through the connection that is there, or fails */
	/* There is more in `reply`, of which the callee may drop what it has used. NULL: gathered.
	 */
	void (*part)(struct etcd_call *c);
	void (*ended)(struct etcd_call *c); /* answered or failed */

	/* Set here. */
	long status; /* of HTTP; 0: it failed */
	struct buf reply;
	char why[COORDINATOR_WHY_MAX_BYTES]; /* it failed */
	bool never_left;                     /* it failed before a connection was there */

	/* Private to etcd_wire.c. */
	void *easy;
	void *wire;
	void *addresses; /* that curl is told */
	bool nowhere;    /* its host has no address yet */
	struct etcd_call *next;
	bool fresh; /* there is an unseen part */
	bool over;  /* ended() is due */
};

/* Never NULL. The loop outlives it. */
struct etcd_wire *etcd_wire_new(struct loop *l, const struct etcd_tls *tls);
void etcd_wire_start(struct etcd_wire *w, struct etcd_call *c);
/* ended() is not called. Frees its reply. Does nothing if it has ended. */
void etcd_wire_cancel(struct etcd_wire *w, struct etcd_call *c);
/* Cancel all calls and close the connection. */
void etcd_wire_drop(struct etcd_wire *w);
/* Accepts NULL, leaves NULL. The loop must turn once more, to close what it watched. */
void etcd_wire_free(struct etcd_wire **w);

#endif
