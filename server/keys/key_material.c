#include "server/keys/key_material.h"

#include "server/directory/domain_find.h"
#include "server/net/tls_bundle.h"
#include "server/net/tls_doubts.h"
#include "storage/base/byte_order_mark.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

enum {
	DKIM_BITS = 2048,     /* RFC 8301, section 3.2 */
	DKIM_MIN_BITS = 1024, /* likewise */
	RSA_MAX_BITS = 4096,  /* Handshakes run on the event loops. */
	CLOCK_SKEW_SECONDS = 300,
};

/* Returns the key and then the certificates, if any, as Postfix requires; NULL on failure. */
static char *bundle_pem(const struct tls_bundle *b, struct arena *a)
{
	BIO *out = BIO_new(BIO_s_secmem());
	char *text = NULL;
	bool is_written = PEM_write_bio_PrivateKey(out, b->key, NULL, NULL, 0, NULL, NULL) == 1 &&
			  (b->leaf == NULL || PEM_write_bio_X509(out, b->leaf) == 1);

	for (int i = 0; is_written && i < sk_X509_num(b->chain); i++)
		is_written = PEM_write_bio_X509(out, sk_X509_value(b->chain, i)) == 1;
	long bytes = BIO_get_mem_data(out, &text);
	char *pem = is_written ? arena_strdup(a, span_of(text, (size_t)bytes)) : NULL;

	(void)BIO_free(out);
	return pem;
}

/* Oversized private parameters would make every handshake slow. */
static bool is_supported_key(EVP_PKEY *key)
{
	if (!EVP_PKEY_is_a(key, "EC") &&
	    (!EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_get_bits(key) > RSA_MAX_BITS))
		return false;
	/* An RSA key has two numbers of its full length, and five of half of it. */
	return i2d_PrivateKey(key, NULL) <= 5 * RSA_MAX_BITS / 8;
}

/* ---- DKIM ---- */

bool dkim_fits_domain(const char *domain)
{
	return strlen("tm20260101-abcdef._domainkey.") + strlen(domain) <= RESOLVE_NAME_MAX_BYTES;
}

/* The random part keeps a selector from being reused, also by a later owner of the domain. */
static char *new_selector(time_t now, struct arena *a)
{
	char selector[64];
	struct tm day;

	(void)gmtime_r(&now, &day);
	(void)g_snprintf(selector, sizeof(selector), "tm%04d%02d%02d-%06x", day.tm_year + 1900,
			 day.tm_mon + 1, day.tm_mday, g_random_int() & 0xffffff);
	return arena_strdup(a, span_str(selector));
}

static Tm__DkimKey *dkim_key_of(const struct tls_bundle *pair, struct arena *a)
{
	Tm__DkimKey *key = arena_alloc(a, sizeof(*key));
	unsigned char *der = NULL;
	int bytes = i2d_PUBKEY(pair->key, &der);

	assert(bytes > 0);
	char *base64 = g_base64_encode(der, (size_t)bytes);

	tm__dkim_key__init(key);
	key->created = clock_real_seconds();
	key->public_key = arena_strdup(a, span_str(base64));
	key->private_key = bundle_pem(pair, a);
	assert(key->private_key != NULL);
	g_free(base64);
	OPENSSL_free(der);
	return key;
}

Tm__DkimKey *dkim_key_generate(struct arena *a)
{
	struct tls_bundle pair = { .key = EVP_RSA_gen(DKIM_BITS) };
	Tm__DkimKey *key = dkim_key_of(&pair, a);

	key->selector = new_selector(key->created, a);
	tls_bundle_free(&pair);
	return key;
}

/* RFC 6376, section 3.1, and underscores, which are in use. */
static bool is_selector(const char *selector, const char *domain)
{
	return strlen(selector) + strlen("._domainkey.") + strlen(domain) <=
		       RESOLVE_NAME_MAX_BYTES &&
	       g_regex_match_simple("^[\\w-]{1,63}(\\.[\\w-]{1,63})*\\z", selector, 0, 0) &&
	       g_str_is_ascii(selector);
}

/* The size is checked first, because the test of the primes takes long. */
static bool is_usable_for_dkim(EVP_PKEY *key)
{
	if (!EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_get_bits(key) < DKIM_MIN_BITS ||
	    !is_supported_key(key))
		return false;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
	bool is_intact = context != NULL && EVP_PKEY_pairwise_check(context) == 1;

	EVP_PKEY_CTX_free(context);
	return is_intact;
}

const char *dkim_key_parse(const char *domain, const char *selector, const char *pem,
			   struct arena *a, Tm__DkimKey **ret)
{
	char passphrase[] = ""; /* Without one, OpenSSL would prompt on the terminal. */
	struct span text = without_byte_order_mark(span_str(pem));
	BIO *in = BIO_new_mem_buf(text.at, (int)text.bytes);
	struct tls_bundle pair = { .key = PEM_read_bio_PrivateKey(in, NULL, NULL, passphrase) };
	const char *mistake = NULL;

	(void)BIO_free(in);
	if (!is_selector(selector, domain))
		mistake = "the selector is not a valid DNS name, or is too long";
	else if (pair.key == NULL)
		mistake = "the private key is not in PEM format, or has a passphrase";
	else if (!is_usable_for_dkim(pair.key))
		mistake = "the key must be an intact RSA key of 1024 to 4096 bits";
	if (mistake == NULL) {
		*ret = dkim_key_of(&pair, a);
		(*ret)->selector = arena_strdup(a, span_str(selector));
	}
	ERR_clear_error();
	tls_bundle_free(&pair);
	return mistake;
}

/* ---- certificates ---- */

/* Returns NULL unless the entry is a host name or a wildcard for one whole label. */
static char *host_name_of(const GENERAL_NAME *entry, struct arena *a)
{
	if (entry->type != GEN_DNS || ASN1_STRING_length(entry->d.dNSName) == 0)
		return NULL;
	size_t bytes = (size_t)ASN1_STRING_length(entry->d.dNSName);
	char *name = arena_strdup(a, span_of(ASN1_STRING_get0_data(entry->d.dNSName), bytes));

	for (char *c = name; *c != '\0'; c++)
		*c = g_ascii_tolower(*c);
	const char *host = g_str_has_prefix(name, "*.") ? name + 2 : name;

	return strlen(name) == bytes && g_strcmp0(domain_normalise(a, host), host) == 0 ? name
											: NULL;
}

static const char *take_host_names(const X509 *leaf, struct arena *a, Tm__CertificateRow *row)
{
	GENERAL_NAMES *entries = X509_get_ext_d2i(leaf, NID_subject_alt_name, NULL, NULL);
	const char *mistake = NULL;

	for (int i = 0; mistake == NULL && i < sk_GENERAL_NAME_num(entries); i++) {
		char *name = host_name_of(sk_GENERAL_NAME_value(entries, i), a);

		row->names = arena_more(a, row->names, row->n_names, sizeof(char *));
		row->names[row->n_names++] = name;
		if (name == NULL)
			mistake = "the certificate has an alternative name that is not a host name";
	}
	GENERAL_NAMES_free(entries);
	return row->n_names == 0 ? "the certificate has no host name (subjectAltName)" : mistake;
}

static int64_t unix_time_of(const ASN1_TIME *at)
{
	struct tm parts;

	return ASN1_TIME_to_tm(at, &parts) == 1 ? timegm(&parts) : 0;
}

static const char *take_bundle(const struct tls_bundle *b, struct arena *a, Tm__CertificateRow *row)
{
	row->uploaded = clock_real_seconds();
	row->expires = unix_time_of(X509_get0_notAfter(b->leaf));
	if (row->expires <= row->uploaded)
		return "the certificate has expired";
	if (unix_time_of(X509_get0_notBefore(b->leaf)) > row->uploaded + CLOCK_SKEW_SECONDS)
		return "the certificate is not valid yet";
	if (!is_supported_key(b->key))
		return "the key must be an ECDSA key, or an RSA key of at most 4096 bits";
	if (!tls_key_suits_clients(b->leaf))
		return TLS_UNSUITABLE_KEY;
	if (!tls_bundle_is_strong(b))
		return "a key or a signature of the certificate is too weak";
	row->pem = bundle_pem(b, a);
	return row->pem == NULL ? "the certificate is damaged" : take_host_names(b->leaf, a, row);
}

const char *certificate_row_parse(const char *certificates, const char *key, struct arena *a,
				  Tm__CertificateRow *ret)
{
	struct tls_bundle b;
	const char *mistake = tls_bundle_parse(without_byte_order_mark(span_str(certificates)),
					       without_byte_order_mark(span_str(key)), &b);

	tm__certificate_row__init(ret);
	if (mistake == NULL)
		mistake = take_bundle(&b, a, ret);
	tls_bundle_free(&b);
	return mistake;
}

static const char *parse_row(const Tm__CertificateRow *row, struct tls_bundle *ret)
{
	return tls_bundle_parse(span_str(row->pem), span_str(row->pem), ret);
}

const char *certificate_row_doubt(const Tm__CertificateRow *row)
{
	struct tls_bundle b;
	const char *doubt = parse_row(row, &b);

	if (doubt == NULL)
		doubt = tls_doubt_about(b.leaf, b.chain);
	tls_bundle_free(&b);
	return doubt;
}

bool certificate_row_hides_other_type(const Tm__CertificateRow *used,
				      const Tm__CertificateRow *const *others, size_t count)
{
	struct tls_bundle a = { 0 };
	bool is_parsed = count > 0 && parse_row(used, &a) == NULL, hides = false;

	for (size_t i = 0; is_parsed && !hides && i < count; i++) {
		struct tls_bundle b;

		hides = parse_row(others[i], &b) == NULL && tls_hides_other_type(a.leaf, b.leaf);
		tls_bundle_free(&b);
	}
	tls_bundle_free(&a);
	return hides;
}
