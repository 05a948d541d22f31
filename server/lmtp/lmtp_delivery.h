/* lmtp_delivery.h: one message on its way to its recipients: one upload per partition, then one
 * Append per recipient under a client id of its own, and an answer for each, in their order (A5).
 * The connection may go away meanwhile: what was begun is then ended alone. Private to server/lmtp.
 * Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_DELIVERY_H
#define SERVER_LMTP_LMTP_DELIVERY_H

#include "proto/op.pb-c.h"
#include "server/addresses/resolver.h"
#include "server/front/front.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct scripts_result;
struct lmtp_delivery;
struct lmtp_filtering;
struct lmtp_origin;

/* An account that receives the message. */
struct lmtp_recipient; /* opaque */

/* `address`: as the client wrote it; `folder`: NULL for INBOX. All copied. Nothing is sent to an
 * account that is full, and its answer is OVER_QUOTA. */
struct lmtp_recipient *lmtp_recipient_new(struct span address,
					  const struct resolved_account *account, bool is_alias,
					  const char *folder);
/* enum name_style: how the recipient's scripts call mailboxes. */
void lmtp_recipient_set_names(struct lmtp_recipient *r, unsigned names);
/* Copies the original recipient for scripts and the history, unless it is empty or the same. */
void lmtp_recipient_set_original(struct lmtp_recipient *r, struct span address);
/* A message for a bound address (bound_address.h) waits in the queue if the account is full. */
void lmtp_recipient_set_bound(struct lmtp_recipient *r, bool is_bound);
bool lmtp_recipient_is_bound(const struct lmtp_recipient *r);
/* Copies the script that filters the recipient's messages, and takes over its charge. */
void lmtp_recipient_set_scripts(struct lmtp_recipient *r, const struct scripts_result *read,
				struct memory_charge charge);
/* Frees `other`, a later recipient with the same account, whose retry `r` will recognize. */
void lmtp_recipient_merge(struct lmtp_recipient *r, struct lmtp_recipient *other);
void lmtp_recipient_free(struct lmtp_recipient *r);
const char *lmtp_recipient_address(const struct lmtp_recipient *r);
/* Returns the address that the sender has used, or NULL if no different one is known. */
const char *lmtp_recipient_original(const struct lmtp_recipient *r);
/* These return the account's key, and its current name. */
const char *lmtp_recipient_account(const struct lmtp_recipient *r);
const char *lmtp_recipient_name(const struct lmtp_recipient *r);
/* Why the account's scripts have rejected the message; NULL: they have not. */
const char *lmtp_recipient_reason(const struct lmtp_recipient *r);
/* Returns why the delivery ended with `outcome`, which is not DONE, as a constant for operators. */
const char *lmtp_recipient_obstacle(const struct lmtp_recipient *r, Tm__Outcome outcome);
/* Records a refusal or a deferral for `tidemark trace` and `tidemark account show`. Only from
 * within owner.answer(), and not for a message that the scripts rejected. */
void lmtp_recipient_record_failure(struct lmtp_recipient *r, bool is_deferred);

struct lmtp_delivery_owner {
	void *data;
	/* A full window has room again: go on reading. */
	void (*ready)(void *data);
	/* How it ended for the next recipient. Valid during the call only. */
	void (*answer)(void *data, struct lmtp_recipient *r, Tm__Outcome outcome);
	/* All were answered; the delivery is gone. */
	void (*done)(void *data);
};

struct lmtp_delivery_options {
	struct front *front;
	struct lmtp_recipient **recipients; /* taken over, the array (malloc) as well */
	size_t count;                       /* at least one */
	struct span head;                   /* what stands before the message */
	bool has_original;                  /* `head` has the original address of all recipients */
	uint64_t max_bytes;                 /* of the message itself */
	struct lmtp_filtering *filtering;   /* taken over; NULL: no script looks at it */
	struct lmtp_origin *origin;         /* taken over */
	struct lmtp_delivery_owner owner;
};

/* Never NULL. */
struct lmtp_delivery *lmtp_delivery_begin(const struct lmtp_delivery_options *o);
/* The next bytes of the message. False: wait for owner.ready (they were taken all the same). */
bool lmtp_delivery_put(struct lmtp_delivery *d, struct span bytes);
uint64_t lmtp_delivery_bytes(const struct lmtp_delivery *d);
bool lmtp_delivery_is_too_big(const struct lmtp_delivery *d);
/* That was all: answers and done() follow, never from within this call. */
void lmtp_delivery_finish(struct lmtp_delivery *d);
/* The client is gone, or thinks better of it: no more calls to the owner. Before finish nothing
 * remains of the message. Accepts NULL, leaves NULL. */
void lmtp_delivery_drop(struct lmtp_delivery **d);

#endif
