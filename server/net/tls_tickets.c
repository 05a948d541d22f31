#include "server/net/tls_tickets.h"

#include "storage/base/clock.h"

#include <assert.h>
#include <nettle/hmac.h>
#include <openssl/core_names.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

enum {
	KEY_BYTES = 32,
	IV_BYTES = 16,
	LIFETIME_PERIODS = 2,
	SKEW_PERIODS = 1, /* by which the issuer's clock may be ahead */
};
static_assert(sizeof(struct tls_ticket_name) == 16, "OpenSSL's size of a key name");

/* The results of OpenSSL's key callback. */
enum { KEY_ERROR = -1, KEY_UNKNOWN, KEY_READY, KEY_READY_RENEW };

bool tls_tickets_use_key(const struct tls_tickets *t, const struct tls_ticket_name *name,
			 const uint8_t *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypts)
{
	uint8_t keys[2 * KEY_BYTES];
	char digest[] = "SHA256";
	const OSSL_PARAM params[] = {
		OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
		OSSL_PARAM_construct_end(),
	};
	struct hmac_sha512_ctx hmac; /* OpenSSL would look up its algorithms for every ticket */

	hmac_sha512_set_key(&hmac, TLS_TICKET_SECRET_BYTES, name->is_shared ? t->shared : t->local);
	hmac_sha512_update(&hmac, sizeof(*name), (const uint8_t *)name);
	hmac_sha512_digest(&hmac, sizeof(keys), keys);
	OPENSSL_cleanse(&hmac, sizeof(hmac));
	bool ok = EVP_CipherInit_ex(cipher, EVP_aes_256_cbc(), NULL, keys, iv, encrypts) == 1 &&
		  EVP_MAC_init(mac, keys + KEY_BYTES, KEY_BYTES, params) == 1;

	OPENSSL_cleanse(keys, sizeof(keys));
	return ok;
}

/* Implements TK1 and TK2. */
static bool may_use_shared_secret(const SSL *ssl, SSL_SESSION *session)
{
	return SSL_version(ssl) == TLS1_3_VERSION &&
	       (SSL_get_options(ssl) & SSL_OP_ALLOW_NO_DHE_KEX) == 0 &&
	       SSL_SESSION_get0_peer(session) == NULL;
}

static int on_ticket_key(SSL *ssl, unsigned char *name_bytes, unsigned char *iv,
			 EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypts)
{
	const struct tls_tickets *t = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
	uint64_t now = (uint64_t)clock_real_seconds() / TLS_TICKET_KEY_SECONDS;
	struct tls_ticket_name name = { 0 };

	if (encrypts) {
		be64_put(name.period, now);
		name.is_shared = may_use_shared_secret(ssl, SSL_get_session(ssl));
		memcpy(name_bytes, &name, sizeof(name));
		if (RAND_bytes(iv, IV_BYTES) != 1)
			return KEY_ERROR;
	} else {
		memcpy(&name, name_bytes, sizeof(name));
		uint64_t period = be64_get(name.period);

		if (period > now + SKEW_PERIODS || period + LIFETIME_PERIODS < now)
			return KEY_UNKNOWN;
	}
	if (!tls_tickets_use_key(t, &name, iv, cipher, mac, encrypts))
		return KEY_ERROR;
	/* A TLS 1.3 client uses each ticket only once. */
	return !encrypts && SSL_version(ssl) == TLS1_3_VERSION ? KEY_READY_RENEW : KEY_READY;
}

/* Rejects what this code would not have issued, because other services may have the private key. */
static SSL_TICKET_RETURN on_ticket_decrypted(SSL *ssl, SSL_SESSION *session,
					     const unsigned char *name, size_t name_bytes,
					     SSL_TICKET_STATUS status, void *data)
{
	(void)data;
	if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW)
		return SSL_TICKET_RETURN_IGNORE_RENEW;
	assert(name_bytes == sizeof(struct tls_ticket_name));
	if (name[offsetof(struct tls_ticket_name, is_shared)] &&
	    !may_use_shared_secret(ssl, session))
		return SSL_TICKET_RETURN_IGNORE_RENEW;
	return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

static void add_to_shared_secret(struct tls_tickets *t, const void *at, size_t bytes)
{
	uint8_t next[TLS_TICKET_SECRET_BYTES];

	if (HMAC(EVP_sha256(), t->shared, sizeof(t->shared), at, bytes, next, NULL) == NULL)
		abort();
	memcpy(t->shared, next, sizeof(next));
	OPENSSL_cleanse(next, sizeof(next));
}

void tls_tickets_init(struct tls_tickets *t, struct span cluster_key, bool verifies_clients)
{
	*t = (struct tls_tickets){ .shared = "tidemark session tickets",
				   .uses_private_keys = cluster_key.bytes == 0 };
	if (RAND_priv_bytes(t->local, sizeof(t->local)) != 1)
		abort();
	add_to_shared_secret(t, &(uint8_t){ verifies_clients }, 1);
	if (!t->uses_private_keys)
		add_to_shared_secret(t, cluster_key.at, cluster_key.bytes);
}

static void add_private_key(struct tls_tickets *t, const EVP_PKEY *key)
{
	uint8_t *der = NULL;
	int bytes = i2d_PrivateKey(key, &der);

	if (bytes <= 0) { /* a hardware token does not export it, so nothing can be shared */
		add_to_shared_secret(t, t->local, sizeof(t->local));
		return;
	}
	add_to_shared_secret(t, der, (size_t)bytes);
	OPENSSL_clear_free(der, (size_t)bytes);
}

void tls_tickets_attach(struct tls_tickets *t, SSL_CTX *ctx)
{
	if (t->uses_private_keys)
		add_private_key(t, SSL_CTX_get0_privatekey(ctx));
	if (SSL_CTX_set_app_data(ctx, t) != 1)
		abort();
	SSL_CTX_set_timeout(ctx, (long)LIFETIME_PERIODS * TLS_TICKET_KEY_SECONDS);
	SSL_CTX_set_tlsext_ticket_key_evp_cb(ctx, on_ticket_key);
	SSL_CTX_set_session_ticket_cb(ctx, NULL, on_ticket_decrypted, NULL);
}
