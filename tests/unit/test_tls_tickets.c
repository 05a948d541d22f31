/* Which tickets a server accepts from another holder of its private key. */
#include "server/net/tls.h"
#include "server/net/tls_tickets.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"

#include <check.h>
#include <glib.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

/* The results also hold if the next period begins during the test. */
static const struct {
	int version, periods_ahead;
	bool has_client_certificate, resumes;
} cases[] = {
	{ TLS1_3_VERSION, 0, false, true },  { TLS1_3_VERSION, -1, false, true },
	{ TLS1_3_VERSION, 1, false, true },  { TLS1_3_VERSION, -3, false, false },
	{ TLS1_3_VERSION, 3, false, false }, { TLS1_3_VERSION, 0, true, false },
	{ TLS1_2_VERSION, 0, false, false },
};

static struct tls_tickets issuer_tickets;
static struct tls_ticket_name issued_name = { .is_shared = true };

static int issue_with_shared_secret(SSL *ssl, unsigned char *name, unsigned char *iv,
				    EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypts)
{
	(void)ssl;
	memcpy(name, &issued_name, sizeof(issued_name));
	memset(iv, 0, EVP_MAX_IV_LENGTH);
	return tls_tickets_use_key(&issuer_tickets, &issued_name, iv, cipher, mac, encrypts);
}

static void load_pair(SSL_CTX *ctx, const char *certificate, const char *key)
{
	ck_assert_int_eq(SSL_CTX_use_certificate_chain_file(ctx, certificate), 1);
	ck_assert_int_eq(SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM), 1);
}

static int trust_any_certificate(int ok, X509_STORE_CTX *store)
{
	(void)ok;
	(void)store;
	return 1;
}

static SSL_CTX *server_context(struct tls_tickets *t, const char *certificate, const char *key)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());

	load_pair(ctx, certificate, key);
	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, trust_any_certificate);
	SSL_CTX_set_session_id_context(ctx, (const unsigned char *)"test", 4);
	tls_tickets_init(t, span_str(""), true);
	tls_tickets_attach(t, ctx);
	return ctx;
}

/* Returns whether *session was resumed, and replaces it with the new one. */
static bool connect_in_memory(SSL_CTX *from, SSL_CTX *to, SSL_SESSION **session)
{
	enum { ROUND_TRIPS = 5 };
	SSL *client = SSL_new(from), *server = SSL_new(to);
	BIO *near, *far;
	char byte;

	ck_assert_int_eq(BIO_new_bio_pair(&near, 0, &far, 0), 1);
	SSL_set_bio(client, near, near);
	SSL_set_bio(server, far, far);
	SSL_set_session(client, *session);
	SSL_set_connect_state(client);
	SSL_set_accept_state(server);
	for (int i = 0; i < ROUND_TRIPS; i++) {
		SSL_read(client, &byte, 1);
		SSL_read(server, &byte, 1);
	}
	ck_assert(SSL_is_init_finished(server));
	bool resumed = SSL_session_reused(server);

	SSL_SESSION_free(*session);
	*session = SSL_get1_session(client);
	ck_assert(SSL_SESSION_has_ticket(*session));
	SSL_shutdown(client);
	SSL_free(client);
	SSL_free(server);
	return resumed;
}

START_TEST(shared_tickets_must_be_recent_anonymous_and_forward_secret)
{
	g_autofree char *dir = g_dir_make_tmp("tidemark-tickets-XXXXXX", NULL);
	g_autofree char *certificate = g_build_filename(dir, "certificate", NULL);
	g_autofree char *key = g_build_filename(dir, "key", NULL);
	int64_t now = clock_real_seconds() / TLS_TICKET_KEY_SECONDS;
	const char *host = "localhost";
	struct tls_tickets tickets;
	SSL_SESSION *session = NULL;

	ck_assert_int_eq(tls_make_self_signed(certificate, key, &host, 1), OK);
	SSL_CTX *issuer = server_context(&issuer_tickets, certificate, key);
	SSL_CTX *server = server_context(&tickets, certificate, key);
	SSL_CTX *client = SSL_CTX_new(TLS_client_method());

	SSL_CTX_set_max_proto_version(client, cases[_i].version);
	if (cases[_i].has_client_certificate)
		load_pair(client, certificate, key);
	ck_assert(unlink(certificate) == 0 && unlink(key) == 0 && rmdir(dir) == 0);
	be64_put(issued_name.period, (uint64_t)(now + cases[_i].periods_ahead));
	SSL_CTX_set_tlsext_ticket_key_evp_cb(issuer, issue_with_shared_secret);

	ck_assert(!connect_in_memory(client, issuer, &session));
	ck_assert_int_eq(connect_in_memory(client, server, &session), cases[_i].resumes);
	ck_assert(connect_in_memory(client, server, &session)); /* with the server's own ticket */
	SSL_SESSION_free(session);
	SSL_CTX_free(client);
	SSL_CTX_free(server);
	SSL_CTX_free(issuer);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("tls_tickets");
	TCase *t = tcase_create("tls_tickets");

	tcase_set_timeout(t, 120);
	tcase_add_loop_test(t, shared_tickets_must_be_recent_anonymous_and_forward_secret, 0,
			    G_N_ELEMENTS(cases));
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
