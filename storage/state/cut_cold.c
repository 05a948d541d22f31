/* cut_cold.c: applies the records that move bodies into packs and back (proto/cold.proto).
 *
 * The leader has written each record from an older state, so its conditions are tested here, where
 * all replicas have the same rows. Nothing here contacts the object store.
 *
 * Invariants, which the consistency check verifies:
 *   CO1  a body to which a message refers has all its chunks, a location, or both.
 *   CO2  a location names a live pack. The pack's live bytes and bodies are the sums over its
 *        locations, and a pack without a location is not live.
 *   CO3  a body with a location has a message or is a candidate, so its key is deleted with it.
 *
 * A pack's loss lists only bodies that are in the pack, and changes none of the above. */
#include "storage/base/err.h"
#include "storage/base/mistakes.h"
#include "storage/state/cold_rows.h"
#include "storage/state/cut_private.h"

/* ---- packs ---- */

static int get_pack(struct cut *c, const Tm__PackName *name, Tm__PackRow **ret)
{
	struct span value;

	if (!pack_name_is_valid(name))
		return ERR_CORRUPT;
	int rc = overlay_get(c->rows, TABLE_PACK, pack_key(&c->key, c->p, name), &value);

	if (rc < 0)
		return rc;
	*ret = row_pack(value, &c->arena);
	return *ret == NULL ? ERR_CORRUPT : OK;
}

static void put_pack(struct cut *c, const Tm__PackName *name, const Tm__PackRow *row)
{
	cut_put_or_delete(c, TABLE_PACK, pack_key(&c->key, c->p, name),
			  (const ProtobufCMessage *)row);
}

static void mark_dead(const struct cut *c, Tm__PackRow *pack)
{
	pack->state = TM__PACK_STATE__PACK_DEAD;
	pack->death_round = c->partition.cold_round;
}

/* Returns ERR_EXISTS and changes nothing if the pack has a row. */
static int create_pack(struct cut *c, const Tm__PackName *name, Tm__PackRow *row)
{
	Tm__PackRow *old;
	int rc = get_pack(c, name, &old);

	if (rc != ERR_NOT_FOUND)
		return rc == OK ? ERR_EXISTS : rc;
	row->created = c->when;
	put_pack(c, name, row);
	return OK;
}

int cut_pack_begun(struct cut *c, const Tm__PackBegun *r)
{
	Tm__PackRow row = TM__PACK_ROW__INIT;

	row.heartbeat = r->heartbeat;
	row.identity = r->identity;
	int rc = create_pack(c, r->pack, &row);

	return rc == ERR_EXISTS ? OK : rc;
}

/* ---- locations ---- */

/* Sets *ret to NULL if the body has no location. */
static int get_location(struct cut *c, guid g, Tm__ColdRow **ret)
{
	struct span value;
	int rc = overlay_get(c->rows, TABLE_COLD, key_cold(&c->key, c->p, g), &value);

	*ret = NULL;
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	*ret = row_cold(value, &c->arena);
	return *ret == NULL ? ERR_CORRUPT : OK;
}

static void remove_from_loss(Tm__PackRow *pack, guid g)
{
	Tm__PackLoss *loss = pack->loss;
	const Tm__LostBody *lost = pack_lost_body(pack, g);

	for (size_t i = 0; lost != NULL && i < loss->n_bodies; i++)
		if (loss->bodies[i] == lost)
			loss->bodies[i] = loss->bodies[--loss->n_bodies];
	if (loss != NULL && (loss->missing ? pack->live_bodies == 0 : loss->n_bodies == 0))
		pack->loss = NULL;
}

/* Subtracts a location that is being deleted or replaced from its pack (CO2). */
static int debit(struct cut *c, guid g, const Tm__ColdRow *location)
{
	uint64_t bytes = cold_row_packed_bytes(location);
	Tm__PackRow *pack;
	int rc = get_pack(c, location->pack, &pack);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_CORRUPT : rc;
	if (pack->live_bodies == 0 || pack->live_bytes < bytes)
		return ERR_CORRUPT;
	pack->live_bytes -= bytes;
	if (--pack->live_bodies == 0)
		mark_dead(c, pack);
	remove_from_loss(pack, g);
	put_pack(c, location->pack, pack);
	return OK;
}

static int delete_location(struct cut *c, guid g, const Tm__ColdRow *location)
{
	overlay_delete(c->rows, TABLE_COLD, key_cold(&c->key, c->p, g));
	return debit(c, g, location);
}

int cut_forget_location(struct cut *c, guid g)
{
	Tm__ColdRow *location;
	int rc = get_location(c, g, &location);

	return rc < 0 || location == NULL ? rc : delete_location(c, g, location);
}

/* Points row->header to the previous location's header, or into the first chunk until the next read
 * of a row. A damaged chunk must not stop the replica: the others are deleting their copies,
 * so that it could not be repaired. Readers then take the header from the pack. */
static int find_header(struct cut *c, guid g, const Tm__ColdRow *previous, Tm__ColdRow *row)
{
	struct span start = previous == NULL ? span_of("", 0) : data_span(previous->header);
	int rc = OK;

	if (!cold_row_header_matches(row, start))
		rc = overlay_get(c->rows, TABLE_BODY, key_body(&c->key, c->p, g, false, 0), &start);
	row->header = (ProtobufCBinaryData){ 0 };
	if (rc == OK && cold_row_header_matches(row, start))
		row->header =
			(ProtobufCBinaryData){ row->header_bytes, (uint8_t *)(uintptr_t)start.at };
	return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT || rc == ERR_IO ? OK : rc;
}

/* Moves one body into `pack`, which the caller writes afterwards. */
static int pack_body(struct cut *c, const Tm__PackedBody *body, Tm__PackName *name,
		     Tm__PackRow *pack)
{
	Tm__ColdRow *previous = NULL;
	bool is_used;
	guid g;

	if (cut_guid(body->guid, &g) < 0 || !cold_row_is_valid(body->row))
		return ERR_CORRUPT;
	int rc = cut_body_is_used(c, g, &is_used);

	if (rc == OK && is_used)
		rc = get_location(c, g, &previous);
	if (rc < 0 || !is_used)
		return rc;
	if (previous != NULL && pack_name_eq(previous->pack, name))
		return OK; /* the record lists the body twice */
	Tm__ColdRow row = *body->row;

	row.pack = name;
	rc = find_header(c, g, previous, &row);
	if (rc < 0)
		return rc;
	cut_put_or_delete(c, TABLE_COLD, key_cold(&c->key, c->p, g), &row.base);
	c->header_bytes += row.header.len;
	cut_delete_chunks(c, g, false, (uint32_t)row.n_chunk_bytes);
	pack->live_bytes += cold_row_packed_bytes(&row);
	pack->live_bodies++;
	if (previous == NULL || mistake_active("cold-missed-debit"))
		return OK;
	rc = debit(c, g, previous);
	if (rc == OK && mistake_active("cold-double-debit"))
		(void)debit(c, g, previous);
	return rc;
}

int cut_bodies_packed(struct cut *c, const Tm__BodiesPacked *r)
{
	Tm__PackRow *pack;
	int rc = get_pack(c, r->pack, &pack);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	if (pack->state != TM__PACK_STATE__PACK_OPEN && !mistake_active("cold-packs-into-dead"))
		return OK;
	for (size_t i = 0; rc == OK && i < r->n_bodies; i++)
		rc = pack_body(c, r->bodies[i], r->pack, pack);
	if (rc < 0)
		return rc;
	pack->state = TM__PACK_STATE__PACK_LIVE;
	pack->bytes = r->bytes;
	pack->verified = true;
	if (pack->live_bodies == 0)
		mark_dead(c, pack);
	put_pack(c, r->pack, pack);
	return OK;
}

static int delete_location_if_local(struct cut *c, guid g, const Tm__ColdRow *location)
{
	for (uint32_t n = 0; n < location->n_chunk_bytes; n++) {
		int rc = overlay_has(c->rows, TABLE_BODY, key_body(&c->key, c->p, g, false, n));

		if (rc <= 0)
			return rc; /* CO1 */
	}
	return delete_location(c, g, location);
}

int cut_recall_healed(struct cut *c, guid g, uint32_t n)
{
	Tm__ColdRow *location;
	int rc = get_location(c, g, &location);

	if (rc < 0 || location == NULL || n + 1 != location->n_chunk_bytes)
		return rc;
	return delete_location_if_local(c, g, location);
}

static int recall_body(struct cut *c, const Tm__RecalledBody *body)
{
	Tm__ColdRow *location;
	guid g;

	if (cut_guid(body->guid, &g) < 0 || !pack_name_is_valid(body->pack))
		return ERR_CORRUPT;
	int rc = get_location(c, g, &location);

	if (rc < 0 || location == NULL || !pack_name_eq(location->pack, body->pack))
		return rc;
	return delete_location_if_local(c, g, location);
}

int cut_bodies_recalled(struct cut *c, const Tm__BodiesRecalled *r)
{
	int rc = OK;

	for (size_t i = 0; rc == OK && i < r->n_bodies; i++)
		rc = recall_body(c, r->bodies[i]);
	return rc;
}

/* ---- losses ---- */

/* Skips a body that has left the pack or is listed twice. */
static int add_to_loss(struct cut *c, const Tm__PackName *name, const Tm__LostBody *body,
		       Tm__PackRow *pack)
{
	Tm__ColdRow *location;
	guid g;

	if (cut_guid(body->guid, &g) < 0)
		return ERR_CORRUPT;
	int rc = get_location(c, g, &location);

	if (rc < 0 || location == NULL || !pack_name_eq(location->pack, name) ||
	    pack_lost_body(pack, g) != NULL)
		return rc;
	Tm__LostBody *lost = arena_alloc(&c->arena, sizeof(*lost));

	*lost = *body;
	lost->bytes = cold_row_packed_bytes(location);
	pack->loss->bodies[pack->loss->n_bodies++] = lost;
	return OK;
}

int cut_pack_examined(struct cut *c, const Tm__PackExamined *r)
{
	Tm__PackLoss loss = TM__PACK_LOSS__INIT;
	Tm__PackRow *pack;
	int rc = get_pack(c, r->pack, &pack);

	if (rc < 0 || pack->state != TM__PACK_STATE__PACK_LIVE)
		return rc == ERR_NOT_FOUND ? OK : rc;
	loss.missing = r->loss != NULL && r->loss->missing;
	size_t count = r->loss == NULL || loss.missing ? 0 : r->loss->n_bodies;

	loss.bodies = arena_alloc(&c->arena, (count + 1) * sizeof(Tm__LostBody *));
	pack->loss = &loss;
	for (size_t i = 0; rc == OK && i < count; i++)
		rc = add_to_loss(c, r->pack, r->loss->bodies[i], pack);
	if (!loss.missing && loss.n_bodies == 0)
		pack->loss = NULL;
	if (rc == OK)
		put_pack(c, r->pack, pack);
	pack->loss = NULL;
	return rc;
}

/* ---- rounds ---- */

struct open_packs {
	struct found_keys keys;
	struct arena scratch;
};

static int keep_if_open(void *data, struct span key, struct span value)
{
	struct open_packs *found = data;

	arena_reset(&found->scratch);
	const Tm__PackRow *row = row_pack(value, &found->scratch);

	if (row == NULL)
		return ERR_CORRUPT;
	return row->state == TM__PACK_STATE__PACK_OPEN ? cut_keep_key(&found->keys, key, value)
						       : OK;
}

static int abandon_open_packs(struct cut *c)
{
	struct open_packs found = { .keys = { .c = c } };
	struct key_parts parts = { .p = c->p, .table = TABLE_PACK };

	arena_init(&found.scratch);
	int rc =
		overlay_iterate(c->rows, TABLE_PACK, cut_range(c, &parts, 0), keep_if_open, &found);

	arena_free(&found.scratch);
	for (const struct found_key *k = found.keys.first; rc == OK && k != NULL; k = k->next) {
		Tm__PackRow *pack;

		if (!key_get(k->key, &parts))
			return ERR_CORRUPT;
		const Tm__PackName *name = pack_name_of_key(&parts, &c->arena);

		rc = get_pack(c, name, &pack);
		if (rc == OK) {
			mark_dead(c, pack);
			put_pack(c, name, pack);
		}
	}
	return rc;
}

static int adopt_unknown(struct cut *c, const Tm__UnknownPack *unknown)
{
	Tm__PackRow row = TM__PACK_ROW__INIT;

	row.bytes = unknown->bytes;
	row.unknown = true;
	mark_dead(c, &row);
	int rc = create_pack(c, unknown->pack, &row);

	if (rc == OK)
		c->partition.cold_unknown_round = c->partition.cold_round;
	return rc == ERR_EXISTS ? OK : rc;
}

static int remove_if_dead(struct cut *c, const Tm__PackName *name)
{
	Tm__PackRow *pack;
	int rc = get_pack(c, name, &pack);

	if (rc == OK && pack->state == TM__PACK_STATE__PACK_DEAD)
		put_pack(c, name, NULL);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

int cut_cold_round(struct cut *c, const Tm__ColdRound *r)
{
	int rc = OK;

	if (r->round == 0 || r->round != c->partition.cold_round + (r->continues ? 0 : 1))
		return OK;
	if (!r->continues) {
		c->partition.cold_round = r->round;
		c->partition.cold_round_time = c->when;
		rc = abandon_open_packs(c);
	}
	for (size_t i = 0; rc == OK && i < r->n_unknown; i++)
		rc = adopt_unknown(c, r->unknown[i]);
	for (size_t i = 0; rc == OK && i < r->n_removed; i++)
		rc = remove_if_dead(c, r->removed[i]);
	return rc;
}
