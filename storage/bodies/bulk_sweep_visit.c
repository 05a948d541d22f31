/* bulk_sweep_visit.c: counts or moves each chunk that a pass of bulk_sweep.h finds. */
#include "storage/base/crash_point.h"
#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/bodies/bulk_sweep_private.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

enum {
	STEP_PLACES = 20000,  /* looked at in one step, */
	STEP_BYTES = 4 << 20, /* or moved */
};

static int file_compare(const void *number, const void *counted)
{
	uint32_t a = *(const uint32_t *)number;
	uint32_t b = ((const struct counted *)counted)->use.file.number;

	return a < b ? -1 : a > b;
}

struct counted *sweep_file(const struct bulk_sweep *s, uint32_t file)
{
	return s->count == 0 ? NULL
			     : bsearch(&file, s->files, s->count, sizeof(*s->files), file_compare);
}

/* Returns true if a place in this file may cover the bytes of a chunk that has to be erased. No
 * release has reused the number of a compressed file. */
static bool needs_proof(const struct bulk_sweep *s, const struct counted *c)
{
	return awaits_erasure(s, c) &&
	       c->use.file.number <= atomic_load(&s->k->ledger.last_ambiguous);
}

static int read_chunk(struct bulk_sweep *s, const struct bulk_place *p)
{
	buf_reset(&s->value);
	buf_reserve(&s->value, p->bytes);
	s->value.bytes = p->bytes;
	return bulk_read(s->k->bulk, p, s->value.at);
}

/* An unreadable chunk keeps its place even if its bytes have to go, so that it comes back with an
 * intact copy of the file. Returns like move(). */
static int keep_unreadable(struct bulk_sweep *s, struct counted *c, struct span key,
			   const struct bulk_place *p, int error)
{
	struct kv_bulk *k = s->k;

	s->verified += p->bytes;
	/* A later put may have replaced the chunk. */
	if (k->state->ops->get(k->state, NULL, KV_BODY, key, &s->value) == OK) {
		int rc = bulk_move_into_row(&k->kv, key, p, buf_span(&s->value));

		return rc < 0 ? rc : 1;
	}
	if (error != ERR_NO_MEMORY && k->on_damage != NULL)
		k->on_damage(k->damage_data, key);
	partition_set_add(&s->lacking, be16_get((const uint8_t *)key.at));
	if (error == ERR_CORRUPT && needs_proof(s, c))
		return 1;
	/* A trim drops the sectors that it cannot read, although the error may pass. */
	if (error == ERR_NO_MEMORY || (error != ERR_CORRUPT && !awaits_erasure(s, c)))
		c->error = error;
	buf_put(&c->kept, p, sizeof(*p));
	return 0;
}

/* Returns 1 if the chunk no longer needs the file once the mover has committed, 0 if it does, or
 * the error of a write. */
static int move(struct bulk_sweep *s, struct counted *c, struct span key,
		const struct bulk_place *p)
{
	struct kv_bulk *k = s->k;
	bool compresses = bulk_compresses(k->bulk);
	bool is_record = compresses && bulk_is_compressed(p->file);
	int rc = is_record ? bulk_read_record(k->bulk, key, p, &s->value) : read_chunk(s, p);

	if (rc < 0)
		return keep_unreadable(s, c, key, p, rc);
	s->moved += s->value.bytes;
	if (is_record)
		rc = bulk_mover_add_record(s->mover, key, buf_span(&s->value), p);
	else if (compresses)
		rc = bulk_mover_add(s->mover, key, buf_span(&s->value),
				    &(struct chunk_origin){ ORIGIN_PLACE, *p });
	else
		rc = bulk_move_into_row(&k->kv, key, p, buf_span(&s->value));
	return rc < 0 ? rc : 1;
}

static bool is_proven(struct bulk_sweep *s, const struct counted *c, const struct bulk_place *p)
{
	if (c->moves || bulk_place_end(p) > c->use.file.bytes)
		return false;
	if (!needs_proof(s, c) || !c->use.file.settled)
		return true;
	s->verified += p->bytes;
	return read_chunk(s, p) == OK;
}

static void count_live(struct bulk_sweep *s, struct counted *c, const struct bulk_place *p)
{
	c->use.live_bytes += bulk_place_extent(p);
	c->is_packed = c->is_packed || direct_gap(p->at) != 0;
	if (is_proven(s, c, p)) {
		c->proven += bulk_place_extent(p);
		c->gaps += direct_gap(p->bytes);
	}
}

static bool is_step_full(const struct bulk_sweep *s)
{
	return s->seen == STEP_PLACES ||
	       s->moved + s->verified >= TEST_BOUND("TIDEMARK_BULK_STEP_BYTES", STEP_BYTES);
}

int sweep_visit(void *data, struct span key, const struct bulk_place *p)
{
	struct bulk_sweep *s = data;

	if (key.bytes < sizeof(uint16_t))
		return ERR_CORRUPT;
	uint16_t partition = be16_get((const uint8_t *)key.at);
	struct counted *c = sweep_file(s, p->file);
	int rc = c != NULL && c->moves ? move(s, c, key, p) : 0;

	if (rc < 0)
		return rc;
	if (c != NULL && rc == 0) {
		assert(c->is_counted);
		c->use.partition = partition;
		if (c->trimmed_live > 0)
			partition_set_add(&s->lacking, partition);
		count_live(s, c, p);
	}
	if (c != NULL && bulk_place_end(p) > c->use.file.bytes)
		c->is_too_short = true;
	if ((c == NULL || c->is_too_short) && !bulk_holds(s->k->bulk, p)) {
		s->lacks_chunks = true;
		partition_set_add(&s->lacking, partition);
	}
	s->seen++;
	s->places++;
	return is_step_full(s);
}
