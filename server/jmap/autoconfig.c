/* autoconfig.c: the file from which Thunderbird and other clients configure an account.
 *
 * The file is the same for every address and domain. It therefore needs no login, reveals no
 * account and repeats nothing from the request. The client fills in the placeholders. */
#include "server/config/config.h"
#include "server/jmap/routes.h"

#include <glib.h>

struct autoconfig_server {
	const char *element, *type, *host;
	unsigned port; /* 0: the service is off */
	const char *security;
};

static unsigned first_port(const struct config_listens *on)
{
	return on->count == 0 ? 0 : on->at[0].port;
}

static void put_autoconfig_server(struct buf *out, const struct autoconfig_server *s)
{
	char *xml = g_markup_printf_escaped(
		"    <%s type=\"%s\">\n"
		"      <hostname>%s</hostname>\n"
		"      <port>%u</port>\n"
		"      <socketType>%s</socketType>\n"
		"      <username>%%EMAILADDRESS%%</username>\n"
		"      <authentication>password-cleartext</authentication>\n"
		"    </%s>\n",
		s->element, s->type, s->host, s->port, s->security, s->element);

	buf_puts(out, xml);
	g_free(xml);
}

void jmap_autoconfig_get(struct http_session *s)
{
	const struct config *c = front_config(s->dialog.client.front);
	const char *host = c->about.hostname != NULL ? c->about.hostname : c->hostname;
	const char *mta = c->mta.hostname != NULL ? c->mta.hostname : host;
	/* Clients prefer the earlier entries. */
	const struct autoconfig_server servers[] = {
		{ "incomingServer", "imap", host, first_port(&c->imaps), "SSL" },
		{ "incomingServer", "imap", host, first_port(&c->imap), "STARTTLS" },
		{ "incomingServer", "pop3", host, first_port(&c->pop3s), "SSL" },
		{ "incomingServer", "pop3", host, first_port(&c->pop3), "STARTTLS" },
		{ "outgoingServer", "smtp", mta, 465, "SSL" },
		{ "outgoingServer", "smtp", mta, 587, "STARTTLS" },
	};
	struct buf xml = { 0 };

	buf_puts(&xml, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
		       "<clientConfig version=\"1.1\">\n"
		       "  <emailProvider id=\"%EMAILDOMAIN%\">\n"
		       "    <domain>%EMAILDOMAIN%</domain>\n"
		       "    <displayName>%EMAILDOMAIN%</displayName>\n"
		       "    <displayShortName>%EMAILDOMAIN%</displayShortName>\n");
	for (size_t i = 0; i < G_N_ELEMENTS(servers); i++)
		if (servers[i].port != 0)
			put_autoconfig_server(&xml, &servers[i]);
	buf_puts(&xml, "  </emailProvider>\n</clientConfig>\n");
	http_answer(s, 200, "text/xml; charset=utf-8", buf_span(&xml));
	buf_free(&xml);
}
