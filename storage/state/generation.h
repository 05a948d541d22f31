/* generation.h: a partition's rows as a whole: which generation of them is its state, how another
 * takes its place, and what is left of those that never did, or do no more (rule S9).
 *
 * To replace all rows of a partition, in this order:
 *	1  a generation is drawn                      log_write.draw
 *	2  rows are written under it (row_stream.h); nobody reads them
 *	3  they are read back: count and checksum     row_stream.h
 *	4  the pointer names it, durably              generation_install()
 *	5  the log begins anew there                  log_write.begin, and S8 after a crash
 *	6  readers and flusher go on with it          store_set_pgen(), flusher_register()
 *	7  the old rows go                            generation_delete()
 * A crash before 4 leaves the old state and rows that belong to nothing, which the next start
 * deletes; one after it leaves the new state.
 *
 * Thread: any that may block. */
#ifndef STORAGE_STATE_GENERATION_H
#define STORAGE_STATE_GENERATION_H

#include "storage/kv/keys.h"
#include "storage/kv/kv.h"
#include "storage/log/log.h"

struct store;

/* The value of table pointer: generation (4), then, of one that was installed, seq (8) and version
 * (8) of the position as of which it was. A partition without one is in its first generation. */
struct generation_pointer {
	uint32_t generation;
	bool installed;
	struct log_pos pos; /* {0, 0} of an installed one: it was dropped, and begins anew */
};
enum { GENERATION_FIRST = 1, GENERATION_POINTER_MAX_BYTES = 4 + 8 + 8 };

/* False: it is none. */
bool generation_pointer_get(struct span value, struct generation_pointer *ret);
/* OK, ERR_CORRUPT, ERR_IO. */
int generation_pointer_read(struct kv *state, partition_id p, struct generation_pointer *ret);

/* C of the rows under `p`: what they are the state after. {0, 0}: there are none. `s` may be NULL:
 * as it is now. OK, ERR_CORRUPT, ERR_IO. */
int generation_applied(struct kv *state, const struct kv_snapshot *s, struct pgen p,
		       struct log_pos *ret);

/* Returns the seq of generation_applied(), or 1 if it is unreadable. */
log_seq generation_least_seq(struct kv *state, struct pgen p);

/* Rows under `to` become the state of this partition as of `pos`, durably when this returns OK.
 * Whatever it returns, it can be called again. ERR_NO_SPACE: later. */
int generation_install(struct kv *state, struct pgen to, struct log_pos pos);
/* Does the same for at least one partition. A crash leaves all or none installed. */
int generations_install(struct kv *state, const struct pgen *to, const struct log_pos *pos,
			size_t count);
/* Makes `p` the valid generation in a store that is not in use yet. It does not flush. */
int generation_select(struct kv *state, struct pgen p);
/* Delete all rows under `p`, durably when this returns OK; it is nobody's any more. ERR_NO_SPACE:
 * call it again. */
int generation_delete(struct kv *state, struct pgen p);
/* At start: delete every generation that is no partition's. `ret`: how many there were. Costs two
 * look-ups for each generation that there is. */
int generations_sweep(struct kv *state, const struct store *s, unsigned *ret);

#endif
