#include "storage/state/body_inventory.h"

#include "storage/base/err.h"

#include <assert.h>
#include <glib.h>

struct named_body body_of_message(const struct message_info *m)
{
	return (struct named_body){ .guid = m->guid,
				    .chunks = m->size == 0 ? 0 : MAX(m->chunks, 1),
				    .shape_chunks = MAX(m->shape_chunks, 1) };
}

/* Iterates over a table whose first field is a body id, from the id `from` on. */
static int iterate_from_body(const struct body_rows *r, enum table table, guid from, kv_row_fn fn,
			     void *data)
{
	const struct key_parts parts = { .p = r->p, .table = table, .guid = from };
	struct key lo, hi;
	struct kv_range range = { key_put_prefix(&lo, &parts, 1),
				  key_after(&hi, key_put_prefix(&hi, &parts, 0)) };

	return kv_iterate(r->kv, r->snapshot, table_family(table), range, fn, data);
}

/* ---- bodies ---- */

struct reference_walk {
	const struct body_rows *rows;
	named_body_fn fn;
	void *data;
	bool has_previous;
	guid previous;
	struct buf value;
};

static int take_reference(void *data, struct span key, struct span value)
{
	struct reference_walk *w = data;
	const struct body_rows *r = w->rows;
	struct message_info message;
	struct key_parts parts;
	struct key k;

	(void)value;
	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	if (w->has_previous && guid_eq(w->previous, parts.guid))
		return OK;
	int rc = kv_get(r->kv, r->snapshot, KV_MESSAGE,
			key_message(&k, r->p, parts.mailbox, parts.uid), &w->value);

	if (rc == OK)
		rc = message_info_decode(buf_span(&w->value), &message);
	if (rc != OK)
		return rc == ERR_NOT_FOUND ? OK : rc;
	struct named_body body = body_of_message(&message);

	body.guid = w->previous = parts.guid;
	w->has_previous = true;
	return w->fn(w->data, &body);
}

int body_inventory_walk(const struct body_rows *r, guid from, named_body_fn fn, void *data)
{
	struct reference_walk w = { .rows = r, .fn = fn, .data = data };
	int rc = iterate_from_body(r, TABLE_BODYREF, from, take_reference, &w);

	buf_free(&w.value);
	return rc;
}

/* ---- chunks ---- */

/* Looks for the first chunk of a table at or after a position. */
struct chunk_search {
	bool is_shape;
	guid body;
	uint32_t chunk;

	bool is_found;
	guid found_body;
	uint32_t found_chunk;
};

static int offer_body(void *data, const struct named_body *body)
{
	struct chunk_search *s = data;
	uint32_t n = guid_eq(body->guid, s->body) ? s->chunk : 0;

	if (s->is_found && memcmp(body->guid.b, s->found_body.b, sizeof(body->guid.b)) >= 0)
		return 1;
	if (n >= (s->is_shape ? body->shape_chunks : body->chunks))
		return OK;
	s->is_found = true;
	s->found_body = body->guid;
	s->found_chunk = n;
	return 1;
}

static int offer_candidate(void *data, struct span key, struct span value)
{
	struct candidate_row row;
	struct key_parts parts;

	if (!key_get(key, &parts) || candidate_row_get(value, &row) < 0)
		return ERR_CORRUPT;
	return offer_body(data, &(struct named_body){ parts.guid, row.chunks, row.shape_chunks });
}

int body_inventory_needs(const struct body_rows *r, struct span key)
{
	struct key_parts parts;
	struct key k;

	if (!key_get(key, &parts) || table_family(parts.table) != KV_BODY)
		return 0;
	struct chunk_search s = { .is_shape = parts.table == TABLE_SHAPE,
				  .body = parts.guid,
				  .chunk = parts.chunk };
	int rc = body_inventory_walk(r, parts.guid, offer_body, &s);

	if (rc < 0 || !s.is_found || !guid_eq(s.found_body, parts.guid))
		return rc;
	if (s.is_shape)
		return 1;
	rc = kv_has(r->kv, r->snapshot, table_family(TABLE_COLD), key_cold(&k, r->p, parts.guid));
	return rc < 0 ? rc : rc == 0;
}

/* Starts the search at the first chunk whose key is not below `from`. */
static struct chunk_search search_from(struct pgen p, struct span from)
{
	struct key k;
	struct span first = key_body(&k, p, (guid){ 0 }, false, 0);
	struct key_parts parts;

	if (span_compare(from, first) <= 0)
		return (struct chunk_search){ .is_shape = false };
	assert(from.bytes >= first.bytes);
	bool is_key = key_get(span_of(from.at, first.bytes), &parts);

	assert(is_key && table_family(parts.table) == KV_BODY);
	return (struct chunk_search){ .is_shape = parts.table == TABLE_SHAPE,
				      .body = parts.guid,
				      .chunk = parts.chunk + (from.bytes > first.bytes) };
}

int body_inventory_next_key(const struct body_rows *r, struct span from, struct key *ret)
{
	static_assert(TABLE_BODY < TABLE_SHAPE, "the shapes follow the bodies");

	for (struct chunk_search s = search_from(r->p, from);;
	     s = (struct chunk_search){ .is_shape = true }) {
		int rc = body_inventory_walk(r, s.body, offer_body, &s);

		if (rc == OK)
			rc = iterate_from_body(r, TABLE_CANDIDATE, s.body, offer_candidate, &s);
		if (rc == OK && s.is_found)
			key_body(ret, r->p, s.found_body, s.is_shape, s.found_chunk);
		if (rc != OK || s.is_found)
			return rc;
		if (s.is_shape)
			return ERR_NOT_FOUND;
	}
}

/* ---- all chunks, readable or not ---- */

struct chunk_walk {
	kv_row_fn fn;
	void *data;
	struct buf next; /* the chunks below this key are done */
	int answer;      /* of fn */
};

static int pass_chunk(void *data, struct span key, struct span value)
{
	struct chunk_walk *w = data;

	kv_key_above(&w->next, key);
	w->answer = w->fn(w->data, key, value);
	return w->answer;
}

/* Passes over the next chunk that the rows name. Returns ERR_NOT_FOUND if none is left. */
static int pass_named_chunk(const struct body_rows *r, struct chunk_walk *w, struct span end,
			    struct chunk_substitute substitute)
{
	struct buf value = { 0 };
	struct key k;
	int rc = body_inventory_next_key(r, buf_span(&w->next), &k);

	if (rc != OK)
		return rc;
	struct span key = span_of(k.at, k.bytes);

	if (span_compare(key, end) >= 0)
		return ERR_NOT_FOUND;
	kv_key_above(&w->next, key);
	rc = kv_get(r->kv, r->snapshot, KV_BODY, key, &value);
	if (rc == ERR_CORRUPT || rc == ERR_IO)
		rc = substitute.fn(substitute.data, key, &value);
	if (rc == OK)
		(void)pass_chunk(w, key, buf_span(&value));
	buf_free(&value);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

int body_inventory_iterate(const struct body_rows *r, struct kv_range range,
			   struct chunk_substitute substitute, kv_row_fn fn, void *data)
{
	struct chunk_walk w = { .fn = fn, .data = data };
	struct buf from = { 0 };
	int rc;

	buf_put_span(&w.next, range.lo);
	do {
		buf_reset(&from);
		buf_put_span(&from, buf_span(&w.next));
		rc = kv_iterate(r->kv, r->snapshot, KV_BODY,
				(struct kv_range){ buf_span(&from), range.hi }, pass_chunk, &w);
		if (w.answer != OK || (rc != ERR_CORRUPT && rc != ERR_IO))
			break;
		rc = pass_named_chunk(r, &w, range.hi, substitute);
	} while (rc == OK && w.answer == OK);
	buf_free(&from);
	buf_free(&w.next);
	if (w.answer != OK)
		return w.answer < 0 ? w.answer : OK;
	return rc == ERR_NOT_FOUND ? OK : rc;
}
