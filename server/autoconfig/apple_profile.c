#include "server/autoconfig/apple_profile.h"

#include "server/autoconfig/xml_text.h"
#include "server/config/brand.h"
#include "server/config/client_settings.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

static void put_plist_string(struct buf *out, const char *key, const char *value)
{
	xml_printf(out, "<key>%s</key><string>%s</string>\n", key, value);
}

/* A profile replaces the installed one with the same identifier, so that depends only on the
 * server and the account. */
static void put_payload_keys(struct buf *out, const char *type, const char *host,
			     const char *account)
{
	char *digest = g_compute_hmac_for_string(G_CHECKSUM_SHA256, (const guchar *)host,
						 strlen(host), account, -1);
	char *uuid = g_uuid_string_random();

	put_plist_string(out, "PayloadType", type);
	xml_printf(out, "<key>PayloadIdentifier</key><string>tidemark.%.32s.%s</string>\n", digest,
		   type);
	put_plist_string(out, "PayloadUUID", uuid);
	put_plist_string(out, "PayloadDisplayName", account);
	buf_puts(out, "<key>PayloadVersion</key><integer>1</integer>\n");
	g_free(uuid);
	g_free(digest);
}

/* `way` is "Incoming" or "Outgoing". UseSSL also stands for STARTTLS. */
static void put_server_keys(struct buf *out, const char *way, const struct client_server *s,
			    const char *account, const char *password)
{
	xml_printf(out, "<key>%sMailServerHostName</key><string>%s</string>\n", way, s->host);
	xml_printf(out, "<key>%sMailServerPortNumber</key><integer>%u</integer>\n", way, s->port);
	xml_printf(out, "<key>%sMailServerUseSSL</key><true/>\n", way);
	xml_printf(out, "<key>%sMailServerAuthentication</key><string>EmailAuthPassword</string>\n",
		   way);
	xml_printf(out, "<key>%sMailServerUsername</key><string>%s</string>\n", way, account);
	if (password != NULL)
		xml_printf(out, "<key>%sPassword</key><string>%s</string>\n", way, password);
}

void apple_profile_put(struct buf *out, const struct config *c, const char *account,
		       const char *password)
{
	struct client_pair servers;
	bool has_imap = config_client_pair(c, &servers);

	assert(has_imap);
	buf_puts(out, XML_DECLARATION "<!DOCTYPE plist PUBLIC \"-//Apple//DTD PLIST 1.0//EN\" "
				      "\"http://www.apple.com/DTDs/PropertyList-1.0.dtd\">\n"
				      "<plist version=\"1.0\">\n<dict>\n");
	put_payload_keys(out, "Configuration", servers.imap.host, account);
	put_plist_string(out, "PayloadOrganization", brand_name(c));
	put_plist_string(out, "PayloadDescription", "Adds your mail account to this device.");
	buf_puts(out, "<key>PayloadContent</key>\n<array>\n<dict>\n");
	put_payload_keys(out, "com.apple.mail.managed", servers.imap.host, account);
	put_plist_string(out, "EmailAccountType", "EmailTypeIMAP");
	put_plist_string(out, "EmailAccountDescription", account);
	if (strchr(account, '@') != NULL) /* Otherwise the device asks for the address. */
		put_plist_string(out, "EmailAddress", account);
	put_server_keys(out, "Incoming", &servers.imap, account, password);
	put_server_keys(out, "Outgoing", &servers.smtp, account, password);
	if (password == NULL)
		buf_puts(out, "<key>OutgoingPasswordSameAsIncomingPassword</key><true/>\n");
	buf_puts(out, "</dict>\n</array>\n</dict>\n</plist>\n");
}
