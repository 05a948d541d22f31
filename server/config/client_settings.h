/* client_settings.h: the servers to which mail clients connect, according to the configuration.
 * Pure; thread: any. */
#ifndef SERVER_CONFIG_CLIENT_SETTINGS_H
#define SERVER_CONFIG_CLIENT_SETTINGS_H

#include "server/config/config.h"

enum { CLIENT_SERVERS_MAX = 6, SUBMISSIONS_PORT = 465, SUBMISSION_PORT = 587 };

struct client_server {
	const char *protocol; /* "imap", "pop3" or "smtp" */
	const char *host;
	unsigned port;
	const char *security; /* "SSL" or "STARTTLS" */
};

/* The preferred servers, for a client that takes only one of each kind. */
struct client_pair {
	struct client_server imap, smtp;
};

const char *config_public_host(const struct config *c);
/* Returns the value of an option such as about.imaps-port: 0 for "none", and `otherwise` if it is
 * not set. */
unsigned config_public_port(const char *option, unsigned otherwise);
/* Returns push.contact or its default, for g_free(). */
char *config_push_contact(const struct config *c);
const char *config_mta_host(const struct config *c);
/* Lists the services that are on, the preferred ones first, and returns their number. */
size_t config_client_servers(const struct config *c,
			     struct client_server ret[static CLIENT_SERVERS_MAX]);
/* Returns false if IMAP is off. */
bool config_client_pair(const struct config *c, struct client_pair *ret);

#endif
