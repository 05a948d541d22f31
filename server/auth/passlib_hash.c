#include "server/auth/passlib_hash.h"

#include "server/auth/hash_cost.h"
#include "storage/base/limits.h"

#include <crypt.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>

/* The fields between the dollar signs. */
enum field { FIELD_EMPTY, FIELD_METHOD, FIELD_PARAMETERS, FIELD_SALT, FIELD_DIGEST, FIELDS };
enum { BCRYPT_SALT_CHARACTERS = 22, BCRYPT_DIGEST_CHARACTERS = 31, BCRYPT_COST_MIN = 4 };

static const char ALPHABET[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
static const char MALFORMED[] = "the value is not a valid Passlib hash";

bool passlib_hash_is(const char *hash)
{
	return g_str_has_prefix(hash, "$bcrypt-sha256$") || g_str_has_prefix(hash, "$pbkdf2$") ||
	       g_str_has_prefix(hash, "$pbkdf2-sha256$") ||
	       g_str_has_prefix(hash, "$pbkdf2-sha512$");
}

/* Returns the fields for g_strfreev(), or NULL if the hash is malformed. */
static char **fields_of(const char *hash)
{
	char **fields = g_strsplit(hash, "$", FIELDS);

	if (g_strv_length(fields) == FIELDS &&
	    fields[FIELD_SALT][strspn(fields[FIELD_SALT], ALPHABET)] == '\0' &&
	    fields[FIELD_DIGEST][strspn(fields[FIELD_DIGEST], ALPHABET)] == '\0')
		return fields;
	g_strfreev(fields);
	return NULL;
}

static bool is_bcrypt(char *const *fields)
{
	return strcmp(fields[FIELD_METHOD], "bcrypt-sha256") == 0;
}

/* ---- bcrypt-sha256 ---- */

static bool uses_hmac(char *const *fields)
{
	return g_str_has_prefix(fields[FIELD_PARAMETERS], "v=2,t=2b,r=");
}

/* Returns the inner bcrypt hash in the format of crypt(3), for g_free(), or NULL if the fields are
 * malformed. The variants 2a and 2b agree on inputs as short as a digest. */
static char *inner_hash_of(char *const *fields)
{
	const char *parameters = fields[FIELD_PARAMETERS], *cost_text = NULL;
	guint64 cost = 0;

	if (uses_hmac(fields))
		cost_text = strrchr(parameters, '=');
	else if (g_str_has_prefix(parameters, "2a,") || g_str_has_prefix(parameters, "2b,"))
		cost_text = strchr(parameters, ',');
	if (cost_text == NULL ||
	    !g_ascii_string_to_unsigned(cost_text + 1, 10, BCRYPT_COST_MIN, 99, &cost, NULL) ||
	    strlen(fields[FIELD_SALT]) != BCRYPT_SALT_CHARACTERS ||
	    strlen(fields[FIELD_DIGEST]) != BCRYPT_DIGEST_CHARACTERS)
		return NULL;
	return g_strdup_printf("$2b$%02u$%s%s", (unsigned)cost, fields[FIELD_SALT],
			       fields[FIELD_DIGEST]);
}

static const char *bcrypt_sha256_fault(char *const *fields)
{
	char *inner = inner_hash_of(fields);
	const char *fault = inner == NULL ? MALFORMED : hash_cost_fault_crypt(inner);

	g_free(inner);
	return fault;
}

static bool check_bcrypt_sha256(char *const *fields, struct span password)
{
	const unsigned char *bytes = (const unsigned char *)password.at;
	unsigned char digest[SHA256_DIGEST_LENGTH], key[2 * SHA256_DIGEST_LENGTH];
	const unsigned char *made =
		uses_hmac(fields) ? HMAC(EVP_sha256(), fields[FIELD_SALT], BCRYPT_SALT_CHARACTERS,
					 bytes, password.bytes, digest, NULL)
				  : SHA256(bytes, password.bytes, digest);
	char *inner = made == NULL ? NULL : inner_hash_of(fields);

	if (inner == NULL)
		return false;
	struct crypt_data *data = g_new0(struct crypt_data, 1);

	(void)EVP_EncodeBlock(key, digest, sizeof(digest));
	const char *given = crypt_r((const char *)key, inner, data);
	bool matches = given != NULL && strlen(given) == strlen(inner) &&
		       CRYPTO_memcmp(given, inner, strlen(inner)) == 0;

	OPENSSL_cleanse(digest, sizeof(digest));
	OPENSSL_cleanse(key, sizeof(key));
	OPENSSL_cleanse(data, sizeof(*data));
	g_free(data);
	g_free(inner);
	return matches;
}

/* ---- PBKDF2 ---- */

static const EVP_MD *digest_of(char *const *fields)
{
	if (strcmp(fields[FIELD_METHOD], "pbkdf2") == 0)
		return EVP_sha1();
	return strcmp(fields[FIELD_METHOD], "pbkdf2-sha256") == 0 ? EVP_sha256() : EVP_sha512();
}

/* Decodes Passlib's base64, which has "." instead of "+" and no padding. For g_free(). */
static unsigned char *decode_field(const char *text, size_t *ret_bytes)
{
	static const char padding[] = "===";
	char *padded = g_strconcat(text, &padding[(strlen(text) + 3) % 4], NULL);
	unsigned char *bytes = g_base64_decode(g_strdelimit(padded, ".", '+'), ret_bytes);

	g_free(padded);
	return bytes;
}

/* Returns 0 if the number of rounds is malformed. */
static uint64_t rounds_of(char *const *fields)
{
	guint64 rounds = 0;

	(void)g_ascii_string_to_unsigned(fields[FIELD_PARAMETERS], 10, 1, UINT64_MAX, &rounds,
					 NULL);
	return rounds;
}

static const char *pbkdf2_fault(char *const *fields)
{
	size_t digest_bytes = 0;

	g_free(decode_field(fields[FIELD_DIGEST], &digest_bytes));
	if (rounds_of(fields) == 0 || digest_bytes != (size_t)EVP_MD_get_size(digest_of(fields)))
		return MALFORMED;
	return rounds_of(fields) > PASSWORD_HASH_ITERATIONS ? "the hash uses too many rounds"
							    : NULL;
}

static bool check_passlib_pbkdf2(char *const *fields, struct span password)
{
	unsigned char given[EVP_MAX_MD_SIZE];
	size_t salt_bytes = 0, digest_bytes = 0;
	unsigned char *salt = decode_field(fields[FIELD_SALT], &salt_bytes);
	unsigned char *digest = decode_field(fields[FIELD_DIGEST], &digest_bytes);
	bool matches = digest_bytes > 0 && digest_bytes <= sizeof(given) &&
		       PKCS5_PBKDF2_HMAC(password.at, (int)password.bytes, salt, (int)salt_bytes,
					 (int)rounds_of(fields), digest_of(fields),
					 (int)digest_bytes, given) == 1 &&
		       CRYPTO_memcmp(given, digest, digest_bytes) == 0;

	g_free(salt);
	g_free(digest);
	return matches;
}

/* ---- both ---- */

const char *passlib_hash_fault(const char *hash)
{
	char **fields = fields_of(hash);

	if (fields == NULL)
		return MALFORMED;
	const char *fault = is_bcrypt(fields) ? bcrypt_sha256_fault(fields) : pbkdf2_fault(fields);

	g_strfreev(fields);
	return fault;
}

bool passlib_hash_check(const char *hash, struct span password)
{
	char **fields = fields_of(hash);

	if (fields == NULL)
		return false;
	bool matches = is_bcrypt(fields) ? check_bcrypt_sha256(fields, password)
					 : check_passlib_pbkdf2(fields, password);

	g_strfreev(fields);
	return matches;
}
