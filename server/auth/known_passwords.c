#include "server/auth/known_passwords.h"

#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/secret_code.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { PLACES = 4 /* where one may stand */ };

struct known {
	uint8_t mac[SECRET_CODE_BYTES];
	uint64_t since_ms; /* 0: there is none here */
};

struct known_passwords {
	struct secret_key *key;
	size_t rows;
	pthread_mutex_t lock;
	struct known (*all)[PLACES]; /* under it */
};

struct known_passwords *known_passwords_new(size_t capacity)
{
	struct known_passwords *k = mem_zalloc(1, sizeof(*k));

	assert(capacity >= PLACES);
	k->rows = capacity / PLACES;
	k->all = mem_zalloc(k->rows, sizeof(*k->all));
	k->key = secret_key_new();
	(void)pthread_mutex_init(&k->lock, NULL);
	return k;
}

void known_passwords_free(struct known_passwords **k)
{
	if (*k == NULL)
		return;
	secret_key_free(&(*k)->key);
	(void)pthread_mutex_destroy(&(*k)->lock);
	free((*k)->all);
	free(*k);
	*k = NULL;
}

static struct known *row_of(struct known_passwords *k, const uint8_t mac[static SECRET_CODE_BYTES])
{
	return k->all[be64_get(mac) % k->rows];
}

bool known_passwords_has(struct known_passwords *k, struct span hash, struct span password,
			 uint64_t now_ms)
{
	uint8_t mac[SECRET_CODE_BYTES];
	bool has = false;

	secret_code(k->key, password, hash, mac);
	const struct known *row = row_of(k, mac);
	(void)pthread_mutex_lock(&k->lock);
	for (int i = 0; i < PLACES; i++)
		has |= row[i].since_ms != 0 &&
		       now_ms - row[i].since_ms < KNOWN_PASSWORD_SECONDS * UINT64_C(1000) &&
		       CRYPTO_memcmp(row[i].mac, mac, SECRET_CODE_BYTES) == 0;
	(void)pthread_mutex_unlock(&k->lock);
	return has;
}

void known_passwords_add(struct known_passwords *k, struct span hash, struct span password,
			 uint64_t now_ms)
{
	uint8_t mac[SECRET_CODE_BYTES];

	secret_code(k->key, password, hash, mac);
	struct known *row = row_of(k, mac), *to = &row[0];
	(void)pthread_mutex_lock(&k->lock);
	for (int i = 1; i < PLACES; i++)
		if (row[i].since_ms < to->since_ms)
			to = &row[i];
	memcpy(to->mac, mac, SECRET_CODE_BYTES);
	to->since_ms = now_ms;
	(void)pthread_mutex_unlock(&k->lock);
}
