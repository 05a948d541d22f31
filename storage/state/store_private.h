/* store_private.h: the store's inside; for store*.c alone.
 *
 *   store.c           life, snapshots, the partition row
 *   store_account.c   accounts, results of ops
 *   store_mailbox.c   flags, keywords, vanished uids; candidates and purges
 *   store_guest.c     who has something for himself of others' mailboxes
 *   store_deleted.c   which rows are left of deleted accounts
 *   store_history.c   what happened to an account's mailboxes
 *   store_message.c   what never changes: messages and bodies
 *   store_queue.c     the accounts that are queues
 *   store_body.c      the chunks of cold bodies
 *
 * Each question is a walk over a range, or a lookup; rows are decoded where they are read, so that
 * a damaged one is ERR_CORRUPT and goes no further. Thread: as store.h. */
#ifndef STORAGE_STATE_STORE_PRIVATE_H
#define STORAGE_STATE_STORE_PRIVATE_H

#include "storage/state/store.h"

#include <stdatomic.h>

struct store {
	struct kv *state;
	struct young *young;
	unsigned partitions;
	_Atomic uint32_t *generations;
	enum kv_tier tier;       /* of what never changes */
	struct store *memory;    /* store_in_memory(); NULL in itself */
	bool has_guessed;        /* a generation */
	store_fetch_fn fallback; /* may be NULL */
	void *fallback_data;
	bool (*suspects)(void *fallback_data, guid body); /* may be NULL */
	struct cold_cache *cold;                          /* may be NULL */
	struct cold_cursor *cursor; /* of a view (store_body.h); otherwise NULL */
	bool has_awaited_in_vain;   /* store_await_packing() */
};

struct chunk_slice {
	partition_id partition;
	guid body;
	uint32_t n;
	size_t offset, length; /* within chunk n */
	bool may_wait;         /* for an object store */
};

/* For tests that set TIDEMARK_AWAIT_PACKING_MILLISECONDS, so that every read meets a cold body: a
 * view waits up to that long until the body is packed. ERR_WOULD_WAIT: `s` must not wait. */
int store_await_packing(struct store *s, partition_id p, guid g);
/* Appends a slice of a chunk that was not found among the local ones. */
int store_read_cold(struct store *s, const struct chunk_slice *c, struct buf *out);

struct store_snapshot {
	struct store *store;
	struct kv_snapshot *kv;
	struct buf value;
};

/* A walk over the rows of a table that begin with some fields. */
struct store_range {
	struct store_snapshot *s;
	struct key lo, hi;
	struct kv_range range;
};

void store_walk_init(struct store_range *w, struct store_snapshot *s, const struct key_parts *parts,
		     unsigned fields);
int store_walk_run(struct store_range *w, enum table t, kv_row_fn fn, void *data);
/* Both in one. */
int store_walk(struct store_snapshot *s, const struct key_parts *parts, unsigned fields,
	       kv_row_fn fn, void *data);
/* A lookup through the snapshot; the value stands in s->value. */
int store_lookup(struct store_snapshot *s, enum table t, struct span key);

#endif
