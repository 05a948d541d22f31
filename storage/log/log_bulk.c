#include "storage/log/log_bulk.h"

#include "storage/base/bisect.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/log/log_row.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

/* Entries of a partition up to `last`, and behind the need before, may refer to the file. */
struct need {
	uint64_t last;
	uint32_t file;
};

struct needs {
	struct need *at; /* ascending */
	size_t count;
};

struct log_bulk {
	struct bulk *bulk; /* may be NULL */
	unsigned partitions;
	struct needs *needs;
	GArray *released;     /* uint32_t: references that end when the batch is on the disk */
	uint32_t placed_file; /* it has chunks that no row names yet; 0: none has */
	struct buf memory;
};

/* ---- which files are needed ---- */

static void need_add(struct log_bulk *lb, partition_id p, log_seq seq, uint32_t file)
{
	struct needs *n = &lb->needs[p.v];

	if (n->count == 0 || n->at[n->count - 1].file != file) {
		n->at = mem_resize(n->at, n->count + 1, sizeof(n->at[0]));
		n->at[n->count++].file = file;
		bulk_log_ref(lb->bulk, file);
	}
	n->at[n->count - 1].last = seq.v;
}

void log_bulk_cut(struct log_bulk *lb, partition_id p, log_seq last)
{
	struct needs *n = &lb->needs[p.v];

	for (size_t i = n->count; i > 0 && n->at[i - 1].last > last.v; i--)
		n->at[i - 1].last = last.v;
}

void log_bulk_drop(struct log_bulk *lb, partition_id p, log_seq up_to)
{
	struct needs *n = &lb->needs[p.v];
	size_t gone = 0;

	for (; gone < n->count && n->at[gone].last <= up_to.v; gone++)
		g_array_append_val(lb->released, n->at[gone].file);
	n->count -= gone;
	if (gone > 0 && n->count > 0)
		memmove(n->at, n->at + gone, n->count * sizeof(n->at[0]));
}

void log_bulk_written(struct log_bulk *lb)
{
	for (guint i = 0; i < lb->released->len; i++)
		bulk_log_unref(lb->bulk, g_array_index(lb->released, uint32_t, i));
	g_array_set_size(lb->released, 0);
}

/* ---- what they cost ---- */

uint32_t log_bulk_file_after(const struct log_bulk *lb, partition_id p, log_seq seq)
{
	const struct needs *n = &lb->needs[p.v];
	struct bisect b = bisect_all(n->count);

	while (bisect_next(&b))
		bisect_go(&b, n->at[b.at].last <= seq.v);
	return b.lo == n->count ? UINT32_MAX : n->at[b.lo].file;
}

log_seq log_bulk_last_in(const struct log_bulk *lb, partition_id p, uint32_t file)
{
	const struct needs *n = &lb->needs[p.v];
	log_seq last = { 0 };

	for (size_t i = 0; i < n->count && n->at[i].file <= file; i++)
		last.v = n->at[i].last;
	return last;
}

uint64_t log_bulk_bytes_from(const struct log_bulk *lb, uint32_t file)
{
	return lb->bulk == NULL ? 0 : bulk_log_bytes_from(lb->bulk, file);
}

uint32_t log_bulk_excess_file(const struct log_bulk *lb, uint64_t bytes)
{
	return lb->bulk == NULL ? 0 : bulk_log_excess_file(lb->bulk, bytes);
}

/* ---- life ---- */

struct log_bulk *log_bulk_new(struct bulk *b, unsigned partitions)
{
	struct log_bulk *lb = mem_zalloc(1, sizeof(*lb));

	lb->bulk = b;
	lb->partitions = partitions;
	lb->needs = mem_zalloc(partitions, sizeof(lb->needs[0]));
	lb->released = g_array_new(FALSE, FALSE, sizeof(uint32_t));
	return lb;
}

void log_bulk_found(struct log_bulk *lb, partition_id p, log_seq seq, struct span row)
{
	struct bulk_place place;

	assert(lb->bulk != NULL && p.v < lb->partitions);
	if (log_row_place(row, &place)) {
		bulk_reserve(lb->bulk, place.file); /* BU3 */
		need_add(lb, p, seq, place.file);
	}
}

void log_bulk_close(struct log_bulk **ret)
{
	struct log_bulk *lb = *ret;

	if (lb == NULL)
		return;
	for (unsigned i = 0; i < lb->partitions; i++)
		free(lb->needs[i].at);
	buf_free(&lb->memory);
	free(lb->needs);
	g_array_unref(lb->released);
	free(lb);
	*ret = NULL;
}

/* ---- writing ---- */

bool log_bulk_takes(const struct log_bulk *lb, const struct log_entry *e)
{
	struct span chunk;

	return lb->bulk != NULL && log_entry_chunk(e, &chunk);
}

void log_bulk_place(struct log_bulk *lb, struct log_entry *e)
{
	struct span chunk;

	if (lb->bulk == NULL || !log_entry_chunk(e, &chunk))
		return;
	/* Cut, and appended again: nobody has applied it, so nobody looks at its place. */
	atomic_store_explicit(&e->placed, false, memory_order_relaxed);
	e->place = bulk_add(lb->bulk, chunk, e->has_sum ? e->sum : bulk_sum(chunk));
	assert(lb->placed_file == 0 || lb->placed_file == e->place.file);
	if (lb->placed_file == 0)
		bulk_log_ref(lb->bulk, e->place.file);
	lb->placed_file = e->place.file;
}

int log_bulk_write(struct log_bulk *lb)
{
	return lb->bulk == NULL ? OK : bulk_write(lb->bulk);
}

void log_bulk_put(struct log_bulk *lb, struct kv_batch *to, struct log_entry *e)
{
	bool is_apart = log_bulk_takes(lb, e);

	log_row_put(to, e, is_apart, &lb->memory);
	if (!is_apart) {
		atomic_store_explicit(&e->placed, false, memory_order_relaxed);
		e->place.file = 0;
		return;
	}
	need_add(lb, e->partition, e->seq, e->place.file);
	if (lb->placed_file != 0)
		g_array_append_val(lb->released, lb->placed_file);
	lb->placed_file = 0; /* all entries of a run join the same batch */
}
