#include "server/autoconfig/autoconfig.h"

#include "server/config/client_settings.h"

#include <glib.h>
#include <string.h>

static void put_autoconfig_server(struct buf *out, const struct client_server *s)
{
	const char *element =
		strcmp(s->protocol, "smtp") == 0 ? "outgoingServer" : "incomingServer";
	char *xml = g_markup_printf_escaped(
		"    <%s type=\"%s\">\n"
		"      <hostname>%s</hostname>\n"
		"      <port>%u</port>\n"
		"      <socketType>%s</socketType>\n"
		"      <username>%%EMAILADDRESS%%</username>\n"
		"      <authentication>password-cleartext</authentication>\n"
		"    </%s>\n",
		element, s->protocol, s->host, s->port, s->security, element);

	buf_puts(out, xml);
	g_free(xml);
}

void autoconfig_get(struct http_session *s)
{
	struct client_server servers[CLIENT_SERVERS_MAX];
	size_t count = config_client_servers(front_config(s->dialog.client.front), servers);
	struct buf xml = { 0 };

	buf_puts(&xml, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
		       "<clientConfig version=\"1.1\">\n"
		       "  <emailProvider id=\"%EMAILDOMAIN%\">\n"
		       "    <domain>%EMAILDOMAIN%</domain>\n"
		       "    <displayName>%EMAILDOMAIN%</displayName>\n"
		       "    <displayShortName>%EMAILDOMAIN%</displayShortName>\n");
	for (size_t i = 0; i < count; i++)
		put_autoconfig_server(&xml, &servers[i]);
	buf_puts(&xml, "  </emailProvider>\n</clientConfig>\n");
	http_answer(s, 200, "text/xml; charset=utf-8", buf_span(&xml));
	buf_free(&xml);
}
