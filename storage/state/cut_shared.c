/* cut_shared.c: finds the large bodies that get a second owner, which no longer belong to a group
 * of accounts (BG1 in bulk_groups.h). The result changes no replicated row, so a read that fails
 * does not fail the cut: the body then counts as shared. */
#include "storage/base/err.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/state/cut_private.h"

struct reference_check {
	struct cut *c;
	account_id account;
	bool is_foreign;
};

static int check_reference(void *data, struct span key, struct span value)
{
	struct reference_check *check = data;
	struct key_parts parts;
	struct key row;

	(void)value;
	check->is_foreign =
		!key_get(key, &parts) ||
		overlay_has(check->c->rows, TABLE_MAILBOX,
			    key_mailbox(&row, check->c->p, check->account, parts.mailbox)) != 1;
	return check->is_foreign;
}

/* Returns true if a message outside the account's mailboxes refers to the body. */
static bool has_other_owner(struct cut *c, guid g, account_id a)
{
	const struct key_parts references = { .p = c->p, .table = TABLE_BODYREF, .guid = g };
	struct reference_check check = { c, a, false };
	int rc = overlay_iterate(c->rows, TABLE_BODYREF, cut_range(c, &references, 1),
				 check_reference, &check);

	return rc < 0 || check.is_foreign;
}

/* Returns true if the body is another account's upload, or a message of it was expunged. The latter
 * looks like a complete upload that has chunks of its MIME structure, unless that is fresh. */
static bool had_other_owner(struct cut *c, guid g, account_id a, bool has_shape_chunks)
{
	const struct touched *t = g_hash_table_lookup(c->touched, &g);
	struct candidate_row row = { 0 };
	int rc = cut_stored_candidate(c, g, &row);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return true;
	uint64_t uploader = t != NULL && t->uploader != 0 ? t->uploader : row.uploader;

	if (uploader != 0 && uploader != a.v)
		return true;
	if (row.shape_chunks == 0 && (t == NULL || t->shape_chunks == 0))
		return false;
	return !has_shape_chunks ||
	       !kv_bulk_is_fresh(c->state, key_body(&c->key, c->p, g, false, 0));
}

static void note_owner(struct cut *c, guid g, account_id a, bool has_shape_chunks)
{
	if (kv_has_bulk(c->state) &&
	    (has_other_owner(c, g, a) || had_other_owner(c, g, a, has_shape_chunks)))
		g_array_append_val(c->shared, g);
}

/* A COPY between accounts sends the chunks again, and so turns the earlier ones into garbage before
 * its message is added. */
void cut_note_chunk_owner(struct cut *c, guid g, const Tm__ChunkStored *r)
{
	if (r->n == 0 && !r->shape && !r->recalled && r->bytes.len >= BULK_CHUNK_MIN_BYTES)
		note_owner(c, g, (account_id){ r->uploader }, false);
}

void cut_note_message_owner(struct cut *c, account_id a, const struct message_info *info)
{
	if (info->size >= BULK_CHUNK_MIN_BYTES)
		note_owner(c, info->guid, a, info->shape_chunks > 0);
}

void cut_put_shared(struct cut *c)
{
	for (guint i = 0; i < c->shared->len; i++)
		kv_bulk_put_shared(c->batch, key_body(&c->key, c->p,
						      g_array_index(c->shared, guid, i), false, 0));
}
