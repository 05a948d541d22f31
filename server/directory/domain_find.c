#include "server/directory/domain_find.h"

#include "server/directory/directory_ask.h"
#include "storage/base/clock.h"
#include "storage/base/idna.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

enum { LABEL_MAX_BYTES = 63, CACHE_MILLISECONDS = 1000, CACHE_MAX_BYTES = 1024 * 1024 };

/* ---- names ---- */

static bool is_host_name(const char *name)
{
	if (strlen(name) > RESOLVE_NAME_MAX_BYTES)
		return false;
	for (const char *label = name;; label++) {
		size_t n = strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-_");

		if (n == 0 || n > LABEL_MAX_BYTES || label[0] == '-' || label[n - 1] == '-')
			return false;
		label += n;
		if (*label != '.')
			return *label == '\0';
	}
}

char *domain_normalise(struct arena *a, const char *name)
{
	char *ascii = g_utf8_validate(name, -1, NULL) ? idna_to_ascii(name) : NULL;
	char *normal = ascii == NULL ? NULL : arena_strdup(a, span_str(ascii));

	g_free(ascii);
	for (char *c = normal; c != NULL && *c != '\0'; c++)
		*c = g_ascii_tolower(*c);
	return normal != NULL && is_host_name(normal) ? normal : NULL;
}

char *domain_of_address(struct arena *a, const char *address)
{
	const char *at = strrchr(address, '@');

	return at == NULL || at == address ? NULL : domain_normalise(a, at + 1);
}

/* ---- the cache ---- */

/* The answers that one loop has received since `since_ms`. They all expire together. */
struct domain_cache {
	GHashTable *rows; /* name as it was asked for -> Tm__DomainRow or NULL; both in the arena */
	struct arena arena;
	size_t bytes;
	uint64_t since_ms;
};

static void cache_free(gpointer data)
{
	struct domain_cache *c = data;

	g_hash_table_destroy(c->rows);
	arena_free(&c->arena);
	g_free(c);
}

static struct domain_cache *cache_of(struct front *f)
{
	struct domain_cache *c = front_domain_cache(f);

	if (c == NULL) {
		c = g_new0(struct domain_cache, 1);
		c->rows = g_hash_table_new(g_str_hash, g_str_equal);
		arena_init(&c->arena);
		front_set_domain_cache(f, c, cache_free);
	}
	return c;
}

static bool is_expired(const struct domain_cache *c)
{
	return clock_boot_ms() - c->since_ms >= CACHE_MILLISECONDS;
}

static void cache_put(struct domain_cache *c, const char *name, const Tm__DomainRow *row)
{
	if (is_expired(c) || c->bytes > CACHE_MAX_BYTES) {
		g_hash_table_remove_all(c->rows);
		arena_reset(&c->arena);
		c->bytes = 0;
		c->since_ms = clock_boot_ms();
	}
	c->bytes += strlen(name) + sizeof(*row) +
		    (row == NULL ? 0 : tm__domain_row__get_packed_size(row));
	g_hash_table_replace(c->rows, arena_strdup(&c->arena, span_str(name)),
			     row == NULL ? NULL : arena_copy_message(&c->arena, &row->base));
}

bool domain_cached(struct front *f, const char *name, const Tm__DomainRow **ret)
{
	const struct domain_cache *c = cache_of(f);
	gpointer row = NULL;

	if (router_knows(front_router(f), FEATURE_DOMAINS) &&
	    (is_expired(c) || !g_hash_table_lookup_extended(c->rows, name, NULL, &row)))
		return false;
	*ret = row;
	return true;
}

/* ---- the lookup ---- */

struct domain_lookup {
	char *name;
	domain_found *then;
	void *data;
};

static void on_domain_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct domain_lookup *l = data;
	const Tm__DirectoryRow *row = directory_row_of(f);
	const Tm__DomainRow *domain = row == NULL ? NULL : row->domain;

	if (f->outcome == TM__OUTCOME__DONE)
		cache_put(cache_of(front_of(ask_loop(a))), l->name, domain);
	l->then(l->data, a, f->outcome == TM__OUTCOME__CANNOT ? TM__OUTCOME__DONE : f->outcome,
		domain);
}

void domain_find(struct ask *a, const char *name, domain_found *then, void *data)
{
	struct arena *arena = ask_arena(a);
	struct domain_lookup *l = arena_alloc(arena, sizeof(*l));
	const char *normal = domain_normalise(arena, name);

	*l = (struct domain_lookup){ arena_strdup(arena, span_str(name)), then, data };
	if (normal == NULL)
		normal = ""; /* which no row has */
	directory_ask_row(a, domain_home(arena, normal), domain_key(arena, normal));
	ask_send_read(a, on_domain_row, l);
}
