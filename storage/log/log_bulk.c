#include "storage/log/log_bulk.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/keys.h"
#include "storage/log/log_row.h"

#include <assert.h>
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
	bool changed;         /* and not said yet */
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
		bulk_log_needs_also(lb->bulk, file);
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

	while (gone < n->count && n->at[gone].last <= up_to.v)
		gone++;
	n->count -= gone;
	if (gone > 0 && n->count > 0)
		memmove(n->at, n->at + gone, n->count * sizeof(n->at[0]));
	lb->changed = lb->changed || gone > 0;
}

void log_bulk_written(struct log_bulk *lb)
{
	uint32_t *files = NULL;
	size_t count = 0;

	if (!lb->changed)
		return;
	lb->changed = false;
	for (unsigned i = 0; i < lb->partitions; i++)
		count += lb->needs[i].count;
	files = mem_alloc((count + 1) * sizeof(*files));
	count = 0;
	if (lb->placed_file != 0)
		files[count++] = lb->placed_file;
	for (unsigned i = 0; i < lb->partitions; i++)
		for (size_t k = 0; k < lb->needs[i].count; k++)
			files[count++] = lb->needs[i].at[k].file;
	bulk_log_needs(lb->bulk, files, count);
	free(files);
}

/* ---- life ---- */

static int found_row(void *data, struct span key, struct span value)
{
	struct log_bulk *lb = data;
	struct bulk_place place;
	partition_id p;
	log_seq seq;

	if (log_key_entry_get(key, &p, &seq) && p.v < lb->partitions &&
	    log_row_place(value, &place)) {
		bulk_reserve(lb->bulk, place.file); /* BU3 */
		need_add(lb, p, seq, place.file);
	}
	return OK;
}

int log_bulk_open(struct kv *log, struct bulk *b, unsigned partitions, struct log_bulk **ret)
{
	struct log_bulk *lb = mem_zalloc(1, sizeof(*lb));
	partition_id end = { (uint16_t)partitions };
	struct key k[2];
	int rc = OK;

	lb->bulk = b;
	lb->partitions = partitions;
	lb->needs = mem_zalloc(partitions, sizeof(lb->needs[0]));
	if (b != NULL)
		rc = kv_iterate(log, NULL, KV_LOG,
				(struct kv_range){ log_key_version(&k[0], (partition_id){ 0 }),
						   log_key_version(&k[1], end) },
				found_row, lb);
	if (rc == ERR_CORRUPT && bulk_bytes(b) == 0)
		rc = OK; /* no file depends on the unreadable rows */
	if (rc == OK)
		*ret = lb;
	else
		log_bulk_close(&lb);
	return rc;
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
		bulk_log_needs_also(lb->bulk, e->place.file);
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
	lb->placed_file = 0; /* all entries of a run join the same batch */
}
