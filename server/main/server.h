/* server.h: the whole server, wired: node, loops, fronts, ports, admin. main.c starts and stops
 * it. Thread: main. */
#ifndef SERVER_MAIN_SERVER_H
#define SERVER_MAIN_SERVER_H

#include "server/config/config.h"

#include <stdbool.h>

struct server;

struct server_options {
	unsigned loops;    /* 0: as the configuration says */
	bool route_remote; /* tests: everything goes encoded, as if to another node */
	bool lossy;        /* tests: and frames get lost, or come twice */
	bool accept_loss;
	bool repair_names;      /* the name sweep runs every second */
	unsigned collect_after; /* seconds (tests); 0: BODY_COLLECT_SECONDS */
};

/* Open everything; no thread runs yet. Says in the log what is wrong. `config` is taken over on
 * success. On 0 *ret owns it: server_close(). */
int server_open(struct config *config, const struct server_options *o, struct server **ret);
/* Run the threads; returns when everything is recovered and the ports accept. */
int server_start(struct server *s);
/* The disk failed; the process got a SIGTERM from itself. */
bool server_failed(const struct server *s);
/* The cluster does not want this node, or another process is it; likewise. */
bool server_refused(const struct server *s);
/* SIGHUP: certificates, the cluster's keys, log level, limits, authentication. Bad ones change
 * nothing. */
void server_reload(struct server *s, const char *file);
/* Loads the certificates if their files have changed before the previous call, and not since.
 * Call it once a second. */
void server_poll_certificates(struct server *s);
/* What clients of load balancers need before the end: /serving says 503, and for proxy.drain-time
 * everything goes on as before. Another SIGTERM or SIGINT (blocked) ends the wait. Thread: main. */
void server_leave(struct server *s);
/* Clients are told, what is under way ends, everything is closed. Accepts NULL, leaves NULL. */
void server_close(struct server **s);

#endif
