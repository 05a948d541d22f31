/* admin.c: one listener of the admin API or the console, on an event loop of its own. It shares no
 * thread and no limit with the mail protocols or with other listeners. */
#include "server/admin/admin.h"

#include "server/admin/exchange.h"
#include "server/dialog/dialog.h"
#include "server/net/listener.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <stdlib.h>

/* A waiting request counts even if its connection is evicted, so the console has more to spare. */
enum { CONSOLE_CONNECTIONS_MAX = 1536, CONSOLE_CONNECTIONS_SPARE = 1024 };
/* Requests that are stuck cannot take these connections. */
enum { HEALTH_CHECK_CONNECTIONS = 16 };

struct admin {
	struct admin_options options;
	struct loop *loop;
	pthread_t thread;
	struct net *net;
	struct front *front; /* has no router: ops are sent from options.front */
	struct tls *tls;     /* NULL for plain HTTP */
	struct exchanges *exchanges;
	struct listener *listener;
};

int admin_load_tls(struct admin *a, const struct admin_options *o)
{
	const struct tls_pair pair = { o->certificate, o->key };
	const struct tls_config config = {
		.pairs = &pair, .count = 1, .only_1_3 = o->only_1_3, .hosts = o->hosts
	};
	struct buf why = { 0 };
	int rc = a->tls == NULL ? tls_create(&config, &a->tls, &why)
				: tls_reload(a->tls, &config, &why);

	if (rc != OK)
		log_error("cannot load TLS certificates", LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc;
}

static int open_listener(struct admin *a)
{
	const struct admin_options *o = &a->options;
	unsigned limit = o->gate != NULL ? CONSOLE_CONNECTIONS_MAX : ADMIN_CONNECTIONS_MAX;
	unsigned spare = o->gate != NULL ? CONSOLE_CONNECTIONS_SPARE : ADMIN_CONNECTIONS_SPARE;
	int rc = exchanges_open(o, a->loop, limit - HEALTH_CHECK_CONNECTIONS, &a->exchanges);

	if (rc != OK)
		return rc;
	net_set_limits(a->net, limit, limit);
	net_set_eviction(a->net, limit - spare);
	net_set_patience(a->net, ADMIN_IDLE_MAX_SECONDS * UINT64_C(1000),
			 ADMIN_IDLE_MAX_SECONDS * UINT64_C(1000));
	const struct listener_options where = {
		.address = o->socket != NULL ? o->socket : o->address,
		.port = o->port,
		.is_private_socket = o->socket != NULL,
		.handler = &dialog_handler,
		.data = exchanges_service(a->exchanges),
		.tls = a->tls,
		.logs_in = true,
		.refusal = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n"
			   "Connection: close\r\n\r\n",
	};

	return listener_open(a->net, &where, &a->listener);
}

static void *run_loop(void *loop)
{
	(void)pthread_setname_np(pthread_self(), "admin-loop");
	loop_run(loop);
	return NULL;
}

static void admin_free(struct admin *a)
{
	exchanges_close(&a->exchanges);
	front_free(&a->front);
	loop_destroy(&a->loop);
	listener_free(&a->listener);
	net_free(&a->net);
	tls_free(&a->tls);
	free(a);
}

int admin_open(const struct admin_options *o, struct admin **ret)
{
	struct admin *a = mem_zalloc(1, sizeof(*a));
	int rc = loop_create(0, &a->loop);

	a->options = *o;
	if (rc == OK) {
		a->front = front_create(a->loop, &(struct front_options){ .loop_count = 1 });
		rc = net_create(&a->loop, 1, &a->net);
	}
	if (rc == OK && o->key != NULL)
		rc = admin_load_tls(a, o);
	if (rc == OK)
		rc = open_listener(a);
	if (rc == OK)
		rc = thread_start(&a->thread, run_loop, a->loop);
	if (rc != OK) {
		admin_free(a);
		return rc;
	}
	listener_start(a->listener);
	*ret = a;
	return OK;
}

uint16_t admin_port(const struct admin *a)
{
	return listener_port(a->listener);
}

void admin_close(struct admin **a)
{
	struct admin *gone = *a;

	*a = NULL;
	if (gone == NULL)
		return;
	listener_stop(gone->listener);
	exchanges_stop(gone->exchanges);
	(void)pthread_join(gone->thread, NULL);
	admin_free(gone);
}
