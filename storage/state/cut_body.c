/* cut_body.c: bodies: chunks come, and what nobody refers to becomes a candidate (CU3). */
#include "storage/base/err.h"
#include "storage/state/cut_private.h"

struct touched *cut_touch_body(struct cut *c, guid g, int64_t when)
{
	struct touched *t = g_hash_table_lookup(c->touched, &g);

	if (t == NULL) {
		t = arena_zalloc(&c->kept, sizeof(*t));
		t->guid = g;
		g_hash_table_add(c->touched, t);
	}
	t->when = when > t->when ? when : t->when;
	return t;
}

static int row_exists(void *data, struct span key, struct span value)
{
	(void)key;
	(void)value;
	*(bool *)data = true;
	return 1;
}

int cut_body_is_used(struct cut *c, guid g, bool *ret)
{
	*ret = false;
	return overlay_iterate(
		c->rows, TABLE_BODYREF,
		cut_range(c, &(struct key_parts){ .p = c->p, .table = TABLE_BODYREF, .guid = g },
			  1),
		row_exists, ret);
}

int cut_stored_candidate(struct cut *c, guid g, struct candidate_row *ret)
{
	struct span value;
	int rc = overlay_get(c->rows, TABLE_CANDIDATE, key_candidate(&c->key, c->p, g), &value);

	return rc < 0 ? rc : candidate_row_get(value, ret);
}

static int resolve(struct cut *c, const struct touched *t)
{
	uint8_t bytes[CANDIDATE_ROW_MAX_BYTES];
	struct candidate_row row = { 0 };
	bool used = t->is_referenced;
	/* No Bloom filter shortens a search for references, so it reads from every level. */
	int rc = used ? OK : cut_body_is_used(c, t->guid, &used);

	if (rc == OK)
		rc = cut_stored_candidate(c, t->guid, &row);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (used) {
		if (rc == OK)
			overlay_delete(c->rows, TABLE_CANDIDATE,
				       key_candidate(&c->key, c->p, t->guid));
		return OK;
	}
	row.when = t->when > row.when ? t->when : row.when;
	row.chunks = t->chunks > row.chunks ? t->chunks : row.chunks;
	row.shape_chunks = t->shape_chunks > row.shape_chunks ? t->shape_chunks : row.shape_chunks;
	row.uploader = t->uploader != 0 ? t->uploader : row.uploader;
	row.is_job = t->is_job && row.uploader == 0;
	overlay_put(c->rows, TABLE_CANDIDATE, key_candidate(&c->key, c->p, t->guid),
		    span_of(bytes, candidate_row_put(bytes, &row)));
	return OK;
}

int cut_resolve_bodies(struct cut *c)
{
	GHashTableIter it;
	gpointer t;
	int rc = OK;

	g_hash_table_iter_init(&it, c->touched);
	while (rc == OK && g_hash_table_iter_next(&it, &t, NULL))
		rc = resolve(c, t);
	g_hash_table_remove_all(c->touched);
	return rc;
}

/* The log writer has put the entry's large chunk into bulk/; the entry has one at most. */
static void put_chunk(struct cut *c, enum table t, struct span key, struct span bytes)
{
	const struct bulk_place *place = &c->entry->place;

	if (atomic_load(&c->entry->placed) && place->bytes == bytes.bytes)
		overlay_put_place(c->rows, t, key, place);
	else
		overlay_put(c->rows, t, key, bytes);
}

/* The chunk goes into the row itself, because a reader looks there before it looks into bulk/. */
static int heal_chunk(struct cut *c, guid g, const Tm__ChunkStored *r)
{
	bool is_used;
	int rc = cut_body_is_used(c, g, &is_used);

	if (rc < 0 || !is_used)
		return rc;
	overlay_replace(c->rows, r->shape ? TABLE_SHAPE : TABLE_BODY,
			key_body(&c->key, c->p, g, r->shape, r->n), data_span(r->bytes));
	return r->shape ? OK : cut_recall_healed(c, g, r->n);
}

int cut_chunk_stored(struct cut *c, const Tm__ChunkStored *r)
{
	guid g;

	if (cut_guid(r->guid, &g) < 0 || r->n >= MESSAGE_MAX_BYTES / MESSAGE_CHUNK_BYTES + 1)
		return ERR_CORRUPT;
	if (r->healed)
		return heal_chunk(c, g, r);
	cut_note_chunk_owner(c, g, r);
	put_chunk(c, r->shape ? TABLE_SHAPE : TABLE_BODY,
		  key_body(&c->key, c->p, g, r->shape, r->n), data_span(r->bytes));
	struct touched *t = cut_touch_body(c, g, r->when);
	uint32_t *chunks = r->shape ? &t->shape_chunks : &t->chunks;
	*chunks = r->n + 1 > *chunks ? r->n + 1 : *chunks;
	t->uploader = r->uploader != 0 ? r->uploader : t->uploader;
	t->is_job = false; /* it is being uploaded again */
	return OK;
}

void cut_delete_chunks(struct cut *c, guid g, bool shape, uint32_t count)
{
	for (uint32_t n = 0; n < count; n++)
		overlay_delete(c->rows, shape ? TABLE_SHAPE : TABLE_BODY,
			       key_body(&c->key, c->p, g, shape, n));
}

/* Only what is a candidate still: a message may have come to refer to it. */
int cut_bodies_collected(struct cut *c, const Tm__BodiesCollected *r)
{
	int rc = cut_resolve_bodies(c);

	for (size_t i = 0; rc == OK && i < r->n_guids; i++) {
		struct candidate_row row;
		guid g;

		if (cut_guid(r->guids[i], &g) < 0)
			return ERR_CORRUPT;
		rc = cut_stored_candidate(c, g, &row);
		if (rc == OK) {
			cut_delete_chunks(c, g, false, row.chunks);
			cut_delete_chunks(c, g, true, row.shape_chunks);
			overlay_delete(c->rows, TABLE_CANDIDATE, key_candidate(&c->key, c->p, g));
			rc = cut_forget_location(c, g);
		}
		rc = rc == ERR_NOT_FOUND ? OK : rc;
	}
	return rc;
}

void cut_forget_message(struct cut *c, mailbox_id m, msg_uid uid, const struct message_info *info,
			bool is_job)
{
	if (c->gone != NULL)
		gone_rows_put(c->gone, c->p.partition, m, uid, info);
	overlay_delete(c->rows, TABLE_BODYREF, key_bodyref(&c->key, c->p, info->guid, m, uid));
	struct touched *t = cut_touch_body(c, info->guid, c->when);
	t->is_referenced = false;
	t->is_job = is_job;
	t->chunks = info->chunks > 0 ? info->chunks : 1;
	t->shape_chunks = info->shape_chunks > 0 ? info->shape_chunks : 1;
}
