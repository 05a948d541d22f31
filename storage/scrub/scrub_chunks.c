/* scrub_chunks.c: repairs single chunks of bodies with the copies of other replicas.
 *
 * The copy goes into state/, because the chunk's place may lie in a missing file, or in a file that
 * an older release has filled with other messages. A chunk without a copy keeps its place, or gets
 * BULK_PLACE_LOST if it has no row at all, and is tried again later. */
#include "storage/base/err.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/scrub_private.h"
#include "storage/state/body_inventory.h"

enum { BATCH_CHUNKS = 64 };

enum chunk_state {
	CHUNK_INTACT,
	CHUNK_OBSOLETE, /* it was deleted, no message refers to it, or its body is in a pack */
	CHUNK_REPLACED, /* an intact copy is at hand, or has been written */
	CHUNK_LOST,
};

struct chunk_repair {
	const struct damage *damage;
	struct span key;
	struct pgen p;
	int error; /* if it is not OK, the state is unknown */
	enum chunk_state state;
	struct bulk_place place; /* file 0: it has none */
	struct buf copy;
};

struct damage scrub_chunk_damage(struct span key, const struct bulk_place *place)
{
	struct damage d = { .area = SCRUB_BULK, .key_bytes = MIN(key.bytes, SCRUB_KEY_BYTES) };
	char path[PATH_MAX];

	memcpy(d.key, key.at, d.key_bytes);
	if (place != NULL && !bulk_place_is_lost(place))
		(void)g_strlcpy(d.file, bulk_path(path, "", place->file) + 1, sizeof(d.file));
	return d;
}

static bool is_current(const struct db *db, struct pgen p)
{
	return store_pgen(db->store, p.partition).generation == p.generation;
}

static int is_needed(const struct db *db, const struct chunk_repair *r)
{
	return body_inventory_needs(&(struct body_rows){ db->state_kv, NULL, r->p }, r->key);
}

/* The rows of another generation may be incomplete, so they prove nothing. */
bool scrub_chunk_is_garbage(const struct db *db, struct span key)
{
	struct key_parts parts;

	return key_get(key, &parts) && parts.p.partition.v < db->identity.partitions &&
	       is_current(db, parts.p) &&
	       body_inventory_needs(&(struct body_rows){ db->state_kv, NULL, parts.p }, key) == 0;
}

/* SC1. The sender has verified its copy; the place, if there is one, has the original checksum. */
static bool is_valid_copy(const struct chunk_repair *r)
{
	if (r->place.file == 0 || bulk_place_is_lost(&r->place))
		return r->copy.bytes > 0;
	return r->copy.bytes == r->place.bytes && bulk_sum(buf_span(&r->copy)) == r->place.sum;
}

static int is_packed(const struct db *db, const struct chunk_repair *r)
{
	struct key_parts parts;
	struct key k;

	if (!key_get(r->key, &parts) || parts.table != TABLE_BODY)
		return 0;
	return kv_has(db->state_kv, NULL, table_family(TABLE_COLD), key_cold(&k, r->p, parts.guid));
}

/* The configuration may no longer name the node. A body's id has the same content everywhere, even
 * after the partition has given up entries. */
static int fetch_from_spare_copy(struct scrubber *s, struct chunk_repair *r)
{
	_Atomic uint32_t *holder = &s->spare_holders[r->p.partition.v];
	uint32_t node = atomic_load(holder);
	int rc = node == 0 ? ERR_MISSING
			   : repair_fetch_chunk_from(s->o.peers, node, r->key, &r->copy);

	if (rc == ERR_TIMED_OUT) /* it calls again when it is back */
		atomic_store(holder, 0);
	return rc;
}

static int fetch_copy(struct scrubber *s, struct chunk_repair *r)
{
	int rc = s->o.peers == NULL
			 ? ERR_MISSING
			 : repair_fetch_chunk(s->o.peers, &s->silent_node, r->key, &r->copy);

	if (rc == ERR_UNSUPPORTED)
		return rc;
	if (rc == ERR_MISSING)
		rc = fetch_from_spare_copy(s, r);
	if (rc == OK && is_valid_copy(r))
		r->state = CHUNK_REPLACED;
	else if (is_packed(s->o.db, r) == 1 || scrub_chunk_is_garbage(s->o.db, r->key))
		r->state = CHUNK_OBSOLETE;
	else
		r->state = CHUNK_LOST;
	if (r->state == CHUNK_LOST && s->standby != NULL &&
	    s->standby->fetch(s->standby->data, r->key, &r->copy) == OK && is_valid_copy(r))
		r->state = CHUNK_REPLACED;
	return OK;
}

/* Sets r->state, and finds a copy if one is needed. */
static int examine_chunk(struct scrubber *s, struct chunk_repair *r)
{
	struct db *db = s->o.db;
	int rc = kv_bulk_place(db->state_kv, NULL, r->key, &r->place);
	bool has_place = rc == OK;

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	r->state = CHUNK_INTACT;
	if (has_place && ((rc = bulk_verify(db->bulk, &r->place)) == OK || rc == ERR_NO_MEMORY))
		return rc;
	if (has_place && !is_current(db, r->p))
		return ERR_BUSY; /* a snapshot is about to be installed, or these rows deleted */
	rc = kv_get(db->state_kv, NULL, KV_BODY, r->key, &r->copy);
	if (rc == OK && has_place)
		r->state = CHUNK_REPLACED; /* a later put hides the place */
	if (rc == OK || rc == ERR_NO_MEMORY || (!has_place && rc != ERR_NOT_FOUND))
		return rc;
	if (!has_place && (rc = is_current(db, r->p) ? is_needed(db, r) : 0) <= 0) {
		r->state = CHUNK_OBSOLETE;
		return rc;
	}
	return fetch_copy(s, r);
}

static bool must_write(const struct chunk_repair *r)
{
	return r->error == OK &&
	       (r->state == CHUNK_REPLACED || (r->state == CHUNK_LOST && r->place.file == 0));
}

/* The flusher is held, but it may have deleted or written the chunk since it was examined. */
static int put_chunk(struct db *db, struct kv_batch *batch, struct chunk_repair *r)
{
	struct bulk_place place;
	int rc = kv_has(db->state_kv, NULL, KV_BODY, r->key);
	bool has_row = rc == 1;

	if (rc == 0)
		rc = is_needed(db, r);
	if (rc < 0)
		return rc;
	if (rc == 0 || !is_current(db, r->p)) {
		r->state = CHUNK_OBSOLETE;
	} else if (r->state == CHUNK_LOST) {
		if (!has_row)
			kv_bulk_put_lost(batch, r->key);
	} else {
		/* In place, the repair also covers the log entry that has the chunk. */
		bool is_in_place = kv_bulk_place(db->state_kv, NULL, r->key, &place) == OK &&
				   place.file == r->place.file && !bulk_place_is_lost(&place) &&
				   !bulk_is_settled(db->bulk, place.file) && is_valid_copy(r) &&
				   bulk_repair(db->bulk, &r->place, buf_span(&r->copy)) == OK &&
				   bulk_verify(db->bulk, &place) == OK;

		if (!is_in_place)
			kv_bulk_put_repaired(batch, r->key, buf_span(&r->copy));
	}
	return OK;
}

static int write_chunks(struct db *db, struct chunk_repair *repairs, size_t count)
{
	struct kv_batch *batch = kv_batch_new(db->state_kv);
	int rc = flusher_hold(db->flusher);
	uint32_t epoch = kv_epoch(db->state_kv);

	for (size_t i = 0; rc == OK && i < count; i++)
		if (must_write(&repairs[i]))
			repairs[i].error = put_chunk(db, batch, &repairs[i]);
	if (rc == OK)
		rc = kv_write(db->state_kv, batch, false);
	flusher_go_on(db->flusher);
	kv_batch_free(&batch);
	if (rc == OK)
		rc = kv_flush_since(db->state_kv, epoch);
	return rc == ERR_MISSING ? ERR_BUSY : rc;
}

static int read_chunk_back(struct db *db, const struct chunk_repair *r)
{
	struct buf stored = { 0 };
	int rc = kv_get(db->state_kv, NULL, KV_BODY, r->key, &stored);

	if (rc == OK && !span_eq(buf_span(&stored), buf_span(&r->copy)))
		rc = ERR_IO;
	buf_free(&stored);
	return rc;
}

/* Updates the list of damage. Returns OK, ERR_MISSING for a lost chunk, or the error. */
static int record_outcome(struct scrubber *s, const struct chunk_repair *r)
{
	int rc = r->error == OK && r->state == CHUNK_REPLACED ? read_chunk_back(s->o.db, r)
							      : r->error;

	if (rc < 0 || r->state == CHUNK_LOST)
		return rc < 0 ? rc : ERR_MISSING;
	if (r->state == CHUNK_OBSOLETE)
		scrub_damage_forget(s, r->damage);
	else
		scrub_damage_remove(s, r->damage);
	return OK;
}

/* Returns the result that the operator should hear of. */
static int graver_result(int a, int b)
{
	return a == OK || (a == ERR_BUSY && b != OK) || b == ERR_CLOSED ? b : a;
}

/* Sets in_log[p] if the log of a partition may refer to one of the damaged places. */
static int repair_batch(struct scrubber *s, const struct damage *damage, size_t count, bool *in_log)
{
	struct chunk_repair repairs[BATCH_CHUNKS] = { 0 };
	struct db *db = s->o.db;
	bool has_writes = false;
	int result = OK;

	assert(count <= BATCH_CHUNKS);
	for (size_t i = 0; i < count; i++) {
		struct chunk_repair *r = &repairs[i];
		struct key_parts parts;

		*r = (struct chunk_repair){ .damage = &damage[i],
					    .key = span_of(damage[i].key, damage[i].key_bytes),
					    .state = CHUNK_OBSOLETE };
		if (!key_get(r->key, &parts) || parts.p.partition.v >= db->identity.partitions)
			continue;
		r->p = parts.p;
		r->error = atomic_load(&s->stopping) ? ERR_CLOSED : examine_chunk(s, r);
		has_writes = has_writes || must_write(r);
		if (r->state == CHUNK_REPLACED && !bulk_place_is_lost(&r->place) &&
		    !bulk_is_settled(db->bulk, r->place.file))
			in_log[r->p.partition.v] = true;
	}
	int written = has_writes ? write_chunks(db, repairs, count) : OK;

	for (size_t i = 0; i < count; i++) {
		if (must_write(&repairs[i]))
			repairs[i].error = written;
		result = graver_result(result, record_outcome(s, &repairs[i]));
		buf_free(&repairs[i].copy);
	}
	return result;
}

int scrub_repair_chunks(struct scrubber *s, const GArray *damage)
{
	unsigned partitions = s->o.db->identity.partitions;
	bool *in_log = g_new0(bool, partitions);
	int rc = OK;

	for (guint i = 0; rc != ERR_CLOSED && i < damage->len; i += BATCH_CHUNKS)
		rc = graver_result(rc, repair_batch(s, &g_array_index(damage, struct damage, i),
						    MIN(damage->len - i, BATCH_CHUNKS), in_log));
	for (unsigned i = 0; i < partitions && scrub_damage_count(s, SCRUB_LOG) == 0; i++) {
		int read = in_log[i] ? scrub_verify_log(s, (partition_id){ (uint16_t)i }) : OK;

		if (read == ERR_CORRUPT || read == ERR_IO)
			scrub_damage_add(s, (struct damage){ .area = SCRUB_LOG });
	}
	g_free(in_log);
	return rc;
}
