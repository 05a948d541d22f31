/* dedup.h: exactly once (O5): the last op number and its result of each client
 * id that changed something, in memory. Rows of table dedup hold the same for 24 hours; what is
 * not here may be there only for a while after a start (rule S11, op_may_have_row()), because an
 * op is repeated for that long at most. Memory ages by the boot clock: what was answered a moment
 * ago is known, also after somebody has set the wall clock an hour ahead.
 * Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_DEDUP_H
#define REPLICATION_PARTITION_DEDUP_H

#include "storage/base/bytes.h"
#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

struct dedup; /* opaque */

enum dedup_answer {
	DEDUP_UNKNOWN,   /* nothing in memory about this client */
	DEDUP_NEWER,     /* the number is above the last one: evaluate */
	DEDUP_SAME,      /* the stored result is the answer */
	DEDUP_WITHDRAWN, /* it was withdrawn: it did not and will not happen */
	DEDUP_OLDER,     /* a late copy: no answer */
};

struct dedup *dedup_new(void);
void dedup_free(struct dedup **d);
/* *result points into the table until the next change of it (DEDUP_SAME only). */
enum dedup_answer dedup_look(const struct dedup *d, client_id c, uint64_t number,
			     struct span *result);
/* Has this leader already said in the log who that is? From now on it has, if it is known here: so
 * it says it with a client's first two changes, and of who was there before anybody asked. */
bool dedup_was_named(struct dedup *d, client_id c);
/* Makes the client's next change say who it is again. */
void dedup_forget_name(struct dedup *d, client_id c);
/* Remember (copies `result`). An older number than the known one is ignored. */
void dedup_put(struct dedup *d, client_id c, uint64_t number, struct span result, bool withdrawn,
	       uint64_t now_ms);
/* There is no row of this client either: do not look it up again. */
void dedup_put_none(struct dedup *d, client_id c, uint64_t now_ms);
/* Forget what was last put before `before_ms`. */
void dedup_age(struct dedup *d, uint64_t before_ms);
size_t dedup_count(const struct dedup *d); /* tests */

#endif
