/* The options of the services for mail clients and the MTA. */
#include "server/config/brand.h"
#include "server/config/network.h"
#include "server/config/option_flaw.h"
#include "server/config/option_tables.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/resolve.h"

#define PUBLIC_PORT \
	.flaw = option_public_port_flaw, .allowed = "a port from 1 to 65535, or none", \
	.reloadable = true

static const char *const recipient_choices[] = { "any-domain", "whole-address", NULL };
static const char *const over_quota_choices[] = { "refuse", "defer", NULL };
static const char *const vacation_choices[] = { "empty", "account", NULL };

enum { UNIX_PATH_BYTES = 107 };

static const char *network_or_host_flaw(struct span text)
{
	struct network unused;

	if (network_parse(text, &unused) == OK ||
	    (text.at[0] != '[' && text.bytes <= RESOLVE_NAME_MAX_BYTES &&
	     resolve_flaw(text) == NULL))
		return NULL;
	return "is not a network or a host name";
}

static const struct option rows[] = {
	{ "imap.listen", OPTION_LISTENS, AT(imap), .max = CONFIG_LIST_MAX, .preset = "\"*:143\"",
	  .doc = "Addresses to listen on for IMAP with STARTTLS." },
	{ "imaps.listen", OPTION_LISTENS, AT(imaps), .max = CONFIG_LIST_MAX, .preset = "\"*:993\"",
	  .doc = "Addresses to listen on for IMAP over implicit TLS." },
	{ "pop3.listen", OPTION_LISTENS, AT(pop3), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for POP3 with STLS, usually \"*:110\". POP3 is off unless "
		 "pop3.listen or pop3s.listen is set." },
	{ "pop3s.listen", OPTION_LISTENS, AT(pop3s), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for POP3 over implicit TLS, usually \"*:995\"." },
	{ "lmtp.listen", OPTION_LISTENS, AT(lmtp), .max = CONFIG_LIST_MAX, .preset = "127.0.0.1:24",
	  .doc = "Addresses to listen on for mail delivery by LMTP. There is no authentication: "
		 "make sure that only your mail servers can reach them." },
	{ "lmtp.socket", OPTION_STRING, AT(delivery.socket), .prefix = "/",
	  .example = "/run/tidemarkd/lmtp.sock",
	  .doc = "Path of a Unix socket for LMTP, for an MTA on this machine. Any local process "
		 "that can access the socket's directory can connect." },
	{ "lmtp.recipients", OPTION_CHOICE, AT(delivery.recipients), .choices = recipient_choices,
	  .preset = "any-domain", .equal = EQUAL_VALUE,
	  .doc = "How recipients are matched to accounts. any-domain: mail for joe@example.org "
		 "is delivered to the account joe@example.org if it exists, and otherwise to the "
		 "account joe if lmtp.domains allows that; joe can then log in by either name. "
		 "whole-address: to the account joe@example.org only." },
	{ "lmtp.domains", OPTION_STRINGS, AT(delivery.domains), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .equal = EQUAL_VALUE,
	  .doc = "With lmtp.recipients any-domain: the domains whose mail is delivered to accounts "
		 "without a domain in their names, which can also log in with that address. An "
		 "empty list means every domain that was not added with `tidemark domain`. In "
		 "both modes, mta.lookup confirms only the listed and the added domains." },
	{ "lmtp.postmaster", OPTION_STRING, AT(delivery.postmaster), .max = 254,
	  .flaw = option_address_flaw, .example = "admin@example.org", .reloadable = true,
	  .doc = "The address that receives mail for the postmaster of this server, and of each "
		 "domain without its own. It may be an account, an alias or an outside address. "
		 "Defaults to postmaster@localhost, which the MTA looks up in /etc/aliases." },
	{ "lmtp.over-quota", OPTION_CHOICE, AT(delivery.over_quota), .choices = over_quota_choices,
	  .preset = "refuse", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "What to do with mail for an account that is over quota. refuse: reject it "
		 "permanently (552 5.2.2), so that the sender gets a bounce. defer: reject it "
		 "temporarily (452 4.2.2), so that the mail server tries again for some days." },
	{ "lmtp.delimiter", OPTION_STRING, AT(delivery.delimiter), .max = 5, .preset = "\"+\"",
	  .flaw = option_delimiter_flaw,
	  .allowed = "one or more of the characters +-_=. or the word none", .equal = EQUAL_VALUE,
	  .doc = "The recipient delimiter, which separates the user from the detail in an address "
		 "such as joe+lists@example.org. If you give several characters, the first one "
		 "that occurs in an address applies. Sieve's subaddress extension uses the same "
		 "delimiter. An account whose name contains the delimiter takes precedence." },
	{ "lmtp.detail-folders", OPTION_BOOL, AT(delivery.detail_folders), .preset = "true",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Whether mail for joe+lists@example.org is filed into joe's folder lists, if that "
		 "folder exists. Any sender can then put mail into Sent or Drafts, so newly "
		 "generated configurations disable this option." },
	{ "lmtp.announce-dsn", OPTION_BOOL, AT(delivery.announces_dsn), .preset = "false",
	  .reloadable = true,
	  .doc = "Announce the DSN extension. Postfix passes the original recipient (ORCPT) "
		 "to Sieve only if it is announced. The MTA still reports failed deliveries, but "
		 "neither the MTA nor Tidemark then reports successful ones. Newly generated "
		 "configurations enable this option." },
	{ "mta.sasl", OPTION_LISTENS, AT(mta.sasl), .max = 8, .preset = "[]",
	  .doc = "Addresses on which the MTA can authenticate users who submit mail, with "
		 "Dovecot's auth client protocol. Usually 127.0.0.1:7151." },
	{ "mta.lookup", OPTION_LISTENS, AT(mta.lookup), .max = 8, .preset = "[]",
	  .doc = "Addresses on which the MTA can look up domains, mailboxes, aliases and senders, "
		 "with Postfix's socketmap protocol. Usually 127.0.0.1:7152." },
	{ "mta.policy", OPTION_LISTENS, AT(mta.policy), .max = 8, .preset = "[]",
	  .doc = "Addresses on which the MTA can check a recipient's quota and a user's sender "
		 "address, with Postfix's policy delegation protocol. Usually 127.0.0.1:7153." },
	{ "mta.sasl-socket", OPTION_STRING, AT(mta.sasl_socket), .max = UNIX_PATH_BYTES,
	  .example = "/run/tidemark-mta/sasl", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket",
	  .doc = "Like mta.sasl, but a Unix socket. Any local process that can access the "
		 "socket's directory can connect." },
	{ "mta.lookup-socket", OPTION_STRING, AT(mta.lookup_socket), .max = UNIX_PATH_BYTES,
	  .example = "/run/tidemark-mta/lookup", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket", .doc = "Like mta.lookup, but a Unix socket." },
	{ "mta.policy-socket", OPTION_STRING, AT(mta.policy_socket), .max = UNIX_PATH_BYTES,
	  .example = "/run/tidemark-mta/policy", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket", .doc = "Like mta.policy, but a Unix socket." },
	{ "mta.networks", OPTION_STRINGS, AT(mta.networks), .flaw = network_or_host_flaw,
	  .allowed = "ADDRESS/BITS, ADDRESS or a host name", .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Networks of MTAs on other machines. Only this machine and these networks may "
		 "connect to mta.sasl, mta.lookup and mta.policy. These protocols have no "
		 "encryption and carry passwords, so list only private networks. A host name "
		 "stands for all its addresses, and is resolved every few seconds." },
	{ "mta.hostname", OPTION_STRING, AT(mta.hostname), .max = 253,
	  .characters = LETTERS_AND_DIGITS "-.", .example = "smtp.example.org", .reloadable = true,
	  .doc = "The public host name of the MTA, for the automatic setup of mail clients and "
		 "this node's MX record in `tidemark domain dns`. Defaults to about.hostname." },
	{ "mta.keys", OPTION_STRING, AT(mta.keys), .max = 1024, .prefix = "/",
	  .example = "/var/lib/tidemark-mta",
	  .doc = "The directory in which this node keeps the domains' DKIM keys for rspamd, their "
		 "certificates for Postfix, and the secret for postsrsd. Its group can read the "
		 "DKIM keys. If it is set, domains get DKIM keys automatically." },
	{ "sending.relay", OPTION_STRING, AT(sending.relay), .max = URL_BYTES,
	  .example = "smtp://127.0.0.1:25", .flaw = option_relay_flaw,
	  .allowed = "smtp://HOST[:PORT]", .equal = EQUAL_PRESENCE,
	  .doc = "The SMTP server (relay) for outgoing mail: messages that users send by JMAP, "
		 "Sieve redirects and vacation replies. The relay must accept mail from this "
		 "machine without authentication. If no relay is set, JMAP does not offer sending, "
		 "and Sieve scripts that send mail are rejected. The older name of this option, "
		 "sieve.relay, also works." },
	{ "sending.timeout", OPTION_DURATION, AT(sending.timeout_ms), .min = 100, .max = 240000,
	  .preset = "50s",
	  .doc = "Timeout for submitting one message to the relay. A reverse proxy in front of "
		 "JMAP needs a longer timeout than this." },
	{ "sending.mails-per-hour", OPTION_NUMBER, AT(sending.hour_max), .max = 1000000,
	  .preset = "500", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Maximum number of recipients to which one account may send per hour, across all "
		 "nodes: by JMAP and, with sending.limit-smtp, by SMTP. 0 means no limit. Forwards "
		 "and Sieve scripts have a separate limit, sieve.mails-per-hour." },
	{ "sending.mails-per-day", OPTION_NUMBER, AT(sending.day_max), .max = 10000000,
	  .preset = "3000", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Like sending.mails-per-hour, but per 24 hours." },
	{ "sending.domain-mails-per-hour", OPTION_NUMBER, AT(sending.domain_hour_max),
	  .max = 100000000, .preset = "0", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Like sending.mails-per-hour, but shared by all accounts of one domain. With "
		 "sending.limit-smtp, its aliases may forward to as many outside recipients." },
	{ "sending.domain-mails-per-day", OPTION_NUMBER, AT(sending.domain_day_max),
	  .max = 1000000000, .preset = "0", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Like sending.domain-mails-per-hour, but per 24 hours." },
	{ "sending.limit-smtp", OPTION_BOOL, AT(sending.limits_smtp), .preset = "false",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Count the recipients that users submit to the MTA, through mta.policy, and defer "
		 "those beyond the sending limits." },
	{ "sending.check-from", OPTION_BOOL, AT(sending.checks_from), .preset = "false",
	  .reloadable = true,
	  .doc = "Make rspamd refuse a user's message with a From address in another hosted "
		 "domain, unless the account may use it. After a change, print "
		 "`tidemark mta rspamd --lua` again." },
	{ "sending.enforce-dmarc", OPTION_BOOL, AT(sending.enforces_dmarc), .preset = "false",
	  .reloadable = true,
	  .doc = "Make rspamd refuse incoming mail that fails a DMARC policy of p=reject, or has "
		 "several From addresses. After a change, print `tidemark mta rspamd --lua` "
		 "again." },
	{ "sending.forwarders", OPTION_STRINGS, AT(sending.forwarders),
	  .flaw = network_or_host_flaw, .allowed = "ADDRESS/BITS, ADDRESS or a domain",
	  .max = CONFIG_LIST_MAX, .preset = "[]", .reloadable = true,
	  .doc = "Forwarders and mailing lists that are exempt from sending.enforce-dmarc. A "
		 "domain matches an envelope sender that passes SPF. After a change, print "
		 "`tidemark mta rspamd --lua` again." },
	{ "sending.spf-name", OPTION_STRING, AT(sending.spf_name), .max = 253,
	  .characters = LETTERS_AND_DIGITS "-._", .example = "_spf.example.org", .reloadable = true,
	  .doc = "The name of your own SPF record, which `tidemark domain dns` then includes in "
		 "that of each domain. Without it, those list the MX records, of which SPF allows "
		 "ten." },
	{ "sending.spf-networks", OPTION_NETWORKS, AT(sending.spf_networks), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "The public addresses from which your MTAs send, for the record sending.spf-name. "
		 "Without them, it lists the MTAs' names, of which SPF allows nine." },
	{ "sending.dmarc-reports", OPTION_STRING, AT(sending.dmarc_reports), .max = 254,
	  .characters = LETTERS_AND_DIGITS "-._+@", .flaw = option_address_flaw,
	  .example = "dmarc@example.org", .reloadable = true,
	  .doc = "The address for DMARC reports (rua) in `tidemark domain dns`. Defaults to the "
		 "postmaster of each domain." },
	{ "sending.counter-timeout", OPTION_DURATION, AT(sending.counter_timeout_ms), .min = 100,
	  .max = 60000, .preset = "2s", .reloadable = true,
	  .doc = "How long a submission waits for the counters of the sending limits. After this "
		 "time, it passes unchecked." },
	{ "sieve.enabled", OPTION_BOOL, AT(sieve.enabled), .preset = "false", .equal = EQUAL_VALUE,
	  .doc = "Filter incoming mail with Sieve scripts: the global scripts in sieve.before and "
		 "sieve.after, and the account's active script. Requires the package "
		 "dovecot-sieve." },
	{ "sieve.before", OPTION_STRINGS, AT(sieve.before), .max = CONFIG_LIST_MAX, .prefix = "/",
	  .has_blanks = true, .preset = "[]", .reloadable = true, .equal = EQUAL_SCRIPTS,
	  .doc = "Files with global scripts that run for every message, in this order, before the "
		 "account's script. If a script files, discards or rejects a message, later "
		 "scripts do not run." },
	{ "sieve.after", OPTION_STRINGS, AT(sieve.after), .max = CONFIG_LIST_MAX, .prefix = "/",
	  .has_blanks = true, .preset = "[]", .reloadable = true, .equal = EQUAL_SCRIPTS,
	  .doc = "Files with global scripts that run after the account's script, for messages that "
		 "would still be kept in INBOX." },
	{ "sieve.mails-per-hour", OPTION_NUMBER, AT(sieve.hour_max), .max = 1000000,
	  .preset = "500", .equal = EQUAL_VALUE,
	  .doc = "Maximum number of messages that the Sieve scripts of one account may send per "
		 "hour, across all nodes: redirects, replies and notifications. Each recipient "
		 "counts as one message. Over the limit, redirected messages stay in INBOX, and "
		 "replies and notifications are not sent. 0 means no limit. Redirects by global "
		 "scripts are not counted." },
	{ "sieve.mails-per-day", OPTION_NUMBER, AT(sieve.day_max), .max = 10000000,
	  .preset = "3000", .equal = EQUAL_VALUE,
	  .doc = "Like sieve.mails-per-hour, but per 24 hours." },
	{ "sieve.max-redirects", OPTION_NUMBER, AT(sieve.redirects_max), .min = 4, .max = 16,
	  .preset = "4", .equal = EQUAL_VALUE,
	  .doc = "Maximum number of addresses to which scripts may redirect one message. A script "
		 "that exceeds it fails, and gets a warning when it is uploaded." },
	{ "sieve.timeout", OPTION_DURATION, AT(sieve.timeout_ms), .min = 100, .max = 60000,
	  .preset = "10s",
	  .doc = "CPU time that Sieve scripts may use for one message. Scripts that take longer "
		 "are stopped, and the message is delivered to INBOX. An account that uses three "
		 "times this amount within a few minutes is temporarily limited to half a second "
		 "per message." },
	{ "sieve.spam-header", OPTION_STRING, AT(sieve.spam_header), .max = 100,
	  .example = "X-Spam-Score", .flaw = option_field_flaw,
	  .allowed = "the name of a header field", .equal = EQUAL_VALUE,
	  .doc = "The header field in which your spam filter reports a message's spam score: a "
		 "number or, if the field's name contains \"Level\", a row of stars. Setting this "
		 "option enables the Sieve test spamtest (RFC 5235)." },
	{ "sieve.spam-score", OPTION_NUMBER, AT(sieve.spam_score), .min = 1, .max = 1000,
	  .preset = "15", .equal = EQUAL_VALUE,
	  .doc = "The score, or number of stars, that means certain spam. spamtest maps this score "
		 "to 10." },
	{ "sieve.vacation-sender", OPTION_CHOICE, AT(sieve.vacation_sender),
	  .choices = vacation_choices, .preset = "empty", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "The envelope sender of vacation replies. empty: <>, which prevents mail loops. "
		 "account: the account's address, for relays and recipients that refuse mail "
		 "from <>; the account then receives the bounces." },
	{ "managesieve.listen", OPTION_LISTENS, AT(managesieve), .max = CONFIG_LIST_MAX,
	  .preset = "[]",
	  .doc = "Addresses to listen on for ManageSieve with STARTTLS, which lets users edit "
		 "their Sieve scripts. The usual port is 4190." },
	{ "jmap.tls", OPTION_LISTENS, AT(jmap_tls), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for JMAP over HTTPS, usually \"*:443\". JMAP is off "
		 "unless "
		 "jmap.tls or jmap.listen is set." },
	{ "jmap.listen", OPTION_LISTENS, AT(jmap), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for JMAP over plain HTTP, such as \"127.0.0.1:8080\", for "
		 "a reverse proxy that terminates TLS. The proxy must send X-Forwarded-For and "
		 "X-Forwarded-Proto. These headers are trusted only from this machine and from "
		 "proxy.ingress and limits.trusted." },
	{ "jmap.url", OPTION_STRING, AT(jmap_url), .max = URL_BYTES, .flaw = option_site_flaw,
	  .allowed = "https://HOST[:PORT]", .example = "https://mail.example.org",
	  .reloadable = true,
	  .doc = "The base URL at which clients reach JMAP. Defaults to the host name in each "
		 "client's request." },
	{ "jmap.client-workarounds", OPTION_BOOL, AT(jmap_workarounds), .preset = "false",
	  .reloadable = true,
	  .doc = "Deviate from the JMAP RFCs as far as the clients aerc and Twake Mail need it. "
		 "Uploads are then answered with HTTP status 200 instead of 201, and a few "
		 "nonstandard property names are accepted. Newly generated configurations enable "
		 "this option." },
	{ "push.enabled", OPTION_BOOL, AT(push.enabled), .preset = "false", .equal = EQUAL_VALUE,
	  .doc = "Let JMAP clients register a URL to which changes are sent (web push). The node "
		 "then opens HTTPS connections to push services. It also applies to nodes that do "
		 "not serve JMAP. Newly generated configurations with JMAP enable this option." },
	{ "push.contact", OPTION_STRING, AT(push.contact), .max = 255, .flaw = option_contact_flaw,
	  .example = "mailto:postmaster@example.org",
	  .allowed = "mailto:ADDRESS or https://HOST/PATH", .reloadable = true,
	  .doc = "How the operators of push services can contact you. Defaults to the postmaster "
		 "at about.hostname." },
	{ "push.allow", OPTION_NETWORKS, AT(push.allow), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Networks that push messages may be sent to in addition to public addresses. "
		 "Every user can make the server send HTTPS requests to all ports in them." },
	{ "push.deny", OPTION_NETWORKS, AT(push.deny), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Networks that push messages are never sent to, even if they are public or in "
		 "push.allow. List your own public networks here." },
	{ "push.ca", OPTION_STRING, AT(push.ca), .example = "/etc/tidemark/push-ca.pem",
	  .reloadable = true,
	  .doc = "A file with the CA certificates for push services, in PEM. Replaces the "
		 "system's." },
	{ "push.key-version", OPTION_NUMBER, AT(push.key_version), .min = 1, .max = 1000000,
	  .preset = "1", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Increase this number on all nodes to replace the cluster's VAPID key. That ends "
		 "all push subscriptions, and clients have to subscribe again." },
	{ "push.resume-restored", OPTION_BOOL, AT(push.resume_restored), .preset = "false",
	  .reloadable = true,
	  .doc = "Send push messages to the subscriptions in data that was restored from a backup. "
		 "Enable it only if the restored server replaces the original, never in a clone." },
	{ "about.admin", OPTION_STRING, AT(about.admin), .max = 1000, .flaw = option_uri_flaw,
	  .example = "mailto:postmaster@example.org", .allowed = "a URI such as mailto:NAME",
	  .reloadable = true,
	  .doc = "URI for contacting the administrator, for mail clients that ask for it (METADATA "
		 "server entry /shared/admin)." },
	{ "about.comment", OPTION_STRING, AT(about.comment), .max = 1000,
	  .example = "Mail of Example Inc.", .reloadable = true,
	  .doc = "Comment on this server, for mail clients (METADATA server entry "
		 "/shared/comment)." },
	{ "about.hostname", OPTION_STRING, AT(about.hostname), .max = 253,
	  .characters = LETTERS_AND_DIGITS "-.", .example = "mail.example.org", .reloadable = true,
	  .doc = "The host name to which mail clients connect, for their automatic setup and "
		 "`tidemark domain dns`. Defaults to the option hostname." },
	{ "about.imaps-port", OPTION_STRING, AT(about.imaps_port), PUBLIC_PORT, .example = "993",
	  .doc = "The port to which mail clients connect for IMAP over implicit TLS, if a "
		 "container's port mapping or a proxy makes it differ from that of imaps.listen. "
		 "It appears in their automatic setup, the console and `tidemark domain dns`. With "
		 "`none`, they omit the service." },
	{ "about.imap-port", OPTION_STRING, AT(about.imap_port), PUBLIC_PORT, .example = "143",
	  .doc = "Like about.imaps-port, for IMAP with STARTTLS." },
	{ "about.pop3s-port", OPTION_STRING, AT(about.pop3s_port), PUBLIC_PORT, .example = "995",
	  .doc = "Like about.imaps-port, for POP3 over implicit TLS." },
	{ "about.pop3-port", OPTION_STRING, AT(about.pop3_port), PUBLIC_PORT, .example = "110",
	  .doc = "Like about.imaps-port, for POP3 with STLS." },
	{ "about.managesieve-port", OPTION_STRING, AT(about.managesieve_port), PUBLIC_PORT,
	  .example = "4190", .doc = "Like about.imaps-port, for ManageSieve." },
	{ "about.jmap-port", OPTION_STRING, AT(about.jmap_port), PUBLIC_PORT, .example = "443",
	  .doc = "Like about.imaps-port, for JMAP and the automatic setup over HTTPS. Without TLS "
		 "on this node, the default is 443." },
	{ "brand.name", OPTION_STRING, AT(brand.name), .max = BRAND_NAME_MAX_BYTES,
	  .flaw = option_label_flaw, .example = "Example Mail", .reloadable = true,
	  .doc = "The name of your mail service. Users see it in the web console, in their "
		 "authenticator app, while they set up a mail client, and in the server's "
		 "messages." },
	{ "brand.logo", OPTION_STRING, AT(brand.logo), .flaw = option_logo_flaw,
	  .allowed = "the absolute path of an SVG, PNG, JPEG or WebP file",
	  .example = "/etc/tidemark/logo.svg", .reloadable = true,
	  .doc = "The logo of the web console, of at most 128 KiB. It should suit both a light and "
		 "a dark background. The file is read at each use." },
	{ "brand.color", OPTION_STRING, AT(brand.color), .flaw = option_color_flaw,
	  .allowed = "\"#RRGGBB\", with the quotes in YAML", .example = "\"#7a3e9d\"",
	  .reloadable = true,
	  .doc = "The color of the web console's links and buttons. The console darkens or "
		 "lightens it if text would otherwise have a contrast below 4.5:1." },
	{ "brand.help-url", OPTION_STRING, AT(brand.help_url), .max = BRAND_LINK_MAX_BYTES,
	  .flaw = option_link_flaw, .allowed = "https://... or mailto:ADDRESS",
	  .example = "https://example.org/help", .reloadable = true,
	  .doc = "Where users get help. The web console links to it, also before the sign-in, and "
		 "the server's messages end with it." },
	{ "rspamd.url", OPTION_STRING, AT(rspamd.url), .max = URL_BYTES,
	  .example = "http://127.0.0.1:11334", .flaw = option_base_url_flaw,
	  .allowed = "http[s]://HOST[:PORT][/PATH]", .equal = EQUAL_PRESENCE,
	  .doc = "URL of rspamd's controller. If set, rspamd learns the messages that users move "
		 "or copy into their Junk folder as spam, and those that they take out of it, "
		 "except to Trash, as ham." },
	{ "rspamd.password-file", OPTION_STRING, AT(rspamd.password_file),
	  .example = "/etc/tidemark/rspamd.password",
	  .doc = "A file whose first line is the controller's password (enable_password). By "
		 "default, rspamd needs none from its own machine." },
	{ "rspamd.timeout", OPTION_DURATION, AT(rspamd.timeout_ms), .min = 100, .max = 600000,
	  .preset = "30s", .doc = "Timeout for learning one message." },
};

const struct option_table services_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
