#include "storage/base/secret_code.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <sys/mman.h>

/* In a page of its own. */
struct secret_key {
	uint8_t bytes[32];
};

struct secret_key *secret_key_new(void)
{
	struct secret_key *k =
		mmap(NULL, sizeof(*k), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (k == MAP_FAILED)
		abort();
	(void)mlock(k, sizeof(*k));
	(void)madvise(k, sizeof(*k), MADV_DONTDUMP);
	if (RAND_bytes(k->bytes, sizeof(k->bytes)) != 1)
		abort(); /* without randomness nothing here is safe */
	return k;
}

void secret_key_free(struct secret_key **k)
{
	if (*k == NULL)
		return;
	OPENSSL_cleanse(*k, sizeof(**k));
	(void)munmap(*k, sizeof(**k));
	*k = NULL;
}

/* The secret's own HMAC is the key for that of the context. */
void secret_code(const struct secret_key *k, struct span secret, struct span context,
		 uint8_t ret[static SECRET_CODE_BYTES])
{
	uint8_t inner[SECRET_CODE_BYTES];
	const unsigned char *p = HMAC(EVP_sha256(), k->bytes, sizeof(k->bytes),
				      (const unsigned char *)secret.at, secret.bytes, inner, NULL);
	const unsigned char *q = HMAC(EVP_sha256(), inner, sizeof(inner),
				      (const unsigned char *)context.at, context.bytes, ret, NULL);

	assert(p != NULL && q != NULL);
	OPENSSL_cleanse(inner, sizeof(inner));
}
