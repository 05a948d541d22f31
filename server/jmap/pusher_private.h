/* pusher_private.h: what pusher.c, push_account.c and push_target.c share.
 * Thread: the pusher's loop. */
#ifndef SERVER_JMAP_PUSHER_PRIVATE_H
#define SERVER_JMAP_PUSHER_PRIVATE_H

#include "server/front/front.h"
#include "server/jmap/push_states.h"
#include "server/push/push_sender.h"

#include <glib.h>

/* Why an account has to be checked. Higher values are served first. */
enum push_priority {
	PUSH_NOT_DUE,
	PUSH_BACKGROUND, /* a new leader or configuration; probably nothing has changed */
	PUSH_INDIRECT,   /* a shared account or a timer; may concern all accounts together */
	PUSH_DIRECT,     /* the account itself has changed */
	PUSH_PRIORITIES
};

struct push_partition {
	struct pusher *pusher;
	partition_id id;
	bool is_owned;
	bool needs_scan;
	struct ask *scan;     /* NULL: none is in progress */
	bool is_scanned;      /* so `restores` is known */
	uint32_t restores;    /* rule PS3 */
	GHashTable *accounts; /* key -> struct push_account; those with a PushRow */
};

struct pusher {
	struct front_client client; /* first; only to learn that the server stops */
	struct front *front;
	struct push_sender *sender;
	unsigned capabilities;
	struct gauge *subscriptions;
	struct vapid_key vapid;      /* the one that was used last */
	const struct config *config; /* as of the last tick */
	struct push_partition *partitions;
	unsigned partition_count; /* 0 once it has stopped */

	GQueue ready[PUSH_PRIORITIES]; /* struct push_account */
	GQueue resting;                /* likewise; recently checked, the earliest first */
	struct loop_timer *ticker;
	struct loop_deferred start;
	uint64_t tick;
	unsigned slots_used; /* by checks that began in this tick and have not ended */
};

/* Between changes, an account without shared mailboxes has neither states nor targets. */
struct push_account {
	struct loop_alarm alarm; /* first; until a retry, an expiry or a checkpoint */
	struct push_partition *partition;
	char *key;

	/* pusher.c */
	enum push_priority due;
	GList link;
	GQueue *queue; /* that has `link`; NULL: none */
	uint64_t rest_until_ms;
	uint64_t slot_tick; /* in which its check has taken a slot; 0: it has none */

	/* push_account.c */
	struct ask *ask; /* of the check in progress, or NULL */
	struct push_states *states;
	GPtrArray *targets;    /* struct push_target; NULL if and only if `states` is */
	bool has_new_states;   /* of a shared account, since the row was read */
	int64_t checkpoint_at; /* unix seconds; 0: none is planned */
	size_t subscription_count;
};

/* The progress of one subscription. It has neither the URL nor the keys. */
struct push_target {
	struct push_account *account;
	char *id;
	char *known;            /* the states that the client has, as a told_states id */
	struct push_post *post; /* in flight, or NULL */
	char *sending;          /* `known` once the post is accepted; NULL for a verification */
	char *rejected;         /* `sending` of the last post if its error is permanent, or NULL */
	bool is_behind;         /* it lacks states that are not in the post */
	bool is_gone;           /* the push service or the master user's account has ended it */
	unsigned failures;      /* consecutive ones */
	int64_t not_before;     /* unix seconds */
	bool is_permanent;      /* `error` is not retried */
	char *error;            /* of the last request, or NULL */
};

/* ---- pusher.c ---- */

/* Schedules a check of the account, never within this call. */
void pusher_wake(struct push_account *a, enum push_priority priority);
/* Reports the end of a check. If the account has no row, it may be freed. */
void pusher_checked(struct push_account *a, bool has_row);

/* ---- push_account.c ---- */

/* Reads the account's states and subscriptions, sends what is due and calls pusher_checked(). */
void push_account_check(struct push_account *a);
/* Cancels the account's check and messages. */
void push_account_stop(struct push_account *a);

/* ---- push_target.c ---- */

/* Resumes the subscription `id` from the row's checkpoint. */
struct push_target *push_target_new(struct push_account *a, const Tm__PushRow *row, const char *id);
void push_target_free(void *target);
/* Treats the current states as known, for a subscription that must not get them. */
void push_target_skip(struct push_target *t);
/* Sends the states that the subscription lacks, unless it has to wait. */
void push_target_send_changes(struct push_target *t, const Tm__PushSubscription *s);
void push_target_send_code(struct push_target *t, const Tm__PushSubscription *s);

#endif
