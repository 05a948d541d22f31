#include "storage/base/secret_code.h"

#include <nettle/hmac.h>
#include <openssl/crypto.h>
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

/* Each request of HTTP has one made. OpenSSL would first look for its digest, and allocate. */
static void hmac_of(struct span key, struct span text, uint8_t ret[static SECRET_CODE_BYTES])
{
	struct hmac_sha256_ctx h;

	hmac_sha256_set_key(&h, key.bytes, (const uint8_t *)key.at);
	if (text.bytes > 0)
		hmac_sha256_update(&h, text.bytes, (const uint8_t *)text.at);
	hmac_sha256_digest(&h, SECRET_CODE_BYTES, ret);
	OPENSSL_cleanse(&h, sizeof(h));
}

/* The secret's own HMAC is the key for that of the context. */
void secret_code(const struct secret_key *k, struct span secret, struct span context,
		 uint8_t ret[static SECRET_CODE_BYTES])
{
	uint8_t inner[SECRET_CODE_BYTES];

	hmac_of(span_of(k->bytes, sizeof(k->bytes)), secret, inner);
	hmac_of(span_of(inner, sizeof(inner)), context, ret);
	OPENSSL_cleanse(inner, sizeof(inner));
}
