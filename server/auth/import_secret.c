/* import_secret.c: a secret consists of its expiry time, the grant, and an HMAC of these and the
 * account name. */
#include "server/auth/import_secret.h"

#include "storage/base/hex.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>

enum {
	CODE_BYTES = 32,
	NUMBER_DIGITS = 16,
	SECRET_TEXT_BYTES = 3 * NUMBER_DIGITS + 2 * CODE_BYTES
};

static void put(const uint8_t *key, struct span account, struct import_grant grant,
		uint64_t until_ms, struct buf *out)
{
	uint8_t code[CODE_BYTES];
	unsigned bytes = sizeof(code);
	struct buf what = { 0 };

	buf_printf(&what, "%016llx%016llx%016llx", (unsigned long long)until_ms,
		   (unsigned long long)grant.id.v, (unsigned long long)grant.credentials);
	buf_put_span(out, buf_span(&what));
	buf_put_span(&what, account);
	if (HMAC(EVP_sha256(), key, IMPORT_KEY_BYTES, (const unsigned char *)what.at, what.bytes,
		 code, &bytes) == NULL)
		abort();
	buf_free(&what);
	hex_put(out, code, bytes);
}

void import_secret_put(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
		       struct import_grant grant, uint64_t now_ms, struct buf *out)
{
	put(key, account, grant, now_ms + UINT64_C(1000) * IMPORT_SECRET_SECONDS, out);
}

static bool parse_number(const char digits[static NUMBER_DIGITS], uint64_t *ret)
{
	char text[NUMBER_DIGITS + 1] = { 0 };

	memcpy(text, digits, NUMBER_DIGITS);
	if (strspn(text, "0123456789abcdef") != NUMBER_DIGITS)
		return false;
	*ret = strtoull(text, NULL, 16);
	return true;
}

bool import_secret_opens(const uint8_t key[static IMPORT_KEY_BYTES], struct span account,
			 struct span secret, uint64_t now_ms, struct import_grant *ret)
{
	struct buf right = { 0 };
	uint64_t until_ms;
	struct import_grant grant;

	if (secret.bytes != SECRET_TEXT_BYTES || !parse_number(secret.at, &until_ms) ||
	    !parse_number(secret.at + NUMBER_DIGITS, &grant.id.v) ||
	    !parse_number(secret.at + 2 * NUMBER_DIGITS, &grant.credentials))
		return false;
	put(key, account, grant, until_ms, &right);
	bool opens =
		CRYPTO_memcmp(right.at, secret.at, SECRET_TEXT_BYTES) == 0 && now_ms < until_ms;

	buf_free(&right);
	if (opens)
		*ret = grant;
	return opens;
}
