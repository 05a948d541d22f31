#include "server/autoconfig/autoconfig.h"

#include "server/autoconfig/xml_text.h"
#include "server/config/client_settings.h"

#include <string.h>

static void put_autoconfig_server(struct buf *out, const struct client_server *s)
{
	const char *element =
		strcmp(s->protocol, "smtp") == 0 ? "outgoingServer" : "incomingServer";

	xml_printf(out,
		   "    <%s type=\"%s\">\n"
		   "      <hostname>%s</hostname>\n"
		   "      <port>%u</port>\n"
		   "      <socketType>%s</socketType>\n"
		   "      <username>%%EMAILADDRESS%%</username>\n"
		   "      <authentication>password-cleartext</authentication>\n"
		   "    </%s>\n",
		   element, s->protocol, s->host, s->port, s->security, element);
}

void autoconfig_get(struct http_session *s)
{
	struct client_server servers[CLIENT_SERVERS_MAX];
	const struct config *c = front_config(s->dialog.client.front);
	const char *name = c->brand.name != NULL ? c->brand.name : "%EMAILDOMAIN%";
	size_t count = config_client_servers(c, servers);
	struct buf xml = { 0 };

	buf_puts(&xml, XML_DECLARATION "<clientConfig version=\"1.1\">\n");
	/* Thunderbird for Android rejects the file unless the id is a host name. */
	xml_printf(&xml,
		   "  <emailProvider id=\"%s\">\n"
		   "    <domain>%%EMAILDOMAIN%%</domain>\n"
		   "    <displayName>%s</displayName>\n"
		   "    <displayShortName>%s</displayShortName>\n",
		   config_public_host(c), name, name);
	for (size_t i = 0; i < count; i++)
		put_autoconfig_server(&xml, &servers[i]);
	buf_puts(&xml, "  </emailProvider>\n</clientConfig>\n");
	http_answer(s, 200, XML_MEDIA_TYPE, buf_span(&xml));
	buf_free(&xml);
}
