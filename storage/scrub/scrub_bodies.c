/* scrub_bodies.c: the part of a pass that covers bodies. It verifies each chunk in bulk/, and then
 * checks that each body which a message refers to has all its chunks. */
#include "storage/base/err.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/scrub_private.h"
#include "storage/state/body_inventory.h"

enum { STEP_CHUNKS = 64, STEP_BODIES = 64, STEPS_PER_SECOND = 8, ROW_COST_BYTES = 4096 };
/* The values of scrub_cursor.file. */
enum { PHASE_PLACES, PHASE_INVENTORY };

struct body_step {
	struct scrubber *scrubber;
	struct scrub_cursor *cursor;
	struct body_rows rows;
	bool is_routine;
	unsigned count;
	size_t bytes;
	GArray *unlisted; /* struct damage, for which the list had no space */
};

static void report_chunk(struct body_step *step, struct span key, const struct bulk_place *place)
{
	struct damage d = scrub_chunk_damage(key, place);

	if (!scrub_damage_add(step->scrubber, d))
		g_array_append_val(step->unlisted, d);
}

struct listed_chunks {
	struct bulk_check checks[STEP_CHUNKS];
	uint8_t keys[STEP_CHUNKS][SCRUB_KEY_BYTES];
	size_t key_bytes[STEP_CHUNKS];
	size_t count;
	uint64_t bytes, max_bytes;
	bool is_full;
};

static int list_chunk(void *data, struct span key, const struct bulk_place *place)
{
	struct listed_chunks *l = data;

	if (key.bytes >= SCRUB_KEY_BYTES)
		return ERR_CORRUPT;
	memcpy(l->keys[l->count], key.at, key.bytes);
	l->key_bytes[l->count] = key.bytes;
	l->checks[l->count].place = *place;
	l->bytes += bulk_place_extent(place);
	l->is_full = ++l->count == STEP_CHUNKS || l->bytes >= l->max_bytes;
	return l->is_full;
}

/* The pace waits only between steps, so a low bandwidth needs short ones. */
static uint64_t routine_step_bytes(struct scrubber *s)
{
	pthread_mutex_lock(&s->lock);
	uint64_t bytes = s->limits.bytes_per_second / STEPS_PER_SECOND;

	pthread_mutex_unlock(&s->lock);
	return bytes;
}

/* Reports a damaged chunk, and moves the cursor past it. */
static void take_verified_chunk(struct body_step *step, struct span key,
				const struct bulk_check *check)
{
	struct scrub_cursor *c = step->cursor;

	if (check->result < 0 && !scrub_chunk_is_garbage(step->scrubber->o.db, key))
		report_chunk(step, key, &check->place);
	memcpy(c->key, key.at, key.bytes);
	c->key[key.bytes] = 0;
	c->key_bytes = key.bytes + 1;
	c->bytes += bulk_place_extent(&check->place);
	step->bytes += bulk_place_extent(&check->place);
}

/* Only the rows of state/ have the checksums, so the chunks are read in the order of their keys.
 * Returns 1 if the partition has more. */
static int verify_next_places(struct body_step *step, partition_id p)
{
	const struct scrub_cursor *c = step->cursor;
	struct bulk *bulk = step->scrubber->o.db->bulk;
	struct listed_chunks l = { .max_bytes = step->is_routine
							? routine_step_bytes(step->scrubber)
							: UINT64_MAX };
	struct bulk_reader reader;
	uint8_t end[2];

	be16_put(end, (uint16_t)(p.v + 1));
	bulk_enter(bulk, &reader); /* BU2 */
	int rc = kv_bulk_places(
		step->rows.kv,
		(struct kv_range){ span_of(c->key, c->key_bytes), span_of(end, sizeof(end)) },
		list_chunk, &l);

	if (l.count > 0)
		bulk_verify_many(bulk, l.checks, l.count, !step->is_routine);
	bulk_leave(bulk, &reader);
	for (size_t i = 0; i < l.count; i++) {
		if (l.checks[i].result == ERR_NO_MEMORY)
			return ERR_NO_MEMORY;
		take_verified_chunk(step, span_of(l.keys[i], l.key_bytes[i]), &l.checks[i]);
	}
	return rc < 0 ? rc : l.is_full;
}

/* The chunks that exist are verified with their files. */
static int find_absent_chunks(struct body_step *step, guid body, bool shape, uint32_t count)
{
	const struct body_rows *r = &step->rows;
	struct key k;

	for (uint32_t n = 0; n < count; n++) {
		struct span key = key_body(&k, r->p, body, shape, n);
		int rc = kv_has(r->kv, r->snapshot, KV_BODY, key);

		step->bytes += ROW_COST_BYTES;
		if (rc == 1)
			continue;
		if (rc == 0)
			rc = body_inventory_needs(r, key);
		if (rc <= 0)
			return rc;
		report_chunk(step, key, NULL);
	}
	return OK;
}

/* The cursor is the partition and the id of the next body. */
static int account_for_body(void *data, const struct named_body *body)
{
	struct body_step *step = data;
	struct scrub_cursor *c = step->cursor;

	memcpy(c->key + 2, body->guid.b, sizeof(guid));
	c->key_bytes = 2 + sizeof(guid);
	if (++step->count > STEP_BODIES)
		return 1;
	int rc = find_absent_chunks(step, body->guid, false, body->chunks);

	if (rc == OK)
		rc = find_absent_chunks(step, body->guid, true, body->shape_chunks);
	if (rc != ERR_CORRUPT && rc != ERR_IO)
		return rc;
	scrub_note_gap(step->scrubber);
	return OK;
}

/* Returns 1 if the partition has more. */
static int account_for_next_bodies(struct body_step *step, partition_id p)
{
	const struct scrub_cursor *c = step->cursor;
	struct kv_snapshot *snapshot = NULL;
	guid from = { 0 };

	if (c->key_bytes == 2 + sizeof(guid))
		memcpy(from.b, c->key + 2, sizeof(guid));
	step->rows.p = store_pgen(step->scrubber->o.db->store, p);
	int rc = kv_snapshot(step->rows.kv, &snapshot);

	step->rows.snapshot = snapshot;
	if (rc == OK)
		rc = body_inventory_walk(&step->rows, from, account_for_body, step);
	kv_release(step->rows.kv, &snapshot);
	return rc < 0 ? rc : step->count > STEP_BODIES;
}

int scrub_verify_next_bodies(struct scrubber *s, struct scrub_cursor *c, bool is_routine)
{
	struct body_step step = {
		.scrubber = s, .cursor = c, .rows.kv = s->o.db->state_kv, .is_routine = is_routine
	};
	struct kv_pacer pacer = scrub_pacer(s);

	c->key_bytes = MAX(c->key_bytes, 2);
	partition_id p = { be16_get(c->key) };

	if (p.v >= s->o.db->identity.partitions) {
		if (c->file != PHASE_PLACES)
			return 1;
		*c = (struct scrub_cursor){ .area = c->area,
					    .file = PHASE_INVENTORY,
					    .bytes = c->bytes };
		return OK;
	}
	step.unlisted = g_array_new(FALSE, FALSE, sizeof(struct damage));
	int rc = c->file == PHASE_PLACES ? verify_next_places(&step, p)
					 : account_for_next_bodies(&step, p);

	/* Lost chunks may fill the list for a long time, and must not keep others from a repair. */
	if (step.unlisted->len > 0)
		(void)scrub_repair_chunks(s, step.unlisted);
	g_array_unref(step.unlisted);
	if (rc == ERR_NO_MEMORY)
		return rc;
	if (rc < 0) /* state/ is damaged */
		scrub_note_gap(s);
	if (rc <= 0) {
		be16_put(c->key, (uint16_t)(p.v + 1));
		c->key_bytes = 2;
	}
	(void)pacer.step(pacer.data, step.bytes);
	return OK;
}

static int report_if_outside_file(void *scrubber, struct span key, const struct bulk_place *place)
{
	struct scrubber *s = scrubber;

	if (bulk_holds(s->o.db->bulk, place) || scrub_chunk_is_garbage(s->o.db, key) ||
	    scrub_damage_add(s, scrub_chunk_damage(key, place)))
		return atomic_load(&s->stopping);
	s->pass_is_due = true;
	return 1;
}

void scrub_report_missing_chunks(struct scrubber *s)
{
	/* An error marks state/ as damaged, and the next pass covers the rest. */
	(void)kv_bulk_doubtful_places(s->o.db->state_kv, NULL, report_if_outside_file, s);
}
