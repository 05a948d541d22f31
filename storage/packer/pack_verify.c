/* pack_verify.c: the rows are ordered by body, so they are first sorted by pack. To bound the
 * memory, each pass takes only a share of the packs. No snapshot is held during a request. */
#include "storage/packer/pack_verify.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/packer/pack_private.h"

enum { BODIES_PER_PASS = 1000 * 1000 };

struct located_body {
	pack_id pack;
	guid body;
};

struct verify_pass {
	uint32_t number, count;
	GHashTable *only;
	GArray *bodies; /* struct located_body */
};

/* The pack whose bodies are being verified. */
struct downloaded_pack {
	struct verified_pack result; /* its name is empty before the download */
	struct buf bytes;
	struct arena arena;
	Tm__PackRow *row;
};

static int locate_body(void *data, guid body, const Tm__ColdRow *row)
{
	struct verify_pass *pass = data;
	struct located_body located = { pack_id_of(row->pack), body };

	if (be32_get(located.pack.b) % pass->count == pass->number &&
	    (pass->only == NULL || g_hash_table_contains(pass->only, &located.pack)))
		g_array_append_val(pass->bodies, located);
	return OK;
}

static int compare_located(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(pack_id));
}

/* The first pass also determines the number of passes. */
static int collect_pass(const struct pack_verification *v, struct verify_pass *pass)
{
	struct store_snapshot *s = NULL;
	Tm__PacksAnswer totals = TM__PACKS_ANSWER__INIT;
	uint64_t bodies = 0;
	struct arena a;
	int rc = store_snapshot_open(v->store, &s);

	arena_init(&a);
	if (rc == OK && pass->number == 0) {
		rc = store_pack_totals(s, v->partition, &a, &totals);
		for (size_t i = 0; rc == OK && i < totals.n_totals; i++)
			bodies += totals.totals[i]->live_bodies + totals.totals[i]->lost_bodies;
		pass->count = (uint32_t)(bodies / BODIES_PER_PASS) + 1;
	}
	g_array_set_size(pass->bodies, 0);
	if (rc == OK)
		rc = store_colds(s, v->partition, NULL, &a, locate_body, pass);
	arena_wipe(&a);
	store_snapshot_close(&s);
	g_array_sort(pass->bodies, compare_located);
	return rc;
}

/* A missing, archived or truncated object is not an error: its bytes are then absent from `p`. */
static int download_pack(struct pack_verification *v, const Tm__PackName *name,
			 struct downloaded_pack *p)
{
	size_t bytes = (size_t)MAX(p->row->bytes, PACK_HEADER_BYTES);
	struct object_store *store = object_stores_find(v->objects, name->store);
	struct object_call call = { .cancel = v->cancel, .why = "it is not configured" };
	uint64_t rate = object_stores_settings(v->objects).bytes_per_second;
	uint64_t until_ms = clock_boot_ms() + (rate == 0 ? 0 : bytes * 1000 / rate);

	(void)g_strlcpy(p->result.name.store, name->store, sizeof(p->result.name.store));
	pack_object_name(p->result.name.object, v->cluster, v->partition, pack_id_of(name));
	p->result.name.id = pack_id_of(name);
	buf_reserve(&p->bytes, bytes);
	int rc = store == NULL
			 ? ERR_IO
			 : object_get(store, p->result.name.object, 0, bytes, p->bytes.at, &call);

	if (rc != OK && rc != ERR_CORRUPT && rc != ERR_NOT_FOUND && rc != ERR_UNSUPPORTED) {
		(void)g_snprintf(v->why, sizeof(v->why), "cannot read store %s: %s", name->store,
				 call.why);
		return rc;
	}
	p->result.name.fault = pack_fault_of(rc);
	p->bytes.bytes = p->result.name.fault == PACK_DAMAGED ? call.received : 0;
	while (p->bytes.bytes > 0 && clock_boot_ms() < until_ms && !atomic_load(v->cancel))
		g_usleep(5 * G_TIME_SPAN_MILLISECOND);
	return OK;
}

/* Returns the number of chunks at the start of the body that are intact. */
static uint32_t count_intact_chunks(guid id, const Tm__ColdRow *row, struct span object)
{
	struct pack_body body = pack_body_of(id, row);
	struct buf plain = { 0 };
	uint64_t at = row->offset;
	uint32_t n = 0;

	for (; n < row->n_chunk_bytes; at += row->chunk_bytes[n++]) {
		buf_reset(&plain);
		if (at + row->chunk_bytes[n] > object.bytes ||
		    pack_open_chunk(&body, n, span_of(object.at + at, row->chunk_bytes[n]),
				    &plain) != OK)
			break;
	}
	buf_free(&plain);
	return n;
}

static void judge_body(guid body, const Tm__ColdRow *row, struct downloaded_pack *p)
{
	struct pack_sample chunk = { body, count_intact_chunks(body, row, buf_span(&p->bytes)) };
	const Tm__LostBody *lost = pack_lost_body(p->row, body);
	bool is_intact = chunk.chunk == row->n_chunk_bytes;

	if (is_intact) {
		p->result.intact_bodies++;
		chunk.chunk = lost == NULL ? 0 : lost->chunk;
	} else {
		g_array_append_val(p->result.unreadable, chunk);
	}
	if (is_intact == pack_has_lost(p->row, body)) {
		p->result.is_surprise = true;
		p->result.surprise = chunk;
	}
}

/* Skips a body that was deleted or has moved to another pack since the pass began. */
static int verify_body(struct pack_verification *v, const struct located_body *b, struct arena *a,
		       struct downloaded_pack *p)
{
	Tm__ColdRow *row = NULL;
	int rc = store_cold_newest(v->store, v->partition, b->body, a, &row);

	if (rc == OK && p->result.name.object[0] == '\0' &&
	    memcmp(row->pack->id.data, b->pack.b, PACK_ID_BYTES) == 0) {
		rc = store_pack_newest(v->store, v->partition, row->pack, &p->arena, &p->row);
		if (rc == OK && pack_has_lost(p->row, b->body) &&
		    object_stores_find(v->objects, row->pack->store) == NULL)
			return OK;
		if (rc == OK)
			rc = download_pack(v, row->pack, p);
		if (rc == OK) /* The pack may have been replaced and deleted during the download. */
			rc = store_cold_newest(v->store, v->partition, b->body, a, &row);
	}
	if (rc != OK || memcmp(row->pack->id.data, b->pack.b, PACK_ID_BYTES) != 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	judge_body(b->body, row, p);
	return OK;
}

static int verify_pass_bodies(struct pack_verification *v, const GArray *bodies)
{
	GArray *unreadable = g_array_new(false, false, sizeof(struct pack_sample));
	struct downloaded_pack p = { .result.unreadable = unreadable };
	struct arena a;
	int rc = OK;

	arena_init(&p.arena);
	for (guint i = 0; rc == OK && i < bodies->len; i++) {
		const struct located_body *b = &g_array_index(bodies, struct located_body, i);

		arena_init(&a);
		rc = verify_body(v, b, &a, &p);
		arena_wipe(&a);
		if (rc != OK || (i + 1 < bodies->len && compare_located(b, b + 1) == 0))
			continue;
		p.result.partition = v->partition;
		p.result.read_bytes = p.bytes.bytes;
		v->verified(v->data, &p.result);
		buf_reset(&p.bytes);
		arena_reset(&p.arena);
		p.result = (struct verified_pack){ .unreadable = g_array_set_size(unreadable, 0) };
	}
	arena_free(&p.arena);
	g_array_unref(unreadable);
	buf_free(&p.bytes);
	return rc;
}

int pack_verify_partition(struct pack_verification *v)
{
	struct verify_pass pass = { .count = 1,
				    .only = v->only,
				    .bodies = g_array_new(false, false,
							  sizeof(struct located_body)) };
	int rc = OK;

	v->why[0] = '\0';
	for (; rc == OK && pass.number < pass.count; pass.number++) {
		rc = collect_pass(v, &pass);
		if (rc == OK)
			rc = verify_pass_bodies(v, pass.bodies);
	}
	g_array_unref(pass.bodies);
	if (rc != OK && v->why[0] == '\0')
		(void)g_snprintf(v->why, sizeof(v->why), "cannot read the locations (%s)",
				 err_name(rc));
	return rc;
}
