/* tls_tickets.h: the keys of session tickets. Each hour has its own key, which is derived from one
 * of two secrets, so nothing is stored or sent between nodes.
 *
 * The shared secret lets its holder pose as the server to a client that resumes. It is therefore
 * derived from the cluster key or, without one, from the certificates' private keys, and not from
 * the data directory's secret, which is in every backup and in etcd.
 *
 * The local secret is random, and lasts until the next reload.
 *
 * Invariants:
 *   TK1  the shared secret decrypts no recorded traffic. Sessions that resume without a key
 *        exchange, as in TLS 1.2, use the local one.
 *   TK2  the shared secret authenticates no client. Sessions with a client certificate use the
 *        local one, so a new revocation list also applies to them.
 *
 * Thread: any, once all contexts are attached. */
#ifndef SERVER_NET_TLS_TICKETS_H
#define SERVER_NET_TLS_TICKETS_H

#include "storage/base/bytes.h"

#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>

enum { TLS_TICKET_SECRET_BYTES = 32, TLS_TICKET_KEY_SECONDS = 3600 };

struct tls_tickets {
	uint8_t shared[TLS_TICKET_SECRET_BYTES];
	uint8_t local[TLS_TICKET_SECRET_BYTES];
	bool uses_private_keys;
};

/* The first bytes of a ticket, which are not encrypted. */
struct tls_ticket_name {
	uint8_t period[8]; /* Unix time / TLS_TICKET_KEY_SECONDS, big-endian */
	uint8_t is_shared;
	uint8_t zeros[7];
};

/* `cluster_key` may be empty. A change of `verifies_clients` invalidates all tickets, because a
 * client that resumes cannot send its certificate. */
void tls_tickets_init(struct tls_tickets *t, struct span cluster_key, bool verifies_clients);
/* Makes `ctx`, whose private key is loaded, use `t`, which must outlive it. */
void tls_tickets_attach(struct tls_tickets *t, SSL_CTX *ctx);
/* Initializes `cipher` and `mac` with the key of that name. Returns false if OpenSSL fails. */
bool tls_tickets_use_key(const struct tls_tickets *t, const struct tls_ticket_name *name,
			 const uint8_t *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypts);

#endif
