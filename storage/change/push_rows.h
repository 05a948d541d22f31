/* push_rows.h: the push subscriptions of JMAP (RFC 8620, section 7.2) as rows of the directory. An
 * account's subscriptions are one PushRow in the account's partition.
 *
 *   PS1  The change that revokes a credential, or blocks, suspends or deletes an account, also
 *        removes the subscriptions that depend on it. A master user's credential is in another
 *        partition, so the sender checks it before each request.
 *   PS2  A subscription gets at most one request before it is verified: the sender commits the
 *        stage CODE_SENT first.
 *   PS3  The row with the key PUSH_PREFIX counts the restores of the partition. A subscription
 *        that no client has set since the last restore is paused, because the restored copy may be
 *        a clone.
 *
 * Pure; any thread. */
#ifndef STORAGE_CHANGE_PUSH_ROWS_H
#define STORAGE_CHANGE_PUSH_ROWS_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"

#include <stdbool.h>

#define PUSH_PREFIX "push/"

enum {
	PUSH_SUBSCRIPTIONS_MAX = 16, /* of one account */
	PUSH_CREATION_BURST = 32,    /* then the account may create one per interval */
	PUSH_CREATION_INTERVAL_SECONDS = 120,
	PUSH_LIFETIME_SECONDS = 7 * 86400,
	PUSH_VERIFICATION_SECONDS = 3600, /* the lifetime of an unverified subscription */
	PUSH_URL_MAX_BYTES = 2048,
	PUSH_DEVICE_MAX_BYTES = 255,
	PUSH_TYPES_MAX = 64,
	PUSH_TYPES_MAX_BYTES = 512, /* of all type names of a subscription */
};

char *push_row_key(struct arena *a, const char *account);
/* Returns the account within the key of a PushRow, or NULL for the key of another kind of row. */
const char *push_row_account(const char *key);

/* Returns the time at which the subscription ends unless the client updates it, in unix seconds. */
int64_t push_end_time(const Tm__PushSubscription *s);
/* These return NULL if the row, which may be NULL, has none for the subscription `id`. */
Tm__PushSubscription *push_row_find(const Tm__PushRow *row, const char *id);
const Tm__PushRetry *push_row_retry(const Tm__PushRow *row, const char *id);

#endif
