/* fuzz_credentials.c: what users present or upload to prove who they are: certificates and their
 * keys, DKIM keys, the codes of a second factor, new passwords, and a standby's token. */
#include "tests/fuzz/parts.h"

#include "replication/standby/standby_link.h"
#include "server/admin/reports/row_json.h"
#include "server/auth/weak_password.h"
#include "server/keys/key_material.h"
#include "server/net/tls_bundle.h"
#include "storage/base/encode.h"
#include "storage/change/second_factor.h"

#include <assert.h>
#include <glib.h>
#include <openssl/x509v3.h>

const unsigned replay_inputs = 1600;

/* ---- certificates ---- */

/* Returns whether the upload is accepted. Its row then yields the same row, and serves TLS. */
static bool check_upload(const char *certificates, const char *key)
{
	Tm__CertificateRow row, again;
	struct tls_bundle bundle;
	struct arena a;

	arena_init(&a);
	bool is_accepted = certificate_row_parse(certificates, key, &a, &row) == NULL;

	if (is_accepted) {
		const char *mistake = certificate_row_parse(row.pem, row.pem, &a, &again);

		assert(mistake == NULL && strcmp(row.pem, again.pem) == 0);
		assert(row.n_names > 0 && row.n_names == again.n_names);
		for (size_t i = 0; i < row.n_names; i++) /* They become keys of rows and tables. */
			assert(g_regex_match_simple("^(\\*\\.)?[a-z0-9_-]+(\\.[a-z0-9_-]+)*\\z",
						    row.names[i], G_REGEX_RAW, 0));
		mistake = tls_bundle_parse(span_str(row.pem), span_str(row.pem), &bundle);
		assert(mistake == NULL);
		tls_bundle_free(&bundle);
	}
	arena_free(&a);
	return is_accepted;
}

/* OpenSSL takes long to encode a key, so all certificates share one, and differ only in names. */
static struct {
	EVP_PKEY *key;
	BIO *key_pem;
	X509 *leaf;
} issuer;

static void prepare_issuer(void)
{
	issuer.key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	issuer.key_pem = BIO_new(BIO_s_mem());
	issuer.leaf = X509_new();
	(void)X509_gmtime_adj(X509_getm_notBefore(issuer.leaf), 0);
	(void)X509_time_adj_ex(X509_getm_notAfter(issuer.leaf), 30, 0, NULL);
	bool is_prepared = X509_set_version(issuer.leaf, X509_VERSION_3) == 1 &&
			   X509_set_pubkey(issuer.leaf, issuer.key) == 1 &&
			   PEM_write_bio_PrivateKey(issuer.key_pem, issuer.key, NULL, NULL, 0, NULL,
						    NULL) == 1;

	assert(is_prepared);
}

/* Returns a key and its certificate in PEM, for g_free(). Each line of `names` is a host name. */
static char *issue(struct span names)
{
	GENERAL_NAMES *entries = GENERAL_NAMES_new();
	BIO *out = BIO_new(BIO_s_mem());
	char *text = NULL;

	if (issuer.key == NULL)
		prepare_issuer();
	while (names.bytes > 0) {
		struct span name = take_input_line(&names);
		GENERAL_NAME *entry = GENERAL_NAME_new();
		ASN1_IA5STRING *value = ASN1_IA5STRING_new();

		(void)ASN1_STRING_set(value, name.at, (int)name.bytes);
		GENERAL_NAME_set0_value(entry, GEN_DNS, value);
		(void)sk_GENERAL_NAME_push(entries, entry);
	}
	long bytes = BIO_get_mem_data(issuer.key_pem, &text);
	bool is_issued = BIO_write(out, text, (int)bytes) == bytes &&
			 X509_add1_ext_i2d(issuer.leaf, NID_subject_alt_name, entries, 0,
					   X509V3_ADD_REPLACE) == 1 &&
			 X509_sign(issuer.leaf, issuer.key, EVP_sha256()) > 0 &&
			 PEM_write_bio_X509(out, issuer.leaf) == 1;

	assert(is_issued);
	bytes = BIO_get_mem_data(out, &text);
	text = g_strndup(text, (size_t)bytes);
	(void)BIO_free(out);
	GENERAL_NAMES_free(entries);
	return text;
}

static void check_host_names(struct span names)
{
	char *pem = issue(names);
	bool is_accepted = check_upload(pem, pem);

	assert(is_accepted || !span_eq(names, span_str("mail.example.org\n*.example.org\n")));
	g_free(pem);
}

/* The first two bytes are the offset at which the others overwrite or extend a valid upload. */
static void check_edited_pem(struct span edit)
{
	static char *valid;

	if (edit.bytes < 2)
		return;
	if (valid == NULL)
		valid = issue(span_str("mail.example.org"));
	GString *pem = g_string_new(valid);

	g_string_overwrite_len(pem, MIN(be16_get((const uint8_t *)edit.at), pem->len), edit.at + 2,
			       (gssize)edit.bytes - 2);
	(void)check_upload(pem->str, pem->str);
	(void)g_string_free(pem, TRUE);
}

/* ---- DKIM keys ---- */

/* A row that is accepted yields JSON with the same row. fuzz_admin.c has the route's checks. */
static void check_dkim_row(struct span text)
{
	json_t *j = json_loadb(text.at, text.bytes, 0, NULL);
	struct arena a;

	arena_init(&a);
	const ProtobufCMessage *row = row_from_json(&tm__dkim_row__descriptor, j, &a);

	if (row != NULL) {
		json_t *written = row_to_json(row);
		const ProtobufCMessage *again = row_from_json(row->descriptor, written, &a);

		assert(again != NULL && span_eq(encode_arena(&a, row), encode_arena(&a, again)));
		json_decref(written);
	}
	arena_free(&a);
	json_decref(j);
}

/* ---- a second factor ---- */

/* Each line is a code. Only the valid ones are accepted, each at most once. The secret and the time
 * are those of RFC 6238, appendix B, so these are the codes of three consecutive steps. */
static void check_codes(struct span lines)
{
	static const char *const valid[] = { "755224", "287082", "359152", "abcdefghijklmnop" };
	uint8_t secret[] = "12345678901234567890", hashes[RECOVERY_HASH_BYTES];
	Tm__SecondFactor f = TM__SECOND_FACTOR__INIT;
	bool is_used[G_N_ELEMENTS(valid)] = { false };

	second_factor_hash_code(valid[3], hashes);
	f.secret = (ProtobufCBinaryData){ TOTP_SECRET_BYTES, secret };
	f.recovery_hashes = (ProtobufCBinaryData){ sizeof(hashes), hashes };
	while (lines.bytes > 0) {
		struct span line = take_input_line(&lines);
		char *code = g_strndup(line.at, line.bytes);
		Tm__CodeVerdict verdict = second_factor_check(&f, code, 59);
		size_t i = 0;

		while (i < G_N_ELEMENTS(valid) && strcmp(code, valid[i]) != 0)
			i++;
		if (verdict == TM__CODE_VERDICT__CODE_ACCEPTED) {
			assert(i < G_N_ELEMENTS(valid) && !is_used[i] && f.failures == 0);
			is_used[i] = true;
		}
		assert(verdict != TM__CODE_VERDICT__CODE_WRONG || i == G_N_ELEMENTS(valid));
		assert(i != 3 || is_used[i]); /* SF3 */
		assert(second_factor_is_valid(&f));
		g_free(code);
	}
}

/* ---- passwords and tokens ---- */

/* The first line is the account, and the rest its password. */
static void check_password(struct span input)
{
	struct span line = take_input_line(&input);
	char *account = g_strndup(line.at, line.bytes);
	char *password = g_strndup(input.at, input.bytes);

	if (g_utf8_validate(account, -1, NULL)) {
		(void)weak_password_reason(password, account);
		assert(weak_password_reason("password", account) != NULL);
	}
	g_free(password);
	g_free(account);
}

/* A token is written as it was read, and its addresses cannot change the rest of a URL. Opening a
 * link makes no connection. */
static void check_standby_token(struct span input)
{
	char *token = g_strndup(input.at, input.bytes);
	struct buf again = { 0 };
	struct standby_link link;

	if (standby_link_open(&link, token, NULL, 0)) {
		standby_link_put_token(&link, &again);
		assert(span_eq_nocase(buf_span(&again), span_str(token)));
		for (unsigned i = 0; i < link.count; i++)
			assert(strpbrk(link.addresses[i], "/@?# \r\n") == NULL);
	}
	standby_link_close(&link);
	buf_free(&again);
	g_free(token);
}

/* OpenSSL allocates thousands of small blocks for each key. A shorter quarantine still holds all
 * that an input frees, and keeps them in the caches. */
const char *__asan_default_options(void)
{
	return "quarantine_size_mb=16";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	static const struct fuzz_part parts[] = {
		{ 'h', check_host_names }, { 'e', check_edited_pem },    { 'c', check_codes },
		{ 'p', check_password },   { 't', check_standby_token }, { 'd', check_dkim_row },
	};

	run_part(parts, G_N_ELEMENTS(parts), span_of(data, bytes));
	return 0;
}
