/* resolver.h: finds the accounts and outside addresses that a mail address leads to. LMTP, the
 * services for the MTA and the sender checks all use it, so they cannot disagree.
 *
 * The first of these that exists decides:
 *
 *   1. an account or an alias with one of the address's names (recipient_names.h)
 *   2. the same local part in the domain that this domain is an alias of
 *   3. in a served domain, the user who has the address in the LDAP directory
 *   4. the domain's catch-all
 *   5. for postmaster in a served domain, or without a domain: lmtp.postmaster
 *
 * Aliases are expanded recursively. Each account and each outside address is returned once.
 * A suspension defers an alias only if it affects the alias itself or all of its targets.
 *
 * Thread: the front's loop. */
#ifndef SERVER_ADDRESSES_RESOLVER_H
#define SERVER_ADDRESSES_RESOLVER_H

#include "proto/row.pb-c.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"

#include <stdbool.h>

struct ask;
struct front;
struct resolver;

enum {
	RESOLVER_DEPTH_MAX = 10,    /* aliases in one chain */
	RESOLVER_TARGETS_MAX = 500, /* targets of all aliases that one address leads through */
};

enum resolver_purpose {
	/* Who receives mail for the address? */
	RESOLVE_RECIPIENT,
	/* Likewise for the target of an alias, for which an empty lmtp.domains lists no domain. */
	RESOLVE_TARGET,
	/* Who may send as the address? That is the account with this name or with this address in
	 * the directory, or the accounts that an alias names directly. A catch-all gives no such
	 * right. The result ignores the addresses that the operator has assigned to accounts;
	 * sender_check.h includes them. */
	RESOLVE_SENDER,
	/* Is the domain listed in lmtp.domains, added, or that of a bound address? `local` is
	 * ignored. */
	RESOLVE_DOMAIN,
	/* May a copy that an alias of the domain has queued leave now? It is deferred while the
	 * domain, or the one that it is an alias of, is suspended. `local` is ignored. */
	RESOLVE_FORWARDER,
};

struct resolver_query {
	enum resolver_purpose purpose;
	struct span local;  /* unquoted, in any case */
	struct span domain; /* may be empty */
	/* If this is set, an address or an account for which it returns false is not examined and
	 * counts as an outside address, so the result reveals nothing about it. */
	bool (*may_examine)(const void *viewer, const char *name);
	const void *viewer; /* must outlive the resolver */
	/* The rest is for RESOLVE_RECIPIENT. */
	uint64_t room_for; /* bytes, for `is_full`; 0: the quota is not checked */
	const char *entry, *const *or_entries; /* as in name_query, for `has_entry` */
	/* The MTA has already accepted the message. The address may be bound (bound_address.h),
	 * and a suspension defers the message instead of rejecting it. */
	bool is_queued;
	bool keeps_deferred; /* return accounts with `is_deferred` instead of refusing them */
};

enum resolver_status {
	RESOLVED,             /* at least one account or outside address; or the domain is served */
	RESOLVER_UNKNOWN,     /* certainly nothing */
	RESOLVER_UNAVAILABLE, /* a partition or an external server did not answer */
	RESOLVER_REFUSED,     /* the address exists, but accepts no mail: see `code` */
};

struct resolved_account {
	const char *key;  /* for Op.account and Read.account; never shown to users */
	const char *name; /* the current name */
	account_id id;
	const char *detail; /* after the delimiter, as the sender wrote it; NULL: there is none */
	const Tm__AccountRow *row;
	bool is_full;
	bool has_entry;
};

struct resolution {
	enum resolver_status status;
	const char *code; /* unless RESOLVED, for an SMTP reply: "550 5.1.1" */
	const char *text; /* likewise: "no such account" */
	const char *why;  /* likewise, with more detail for the log */
	bool is_alias;    /* an alias, a catch-all or a domain alias was followed */
	bool is_deferred; /* suspensions defer the mail of all targets; `why` is set */
	/* The local part of the first alias that was followed, however it was addressed; "*" for a
	 * catch-all. */
	const char *first_alias;
	const struct resolved_account *accounts;
	size_t account_count;
	const char *const *outside; /* addresses in domains that are not served here */
	size_t outside_count;
	const char *const *dead_ends; /* targets of aliases that receive no mail */
	size_t dead_end_count;
};

/* `r` is valid during the call. The resolver is freed after it. */
typedef void resolver_then(void *data, const struct resolution *r);

/* Copies the query. Calls `then` once, never from within this call. */
struct resolver *resolver_start(struct front *f, const struct resolver_query *q,
				resolver_then *then, void *data);
/* Cancels the callback. Accepts NULL, leaves NULL. Must not be called from `then` or after it. */
void resolver_drop(struct resolver **r);

/* Resolves with the caller's ask, from within one of its callbacks, and asks no external server.
 * The ask remains usable in `then`, which may be called from within this call. */
void resolver_ask(struct ask *a, const struct resolver_query *q, resolver_then *then, void *data);
/* Returns a query for an address as operators write it: plain, or without a domain. */
struct resolver_query resolver_query_of(enum resolver_purpose purpose, const char *address);

#endif
