#include "storage/bodies/bulk_groups.h"

#include "storage/base/err.h"
#include "storage/bodies/bulk.h"

#include <assert.h>
#include <stdlib.h>

enum group_table { TABLE_LABELS = 4, TABLE_SHARED = 5 };
enum {
	TABLE_AT = 8,
	PREFIX_BYTES = TABLE_AT + 1,
	FILE_AT = PREFIX_BYTES + KEY_GENERATION_BYTES,
	LABEL_KEY_BYTES = FILE_AT + 4,
};

/* ---- keys ---- */

static struct span row_key(struct key *ret, unsigned table, struct span rest)
{
	assert(PREFIX_BYTES + rest.bytes <= sizeof(ret->at));
	memset(ret->at, UINT8_MAX, TABLE_AT);
	ret->at[TABLE_AT] = (uint8_t)table;
	if (rest.bytes > 0)
		memcpy(ret->at + PREFIX_BYTES, rest.at, rest.bytes);
	ret->bytes = PREFIX_BYTES + rest.bytes;
	return span_of(ret->at, ret->bytes);
}

static struct kv_range rows_with(struct key ret[static 2], unsigned table, struct span prefix)
{
	struct span lo = row_key(&ret[0], table, prefix);

	return (struct kv_range){ lo, key_after(&ret[1], lo) };
}

static struct span generation_of(struct span key)
{
	assert(key.bytes >= KEY_GENERATION_BYTES);
	return span_of(key.at, KEY_GENERATION_BYTES);
}

static struct key_parts parts_of(struct span key)
{
	struct key_parts parts = { 0 };
	bool is_valid = key_get(key, &parts);

	assert(is_valid && parts.table == TABLE_BODY);
	return parts;
}

static struct span shared_key(struct key *ret, struct span key)
{
	const struct key_parts parts = parts_of(key);
	struct key first;

	return row_key(ret, TABLE_SHARED, key_body(&first, parts.p, parts.guid, false, 0));
}

/* ---- labels ---- */

void bulk_groups_put_label(struct kv_batch *b, struct span key, uint32_t file, unsigned group)
{
	const uint8_t value = (uint8_t)group;
	struct key row;

	assert(bulk_is_compressed(file) && group < GROUPS);
	(void)row_key(&row, TABLE_LABELS, generation_of(key));
	be32_put(row.at + FILE_AT, file);
	if (group == GROUP_EVERYONE)
		kv_batch_delete(b, KV_PLACES, span_of(row.at, LABEL_KEY_BYTES));
	else
		kv_batch_put(b, KV_PLACES, span_of(row.at, LABEL_KEY_BYTES), span_of(&value, 1));
}

static int add_label(void *labels, struct span key, struct span value)
{
	if (key.bytes != LABEL_KEY_BYTES || value.bytes != 1 || (uint8_t)value.at[0] >= GROUPS)
		return ERR_CORRUPT;
	struct file_label label = { .file = be32_get((const uint8_t *)key.at + FILE_AT),
				    .group = (uint8_t)value.at[0] };

	memcpy(label.generation, key.at + PREFIX_BYTES, sizeof(label.generation));
	g_array_append_val(labels, label);
	return OK;
}

static int compare_labels(const void *a, const void *b)
{
	uint32_t x = ((const struct file_label *)a)->file, y = ((const struct file_label *)b)->file;

	return x < y ? -1 : x > y;
}

int bulk_groups_labels(struct kv *state, GArray *ret)
{
	struct key bounds[2];
	int rc = state->ops->iterate(state, NULL, KV_PLACES,
				     rows_with(bounds, TABLE_LABELS, span_of("", 0)), add_label,
				     ret);

	g_array_sort(ret, compare_labels);
	return rc;
}

unsigned bulk_groups_find(const GArray *labels, uint32_t file)
{
	const struct file_label wanted = { .file = file };
	const struct file_label *found = labels->len == 0
						 ? NULL
						 : bsearch(&wanted, labels->data, labels->len,
							   sizeof(wanted), compare_labels);

	return found != NULL ? found->group : GROUP_EVERYONE;
}

/* ---- shared bodies ---- */

bool bulk_groups_is_shared(struct kv *state, struct span key)
{
	struct buf value = { 0 };
	struct key row;
	int rc = state->ops->get(state, NULL, KV_PLACES, shared_key(&row, key), &value);

	buf_free(&value);
	return rc != ERR_NOT_FOUND;
}

void bulk_groups_put_shared(struct kv_batch *b, struct span key)
{
	struct key row;

	kv_batch_put(b, KV_PLACES, shared_key(&row, key), span_of("", 0));
}

static int drop_label(void *batch, struct span key, struct span value)
{
	struct bulk_place place;

	if (!bulk_place_get(value, &place))
		return ERR_CORRUPT;
	if (bulk_is_compressed(place.file))
		bulk_groups_put_label(batch, key, place.file, GROUP_EVERYONE);
	return OK;
}

/* If a place is unreadable, any file of the generation may have the body. */
void bulk_groups_drop_labels(struct kv_batch *b, struct span key)
{
	const struct key_parts parts = parts_of(key);
	struct key bounds[2];
	struct span lo = key_put_prefix(&bounds[0], &parts, 1);
	const struct kv_range chunks = { lo, key_after(&bounds[1], lo) };

	if (b->kv->ops->iterate(b->kv, NULL, KV_PLACES, chunks, drop_label, b) < 0)
		kv_batch_delete_range(b, KV_PLACES,
				      rows_with(bounds, TABLE_LABELS, generation_of(key)));
}

void bulk_groups_forget_chunk(struct kv_batch *b, struct span key)
{
	struct key_parts parts = { 0 };
	struct key row;

	if (key_get(key, &parts) && parts.table == TABLE_BODY && parts.chunk == 0 &&
	    bulk_groups_is_shared(b->kv, key))
		kv_batch_delete(b, KV_PLACES, shared_key(&row, key));
}

/* ---- whole generations ---- */

void bulk_groups_delete_range(struct kv_batch *b, struct kv_range chunks)
{
	struct key lo, hi;

	for (unsigned table = TABLE_LABELS; table <= TABLE_SHARED; table++)
		kv_batch_delete_range(b, KV_PLACES,
				      (struct kv_range){ row_key(&lo, table, chunks.lo),
							 row_key(&hi, table, chunks.hi) });
}

static int copy_row(void *batch, struct span key, struct span value)
{
	kv_batch_put(batch, KV_PLACES, key, value);
	return OK;
}

void bulk_groups_copy(struct kv *state, const struct kv_snapshot *s, struct pgen p,
		      bool with_labels, struct kv_batch *to)
{
	struct key prefix, bounds[2];
	struct span generation = key_generation(&prefix, p);
	int rc = state->ops->iterate(state, s, KV_PLACES,
				     rows_with(bounds, TABLE_SHARED, generation), copy_row, to);

	if (rc == OK && with_labels)
		(void)state->ops->iterate(state, s, KV_PLACES,
					  rows_with(bounds, TABLE_LABELS, generation), copy_row,
					  to);
}
