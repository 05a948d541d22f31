#include "server/push/vapid.h"

#include "server/auth/auth.h"
#include "storage/base/base64.h"

#include <cjose/cjose.h>
#include <jansson.h>
#include <stdlib.h>
#include <xxhash.h>

void vapid_key_load(const struct auth *a, uint32_t version, struct vapid_key *key)
{
	uint8_t number[4], seed[P256_SECRET_BYTES];

	be32_put(number, version);
	auth_sign(a, "vapid key", span_of(number, sizeof(number)), seed);
	if (memcmp(seed, key->seed, sizeof(seed)) != 0) {
		memcpy(key->seed, seed, sizeof(seed));
		p256_from_seed(seed, &key->pair);
		key->hash = XXH64(key->pair.point, sizeof(key->pair.point), 0);
	}
	explicit_bzero(seed, sizeof(seed));
}

void vapid_put_public_key(const struct vapid_key *key, struct buf *out)
{
	base64url_put(out, span_of(key->pair.point, sizeof(key->pair.point)));
}

/* Returns the signed token, or NULL. */
static cjose_jws_t *sign_claims(const struct p256_key *pair, const char *claims)
{
	const cjose_jwk_ec_keyspec spec = { .crv = CJOSE_JWK_EC_P_256,
					    .d = (uint8_t *)(uintptr_t)pair->secret,
					    .dlen = sizeof(pair->secret) };
	json_t *header = json_pack("{s:s,s:s}", "typ", "JWT", "alg", "ES256");
	cjose_err err;
	cjose_jwk_t *jwk = cjose_jwk_create_EC_spec(&spec, &err);
	cjose_jws_t *jws = jwk == NULL
				   ? NULL
				   : cjose_jws_sign(jwk, (cjose_header_t *)header,
						    (const uint8_t *)claims, strlen(claims), &err);

	(void)cjose_jwk_release(jwk);
	json_decref(header);
	return jws;
}

bool vapid_put_authorization(const struct vapid_key *key, const char *origin, const char *contact,
			     int64_t now, struct buf *out)
{
	json_t *claims = json_pack("{s:s,s:I,s:s}", "aud", origin, "exp",
				   (json_int_t)now + VAPID_TOKEN_SECONDS, "sub", contact);
	char *text = claims == NULL ? NULL : json_dumps(claims, JSON_COMPACT);
	cjose_jws_t *jws = text == NULL ? NULL : sign_claims(&key->pair, text);
	const char *token = NULL;
	cjose_err err;
	bool is_signed = jws != NULL && cjose_jws_export(jws, &token, &err);

	if (is_signed) {
		buf_printf(out, "vapid t=%s, k=", token);
		vapid_put_public_key(key, out);
	}
	cjose_jws_release(jws);
	free(text);
	json_decref(claims);
	return is_signed;
}
