#include "replication/partition/dedup.h"

#include "storage/base/hash_key.h"
#include "storage/base/mem.h"

#include <glib.h>
#include <stdlib.h>

enum { DEDUP_RESULT_INLINE_BYTES = 48 };

struct dedup_row {
	client_id client; /* first: the key */
	uint64_t number;
	uint64_t put_ms;
	uint32_t result_bytes;
	bool withdrawn, named;
	char inline_result[DEDUP_RESULT_INLINE_BYTES];
	char *result; /* inline_result or of its own */
};

struct dedup {
	GHashTable *rows;         /* client id -> struct dedup_row */
	struct dedup_row *recent; /* the last that was put; or NULL */
};

static struct dedup_row *find_row(const struct dedup *d, const client_id *c)
{
	if (d->recent != NULL && memcmp(&d->recent->client, c, sizeof(*c)) == 0)
		return d->recent;
	return g_hash_table_lookup(d->rows, c);
}

static void row_drop_result(struct dedup_row *row)
{
	if (row->result != row->inline_result)
		free(row->result);
	row->result = row->inline_result;
	row->result_bytes = 0;
}

static void row_free(gpointer data)
{
	struct dedup_row *row = data;

	row_drop_result(row);
	free(row);
}

struct dedup *dedup_new(void)
{
	struct dedup *d = g_new0(struct dedup, 1);

	d->rows = g_hash_table_new_full(client_id_hash, client_id_equal, NULL, row_free);
	return d;
}

void dedup_free(struct dedup **d)
{
	if (*d == NULL)
		return;
	g_hash_table_destroy((*d)->rows);
	g_free(*d);
	*d = NULL;
}

enum dedup_answer dedup_look(const struct dedup *d, client_id c, uint64_t number,
			     struct span *result)
{
	const struct dedup_row *row = find_row(d, &c);

	if (row == NULL)
		return DEDUP_UNKNOWN;
	if (number > row->number)
		return DEDUP_NEWER;
	if (number < row->number)
		return DEDUP_OLDER;
	if (row->withdrawn)
		return DEDUP_WITHDRAWN;
	*result = span_of(row->result, row->result_bytes);
	return DEDUP_SAME;
}

bool dedup_was_named(struct dedup *d, client_id c)
{
	struct dedup_row *row = find_row(d, &c);
	bool named = row != NULL && row->named;

	if (row != NULL)
		row->named = true;
	return named;
}

void dedup_forget_name(struct dedup *d, client_id c)
{
	struct dedup_row *row = find_row(d, &c);

	if (row != NULL)
		row->named = false;
}

static struct dedup_row *row_for(struct dedup *d, client_id c)
{
	struct dedup_row *row = find_row(d, &c);

	if (row != NULL)
		return row;
	row = mem_zalloc(1, sizeof(*row));
	row->client = c;
	row->result = row->inline_result;
	g_hash_table_insert(d->rows, &row->client, row);
	return row;
}

void dedup_put(struct dedup *d, client_id c, uint64_t number, struct span result, bool withdrawn,
	       uint64_t now_ms)
{
	struct dedup_row *row = row_for(d, c);

	d->recent = row;
	if (number < row->number)
		return;
	row->number = number;
	row->put_ms = now_ms;
	row->withdrawn = withdrawn;
	row_drop_result(row);
	if (result.bytes > sizeof(row->inline_result)) {
		row->result = mem_alloc(result.bytes);
	}
	if (result.bytes > 0)
		memcpy(row->result, result.at, result.bytes);
	row->result_bytes = (uint32_t)result.bytes;
}

void dedup_put_none(struct dedup *d, client_id c, uint64_t now_ms)
{
	struct dedup_row *row = row_for(d, c);

	row->put_ms = now_ms;
}

static gboolean row_is_old(gpointer key, gpointer value, gpointer data)
{
	const struct dedup_row *row = value;
	const uint64_t *before_ms = data;

	(void)key;
	return row->put_ms < *before_ms;
}

void dedup_age(struct dedup *d, uint64_t before_ms)
{
	d->recent = NULL;
	g_hash_table_foreach_remove(d->rows, row_is_old, &before_ms);
}

size_t dedup_count(const struct dedup *d)
{
	return g_hash_table_size(d->rows);
}
