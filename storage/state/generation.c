#include "storage/state/generation.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/state/rows.h"
#include "storage/state/store.h"

#include <assert.h>

/* ---- the pointer ---- */

bool generation_pointer_get(struct span value, struct generation_pointer *ret)
{
	const uint8_t *at = (const uint8_t *)value.at;

	if (value.bytes != 4 && value.bytes != GENERATION_POINTER_MAX_BYTES)
		return false;
	ret->generation = be32_get(at);
	ret->installed = value.bytes > 4;
	ret->pos = (struct log_pos){ 0 };
	if (ret->installed)
		ret->pos = (struct log_pos){ { be64_get(at + 4) }, be64_get(at + 12) };
	return ret->generation != 0;
}

static size_t generation_pointer_put(uint8_t out[static GENERATION_POINTER_MAX_BYTES],
				     const struct generation_pointer *p)
{
	struct generation_pointer back;
	size_t bytes = p->installed ? GENERATION_POINTER_MAX_BYTES : 4;

	be32_put(out, p->generation);
	if (p->installed) {
		be64_put(out + 4, p->pos.seq.v);
		be64_put(out + 12, p->pos.version);
	}
	assert(generation_pointer_get(span_of(out, bytes), &back) &&
	       back.generation == p->generation && back.pos.seq.v == p->pos.seq.v);
	return bytes;
}

int generation_pointer_read(struct kv *state, partition_id p, struct generation_pointer *ret)
{
	struct key k;
	struct buf b = { 0 };
	int rc = kv_get(state, NULL, KV_SMALL, key_pointer(&k, p), &b);

	if (rc == ERR_NOT_FOUND) {
		*ret = (struct generation_pointer){ .generation = GENERATION_FIRST };
		rc = OK;
	} else if (rc == OK && !generation_pointer_get(buf_span(&b), ret)) {
		rc = ERR_CORRUPT;
	}
	buf_free(&b);
	return rc;
}

int generation_applied(struct kv *state, const struct kv_snapshot *s, struct pgen p,
		       struct log_pos *ret)
{
	struct key key;
	struct buf value = { 0 };
	struct arena a;
	int rc = kv_get(state, s, KV_SMALL, key_partition(&key, p), &value);

	arena_init(&a);
	*ret = (struct log_pos){ 0 };
	if (rc == OK) {
		const Tm__PartitionRow *row = row_partition(buf_span(&value), &a);

		rc = row == NULL ? ERR_CORRUPT : OK;
		if (row != NULL)
			*ret = (struct log_pos){ { row->applied_seq }, row->applied_version };
	}
	arena_free(&a);
	buf_free(&value);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

log_seq generation_least_seq(struct kv *state, struct pgen p)
{
	struct log_pos applied;

	return generation_applied(state, NULL, p, &applied) == OK ? applied.seq : (log_seq){ 1 };
}

/* ---- installing ---- */

static int pointer_write(struct kv *state, partition_id p, struct span value)
{
	struct kv_batch *b = kv_batch_new(state);
	struct key k;

	kv_batch_put(b, KV_SMALL, key_pointer(&k, p), value);
	int rc = kv_write(state, b, false);
	kv_batch_free(&b);
	return rc;
}

int generation_select(struct kv *state, struct pgen p)
{
	uint8_t at[GENERATION_POINTER_MAX_BYTES];
	struct generation_pointer pointer = { .generation = p.generation };

	if (p.generation == GENERATION_FIRST)
		return OK; /* it needs no pointer */
	return pointer_write(state, p.partition, span_of(at, generation_pointer_put(at, &pointer)));
}

/* A flush tells nobody whether it has happened: what would be there after a crash does. */
static int pointer_check(struct kv *state, partition_id p, struct span value)
{
	struct key k;
	struct buf b = { 0 };
	int rc = kv_get_tier(state, KV_PERSISTED, KV_SMALL, key_pointer(&k, p), &b);

	if (rc == ERR_NOT_FOUND || (rc == OK && !span_eq(buf_span(&b), value)))
		rc = ERR_NO_SPACE;
	buf_free(&b);
	return rc;
}

int generations_install(struct kv *state, const struct pgen *to, const struct log_pos *pos,
			size_t count)
{
	uint8_t at[GENERATION_POINTER_MAX_BYTES];
	struct kv_batch *b = kv_batch_new(state);
	struct span value = { 0 };
	struct key k;

	assert(count > 0);
	for (size_t i = 0; i < count; i++) {
		struct generation_pointer pointer = { to[i].generation, true, pos[i] };

		value = span_of(at, generation_pointer_put(at, &pointer));
		kv_batch_put(b, KV_SMALL, key_pointer(&k, to[i].partition), value);
	}
	int rc = kv_write(state, b, false);

	kv_batch_free(&b);
	CRASH_POINT("install.pointer");
	if (rc == OK)
		rc = kv_flush(state); /* S7: all families at once */
	if (rc == OK)
		rc = pointer_check(state, to[count - 1].partition, value);
	if (rc == OK)
		CRASH_POINT("install.flushed");
	return rc;
}

int generation_install(struct kv *state, struct pgen to, struct log_pos pos)
{
	return generations_install(state, &to, &pos, 1);
}

/* ---- deleting ---- */

static struct kv_range rows_of(struct key keys[static 2], struct pgen p)
{
	struct span lo = key_generation(&keys[0], p);

	return (struct kv_range){ lo, key_after(&keys[1], lo) };
}

static int rows_delete(struct kv *state, struct pgen p)
{
	struct kv_batch *b = kv_batch_new(state);
	struct key keys[2];

	assert(p.generation != 0);
	for (int f = 0; f < KV_FAMILIES; f++)
		kv_batch_delete_range(b, (enum kv_family)f, rows_of(keys, p));
	int rc = kv_write(state, b, false);
	kv_batch_free(&b);
	return rc;
}

/* No log has what was deleted: if state/ is opened again before it is on the disk, it is undone. */
static int persist_since(struct kv *state, uint32_t epoch)
{
	int rc = kv_flush_since(state, epoch);

	return rc == ERR_MISSING ? ERR_NO_SPACE : rc;
}

int generation_delete(struct kv *state, struct pgen p)
{
	uint32_t epoch = kv_epoch(state);
	int rc = rows_delete(state, p);

	return rc == OK ? persist_since(state, epoch) : rc;
}

/* The first row at or behind a place. */
static int first_row(void *data, struct span key, struct span value)
{
	struct pgen *ret = data;
	const uint8_t *at = (const uint8_t *)key.at;

	(void)value;
	if (key.bytes < KEY_GENERATION_BYTES)
		return ERR_CORRUPT;
	ret->partition.v = be16_get(at);
	ret->generation = be32_get(at + 2);
	return 1;
}

/* The generation of the first row of the family at or behind `from`; 0: there is none. */
static int next_generation(struct kv *state, enum kv_family f, struct pgen from, unsigned count,
			   struct pgen *ret)
{
	struct key keys[2];
	struct pgen end = { { (uint16_t)count }, 0 };
	struct kv_range range = { key_generation(&keys[0], from), key_generation(&keys[1], end) };

	*ret = (struct pgen){ 0 };
	return kv_iterate(state, NULL, f, range, first_row, ret);
}

static int sweep_family(struct kv *state, const struct store *s, enum kv_family f, unsigned *ret)
{
	struct pgen from = { { 0 }, GENERATION_FIRST };
	struct pgen found;
	unsigned count = store_partitions(s);
	int rc;

	while ((rc = next_generation(state, f, from, count, &found)) == OK) {
		if (found.generation == 0 && found.partition.v == 0)
			return OK; /* the end */
		from = found;
		if (found.generation != 0 &&
		    found.generation != store_pgen(s, found.partition).generation) {
			rc = rows_delete(state, found);
			++*ret;
		}
		if (rc < 0)
			return rc;
		if (++from.generation == 0 && ++from.partition.v >= count)
			return OK;
	}
	return rc;
}

int generations_sweep(struct kv *state, const struct store *s, unsigned *ret)
{
	uint32_t epoch = kv_epoch(state);
	int rc = OK;

	*ret = 0;
	for (int f = 0; rc == OK && f < KV_FAMILIES; f++)
		rc = sweep_family(state, s, (enum kv_family)f, ret);
	return rc == OK && *ret > 0 ? persist_since(state, epoch) : rc;
}
