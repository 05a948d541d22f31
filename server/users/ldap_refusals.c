#include "server/users/ldap_refusals.h"

#include "storage/base/secret_code.h"

#include <glib.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <string.h>

enum { BUCKETS = 4096, BUCKET_REFUSALS = 4 };

struct ldap_refusals {
	/* Fixed. */
	struct secret_key *key;

	/* Under the lock. */
	pthread_mutex_t lock;
	struct ldap_refusal {
		uint8_t code[SECRET_CODE_BYTES];
		uint64_t until_ms;
	} buckets[BUCKETS][BUCKET_REFUSALS];
};

struct ldap_refusals *ldap_refusals_new(void)
{
	struct ldap_refusals *r = g_new0(struct ldap_refusals, 1);

	r->key = secret_key_new();
	pthread_mutex_init(&r->lock, NULL);
	return r;
}

void ldap_refusals_free(struct ldap_refusals **r)
{
	if (*r == NULL)
		return;
	secret_key_free(&(*r)->key);
	pthread_mutex_destroy(&(*r)->lock);
	g_clear_pointer(r, g_free);
}

void ldap_refusals_add(struct ldap_refusals *r, const char *entry, struct span password,
		       uint64_t now_ms)
{
	struct ldap_refusal added = { .until_ms = now_ms + LDAP_REFUSAL_MILLISECONDS };

	secret_code(r->key, password, span_str(entry), added.code);
	struct ldap_refusal *bucket = r->buckets[be32_get(added.code) % BUCKETS], *oldest = bucket;

	pthread_mutex_lock(&r->lock);
	for (size_t i = 1; i < BUCKET_REFUSALS; i++)
		if (bucket[i].until_ms < oldest->until_ms)
			oldest = &bucket[i];
	*oldest = added;
	pthread_mutex_unlock(&r->lock);
}

bool ldap_refusals_has(struct ldap_refusals *r, const char *entry, struct span password,
		       uint64_t now_ms)
{
	uint8_t code[SECRET_CODE_BYTES];
	bool has = false;

	secret_code(r->key, password, span_str(entry), code);
	const struct ldap_refusal *bucket = r->buckets[be32_get(code) % BUCKETS];

	pthread_mutex_lock(&r->lock);
	for (size_t i = 0; i < BUCKET_REFUSALS; i++)
		has = has || (now_ms < bucket[i].until_ms &&
			      CRYPTO_memcmp(bucket[i].code, code, sizeof(code)) == 0);
	pthread_mutex_unlock(&r->lock);
	return has;
}
