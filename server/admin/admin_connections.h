/* admin_connections.h: keeps unauthenticated connections from filling an admin listener. Private to
 * server/admin.
 *
 * libmicrohttpd stops accepting at its connection limit, and its idle timeout restarts with every
 * byte. Shortly before the limit, each new connection therefore evicts an unauthenticated one: the
 * oldest connection of the address that has the most of them. Thread: the listener's thread. */
#ifndef SERVER_ADMIN_ADMIN_CONNECTIONS_H
#define SERVER_ADMIN_ADMIN_CONNECTIONS_H

#include <glib.h>
#include <microhttpd.h>

/* A waiting request keeps its slot even if it is evicted, so the console has more spare ones. */
enum { CONSOLE_CONNECTIONS_MAX = 768, CONSOLE_CONNECTIONS_SPARE = 256 };

/* It owns no memory once the daemon has stopped. */
struct admin_connections {
	unsigned limit, spare;  /* eviction begins `spare` connections before the limit */
	GQueue unauthenticated; /* the oldest first */
	unsigned open;          /* all connections, except for evicted ones */
};

/* The callback for MHD_OPTION_NOTIFY_CONNECTION. `data` is the struct admin_connections. */
void admin_connections_notify(void *data, struct MHD_Connection *connection, void **context,
			      enum MHD_ConnectionNotificationCode code);
/* Exempts a connection from eviction, because it has sent an authenticated request. */
void admin_connections_trust(struct admin_connections *all, struct MHD_Connection *connection);

#endif
