#include "storage/bodies/bulk_census.h"

#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/bulk_groups.h"
#include "storage/bodies/kv_bulk_private.h"
#include "storage/kv/keys.h"

#include <assert.h>
#include <stdatomic.h>

enum { STEP_SEEKS = 1024, STEP_STALE_REFERENCES = 4096 };

/* A file whose references are not all read yet. */
struct cursor {
	uint32_t file;
	struct buf next; /* the key at which it continues */
};

struct bulk_census {
	struct kv_bulk *k;

	/* A pass. */
	enum census_scope scope;
	GArray *summaries;  /* struct file_summary, ascending */
	GArray *labels;     /* struct file_label, ascending */
	GHashTable *absent; /* the files with a summary that are not listed */
	GSequence *cursors; /* ascending by the generation of `next` */
	bool has_stepped;
	struct buf next;          /* unless the scope is CENSUS_SELECTED */
	struct place_batch batch; /* references or counts that are not written yet */
	bool has_counts;

	/* A step. */
	kv_place_fn fn;
	void *data;
	struct buf from;
	struct cursor *cursor;
	unsigned stale_count;
	bool is_stopped, is_past_generation;
};

static void cursor_free(void *data)
{
	struct cursor *cursor = data;

	buf_free(&cursor->next);
	free(cursor);
}

struct bulk_census *bulk_census_new(struct kv *kv)
{
	struct bulk_census *c = mem_zalloc(1, sizeof(*c));

	c->k = bulk_of(kv);
	c->summaries = g_array_new(FALSE, FALSE, sizeof(struct file_summary));
	c->labels = g_array_new(FALSE, FALSE, sizeof(struct file_label));
	c->absent = g_hash_table_new(NULL, NULL);
	c->cursors = g_sequence_new(cursor_free);
	return c;
}

void bulk_census_free(struct bulk_census **ret)
{
	struct bulk_census *c = *ret;

	g_array_unref(c->summaries);
	g_array_unref(c->labels);
	g_hash_table_destroy(c->absent);
	g_sequence_free(c->cursors);
	place_batch_free(&c->batch);
	buf_free(&c->next);
	buf_free(&c->from);
	free(c);
	*ret = NULL;
}

/* ---- the files of a pass ---- */

int bulk_census_begin(struct bulk_census *c, enum census_scope scope)
{
	assert(scope != CENSUS_SELECTED || atomic_load(&c->k->ledger.is_indexed));
	c->scope = scope;
	c->has_stepped = c->has_counts = false;
	g_array_set_size(c->summaries, 0);
	g_array_set_size(c->labels, 0);
	g_hash_table_remove_all(c->absent);
	g_sequence_remove_range(g_sequence_get_begin_iter(c->cursors),
				g_sequence_get_end_iter(c->cursors));
	if (c->batch.rows == NULL) /* a store that is to replace another one never gets a batch */
		c->batch.rows = kv_batch_new(c->k->state);
	place_batch_clear(&c->batch);
	buf_reset(&c->next);
	buf_put_span(&c->next, bulk_ledger_places().lo);
	int rc = bulk_groups_labels(c->k->state, c->labels); /* first, for drop_stale_labels() */

	if (rc == OK)
		rc = bulk_index_summaries(c->k->state, c->summaries);
	for (guint i = 0; i < c->summaries->len; i++)
		g_hash_table_add(
			c->absent,
			GUINT_TO_POINTER(g_array_index(c->summaries, struct file_summary, i).file));
	return rc;
}

static int compare_summary(const void *file, const void *summary)
{
	uint32_t a = *(const uint32_t *)file, b = ((const struct file_summary *)summary)->file;

	return a < b ? -1 : a > b;
}

static const struct file_summary *find_summary(const struct bulk_census *c, uint32_t file)
{
	return c->summaries->len == 0 ? NULL
				      : bsearch(&file, c->summaries->data, c->summaries->len,
						sizeof(struct file_summary), compare_summary);
}

static struct file_summary summary_of(const struct bulk_census *c, uint32_t file)
{
	const struct file_summary *found = find_summary(c, file);

	return found != NULL ? *found : (struct file_summary){ .file = file };
}

/* A new cursor has the lowest key. */
static void add_cursor(struct bulk_census *c, uint32_t file)
{
	struct cursor *cursor = mem_zalloc(1, sizeof(*cursor));

	cursor->file = file;
	buf_put_span(&cursor->next, bulk_ledger_places().lo);
	(void)g_sequence_append(c->cursors, cursor);
}

bool bulk_census_add(struct bulk_census *c, struct file_usage *u, bool is_selected)
{
	struct file_summary s = summary_of(c, u->file.number);

	assert(!c->has_stepped);
	(void)g_hash_table_remove(c->absent, GUINT_TO_POINTER(s.file));
	u->group = (uint8_t)bulk_groups_find(c->labels, s.file);
	if (c->scope != CENSUS_SELECTED)
		return true;
	if (is_selected || !u->file.settled || s.counted_bytes != u->file.bytes ||
	    s.used_bytes <= s.garbage_bytes || s.counted_bytes == 0) { /* BI3 */
		add_cursor(c, s.file);
		return true;
	}
	u->live_bytes = s.used_bytes - s.garbage_bytes;
	u->partition = s.partition;
	return false;
}

/* ---- all places ---- */

static int visit_place(void *data, struct span key, struct span value)
{
	struct bulk_census *c = data;
	struct bulk_place place;

	if (!bulk_place_get(value, &place))
		return ERR_CORRUPT;
	if (c->scope == CENSUS_INDEXING && !mistake_active("bodies-not-indexed"))
		place_batch_refer(&c->batch, key, place.file);
	int rc = c->fn(c->data, key, &place);

	kv_key_above(&c->next, key);
	c->is_stopped = rc > 0;
	return rc;
}

static bool write_rows(struct bulk_census *c)
{
	int rc = c->k->state->ops->write(c->k->state, c->batch.rows, false);

	place_batch_clear(&c->batch);
	if (rc < 0 && c->scope == CENSUS_INDEXING)
		c->scope = CENSUS_ALL;
	return rc == OK;
}

static struct span copy_of(struct bulk_census *c, const struct buf *key)
{
	buf_reset(&c->from);
	buf_put_span(&c->from, buf_span(key));
	return buf_span(&c->from);
}

static int visit_all(struct bulk_census *c)
{
	struct kv *state = c->k->state;
	const struct kv_range rest = { copy_of(c, &c->next), bulk_ledger_places().hi };
	int rc = state->ops->iterate(state, NULL, KV_PLACES, rest, visit_place, c);

	if (rc == OK && c->scope == CENSUS_INDEXING)
		(void)write_rows(c);
	return rc < 0 ? rc : c->is_stopped;
}

/* ---- the places of some files ---- */

static int compare_generations(struct span a, struct span b)
{
	return span_compare(span_of(a.at, MIN(a.bytes, KEY_GENERATION_BYTES)),
			    span_of(b.at, MIN(b.bytes, KEY_GENERATION_BYTES)));
}

static gint compare_cursors(gconstpointer a, gconstpointer b, gpointer unused)
{
	const struct cursor *x = a, *y = b;
	int order = compare_generations(buf_span(&x->next), buf_span(&y->next));

	(void)unused;
	return order != 0 ? order : (x->file > y->file) - (x->file < y->file);
}

static int drop_reference(struct bulk_census *c, struct span key)
{
	pthread_rwlock_wrlock(&c->k->moving);
	bulk_index_drop_stale(c->k->state, c->cursor->file, key);
	pthread_rwlock_unlock(&c->k->moving);
	return ++c->stale_count == STEP_STALE_REFERENCES;
}

static int visit_reference(void *data, struct span key, const struct bulk_place *place)
{
	struct bulk_census *c = data;
	struct buf *next = &c->cursor->next;

	if (compare_generations(key, buf_span(next)) != 0) {
		buf_reset(next);
		buf_put_span(next, key);
		c->is_past_generation = true;
		return 1;
	}
	int rc = place != NULL ? c->fn(c->data, key, place) : drop_reference(c, key);

	kv_key_above(next, key);
	c->is_stopped = rc > 0;
	return rc;
}

static void add_absent_file(void *file, void *unused, void *census)
{
	(void)unused;
	add_cursor(census, GPOINTER_TO_UINT(file));
}

static int visit_selected(struct bulk_census *c)
{
	if (!c->has_stepped) {
		g_hash_table_foreach(c->absent, add_absent_file, c);
		g_sequence_sort(c->cursors, compare_cursors, NULL);
	}
	for (unsigned seeks = 0; !g_sequence_is_empty(c->cursors); seeks++) {
		GSequenceIter *first = g_sequence_get_begin_iter(c->cursors);

		c->cursor = g_sequence_get(first);
		c->is_past_generation = false;
		int rc = bulk_index_references(c->k->state, c->cursor->file,
					       copy_of(c, &c->cursor->next), visit_reference, c);

		if (rc < 0 || c->is_stopped)
			return rc < 0 ? rc : 1;
		if (c->is_past_generation)
			g_sequence_sort_changed(first, compare_cursors, NULL);
		else
			g_sequence_remove(first);
		if (seeks == STEP_SEEKS)
			return 1;
	}
	return 0;
}

int bulk_census_step(struct bulk_census *c, kv_place_fn fn, void *data)
{
	c->fn = fn;
	c->data = data;
	c->stale_count = 0;
	c->is_stopped = false;
	int rc = c->scope == CENSUS_SELECTED ? visit_selected(c) : visit_all(c);

	c->has_stepped = true;
	return rc;
}

/* ---- the end of a pass ---- */

/* A chunk that was deleted during the pass may count as garbage twice, which leads only to an
 * earlier move or count. */
void bulk_census_record(struct bulk_census *c, const struct file_usage *u)
{
	struct file_summary s = summary_of(c, u->file.number);
	uint64_t used_bytes = u->live_bytes + s.garbage_bytes;

	assert(u->file.settled); /* BI2 */
	if (c->scope != CENSUS_INDEXING &&
	    (!atomic_load(&c->k->ledger.is_indexed) ||
	     (s.counted_bytes == u->file.bytes && s.used_bytes == used_bytes)))
		return;
	s.counted_bytes = u->file.bytes;
	s.used_bytes = used_bytes;
	s.partition = u->partition;
	bulk_index_put_count(c->batch.rows, &s);
	c->has_counts = true;
}

static void drop_summary(void *file, void *unused, void *store)
{
	struct kv_bulk *k = store;

	(void)unused;
	pthread_rwlock_wrlock(&k->moving);
	bulk_index_drop_summary(k->state, GPOINTER_TO_UINT(file));
	pthread_rwlock_unlock(&k->moving);
}

/* A file gets its summary with its label, and keeps it until it is removed. */
static void drop_stale_labels(struct bulk_census *c)
{
	for (guint i = 0; i < c->labels->len; i++) {
		const struct file_label *l = &g_array_index(c->labels, struct file_label, i);

		if (find_summary(c, l->file) != NULL)
			continue;
		bulk_groups_put_label(c->batch.rows, span_of(l->generation, sizeof(l->generation)),
				      l->file, GROUP_EVERYONE);
		c->has_counts = true;
	}
}

/* A store that is opened again loses its unflushed rows, but the ledger in memory stays. */
bool bulk_census_end(struct bulk_census *c, uint32_t epoch)
{
	struct kv_bulk *k = c->k;

	drop_stale_labels(c);
	bool has_written = c->has_counts && kv_epoch(k->state) == epoch && write_rows(c);

	g_hash_table_foreach(c->absent, drop_summary, k);
	if (c->scope != CENSUS_INDEXING || kv_flush_since(k->state, epoch) < 0)
		return has_written;
	atomic_store(&k->ledger.is_indexed, true);
	bulk_ledger_save(&k->ledger, k->state, k->bulk);
	log_info("the index of bulk/ is complete");
	return true;
}
