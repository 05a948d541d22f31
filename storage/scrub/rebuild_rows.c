/* rebuild_rows.c: assembles the rows of one partition from copies that may all be damaged.
 *
 * A source is a snapshot of the partition on this node or on another one. One source is the base:
 * the assembled rows are the state after its last log entry. When a source cannot deliver the next
 * row, another one continues at the same key.
 *
 * Invariants:
 *   RB1  Rows that can change come only from sources at the same entry as the base.
 *   RB2  Bodies never change, so they may also come from a later source. The entries in between add
 *        or delete exactly the bodies in which the two differ, and the log replays those entries.
 *        This excludes a source with packs, because the records of packs read the bodies.
 *   RB3  The local log continues the base without a gap, so no acknowledged change is lost.
 *   RB4  A chunk is given up only after all bases have failed without that. */
#include "storage/base/err.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/log/log_repair.h"
#include "storage/log/marks.h"
#include "storage/scrub/rebuild_salvage.h"
#include "storage/state/catch_up.h"
#include "storage/state/flusher_replace.h"
#include "storage/state/generation.h"

#include <assert.h>
#include <glib.h>
#include <xxhash.h>

enum { BATCH_BYTES = 256 * 1024, PAUSE_SETTLE_MILLISECONDS = 500 };

struct row_source {
	uint32_t node; /* 0: this node */
	log_seq seq;
	bool has_packs; /* also if that cannot be read */
};

/* What has been written or read back, as a sum that depends on the order of the rows. */
struct row_sum {
	uint64_t sum;
	size_t bytes; /* since the last pause */
};

struct row_copy {
	const struct rebuild_options *o;
	struct kv *to;
	struct pgen p;

	struct kv_snapshot *snapshot; /* of the local source */
	uint64_t session;             /* of the remote sources; 0: they are not open */
	struct row_source sources[1 + REPAIR_REPLICAS_MAX];
	unsigned count;

	enum kv_family family;
	struct buf next;        /* the rows from this key on are still missing */
	bool at_end;            /* of the family */
	struct kv_batch *batch; /* NULL while the rows are read back */
	struct row_sum rows;

	bool lacks_chunk; /* a base has failed at a chunk that may be given up */
	bool may_lose;    /* RB4 */
	uint64_t lost;    /* chunks, with the current base */
};

/* ---- sources ---- */

static Tm__RepairRequest copy_request(const struct row_copy *c, Tm__RepairRequest__Kind kind)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;

	request.kind = kind;
	request.partition = c->p.partition.v;
	request.session = c->session;
	return request;
}

static struct span first_pack_key(const struct row_copy *c, struct key *k)
{
	return key_put_prefix(k, &(struct key_parts){ .p = c->p, .table = TABLE_PACK }, 0);
}

static int note_row(void *data, struct span key, struct span value)
{
	(void)key;
	(void)value;
	*(bool *)data = true;
	return 1;
}

static bool local_source_has_packs(const struct row_copy *c)
{
	struct key lo, hi;
	struct span first = first_pack_key(c, &lo);
	bool has = false;
	int rc = kv_iterate(c->o->db->state_kv, c->snapshot, table_family(TABLE_PACK),
			    (struct kv_range){ first, key_after(&hi, first) }, note_row, &has);

	return rc < 0 || has;
}

static bool remote_source_has_packs(const struct row_copy *c, uint32_t node)
{
	Tm__RepairRequest request = copy_request(c, TM__REPAIR_REQUEST__KIND__ROWS);
	struct key k;

	request.family = table_family(TABLE_PACK);
	request.key = (ProtobufCBinaryData){ first_pack_key(c, &k).bytes - KEY_GENERATION_BYTES,
					     k.at + KEY_GENERATION_BYTES };
	Tm__RepairResponse *r = repair_call(c->o->peers, node, &request);
	bool has = r == NULL ||
		   (r->n_keys == 0 ? !r->end
				   : r->keys[0].len == 0 || r->keys[0].data[0] == TABLE_PACK);

	repair_response_free(&r);
	return has;
}

static void open_local_source(struct row_copy *c)
{
	log_seq seq;

	if (flusher_snapshot(c->o->db->flusher, c->p, &c->snapshot, &seq) == OK)
		c->sources[c->count++] = (struct row_source){ 0, seq, local_source_has_packs(c) };
}

static void open_remote_sources(struct row_copy *c)
{
	const struct repair_peers *peers = c->o->peers;
	uint32_t nodes[REPAIR_REPLICAS_MAX];

	if (c->session != 0 || peers == NULL)
		return;
	c->session = (uint64_t)g_random_int() << 32 | g_random_int() | 1;
	Tm__RepairRequest request = copy_request(c, TM__REPAIR_REQUEST__KIND__OPEN);
	unsigned count = peers->replicas(peers->data, c->p.partition, nodes);

	for (unsigned i = 0; i < count; i++) {
		Tm__RepairResponse *response = repair_call(peers, nodes[i], &request);

		if (response != NULL && !response->failed)
			c->sources[c->count++] = (struct row_source){
				nodes[i], { response->seq }, remote_source_has_packs(c, nodes[i])
			};
		repair_response_free(&response);
	}
}

static void close_sources(struct row_copy *c)
{
	Tm__RepairRequest request = copy_request(c, TM__REPAIR_REQUEST__KIND__CLOSE);

	for (unsigned i = 0; i < c->count; i++)
		if (c->sources[i].node != 0)
			(void)repair_ask(c->o->peers, c->sources[i].node, &request);
	kv_release(c->o->db->state_kv, &c->snapshot);
	c->count = 0;
	c->session = 0;
}

/* The replicas of a busy partition are rarely at the same entry, which RB1 needs. */
static bool pause_partition(const struct row_copy *c)
{
	const struct repair_peers *peers = c->o->peers;
	Tm__RepairRequest request = copy_request(c, TM__REPAIR_REQUEST__KIND__PAUSE);
	uint32_t nodes[REPAIR_REPLICAS_MAX];
	unsigned count = peers->replicas(peers->data, c->p.partition, nodes);

	peers->pause(peers->data, c->p.partition);
	for (unsigned i = 0; i < count; i++)
		(void)repair_ask(peers, nodes[i], &request);
	if (!c->o->sleep(c->o->pacer.data, PAUSE_SETTLE_MILLISECONDS))
		return false;
	(void)flusher_flush_now(c->o->db->flusher, false);
	return true;
}

/* ---- reading some rows; each function moves c->next ---- */

static int row_passed(struct row_copy *c, struct span key, struct span value)
{
	c->rows.sum = XXH3_64bits_withSeed(key.at, key.bytes, c->rows.sum);
	c->rows.sum = XXH3_64bits_withSeed(value.at, value.bytes, c->rows.sum);
	c->rows.bytes += key.bytes + value.bytes;
	kv_key_above(&c->next, key);
	c->at_end = c->rows.bytes < BATCH_BYTES;
	return !c->at_end;
}

static int copy_row(void *data, struct span key, struct span value)
{
	struct row_copy *c = data;

	if (c->batch != NULL)
		kv_batch_put(c->batch, c->family, key, value);
	return row_passed(c, key, value);
}

/* The chunk stays in bulk/, where it is verified and repaired separately. */
static int copy_place(void *data, struct span key, const struct bulk_place *place)
{
	struct row_copy *c = data;
	uint8_t value[BULK_PLACE_BYTES];

	if (c->batch != NULL)
		kv_batch_put_place(c->batch, KV_BODY, key, place);
	bulk_place_put(value, place);
	return row_passed(c, key, span_of(value, sizeof(value)));
}

static void read_local_rows(struct row_copy *c, struct kv *kv, const struct kv_snapshot *s)
{
	struct buf from = { 0 };
	struct key end;

	buf_put_span(&from, buf_span(&c->next));
	struct kv_range range = { buf_span(&from), key_after(&end, key_generation(&end, c->p)) };

	c->at_end = true;
	int rc = c->family == KV_BODY && c->o->db->bulk != NULL
			 ? kv_bulk_stored(kv, s, range, copy_row, copy_place, c)
			 : kv_iterate(kv, s, c->family, range, copy_row, c);
	c->at_end = c->at_end && rc == OK;
	buf_free(&from);
}

static void read_remote_rows(struct row_copy *c, uint32_t node)
{
	Tm__RepairRequest request = copy_request(c, TM__REPAIR_REQUEST__KIND__ROWS);
	struct buf key = { 0 };
	struct key_parts parts;

	request.family = c->family;
	request.key = (ProtobufCBinaryData){ c->next.bytes - KEY_GENERATION_BYTES,
					     (uint8_t *)c->next.at + KEY_GENERATION_BYTES };
	Tm__RepairResponse *r = repair_call(c->o->peers, node, &request);
	bool valid = r != NULL;

	for (size_t i = 0; valid && i < r->n_keys; i++) {
		buf_reset(&key);
		buf_put(&key, c->next.at, KEY_GENERATION_BYTES);
		buf_put(&key, r->keys[i].data, r->keys[i].len);
		valid = key_get(buf_span(&key), &parts) && table_family(parts.table) == c->family &&
			span_compare(buf_span(&key), buf_span(&c->next)) >= 0;
		if (valid)
			(void)copy_row(c, buf_span(&key),
				       span_of(r->values[i].data, r->values[i].len));
	}
	c->at_end = valid && r->end;
	*c->o->fetched_rows += valid ? r->n_keys : 0;
	repair_response_free(&r);
	buf_free(&key);
}

/* Makes a remote source the first one that is asked. Otherwise every batch would wait for the
 * timeout of a node that has failed since its source was opened. */
static void prefer_source(struct row_copy *c, unsigned i)
{
	unsigned first_remote = c->sources[0].node == 0;
	struct row_source preferred = c->sources[i];

	assert(i >= first_remote);
	c->sources[i] = c->sources[first_remote];
	c->sources[first_remote] = preferred;
}

/* Returns false if no suitable source can deliver the next row. */
static bool read_next_rows(struct row_copy *c, log_seq base)
{
	for (unsigned i = 0;; i++) {
		if (i == c->count)
			open_remote_sources(c);
		if (i == c->count)
			return false;
		const struct row_source *s = &c->sources[i];
		bool may_be_later = (c->family == KV_BODY && !s->has_packs) ||
				    mistake_active("rebuild-mixes-states");

		if (s->seq.v != base.v && !(may_be_later && s->seq.v > base.v)) /* RB1, RB2 */
			continue;
		if (s->node == 0)
			read_local_rows(c, c->o->db->state_kv, c->snapshot);
		else
			read_remote_rows(c, s->node);
		if (!c->at_end && c->rows.bytes == 0)
			continue;
		if (s->node != 0)
			prefer_source(c, i);
		return true;
	}
}

/* Takes the next chunk on its own. Returns ERR_MISSING if the copy cannot continue. */
static int salvage_next_chunk(struct row_copy *c, log_seq base)
{
	struct rebuild_losses *losses = c->o->losses;
	const struct chunk_salvage salvage = {
		.o = c->o,
		.rebuilt = { c->to, NULL, c->p },
		.local = c->snapshot,
		.local_is_base = c->snapshot != NULL && c->sources[0].seq.v == base.v,
		.put_row = copy_row,
		.put_place = copy_place,
		.data = c,
	};
	struct buf key = { 0 };

	if (c->family != KV_BODY || losses == NULL)
		return ERR_MISSING;
	buf_put_span(&key, buf_span(&c->next));
	int rc = rebuild_salvage_chunk(&salvage, &key);
	bool is_lost = rc == SALVAGE_NO_COPY || (rc == SALVAGE_UNCERTAIN && losses->is_overdue);

	c->lacks_chunk = c->lacks_chunk || is_lost;
	if (is_lost && c->may_lose) {
		(void)copy_place(c, buf_span(&key), &BULK_PLACE_LOST);
		c->lost++;
	} else if (is_lost || rc == SALVAGE_UNCERTAIN) {
		losses->is_postponed = losses->is_postponed || !is_lost;
		rc = ERR_MISSING;
	}
	kv_key_above(&c->next, buf_span(&key));
	c->at_end = rc == SALVAGE_END;
	buf_free(&key);
	return rc < 0 ? rc : OK;
}

/* ---- all rows ---- */

/* Copies all rows if there is a batch, and otherwise reads them back from `written`. */
static int pass_over_rows(struct row_copy *c, log_seq base, const struct kv_snapshot *written)
{
	struct key first;
	int rc = OK;

	c->rows = (struct row_sum){ 0 };
	for (c->family = 0; rc == OK && c->family < KV_FAMILIES; c->family++) {
		buf_reset(&c->next);
		buf_put_span(&c->next, key_generation(&first, c->p));
		for (c->at_end = false; rc == OK && !c->at_end; c->rows.bytes = 0) {
			if (c->batch == NULL) {
				read_local_rows(c, c->to, written);
				rc = c->at_end || c->rows.bytes > 0 ? OK : ERR_IO;
			} else {
				kv_batch_clear(c->batch);
				rc = read_next_rows(c, base) ? OK : salvage_next_chunk(c, base);
				if (rc == OK)
					rc = kv_write(c->to, c->batch, false);
			}
			if (rc == OK && !c->o->pacer.step(c->o->pacer.data, c->rows.bytes))
				rc = ERR_CLOSED;
		}
	}
	return rc;
}

static int copy_and_read_back(struct row_copy *c, log_seq base)
{
	struct kv_snapshot *written = NULL;
	struct log_pos applied;

	c->batch = kv_batch_new(c->to);
	int rc = pass_over_rows(c, base, NULL);
	uint64_t sum = c->rows.sum;

	kv_batch_free(&c->batch);
	if (rc == OK)
		rc = kv_snapshot(c->to, &written);
	if (rc == OK)
		rc = pass_over_rows(c, base, written);
	kv_release(c->to, &written);
	if (rc == OK)
		rc = generation_applied(c->to, NULL, c->p, &applied);
	return rc == OK && (c->rows.sum != sum || applied.seq.v != base.v) ? ERR_IO : rc;
}

/* RB3 */
static bool log_continues(const struct row_copy *c, log_seq base)
{
	struct db *db = c->o->db;
	struct log_bounds bounds;
	log_seq flushed;

	if (!flusher_position(db->flusher, c->p.partition, &flushed)) {
		/* The replica has stopped, so it writes nothing. Its log may have lost entries. */
		log_bounds(db->log, c->p.partition, &bounds);
		return bounds.base.seq.v <= base.v &&
		       MAX(base.v, bounds.last.seq.v) >= marks_get(db->marks, c->p.partition).seq.v;
	}
	return base.v >= flushed.v || (log_stored_bounds(db->log, c->p.partition, &bounds) == OK &&
				       bounds.base.seq.v <= base.v);
}

/* Returns ERR_MISSING, and leaves no rows, if this base is not enough. */
static int rebuild_from_base(struct row_copy *c, log_seq base)
{
	struct db *db = c->o->db;
	/* A replica that has stopped gets as far as its old rows were. */
	log_seq flushed = c->snapshot != NULL ? c->sources[0].seq : base;

	if (!log_continues(c, base))
		return ERR_MISSING;
	c->lost = 0;
	int rc = base.v == 0 ? OK : copy_and_read_back(c, base);

	/* The local labels lack the sharing between the local rows and a later base (BG1). */
	if (rc == OK && c->snapshot != NULL && db->bulk != NULL)
		rc = kv_bulk_copy_groups(db->state_kv, c->snapshot, c->p, base.v <= flushed.v,
					 c->to);
	(void)flusher_position(db->flusher, c->p.partition, &flushed);
	if (rc == OK)
		rc = catch_up(c->to, db->log, c->p, flushed);
	if (rc != ERR_MISSING && rc != ERR_CORRUPT)
		return rc;
	rc = generation_delete(c->to, c->p);
	return rc < 0 ? rc : ERR_MISSING;
}

/* Tries the local source first, because it needs no network, and then the others, newest first. The
 * last base is the empty partition, for a log that has never been truncated. */
static int rebuild_from_sources(struct row_copy *c)
{
	uint64_t tried = UINT64_MAX, below = UINT64_MAX;
	int rc = ERR_MISSING;

	open_local_source(c);
	if (c->count > 0) {
		tried = c->sources[0].seq.v;
		rc = rebuild_from_base(c, c->sources[0].seq);
	}
	if (rc == ERR_MISSING)
		open_remote_sources(c);
	while (rc == ERR_MISSING && below > 0) {
		log_seq newest = { 0 };

		for (unsigned i = 0; i < c->count; i++)
			if (c->sources[i].seq.v < below && c->sources[i].seq.v > newest.v)
				newest = c->sources[i].seq;
		below = newest.v;
		if (newest.v != tried)
			rc = rebuild_from_base(c, newest);
	}
	close_sources(c);
	return rc;
}

/* Returns true if this node has never held anything of the partition. */
static bool was_never_held(struct db *db, partition_id p)
{
	struct log_bounds bounds;
	log_seq flushed;

	if (flusher_position(db->flusher, p, &flushed))
		return false; /* the local source knows it */
	log_bounds(db->log, p, &bounds);
	return bounds.last.seq.v == 0 && marks_get(db->marks, p).seq.v == 0 &&
	       !marks_damaged(db->marks, p) && bounds.adopted > 0;
}

int rebuild_partition(const struct rebuild_options *o, struct kv *to, partition_id p)
{
	struct row_copy c = { .o = o, .to = to, .p = store_pgen(o->db->store, p) };
	int rc = was_never_held(o->db, p) ? OK : rebuild_from_sources(&c);

	if (rc == ERR_MISSING && o->peers != NULL)
		rc = pause_partition(&c) ? rebuild_from_sources(&c) : ERR_CLOSED;
	c.may_lose = true;
	if (rc == ERR_MISSING && c.lacks_chunk)
		rc = rebuild_from_sources(&c);
	if (rc == OK && c.lost > 0)
		o->losses->chunks += c.lost;
	buf_free(&c.next);
	return rc;
}
