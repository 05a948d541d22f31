/* Access tokens: the messages that bring them, and JSON Web Tokens, right and forged. */
#include "server/auth/bearer.h"
#include "server/users/users_private.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"

#include <check.h>
#include <cjose/cjose.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- messages ---- */

static const char *parsed(bool xoauth2, const char *text, size_t bytes)
{
	static char both[200];
	struct buf name = { 0 }, token = { 0 };
	int rc = bearer_parse(xoauth2, span_of(text, bytes), &name, &token);

	(void)snprintf(both, sizeof(both), "%.*s %.*s", (int)name.bytes, name.at, (int)token.bytes,
		       token.at);
	buf_free(&name);
	buf_free(&token);
	return rc == OK ? both : "bad";
}
#define PARSED(xoauth2, text) parsed(xoauth2, text, sizeof(text) - 1)

START_TEST(messages_are_taken_apart)
{
	ck_assert_str_eq(PARSED(true, "user=joe@x\1auth=Bearer abc.d\1\1"), "joe@x abc.d");
	ck_assert_str_eq(PARSED(true, "user=joe\1auth=bearer abc\1\1"), "joe abc");
	ck_assert_str_eq(PARSED(false, "n,a=joe@x,\1host=h\1port=143\1auth=Bearer abc\1\1"),
			 "joe@x abc");
	ck_assert_str_eq(PARSED(false, "n,a=a=2Cb=3D,\1auth=Bearer abc\1\1"), "a,b= abc");
	ck_assert_str_eq(PARSED(false, "n,,\1auth=Bearer abc\1\1"), " abc");
}
END_TEST

START_TEST(bad_messages)
{
	ck_assert_str_eq(PARSED(true, ""), "bad");
	ck_assert_str_eq(PARSED(true, "\1"), "bad");
	ck_assert_str_eq(PARSED(true, "user=joe\1auth=Bearer abc\1"), "bad");
	ck_assert_str_eq(PARSED(true, "user=joe\1auth=Bearer abc\1\1x"), "bad");
	ck_assert_str_eq(PARSED(true, "user=\1auth=Bearer abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(true, "user=joe\1auth=Basic abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(true, "user=joe\1auth=Bearer \1\1"), "bad");
	ck_assert_str_eq(PARSED(true, "user=j\0e\1auth=Bearer abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(true, "n,,\1auth=Bearer abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(false, "user=joe\1auth=Bearer abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(false, "n\1auth=Bearer abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(false, "n,a=a=2,\1auth=Bearer abc\1\1"), "bad");
	ck_assert_str_eq(PARSED(false, "n,a=a=,\1auth=Bearer abc\1\1"), "bad");
}
END_TEST

/* ---- JSON Web Tokens ---- */

static struct token_keys *keys;
static struct users_answer answer;
static cjose_jwk_t *signer, *stranger, *public_as_secret;
static const struct users_options options = { .token_issuer = "https://login.example",
					      .token_audience = "mail",
					      .token_scope = "imap",
					      .token_name = "email" };

/* A file with the public key in PEM, as operators have it. */
static void make_keys(void)
{
	char path[] = "/tmp/test_token-XXXXXX";
	struct buf why = { 0 };
	cjose_err err;
	int fd = mkstemp(path);
	EVP_PKEY *pair = EVP_RSA_gen(2048);
	BIO *out = BIO_new(BIO_s_mem());
	char *pem;

	ck_assert_int_eq(PEM_write_bio_PUBKEY(out, pair), 1);
	long n = BIO_get_mem_data(out, &pem);
	ck_assert_int_eq(write(fd, pem, (size_t)n), n);
	(void)close(fd);
	ck_assert_int_eq(token_keys_load(path, &keys, &why), OK);
	(void)unlink(path);
	public_as_secret = cjose_jwk_create_oct_spec((const uint8_t *)pem, (size_t)n, &err);
	BIO_free(out);

	uint8_t at[3][512];
	size_t bytes[3];
	static const char *const names[] = { "n", "e", "d" };
	for (int i = 0; i < 3; i++) {
		BIGNUM *b = NULL;
		ck_assert_int_eq(EVP_PKEY_get_bn_param(pair, names[i], &b), 1);
		bytes[i] = (size_t)BN_bn2bin(b, at[i]);
		BN_free(b);
	}
	cjose_jwk_rsa_keyspec spec = { .n = at[0],
				       .nlen = bytes[0],
				       .e = at[1],
				       .elen = bytes[1],
				       .d = at[2],
				       .dlen = bytes[2] };
	signer = cjose_jwk_create_RSA_spec(&spec, &err);
	stranger = cjose_jwk_create_RSA_random(2048, at[1], bytes[1], &err);
	ck_assert(signer != NULL && stranger != NULL && public_as_secret != NULL);
	EVP_PKEY_free(pair);
}

static void free_keys(void)
{
	token_keys_free(&keys);
	cjose_jwk_release(signer);
	cjose_jwk_release(stranger);
	cjose_jwk_release(public_as_secret);
}

static const char *critical; /* an extension that a token has; NULL: it has none */

/* Whose it is, or "". `claims` without braces; "exp" comes from `seconds`, 0: it has none. */
static const char *owner(const cjose_jwk_t *key, const char *alg, const char *claims, int seconds)
{
	static char name[100];
	char text[500], exp[50] = "";
	const char *token;
	cjose_err err;

	if (seconds != 0)
		(void)snprintf(exp, sizeof(exp), ",\"exp\":%lld",
			       (long long)clock_real_seconds() + seconds);
	int n = snprintf(text, sizeof(text), "{%s%s}", claims, exp);
	cjose_header_t *header = cjose_header_new(&err);
	ck_assert(cjose_header_set(header, CJOSE_HDR_ALG, alg, &err));
	if (critical != NULL)
		json_object_set_new((json_t *)header, "crit", json_pack("[s]", critical));
	cjose_jws_t *jws = cjose_jws_sign(key, header, (const uint8_t *)text, (size_t)n, &err);
	ck_assert_ptr_nonnull(jws);
	ck_assert(cjose_jws_export(jws, &token, &err));
	answer.fault.is_final = false;
	char *found = token_check(keys, &options, token, &answer);
	(void)snprintf(name, sizeof(name), "%s", found == NULL ? "" : found);
	free(found);
	cjose_jws_release(jws);
	cjose_header_release(header);
	return name;
}

#define CLAIMS \
	"\"iss\":\"https://login.example\",\"aud\":[\"x\",\"mail\"],\"scope\":\"a imap\"," \
	"\"email\":\"joe@x\""

START_TEST(signed_tokens)
{
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS, 60), "joe@x");
	ck_assert_str_eq(owner(signer, "PS256", CLAIMS, 60), "joe@x");
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS, -1), "");
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS, 0), "");
	ck_assert_str_eq(owner(signer, "RS256", "\"email\":\"joe@x\"", 60), "");
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS ",\"email_verified\":true", 60), "joe@x");
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS ",\"email_verified\":\"true\"", 60),
			 "joe@x");
	static const char *const unverified[] = { "false",    "\"false\"", "\"False\"",
						  "\"TRUE\"", "\"\"",      "0",
						  "1",        "null",      "[true]" };
	for (size_t i = 0; i < sizeof(unverified) / sizeof(unverified[0]); i++) {
		char claims[300];
		(void)snprintf(claims, sizeof(claims), "%s,\"email_verified\":%s", CLAIMS,
			       unverified[i]);
		ck_assert_str_eq(owner(signer, "RS256", claims, 60), "");
	}
	ck_assert_str_eq(owner(stranger, "RS256", CLAIMS, 60), "");
	/* The secret of an HMAC is no public key. */
	ck_assert_str_eq(owner(public_as_secret, "HS256", CLAIMS, 60), "");
}
END_TEST

START_TEST(extensions_that_must_be_understood)
{
	critical = "exp";
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS, 60), "");
	critical = NULL;
	ck_assert_str_eq(owner(signer, "RS256", CLAIMS, 60), "joe@x");
}
END_TEST

START_TEST(no_tokens)
{
	/* {"alg":"none"}.{"email":"joe@x","exp":9999999999}. */
	ck_assert_ptr_null(token_check(
		keys, &options,
		"eyJhbGciOiJub25lIn0.eyJlbWFpbCI6ImpvZUB4IiwiZXhwIjo5OTk5OTk5OTk5fQ.", &answer));
	ck_assert_ptr_null(token_check(keys, &options, "", &answer));
	ck_assert_ptr_null(token_check(keys, &options, "a.b.c", &answer));
	ck_assert_ptr_null(token_check(keys, &options, "opaque", &answer));
}
END_TEST

/* As a service may publish them by mistake, or somebody who is not that service. */
START_TEST(odd_lists_of_keys)
{
	static const char *const odd[] = {
		"",
		"<html>",
		"[]",
		"{}",
		"[{\"kty\":\"RSA\"}]",
		"{\"keys\":7}",
		"{\"keys\":{\"kty\":\"RSA\"}}",
		"{\"keys\":[1,null,[],\"x\",{}]}",
		"{\"keys\":[{\"kty\":7},{\"kty\":\"RSA\"},{\"kty\":\"EC\"},{\"kty\":\"oct\"}]}",
		"{\"kty\":\"RSA\",\"n\":\"\",\"e\":\"\"}",
		"{\"kty\":\"RSA\",\"n\":7,\"e\":\"AQAB\"}",
		"{\"kty\":\"RSA\",\"n\":\"***\",\"e\":\"AQAB\"}",
		"{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AQ\",\"y\":\"AQ\"}",
		"{\"kty\":\"EC\",\"crv\":\"P-999\",\"x\":\"AQ\",\"y\":\"AQ\"}",
		"{\"kty\":\"oct\",\"k\":\"c2VjcmV0\"}",
	};

	for (size_t i = 0; i < sizeof(odd) / sizeof(odd[0]); i++) {
		struct token_keys *found = token_keys_take(span_str(odd[i]), true);

		ck_assert_msg(found == NULL, "%s", odd[i]);
		token_keys_free(&found);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("token");
	TCase *messages = tcase_create("messages"), *tokens = tcase_create("tokens");

	tcase_add_test(messages, messages_are_taken_apart);
	tcase_add_test(messages, bad_messages);
	tcase_set_timeout(tokens, 120);
	tcase_add_unchecked_fixture(tokens, make_keys, free_keys);
	tcase_add_test(tokens, signed_tokens);
	tcase_add_test(tokens, extensions_that_must_be_understood);
	tcase_add_test(tokens, no_tokens);
	tcase_add_test(tokens, odd_lists_of_keys);
	suite_add_tcase(s, messages);
	suite_add_tcase(s, tokens);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
