/* admin.h: the admin HTTP port, for people, scripts and Prometheus; on loopback by default. Who may
 * ask for what: access.h. Its operations are listed in routes/api.c.
 *
 * It has threads of its own (exchange.h). Account ops go as a message to a mail loop, which asks
 * the router; the HTTP request is suspended meanwhile and answers 503 when nobody answered in time.
 * Errors are JSON as well: {"error":".."}. */
#ifndef SERVER_ADMIN_ADMIN_H
#define SERVER_ADMIN_ADMIN_H

#include "server/auth/administrators.h"
#include "server/auth/auth.h"
#include "storage/base/buf.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct activity;
struct audit_backlog;
struct meters;
struct admin;
struct admin_api;
struct admin_gate;
struct domain_keys;
struct front;
struct main_site;
struct sieve;
struct tls_hosts;

/* What an operator wants of the cluster. */
enum admin_wish_kind {
	ADMIN_WISH_MEMBER,   /* `node` holds partitions (again) */
	ADMIN_WISH_DRAINING, /* ... gives them away */
	ADMIN_WISH_REMOVED,  /* ... is empty, and never comes back */
	ADMIN_WISH_LOST,     /* ... does not run, and never comes back, whatever it held */
	ADMIN_WISH_ASIDE,    /* ... leads nothing, and commits do not wait for it */
	ADMIN_WISH_NOT_ASIDE,
	ADMIN_WISH_ACCEPT,   /* the coordinator was made anew and is right */
	ADMIN_WISH_FINALIZE, /* what every node speaks may be spoken */
	ADMIN_WISH_BY_COUNT, /* all nodes hold the same number of replicas */
	ADMIN_WISH_BY_SIZE,  /* ... or one in proportion to their weights */
	ADMIN_WISH_WEIGHT,   /* `node` has this weight */
};

struct admin_wish {
	enum admin_wish_kind kind;
	uint32_t node;         /* of the first six, and of WEIGHT */
	uint64_t weight_bytes; /* 0: the size of its disk */
	const char *etcd;      /* ACCEPT: where it is besides; NULL: nothing was said */
};

/* A change of which an operator wants to see the moves. */
struct admin_preview {
	uint32_t drained; /* 0: no further node */
	const char *by;   /* "size" or "count"; NULL: as it is */
};

struct admin_options {
	const char *address;           /* "127.0.0.1" */
	uint16_t port;                 /* 0: any */
	const char *socket;            /* instead of these two: the path of a Unix socket */
	const char *certificate, *key; /* files, for TLS: then everybody needs a token */
	struct tls_hosts *hosts;       /* further certificates, by host name; may be NULL */
	struct domain_keys *keys;
	bool only_1_3;                 /* ... of this version; else also 1.2 */
	const char *token_file;        /* NULL: nobody gets in with a token */
	const char *tokens_file;       /* of other programs (user.h); NULL: likewise */
	bool only_open_pages;          /* what everybody may see; the rest is not there */
	const struct admin_api *api;   /* the operations that it serves */
	const struct admin_gate *gate; /* gate.h; NULL: access.h applies */
	struct loop *loop;             /* from whose front account ops are sent */
	struct front *front;           /* of that loop */
	unsigned partitions;           /* in which there may be accounts */
	unsigned names; /* enum name_style, of accounts that have none of their own */
	struct auth *auth;
	struct administrators *administrators; /* auth.administrators; may be NULL */
	struct metrics *metrics;
	uint32_t node;             /* this one's number */
	struct activity *activity; /* server/front/activity.h */
	struct meters *meters;     /* server/dialog/meters.h */
	const struct sieve *sieve; /* NULL: Sieve is disabled */
	bool has_relay;
	struct audit_backlog *audits; /* may be NULL */
	struct main_site *site;       /* server/standby/main_site.h */

	void *data; /* for the callbacks, which run on the listener's workers */
	/* NULL: new clients are welcome. Else why not (a constant). */
	const char *(*not_serving)(void *data);
	/* NULL: ready. Else why not (a constant). */
	const char *(*not_ready)(void *data);
	/* Append a JSON object. */
	void (*status)(void *data, struct buf *out);
	/* What this node knows of the cluster, and who leads an account (normalised): the caller's,
	 * or NULL: a loop does not answer. */
	json_t *(*cluster)(void *data);
	json_t *(*cluster_owner)(void *data, const char *account);
	/* Returns OK and a Placement for the caller, ERR_NOT_FOUND for an unknown node, or
	 * ERR_BUSY. A standalone server has an empty plan. May be NULL. */
	int (*cluster_plan)(void *data, const struct admin_preview *change, json_t **ret);
	/* Returns this node's summary (server/status/node_summary.h), which the caller owns. */
	json_t *(*summary)(void *data);
	/* 0: the coordinator has it. ERR_NOT_FOUND: no such node; ERR_UNSUPPORTED: no cluster;
	 * ERR_BAD_INPUT: it can not be, *ret_why (a constant) says why; ERR_TIMED_OUT. */
	int (*cluster_wish)(void *data, const struct admin_wish *w, const char **ret_why);
	/* The page /copy (copy_routes.h): its JSON, the caller's; the others as in
	 * storage/backup/data_copy.h. */
	json_t *(*copy_look)(void *data);
	int (*copy_begin)(void *data);
	int (*copy_taken)(void *data, const char *name, int64_t oldest, bool is_complete);
	int (*copy_end)(void *data);
	/* The page /scrub, as in server/status/scrub_status.h. */
	json_t *(*scrub_report)(void *data);
	int (*scrub_start)(void *data, uint32_t node);
	/* Return the bodies of the pages of cold_route.h. */
	json_t *(*cold_report)(void *data);
	json_t *(*cold_check)(void *data, bool reads);
};

/* 0, or an error of listener_open(). The strings stay the caller's. On 0 *ret owns it:
 * admin_close(). Thread: main. */
int admin_open(const struct admin_options *o, struct admin **ret);
uint16_t admin_port(const struct admin *a);
/* Reads the certificate and key of `o` for new connections. Logs and returns an error, after which
 * the previous ones stay in use. Thread: main. */
int admin_load_tls(struct admin *a, const struct admin_options *o);
/* Make the token that such a file holds, if it is missing. 0 or ERR_IO. Thread: main. */
int admin_make_token(const char *file);
/* Ends what is under way. Before the loops end. Accepts NULL, leaves NULL. */
void admin_close(struct admin **a);

#endif
