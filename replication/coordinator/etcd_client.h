/* etcd_client.h: requests to a cluster of etcd, each repeated until it is answered (E4, E7).
 *
 * A request is a path and bytes. They go out over one connection to one endpoint; an attempt that
 * is not answered in time, or by something that its taker does not accept, is repeated: the very
 * same bytes at the next endpoint, after 500 ms, then 1, 2, 4 s with jitter.
 *
 * A connection is *greeted* before anything is sent through it: its first exchange is a
 * linearizable read whose header is checked. An etcd that was emptied or restored cannot come back
 * without a new connection, so nothing is ever written to one: a swap that is repeated compares a
 * revision that might by chance exist there too.
 *
 * Thread: the loop's. */
#ifndef REPLICATION_COORDINATOR_ETCD_CLIENT_H
#define REPLICATION_COORDINATOR_ETCD_CLIENT_H

#include "replication/coordinator/etcd_json.h"
#include "replication/coordinator/etcd_wire.h"

struct etcd_client;
struct loop;

struct etcd_endpoints {
	unsigned count;
	unsigned next;                                          /* the place of one that is added */
	char urls[ETCD_ENDPOINTS_MAX][ETCD_ENDPOINT_MAX_BYTES]; /* "https://HOST:PORT" */
};

/* Kept by its owner until it is settled or cancelled. */
struct etcd_request {
	/* Set by the owner; all else zero. */
	const char *path; /* "/v3/kv/txn" */
	struct buf body;  /* the owner's */
	/* HTTP answered. True: it is settled, and the client has forgotten it (the owner may have
	 * freed it). False: that was no answer, repeat. `floor` is what the client was told (below)
	 * when this attempt was sent. */
	bool (*take)(struct etcd_request *r, const struct etcd_reply *reply, uint64_t floor);
	void *data;

	/* Set here. */
	unsigned attempts; /* that were not answered */
	bool open;         /* one of them may still take effect */
	bool sent;         /* one is under way */

	/* Private to etcd_client.c. */
	struct etcd_client *client;
	struct etcd_request *next;
	uint64_t due_ms, sent_ms;
	uint64_t floor;
	char url[ETCD_ENDPOINT_MAX_BYTES + 32];
	struct etcd_call call;
};

struct etcd_client_hooks {
	void *data;
	/* The highest revision of a linearizable answer up to now. */
	uint64_t (*floor)(void *data);
	/* A new connection's first answer. False: it must not be used; the client has to be halted
	 * meanwhile. */
	bool (*greeted)(void *data, const struct etcd_header *h, uint64_t floor);
};

/* For a client that only reads, and accepts an etcd that was wiped or restored. */
extern const struct etcd_client_hooks etcd_any_history;

struct etcd_client_options {
	const struct etcd_endpoints *endpoints; /* outlives the client */
	struct etcd_tls tls;
	struct span greeting_key; /* that is read as greeting; outlives the client */
	struct etcd_client_hooks hooks;
};

struct etcd_client_figures {
	uint64_t repeats;
	uint64_t troubled_since_ms; /* since then nothing was answered; 0: no trouble */
	const char *why;            /* of the newest trouble */
};

/* Never NULL. It marks LOOP_ANSWER when there is something to do: its owner then calls turn(). */
struct etcd_client *etcd_client_new(struct loop *l, const struct etcd_client_options *o);
void etcd_client_turn(struct etcd_client *c);
void etcd_client_send(struct etcd_client *c, struct etcd_request *r);
/* Forgets it, wherever it is. Its attempts may still take effect. */
void etcd_client_cancel(struct etcd_client *c, struct etcd_request *r);
/* Send nothing more, close the connection; requests stay. */
void etcd_client_halt(struct etcd_client *c);
/* ... and go on, at that place in the list of endpoints. */
void etcd_client_resume(struct etcd_client *c, unsigned endpoint);
/* The place of the one that is asked, or will be. */
unsigned etcd_client_endpoint(const struct etcd_client *c);
void etcd_client_figures(const struct etcd_client *c, struct etcd_client_figures *ret);
/* Its requests have been cancelled. Accepts NULL, leaves NULL. */
void etcd_client_free(struct etcd_client **c);

/* Returns true if the URL is not too long, and has the scheme that `tls` calls for. */
bool etcd_endpoint_is_good(const char *url, const struct etcd_tls *tls);
/* After the n-th failure in a row (from 1): 500 ms, 1, 2, 4, 4 ... s, a quarter less or more. */
uint64_t etcd_backoff_ms(unsigned failures);
/* Returns the time limit of an attempt that follows so many failed ones: 1, 2, 4, 4 ... s. */
uint64_t etcd_limit_ms(unsigned attempts);

#endif
