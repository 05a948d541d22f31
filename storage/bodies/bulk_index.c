#include "storage/bodies/bulk_index.h"

#include "storage/base/err.h"

#include <assert.h>
#include <string.h>

enum index_table { TABLE_REFERENCES = 2, TABLE_SUMMARIES = 3 };
enum summary_part { PART_GARBAGE, PART_COUNT };
enum {
	TABLE_AT = 8,
	FILE_AT = TABLE_AT + 1,
	PREFIX_BYTES = FILE_AT + 4,
	SUMMARY_KEY_BYTES = PREFIX_BYTES + 1,
	COUNT_BYTES = 8 + 8 + 2,
};

/* ---- keys ---- */

static struct span prefix_of(uint8_t ret[static PREFIX_BYTES], unsigned table, uint32_t file)
{
	memset(ret, UINT8_MAX, TABLE_AT);
	ret[TABLE_AT] = (uint8_t)table;
	be32_put(ret + FILE_AT, file);
	return span_of(ret, PREFIX_BYTES);
}

static struct span summary_key(uint8_t ret[static SUMMARY_KEY_BYTES], uint32_t file,
			       enum summary_part part)
{
	(void)prefix_of(ret, TABLE_SUMMARIES, file);
	ret[PREFIX_BYTES] = (uint8_t)part;
	return span_of(ret, SUMMARY_KEY_BYTES);
}

/* `ret` is empty, and the caller frees it. */
static struct span reference_key(struct buf *ret, uint32_t file, struct span key)
{
	uint8_t prefix[PREFIX_BYTES];

	buf_put_span(ret, prefix_of(prefix, TABLE_REFERENCES, file));
	buf_put_span(ret, key);
	return buf_span(ret);
}

static int get_place(struct kv *state, struct span key, struct bulk_place *ret)
{
	struct buf row = { 0 };
	int rc = state->ops->get(state, NULL, KV_PLACES, key, &row);

	*ret = (struct bulk_place){ 0 };
	if (rc == OK && !bulk_place_get(buf_span(&row), ret))
		rc = ERR_CORRUPT;
	buf_free(&row);
	return rc;
}

static void delete_reference(struct kv_batch *batch, uint32_t file, struct span key)
{
	struct buf reference = { 0 };

	kv_batch_delete(batch, KV_PLACES, reference_key(&reference, file, key));
	buf_free(&reference);
}

/* ---- changing places ---- */

static void forget_garbage(struct place_batch *b)
{
	if (b->garbage != NULL)
		g_hash_table_destroy(b->garbage);
	b->garbage = NULL;
}

void place_batch_clear(struct place_batch *b)
{
	kv_batch_clear(b->rows);
	forget_garbage(b);
	b->last_file = 0;
}

void place_batch_free(struct place_batch *b)
{
	kv_batch_free(&b->rows);
	forget_garbage(b);
}

static void note_garbage(struct place_batch *b, const struct bulk_place *p)
{
	void *file = GUINT_TO_POINTER(p->file);

	if (b->garbage == NULL)
		b->garbage = g_hash_table_new(NULL, NULL);
	gsize bytes = GPOINTER_TO_SIZE(g_hash_table_lookup(b->garbage, file));

	g_hash_table_insert(b->garbage, file, GSIZE_TO_POINTER(bytes + bulk_place_extent(p)));
}

/* The batch is about to replace the chunk's place. That keeps BI1 even if the chunk moves before
 * the write, or its place is unreadable. */
static void release_place(struct place_batch *b, struct span key)
{
	struct bulk_place old;

	if (get_place(b->rows->kv, key, &old) < 0)
		return;
	delete_reference(b->rows, old.file, key);
	note_garbage(b, &old);
}

void place_batch_refer(struct place_batch *b, struct span key, uint32_t file)
{
	uint8_t count[SUMMARY_KEY_BYTES];
	struct buf reference = { 0 };

	kv_batch_put(b->rows, KV_PLACES, reference_key(&reference, file, key), span_of("", 0));
	buf_free(&reference);
	if (file != b->last_file) /* BI2 */
		kv_batch_put(b->rows, KV_PLACES, summary_key(count, file, PART_COUNT),
			     span_of("", 0));
	b->last_file = file;
}

void place_batch_put(struct place_batch *b, struct span key, const struct bulk_place *p)
{
	uint8_t value[BULK_PLACE_BYTES];

	assert(p->file != 0);
	release_place(b, key);
	bulk_place_put(value, p);
	kv_batch_put(b->rows, KV_PLACES, key, span_of(value, sizeof(value)));
	place_batch_refer(b, key, p->file); /* BI1 */
}

void place_batch_delete(struct place_batch *b, struct span key)
{
	release_place(b, key);
	kv_batch_delete(b->rows, KV_PLACES, key);
}

static int note_deleted_place(void *batch, struct span key, struct span value)
{
	struct bulk_place place;

	(void)key;
	if (bulk_place_get(value, &place))
		note_garbage(batch, &place);
	return OK;
}

/* The references would make the batch too large, so the sweep deletes them. */
void place_batch_delete_range(struct place_batch *b, struct kv_range range)
{
	struct kv *state = b->rows->kv;

	(void)state->ops->iterate(state, NULL, KV_PLACES, range, note_deleted_place, b);
	kv_batch_delete_range(b->rows, KV_PLACES, range);
}

static void put_garbage(void *file, void *bytes, void *batch)
{
	struct kv_batch *rows = batch;
	uint8_t at[SUMMARY_KEY_BYTES], value[sizeof(uint64_t)];
	struct span key = summary_key(at, GPOINTER_TO_UINT(file), PART_GARBAGE);
	struct buf row = { 0 };
	int rc = rows->kv->ops->get(rows->kv, NULL, KV_PLACES, key, &row);
	uint64_t before =
		rc == OK && row.bytes == sizeof(value) ? be64_get((const uint8_t *)row.at) : 0;

	be64_put(value, before + GPOINTER_TO_SIZE(bytes));
	if (rc == OK || rc == ERR_NOT_FOUND)
		kv_batch_put(rows, KV_PLACES, key, span_of(value, sizeof(value)));
	buf_free(&row);
}

void place_batch_add_garbage(struct place_batch *b)
{
	if (b->garbage != NULL)
		g_hash_table_foreach(b->garbage, put_garbage, b->rows);
	forget_garbage(b);
}

/* ---- summaries ---- */

static int add_summary_part(void *data, struct span key, struct span value)
{
	GArray *all = data;
	const uint8_t *at = (const uint8_t *)value.at;

	if (key.bytes != SUMMARY_KEY_BYTES)
		return ERR_CORRUPT;
	const struct file_summary next = { .file = be32_get((const uint8_t *)key.at + FILE_AT) };

	if (all->len == 0 ||
	    g_array_index(all, struct file_summary, all->len - 1).file != next.file)
		g_array_append_val(all, next);
	struct file_summary *s = &g_array_index(all, struct file_summary, all->len - 1);

	if (key.at[PREFIX_BYTES] == PART_GARBAGE && value.bytes == sizeof(uint64_t))
		s->garbage_bytes = be64_get(at);
	if (key.at[PREFIX_BYTES] == PART_COUNT && value.bytes == COUNT_BYTES) {
		s->counted_bytes = be64_get(at);
		s->used_bytes = be64_get(at + 8);
		s->partition = be16_get(at + 16);
	}
	return OK;
}

int bulk_index_summaries(struct kv *state, GArray *ret)
{
	uint8_t lo[PREFIX_BYTES], hi[PREFIX_BYTES];
	const struct kv_range range = { prefix_of(lo, TABLE_SUMMARIES, 0),
					prefix_of(hi, TABLE_SUMMARIES + 1, 0) };

	assert(ret->len == 0);
	return state->ops->iterate(state, NULL, KV_PLACES, range, add_summary_part, ret);
}

void bulk_index_put_count(struct kv_batch *batch, const struct file_summary *s)
{
	uint8_t key[SUMMARY_KEY_BYTES], value[COUNT_BYTES];

	be64_put(value, s->counted_bytes);
	be64_put(value + 8, s->used_bytes);
	be16_put(value + 16, s->partition);
	kv_batch_put(batch, KV_PLACES, summary_key(key, s->file, PART_COUNT),
		     span_of(value, sizeof(value)));
}

/* ---- references ---- */

struct reference_walk {
	struct kv *state;
	uint32_t file;
	reference_fn fn;
	void *data;
};

static int follow_reference(void *data, struct span reference, struct span value)
{
	const struct reference_walk *w = data;
	struct span key = span_of(reference.at + PREFIX_BYTES, reference.bytes - PREFIX_BYTES);
	struct bulk_place place;
	int rc = get_place(w->state, key, &place);

	(void)value;
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	return w->fn(w->data, key, rc == OK && place.file == w->file ? &place : NULL);
}

int bulk_index_references(struct kv *state, uint32_t file, struct span from, reference_fn fn,
			  void *data)
{
	struct reference_walk w = { state, file, fn, data };
	struct buf lo = { 0 };
	uint8_t hi[PREFIX_BYTES];
	const struct kv_range range = { reference_key(&lo, file, from),
					file == UINT32_MAX
						? prefix_of(hi, TABLE_REFERENCES + 1, 0)
						: prefix_of(hi, TABLE_REFERENCES, file + 1) };
	int rc = state->ops->iterate(state, NULL, KV_PLACES, range, follow_reference, &w);

	buf_free(&lo);
	return rc;
}

static void write_and_free(struct kv_batch *batch)
{
	(void)batch->kv->ops->write(batch->kv, batch, false);
	kv_batch_free(&batch);
}

void bulk_index_drop_stale(struct kv *state, uint32_t file, struct span key)
{
	struct bulk_place place;
	int rc = get_place(state, key, &place);

	if (rc != ERR_NOT_FOUND && (rc < 0 || place.file == file))
		return;
	struct kv_batch *batch = kv_batch_new(state);

	delete_reference(batch, file, key);
	write_and_free(batch);
}

static int note_reference(void *found, struct span key, const struct bulk_place *place)
{
	(void)key;
	(void)place;
	*(bool *)found = true;
	return 1;
}

void bulk_index_drop_summary(struct kv *state, uint32_t file)
{
	uint8_t key[SUMMARY_KEY_BYTES];
	bool found = false;

	if (bulk_index_references(state, file, span_of("", 0), note_reference, &found) < 0 || found)
		return;
	struct kv_batch *batch = kv_batch_new(state);

	kv_batch_delete(batch, KV_PLACES, summary_key(key, file, PART_GARBAGE));
	kv_batch_delete(batch, KV_PLACES, summary_key(key, file, PART_COUNT));
	write_and_free(batch);
}
