/* tls_doubts.h: finds what OpenSSL accepts in a server's certificate, but clients may not.
 * Thread: any. */
#ifndef SERVER_NET_TLS_DOUBTS_H
#define SERVER_NET_TLS_DOUBTS_H

#include <openssl/x509.h>
#include <stdbool.h>

/* ops/containers/image/install-certificate looks for the first words. */
#define TLS_UNSUITABLE_KEY \
	"most clients reject the certificate's key; use RSA, or ECDSA with P-256 or P-384"

/* Returns true for RSA, and for ECDSA on a named curve that TLS 1.3 has a signature scheme for. */
bool tls_key_suits_clients(const X509 *leaf);
/* Returns NULL, or a constant that describes the gravest doubt. `chain` may be NULL. */
const char *tls_doubt_about(X509 *leaf, const STACK_OF(X509) * chain);
/* Returns whether `used` has another type of key than `other`, and covers one of its names. */
bool tls_hides_other_type(X509 *used, const X509 *other);

#endif
