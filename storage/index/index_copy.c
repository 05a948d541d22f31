#include "storage/index/index_copy.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/index/index_merge.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { VALUE_MAX_BYTES = 64 * 1024 * 1024, TABLES = 9 };

static const struct row_format copy_format = { 0, VALUE_MAX_BYTES };

static const struct copied_table {
	enum index_table table;
	enum kv_family family;
	size_t key_bytes;
} tables[TABLES] = {
	{ INDEX_MAILBOXES, KV_SMALL, INDEX_OWNER_BYTES },
	{ INDEX_NUMBERS, KV_SMALL, INDEX_OWNER_BYTES + 4 },
	{ INDEX_SORTED, KV_SMALL, INDEX_OWNER_BYTES + 4 },
	{ INDEX_BODIES, KV_SMALL, INDEX_KEY_BYTES },
	{ INDEX_IDS, KV_SMALL, INDEX_OWNER_BYTES + 4 },
	{ INDEX_LISTS, KV_SMALL, INDEX_OWNER_BYTES },
	{ INDEX_HEADS, KV_SMALL, INDEX_OWNER_BYTES + 4 },
	{ INDEX_WORDS, KV_MESSAGE, INDEX_BLOCK_KEY_BYTES },
	{ INDEX_POSTS, KV_MESSAGE, INDEX_BLOCK_KEY_BYTES },
};

struct index_import {
	struct text_index *index;
	struct pgen to;
	bool has_claim;
	bool has_begun;  /* the format row has arrived, and the partition is hidden */
	uint32_t resets; /* of the index, at that time */
	int error;       /* the first one */
	struct buf rest;
	struct kv_batch *batch; /* exists only during index_import_put() */
};

/* Returns the start of the keys that a table has for a partition. */
static struct span key_prefix(struct index_key *k, enum index_table t, partition_id p)
{
	return span_of(index_key_owner(k, t, (struct index_owner){ .partition = p }).at,
		       INDEX_PARTITION_BYTES);
}

/* ---- sending ---- */

static int stop_at_first(void *data, struct span key, struct span value)
{
	(void)data;
	(void)key;
	(void)value;
	return ERR_EXISTS;
}

bool index_export_open(struct text_index *x, partition_id p)
{
	struct index_key k[2];
	struct kv_snapshot *s = NULL;

	pthread_rwlock_rdlock(&x->copy_lock);
	assert(x->partitions[p.v].exported == NULL);
	if (index_is_readable(x, p) &&
	    kv_iterate(x->kv, NULL, KV_SMALL, index_key_range(k, INDEX_LISTS, p), stop_at_first,
		       NULL) == ERR_EXISTS &&
	    kv_snapshot(x->kv, &s) == OK)
		x->partitions[p.v].exported = s;
	pthread_rwlock_unlock(&x->copy_lock);
	return s != NULL;
}

int index_export_next(struct text_index *x, partition_id p, struct row_place *at, uint8_t *out,
		      size_t *ret)
{
	struct index_key keys[TABLES];
	struct row_range ranges[1 + TABLES] = { { KV_SMALL, span_str(INDEX_FORMAT_KEY) } };

	for (size_t i = 0; i < TABLES; i++)
		ranges[1 + i] = (struct row_range){ tables[i].family,
						    key_prefix(&keys[i], tables[i].table, p) };
	pthread_rwlock_rdlock(&x->copy_lock);
	struct row_source source = { x->kv, x->partitions[p.v].exported, ranges, 1 + TABLES,
				     copy_format };
	int rc = source.snapshot == NULL ? ERR_MISSING : row_pieces_next(&source, at, out, ret);

	/* An unreadable index must not make every further transfer fail too. */
	if (rc == ERR_CORRUPT || rc == ERR_IO)
		atomic_store(&x->damaged, true);
	pthread_rwlock_unlock(&x->copy_lock);
	return rc < 0 ? ERR_MISSING : OK;
}

void index_export_close(struct text_index *x, partition_id p)
{
	pthread_mutex_lock(&x->export_lock);
	if (x->partitions[p.v].exported != NULL)
		kv_release(x->kv, &x->partitions[p.v].exported);
	pthread_mutex_unlock(&x->export_lock);
}

void index_exports_close(struct text_index *x)
{
	for (unsigned p = 0; p < INDEX_PARTITIONS; p++)
		index_export_close(x, (partition_id){ (uint16_t)p });
}

/* ---- hidden partitions ---- */

/* Adds an account's segments to the index's statistics, or subtracts them. */
static int count_list(struct text_index *x, struct span row, int sign)
{
	struct index_list l;

	if (!index_list_get(row, &l))
		return ERR_CORRUPT;
	for (uint32_t i = 0; i < l.count; i++) {
		atomic_fetch_add(&x->segments, (uint64_t)sign);
		atomic_fetch_add(&x->mails, (uint64_t)((int64_t)sign * l.at[i].mails));
	}
	index_list_free(&l);
	return OK;
}

static int subtract_list(void *data, struct span key, struct span value)
{
	(void)key;
	return count_list(data, value, -1);
}

static void delete_partition(struct text_index *x, partition_id p, struct kv_batch *b)
{
	struct index_key k[2];

	/* An error affects only the statistics. */
	(void)kv_iterate(x->kv, NULL, KV_SMALL, index_key_range(k, INDEX_LISTS, p), subtract_list,
			 x);
	for (size_t i = 0; i < TABLES; i++)
		kv_batch_delete_range(b, tables[i].family, index_key_range(k, tables[i].table, p));
}

/* The generation is 0 while the rows are incomplete. */
static void put_marker(struct kv_batch *b, partition_id p, uint32_t generation)
{
	struct index_key k;
	uint8_t value[4];

	be32_put(value, generation);
	kv_batch_put(b, KV_SMALL, key_prefix(&k, INDEX_IMPORTS, p), span_of(value, sizeof(value)));
}

static int hide_marked(void *data, struct span key, struct span value)
{
	struct text_index *x = data;

	(void)value;
	if (key.bytes != INDEX_PARTITION_BYTES)
		return ERR_CORRUPT;
	atomic_store(&x->partitions[be16_get((const uint8_t *)key.at + 1)].is_hidden, true);
	return OK;
}

int index_hide_imports(struct text_index *x, struct kv *kv)
{
	const char lo = INDEX_IMPORTS, hi = INDEX_IMPORTS + 1;

	return kv_iterate(kv, NULL, KV_SMALL, (struct kv_range){ span_of(&lo, 1), span_of(&hi, 1) },
			  hide_marked, x);
}

/* Implements IC3. A deletion is flushed, because the rows could otherwise return when the store is
 * reopened. */
static int keep_or_delete(struct text_index *x, struct pgen valid)
{
	struct kv_batch *b = kv_batch_new(x->kv);
	struct buf marker = { 0 };
	struct index_key k;
	struct span key = key_prefix(&k, INDEX_IMPORTS, valid.partition);
	bool keeps = valid.generation != 0 && kv_get(x->kv, NULL, KV_SMALL, key, &marker) == OK &&
		     marker.bytes == 4 && be32_get((const uint8_t *)marker.at) == valid.generation;

	if (!keeps)
		delete_partition(x, valid.partition, b);
	kv_batch_delete(b, KV_SMALL, key);
	int rc = index_write(x, b);

	kv_batch_free(&b);
	buf_free(&marker);
	return rc == OK && !keeps ? kv_flush(x->kv) : rc;
}

/* The caller holds the claim. After an error the partition stays hidden. */
static void resolve_import(struct text_index *x, struct pgen valid)
{
	pthread_rwlock_rdlock(&x->copy_lock);
	if (x->kv != NULL && keep_or_delete(x, valid) == OK) {
		index_recent_clear(&x->recent);
		atomic_store(&x->partitions[valid.partition.v].is_hidden, false);
	}
	pthread_rwlock_unlock(&x->copy_lock);
}

/* ---- receiving ---- */

struct index_import *index_import_new(struct text_index *x, struct pgen to)
{
	struct index_import *i = mem_zalloc(1, sizeof(*i));

	assert(to.generation != 0 && !text_index_is_importing(x, to.partition));
	i->index = x;
	i->to = to;
	atomic_store(&x->partitions[to.partition.v].is_importing, true);
	return i;
}

static int begin_import(struct index_import *i, struct span key, struct span value)
{
	struct text_index *x = i->index;
	struct index_partition *part = &x->partitions[i->to.partition.v];

	if (span_compare(key, span_str(INDEX_FORMAT_KEY)) != 0 || value.bytes != sizeof(x->format))
		return ERR_CORRUPT;
	if (be64_get((const uint8_t *)value.at) != x->format)
		return ERR_UNSUPPORTED;
	pthread_rwlock_wrlock(&x->lock); /* waits for running searches */
	atomic_store(&part->is_hidden, true);
	pthread_rwlock_unlock(&x->lock);
	part->has_stale_merge = true;
	i->has_begun = true;
	i->resets = x->resets;
	delete_partition(x, i->to.partition, i->batch);
	put_marker(i->batch, i->to.partition, 0);
	return OK;
}

static int import_row(void *data, struct span key, struct span value)
{
	struct index_import *i = data;
	struct index_owner owner;

	if (!i->has_begun)
		return begin_import(i, key, value);
	if (!index_key_get(key, &owner) || owner.partition.v != i->to.partition.v)
		return ERR_CORRUPT;
	for (const struct copied_table *t = tables; t < tables + TABLES; t++) {
		if (key.at[0] != (char)t->table || key.bytes != t->key_bytes)
			continue;
		kv_batch_put(i->batch, t->family, key, value);
		return t->table == INDEX_LISTS ? count_list(i->index, value, 1) : OK;
	}
	return ERR_CORRUPT;
}

/* Writes the rows of a piece, or the final marker if `piece` is NULL. */
static int import_batch(struct index_import *i, const struct span *piece)
{
	struct text_index *x = i->index;
	int rc = OK;

	if (x->kv == NULL || atomic_load(&x->damaged) || (i->has_begun && i->resets != x->resets))
		return ERR_MISSING;
	i->batch = kv_batch_new(x->kv);
	if (piece != NULL)
		rc = row_pieces_decode(copy_format, &i->rest, *piece, import_row, i);
	else
		put_marker(i->batch, i->to.partition, i->to.generation);
	if (rc == OK)
		rc = index_write(x, i->batch);
	kv_batch_free(&i->batch);
	return rc;
}

bool index_import_put(struct index_import *i, struct span piece)
{
	struct text_index *x = i->index;

	if (!i->has_claim && atomic_exchange(&x->partitions[i->to.partition.v].is_claimed, true))
		return false;
	i->has_claim = true;
	pthread_rwlock_rdlock(&x->copy_lock);
	if (i->error == OK)
		i->error = import_batch(i, &piece);
	pthread_rwlock_unlock(&x->copy_lock);
	return true;
}

int index_import_finish(struct index_import *i)
{
	struct text_index *x = i->index;

	if (i->error == OK && (!i->has_begun || i->rest.bytes > 0))
		i->error = ERR_CORRUPT;
	pthread_rwlock_rdlock(&x->copy_lock);
	if (i->error == OK)
		i->error = import_batch(i, NULL);
	if (i->error == OK)
		i->error = kv_flush(x->kv);
	pthread_rwlock_unlock(&x->copy_lock);
	return i->error;
}

void index_import_end(struct index_import **i, uint32_t valid_generation)
{
	if (*i != NULL && (*i)->has_begun)
		resolve_import((*i)->index, (struct pgen){ (*i)->to.partition, valid_generation });
	index_import_free(i);
}

void index_import_free(struct index_import **i)
{
	if (*i == NULL)
		return;
	struct text_index *x = (*i)->index;
	struct index_partition *part = &x->partitions[(*i)->to.partition.v];

	if ((*i)->has_claim)
		atomic_store(&part->is_claimed, false);
	atomic_store(&part->is_importing, false);
	buf_free(&(*i)->rest);
	free(*i);
	*i = NULL;
}

/* ---- the indexer's side ---- */

static bool try_claim(struct text_index *x, partition_id p)
{
	struct index_partition *part = &x->partitions[p.v];

	if (atomic_load(&part->is_importing) || atomic_exchange(&part->is_claimed, true))
		return false;
	if (part->has_stale_merge)
		index_merge_free(&index_shard_of(x, p)->merge);
	part->has_stale_merge = false;
	return true;
}

bool text_index_claim(struct text_index *x, struct pgen p)
{
	if (!try_claim(x, p.partition))
		return false;
	if (text_index_is_hidden(x, p.partition) && index_mend(x) == OK)
		resolve_import(x, p);
	if (!text_index_is_hidden(x, p.partition))
		return true;
	text_index_release(x, p.partition);
	return false;
}

bool index_claim_visible(struct text_index *x, partition_id p)
{
	if (!try_claim(x, p))
		return false;
	if (!text_index_is_hidden(x, p))
		return true;
	text_index_release(x, p);
	return false;
}

void text_index_release(struct text_index *x, partition_id p)
{
	assert(atomic_load(&x->partitions[p.v].is_claimed));
	atomic_store(&x->partitions[p.v].is_claimed, false);
}

bool text_index_is_importing(const struct text_index *x, partition_id p)
{
	return atomic_load(&x->partitions[p.v].is_importing);
}

bool text_index_is_hidden(const struct text_index *x, partition_id p)
{
	return atomic_load(&x->partitions[p.v].is_hidden);
}
