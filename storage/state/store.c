/* store.c: the store's life, snapshots, the partition row, and how the rest asks; see
 * store_private.h. */
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/state/generation.h"
#include "storage/state/store_private.h"

#include <assert.h>
#include <stdlib.h>

/* ---- life ---- */

static int generation_read(struct store *s, partition_id p)
{
	struct generation_pointer pointer;
	int rc = generation_pointer_read(s->state, p, &pointer);

	if ((rc == ERR_CORRUPT || rc == ERR_IO) && kv_is_damaged(s->state)) {
		s->has_guessed = true;
		pointer.generation = GENERATION_FIRST;
		rc = OK;
	}
	if (rc == OK)
		atomic_store(&s->generations[p.v], pointer.generation);
	return rc;
}

int store_open(struct kv *state, struct young *young, unsigned partitions, struct store **ret)
{
	struct store *s = mem_zalloc(1, sizeof(*s));
	int rc = OK;

	s->generations = mem_zalloc(partitions, sizeof(*s->generations));
	s->state = state;
	s->young = young;
	s->partitions = partitions;
	s->memory = mem_alloc(sizeof(*s->memory));
	*s->memory = *s;
	s->memory->tier = KV_MEMORY;
	s->memory->memory = NULL;
	for (unsigned i = 0; rc == OK && i < partitions; i++)
		rc = generation_read(s, (partition_id){ (uint16_t)i });
	if (rc == OK)
		*ret = s;
	else
		store_close(&s);
	return rc;
}

void store_close(struct store **s)
{
	if (*s == NULL)
		return;
	free((*s)->memory);
	free((void *)(uintptr_t)(*s)->generations);
	free(*s);
	*s = NULL;
}

bool store_knows_generations(const struct store *s)
{
	return !s->has_guessed;
}

void store_set_fallback(struct store *s, store_fetch_fn fn, void *data)
{
	s->fallback = fn;
	s->fallback_data = data;
}

struct store *store_in_memory(struct store *s)
{
	return s->memory;
}

unsigned store_partitions(const struct store *s)
{
	return s->partitions;
}

struct pgen store_pgen(const struct store *s, partition_id p)
{
	assert(p.v < s->partitions);
	return (struct pgen){ p, atomic_load(&s->generations[p.v]) };
}

void store_set_pgen(struct store *s, struct pgen p)
{
	assert(p.partition.v < s->partitions && p.generation > 0);
	atomic_store(&s->generations[p.partition.v], p.generation);
}

int store_snapshot_open(struct store *s, struct store_snapshot **ret)
{
	struct store_snapshot *sn = mem_zalloc(1, sizeof(*sn));

	sn->store = s;
	int rc = kv_snapshot(s->state, &sn->kv);
	if (rc == OK)
		*ret = sn;
	else
		free(sn);
	return rc;
}

void store_snapshot_close(struct store_snapshot **s)
{
	if (*s == NULL)
		return;
	kv_release((*s)->store->state, &(*s)->kv);
	buf_free(&(*s)->value);
	free(*s);
	*s = NULL;
}

/* ---- walking ---- */

void store_walk_init(struct store_range *w, struct store_snapshot *s, const struct key_parts *parts,
		     unsigned fields)
{
	w->s = s;
	w->range.lo = key_put_prefix(&w->lo, parts, fields);
	w->range.hi = key_after(&w->hi, w->range.lo);
}

int store_walk_run(struct store_range *w, enum table t, kv_row_fn fn, void *data)
{
	return kv_iterate(w->s->store->state, w->s->kv, table_family(t), w->range, fn, data);
}

int store_walk(struct store_snapshot *s, const struct key_parts *parts, unsigned fields,
	       kv_row_fn fn, void *data)
{
	struct store_range w;

	store_walk_init(&w, s, parts, fields);
	return store_walk_run(&w, parts->table, fn, data);
}

int store_lookup(struct store_snapshot *s, enum table t, struct span key)
{
	return kv_get(s->store->state, s->kv, table_family(t), key, &s->value);
}

/* ---- the partition ---- */

int store_partition(struct store_snapshot *s, partition_id p, Tm__PartitionRow *ret)
{
	struct key k;
	struct arena a;
	int rc = store_lookup(s, TABLE_PARTITION, key_partition(&k, store_pgen(s->store, p)));

	if (rc == ERR_NOT_FOUND) {
		tm__partition_row__init(ret);
		ret->next_mailbox = 1;
		ret->next_account = 1;
		return OK;
	}
	if (rc < 0)
		return rc;
	arena_init(&a);
	const Tm__PartitionRow *row = row_partition(buf_span(&s->value), &a);
	if (row == NULL)
		rc = ERR_CORRUPT;
	else
		*ret = *row; /* plain numbers */
	arena_free(&a);
	/* A counter is 0 if entries were applied, but none of them created an account. */
	if (rc == OK && ret->next_account == 0)
		ret->next_account = 1;
	if (rc == OK && ret->next_mailbox == 0)
		ret->next_mailbox = 1;
	return rc;
}

int store_applied(struct store_snapshot *s, partition_id p, struct log_pos *ret)
{
	Tm__PartitionRow row;
	int rc = store_partition(s, p, &row);

	if (rc == OK)
		*ret = (struct log_pos){ { row.applied_seq }, row.applied_version };
	return rc;
}
