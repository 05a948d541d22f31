#include "server/admin/admin_connections.h"

#include <assert.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>

enum { IPV6_NETWORK_BYTES = 8 }; /* one client usually controls a whole /64 */

enum connection_state { CONNECTION_UNAUTHENTICATED, CONNECTION_TRUSTED, CONNECTION_EVICTED };

struct admin_connection {
	GList link; /* in `unauthenticated` */
	enum connection_state state;
	int fd;
	struct in6_addr source;
	unsigned same_source; /* the number of other unauthenticated connections from `source` */
};

/* Returns zeros for a Unix socket. */
static struct in6_addr source_of(struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	const void *address = info == NULL ? NULL : info->client_addr;
	int family = address == NULL ? AF_UNSPEC : ((const struct sockaddr *)address)->sa_family;
	struct in6_addr source = IN6ADDR_ANY_INIT;

	if (family == AF_INET) {
		const struct in_addr *four = &((const struct sockaddr_in *)address)->sin_addr;

		memcpy(source.s6_addr + IPV6_NETWORK_BYTES, four, sizeof(*four));
	} else if (family == AF_INET6) {
		const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;

		memcpy(source.s6_addr, six,
		       IN6_IS_ADDR_V4MAPPED(six) ? sizeof(*six) : IPV6_NETWORK_BYTES);
	}
	return source;
}

static bool has_same_source(const struct admin_connection *a, const struct admin_connection *b)
{
	assert(a != NULL && b != NULL);
	return memcmp(a->source.s6_addr, b->source.s6_addr, sizeof(a->source.s6_addr)) == 0;
}

static void add_unauthenticated(struct admin_connections *all, struct admin_connection *c)
{
	for (GList *l = all->unauthenticated.head; l != NULL; l = l->next) {
		struct admin_connection *other = l->data;

		if (has_same_source(other, c)) {
			other->same_source++;
			c->same_source++;
		}
	}
	c->link.data = c;
	g_queue_push_tail_link(&all->unauthenticated, &c->link);
}

static void remove_unauthenticated(struct admin_connections *all, struct admin_connection *c)
{
	g_queue_unlink(&all->unauthenticated, &c->link);
	for (GList *l = all->unauthenticated.head; l != NULL; l = l->next) {
		struct admin_connection *other = l->data;

		if (has_same_source(other, c))
			other->same_source--;
	}
}

/* libmicrohttpd owns the descriptor, and closes it when it notices the shutdown. */
static void evict_one(struct admin_connections *all)
{
	struct admin_connection *victim = NULL;

	for (GList *l = all->unauthenticated.head; l != NULL; l = l->next) {
		struct admin_connection *c = l->data;

		if (victim == NULL || c->same_source > victim->same_source)
			victim = c;
	}
	if (victim == NULL)
		return;
	remove_unauthenticated(all, victim);
	victim->state = CONNECTION_EVICTED;
	all->open--;
	(void)shutdown(victim->fd, SHUT_RDWR);
}

static struct admin_connection *connection_opened(struct admin_connections *all,
						  struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
	struct admin_connection *c = g_new0(struct admin_connection, 1);

	c->fd = info == NULL ? -1 : info->connect_fd;
	c->source = source_of(connection);
	if (all->open >= all->limit - all->spare)
		evict_one(all);
	all->open++;
	add_unauthenticated(all, c);
	return c;
}

static void connection_closed(struct admin_connections *all, struct admin_connection *c)
{
	if (c->state == CONNECTION_UNAUTHENTICATED)
		remove_unauthenticated(all, c);
	if (c->state != CONNECTION_EVICTED)
		all->open--;
	g_free(c);
}

void admin_connections_notify(void *data, struct MHD_Connection *connection, void **context,
			      enum MHD_ConnectionNotificationCode code)
{
	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		*context = connection_opened(data, connection);
	} else if (*context != NULL) {
		connection_closed(data, *context);
		*context = NULL;
	}
}

void admin_connections_trust(struct admin_connections *all, struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
	struct admin_connection *c = info == NULL ? NULL : info->socket_context;

	if (c == NULL || c->state != CONNECTION_UNAUTHENTICATED)
		return;
	remove_unauthenticated(all, c);
	c->state = CONNECTION_TRUSTED;
}
