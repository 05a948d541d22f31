#include "server/net/tls_hosts.h"

#include "server/net/tls_bundle.h"

#include <pthread.h>
#include <string.h>

enum { CACHE_SLOTS = 2039 }; /* a prime, because addresses select the slots */

struct cache_slot {
	GBytes *pem; /* NULL: the slot is empty */
	struct tls_bundle bundle;
};

struct tls_hosts {
	pthread_mutex_t lock;
	GHashTable *table;
	struct cache_slot cache[CACHE_SLOTS];
};

static void clear_slot(struct cache_slot *slot)
{
	g_clear_pointer(&slot->pem, g_bytes_unref);
	tls_bundle_free(&slot->bundle);
}

struct tls_hosts *tls_hosts_new(void)
{
	struct tls_hosts *h = g_new0(struct tls_hosts, 1);

	(void)pthread_mutex_init(&h->lock, NULL);
	h->table = g_hash_table_new(g_str_hash, g_str_equal);
	return h;
}

void tls_hosts_free(struct tls_hosts **h)
{
	if (*h == NULL)
		return;
	for (size_t i = 0; i < CACHE_SLOTS; i++)
		clear_slot(&(*h)->cache[i]);
	g_hash_table_unref((*h)->table);
	(void)pthread_mutex_destroy(&(*h)->lock);
	g_clear_pointer(h, g_free);
}

void tls_hosts_replace(struct tls_hosts *h, GHashTable *table)
{
	(void)pthread_mutex_lock(&h->lock);
	GHashTable *old = h->table;

	h->table = g_hash_table_ref(table);
	(void)pthread_mutex_unlock(&h->lock);
	g_hash_table_unref(old);
}

static GBytes *find_pem(const struct tls_hosts *h, const char *name)
{
	char *lower = g_ascii_strdown(name, -1);
	const char *parent = strchr(lower, '.');
	GBytes *pem = g_hash_table_lookup(h->table, lower);

	if (pem == NULL && parent != NULL)
		pem = g_hash_table_lookup(h->table, parent);
	g_free(lower);
	return pem;
}

/* Releases the lock while it parses, so that other loops continue their handshakes. */
static void fill_slot(struct tls_hosts *h, struct cache_slot *slot, GBytes *pem)
{
	struct cache_slot parsed = { .pem = g_bytes_ref(pem) };
	struct span text = span_of(g_bytes_get_data(pem, NULL), g_bytes_get_size(pem));

	(void)pthread_mutex_unlock(&h->lock);
	if (tls_bundle_parse(text, text, &parsed.bundle) != NULL)
		tls_bundle_free(&parsed.bundle);
	(void)pthread_mutex_lock(&h->lock);
	clear_slot(slot);
	*slot = parsed;
}

bool tls_hosts_select(struct tls_hosts *h, const char *name, SSL *ssl)
{
	(void)pthread_mutex_lock(&h->lock);
	GBytes *pem = find_pem(h, name);
	struct cache_slot *slot = &h->cache[(uintptr_t)pem % CACHE_SLOTS];

	if (pem != NULL && slot->pem != pem)
		fill_slot(h, slot, pem);
	bool is_selected =
		pem != NULL && slot->bundle.key != NULL && tls_bundle_use(&slot->bundle, ssl);

	(void)pthread_mutex_unlock(&h->lock);
	return is_selected;
}
