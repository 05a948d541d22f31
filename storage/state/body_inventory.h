/* body_inventory.h: the bodies and chunks that a partition's rows name, whether they exist or not.
 *
 * A walk over the chunks finds only those that are there, and ends at the first unreadable one.
 * These functions start from the references of messages and from the candidates instead.
 *
 * They only read. Thread: any that may block. */
#ifndef STORAGE_STATE_BODY_INVENTORY_H
#define STORAGE_STATE_BODY_INVENTORY_H

#include "storage/kv/keys.h"
#include "storage/kv/kv.h"
#include "storage/state/rows.h"

struct body_rows {
	struct kv *kv;
	const struct kv_snapshot *snapshot; /* NULL: the newest state */
	struct pgen p;
};

struct named_body {
	guid guid;
	uint32_t chunks, shape_chunks; /* rows in the tables body and shape */
};

/* Returns the chunks of a message. */
struct named_body body_of_message(const struct message_info *m);

/* Its result has the same meaning as that of a kv_row_fn. */
typedef int (*named_body_fn)(void *data, const struct named_body *body);
/* Calls `fn` once for each body that a message refers to, ascending by id from `from` on. */
int body_inventory_walk(const struct body_rows *r, guid from, named_body_fn fn, void *data);

/* Returns 1 if a message depends on the chunk with this key, and 0 if no message refers to its
 * body or the body is in a pack. */
int body_inventory_needs(const struct body_rows *r, struct span key);

/* Sets *ret to the lowest key from `from` on that may have a chunk, or returns ERR_NOT_FOUND. This
 * includes packed bodies and candidates. */
int body_inventory_next_key(const struct body_rows *r, struct span from, struct key *ret);

/* Provides the value of a chunk that is unreadable in the store. Returns OK or an error. */
typedef int (*chunk_substitute_fn)(void *data, struct span key, struct buf *ret);
struct chunk_substitute {
	chunk_substitute_fn fn;
	void *data;
};
/* Works like kv_iterate() over KV_BODY, but continues after unreadable chunks. */
int body_inventory_iterate(const struct body_rows *r, struct kv_range range,
			   struct chunk_substitute substitute, kv_row_fn fn, void *data);

#endif
