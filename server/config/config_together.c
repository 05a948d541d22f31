/* config_together.c: what no single option can get wrong, and what is allowed but dangerous. */
#include "server/config/client_settings.h"
#include "server/config/config_private.h"
#include "server/config/network.h"
#include "storage/base/time_units.h"

#include <glib.h>
#include <stdio.h>
#include <stdlib.h>

static yaml_mark_t seen_at(const struct config_reader *r, const char *path)
{
	return r->seen[option_index(option_find(path))];
}

/* Where the group begins; false: it is not there. */
static bool group_at(const struct config_reader *r, const char *path, yaml_mark_t *ret)
{
	for (size_t i = 0; i < r->group_count; i++) {
		if (strcmp(r->groups[i].path, path) != 0)
			continue;
		*ret = (yaml_mark_t){ .line = r->groups[i].line };
		return true;
	}
	return false;
}

static void check_required(struct config_reader *r)
{
	yaml_mark_t cluster = { 0 }, top = { 0 };

	r->c->cluster.is_there = group_at(r, "cluster", &cluster);
	for (size_t i = 0; i < option_count(); i++)
		r->c->cluster.is_there |= option_row(i)->apart && r->seen[i].line != SIZE_MAX;
	config_default_advertise(r->c);
	for (size_t i = 0; i < option_count(); i++) {
		const struct option *o = option_row(i);

		if (!o->required || r->seen[i].line != SIZE_MAX || r->broken ||
		    config_can_omit(r->c, o))
			continue;
		if (r->name == NULL)
			cluster = top = (yaml_mark_t){ .index = MARK_OF_VARIABLE, .line = i };
		if (!o->apart || r->c->cluster.is_there)
			config_tell_option(r, o->apart ? cluster : top, o, "is required");
	}
}

/* `path` contradicts another option; it is told where one of them stands. */
static void tell_pair(struct config_reader *r, const char *path, const char *other,
		      const char *what)
{
	yaml_mark_t at = seen_at(r, path);

	if (at.line == SIZE_MAX)
		at = seen_at(r, other);
	config_tell(r, at, path, what);
}

static void check_cluster(struct config_reader *r)
{
	const struct config *c = r->c;

	if (config_etcd_flaw(c) != NULL)
		tell_pair(r, "cluster.etcd", "cluster.etcd-plain-http", config_etcd_flaw(c));
	if (c->cluster.min_insync > c->cluster.copies)
		tell_pair(r, "cluster.min-insync", "cluster.copies",
			  "must not be greater than cluster.copies");
}

static void check_erasure(struct config_reader *r)
{
	const uint64_t day_ms = UINT64_C(86400000);

	if (r->c->erasure.deadline_ms > 0 && r->c->erasure.deadline_ms < day_ms)
		tell_pair(r, "erasure.deadline", "erasure.deadline", "must be at least 1d, or 0");
	else if (r->c->erasure.deadline_ms == 0 && r->c->erasure.messages)
		tell_pair(r, "erasure.messages", "erasure.deadline", "needs an erasure.deadline");
}

/* Returns the directory with a final slash, for g_free(). Links are resolved if it exists. */
static char *canonical_directory(const char *path)
{
	char real[PATH_MAX];
	g_autofree char *dir =
		g_canonicalize_filename(realpath(path, real) != NULL ? real : path, NULL);

	return g_strconcat(dir, "/", NULL);
}

static void check_installation_record(struct config_reader *r)
{
	if (r->c->installation_record == NULL || r->c->data == NULL)
		return;
	g_autofree char *parent = g_path_get_dirname(r->c->installation_record);
	g_autofree char *place = canonical_directory(parent);
	g_autofree char *data = canonical_directory(r->c->data);

	if (g_str_has_prefix(place, data))
		tell_pair(r, "installation-record", "data", "must be outside the data directory");
}

static void tell_clash(void *data, const char *path, const char *other, unsigned port)
{
	char text[128];

	(void)snprintf(text, sizeof(text), "port %u is already used by %s", port, other);
	tell_pair(data, path, other, text);
}

static bool has_port(const struct config_listens *on, unsigned long port)
{
	for (size_t i = 0; i < on->count; i++)
		if (on->at[i].port == port)
			return true;
	return false;
}

static void check_proxy_ports(struct config_reader *r)
{
	const struct config *c = r->c;

	for (size_t i = 0; i < c->proxy.ports.count; i++) {
		unsigned long port = strtoul(c->proxy.ports.at[i], NULL, 10);
		char text[64];

		if (has_port(&c->imap, port) || has_port(&c->imaps, port) ||
		    has_port(&c->pop3, port) || has_port(&c->pop3s, port) ||
		    has_port(&c->lmtp, port) || has_port(&c->managesieve, port) ||
		    has_port(&c->jmap, port) || has_port(&c->jmap_tls, port))
			continue;
		(void)snprintf(text, sizeof(text), "no mail service listens on port %lu", port);
		config_tell(r, seen_at(r, "proxy.ports"), "proxy.ports", text);
	}
}

static void check_console(struct config_reader *r)
{
	const struct config_listens *plain = &r->c->console.listen;

	if (plain->count > 0 && !network_is_loopback(plain->at[0].address) &&
	    r->c->proxy.ingress.count == 0)
		tell_pair(r, "console.listen", "console.listen",
			  "must be a loopback address, because it has no TLS; use console.tls for "
			  "other machines, or set proxy.ingress");
}

static void check_ldap(struct config_reader *r)
{
	const struct config *c = r->c;
	const char *safe = "^(ldaps:.*|ldap://(127\\.0\\.0\\.1|\\[::1\\]|localhost)([:/].*)?)$";
	bool is_exposed = false;

	if (c->ldap.servers.count == 0)
		return;
	if (c->ldap.base == NULL)
		tell_pair(r, "ldap.servers", "ldap.servers", "requires ldap.base");
	if ((c->ldap.bind_dn == NULL) != (c->ldap.password_file == NULL))
		tell_pair(r, "ldap.bind-dn", "ldap.password-file",
			  "must be set together with ldap.password-file");
	for (size_t i = 0; !c->ldap.starttls && i < c->ldap.servers.count; i++)
		is_exposed |= !g_regex_match_simple(safe, c->ldap.servers.at[i], 0, 0);
	if (is_exposed)
		tell_pair(r, "ldap.starttls", "ldap.servers",
			  "can be false only for servers on this machine, because passwords could "
			  "be read in transit");
	if (c->ldap.quota_attribute != NULL && !c->users.follow_userdb)
		tell_pair(r, "ldap.quota-attribute", "ldap.servers",
			  "requires users.follow-userdb");
	if (c->ldap.group_filter != NULL && !c->users.follow_userdb)
		tell_pair(r, "ldap.group-filter", "ldap.servers", "requires users.follow-userdb");
}

void config_check_together(struct config_reader *r)
{
	const struct config *c = r->c;

	check_required(r);
	if (c->cluster.is_there)
		check_cluster(r);
	check_erasure(r);
	check_installation_record(r);
	if (r->error_count == 0 && config_stores_write_flaw(c) != NULL)
		tell_pair(r, "cold.write", "cold.stores", config_stores_write_flaw(c));
	check_console(r);
	option_find_clashes(c, tell_clash, r);
	check_proxy_ports(r);
	if (c->managesieve.count > 0 && !c->sieve.enabled)
		tell_pair(
			r, "managesieve.listen", "sieve.enabled",
			"requires sieve.enabled: true, so that uploaded scripts can be validated");
	check_ldap(r);
	if ((c->openid.issuer == NULL) != (c->openid.client == NULL))
		tell_pair(r, "openid.issuer", "openid.client-id",
			  "must be set together with openid.client-id");
	if (c->users.create && c->users.dovecot == NULL && c->users.http == NULL &&
	    c->ldap.servers.count == 0 && c->oauth.url == NULL && c->oauth.keys == NULL &&
	    c->oauth.keys_url == NULL)
		tell_pair(r, "users.create-accounts", "users.dovecot-socket",
			  "requires an external source of users: set users.dovecot-socket, "
			  "users.url, ldap.servers, oauth.keys, oauth.keys-url or "
			  "oauth.introspection-url");
	if (c->auth.failure_delay_ms > c->auth.failure_delay_max_ms)
		tell_pair(r, "auth.failure-delay", "auth.failure-delay-max",
			  "must not be greater than auth.failure-delay-max");
}

/* Access tokens that were made for other programs. */
static size_t warn_of_tokens(const struct config *c, struct buf *lines)
{
	bool any = c->oauth.url != NULL || c->oauth.keys != NULL || c->oauth.keys_url != NULL;
	size_t count = 0;

	if (any && c->oauth.audience == NULL) {
		buf_puts(lines, "oauth.audience is not set, so access tokens that were issued for "
				"other applications are accepted for login\n");
		count++;
	}
	if (any && c->oauth.issuer == NULL) {
		buf_puts(lines, "oauth.issuer is not set, so access tokens of other tenants of the "
				"same identity provider are accepted for login\n");
		count++;
	}
	return count;
}

static size_t warn_of_short_keep(const struct config *c, struct buf *lines)
{
	if (c->cold.store_count == 0 || c->cold.keep_ms == 0)
		return 0;
	if (c->cold.round_ms < DAY_MILLISECONDS)
		buf_puts(lines, "cold.test.round is for tests: packs are deleted earlier than ");
	else if (c->cold.keep_ms <= UINT64_C(3) * DAY_MILLISECONDS)
		buf_puts(lines, "cold.keep is at most 3d: packs may be deleted earlier than ");
	else
		return 0;
	buf_puts(lines, "the backups that need them\n");
	return 1;
}

static size_t warn_of_push_contact(const struct config *c, struct buf *lines)
{
	if (!c->push.enabled)
		return 0;
	char *contact = config_push_contact(c);
	bool is_local =
		g_regex_match_simple("^(mailto:.*@|https://)([^./@]*|[^/"
				     "]*\\.(local|localhost|localdomain|invalid))([:/].*)?$",
				     contact, G_REGEX_CASELESS, 0);

	if (is_local)
		buf_printf(lines,
			   "the contact for web push, %s, has no public domain, so Apple's push "
			   "service rejects it; set push.contact\n",
			   contact);
	g_free(contact);
	return is_local;
}

size_t config_warn(const struct config *c, struct buf *lines)
{
	size_t count = warn_of_tokens(c, lines) + warn_of_short_keep(c, lines) +
		       warn_of_push_contact(c, lines);

	buf_put_span(lines, c->doubts);
	for (size_t i = 0; i < c->doubts.bytes; i++)
		count += c->doubts.at[i] == '\n';
	if (c->delivery.recipients == CONFIG_RECIPIENTS_WHOLE_ADDRESS ||
	    c->delivery.domains.count > 0)
		return count;
	buf_puts(lines, "lmtp.domains is empty, so mail for joe at any domain is delivered to the "
			"account joe; set lmtp.domains to your domain or, if you have several "
			"domains, set lmtp.recipients to whole-address\n");
	return count + 1;
}
