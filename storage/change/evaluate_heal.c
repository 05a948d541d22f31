/* evaluate_heal.c: HealChunk: a chunk from a backup replaces one that replicas cannot read.
 *
 * No message row changes, so the op needs neither the account nor the mailbox. The flusher tests
 * whether a message still refers to the body (storage/state/cut_body.c). */
#include "storage/change/evaluate_parts.h"

enum { RECORD_FIXED_BYTES = 256 }; /* in addition to the chunk, generously */

enum evaluated evaluate_heal_chunk(struct evaluation *e, const Tm__HealChunk *op)
{
	if (!eval_knows(e, FEATURE_HEAL))
		return evaluated(e, TM__OUTCOME__CANNOT, "The upgrade is not finalized");
	if (op->guid.len != sizeof(guid) || op->bytes.len > MESSAGE_CHUNK_BYTES ||
	    op->n > MESSAGE_MAX_BYTES / MESSAGE_CHUNK_BYTES)
		return evaluated(e, TM__OUTCOME__TOO_BIG, "Invalid chunk");
	if (op->bytes.len + RECORD_FIXED_BYTES > batch_room(e->batch))
		return NEXT_BATCH;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_CHUNK_STORED);
	Tm__ChunkStored *c = r->chunk_stored;

	c->guid = op->guid;
	c->shape = op->shape;
	c->n = op->n;
	c->bytes = op->bytes;
	c->when = e->now;
	c->healed = true;
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
