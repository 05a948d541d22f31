/* fair.h: divides a shared pool among its clients: its room, and the turns in its queue.
 *
 *	pool -> lanes -> groups (a domain, a network) -> clients (an account, an address)
 *
 *   FS1  Each lane has its own capacity, which no other lane can use.
 *   FS2  Any client may use the first half of a lane. Beyond that, it gets its first claim, or a
 *        fraction of the free room that shrinks with the number of clients.
 *   FS3  The last eighth of a lane is only for small claims of groups that hold as little.
 *   FS4  Lanes take turns, as do the groups of a lane and the clients of a group. The items of one
 *        client keep their order.
 *
 * A pool stores nothing about a client without claims. Pure; one thread at a time. */
#ifndef STORAGE_BASE_FAIR_H
#define STORAGE_BASE_FAIR_H

#include <glib.h>
#include <stdbool.h>
#include <stdint.h>

struct fair_pool;
struct fair_share; /* the claims of one client; valid until the last one is released */
struct metrics;

enum fair_lane {
	FAIR_USERS,
	FAIR_RESERVED,   /* deliveries and staff */
	FAIR_UNVERIFIED, /* has yet to prove its identity */
	FAIR_FAILING,    /* has failed recently */
	FAIR_SERVER,     /* the server's own work */
	FAIR_LANES
};

struct fair_key {
	enum fair_lane lane;
	uint64_t group, client;
};

struct fair_key fair_key_of(enum fair_lane lane, const char *group, const char *client);
/* Takes an account's name or key. The group is its domain, or the account itself if it has none. */
struct fair_key fair_account_key(enum fair_lane lane, const char *account);
/* The client is an IPv4 address or an IPv6 /64, and the group is its /24 or /48. For an address
 * that many users share, pass the user's name instead of NULL; the address is then the group. */
struct fair_key fair_address_key(enum fair_lane lane, const char *address, const char *user);

/* The pool's owner chooses the unit, such as requests or bytes. */
struct fair_limits {
	struct fair_lane_limits {
		size_t capacity;
		size_t client_max; /* 0: only FS2 limits a client */
		size_t modest;     /* claims up to this sum all count as a first claim */
	} lanes[FAIR_LANES];
};

/* `limits` is copied. It may be NULL for a queue that only uses fair_force(). */
struct fair_pool *fair_new(const struct fair_limits *limits);
/* Discards the remaining claims. Accepts NULL, leaves NULL. */
void fair_free(struct fair_pool **p);
/* Counts the refusals of fair_claim() under this name. `m` may be NULL. */
void fair_measure(struct fair_pool *p, struct metrics *m, const char *name);

/* ---- room ---- */

bool fair_fits(const struct fair_pool *p, struct fair_key key, size_t amount);
/* Returns NULL, and counts a refusal, if the amount does not fit. */
struct fair_share *fair_claim(struct fair_pool *p, struct fair_key key, size_t amount);
/* Claims the amount even if it does not fit. */
struct fair_share *fair_force(struct fair_pool *p, struct fair_key key, size_t amount);
/* Ends one claim of this amount. Accepts NULL, leaves NULL. */
void fair_release(struct fair_pool *p, struct fair_share **share, size_t amount);

/* ---- turns ---- */

/* A claim that waits in the queue. The pool's owner embeds it in its request. */
struct fair_item {
	GList link; /* first */
	struct fair_share *share;
};

/* Queues a claim. `request` is what fair_next() returns for it. */
void fair_enqueue(struct fair_item *item, struct fair_share *share, void *request);
/* Removes any item from the queue, and ends its client's turn. The claim stays. */
void fair_dequeue(struct fair_item *item);

#define FAIR_SKIP_CLIENT (UINT64_MAX - 1)
#define FAIR_SKIP_GROUP  UINT64_MAX
/* Ranks a client by its first item, or returns one of the above if that cannot start. */
typedef uint64_t fair_rank(const struct fair_item *item, void *data);

/* Returns the request with the lowest rank, and among those the one whose turn is next, or NULL.
 * It stays queued. The search ends at the first rank of 0. */
void *fair_next(const struct fair_pool *p, fair_rank *rank, void *data);
/* Ranks by the number of the client's claims that are not queued, except in FAIR_SERVER. `workers`
 * is NULL, or a second pool in which one more unit must fit for that client. */
uint64_t fair_least_busy(const struct fair_item *item, void *workers);
struct fair_key fair_item_key(const struct fair_item *item);

#endif
