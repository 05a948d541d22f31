#include "storage/state/visitor_cache.h"

#include "storage/base/err.h"
#include "storage/base/hash_key.h"
#include "storage/state/rows.h"

enum { CACHE_MAX_BYTES = 48 * 1024 }; /* about 200 clients */

struct cached_visitor {
	client_id client; /* first: the key */
	Tm__Visitor *who;
};

void visitor_cache_init(struct visitor_cache *v)
{
	v->clients = g_hash_table_new(client_id_hash, client_id_equal);
	arena_init(&v->arena);
}

void visitor_cache_free(struct visitor_cache *v)
{
	g_hash_table_destroy(v->clients);
	arena_free(&v->arena);
}

void visitor_cache_clear(struct visitor_cache *v)
{
	if (v->arena.used_bytes == 0)
		return;
	g_hash_table_remove_all(v->clients);
	arena_reset(&v->arena);
}

void visitor_cache_trim(struct visitor_cache *v)
{
	if (v->arena.used_bytes > CACHE_MAX_BYTES)
		visitor_cache_clear(v);
}

bool visitor_cache_get(const struct visitor_cache *v, client_id client, Tm__Visitor **ret)
{
	const struct cached_visitor *cached = g_hash_table_lookup(v->clients, &client);

	if (cached != NULL)
		*ret = cached->who;
	return cached != NULL;
}

int visitor_cache_put(struct visitor_cache *v, client_id client, const struct span *row,
		      Tm__Visitor **ret)
{
	struct cached_visitor *cached = arena_alloc(&v->arena, sizeof(*cached));

	cached->client = client;
	cached->who = row == NULL ? NULL : row_visitor(*row, &v->arena);
	if (row != NULL && cached->who == NULL)
		return ERR_CORRUPT;
	g_hash_table_add(v->clients, cached);
	*ret = cached->who;
	return OK;
}

void visitor_cache_remove(struct visitor_cache *v, client_id client)
{
	g_hash_table_remove(v->clients, &client);
}
