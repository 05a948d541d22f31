/* token.c: whom an access token is for: a JSON Web Token (RFC 7519) that is signed with a key which
 * we know, or the answer of an introspection. libcjose takes a key only for algorithms of its own
 * kind, so a public key is never taken for the secret of an HMAC. */
#include "server/users/users_private.h"
#include "storage/base/base64.h"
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

enum { KEYS_MAX = 64, NUMBER_BYTES = 1024 };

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
		buf_printf(why,
			   "%s contains no key: expected a JWK, a JWKS or a public key in "
			   "PEM; " TOKEN_KEY_KINDS,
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

bool token_refuse(struct token_fault *f, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (!f->is_final)
		(void)g_vsnprintf(f->text, sizeof(f->text), format, args);
	va_end(args);
	return false;
}

const char *token_shown(const json_t *value, char ret[static TOKEN_SHOWN_BYTES])
{
	const char *text =
		json_string_value(json_is_array(value) ? json_array_get(value, 0) : value);

	(void)g_strlcpy(ret, text == NULL ? "missing" : text, TOKEN_SHOWN_BYTES);
	for (char *c = ret; *c != '\0'; c++)
		if (!g_ascii_isprint(*c))
			*c = '?';
	return ret;
}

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

/* The claim is a list, or a string of words (RFC 8693 4.2). */
static bool has_word(const json_t *claim, const char *wanted)
{
	if (!json_is_string(claim))
		return has_value(claim, wanted);
	char **all = g_strsplit(json_string_value(claim), " ", -1);
	bool has = g_strv_contains((const char *const *)all, wanted);

	g_strfreev(all);
	return has;
}

bool token_check_issuer(const json_t *issuer, const struct token_rules *rules,
			struct token_fault *f)
{
	char shown[TOKEN_SHOWN_BYTES];

	if (has_value(issuer, rules->issuer))
		return true;
	const char *given = json_is_string(issuer) ? json_string_value(issuer) : "";
	size_t ours = strlen(rules->issuer), theirs = strlen(given), common = MIN(ours, theirs);

	if (strncmp(given, rules->issuer, common) == 0 &&
	    strcmp((ours < theirs ? given : rules->issuer) + common, "/") == 0)
		return token_refuse(f, "the issuer (iss) differs by its final slash; %s %s.issuer",
				    ours < theirs ? "add the slash to" : "remove the slash from",
				    rules->section);
	return token_refuse(f, "the issuer (iss) is %s, which differs from %s.issuer",
			    token_shown(issuer, shown), rules->section);
}

bool token_check_claims(const json_t *claims, const struct token_rules *rules,
			struct token_fault *f)
{
	const json_t *expires = json_object_get(claims, "exp");
	const json_t *audience = json_object_get(claims, "aud");
	double now = (double)clock_real_seconds();
	char shown[TOKEN_SHOWN_BYTES];

	if (expires != NULL && json_number_value(expires) <= now)
		return token_refuse(f, "the token has expired (exp)");
	if (json_number_value(json_object_get(claims, "nbf")) > now + TOKEN_CLOCKS_DIFFER_SECONDS)
		return token_refuse(f, "the token is not valid yet (nbf); compare the clocks");
	if (!token_check_issuer(json_object_get(claims, "iss"), rules, f))
		return false;
	if (!has_value(audience, rules->audience))
		return token_refuse(f, "the audience (aud) is %s, and must include %s",
				    token_shown(audience, shown), rules->audience);
	/* Entra ID and Okta use `scp`. */
	if (rules->scope != NULL && !has_word(json_object_get(claims, "scope"), rules->scope) &&
	    !has_word(json_object_get(claims, "scp"), rules->scope))
		return token_refuse(f, "the token lacks the scope %s (scope or scp)", rules->scope);
	return true;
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

const char *token_account(const json_t *claims, const struct token_rules *rules,
			  struct token_fault *f)
{
	const char *name = json_string_value(json_object_get(claims, rules->name));

	if (name == NULL)
		(void)token_refuse(f,
				   "the claim %s is missing; have the provider add it, or change "
				   "%s.account-claim",
				   rules->name, rules->section);
	else if (is_unverified(claims, rules->name))
		(void)token_refuse(
			f,
			"email_verified is not true; if users cannot change their addresses, "
			"have the provider send true (in authentik, with a scope mapping), or "
			"change %s.account-claim",
			rules->section);
	else
		return name;
	return NULL;
}

const char *token_name(const json_t *claims, const struct users_options *o, struct token_fault *f)
{
	const struct token_rules rules = { "oauth", o->token_issuer, o->token_audience,
					   o->token_scope, o->token_name };
	const char *name =
		token_check_claims(claims, &rules, f) ? token_account(claims, &rules, f) : NULL;

	f->is_final = f->is_final || name == NULL;
	return name;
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

/* Returns the token's header for json_decref(), or NULL if it is no JSON Web Token. libcjose does
 * not import a token whose algorithm it lacks. */
static json_t *header_of(const char *token)
{
	const char *dot = strchr(token, '.');
	struct buf text = { 0 };
	json_t *header = NULL;

	if (dot != NULL && dot != token &&
	    base64url_take(span_of(token, (size_t)(dot - token)), &text) == OK)
		header = json_loadb(text.at, text.bytes, 0, NULL);
	buf_free(&text);
	return header;
}

static bool is_signed_with(const json_t *header, const char *prefix)
{
	const char *algorithm = json_string_value(json_object_get(header, "alg"));

	return algorithm != NULL && g_str_has_prefix(algorithm, prefix);
}

bool token_has_other_key(const struct token_keys *k, const char *token)
{
	cjose_err err;
	cjose_jws_t *jws = cjose_jws_import(token, strlen(token), &err);

	if (jws == NULL) /* it is no JSON Web Token */
		return false;
	cjose_header_t *header = cjose_jws_get_protected(jws);
	const char *id = cjose_header_get(header, CJOSE_HDR_KID, &err);
	bool other = (k == NULL || id == NULL || !has_id(k, id)) &&
		     !is_signed_with((json_t *)header, "Ed");
	cjose_jws_release(jws);
	return other;
}

static void explain_signature(const struct token_keys *k, const json_t *header,
			      struct token_fault *f)
{
	const json_t *algorithm = json_object_get(header, "alg");
	const char *id = json_string_value(json_object_get(header, "kid"));

	if (!json_is_string(algorithm))
		(void)token_refuse(f, "the token is not a JSON Web Token");
	else if (is_signed_with(header, "Ed"))
		(void)token_refuse(f,
				   "the token is signed with EdDSA, which is not supported; have "
				   "the provider sign with RS256 or ES256");
	else if (is_signed_with(header, "HS"))
		(void)token_refuse(f,
				   "the token is signed with an unknown shared secret (HMAC); have "
				   "the provider sign with RS256 or ES256");
	else if (is_signed_with(header, "none"))
		(void)token_refuse(f, "the token has no signature");
	else if (k == NULL || (id != NULL && !has_id(k, id)))
		(void)token_refuse(f, "the signature is from an unknown key (kid)");
	else
		(void)token_refuse(f, "the signature matches no known key");
}

/* Returns the token for cjose_jws_release(), or NULL if none of the keys has signed it. */
static cjose_jws_t *import_verified(const struct token_keys *k, const char *token)
{
	cjose_err err;

	for (size_t i = 0; k != NULL && i < k->count; i++) {
		/* A check that failed leaves its mark, so each key starts again. */
		cjose_jws_t *jws = cjose_jws_import(token, strlen(token), &err);

		if (jws == NULL || cjose_jws_verify(jws, k->at[i], &err))
			return jws;
		cjose_jws_release(jws);
	}
	return NULL;
}

json_t *token_verify(const struct token_keys *k, const char *token, struct token_fault *f)
{
	json_t *header = header_of(token), *claims = NULL;
	cjose_jws_t *jws = import_verified(k, token);
	uint8_t *text = NULL;
	size_t bytes = 0;
	cjose_err err;

	if (jws == NULL || header == NULL)
		explain_signature(k, header, f);
	else if (json_object_get(header, "crit") != NULL) /* RFC 7515 4.1.11 */
		(void)token_refuse(f, "the token requires an unsupported extension (crit)");
	else if (!cjose_jws_get_plaintext(jws, &text, &bytes, &err) ||
		 (claims = json_loadb((const char *)text, bytes, JSON_REJECT_DUPLICATES, NULL)) ==
			 NULL)
		(void)token_refuse(f, "the token's claims are not valid JSON");
	if (claims != NULL && !json_is_number(json_object_get(claims, "exp"))) {
		(void)token_refuse(f, "the token has no time of expiry (exp)");
		json_decref(g_steal_pointer(&claims));
	}
	cjose_jws_release(jws);
	json_decref(header);
	return claims;
}

char *token_check(const struct token_keys *k, const struct users_options *o, const char *token,
		  struct users_answer *ret)
{
	json_t *claims = token_verify(k, token, &ret->fault);

	if (claims == NULL)
		return NULL;
	char *name = g_strdup(token_name(claims, o, &ret->fault));

	ret->grant = token_grant_of(claims);
	json_decref(claims);
	return name;
}
