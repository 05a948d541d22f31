/* token.c: whom an access token is for: a JSON Web Token (RFC 7519) that is signed with a key which
 * we know, or the answer of an introspection. libcjose takes a key only for algorithms of its own
 * kind, so a public key is never taken for the secret of an HMAC. */
#include "server/users/users_private.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <cjose/cjose.h>
#include <glib.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <string.h>
#include <xxhash.h>

enum { KEYS_MAX = 64, CLOCKS_DIFFER_SECONDS = 60, NUMBER_BYTES = 1024 };

struct token_keys {
	cjose_jwk_t *at[KEYS_MAX];
	size_t count;
};

/* ---- keys ---- */

static size_t take_number(const EVP_PKEY *key, const char *what, uint8_t *to)
{
	BIGNUM *n = NULL;
	size_t bytes = 0;

	if (EVP_PKEY_get_bn_param(key, what, &n) == 1 && BN_num_bytes(n) <= NUMBER_BYTES)
		bytes = (size_t)BN_bn2bin(n, to);
	BN_free(n);
	return bytes;
}

static cjose_jwk_t *jwk_of_rsa(const EVP_PKEY *key)
{
	uint8_t n[NUMBER_BYTES], e[NUMBER_BYTES];
	cjose_jwk_rsa_keyspec spec = { .n = n, .e = e };
	cjose_err err;

	spec.nlen = take_number(key, OSSL_PKEY_PARAM_RSA_N, n);
	spec.elen = take_number(key, OSSL_PKEY_PARAM_RSA_E, e);
	return cjose_jwk_create_RSA_spec(&spec, &err);
}

static cjose_jwk_t *jwk_of_ec(const EVP_PKEY *key)
{
	uint8_t x[NUMBER_BYTES], y[NUMBER_BYTES];
	cjose_jwk_ec_keyspec spec = { .x = x, .y = y };
	char group[64] = "";
	cjose_err err;

	(void)EVP_PKEY_get_group_name(key, group, sizeof(group), NULL);
	int nid = OBJ_sn2nid(group);
	if (nid != CJOSE_JWK_EC_P_256 && nid != CJOSE_JWK_EC_P_384 && nid != CJOSE_JWK_EC_P_521)
		return NULL;
	spec.crv = (cjose_jwk_ec_curve)nid;
	spec.xlen = take_number(key, OSSL_PKEY_PARAM_EC_PUB_X, x);
	spec.ylen = take_number(key, OSSL_PKEY_PARAM_EC_PUB_Y, y);
	return cjose_jwk_create_EC_spec(&spec, &err);
}

/* A public key, or a certificate with one. */
static cjose_jwk_t *jwk_of_pem(const char *text, size_t bytes)
{
	BIO *in = BIO_new_mem_buf(text, (int)bytes);
	EVP_PKEY *key = PEM_read_bio_PUBKEY(in, NULL, NULL, NULL);
	cjose_jwk_t *jwk = NULL;

	if (key == NULL) {
		(void)BIO_reset(in);
		X509 *certificate = PEM_read_bio_X509(in, NULL, NULL, NULL);
		key = certificate == NULL ? NULL : X509_get_pubkey(certificate);
		X509_free(certificate);
	}
	BIO_free(in);
	if (key != NULL && EVP_PKEY_is_a(key, "RSA"))
		jwk = jwk_of_rsa(key);
	else if (key != NULL && EVP_PKEY_is_a(key, "EC"))
		jwk = jwk_of_ec(key);
	EVP_PKEY_free(key);
	return jwk;
}

/* {"keys":[..]}, or one key. Those of kinds that we do not know are left out, as RFC 7517 5 says. */
static void take_jwks(struct token_keys *k, json_t *j, bool published)
{
	json_t *list = json_object_get(j, "keys");
	size_t count = list == NULL ? 1 : json_array_size(list);
	cjose_err err;

	for (size_t i = 0; i < count && k->count < KEYS_MAX; i++) {
		json_t *one = list == NULL ? j : json_array_get(list, i);
		cjose_jwk_t *jwk = cjose_jwk_import_json((cjose_header_t *)one, &err);
		if (published && jwk != NULL && cjose_jwk_get_kty(jwk, &err) == CJOSE_JWK_KTY_OCT) {
			cjose_jwk_release(jwk); /* whoever reads it could sign */
			jwk = NULL;
		}
		if (jwk != NULL)
			k->at[k->count++] = jwk;
	}
}

struct token_keys *token_keys_take(struct span text, bool published)
{
	struct token_keys *k = g_new0(struct token_keys, 1);
	json_t *j = text.bytes == 0 ? NULL : json_loadb(text.at, text.bytes, 0, NULL);
	cjose_jwk_t *pem = j != NULL || text.bytes == 0 ? NULL : jwk_of_pem(text.at, text.bytes);

	if (j != NULL)
		take_jwks(k, j, published);
	else if (pem != NULL)
		k->at[k->count++] = pem;
	json_decref(j);
	if (k->count == 0)
		token_keys_free(&k);
	return k;
}

int token_keys_load(const char *file, struct token_keys **ret, struct buf *why)
{
	GError *error = NULL;
	gsize bytes = 0;
	char *text = NULL;

	if (!g_file_get_contents(file, &text, &bytes, &error)) {
		buf_puts(why, error->message);
		g_error_free(error);
		return ERR_BAD_INPUT;
	}
	struct token_keys *k = token_keys_take(span_of(text, bytes), false);
	g_free(text);
	if (k == NULL) {
		buf_printf(why, "%s contains no key: expected a JWK, a JWKS or a public key in PEM",
			   file);
		return ERR_BAD_INPUT;
	}
	*ret = k;
	return OK;
}

void token_keys_free(struct token_keys **k)
{
	if (*k == NULL)
		return;
	for (size_t i = 0; i < (*k)->count; i++)
		cjose_jwk_release((*k)->at[i]);
	g_free(*k);
	*k = NULL;
}

/* ---- what a token says ---- */

/* A string, or one of several; nothing is wanted if it is NULL. */
static bool has_value(const json_t *claim, const char *wanted)
{
	if (wanted == NULL)
		return true;
	if (json_is_string(claim))
		return strcmp(json_string_value(claim), wanted) == 0;
	for (size_t i = 0; i < json_array_size(claim); i++) {
		const char *one = json_string_value(json_array_get(claim, i));
		if (one != NULL && strcmp(one, wanted) == 0)
			return true;
	}
	return false;
}

/* RFC 8693 4.2: separated by blanks. */
static bool has_scope(const json_t *claims, const char *wanted)
{
	const char *said = json_string_value(json_object_get(claims, "scope"));

	if (wanted == NULL)
		return true;
	char **all = g_strsplit(said == NULL ? "" : said, " ", -1);
	bool has = g_strv_contains((const char *const *)all, wanted);
	g_strfreev(all);
	return has;
}

static bool is_valid_now(const json_t *claims)
{
	const json_t *expires = json_object_get(claims, "exp");
	const json_t *from = json_object_get(claims, "nbf");
	double now = (double)clock_real_seconds();

	return (expires == NULL || json_number_value(expires) > now) &&
	       (from == NULL || json_number_value(from) <= now + CLOCKS_DIFFER_SECONDS);
}

/* An address that its owner has only claimed may be anybody's. Services say so in many ways, and
 * that it is verified in two. */
static bool is_unverified(const json_t *claims, const char *name)
{
	const json_t *verified = json_object_get(claims, "email_verified");
	const char *text = json_string_value(verified);

	return strcmp(name, "email") == 0 && verified != NULL && !json_is_true(verified) &&
	       (text == NULL || strcmp(text, "true") != 0);
}

const char *token_name(const json_t *claims, const struct users_options *o)
{
	if (!is_valid_now(claims) || !has_scope(claims, o->token_scope) ||
	    is_unverified(claims, o->token_name) ||
	    !has_value(json_object_get(claims, "iss"), o->token_issuer) ||
	    !has_value(json_object_get(claims, "aud"), o->token_audience))
		return NULL;
	return json_string_value(json_object_get(claims, o->token_name));
}

static uint64_t hash_claim(const json_t *claims, const char *name, uint64_t seed)
{
	const char *value = json_string_value(json_object_get(claims, name));

	return value == NULL ? seed : XXH64(value, strlen(value), seed);
}

/* Several clients can share a session of OpenID Connect. */
struct token_grant token_grant_of(const json_t *claims)
{
	double issued = json_number_value(json_object_get(claims, "iat"));
	uint64_t session = hash_claim(claims, "sid", 0);

	if (session != 0)
		session = hash_claim(claims, "client_id", hash_claim(claims, "azp", session));
	return (struct token_grant){ session, (int64_t)CLAMP(issued, 0, UINT32_MAX) };
}

static bool has_id(const struct token_keys *k, const char *id)
{
	cjose_err err;

	for (size_t i = 0; i < k->count; i++) {
		const char *one = cjose_jwk_get_kid(k->at[i], &err);
		if (one != NULL && strcmp(one, id) == 0)
			return true;
	}
	return false;
}

bool token_has_other_key(const struct token_keys *k, const char *token)
{
	cjose_err err;
	cjose_jws_t *jws = cjose_jws_import(token, strlen(token), &err);

	if (jws == NULL) /* it is no JSON Web Token */
		return false;
	const char *id = cjose_header_get(cjose_jws_get_protected(jws), CJOSE_HDR_KID, &err);
	bool other = k == NULL || id == NULL || !has_id(k, id);
	cjose_jws_release(jws);
	return other;
}

/* It has extensions that must be understood (RFC 7515 4.1.11), and here none is. */
static bool is_extended(cjose_jws_t *jws)
{
	return json_object_get((json_t *)cjose_jws_get_protected(jws), "crit") != NULL;
}

/* One that is for ever is for nobody. */
static char *name_of_payload(const cjose_jws_t *jws, const struct users_options *o,
			     struct token_grant *ret_grant)
{
	uint8_t *text = NULL;
	size_t bytes = 0;
	cjose_err err;

	if (!cjose_jws_get_plaintext(jws, &text, &bytes, &err))
		return NULL;
	json_t *claims = json_loadb((const char *)text, bytes, JSON_REJECT_DUPLICATES, NULL);
	bool ends = json_is_number(json_object_get(claims, "exp"));
	char *name = ends ? g_strdup(token_name(claims, o)) : NULL;
	*ret_grant = token_grant_of(claims);
	json_decref(claims);
	return name;
}

char *token_check(const struct token_keys *k, const struct users_options *o, const char *token,
		  struct token_grant *ret_grant)
{
	cjose_err err;
	bool right = false;

	for (size_t i = 0; !right && i < k->count; i++) {
		/* A check that failed leaves its mark, so each key begins anew. */
		cjose_jws_t *jws = cjose_jws_import(token, strlen(token), &err);
		char *name = NULL;

		if (jws == NULL || is_extended(jws)) {
			cjose_jws_release(jws);
			return NULL;
		}
		right = cjose_jws_verify(jws, k->at[i], &err);
		if (right)
			name = name_of_payload(jws, o, ret_grant);
		cjose_jws_release(jws);
		if (right)
			return name;
	}
	return NULL;
}
