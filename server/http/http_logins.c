#include "server/http/http_logins.h"

#include "server/http/http_limits.h"

#include <glib.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct login {
	uint8_t mac[HTTP_LOGIN_MAC_BYTES];
	uint64_t until_ms, trusted_until_ms;
	partition_id partition; /* ids are unique only within it */
	account_id id;
	uint64_t credentials;
	struct credential credential;
	struct meter_limits limits;
	bool is_queue;
	GList link;       /* in `oldest` */
	char *master;     /* as in struct auth_account */
	const char *name; /* follows the key in `account` */
	char account[];
};

struct http_logins {
	struct secret_key *key; /* fixed */

	pthread_mutex_t lock; /* all below */
	GHashTable *by_mac;   /* struct login, as a set */
	GQueue oldest;        /* the first one ends first */
};

static guint hash(gconstpointer mac)
{
	guint h;

	memcpy(&h, mac, sizeof(h));
	return h;
}

static gboolean equal(gconstpointer a, gconstpointer b)
{
	return memcmp(a, b, HTTP_LOGIN_MAC_BYTES) == 0;
}

static void login_free(gpointer data)
{
	struct login *one = data;

	g_free(one->master);
	g_free(one);
}

struct http_logins *http_logins_new(void)
{
	struct http_logins *l = g_new0(struct http_logins, 1);

	l->key = secret_key_new();
	(void)pthread_mutex_init(&l->lock, NULL);
	l->by_mac = g_hash_table_new_full(hash, equal, NULL, login_free);
	g_queue_init(&l->oldest);
	return l;
}

void http_logins_free(struct http_logins **l)
{
	if (*l == NULL)
		return;
	g_hash_table_destroy((*l)->by_mac);
	(void)pthread_mutex_destroy(&(*l)->lock);
	secret_key_free(&(*l)->key);
	g_free(*l);
	*l = NULL;
}

void http_logins_mac(const struct http_logins *l, struct span words, const char *address,
		     uint8_t ret[static HTTP_LOGIN_MAC_BYTES])
{
	secret_code(l->key, words, span_str(address), ret);
}

static void drop(struct http_logins *l, struct login *one)
{
	g_queue_unlink(&l->oldest, &one->link);
	(void)g_hash_table_remove(l->by_mac, one);
}

static void drop_old(struct http_logins *l, uint64_t now_ms)
{
	while (l->oldest.head != NULL) {
		struct login *one = l->oldest.head->data;

		if (one->until_ms > now_ms && l->oldest.length < HTTP_LOGINS_MAX)
			return;
		drop(l, one);
	}
}

bool http_logins_find(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES],
		      uint64_t now_ms, struct arena *a, struct auth_account *ret,
		      uint64_t *until_ms)
{
	(void)pthread_mutex_lock(&l->lock);
	const struct login *one = g_hash_table_lookup(l->by_mac, mac);
	bool is_known = one != NULL && one->until_ms > now_ms;

	if (is_known) {
		*ret = (struct auth_account){ .name = arena_copy(a, span_str(one->name)),
					      .key = arena_copy(a, span_str(one->account)),
					      .id = one->id,
					      .credentials = one->credentials,
					      .credential = one->credential,
					      .limits = one->limits,
					      .is_queue = one->is_queue };
		if (one->master != NULL)
			ret->master = arena_strdup(a, span_str(one->master));
		*until_ms = MIN(one->until_ms, one->trusted_until_ms);
	}
	(void)pthread_mutex_unlock(&l->lock);
	return is_known;
}

uint64_t http_logins_keep(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES],
			  partition_id p, const struct auth_account *who, uint64_t now_ms)
{
	struct login *one = g_malloc0(sizeof(*one) + who->key.bytes + who->name.bytes + 2);
	uint64_t trusted_until_ms = now_ms + HTTP_LOGIN_TRUST_MILLISECONDS;

	memcpy(one->mac, mac, sizeof(one->mac));
	memcpy(one->account, who->key.at, who->key.bytes);
	one->name = memcpy(one->account + who->key.bytes + 1, who->name.at, who->name.bytes);
	one->until_ms = now_ms + HTTP_LOGIN_SECONDS * 1000;
	one->trusted_until_ms = trusted_until_ms;
	one->partition = p;
	one->id = who->id;
	one->credentials = who->credentials;
	one->credential = who->credential;
	one->limits = who->limits;
	one->is_queue = who->is_queue;
	one->master = g_strdup(who->master);
	one->link.data = one;
	(void)pthread_mutex_lock(&l->lock);
	drop_old(l, now_ms);
	struct login *had = g_hash_table_lookup(l->by_mac, mac);
	if (had != NULL)
		drop(l, had);
	g_hash_table_add(l->by_mac, one);
	g_queue_push_tail_link(&l->oldest, &one->link);
	(void)pthread_mutex_unlock(&l->lock);
	return trusted_until_ms;
}

void http_logins_confirm(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES],
			 uint64_t now_ms)
{
	(void)pthread_mutex_lock(&l->lock);
	struct login *one = g_hash_table_lookup(l->by_mac, mac);

	if (one != NULL)
		one->trusted_until_ms = now_ms + HTTP_LOGIN_TRUST_MILLISECONDS;
	(void)pthread_mutex_unlock(&l->lock);
}

void http_logins_forget(struct http_logins *l, const uint8_t mac[static HTTP_LOGIN_MAC_BYTES])
{
	(void)pthread_mutex_lock(&l->lock);
	struct login *one = g_hash_table_lookup(l->by_mac, mac);

	if (one != NULL)
		drop(l, one);
	(void)pthread_mutex_unlock(&l->lock);
}

void http_logins_sign_out(struct http_logins *l, partition_id p, account_id id,
			  uint64_t credentials)
{
	(void)pthread_mutex_lock(&l->lock);
	for (GList *at = l->oldest.head, *next; at != NULL; at = next) {
		struct login *one = at->data;

		next = at->next;
		if ((one->partition.v == p.v && one->id.v == id.v &&
		     one->credentials != credentials) ||
		    credential_has_master(&one->credential, p, id))
			drop(l, one);
	}
	(void)pthread_mutex_unlock(&l->lock);
}
