#include "server/net/tls_bundle.h"

#include <assert.h>
#include <openssl/err.h>

enum { SECURITY_LEVEL = 2 }; /* 112 bits, which is Debian's default */

const char *tls_bundle_parse(struct span certificates, struct span key, struct tls_bundle *ret)
{
	char passphrase[] = ""; /* Without one, OpenSSL would prompt on the terminal. */
	BIO *in = BIO_new_mem_buf(certificates.at, (int)certificates.bytes);
	X509 *next;

	*ret = (struct tls_bundle){ .chain = sk_X509_new_null() };
	while ((next = PEM_read_bio_X509(in, NULL, NULL, passphrase)) != NULL)
		(void)sk_X509_push(ret->chain, next);
	int reason = ERR_GET_REASON(ERR_peek_last_error());

	(void)BIO_free(in);
	ret->leaf = sk_X509_shift(ret->chain);
	in = BIO_new_mem_buf(key.at, (int)key.bytes);
	ret->key = PEM_read_bio_PrivateKey(in, NULL, NULL, passphrase);
	(void)BIO_free(in);
	const char *mistake = NULL;

	if (reason == PEM_R_BAD_END_LINE)
		mistake = "an END line of the certificates is missing or damaged; if you have "
			  "joined files, put a line break between them";
	else if (ret->leaf == NULL || reason != PEM_R_NO_START_LINE)
		mistake = "the certificate is not in PEM format, or is damaged";
	else if (ret->key == NULL)
		mistake = "the private key is not in PEM format, or has a passphrase";
	else if (X509_check_private_key(ret->leaf, ret->key) != 1)
		mistake = "the private key does not belong to the first certificate";
	ERR_clear_error();
	return mistake;
}

void tls_bundle_free(struct tls_bundle *b)
{
	EVP_PKEY_free(b->key);
	X509_free(b->leaf);
	sk_X509_pop_free(b->chain, X509_free);
	*b = (struct tls_bundle){ 0 };
}

bool tls_bundle_is_strong(const struct tls_bundle *b)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());

	assert(ctx != NULL);
	if (SSL_CTX_get_security_level(ctx) < SECURITY_LEVEL)
		SSL_CTX_set_security_level(ctx, SECURITY_LEVEL);
	bool is_strong = SSL_CTX_use_cert_and_key(ctx, b->leaf, b->key, b->chain, 1) == 1;

	SSL_CTX_free(ctx);
	ERR_clear_error();
	return is_strong;
}

bool tls_bundle_use(const struct tls_bundle *b, SSL *ssl)
{
	SSL_certs_clear(ssl); /* A default certificate with another key type would remain. */
	return SSL_use_cert_and_key(ssl, b->leaf, b->key, b->chain, 1) == 1;
}
