/* config_stores.c: validates and prints the entries of cold.stores. */
#include "server/config/config_private.h"
#include "storage/base/err.h"
#include "storage/objects/cold_settings.h"
#include "storage/objects/store_url.h"

#include <assert.h>
#include <glib.h>
#include <jansson.h>
#include <stdlib.h>

/* Reports a mistake in a store, or in its option `key` if that is not empty. */
static void tell_store(struct config_reader *r, yaml_mark_t at, const struct config_store *store,
		       struct span key, const char *what)
{
	char *path = g_strdup_printf("cold.stores.%s%s%.*s", store->name, key.bytes > 0 ? "." : "",
				     (int)MIN(key.bytes, 64), key.at);

	config_tell(r, at, path, what);
	g_free(path);
}

static const struct config_store *store_named(const struct config *c, const char *name)
{
	for (size_t i = 0; i < c->cold.store_count; i++)
		if (strcmp(c->cold.stores[i].name, name) == 0)
			return &c->cold.stores[i];
	return NULL;
}

static bool is_plain_word(const char *text, size_t max_bytes)
{
	size_t bytes = strspn(text, LETTERS_AND_DIGITS "-_");

	return bytes > 0 && bytes <= max_bytes && text[bytes] == '\0';
}

struct config_store *config_store_add(struct config_reader *r, struct span name, yaml_mark_t at)
{
	struct config *c = r->c;
	struct config_store store = { .name = arena_strdup(&c->arena, name),
				      .at = config_place_of(r, at) };
	const char *flaw = NULL;

	if (!is_plain_word(store.name, OBJECT_STORE_NAME_MAX_BYTES))
		flaw = "a store's name has at most 32 letters, digits, - and _";
	else if (span_is(name, "url"))
		flaw = "the store needs a name, as in \"stores: {main: {url: URL}}\"";
	else if (store_named(c, store.name) != NULL)
		flaw = "is set twice";
	else if (c->cold.store_count == OBJECT_STORES_MAX)
		flaw = "there are more than 16 stores";
	if (flaw != NULL) {
		tell_store(r, at, &store, span_str(""), flaw);
		return NULL;
	}
	if (c->cold.stores == NULL)
		c->cold.stores = arena_alloc(&c->arena, OBJECT_STORES_MAX * sizeof(store));
	c->cold.stores[c->cold.store_count] = store;
	return &c->cold.stores[c->cold.store_count++];
}

static const char **store_string(struct config_store *store, struct span key)
{
	return span_is(key, "url")           ? &store->url
	       : span_is(key, "region")      ? &store->region
	       : span_is(key, "credentials") ? &store->credentials
	       : span_is(key, "ca")          ? &store->ca
					     : NULL;
}

/* The message does not repeat the value, which may contain a key. */
static const char *store_string_flaw(const struct config_store *store, const char *const *field)
{
	struct store_url url = { 0 };
	const char *flaw = NULL;

	if (field == &store->url)
		flaw = store_url_parse(store->url, &url);
	else if (field == &store->region && !is_plain_word(store->region, 63))
		flaw = "is not the name of a region, such as eu-central-1";
	store_url_free(&url);
	return flaw;
}

void config_store_set(struct config_reader *r, struct config_store *store, struct span key,
		      struct span value, yaml_mark_t at)
{
	assert(store != NULL);
	const char **field = store_string(store, key);
	const char *flaw = NULL;

	if (field == NULL && !span_is(key, "drain")) {
		flaw = "unknown option; allowed: url, region, credentials (a file with the keys "
		       "and an optional proxy), ca, drain";
	} else if (field == NULL) {
		flaw = option_parse_bool(value, &store->drain) ? NULL : "is not true or false";
	} else if (*field != NULL) {
		flaw = "is set twice";
	} else if (value.bytes == 0 || memchr(value.at, '\0', value.bytes) != NULL) {
		flaw = field == &store->credentials || field == &store->ca
			       ? "must be the name of a file"
			       : "must be a single value";
	} else {
		*field = g_strstrip(arena_strdup(&r->c->arena, value));
		flaw = store_string_flaw(store, field);
	}
	if (flaw != NULL)
		tell_store(r, at, store, key, flaw);
}

/* Returns true if both URLs are valid and name the same place. */
static bool is_same_store(const char *first, const char *second)
{
	struct store_url a = { 0 }, b = { 0 };
	bool is_same = store_url_parse(first, &a) == NULL && store_url_parse(second, &b) == NULL &&
		       g_strcmp0(a.directory, b.directory) == 0 &&
		       g_strcmp0(a.bucket, b.bucket) == 0 && g_strcmp0(a.prefix, b.prefix) == 0;

	store_url_free(&a);
	store_url_free(&b);
	return is_same;
}

void config_store_finish(struct config_reader *r, const struct config_store *store, yaml_mark_t at)
{
	if (store->url == NULL) {
		tell_store(r, at, store, span_str("url"), "is required");
		return;
	}
	if (store->credentials == NULL && g_ascii_strncasecmp(store->url, "http", 4) == 0)
		tell_store(r, at, store, span_str("credentials"),
			   "is required: a file with the access key and the secret key");
	/* Each of the two would take the other's packs for unknown objects. */
	for (size_t i = 0; i + 1 < r->c->cold.store_count; i++)
		if (r->c->cold.stores[i].url != NULL &&
		    is_same_store(r->c->cold.stores[i].url, store->url))
			tell_store(r, at, store, span_str("url"), "is also that of another store");
}

const char *config_stores_write_flaw(const struct config *c)
{
	size_t candidates = 0;

	for (size_t i = 0; i < c->cold.store_count; i++)
		candidates += !c->cold.stores[i].drain;
	if (c->cold.write != NULL)
		return store_named(c, c->cold.write) == NULL ? "names no store in cold.stores"
							     : NULL;
	return candidates > 1 && !c->cold.read_only
		       ? "is required, because there are several stores that do not drain"
		       : NULL;
}

void option_put_stores(const struct config *c, struct buf *out)
{
	json_t *all = json_object();

	for (size_t i = 0; i < c->cold.store_count; i++) {
		const struct config_store *s = &c->cold.stores[i];

		(void)json_object_set_new(all, s->name,
					  json_pack("{ss ss* ss* ss* sb}", "url", s->url, "region",
						    s->region, "credentials", s->credentials, "ca",
						    s->ca, "drain", s->drain));
	}
	char *text = json_dumps(all, 0);

	buf_puts(out, text == NULL ? "{}" : text);
	free(text);
	json_decref(all);
}
