#include "server/autoconfig/autodiscover.h"

#include "server/autoconfig/xml_text.h"
#include "server/config/client_settings.h"
#include "storage/base/byte_order_mark.h"
#include "storage/base/memory_budget.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

#define SCHEMAS        "http://schemas.microsoft.com/exchange/autodiscover/"
#define OUTLOOK_SCHEMA SCHEMAS "outlook/responseschema/2006a"

static_assert(AUTODISCOVER_REQUEST_MAX_BYTES < (int)MEMORY_SMALL_BYTES,
	      "the body needs no account to which it is charged");

enum discovery_error { INVALID_REQUEST = 600, SCHEMA_UNSUPPORTED = 601 };

/* ---- the request ---- */

struct discovery {
	GString *address, *schema;
};

static void on_discovery_text(GMarkupParseContext *context, const char *text, gsize bytes,
			      void *data, G_GNUC_UNUSED GError **error)
{
	const struct discovery *d = data;
	const char *name = g_markup_parse_context_get_element(context);
	const char *colon = name == NULL ? NULL : strchr(name, ':');

	if (colon != NULL)
		name = colon + 1;
	if (g_strcmp0(name, "EMailAddress") == 0)
		g_string_append_len(d->address, text, (gssize)bytes);
	else if (g_strcmp0(name, "AcceptableResponseSchema") == 0)
		g_string_append_len(d->schema, text, (gssize)bytes);
}

/* GMarkup neither defines entities nor loads other documents. */
static bool parse_discovery(struct span xml, struct discovery *d)
{
	static const GMarkupParser parser = { .text = on_discovery_text };

	xml = without_byte_order_mark(xml);
	if (xml.bytes == 0 || !g_utf8_validate_len(xml.at, xml.bytes, NULL))
		return false;
	GMarkupParseContext *context =
		g_markup_parse_context_new(&parser, G_MARKUP_TREAT_CDATA_AS_TEXT, d, NULL);
	bool is_whole = g_markup_parse_context_parse(context, xml.at, (gssize)xml.bytes, NULL) &&
			g_markup_parse_context_end_parse(context, NULL);

	g_markup_parse_context_free(context);
	return is_whole;
}

/* A character reference can yield characters that XML does not allow in the answer. */
static bool is_repeatable_address(const char *address)
{
	for (const char *c = address; *c != '\0'; c = g_utf8_next_char(c))
		if (!g_unichar_isgraph(g_utf8_get_char(c)))
			return false;
	return strchr(address, '@') != NULL && strlen(address) <= ACCOUNT_NAME_MAX_BYTES;
}

/* ---- the answer ---- */

static void put_discovery_error(struct buf *out, enum discovery_error code)
{
	xml_printf(out,
		   "  <Response>\n"
		   "    <Error Time=\"00:00:00\" Id=\"0\">\n"
		   "      <ErrorCode>%d</ErrorCode>\n"
		   "      <Message>%s</Message>\n"
		   "      <DebugData/>\n"
		   "    </Error>\n"
		   "  </Response>\n",
		   (int)code,
		   code == INVALID_REQUEST ? "Invalid request"
					   : "Only IMAP settings are available");
}

/* Outlook's name for STARTTLS is TLS. */
static void put_discovered_server(struct buf *out, const char *type, const struct client_server *s,
				  const char *address)
{
	xml_printf(out,
		   "      <Protocol>\n"
		   "        <Type>%s</Type>\n"
		   "        <Server>%s</Server>\n"
		   "        <Port>%u</Port>\n"
		   "        <LoginName>%s</LoginName>\n"
		   "        <DomainRequired>off</DomainRequired>\n"
		   "        <SPA>off</SPA>\n"
		   "        <SSL>on</SSL>\n"
		   "        <Encryption>%s</Encryption>\n"
		   "        <AuthRequired>on</AuthRequired>\n"
		   "      </Protocol>\n",
		   type, s->host, s->port, address,
		   strcmp(s->security, "SSL") == 0 ? "SSL" : "TLS");
}

static void put_discovered_account(struct buf *out, const struct client_pair *servers,
				   const char *address)
{
	buf_puts(out, "  <Response xmlns=\"" OUTLOOK_SCHEMA "\">\n"
		      "    <Account>\n"
		      "      <AccountType>email</AccountType>\n"
		      "      <Action>settings</Action>\n");
	put_discovered_server(out, "IMAP", &servers->imap, address);
	put_discovered_server(out, "SMTP", &servers->smtp, address);
	buf_puts(out, "    </Account>\n  </Response>\n");
}

/* The protocol reports its errors with the status 200. */
void autodiscover_post(struct http_session *s)
{
	struct buf body = http_take_body(s), xml = { 0 };
	struct discovery d = { g_string_new(NULL), g_string_new(NULL) };
	struct client_pair servers;

	assert(body.bytes <= AUTODISCOVER_REQUEST_MAX_BYTES);
	buf_puts(&xml, XML_DECLARATION "<Autodiscover xmlns=\"" SCHEMAS "responseschema/2006\">\n");
	if (!parse_discovery(buf_span(&body), &d) ||
	    !is_repeatable_address(g_strstrip(d.address->str)))
		put_discovery_error(&xml, INVALID_REQUEST);
	else if (g_ascii_strcasecmp(g_strstrip(d.schema->str), OUTLOOK_SCHEMA) != 0 ||
		 !config_client_pair(front_config(s->dialog.client.front), &servers))
		put_discovery_error(&xml, SCHEMA_UNSUPPORTED);
	else
		put_discovered_account(&xml, &servers, d.address->str);
	buf_puts(&xml, "</Autodiscover>\n");
	http_answer(s, 200, XML_MEDIA_TYPE, buf_span(&xml));
	(void)g_string_free(d.address, TRUE);
	(void)g_string_free(d.schema, TRUE);
	buf_free(&xml);
	buf_free(&body);
}
