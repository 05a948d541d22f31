#include "server/auth/password_hash.h"

#include "server/auth/hash_cost.h"
#include "server/auth/passlib_hash.h"
#include "storage/base/base64.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/wipe.h"

#include <argon2.h>
#include <crypt.h>
#include <glib.h>
#include <nettle/md5.h>
#include <nettle/pbkdf2.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdlib.h>

enum kind {
	KIND_PLAIN,
	KIND_CRYPT,
	KIND_DIGEST,
	KIND_SALTED,
	KIND_ARGON2,
	KIND_PBKDF2,
	KIND_SCRAM,
	KIND_CRAM_MD5,
	KIND_PASSLIB,
};

struct scheme {
	const char *name;
	enum kind kind;
	const EVP_MD *(*md)(void); /* DIGEST, SALTED, CRAM_MD5 */
	const char *begins;        /* CRYPT, ARGON2: what the hash has to begin with; may be NULL */
};

static const struct scheme schemes[] = {
	{ "PLAIN", KIND_PLAIN, NULL, NULL },
	{ "CLEAR", KIND_PLAIN, NULL, NULL },
	{ "CLEARTEXT", KIND_PLAIN, NULL, NULL },
	{ "CRYPT", KIND_CRYPT, NULL, NULL },
	{ "DES-CRYPT", KIND_CRYPT, NULL, NULL },
	{ "MD5", KIND_CRYPT, NULL, "$1$" }, /* as Dovecot has it */
	{ "MD5-CRYPT", KIND_CRYPT, NULL, "$1$" },
	{ "BLF-CRYPT", KIND_CRYPT, NULL, "$2" },
	{ "SHA256-CRYPT", KIND_CRYPT, NULL, "$5$" },
	{ "SHA512-CRYPT", KIND_CRYPT, NULL, "$6$" },
	{ "ARGON2I", KIND_ARGON2, NULL, "$argon2i$" },
	{ "ARGON2ID", KIND_ARGON2, NULL, "$argon2id$" },
	{ "SHA", KIND_DIGEST, EVP_sha1, NULL },
	{ "SHA1", KIND_DIGEST, EVP_sha1, NULL },
	{ "SHA256", KIND_DIGEST, EVP_sha256, NULL },
	{ "SHA512", KIND_DIGEST, EVP_sha512, NULL },
	{ "PLAIN-MD5", KIND_DIGEST, EVP_md5, NULL },
	{ "LDAP-MD5", KIND_DIGEST, EVP_md5, NULL },
	{ "SSHA", KIND_SALTED, EVP_sha1, NULL },
	{ "SSHA256", KIND_SALTED, EVP_sha256, NULL },
	{ "SSHA512", KIND_SALTED, EVP_sha512, NULL },
	{ "SMD5", KIND_SALTED, EVP_md5, NULL },
	{ "PBKDF2", KIND_PBKDF2, NULL, "$1$" },
	{ "SCRAM-SHA-1", KIND_SCRAM, NULL, NULL },
	{ "SCRAM-SHA-256", KIND_SCRAM, NULL, NULL },
	{ "CRAM-MD5", KIND_CRAM_MD5, EVP_md5, NULL },
	{ "HMAC-MD5", KIND_CRAM_MD5, EVP_md5, NULL },
	{ "ARGON2", KIND_ARGON2, NULL, "$argon2id$" },
};
static const struct scheme passlib = { "", KIND_PASSLIB, NULL, NULL };
enum { SCHEMES = sizeof(schemes) / sizeof(schemes[0]), PBKDF2_KEY_BYTES = 20, SALT_BYTES = 16 };

/* A hash, taken apart. */
struct parsed {
	const struct scheme *scheme;
	struct buf value; /* decoded if it was said how; with a NUL behind that does not count */
	bool decoded;
	bool is_inferred; /* the value names the scheme, and the prefix is missing or less exact */
};

/* ---- taking it apart ---- */

static int hex_take(struct span text, struct buf *out)
{
	if (text.bytes % 2 != 0)
		return ERR_BAD_INPUT;
	for (size_t i = 0; i < text.bytes; i += 2) {
		int high = g_ascii_xdigit_value(text.at[i]);
		int low = g_ascii_xdigit_value(text.at[i + 1]);

		if (high < 0 || low < 0)
			return ERR_BAD_INPUT;
		buf_putc(out, (char)(high << 4 | low));
	}
	return OK;
}

static const struct scheme *scheme_of(struct span name)
{
	for (size_t i = 0; i < SCHEMES; i++)
		if (span_is(name, schemes[i].name))
			return &schemes[i];
	return NULL;
}

/* Split "SSHA.b64" at its dot. */
static struct span take_encoding(struct span *name)
{
	const char *dot = name->bytes == 0 ? NULL : memchr(name->at, '.', name->bytes);

	if (dot == NULL)
		return span_str("");
	size_t n = (size_t)(dot - name->at);
	struct span encoding = span_of(dot + 1, name->bytes - n - 1);
	name->bytes = n;
	return encoding;
}

static const char *decode(struct parsed *p, struct span encoding, struct span text)
{
	int rc = OK;

	p->decoded = encoding.bytes != 0;
	if (span_is(encoding, "hex"))
		rc = hex_take(text, &p->value);
	else if (span_is(encoding, "b64") || span_is(encoding, "base64"))
		rc = base64_take(text, &p->value);
	else if (encoding.bytes == 0)
		buf_put_span(&p->value, text);
	else
		return "the encoding suffix of the hash scheme must be .b64 or .hex";
	buf_putc(&p->value, '\0');
	p->value.bytes--;
	return rc == OK
		       ? NULL
		       : "the hash is not in the encoding that its scheme specifies (.b64 or .hex)";
}

static void infer_scheme(struct parsed *p)
{
	const struct scheme *named = p->scheme;
	bool is_open = strcmp(named->name, "CRYPT") == 0 || strcmp(named->name, "ARGON2") == 0;

	if ((named->kind == KIND_CRYPT || named->kind == KIND_PBKDF2) &&
	    passlib_hash_is(p->value.at))
		p->scheme = &passlib;
	else if (is_open && g_str_has_prefix(p->value.at, "$argon2id$"))
		p->scheme = scheme_of(span_str("ARGON2ID"));
	else if (is_open && g_str_has_prefix(p->value.at, "$argon2i$"))
		p->scheme = scheme_of(span_str("ARGON2I"));
	p->is_inferred = p->scheme != named;
}

/* On NULL `ret` owns memory: release(). Else it says what is wrong. */
static const char *parse(struct span hash, struct parsed *ret)
{
	const char *end =
		hash.bytes == 0 || hash.at[0] != '{' ? NULL : memchr(hash.at, '}', hash.bytes);
	struct span name = span_str("CRYPT"), encoding = span_str("");

	*ret = (struct parsed){ 0 };
	if (hash.bytes == 0)
		return "the hash is empty";
	if (hash.bytes > PASSWORD_HASH_MAX_BYTES)
		return "the hash is too long";
	if (end != NULL) {
		name = span_of(hash.at + 1, (size_t)(end - hash.at) - 1);
		encoding = take_encoding(&name);
		hash = span_of(end + 1, hash.bytes - (size_t)(end + 1 - hash.at));
	}
	ret->scheme = scheme_of(name);
	if (ret->scheme == NULL)
		return "the hash scheme is not supported";
	const char *why = decode(ret, encoding, hash);

	if (why == NULL)
		infer_scheme(ret);
	return why;
}

static void release(struct parsed *p)
{
	buf_wipe(&p->value);
}

/* ---- digests ---- */

/* The digest, and behind it the salt if there is one. Without a word on how they are written the
 * length says it. */
static int take_digest(const struct parsed *p, struct buf *ret)
{
	bool is_salted = p->scheme->kind == KIND_SALTED;
	size_t digests = p->scheme->kind == KIND_CRAM_MD5 ? 2 : 1;
	size_t n = digests * (size_t)EVP_MD_get_size(p->scheme->md());
	int rc = OK;

	if (p->decoded)
		buf_put_span(ret, buf_span(&p->value));
	else if (!is_salted && p->value.bytes == 2 * n)
		rc = hex_take(buf_span(&p->value), ret);
	else
		rc = base64_take(buf_span(&p->value), ret);
	if (rc == OK && (ret->bytes < n || (!is_salted && ret->bytes != n)))
		rc = ERR_BAD_INPUT;
	return rc;
}

static bool check_digest(const struct parsed *p, struct span password)
{
	const EVP_MD *md = p->scheme->md();
	size_t n = (size_t)EVP_MD_get_size(md);
	unsigned char given[EVP_MAX_MD_SIZE];
	struct buf raw = { 0 };
	struct buf text = { 0 };
	bool same = false;

	if (take_digest(p, &raw) == OK) {
		buf_put_span(&text, password);
		buf_put(&text, raw.at + n, raw.bytes - n);
		same = EVP_Digest(text.at, text.bytes, given, NULL, md, NULL) == 1 &&
		       CRYPTO_memcmp(given, raw.at, n) == 0;
	}
	buf_free(&raw);
	buf_wipe(&text);
	return same;
}

/* ---- CRAM-MD5: the states of MD5 after the outer and the inner key block of HMAC ---- */

static void put_hmac_state(const uint8_t key[static MD5_BLOCK_SIZE], uint8_t pad,
			   uint8_t out[static MD5_DIGEST_SIZE])
{
	uint8_t block[MD5_BLOCK_SIZE];
	struct md5_ctx md5;

	for (size_t i = 0; i < sizeof(block); i++)
		block[i] = key[i] ^ pad;
	md5_init(&md5);
	md5_update(&md5, sizeof(block), block);
	for (size_t i = 0; i < MD5_DIGEST_SIZE; i++)
		out[i] = (uint8_t)(md5.state[i / 4] >> (8 * (i % 4)));
	OPENSSL_cleanse(block, sizeof(block));
	OPENSSL_cleanse(&md5, sizeof(md5));
}

static bool check_cram_md5(const struct parsed *p, struct span password)
{
	enum { OUTER_PAD = 0x5c, INNER_PAD = 0x36 }; /* RFC 2104 */
	uint8_t key[MD5_BLOCK_SIZE] = { 0 }, given[2 * MD5_DIGEST_SIZE];
	struct buf raw = { 0 };

	if (password.bytes <= sizeof(key))
		memcpy(key, password.at, password.bytes);
	else if (EVP_Digest(password.at, password.bytes, key, NULL, EVP_md5(), NULL) != 1)
		return false;
	put_hmac_state(key, OUTER_PAD, given);
	put_hmac_state(key, INNER_PAD, given + MD5_DIGEST_SIZE);
	bool same = take_digest(p, &raw) == OK && CRYPTO_memcmp(given, raw.at, sizeof(given)) == 0;

	OPENSSL_cleanse(key, sizeof(key));
	OPENSSL_cleanse(given, sizeof(given));
	buf_wipe(&raw);
	return same;
}

/* ---- crypt(3) ---- */

static const char *crypt_fault(const char *hash)
{
	if (*hash == '!' || *hash == '*')
		return "the hash marks the account as locked on the source system";
	int known = crypt_checksalt(hash);
	if (known == CRYPT_SALT_INVALID || known == CRYPT_SALT_METHOD_DISABLED ||
	    (*hash != '$' && strlen(hash) != 13))
		return "the hash is not in a format that crypt(3) supports";
	return *hash == '$' ? hash_cost_fault_crypt(hash) : NULL;
}

static bool check_crypt(const char *hash, const char *password)
{
	struct crypt_data *data = mem_zalloc(1, sizeof(*data));

	const char *given = crypt_r(password, hash, data);
	size_t n = strlen(hash);
	bool same = given != NULL && strlen(given) == n && CRYPTO_memcmp(given, hash, n) == 0;
	OPENSSL_cleanse(data, sizeof(*data));
	free(data);
	return same;
}

/* ---- PBKDF2: "$1$salt$rounds$hex" ---- */

struct pbkdf2 {
	struct span salt;
	unsigned long rounds;
	struct buf key;
};

static int take_pbkdf2(const char *hash, struct pbkdf2 *ret)
{
	const char *salt = hash + 3; /* behind "$1$" */
	const char *rounds = strchr(salt, '$');
	const char *key = rounds == NULL ? NULL : strchr(rounds + 1, '$');

	*ret = (struct pbkdf2){ 0 };
	if (key == NULL)
		return ERR_BAD_INPUT;
	ret->salt = span_of(salt, (size_t)(rounds - salt));
	ret->rounds = strtoul(rounds + 1, NULL, 10);
	if (ret->rounds == 0 || ret->rounds > PASSWORD_HASH_ITERATIONS)
		return ERR_BAD_INPUT;
	int rc = hex_take(span_str(key + 1), &ret->key);
	return rc == OK && ret->key.bytes != PBKDF2_KEY_BYTES ? ERR_BAD_INPUT : rc;
}

static bool check_pbkdf2(const char *hash, struct span password)
{
	unsigned char given[PBKDF2_KEY_BYTES];
	struct pbkdf2 p;
	bool same = take_pbkdf2(hash, &p) == OK;

	if (same) {
		pbkdf2_hmac_sha1(password.bytes, (const uint8_t *)password.at, (unsigned)p.rounds,
				 p.salt.bytes, (const uint8_t *)p.salt.at, sizeof(given), given);
		same = CRYPTO_memcmp(given, p.key.at, sizeof(given)) == 0;
	}
	buf_free(&p.key);
	return same;
}

/* ---- SCRAM: "rounds,salt,stored key,server key" ---- */

static struct span next_field(struct span *rest)
{
	const char *comma = rest->bytes == 0 ? NULL : memchr(rest->at, ',', rest->bytes);
	size_t n = comma == NULL ? rest->bytes : (size_t)(comma - rest->at);
	struct span field = span_of(rest->at, n);

	*rest = comma == NULL ? span_str("") : span_of(comma + 1, rest->bytes - n - 1);
	return field;
}

/* True: it has `least` to `most` bytes. */
static bool take_bytes(struct span text, uint8_t *to, size_t least, size_t most, size_t *ret)
{
	struct buf raw = { 0 };
	bool good = base64_take(text, &raw) == OK && raw.bytes >= least && raw.bytes <= most;

	if (good) {
		memcpy(to, raw.at, raw.bytes);
		*ret = raw.bytes;
	}
	buf_free(&raw);
	return good;
}

static bool take_scram(const struct parsed *p, struct scram_verifier *ret)
{
	struct span rest = buf_span(&p->value);
	struct scram_verifier v = { .hash = span_is(span_str(p->scheme->name), "SCRAM-SHA-1")
						    ? SCRAM_SHA_1
						    : SCRAM_SHA_256 };
	size_t n = scram_key_bytes(v.hash), got;
	unsigned long iterations = strtoul(next_field(&rest).at, NULL, 10); /* a NUL is behind it */

	if (iterations == 0 || iterations > SCRAM_ITERATIONS_MAX ||
	    !take_bytes(next_field(&rest), v.salt, 1, sizeof(v.salt), &v.salt_bytes) ||
	    !take_bytes(next_field(&rest), v.stored_key, n, n, &got) ||
	    !take_bytes(next_field(&rest), v.server_key, n, n, &got) || rest.bytes != 0)
		return false;
	v.iterations = (uint32_t)iterations;
	*ret = v;
	return true;
}

/* ---- all of them ---- */

static const char *value_fault(const struct parsed *p)
{
	struct scram_verifier v;
	struct pbkdf2 pbkdf2;
	struct buf raw = { 0 };
	const char *why = NULL;

	switch (p->scheme->kind) {
	case KIND_PLAIN: return p->value.bytes == 0 ? "the hash is empty" : NULL;
	case KIND_CRYPT: return crypt_fault(p->value.at);
	case KIND_ARGON2: return hash_cost_fault_argon2(p->value.at);
	case KIND_SCRAM:
		return take_scram(p, &v) ? NULL : "the value is not a valid SCRAM verifier";
	case KIND_PBKDF2:
		why = take_pbkdf2(p->value.at, &pbkdf2) == OK
			      ? NULL
			      : "the value is not a valid PBKDF2 hash";
		buf_free(&pbkdf2.key);
		return why;
	case KIND_PASSLIB: return passlib_hash_fault(p->value.at);
	case KIND_CRAM_MD5:
	case KIND_DIGEST:
	case KIND_SALTED: break;
	}
	why = take_digest(p, &raw) == OK ? NULL : "the hash has the wrong length for its scheme";
	buf_free(&raw);
	return why;
}

const char *password_hash_fault(struct span hash)
{
	struct parsed p;
	const char *why = parse(hash, &p);

	if (why == NULL && strlen(p.value.at) != p.value.bytes && p.scheme->md == NULL)
		why = "the hash contains a NUL character";
	if (why == NULL && p.scheme->begins != NULL &&
	    strncmp(p.value.at, p.scheme->begins, strlen(p.scheme->begins)) != 0)
		why = "the hash does not match the scheme that its prefix names";
	if (why == NULL)
		why = value_fault(&p);
	release(&p);
	return why;
}

static bool check(const struct parsed *p, const char *password)
{
	struct scram_verifier v;
	size_t n = strlen(password);

	switch (p->scheme->kind) {
	case KIND_PLAIN: return n == p->value.bytes && CRYPTO_memcmp(password, p->value.at, n) == 0;
	case KIND_CRYPT: return check_crypt(p->value.at, password);
	case KIND_DIGEST:
	case KIND_SALTED: return check_digest(p, span_str(password));
	case KIND_ARGON2:
		return argon2_verify(p->value.at, password, n,
				     p->scheme->begins[8] == 'd' ? Argon2_id : Argon2_i) ==
		       ARGON2_OK;
	case KIND_CRAM_MD5: return check_cram_md5(p, span_str(password));
	case KIND_PASSLIB: return passlib_hash_check(p->value.at, span_str(password));
	case KIND_PBKDF2: return check_pbkdf2(p->value.at, span_str(password));
	case KIND_SCRAM: return take_scram(p, &v) && scram_check_password(&v, span_str(password));
	}
	return false;
}

bool password_hash_check(struct span hash, struct span password)
{
	struct parsed p;
	bool same = false;

	if (password.bytes == 0 || password.bytes > PASSWORD_MAX_BYTES ||
	    memchr(password.at, '\0', password.bytes) != NULL || password_hash_fault(hash) != NULL)
		return false;
	char *text = mem_strndup(password.at, password.bytes);
	if (parse(hash, &p) == NULL)
		same = check(&p, text);
	release(&p);
	OPENSSL_cleanse(text, password.bytes);
	free(text);
	return same;
}

enum feature password_hash_feature(struct span hash)
{
	struct parsed p;
	bool is_new = parse(hash, &p) == NULL && (p.is_inferred || p.scheme->kind == KIND_CRAM_MD5);

	release(&p);
	return is_new ? FEATURE_HASHES : FEATURE_LOGINS;
}

bool password_hash_is_plain(struct span hash, struct buf *password)
{
	struct parsed p;
	bool is = parse(hash, &p) == NULL && p.scheme->kind == KIND_PLAIN;

	if (is)
		buf_put_span(password, buf_span(&p.value));
	release(&p);
	return is;
}

bool password_hash_is_scram(struct span hash, struct scram_verifiers *ret)
{
	struct scram_verifier v;
	struct parsed p;
	bool is = parse(hash, &p) == NULL && p.scheme->kind == KIND_SCRAM && take_scram(&p, &v);

	release(&p);
	if (!is)
		return false;
	*ret = (struct scram_verifiers){ 0 };
	ret->at[v.hash] = v;
	return true;
}

void password_hash_make(struct span password, struct buf *out)
{
	unsigned char salted[EVP_MAX_MD_SIZE + SALT_BYTES], salt[SALT_BYTES];
	struct buf text = { 0 };
	unsigned n = 0;

	if (RAND_bytes(salt, sizeof(salt)) != 1)
		abort(); /* without randomness nothing here is safe */
	buf_put_span(&text, password);
	buf_put(&text, salt, sizeof(salt));
	if (EVP_Digest(text.at, text.bytes, salted, &n, EVP_sha256(), NULL) != 1)
		abort();
	memcpy(salted + n, salt, sizeof(salt));
	buf_wipe(&text);
	buf_puts(out, "{SSHA256}");
	base64_put(out, span_of(salted, n + sizeof(salt)));
}
