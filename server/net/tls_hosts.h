/* tls_hosts.h: selects a customer's certificate by the requested host name (SNI). Certificates are
 * parsed on their first use, and a cache of bounded size holds the results. Thread: any. */
#ifndef SERVER_NET_TLS_HOSTS_H
#define SERVER_NET_TLS_HOSTS_H

#include <glib.h>
#include <openssl/types.h>
#include <stdbool.h>

struct tls_hosts;

struct tls_hosts *tls_hosts_new(void);
void tls_hosts_free(struct tls_hosts **h); /* accepts NULL, leaves NULL */

/* `table` maps names in lower case to GBytes with a key, a certificate and a chain in PEM. The
 * name ".example.org" stands for *.example.org. Takes a reference; the table must not change. */
void tls_hosts_replace(struct tls_hosts *h, GHashTable *table);
/* Gives the connection the certificate for `name`. Returns false if there is none. */
bool tls_hosts_select(struct tls_hosts *h, const char *name, SSL *ssl);

#endif
