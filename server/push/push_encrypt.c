#include "server/push/push_encrypt.h"

#include "storage/base/aes_gcm.h"
#include "storage/base/wipe.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdlib.h>

enum { HASH_BYTES = 32, KEY_BYTES = 16, RECORD_BYTES = 4096, LAST_RECORD_DELIMITER = 2 };

/* Only the first 16 and 12 bytes are used. */
struct content_keys {
	uint8_t key[HASH_BYTES], iv[HASH_BYTES];
};

void push_nonce_generate(struct push_nonce *ret)
{
	uint8_t seed[P256_SECRET_BYTES];

	if (RAND_bytes(seed, sizeof(seed)) != 1 || RAND_bytes(ret->salt, sizeof(ret->salt)) != 1)
		abort();
	p256_from_seed(seed, &ret->key);
	explicit_bzero(seed, sizeof(seed));
}

static void hmac(struct span key, struct span text, uint8_t ret[static HASH_BYTES])
{
	if (HMAC(EVP_sha256(), key.at, (int)key.bytes, (const uint8_t *)text.at, text.bytes, ret,
		 NULL) == NULL)
		abort();
}

/* HKDF (RFC 5869) for one block. Its info is `label`, a NUL and `context`. */
static void hkdf(struct span salt, const uint8_t secret[static HASH_BYTES], const char *label,
		 struct span context, uint8_t ret[static HASH_BYTES])
{
	uint8_t extracted[HASH_BYTES];
	struct buf info = { 0 };

	buf_put(&info, label, strlen(label) + 1);
	buf_put_span(&info, context);
	buf_putc(&info, 1);
	hmac(salt, span_of(secret, HASH_BYTES), extracted);
	hmac(span_of(extracted, HASH_BYTES), buf_span(&info), ret);
	explicit_bzero(extracted, sizeof(extracted));
	buf_wipe(&info);
}

/* RFC 8291, section 3.4. */
static bool derive_keys(const struct push_keys *keys, const struct push_nonce *nonce,
			struct content_keys *ret)
{
	const struct span salt = span_of(nonce->salt, sizeof(nonce->salt)), none = span_str("");
	uint8_t agreed[P256_SECRET_BYTES], material[HASH_BYTES], points[2][P256_POINT_BYTES];

	if (keys->auth.bytes != PUSH_AUTH_BYTES || !p256_agree(&nonce->key, keys->p256dh, agreed))
		return false;
	memcpy(points[0], keys->p256dh.at, P256_POINT_BYTES);
	memcpy(points[1], nonce->key.point, P256_POINT_BYTES);
	hkdf(keys->auth, agreed, "WebPush: info", span_of(points, sizeof(points)), material);
	hkdf(salt, material, "Content-Encoding: aes128gcm", none, ret->key);
	hkdf(salt, material, "Content-Encoding: nonce", none, ret->iv);
	explicit_bzero(agreed, sizeof(agreed));
	explicit_bzero(material, sizeof(material));
	return true;
}

bool push_encrypt(const struct push_keys *keys, const struct push_nonce *nonce, struct span text,
		  struct buf *out)
{
	struct content_keys content;
	uint8_t record_size[4];

	if (text.bytes > PUSH_TEXT_MAX_BYTES || !derive_keys(keys, nonce, &content))
		return false;
	be32_put(record_size, RECORD_BYTES);
	buf_put(out, nonce->salt, sizeof(nonce->salt));
	buf_put(out, record_size, sizeof(record_size));
	buf_putc(out, P256_POINT_BYTES);
	buf_put(out, nonce->key.point, P256_POINT_BYTES);
	size_t start = out->bytes;

	buf_put_span(out, text);
	buf_putc(out, LAST_RECORD_DELIMITER);
	buf_reserve(out, GCM_TAG_BYTES);
	if (!aes_gcm(span_of(content.key, KEY_BYTES), content.iv, span_str(""),
		     (uint8_t *)out->at + start, out->bytes - start, true))
		abort();
	out->bytes += GCM_TAG_BYTES;
	explicit_bzero(&content, sizeof(content));
	return true;
}
