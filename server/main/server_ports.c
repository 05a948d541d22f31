/* server_ports.c: opens the listeners for mail clients and the MTA. */
#include "server/dialog/dialog.h"
#include "server/imap/command/commands.h"
#include "server/main/server_private.h"
#include "server/mta/mta.h"
#include "server/net/listener.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

#include <glib.h>

void server_log_not_listening(const char *service, const char *address, uint16_t port, int rc)
{
	log_error("cannot listen", LOG_STR("service", service), LOG_STR("address", address),
		  LOG_U64("port", port),
		  rc == ERR_EXISTS ? LOG_STR("error", "in use by another process") : LOG_ERR(rc));
}

static int listen_on(struct server *s, const char *service, const struct config_listens *on,
		     const struct listener_options *like)
{
	for (size_t i = 0; i < on->count; i++) {
		struct listener_options o = *like;
		struct listener *l = NULL;

		o.address = on->at[i].address;
		o.port = on->at[i].port;
		int rc = s->listener_count == LISTENERS_MAX ? ERR_TOO_BIG
							    : listener_open(s->net, &o, &l);
		if (rc != OK) {
			server_log_not_listening(service, o.address, o.port, rc);
			return rc;
		}
		s->listeners[s->listener_count++] = l;
		if (g_str_has_prefix(service, "imap") && s->first_imap.port == 0) {
			(void)g_strlcpy(s->first_imap.address, o.address,
					sizeof(s->first_imap.address));
			s->first_imap.port = listener_port(l);
			s->first_imap.has_tls = o.tls != NULL;
		}
		log_info("listening", LOG_STR("service", service), LOG_STR("address", o.address),
			 LOG_U64("port", listener_port(l)));
	}
	return OK;
}

/* Listens on TCP addresses and, unless `path` is NULL, on a Unix socket. */
static int listen_with_socket(struct server *s, const char *service,
			      const struct config_listens *on, const char *path,
			      const struct listener_options *like)
{
	struct config_listen file = { .address = path };
	const struct config_listens socket = { &file, path == NULL ? 0 : 1 };
	int rc = listen_on(s, service, on, like);

	return rc == OK ? listen_on(s, service, &socket, like) : rc;
}

static int open_mta_ports(struct server *s)
{
	const struct config *c = &s->config;
	const struct {
		const struct config_listens *on;
		const char *path;
	} ports[MTA_PROTOCOLS] = {
		[MTA_SASL] = { &c->mta.sasl, c->mta.sasl_socket },
		[MTA_LOOKUP] = { &c->mta.lookup, c->mta.lookup_socket },
		[MTA_POLICY] = { &c->mta.policy, c->mta.policy_socket },
	};
	int rc = OK;

	for (enum mta_protocol p = 0; p < MTA_PROTOCOLS && rc == OK; p++) {
		struct dialog_service *service = mta_service_for(s->mta, p);
		const struct listener_options o = { .handler = &dialog_handler, .data = service };

		rc = listen_with_socket(s, service->protocol->name, ports[p].on, ports[p].path, &o);
	}
	return rc;
}

#define REFUSALS(before, after) \
	.refusal = before "Too many connections, try again later" after, \
	.start_refusal = before "The server is starting, try again later" after

int server_open_ports(struct server *s)
{
	struct listener_options imap = {
		.handler = &dialog_handler,
		.data = &s->imap->dialog,
		.logs_in = true,
		REFUSALS("* BYE [UNAVAILABLE] ", "\r\n"),
	};
	struct listener_options imaps = imap;
	struct listener_options pop3 = {
		.handler = &dialog_handler,
		.data = s->pop3,
		.logs_in = true,
		REFUSALS("-ERR [SYS/TEMP] ", "\r\n"),
	};
	struct listener_options pop3s = pop3;
	struct listener_options lmtp = {
		.handler = &dialog_handler,
		.data = s->lmtp,
		REFUSALS("421 4.3.2 ", "\r\n"),
	};

	struct listener_options managesieve = {
		.handler = &dialog_handler,
		.data = s->managesieve,
		.logs_in = true,
		REFUSALS("BYE (TRYLATER) \"", "\"\r\n"),
	};

	struct listener_options jmap = {
		.handler = &dialog_handler,
		.data = s->jmap,
		.logs_in = true,
		.refusal = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n"
			   "Content-Length: 0\r\n\r\n",
	};
	jmap.start_refusal = jmap.refusal;
	struct listener_options jmap_tls = jmap;

	imaps.tls = pop3s.tls = jmap_tls.tls = s->tls;
	int rc = listen_on(s, "imap", &s->config.imap, &imap);
	if (rc == OK)
		rc = listen_on(s, "imaps", &s->config.imaps, &imaps);
	if (rc == OK)
		rc = listen_on(s, "pop3", &s->config.pop3, &pop3);
	if (rc == OK)
		rc = listen_on(s, "pop3s", &s->config.pop3s, &pop3s);
	if (rc == OK)
		rc = listen_with_socket(s, "lmtp", &s->config.lmtp, s->config.delivery.socket,
					&lmtp);
	if (rc == OK)
		rc = open_mta_ports(s);
	if (rc == OK)
		rc = listen_on(s, "managesieve", &s->config.managesieve, &managesieve);
	if (rc == OK)
		rc = listen_on(s, "jmap", &s->config.jmap, &jmap);
	if (rc == OK)
		rc = listen_on(s, "jmap", &s->config.jmap_tls, &jmap_tls);
	return rc;
}
