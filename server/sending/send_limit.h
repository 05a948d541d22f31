/* send_limit.h: applies the sending limits of an account and of its domain to a submission
 * (storage/base/send_counter.h). The two counters are in different partitions, so the account is
 * charged first, and refunded if the domain refuses.
 *
 *   SL1  A counter that fails or does not answer in time lets the message pass. The counting
 *        continues in the background.
 *
 * Thread: the front's loop, unless a function takes an ask. */
#ifndef SERVER_SENDING_SEND_LIMIT_H
#define SERVER_SENDING_SEND_LIMIT_H

#include "server/front/ask.h"
#include "storage/base/send_counter.h"

struct config;
struct front;
struct metrics;
struct send_limit;

enum send_scope { SEND_ACCOUNT, SEND_DOMAIN, SEND_ALIASES };
enum send_verdict { SEND_ALLOWED, SEND_UNCOUNTED, SEND_ACCOUNT_LIMITED, SEND_DOMAIN_LIMITED };

struct send_request {
	enum {
		SEND_CHECK, /* counts nothing */
		SEND_TAKE,
		SEND_TAKE_DOMAIN,  /* The caller has charged the account, and refunds it. */
		SEND_TAKE_ALIASES, /* `name` is an alias, and there is no account. */
		SEND_CHECK_ALIASES,
	} action;
	const char *key;
	const char *name; /* the account's current name, which determines its domain */
	account_id id;
	uint32_t recipients;
	/* For SEND_CHECK_ALIASES: the earlier recipients of the message, by this alias and by the
	 * others of its domain. */
	struct {
		uint32_t own, others;
	} uncounted;
};

typedef void send_limit_then(void *data, enum send_verdict verdict);

/* Copies the request. Calls `then` once, never from within this call. */
struct send_limit *send_limit_start(struct front *f, const struct send_request *r,
				    send_limit_then *then, void *data);
/* Cancels the callback. Accepts NULL, leaves NULL. Must not be called from `then` or after it. */
void send_limit_drop(struct send_limit **l);
/* Undoes a SEND_TAKE_DOMAIN of the account with this name, in the background. */
void send_limit_refund_domain(struct front *f, const char *name, uint32_t recipients);

struct send_limits send_limit_defaults(const struct config *c, enum send_scope scope);

/* Thread: any. */
void send_limit_register_metrics(struct metrics *m);
/* Reports a verdict that the caller has reached itself about the account with this name. */
void send_limit_count(struct front *f, const char *name, enum send_verdict verdict);

/* ---- questions that the caller then sends; `owner` is an account's key or a domain ---- */

Tm__Op *send_limit_ask_change(struct ask *a, enum send_scope scope, const char *owner);
/* For an account, the answer also has ENTRY_SIEVE_SENT. */
void send_limit_ask_counter(struct ask *a, enum send_scope scope, const char *owner);
/* Returns the counter in the answer. It is empty if the read has failed. */
struct send_counter send_limit_counter_of(const Tm__ReadFrame *f);

#endif
