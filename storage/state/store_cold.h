/* store_cold.h: reads the locations of packed bodies and the rows of packs from state/. Only the
 * flusher decides the effects of the records of proto/cold.proto, so these functions see them after
 * the flush. The round is in the partition row (store_partition()).
 *
 * A callback ends its walk with a positive result, and may call the other functions with the same
 * snapshot. Errors and threads: as in store.h. */
#ifndef STORAGE_STATE_STORE_COLD_H
#define STORAGE_STATE_STORE_COLD_H

#include "storage/state/cold_rows.h"
#include "storage/state/store.h"

/* Reads a body's location into `a`. Returns ERR_NOT_FOUND if the body is not packed. */
int store_cold(struct store_snapshot *s, partition_id p, guid body, struct arena *a,
	       Tm__ColdRow **ret);
/* Likewise from the newest state. `s` may come from store_in_memory(). */
int store_cold_newest(struct store *s, partition_id p, guid body, struct arena *a,
		      Tm__ColdRow **ret);
/* Walks over the locations by body id, from the start or after `after`. The row lives in `a`,
 * which is reset before each call. */
int store_colds(struct store_snapshot *s, partition_id p, const guid *after, struct arena *a,
		int (*fn)(void *data, guid body, const Tm__ColdRow *row), void *data);

/* Reads a pack's row into `a`. Returns ERR_NOT_FOUND if it has none. */
int store_pack(struct store_snapshot *s, partition_id p, const Tm__PackName *name, struct arena *a,
	       Tm__PackRow **ret);
/* Likewise from the newest state. */
int store_pack_newest(struct store *s, partition_id p, const Tm__PackName *name, struct arena *a,
		      Tm__PackRow **ret);
/* Walks over the packs by id and store, from the start or after the pack `after`. The name and the
 * row live in `a`, which is reset before each call. */
int store_packs(struct store_snapshot *s, partition_id p, const Tm__PackName *after,
		struct arena *a,
		int (*fn)(void *data, const Tm__PackName *name, const Tm__PackRow *row),
		void *data);
/* Adds up the packs of each store, and fills in the round. The result lives in `a`. */
int store_pack_totals(struct store_snapshot *s, partition_id p, struct arena *a,
		      Tm__PacksAnswer *ret);

/* The last message that a walk has passed to its callback; {0} before the first. */
struct message_cursor {
	mailbox_id mailbox;
	msg_uid uid;
};
/* Walks over all messages of the partition by mailbox and UID, and advances *cursor, so that the
 * walk can continue in a later snapshot. A body with several messages appears several times. */
int store_partition_messages(struct store_snapshot *s, partition_id p,
			     struct message_cursor *cursor,
			     int (*fn)(void *data, const struct message_info *info), void *data);
/* Returns 1 if any chunk of the message's body is local, and otherwise 0. Reads nothing from
 * bulk/. */
int store_has_local_chunk(struct store_snapshot *s, partition_id p, const struct message_info *m);
/* Likewise for chunk `n`. */
int store_is_chunk_local(struct store_snapshot *s, partition_id p, guid body, uint32_t n);
/* Returns 1 if each chunk of a packed body has a local copy, as after a COPY from another account,
 * and otherwise 0. */
int store_is_all_local(struct store_snapshot *s, partition_id p, guid body,
		       const Tm__ColdRow *location);

/* Calls `fn` for each body whose pack's row records its loss, unless it is all local. Reads the
 * locations only if a pack has a loss. */
int store_lost_bodies(struct store_snapshot *s, partition_id p, void (*fn)(void *data, guid body),
		      void *data);

#endif
