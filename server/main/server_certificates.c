/* server_certificates.c: loads the TLS certificates, and again when their files have changed.
 *
 * It polls with stat(), which follows links. Unlike inotify, that also notices a swapped link to a
 * directory, as in a Kubernetes secret, and changes on a network file system. */
#include "server/main/server_private.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>

enum { RETRY_POLLS = 60 };

int server_with_tls(const struct config *c, int (*fn)(void *data, const struct tls_config *t),
		    void *data)
{
	struct tls_config t = { .client_ca_file = c->tls.client_ca,
				.client_crl_file = c->tls.client_crl,
				.only_1_3 = c->tls.min_version == CONFIG_TLS_1_3 };
	struct tls_pair own;
	char cert[FILE_NAME_MAX_BYTES], key[FILE_NAME_MAX_BYTES];

	if (c->tls.certificate_count == 0) {
		const char *names[] = { "localhost", "127.0.0.1", "::1", c->hostname };

		(void)snprintf(cert, sizeof(cert), "%s/self-signed.pem", c->data);
		(void)snprintf(key, sizeof(key), "%s/self-signed.key", c->data);
		int rc = tls_make_self_signed(cert, key, names, c->hostname == NULL ? 3 : 4);
		if (rc != OK)
			return rc;
		own = (struct tls_pair){ cert, key };
		t.pairs = &own;
		t.count = 1;
		return fn(data, &t);
	}
	struct tls_pair *pairs = mem_zalloc(c->tls.certificate_count, sizeof(*pairs));
	for (size_t i = 0; i < c->tls.certificate_count; i++)
		pairs[i] = (struct tls_pair){ c->tls.certificates[i].certificate,
					      c->tls.certificates[i].key };
	t.pairs = pairs;
	t.count = c->tls.certificate_count;
	int rc = fn(data, &t);
	free(pairs);
	return rc;
}

static void log_certificate_doubts(struct tls *t, const struct tls_config *files)
{
	for (size_t i = 0; i < files->count; i++) {
		const char *doubt = tls_doubt_about_pair(t, i);

		if (doubt != NULL)
			log_warn("a TLS certificate is probably a mistake",
				 LOG_STR("file", files->pairs[i].cert_file), LOG_STR("why", doubt));
	}
}

static int make_tls(void *data, const struct tls_config *files)
{
	struct server *s = data;
	struct buf why = { 0 };
	struct tls_config t = *files;

	t.hosts = s->tls_hosts;
	if (s->config.cluster.is_there)
		t.cluster_key = span_of(s->cluster_key, sizeof(s->cluster_key));
	int rc = s->tls == NULL ? tls_create(&t, &s->tls, &why) : tls_reload(s->tls, &t, &why);

	if (rc == OK)
		log_certificate_doubts(s->tls, files);
	else
		log_error("cannot load TLS certificates", LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

/* `file` may be NULL or missing. */
static uint64_t add_to_stamp(uint64_t stamp, const char *file)
{
	struct stat st = { 0 };

	if (file != NULL)
		(void)stat(file, &st);
	const int64_t facts[] = { (int64_t)st.st_ino, st.st_size,        st.st_mtim.tv_sec,
				  st.st_mtim.tv_nsec, st.st_ctim.tv_sec, st.st_ctim.tv_nsec };

	return XXH64(facts, sizeof(facts), stamp);
}

/* Returns a number that changes with any of the files. */
static uint64_t stamp_of_files(const struct config *c)
{
	uint64_t stamp = add_to_stamp(add_to_stamp(0, c->tls.client_ca), c->tls.client_crl);

	for (size_t i = 0; i < c->tls.certificate_count; i++) {
		stamp = add_to_stamp(stamp, c->tls.certificates[i].certificate);
		stamp = add_to_stamp(stamp, c->tls.certificates[i].key);
	}
	return stamp;
}

int server_load_tls(struct server *s, const struct config *c)
{
	/* The stamp comes first, so that a change during the load causes another. */
	s->tls_files.tried = stamp_of_files(c);
	int rc = server_with_tls(c, make_tls, s);

	s->tls_files.polls_until_retry = rc == OK ? 0 : RETRY_POLLS;
	return rc;
}

void server_poll_certificates(struct server *s)
{
	const struct config *c = s->reloaded != NULL ? &s->reloaded->config : &s->config;
	uint64_t stamp = stamp_of_files(c);
	bool is_settled = stamp == s->tls_files.polled; /* A file may still lack its chain. */

	s->tls_files.polled = stamp;
	if (!is_settled)
		return;
	bool is_retry_due =
		s->tls_files.polls_until_retry > 0 && --s->tls_files.polls_until_retry == 0;

	if ((stamp != s->tls_files.tried || is_retry_due) && server_load_tls(s, c) == OK) {
		server_renew_admin(s, c);
		log_info("loaded the changed TLS certificates");
	}
}
