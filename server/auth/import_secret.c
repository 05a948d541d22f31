/* import_secret.c: the time until which it is good, and a code over that and the account. */
#include "server/auth/import_secret.h"

#include "storage/base/hex.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

enum { CODE_BYTES = 32, SECRET_TEXT_BYTES = 16 + 2 * CODE_BYTES };

static void put(const uint8_t *key, struct span account, uint64_t until_ms, struct buf *out)
{
	uint8_t code[CODE_BYTES];
	unsigned bytes = sizeof(code);
	struct buf what = { 0 };

	buf_printf(&what, "%016llx", (unsigned long long)until_ms);
	buf_put_span(out, buf_span(&what));
	buf_put_span(&what, account);
	if (HMAC(EVP_sha256(), key, IMPORT_KEY_BYTES, (const unsigned char *)what.at, what.bytes,
		 code, &bytes) == NULL)
		abort();
	buf_free(&what);
	hex_put(out, code, bytes);
}

void import_secret_put(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
		       uint64_t now_ms, struct buf *out)
{
	put(key, account, now_ms + UINT64_C(1000) * IMPORT_SECRET_SECONDS, out);
}

static bool until(struct span secret, uint64_t *ret)
{
	char text[17] = { 0 };

	if (secret.bytes != SECRET_TEXT_BYTES)
		return false;
	memcpy(text, secret.at, 16);
	if (strspn(text, "0123456789abcdef") != 16)
		return false;
	*ret = strtoull(text, NULL, 16);
	return true;
}

bool import_secret_opens(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
			 struct span secret, uint64_t now_ms)
{
	struct buf right = { 0 };
	uint64_t until_ms;

	if (!until(secret, &until_ms))
		return false;
	put(key, account, until_ms, &right);
	bool opens =
		CRYPTO_memcmp(right.at, secret.at, SECRET_TEXT_BYTES) == 0 && now_ms < until_ms;

	buf_free(&right);
	return opens;
}
