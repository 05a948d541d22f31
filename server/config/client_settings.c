#include "server/config/client_settings.h"

#include <glib.h>
#include <string.h>

const char *config_public_host(const struct config *c)
{
	return c->about.hostname != NULL ? c->about.hostname : c->hostname;
}

char *config_push_contact(const struct config *c)
{
	return c->push.contact != NULL
		       ? g_strdup(c->push.contact)
		       : g_strconcat("mailto:postmaster@", config_public_host(c), NULL);
}

const char *config_mta_host(const struct config *c)
{
	return c->mta.hostname != NULL ? c->mta.hostname : config_public_host(c);
}

unsigned config_public_port(const char *option, unsigned otherwise)
{
	return option == NULL ? otherwise : (unsigned)g_ascii_strtoull(option, NULL, 10);
}

static unsigned client_port(const char *option, const struct config_listens *on)
{
	return config_public_port(option, on->count == 0 ? 0 : on->at[0].port);
}

size_t config_client_servers(const struct config *c,
			     struct client_server ret[static CLIENT_SERVERS_MAX])
{
	const char *host = config_public_host(c), *mta = config_mta_host(c);
	const struct client_server all[CLIENT_SERVERS_MAX] = {
		{ "imap", host, client_port(c->about.imaps_port, &c->imaps), "SSL" },
		{ "imap", host, client_port(c->about.imap_port, &c->imap), "STARTTLS" },
		{ "pop3", host, client_port(c->about.pop3s_port, &c->pop3s), "SSL" },
		{ "pop3", host, client_port(c->about.pop3_port, &c->pop3), "STARTTLS" },
		{ "smtp", mta, SUBMISSIONS_PORT, "SSL" },
		{ "smtp", mta, SUBMISSION_PORT, "STARTTLS" },
	};
	size_t count = 0;

	for (size_t i = 0; i < CLIENT_SERVERS_MAX; i++)
		if (all[i].port != 0)
			ret[count++] = all[i];
	return count;
}

static bool find_client_server(const struct config *c, const char *protocol,
			       struct client_server *ret)
{
	struct client_server servers[CLIENT_SERVERS_MAX];
	size_t count = config_client_servers(c, servers);

	for (size_t i = 0; i < count; i++) {
		if (strcmp(servers[i].protocol, protocol) == 0) {
			*ret = servers[i];
			return true;
		}
	}
	return false;
}

bool config_client_pair(const struct config *c, struct client_pair *ret)
{
	return find_client_server(c, "imap", &ret->imap) &&
	       find_client_server(c, "smtp", &ret->smtp);
}
