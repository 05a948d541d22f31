/* tls_bundle.h: a private key with its certificate and chain, from PEM text in memory.
 * Thread: any. */
#ifndef SERVER_NET_TLS_BUNDLE_H
#define SERVER_NET_TLS_BUNDLE_H

#include "storage/base/bytes.h"

#include <openssl/ssl.h>
#include <stdbool.h>

struct tls_bundle {
	EVP_PKEY *key;
	X509 *leaf;
	STACK_OF(X509) * chain;
};

/* Both texts may have other PEM blocks, and may be the same. Returns NULL, or a constant that
 * describes the mistake. The caller calls tls_bundle_free() in both cases. */
const char *tls_bundle_parse(struct span certificates, struct span key, struct tls_bundle *ret);
void tls_bundle_free(struct tls_bundle *b);
/* Returns false if OpenSSL would refuse the bundle as too weak. */
bool tls_bundle_is_strong(const struct tls_bundle *b);
/* Replaces the certificates of a connection. */
bool tls_bundle_use(const struct tls_bundle *b, SSL *ssl);

#endif
