#include "server/main/files_check.h"

#include "server/config/brand.h"
#include "server/main/encryption.h"
#include "server/main/installation.h"
#include "server/main/server_private.h"
#include "server/main/server_users.h"
#include "server/net/tls.h"
#include "server/sieve/script_files.h"
#include "server/sieve/sieve.h"
#include "server/users/users.h"
#include "storage/base/err.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <unistd.h>

struct check {
	const char *name;
	struct buf *errors, *warnings;
	int rc;
};

static void put_line(const struct check *k, struct buf *out, struct config_place at,
		     const char *key, const struct buf *what)
{
	config_put_place(out, k->name, at);
	buf_printf(out, "%s: ", key);
	buf_put_span(out, buf_span(what));
	buf_putc(out, '\n');
}

/* What was said of one file; both are empty afterwards. */
static void tell_file(struct check *k, const char *key, struct config_place at, struct buf *why,
		      struct buf *odd)
{
	if (why->bytes > 0) {
		put_line(k, k->errors, at, key, why);
		k->rc = ERR_BAD_INPUT;
	}
	if (odd->bytes > 0)
		put_line(k, k->warnings, at, key, odd);
	buf_free(why);
	buf_free(odd);
}

/* `keys`: what the two files are called in the configuration. */
static void check_pair(struct check *k, const char *const keys[static 2],
		       const struct config_certificate *c)
{
	const struct tls_pair pair = { c->certificate, c->key };
	struct buf why = { 0 }, odd = { 0 };
	int rc = tls_check_certificate(c->certificate, &why, &odd);

	tell_file(k, keys[0], c->certificate_at, &why, &odd);
	if (rc != OK)
		return;
	(void)tls_check_key(&pair, &why);
	tell_file(k, keys[1], c->key_at, &why, &odd);
}

struct doubts_check {
	struct check *k;
	const struct config_certificate *listed;
};

/* The other checks report the files that cannot be loaded. */
static int check_doubts(void *data, const struct tls_config *files)
{
	const struct doubts_check *d = data;
	struct buf why = { 0 }, odd = { 0 };
	struct tls *t = NULL;
	int rc = tls_create(files, &t, &why);

	buf_free(&why);
	for (size_t i = 0; rc == OK && i < files->count; i++) {
		const char *doubt = tls_doubt_about_pair(t, i);

		if (doubt != NULL)
			buf_printf(&odd, "certificate %s: %s", files->pairs[i].cert_file, doubt);
		tell_file(d->k, "tls.certificates", d->listed[i].certificate_at, &why, &odd);
	}
	tls_free(&t);
	return rc;
}

static void check_clients(struct check *k, const struct config *c)
{
	struct buf why = { 0 }, none = { 0 };

	if (c->tls.client_ca != NULL && tls_check_clients(c->tls.client_ca, NULL, &why) != OK)
		tell_file(k, "tls.client-ca", config_where(c, "tls.client-ca"), &why, &none);
	else if (c->tls.client_crl != NULL &&
		 tls_check_clients(c->tls.client_ca, c->tls.client_crl, &why) != OK)
		tell_file(k, "tls.client-crl", config_where(c, "tls.client-crl"), &why, &none);
}

/* `needed`: without it the server does not start; else it is worth a warning. */
static void check_there(struct check *k, const struct config *c, const char *key, const char *file,
			bool needed)
{
	struct buf why = { 0 }, odd = { 0 };

	if (file == NULL || access(file, R_OK) == 0)
		return;
	buf_printf(needed ? &why : &odd, "%s: %s", file, g_strerror(errno));
	tell_file(k, key, config_where(c, key), &why, &odd);
}

/* The server starts with a CA file that it cannot use, and fails only when it connects. */
static void check_authorities(struct check *k, const struct config *c, const char *key,
			      const char *file, bool is_error)
{
	struct buf why = { 0 }, odd = { 0 };

	check_there(k, c, key, file, true);
	if (file != NULL && access(file, R_OK) == 0 &&
	    tls_check_authorities(file, is_error ? &why : &odd) != OK)
		tell_file(k, key, config_where(c, key), &why, &odd);
}

/* The systemd unit hides and protects what is not its own: it has to be told of another place. */
static void check_data(struct check *k, const struct config *c)
{
	struct buf why = { 0 }, none = { 0 };
	char *dir = g_strdup(c->data);
	int rc;

	while ((rc = access(dir, W_OK)) != 0 && errno == ENOENT) { /* it will be made */
		char *above = g_path_get_dirname(dir);
		g_free(dir);
		dir = above;
	}
	if (rc != 0 && getenv("RUNTIME_DIRECTORY") != NULL)
		buf_printf(&why,
			   "%s: %s (if the service's user owns this directory, run `tidemark node "
			   "restart` to give the systemd service write access to it)",
			   dir, g_strerror(errno));
	tell_file(k, "data", config_where(c, "data"), &why, &none);
	(void)encryption_check(c, &why);
	tell_file(k, "encryption", config_where(c, "encryption"), &why, &none);
	bool is_restoring = installation_check_restore(c, &why) != OK;

	if (is_restoring)
		buf_puts(&why, ". Until then, the server does not start");
	tell_file(k, "data", config_where(c, "data"), &none, &why);
	if (installation_check_place(c, &why) == OK && !is_restoring)
		(void)installation_check_start(c, &why);
	tell_file(k, "installation-record", config_where(c, "installation-record"), &none, &why);
	g_free(dir);
}

static void check_users(struct check *k, const struct config *c)
{
	struct buf why = { 0 }, none = { 0 };

	check_there(k, c, "users.dovecot-socket", c->users.dovecot, false);
	check_there(k, c, "users.dovecot-userdb-socket", c->users.dovecot_find, false);
	/* Only warnings, because an error would keep an upgraded service from starting. */
	check_authorities(k, c, "users.url-ca", c->users.http_ca, false);
	check_authorities(k, c, "oauth.ca", c->oauth.ca, false);
	check_there(k, c, "oauth.client-secret-file", c->oauth.secret_file, true);
	check_authorities(k, c, "openid.ca", c->openid.ca, true);
	check_there(k, c, "openid.client-secret-file", c->openid.secret_file, true);
	if (c->oauth.keys != NULL && users_check_keys(c->oauth.keys, &why) != OK)
		tell_file(k, "oauth.keys", config_where(c, "oauth.keys"), &why, &none);
}

static void check_ldap_files(struct check *k, const struct config *c)
{
	const struct ldap_options o = server_ldap_options(c);
	struct buf why = { 0 }, none = { 0 };

	if (o.server_count == 0)
		return;
	check_authorities(k, c, "ldap.ca", o.ca, true);
	(void)users_check_ldap(&o, &why);
	tell_file(k, "ldap", config_where(c, "ldap.servers"), &why, &none);
}

/* They are compiled by a worker of our own. */
static void check_scripts(struct check *k, const struct config *c)
{
	const struct sieve_options o = { .hostname = c->hostname,
					 .timeout_ms = c->sieve.timeout_ms,
					 .spam_header = c->sieve.spam_header,
					 .spam_score = c->sieve.spam_score,
					 .redirects_max = (unsigned)c->sieve.redirects_max,
					 .sends = c->sending.relay != NULL };
	const struct script_names n = { .before = c->sieve.before.at,
					.before_count = c->sieve.before.count,
					.after = c->sieve.after.at,
					.after_count = c->sieve.after.count };
	struct buf why = { 0 }, odd = { 0 };
	struct script_files *files = script_files_new();
	struct sieve *sieve = NULL;

	if (c->sieve.enabled && sieve_open(&o, &sieve) == OK) {
		if (sieve_extensions(sieve)[0] == '\0')
			buf_puts(&odd, "Sieve scripts cannot run; check that the dovecot-sieve "
				       "package is installed");
		(void)script_files_read(files, sieve, &n, &why);
		tell_file(k, "sieve", config_where(c, "sieve.enabled"), &why, &odd);
	}
	sieve_close(&sieve);
	script_files_free(&files);
}

/* It is only a warning, because a missing image must not stop the mail. */
static void check_logo(struct check *k, const struct config *c)
{
	const char *fault = brand_logo_fault(c);
	struct buf none = { 0 }, odd = { 0 };

	if (fault != NULL)
		buf_printf(&odd, "%s: %s", c->brand.logo, fault);
	tell_file(k, "brand.logo", config_where(c, "brand.logo"), &none, &odd);
}

int files_check(const struct config *c, const char *name, struct buf *errors, struct buf *warnings)
{
	static const char *const own[] = { "tls.certificates", "tls.certificates" };
	static const char *const etcd[] = { "cluster.etcd-cert", "cluster.etcd-key" };
	struct check k = { name, errors, warnings, OK };
	const struct config_certificate client = {
		.certificate = c->cluster.etcd_cert,
		.key = c->cluster.etcd_key,
		.certificate_at = config_where(c, "cluster.etcd-cert"),
		.key_at = config_where(c, "cluster.etcd-key"),
	};

	for (size_t i = 0; i < c->tls.certificate_count; i++)
		check_pair(&k, own, &c->tls.certificates[i]);
	if (c->tls.certificate_count > 0)
		(void)server_with_tls(c, check_doubts,
				      &(struct doubts_check){ &k, c->tls.certificates });
	check_clients(&k, c);
	check_data(&k, c);
	check_users(&k, c);
	check_ldap_files(&k, c);
	check_there(&k, c, "admin.token-file", c->admin_token_file, true);
	check_there(&k, c, "rspamd.password-file", c->rspamd.password_file, true);
	check_authorities(&k, c, "push.ca", c->push.ca, true);
	check_scripts(&k, c);
	check_logo(&k, c);
	if (c->cluster.etcd_cert != NULL)
		check_pair(&k, etcd, &client);
	return k.rc;
}
