/* net.h: what all connections of the process share: the loops, the limits and counts. main makes
 * one struct net, attaches every loop to it before they run, then opens listeners. */
#ifndef SERVER_NET_NET_H
#define SERVER_NET_NET_H

#include "storage/base/loop.h"

#include <stddef.h>
#include <stdint.h>

struct net;
struct network;

/* `loops` is copied and stays valid for net's life. Attaches each loop. On 0 *ret owns it:
 * net_free() after the loops are destroyed. Thread: main. */
int net_create(struct loop *const *loops, size_t count, struct net **ret);
void net_free(struct net **n);

/* Send what can be sent at once and close all connections of this loop, whoever is in the middle of
 * what. Thread: the loop's. */
void net_drop_all(struct loop *l);
struct loop *net_loop(const struct net *n, size_t index); /* thread: any */

/* Connections in all and per address (IPv6: per /64). Thread: any, at any time; connections that
 * are there stay. Default: CONNECTIONS_MAX, CONNECTIONS_PER_ADDRESS_MAX. */
void net_set_limits(struct net *n, uint64_t connections, uint64_t per_address);

/* Of those per address, how many may not have logged in yet. Not for the trusted. Default: as many
 * as per address. Thread: any. */
void net_set_strangers(struct net *n, uint64_t per_address);
/* Keeps unauthenticated clients, even local ones, from filling a net that has one loop. From this
 * many connections on, a new one evicts the oldest unauthenticated connection of the address that
 * has the most of them. Thread: main, before the loop runs. */
void net_set_eviction(struct net *n, uint64_t connections);
/* Networks that are trusted beside this machine; `at` is copied. Thread: any. */
void net_set_trusted(struct net *n, const struct network *at, size_t count);

/* Whose connections begin with a PROXY header (proxied.h), on these ports or, if none is named, on
 * all; both are copied. Thread: any. */
void net_set_proxies(struct net *n, const struct network *at, size_t count, const uint16_t *ports,
		     size_t port_count);

/* How long a handshake may take, and how long a client may read nothing while we have something
 * for it (a tenth of that when we are closing). Thread: any; for what begins afterwards. Default:
 * TLS_HANDSHAKE_MAX_SECONDS, SESSION_WRITE_STALL_MAX_SECONDS. */
void net_set_patience(struct net *n, uint64_t handshake_ms, uint64_t stall_ms);

struct net_figures {
	uint64_t connections;       /* now */
	uint64_t tls_connections;   /* now */
	uint64_t accepted;          /* since the start, as all below */
	uint64_t refused;           /* over a limit */
	uint64_t refused_strangers; /* of these, because others there had not logged in */
	uint64_t accept_failures;   /* no descriptors, no memory */
	uint64_t handshakes;
	uint64_t full_handshakes;
	uint64_t resumed_handshakes;
	uint64_t handshake_failures;
	uint64_t moves; /* from loop to loop */
	uint64_t bytes_in;
	uint64_t bytes_out;
	uint64_t stalled; /* closed because the client read nothing */
};
void net_figures(const struct net *n, struct net_figures *ret); /* thread: any */

#endif
