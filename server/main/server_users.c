/* server_users.c: the other servers that know accounts, as the configuration names them. */
#include "server/main/server_users.h"

#include "server/auth/disabled_user.h"
#include "server/main/server_private.h"
#include "server/users/users.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

enum { KEYS_AGAIN_MILLISECONDS = 60000 };

struct ldap_options server_ldap_options(const struct config *c)
{
	return (struct ldap_options){
		.servers = c->ldap.servers.at,
		.server_count = c->ldap.servers.count,
		.starttls = c->ldap.starttls,
		.ca = c->ldap.ca,
		.bind_dn = c->ldap.bind_dn,
		.password_file = c->ldap.password_file,
		.base = c->ldap.base,
		.filter = c->ldap.filter,
		.name_attribute = c->ldap.name_attribute,
		.address_attributes = c->ldap.address_attributes.at,
		.address_attribute_count = c->ldap.address_attributes.count,
		.id_attribute = c->ldap.id_attribute,
		.quota_attribute = c->ldap.quota_attribute,
		.indirect_groups = c->ldap.indirect_groups,
		.group_base = c->ldap.group_base,
		.group_filter = c->ldap.group_filter,
	};
}

int server_open_users(struct server *s)
{
	const struct config *c = &s->config;
	const struct users_options o = {
		.dovecot = c->users.dovecot,
		.dovecot_find = c->users.dovecot_find,
		.http = c->users.http,
		.http_ca = c->users.http_ca,
		.ldap = server_ldap_options(c),
		.token_url = c->oauth.url,
		.token_ca = c->oauth.ca,
		.token_client = c->oauth.client,
		.token_secret = c->oauth.secret_file,
		.token_keys = c->oauth.keys,
		.keys_url = c->oauth.keys_url,
		.keys_again_ms = KEYS_AGAIN_MILLISECONDS,
		.token_issuer = c->oauth.issuer,
		.token_audience = c->oauth.audience,
		.token_scope = c->oauth.scope,
		.token_name = c->oauth.claim,
		.timeout_ms = c->users.timeout_ms,
		.fresh_ms = c->users.fresh_ms,
		.down_ms = c->users.down_ms,
		.metrics = s->metrics,
		.record_status = disabled_user_record,
	};
	struct buf why = { 0 };

	if (o.dovecot == NULL && o.dovecot_find == NULL && o.http == NULL && o.token_url == NULL &&
	    o.token_keys == NULL && o.keys_url == NULL && o.ldap.server_count == 0)
		return OK;
	int rc = users_open(&o, &s->users, &why);
	if (rc != OK)
		log_error("cannot use the servers that know the accounts", LOG_ERR(rc),
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}
