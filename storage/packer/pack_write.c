/* pack_write.c: writes one pack: PackBegun, PUT, read back, check the replicas, BodiesPacked (CP2
 * to CP5). Also returns bodies from a draining store to local chunks (CP9). */
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"
#include "storage/mail/preview.h"
#include "storage/packer/pack_private.h"

#include <assert.h>

enum {
	RECORD_OVERHEAD_BYTES = 256, /* of an encoded BodiesPacked */
	BODY_OVERHEAD_BYTES = 4,
	RETRIES_PER_HEARTBEAT = 8, /* while a replica cannot read the store */
};

/* One attempt to write a pack. It has a new name and new keys. */
struct attempt {
	struct arena arena;
	pack_id id;
	struct buf object;
	Tm__BodiesPacked record;
	size_t record_bytes;
	const struct pack_item *sources[PACK_BATCH_MAX_BODIES]; /* of record.bodies */
};

static void attempt_begin(struct pack_job *j, struct attempt *a, const char *store)
{
	*a = (struct attempt){ .id = pack_id_generate(),
			       .record = TM__BODIES_PACKED__INIT,
			       .record_bytes = RECORD_OVERHEAD_BYTES };
	if (mistake_active("cold-numbered-names")) {
		a->id = (pack_id){ { 0 } };
		be64_put(a->id.b, j->status.round);
		be64_put(a->id.b + 8, j->attempts++);
	}
	arena_init(&a->arena);
	a->record.pack = pack_name_new(&a->arena, store, a->id);
	a->record.bodies = arena_alloc(&a->arena, PACK_BATCH_MAX_BODIES * sizeof(Tm__PackedBody *));
	pack_put_header(&a->object, a->id);
}

static void attempt_end(struct attempt *a)
{
	arena_wipe(&a->arena); /* it holds keys */
	buf_free(&a->object);
}

/* ---- building the pack ---- */

static int read_loaded(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	const struct buf *body = data;

	if (offset > body->bytes || bytes > body->bytes - offset)
		return ERR_CORRUPT;
	buf_put(out, body->at + offset, bytes);
	return OK;
}

/* Fills in what stays local: the preview, and the length and checksum of the header. */
static int describe_body(struct pack_job *j, struct pack_item *item, struct arena *a,
			 Tm__ColdRow *row)
{
	struct mail_source mail = { .read = read_loaded, .data = &item->bytes };
	struct buf encoded = { 0 }, preview = { 0 };
	struct arena scratch;
	int rc = store_shape(j->o.store, j->o.partition, &item->message, &encoded);

	arena_init(&scratch);
	if (rc == OK)
		rc = shape_decode(buf_span(&encoded), &scratch, &mail.shape);
	if (rc == OK)
		rc = preview_put(&mail, &preview);
	if (rc == OK) {
		size_t header_bytes = MIN(mail.shape->root->header_bytes, item->bytes.bytes);

		cold_row_describe_header(row, span_of(item->bytes.at, header_bytes));
		if (preview.bytes > 0)
			row->preview = arena_copy_bytes(a, buf_span(&preview));
	}
	arena_free(&scratch);
	buf_free(&preview);
	buf_free(&encoded);
	return rc;
}

static struct span chunk_of(const struct pack_item *item, uint32_t n)
{
	return span_of(item->bytes.at + (size_t)n * MESSAGE_CHUNK_BYTES,
		       pack_chunk_bytes(item->bytes.bytes, n));
}

static void seal_body(struct attempt *a, const struct pack_item *item, Tm__ColdRow *row)
{
	struct pack_body body = { .guid = item->message.guid, .size = item->bytes.bytes };

	pack_key_generate(body.key);
	row->key = arena_copy_bytes(&a->arena, span_of(body.key, sizeof(body.key)));
	row->format = PACK_FORMAT;
	row->size = body.size;
	row->offset = a->object.bytes;
	row->n_chunk_bytes = pack_chunk_count(body.size);
	row->chunk_bytes = arena_alloc(&a->arena, row->n_chunk_bytes * sizeof(*row->chunk_bytes));
	for (uint32_t n = 0; n < row->n_chunk_bytes; n++)
		row->chunk_bytes[n] = pack_seal_chunk(&body, n, chunk_of(item, n), &a->object);
	assert(cold_row_is_valid(row));
}

/* Returns false if the record has no room for the body. */
static bool add_body(struct pack_job *j, struct attempt *a, struct pack_item *item)
{
	Tm__PackedBody *body = arena_alloc(&a->arena, sizeof(*body));
	Tm__ColdRow *row = arena_alloc(&a->arena, sizeof(*row));

	tm__packed_body__init(body);
	tm__cold_row__init(row);
	int rc = describe_body(j, item, &a->arena, row);

	if (rc < 0) {
		item->is_loaded = false;
		(void)pack_fail(j, rc, "cannot read the structure of a message (%s)", err_name(rc));
		return true;
	}
	seal_body(a, item, row);
	body->guid = arena_copy_bytes(&a->arena, span_of(item->message.guid.b, sizeof(guid)));
	body->row = row;
	a->record_bytes += tm__packed_body__get_packed_size(body) + BODY_OVERHEAD_BYTES;
	if (a->record_bytes > COLD_RECORD_MAX_BYTES) {
		assert(a->record.n_bodies > 0);
		a->object.bytes = row->offset;
		return false;
	}
	assert(a->record.n_bodies < PACK_BATCH_MAX_BODIES); /* CP1 */
	a->sources[a->record.n_bodies] = item;
	a->record.bodies[a->record.n_bodies++] = body;
	return true;
}

/* ---- writing it ---- */

static int put(struct pack_job *j, const struct attempt *a)
{
	const char *store_name = a->record.pack->store;
	struct object_store *store = object_stores_find(j->o.objects, store_name);
	struct object_call call = { .cancel = j->o.host.cancel };
	char name[PACK_OBJECT_NAME_BYTES];

	if (store == NULL)
		return pack_fail(j, ERR_IO, "store %s is not configured", store_name);
	pack_object_name(name, j->o.cluster, j->o.partition, a->id);
	int rc = object_put(store, name, buf_span(&a->object), &call);

	if (rc < 0 && mistake_active("cold-repeated-put"))
		rc = object_put(store, name, buf_span(&a->object), &call);
	return rc < 0 ? pack_fail(j, rc, "cannot write to store %s: %s", store_name, call.why) : OK;
}

static bool matches_source(const struct attempt *a, size_t i, struct buf *chunk)
{
	const Tm__ColdRow *row = a->record.bodies[i]->row;
	struct pack_body body = pack_body_of(a->sources[i]->message.guid, row);
	const char *stored = a->object.at + row->offset;

	/* CP3: omit_deleted() has not yet separated the rows from their sources. */
	assert(memcmp(a->record.bodies[i]->guid.data, body.guid.b, sizeof(guid)) == 0);
	for (uint32_t n = 0; n < row->n_chunk_bytes; stored += row->chunk_bytes[n++]) {
		buf_reset(chunk);
		if (pack_open_chunk(&body, n, span_of(stored, row->chunk_bytes[n]), chunk) < 0 ||
		    !span_eq(buf_span(chunk), chunk_of(a->sources[i], n)))
			return false;
	}
	return true;
}

/* CP3. Uses the rows of the record, so they are verified too. */
static int read_back(struct pack_job *j, struct attempt *a)
{
	struct buf chunk = { 0 };

	memset(a->object.at, 0, a->object.bytes);
	int rc = pack_get(j, a->record.pack, 0, a->record.bytes, &a->object);

	if (rc < 0)
		return rc;
	bool is_intact = pack_header_matches(span_of(a->object.at, PACK_HEADER_BYTES), a->id);

	for (size_t i = 0; is_intact && i < a->record.n_bodies; i++)
		is_intact = matches_source(a, i, &chunk);
	buf_free(&chunk);
	return is_intact
		       ? OK
		       : pack_fail(j, ERR_CORRUPT, "store %s returned other bytes than it was sent",
				   a->record.pack->store);
}

static int check_replicas(struct pack_job *j, const Tm__PackName *pack)
{
	struct buf why = { 0 };
	int rc = mistake_active("cold-replicas-not-checked")
			 ? OK
			 : j->o.host.check_replicas(j->o.host.data, pack, &why);

	if (rc < 0)
		(void)pack_fail(j, rc, "%.*s", (int)why.bytes, why.bytes > 0 ? why.at : "");
	buf_free(&why);
	return rc;
}

/* Returns false if no message refers to the body any more. If that is unknown, applying decides. */
static bool is_referenced(const struct pack_job *j, guid body)
{
	struct store_snapshot *s = NULL;
	bool is_unused = store_snapshot_open(j->o.store, &s) == OK &&
			 store_has_mail(s, j->o.partition, body) == 0;

	store_snapshot_close(&s);
	return !is_unused;
}

/* Applying would skip these bodies, but their keys and previews would be in the log, from which an
 * erasure may already have removed their account. */
static int omit_deleted(struct pack_job *j, struct attempt *a)
{
	size_t kept = 0;
	int rc = pack_flush(j);

	for (size_t i = 0; i < a->record.n_bodies; i++)
		if (is_referenced(j, a->sources[i]->message.guid))
			a->record.bodies[kept++] = a->record.bodies[i];
	a->record.n_bodies = kept;
	return rc;
}

static int write_pack(struct pack_job *j, struct attempt *a)
{
	Tm__PackBegun begun = TM__PACK_BEGUN__INIT;
	bool is_for_writing = strcmp(a->record.pack->store, j->settings.write) == 0;

	begun.pack = a->record.pack;
	begun.heartbeat = a->record.n_bodies == 0;
	a->record.bytes = a->object.bytes;
	if (is_for_writing)
		j->verified_store[0] = '\0';
	int rc = begun.heartbeat ? OK : j->o.host.throttle(j->o.host.data, 2 * a->record.bytes);

	if (rc == OK)
		rc = pack_claim_store(j, begun.pack->store, &begun.identity);
	if (rc == OK && !begun.heartbeat && j->scan.found_mark != pack_stores_mark(j))
		rc = pack_fail(j, ERR_BUSY, "the stores have just changed");
	if (rc == OK)
		rc = pack_commit(j, TM__RECORD__WHAT_PACK_BEGUN, &begun);
	if (rc < 0)
		return rc;
	if (!begun.heartbeat)
		CRASH_POINT("pack.begun");
	rc = put(j, a);
	if (rc == OK && !begun.heartbeat)
		CRASH_POINT("pack.written");
	if (rc == OK && !mistake_active("cold-no-read-back"))
		rc = read_back(j, a);
	if (rc == OK && !begun.heartbeat) {
		rc = check_replicas(j, a->record.pack);
		CRASH_POINT("pack.verified");
	}
	if (rc == OK)
		rc = pack_confirm_store(j, begun.pack->store, begun.identity);
	if (rc == OK && !begun.heartbeat)
		rc = omit_deleted(j, a);
	if (rc == OK)
		rc = pack_commit(j, TM__RECORD__WHAT_BODIES_PACKED, &a->record);
	if (rc == OK && is_for_writing) {
		(void)g_strlcpy(j->verified_store, j->settings.write, sizeof(j->verified_store));
		j->verified_id = a->id;
	}
	return rc;
}

int pack_write_heartbeat(struct pack_job *j, const char *store)
{
	struct attempt a;

	attempt_begin(j, &a, store);
	int rc = write_pack(j, &a);

	attempt_end(&a);
	return rc;
}

int pack_check_store(struct pack_job *j)
{
	const char *store = j->settings.write;
	struct object_store *objects = object_stores_find(j->o.objects, store);
	int rc = strcmp(j->verified_store, store) == 0 ? OK : pack_write_heartbeat(j, store);
	struct arena a;

	if (rc == OK && objects != NULL)
		rc = pack_check_rules(j, objects);
	if (rc == OK && objects != NULL)
		rc = pack_check_holdings(j, objects);
	if (rc < 0)
		return rc;
	arena_init(&a);
	const Tm__PackName *pack = pack_name_new(&a, store, j->verified_id);

	rc = check_replicas(j, pack);
	if (rc < 0 && rc != ERR_NOT_LEADER &&
	    j->failures % RETRIES_PER_HEARTBEAT == RETRIES_PER_HEARTBEAT - 1)
		j->verified_store[0] = '\0'; /* the object itself may be lost */
	arena_free(&a);
	return rc;
}

static void count_pack(struct pack_job *j, const struct attempt *a)
{
	struct pack_store_status *s = pack_store_status(j, a->record.pack->store);

	log_info("bodies packed", LOG_PARTITION(j->o.partition),
		 LOG_STR("store", a->record.pack->store), LOG_U64("bodies", a->record.n_bodies),
		 LOG_U64("bytes", a->record.bytes));
	if (s == NULL || s->live_packs == 0) {
		(void)pack_refresh_status(j); /* the end of the scan reports a failure */
		return;
	}
	s->packs++;
	s->live_packs++;
	s->live_bytes += a->record.bytes - PACK_HEADER_BYTES;
}

int pack_write_batch(struct pack_job *j, struct pack_batch *b)
{
	int rc = OK;

	assert(strcmp(j->verified_store, j->settings.write) == 0); /* CP4 */
	for (size_t i = 0; rc == OK && i < b->count;) {
		struct attempt a;

		attempt_begin(j, &a, j->settings.write);
		while (i < b->count && (!b->items[i].is_loaded || add_body(j, &a, &b->items[i])))
			i++;
		if (a.record.n_bodies > 0)
			rc = write_pack(j, &a);
		if (a.record.n_bodies > 0 && rc == OK) {
			CRASH_POINT("pack.committed");
			count_pack(j, &a);
		}
		attempt_end(&a);
	}
	return rc;
}

/* ---- back to local chunks ---- */

static int store_chunks_of(struct pack_job *j, struct pack_item *item)
{
	Tm__ChunkStored chunk = TM__CHUNK_STORED__INIT;
	int rc = OK;

	chunk.guid = (ProtobufCBinaryData){ sizeof(guid), item->message.guid.b };
	chunk.when = clock_real_seconds();
	chunk.recalled = true;
	for (; rc == OK && chunk.n < pack_chunk_count(item->bytes.bytes); chunk.n++) {
		struct span bytes = chunk_of(item, chunk.n);

		chunk.bytes = (ProtobufCBinaryData){ bytes.bytes, (uint8_t *)(uintptr_t)bytes.at };
		rc = pack_commit(j, TM__RECORD__WHAT_CHUNK_STORED, &chunk);
		CRASH_POINT("recall.chunk-stored");
	}
	return rc;
}

int pack_recall_batch(struct pack_job *j, struct pack_batch *b)
{
	Tm__BodiesRecalled record = TM__BODIES_RECALLED__INIT;
	int rc = pack_flush(j);

	record.bodies = arena_alloc(&b->arena, b->count * sizeof(Tm__RecalledBody *));
	for (size_t i = 0; rc == OK && i < b->count; i++) {
		struct pack_item *item = &b->items[i];

		if (!item->is_loaded || !is_referenced(j, item->message.guid))
			continue;
		assert(item->location != NULL);
		Tm__RecalledBody *body = arena_alloc(&b->arena, sizeof(*body));

		tm__recalled_body__init(body);
		body->guid = (ProtobufCBinaryData){ sizeof(guid), item->message.guid.b };
		body->pack = item->location->pack;
		record.bodies[record.n_bodies++] = body;
		rc = store_chunks_of(j, item);
	}
	if (rc < 0 || record.n_bodies == 0)
		return rc;
	rc = pack_commit(j, TM__RECORD__WHAT_BODIES_RECALLED, &record);
	if (rc == OK)
		log_info("bodies recalled", LOG_PARTITION(j->o.partition),
			 LOG_U64("bodies", record.n_bodies));
	return rc;
}
