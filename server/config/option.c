#include "server/config/option.h"

#include "storage/base/limits.h"
#include "storage/base/name_style.h"
#include "storage/base/resolve.h"

#include <string.h>

static const char *const reads_choices[] = { "lease", "strict", NULL };
static const char *const tls_choices[] = { "1.2", "1.3", NULL };
static const char *const level_choices[] = { "debug", "info", "warn", "error", NULL };
static const char *const recipient_choices[] = { "any-domain", "whole-address", NULL };
static const char *const over_quota_choices[] = { "refuse", "defer", NULL };
static const char *const sharing_choices[] = { "everybody", "domain", "nobody", NULL };
static const char *const anyone_choices[] = { "everybody", "public", NULL };
static const char *const seen_choices[] = { "own", "common", NULL };
static const char *const mechanism_choices[] = {
	"PLAIN",   "LOGIN",       "SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-256-PLUS", "EXTERNAL",
	"XOAUTH2", "OAUTHBEARER", NULL
};

/* A name is none: it may lead anywhere. */
static const char *bind_flaw(struct span text)
{
	const char *flaw = span_is(text, "*") ? NULL : resolve_flaw(text);

	for (size_t i = 0; flaw == NULL && text.at[0] != '[' && i < text.bytes; i++)
		if (strchr("*.0123456789", text.at[i]) == NULL)
			return "is not an address";
	return flaw;
}

static const char *uri_flaw(struct span text)
{
	const char *colon = memchr(text.at, ':', text.bytes);

	return colon == NULL || colon == text.at ? "is not a URI" : NULL;
}

static const char *folder_flaw(struct span text)
{
	if (text.bytes > 200)
		return "is too long";
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] == '/' || (unsigned char)text.at[i] < ' ')
			return "has an invalid character";
	return span_is(text, "INBOX") ? "always exists" : NULL;
}

static const char *port_flaw(struct span text)
{
	unsigned port = 0;

	for (size_t i = 0; i < text.bytes && port <= UINT16_MAX; i++) {
		if (text.at[i] < '0' || text.at[i] > '9')
			return "is not a port";
		port = port * 10 + (unsigned)(text.at[i] - '0');
	}
	return port == 0 || port > UINT16_MAX ? "is not a port" : NULL;
}

/* Passwords and tokens go there, or keys come from it; the log names it if nobody answers. */
static const char *service_flaw(struct span text)
{
	static const char *const fine[] = { "https://", "http://127.0.0.1", "http://[::1]",
					    "http://localhost" };

	if (text.bytes != 0 && memchr(text.at, '@', text.bytes) != NULL)
		return "has a user name or password, which the log would show";
	for (size_t i = 0; i < sizeof(fine) / sizeof(fine[0]); i++) {
		size_t n = strlen(fine[i]);
		if (text.bytes < n || !span_is(span_of(text.at, n), fine[i]))
			continue;
		if (i == 0 ? text.bytes > n : text.bytes == n || strchr(":/", text.at[n]) != NULL)
			return NULL;
	}
	return "is unencrypted to another machine: anybody between could read or change what is "
	       "said";
}

static const char *field_flaw(struct span text)
{
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] <= ' ' || text.at[i] > '~' || text.at[i] == ':')
			return "is not the name of a header field";
	return NULL;
}

static const char *relay_flaw(struct span text)
{
	static const char smtp[] = "smtp://";
	size_t n = sizeof(smtp) - 1;

	if (text.bytes <= n || !span_is(span_of(text.at, n), smtp))
		return "is not the URL of an SMTP server";
	struct span host = span_of(text.at + n, text.bytes - n);
	const char *colon = memrchr(host.at, ':', host.bytes);
	if (colon != NULL && memchr(colon, ']', (size_t)(host.at + host.bytes - colon)) == NULL) {
		struct span port = span_of(colon + 1, (size_t)(host.at + host.bytes - colon) - 1);
		if (port.bytes == 0 || port_flaw(port) != NULL)
			return "is not a port";
		host.bytes = (size_t)(colon - host.at);
	}
	return resolve_flaw(host);
}

/* The beginning of URLs: nothing but a host. */
static const char *site_flaw(struct span text)
{
	static const char *const schemes[] = { "https://", "http://" };

	for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
		size_t n = strlen(schemes[i]);

		if (text.bytes <= n || !span_is(span_of(text.at, n), schemes[i]))
			continue;
		for (size_t j = n; j < text.bytes; j++)
			if (strchr(LETTERS_AND_DIGITS "-._:[]", text.at[j]) == NULL)
				return "has more than a host name and a port";
		return NULL;
	}
	return "is not the URL of a web site";
}

static const char *path_flaw(struct span text)
{
	return text.bytes == 0 || text.at[0] != '/' ? "is not an absolute path" : NULL;
}

enum { UNIX_PATH_BYTES = 107, URL_BYTES = 2000 };
#define SERVICE_ALLOWED "https://.., or http:// to this machine (127.0.0.1, [::1], localhost)"

#define AT(field) offsetof(struct config, field)

/* In the order of the example; the options of one group stand together. */
const struct option options[] = {
	{ "data", OPTION_STRING, AT(data), .example = "/var/lib/tidemark", .required = true,
	  .doc = "The data directory of this node. Created if it does not exist." },
	{ "hostname", OPTION_STRING, AT(hostname), .example = "mail.example.org",
	  .doc = "The host name in greetings and in the Received header of delivered mail. "
		 "Defaults to the machine's host name." },
	{ "loops", OPTION_NUMBER, AT(loops), .max = 1024, .preset = "0",
	  .doc = "Number of event loops: threads that serve connections and own partitions. 0 "
		 "means one per core." },
	{ "readers", OPTION_NUMBER, AT(readers), .max = 1024, .preset = "0",
	  .doc = "Number of threads for reads that need the disk or take long; SEARCH gets four "
		 "times as many. 0 means one per core." },
	{ "partitions", OPTION_NUMBER, AT(partitions), .min = 1, .max = UINT16_MAX - 1,
	  .preset = "256",
	  .doc = "Number of partitions that the accounts are distributed over. Only used when the "
		 "data directory is created; it cannot be changed later." },
	{ "imap.listen", OPTION_LISTENS, AT(imap), .max = CONFIG_LIST_MAX, .preset = "\"*:143\"",
	  .doc = "Addresses to listen on for IMAP with STARTTLS." },
	{ "imaps.listen", OPTION_LISTENS, AT(imaps), .max = CONFIG_LIST_MAX, .preset = "\"*:993\"",
	  .doc = "Addresses to listen on for IMAP over implicit TLS." },
	{ "pop3.listen", OPTION_LISTENS, AT(pop3), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for POP3 with STLS, usually \"*:110\". POP3 is off unless "
		 "this or the next option is set." },
	{ "pop3s.listen", OPTION_LISTENS, AT(pop3s), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for POP3 over implicit TLS, usually \"*:995\"." },
	{ "lmtp.listen", OPTION_LISTENS, AT(lmtp), .max = CONFIG_LIST_MAX, .preset = "127.0.0.1:24",
	  .doc = "Addresses to listen on for mail delivery by LMTP. There is no authentication: "
		 "make sure that only your mail servers can reach them." },
	{ "lmtp.socket", OPTION_STRING, AT(delivery.socket), .prefix = "/",
	  .example = "/run/tidemarkd/lmtp.sock",
	  .doc = "The same as a Unix socket, for a mail server on this machine. Every program here "
		 "may connect to it that can reach its directory." },
	{ "lmtp.recipients", OPTION_CHOICE, AT(delivery.recipients), .choices = recipient_choices,
	  .preset = "any-domain",
	  .doc = "How recipients are matched to accounts. any-domain: mail for joe@example.org "
		 "goes to the account joe@example.org if it exists, else to the account joe, "
		 "and joe can log in by either name. whole-address: to the account "
		 "joe@example.org only." },
	{ "lmtp.domains", OPTION_STRINGS, AT(delivery.domains), .max = CONFIG_LIST_MAX,
	  .preset = "[]",
	  .doc = "With lmtp.recipients any-domain: the domains whose mail is delivered to accounts "
		 "without a domain in their names, which can also log in with that address. An "
		 "empty list means every domain." },
	{ "lmtp.over-quota", OPTION_CHOICE, AT(delivery.over_quota), .choices = over_quota_choices,
	  .preset = "refuse", .reloadable = true,
	  .doc = "What to do with mail for an account that is over quota. refuse: reject it "
		 "permanently (552 5.2.2), so that the sender gets a bounce. defer: reject it "
		 "temporarily (452 4.2.2), so that the mail server tries again for some days." },
	{ "sending.relay", OPTION_STRING, AT(sending.relay), .max = URL_BYTES,
	  .example = "smtp://127.0.0.1:25", .flaw = relay_flaw, .allowed = "smtp://HOST[:PORT]",
	  .doc = "The mail server that sends mail for this one: what people send by JMAP, what "
		 "Sieve "
		 "scripts redirect, and vacation replies. It has to take mail from this machine "
		 "without a login. Without it JMAP offers no sending, and scripts that send are "
		 "refused. Its older name, sieve.relay, works as well." },
	{ "sending.timeout", OPTION_DURATION, AT(sending.timeout_ms), .min = 100, .max = 240000,
	  .preset = "50s",
	  .doc = "How long that server may take for a mail. A web server in front of JMAP has to "
		 "wait longer than this." },
	{ "sending.mails-per-hour", OPTION_NUMBER, AT(sending.hour_max), .max = 1000000,
	  .preset = "500", .reloadable = true,
	  .doc = "How many mails one account may send by JMAP within an hour, on all nodes "
		 "together, each recipient counted. 0: no limit. Its scripts have a limit of their "
		 "own, sieve.mails-per-hour." },
	{ "sending.mails-per-day", OPTION_NUMBER, AT(sending.day_max), .max = 10000000,
	  .preset = "3000", .reloadable = true, .doc = "Likewise within 24 hours." },
	{ "sieve.enabled", OPTION_BOOL, AT(sieve.enabled), .preset = "false",
	  .doc = "Filter incoming mail with Sieve scripts: those of the next two options, and the "
		 "active one of the account. Needs the package dovecot-sieve." },
	{ "sieve.before", OPTION_STRINGS, AT(sieve.before), .max = CONFIG_LIST_MAX, .prefix = "/",
	  .preset = "[]", .reloadable = true,
	  .doc = "Files with scripts that run for all mail, before that of the account, in this "
		 "order. What one of them files, discards or rejects, the next ones do not see." },
	{ "sieve.after", OPTION_STRINGS, AT(sieve.after), .max = CONFIG_LIST_MAX, .prefix = "/",
	  .preset = "[]", .reloadable = true,
	  .doc = "Likewise afterwards, for mail that is still to be kept in INBOX." },
	{ "sieve.mails-per-hour", OPTION_NUMBER, AT(sieve.hour_max), .max = 1000000,
	  .preset = "500",
	  .doc = "How many mails the scripts of one account may send within an hour, on all nodes "
		 "together: what they redirect, replies and notifications, each recipient counted. "
		 "Of what is more, redirected mail stays in INBOX, and the rest is not sent. 0: no "
		 "limit. What your own scripts redirect is not counted." },
	{ "sieve.mails-per-day", OPTION_NUMBER, AT(sieve.day_max), .max = 10000000,
	  .preset = "3000", .doc = "Likewise within 24 hours." },
	{ "sieve.timeout", OPTION_DURATION, AT(sieve.timeout_ms), .min = 100, .max = 60000,
	  .preset = "10s",
	  .doc = "Processor time that the scripts may take for one mail. Scripts that take longer "
		 "are stopped, and the mail is delivered to INBOX. An account that uses up three "
		 "times as much within a few minutes has only half a second for each mail until "
		 "that is forgotten." },
	{ "sieve.spam-header", OPTION_STRING, AT(sieve.spam_header), .max = 100,
	  .example = "X-Spam-Score", .flaw = field_flaw, .allowed = "the name of a header field",
	  .doc = "The header field in which the spam filter in front says how likely a mail is "
		 "spam: a number, or in a field with \"Level\" in its name a row of stars. Scripts "
		 "can use the test spamtest (RFC 5235) then." },
	{ "sieve.spam-score", OPTION_NUMBER, AT(sieve.spam_score), .min = 1, .max = 1000,
	  .preset = "15",
	  .doc = "The number, or stars, that stand there for certain spam: spamtest is 10." },
	{ "managesieve.listen", OPTION_LISTENS, AT(managesieve), .max = CONFIG_LIST_MAX,
	  .preset = "[]",
	  .doc = "Addresses to listen on for ManageSieve with STARTTLS, by which people change "
		 "their Sieve scripts. The usual port is 4190." },
	{ "jmap.tls", OPTION_LISTENS, AT(jmap_tls), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Addresses to listen on for JMAP over HTTPS, usually \"*:443\". JMAP is off "
		 "unless "
		 "this or the next option is set." },
	{ "jmap.listen", OPTION_LISTENS, AT(jmap), .max = CONFIG_LIST_MAX, .preset = "[]",
	  .doc = "Likewise over HTTP, for a web server in front that has the certificates, such as "
		 "\"127.0.0.1:8080\". It has to send X-Forwarded-For and X-Forwarded-Proto, which "
		 "are believed from this machine and from limits.trusted." },
	{ "jmap.url", OPTION_STRING, AT(jmap_url), .max = URL_BYTES, .flaw = site_flaw,
	  .allowed = "https://HOST[:PORT]", .example = "https://mail.example.org",
	  .reloadable = true,
	  .doc = "How clients reach JMAP. Defaults to the name that each of them has called." },
	{ "about.admin", OPTION_STRING, AT(about.admin), .max = 1000, .flaw = uri_flaw,
	  .example = "mailto:postmaster@example.org", .allowed = "a URI such as mailto:NAME",
	  .reloadable = true,
	  .doc = "URI for contacting the administrator, for mail clients that ask for it (METADATA "
		 "server entry /shared/admin)." },
	{ "about.comment", OPTION_STRING, AT(about.comment), .max = 1000,
	  .example = "Mail of Example Inc.", .reloadable = true,
	  .doc = "Comment on this server, for mail clients (METADATA server entry "
		 "/shared/comment)." },
	{ "sharing.accounts", OPTION_STRINGS, AT(sharing.accounts), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Accounts with public mailboxes, in lower case. Their mailboxes are listed below "
		 "Shared/ACCOUNT instead of Other Users/ACCOUNT. Access is controlled by the "
		 "rights (ACL) of each mailbox." },
	{ "sharing.with", OPTION_CHOICE, AT(sharing.with), .choices = sharing_choices,
	  .preset = "everybody", .reloadable = true,
	  .doc = "With whom people may share their mailboxes. everybody: with all accounts and "
		 "groups. domain: with groups, and with accounts of their own domain (what stands "
		 "behind the @ of the name). nobody: sharing is off, and what is shared is not "
		 "shown. Accounts in sharing.accounts may share with all but if it is off." },
	{ "sharing.anyone", OPTION_CHOICE, AT(sharing.anyone), .choices = anyone_choices,
	  .preset = "public", .reloadable = true,
	  .doc = "Who may share mailboxes with `anyone`, which puts them into everybody's folder "
		 "list. public: only accounts in sharing.accounts. everybody: all accounts. What "
		 "is shared already stays." },
	{ "sharing.mailboxes", OPTION_NUMBER, AT(sharing.mailboxes), .max = 1000000,
	  .preset = "1000", .reloadable = true,
	  .doc = "How many mailboxes an account may share, unless it is in sharing.accounts. 0: "
		 "any number." },
	{ "sharing.seen", OPTION_CHOICE, AT(sharing.seen), .choices = seen_choices, .preset = "own",
	  .reloadable = true,
	  .doc = "Who marks mail as read in mailboxes that are shared from now on. own: everybody "
		 "for themselves, so that each has an own count of unread mail. common: what one "
		 "has read is read for all. The owner of a mailbox can choose otherwise (METADATA "
		 "entry /shared/vendor/tidemark/seen)." },
	{ "history.days", OPTION_NUMBER, AT(history.days), .max = 3650, .preset = "30",
	  .reloadable = true,
	  .doc = "How long the server remembers what happened to the mail of each account, and who "
		 "did it: what came, and was copied, moved, flagged, deleted, discarded or refused "
		 "(tidemark trace). Of an account that has more than 5 MB of this the oldest is "
		 "forgotten earlier. 0: nothing is remembered, and what was is removed within an "
		 "hour. Use the same on all nodes." },
	{ "history.subjects", OPTION_BOOL, AT(history.subjects), .preset = "true",
	  .reloadable = true,
	  .doc = "Whether subjects are remembered, too. Without them mail is found by Message-ID, "
		 "sender, folder and time." },
	{ "admin.listen", OPTION_LISTENS, AT(admin), .max = 1, .preset = "127.0.0.1:1080",
	  .doc = "Address of the admin port: health, metrics and account management by HTTP. "
		 "Health and metrics are open to everybody; the rest needs root or this server's "
		 "user on this machine, or the token in the data directory (admin-token). There is "
		 "no TLS: keep it on loopback." },
	{ "admin.tls", OPTION_LISTENS, AT(admin_tls), .max = 1, .preset = "[]",
	  .doc = "The admin port over TLS, for programs on other machines, such as a control "
		 "panel. "
		 "All that call it need a token (tidemark token). It has the first of "
		 "tls.certificates." },
	{ "admin.metrics", OPTION_LISTENS, AT(metrics), .max = 1, .preset = "[]",
	  .doc = "Address of a second HTTP port with health and metrics only, for monitoring from "
		 "other machines." },
	{ "admin.socket", OPTION_STRING, AT(admin_socket), .example = "/run/tidemarkd/admin.sock",
	  .doc = "The admin port as a Unix socket, for root and this server's user. Under systemd "
		 "it defaults to admin.sock in the service's runtime directory." },
	{ "tls.certificates", OPTION_CERTIFICATES, 0, .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Server certificates (the leaf first, then its chain) and their private keys, in "
		 "PEM. The certificate is selected by the name that the client asks for (SNI), "
		 "else it is the first. Without any, a self-signed certificate is created in the "
		 "data directory, for testing only." },
	{ "tls.client-ca", OPTION_STRING, AT(tls.client_ca), .example = "/etc/tidemark/clients.pem",
	  .reloadable = true,
	  .doc = "CA certificates for client certificates, in PEM. If set, clients are asked for a "
		 "certificate and can log in with it (SASL EXTERNAL)." },
	{ "tls.client-crl", OPTION_STRING, AT(tls.client_crl),
	  .example = "/etc/tidemark/clients.crl", .reloadable = true,
	  .doc = "Certificate revocation lists (CRL) of all these CAs, in PEM. When the list of a "
		 "CA has expired, all client certificates of that CA are refused." },
	{ "tls.min-version", OPTION_CHOICE, AT(tls.min_version), .choices = tls_choices,
	  .preset = "1.2", .reloadable = true, .doc = "The lowest TLS version that is accepted." },
	{ "auth.mechanisms", OPTION_SET, AT(auth.mechanisms), .choices = mechanism_choices,
	  .preset = "[PLAIN, LOGIN, SCRAM-SHA-1, SCRAM-SHA-256, SCRAM-SHA-256-PLUS, EXTERNAL, "
		    "XOAUTH2, OAUTHBEARER]",
	  .reloadable = true,
	  .doc = "The SASL mechanisms that are offered: XOAUTH2 and OAUTHBEARER only if oauth.keys "
		 "or oauth.introspection-url is set." },
	{ "auth.plaintext-on-loopback", OPTION_BOOL, AT(auth.plaintext_on_loopback),
	  .preset = "false", .reloadable = true,
	  .doc = "Allow passwords without TLS from clients on this machine. Other clients always "
		 "need TLS." },
	{ "auth.iterations", OPTION_NUMBER, AT(auth.iterations), .min = SCRAM_ITERATIONS_MIN,
	  .max = SCRAM_ITERATIONS_MAX, .preset = "20000", .reloadable = true,
	  .doc = "PBKDF2 iterations for new passwords. More iterations make stolen hashes harder "
		 "to crack and each login slower: 1,000 take about 0.2 ms of CPU time, on the "
		 "server with PLAIN and LOGIN (once an hour for each password that is right), on "
		 "the client with SCRAM. Existing accounts keep the number that their password was "
		 "hashed with." },
	{ "auth.failure-delay", OPTION_DURATION, AT(auth.failure_delay_ms), .max = 60000,
	  .preset = "1s", .reloadable = true,
	  .doc = "Delay of a login after several failed ones; it doubles with each further "
		 "failure. Failures are counted per account and address, and more leniently per "
		 "address." },
	{ "auth.failure-delay-max", OPTION_DURATION, AT(auth.failure_delay_max_ms), .max = 600000,
	  .preset = "15s", .reloadable = true, .doc = "The longest delay after failed logins." },
	{ "auth.administrators", OPTION_STRINGS, AT(auth.administrators), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Accounts that can view and change the quotas of all other accounts by IMAP "
		 "(GETQUOTA, SETQUOTA)." },
	{ "auth.master-users", OPTION_STRINGS, AT(auth.masters), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Accounts that can log in to all other accounts with their own password, for "
		 "support and migration: as joe*support, or with joe as SASL authorization "
		 "identity. Each such login is logged." },
	{ "users.dovecot-socket", OPTION_STRING, AT(users.dovecot), .max = UNIX_PATH_BYTES,
	  .example = "/run/dovecot/tidemark-client", .flaw = path_flaw,
	  .allowed = "the path of a Unix socket",
	  .doc = "Passwords of accounts that have none here are checked by this Dovecot: an "
		 "authentication socket whose name ends in -client." },
	{ "users.dovecot-userdb-socket", OPTION_STRING, AT(users.dovecot_find),
	  .max = UNIX_PATH_BYTES, .example = "/run/dovecot/tidemark-userdb", .flaw = path_flaw,
	  .allowed = "the path of a Unix socket",
	  .doc = "This socket of the same Dovecot, whose name ends in -userdb, tells which "
		 "accounts "
		 "exist. With users.create-accounts, mail for new ones is accepted then." },
	{ "users.url", OPTION_STRING, AT(users.http), .max = URL_BYTES,
	  .example = "https://mail.example.org:9082/", .flaw = service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "Passwords of accounts that have none here are checked by this HTTP service: it "
		 "gets {\"username\", \"password\", \"real_rip\", \"service\"} by POST, and "
		 "answers {\"success\": true} or false, as in mailcow. The service is imap, "
		 "jmap, pop3 or sieve." },
	{ "users.url-ca", OPTION_STRING, AT(users.http_ca), .example = "/etc/tidemark/users.pem",
	  .doc = "CA certificates for users.url, in PEM, or its own certificate if it is "
		 "self-signed. Default: those of the system." },
	{ "users.create-accounts", OPTION_BOOL, AT(users.create), .preset = "false",
	  .doc = "Create accounts that only such a server knows, at their first login, and at "
		 "their first mail if users.dovecot-userdb-socket is set." },
	{ "users.timeout", OPTION_DURATION, AT(users.timeout_ms), .min = 100, .max = 60000,
	  .preset = "10s",
	  .doc = "How long a client waits for these servers, and those of oauth; then its login is "
		 "answered [UNAVAILABLE]. Dovecot answers wrong passwords after some seconds "
		 "only." },
	{ "users.cache", OPTION_DURATION, AT(users.fresh_ms), .max = 86400000, .preset = "1m",
	  .doc = "How long a correct password is remembered for an address and a service, so that "
		 "the server is not asked again. A password that was changed there, or an account "
		 "that was blocked, works that much longer here, unless the new password is used "
		 "before." },
	{ "users.cache-when-down", OPTION_DURATION, AT(users.down_ms), .max = 2592000000,
	  .preset = "1d",
	  .doc = "How long it is good enough while the server is down: there is no connection, or "
		 "none of its answers came for 30 seconds. Logins with other passwords are "
		 "answered "
		 "[UNAVAILABLE] then." },
	{ "oauth.introspection-url", OPTION_STRING, AT(oauth.url), .max = URL_BYTES,
	  .example = "https://login.example.org/oauth/introspect", .flaw = service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "Access tokens are checked by this service (RFC 7662)." },
	{ "oauth.ca", OPTION_STRING, AT(oauth.ca), .example = "/etc/tidemark/oauth.pem",
	  .doc = "CA certificates for oauth.introspection-url and oauth.keys-url, in PEM. Default: "
		 "those of the system." },
	{ "oauth.client-id", OPTION_STRING, AT(oauth.client), .max = 1000, .example = "tidemark",
	  .doc = "The name by which this server logs in there." },
	{ "oauth.client-secret-file", OPTION_STRING, AT(oauth.secret_file),
	  .example = "/etc/tidemark/oauth.secret",
	  .doc = "A file whose first line is the password for it." },
	{ "oauth.keys", OPTION_STRING, AT(oauth.keys), .example = "/etc/tidemark/oauth.jwks",
	  .doc = "Public keys of the service that signs access tokens, as JWKS or PEM: JSON Web "
		 "Tokens (RFC 7519) are checked with them, without asking anybody." },
	{ "oauth.keys-url", OPTION_STRING, AT(oauth.keys_url), .max = URL_BYTES,
	  .example = "https://login.example.org/oauth/jwks", .flaw = service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "Where the service publishes these keys (jwks_uri). They are fetched each day, "
		 "and "
		 "when a token names a new one, at most once a minute; while it does not answer "
		 "the "
		 "old ones count." },
	{ "oauth.issuer", OPTION_STRING, AT(oauth.issuer), .max = 1000,
	  .example = "https://login.example.org",
	  .doc = "The issuer (iss) that tokens must have. Without it tokens of other tenants of "
		 "the "
		 "same service open mailboxes, too." },
	{ "oauth.audience", OPTION_STRING, AT(oauth.audience), .max = 1000, .example = "tidemark",
	  .doc = "The audience (aud) that tokens must have. Without it a token that was issued for "
		 "another program opens the mailbox, too." },
	{ "oauth.scope", OPTION_STRING, AT(oauth.scope), .max = 1000, .example = "mail",
	  .doc = "A scope that tokens must have." },
	{ "oauth.account-claim", OPTION_STRING, AT(oauth.claim), .max = 100, .preset = "email",
	  .doc = "What a token says of its owner that is the name of his account: email, username, "
		 "preferred_username, sub. An email that the token calls unverified "
		 "(email_verified: false) is not accepted." },
	{ "limits.connections", OPTION_NUMBER, AT(limits.connections), .min = 1, .max = 10000000,
	  .preset = "20000", .reloadable = true,
	  .doc = "Maximum number of concurrent connections, of all services together." },
	{ "limits.connections-per-address", OPTION_NUMBER, AT(limits.connections_per_address),
	  .min = 1, .max = 10000000, .preset = "15000", .reloadable = true,
	  .doc = "Maximum number of concurrent connections from one address (IPv6: one /64 "
		 "network)." },
	{ "limits.connections-before-login", OPTION_NUMBER, AT(limits.connections_before_login),
	  .min = 1, .max = 10000000, .preset = "100", .reloadable = true,
	  .doc = "Maximum number of these that have not logged in yet. This machine and "
		 "limits.trusted are exempt." },
	{ "limits.sessions-per-account", OPTION_NUMBER, AT(limits.sessions_per_account), .min = 1,
	  .max = 10000000, .preset = "200", .reloadable = true,
	  .doc = "Maximum number of concurrent sessions of one account on this node, of all "
		 "services; by JMAP each connection is one. A mail client opens one to ten." },
	{ "limits.commands", OPTION_NUMBER, AT(limits.commands), .max = 1000000, .preset = "0",
	  .reloadable = true,
	  .doc = "Commands a second that all programs of one account together may send by one "
		 "service (IMAP, JMAP, POP3, ManageSieve) on this node, on average over a minute. "
		 "Those "
		 "who send more are answered later. 0 means any number. 1000 is more than mail "
		 "programs ever send; programs that use mailboxes as queues may need more. "
		 "Accounts "
		 "may have another limit (tidemark account limits), as for the next option." },
	{ "limits.traffic", OPTION_SIZE, AT(limits.traffic), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Bytes a day (UTC) that they may send and receive together: 200G, for example. "
		 "Beyond that all of them together get some 64 KB a second. 0 means any number." },
	{ "limits.trusted", OPTION_NETWORKS, AT(limits.trusted), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Networks of webmail servers, from which many users connect: failed "
		 "logins of one user do not delay the others. Web servers in front of JMAP count "
		 "as well. This machine is always included." },
	{ "limits.message-size", OPTION_SIZE, AT(limits.message_bytes), .min = 1024,
	  .max = MESSAGE_MAX_BYTES, .preset = "64M",
	  .doc = "Maximum size of a message, at most 1G." },
	{ "limits.login-time", OPTION_DURATION, AT(limits.login_ms), .min = 1000, .max = 3600000,
	  .preset = "3m", .doc = "Time that a client has to log in after connecting." },
	{ "limits.idle-time", OPTION_DURATION, AT(limits.idle_ms), .min = 1000, .max = 24 * 3600000,
	  .preset = "31m",
	  .doc = "Time after which an inactive session is closed (RFC 3501: at least 30m)." },
	{ "proxy.networks", OPTION_NETWORKS, AT(proxy.networks), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Load balancers in front of this node. Each of their connections to a mail "
		 "service must begin with a PROXY header (version 1 or 2), which names the client: "
		 "limits, logs and delays after failed logins then count for the client." },
	{ "proxy.ports", OPTION_STRINGS, AT(proxy.ports), .max = CONFIG_LIST_MAX, .flaw = port_flaw,
	  .allowed = "a port of a mail service", .preset = "[]", .reloadable = true,
	  .doc = "The ports that load balancers connect to, if other programs on the same machines "
		 "use the rest without a PROXY header. [] means all ports." },
	{ "proxy.drain-time", OPTION_DURATION, AT(proxy.drain_ms), .max = 600 * 1000, .preset = "0",
	  .doc = "Time between the moment when a node that is being stopped answers 503 at "
		 "/serving and the moment when it closes its ports: long enough for the load "
		 "balancer to notice." },
	{ "accounts.folders", OPTION_STRINGS, AT(accounts.folders), .max = NEW_FOLDERS_MAX,
	  .flaw = folder_flaw, .allowed = "a name without \"/\"", .preset = "[]",
	  .doc = "Mailboxes that a new account has beside INBOX, such as Sent, Drafts, Trash and "
		 "Junk. They get the special uses that their names tell, in the common languages. "
		 "Should be the same on all nodes." },
	{ "accounts.names", OPTION_CHOICE, AT(accounts.names), .choices = name_styles,
	  .preset = "/",
	  .doc = "How mail programs see the names of mailboxes, for accounts that came from "
		 "another "
		 "server and shall find them as they were there. \"/\": Lists/C. \".\": Lists.C. "
		 "\"INBOX/\" and \"INBOX.\": INBOX/Lists/C and INBOX.Lists.C. Accounts may have "
		 "another setting (tidemark account names). Must be the same on all nodes." },
	{ "accounts.keep-trash", OPTION_DURATION, AT(accounts.keep_trash_ms),
	  .max = UINT64_C(36500) * 86400000, .preset = "0", .reloadable = true,
	  .doc = "How long deleted mail stays in the folder Trash (special use \\Trash): 30d, for "
		 "example. Then it is removed. 0: for ever. Counted in whole days, from the day on "
		 "which it came into the folder. People can set another number of days for each of "
		 "their folders (METADATA entry /shared/vendor/tidemark/keep)." },
	{ "accounts.keep-junk", OPTION_DURATION, AT(accounts.keep_junk_ms),
	  .max = UINT64_C(36500) * 86400000, .preset = "0", .reloadable = true,
	  .doc = "The same for spam (special use \\Junk)." },
	{ "accounts.keep-deleted", OPTION_DURATION, AT(accounts.keep_deleted_ms),
	  .max = UINT64_C(3650) * 86400000, .preset = "0", .reloadable = true,
	  .doc = "How long people find in a folder of their own what was deleted for good: 14d, "
		 "for "
		 "example. They can read it there, and move it out again. It counts in no quota, "
		 "but "
		 "takes no more room than the account's quota allows for other mail. 0: there is "
		 "no "
		 "such folder, and those that there were go with all that is in them. Accounts may "
		 "have another setting (tidemark account keep-deleted). Must be the same on all "
		 "nodes." },
	{ "accounts.deleted-folder", OPTION_STRING, AT(accounts.deleted_folder), .max = 200,
	  .flaw = folder_flaw, .allowed = "a name without \"/\"", .preset = "Deleted mail",
	  .reloadable = true, .doc = "What that folder is called where it is made from now on." },
	{ "quota.storage", OPTION_SIZE, AT(quota.bytes), .max = (uint64_t)1 << 60, .preset = "0",
	  .reloadable = true,
	  .doc = "Default quota: total size of the mail of an account that has no limit of its own "
		 "(tidemark account quota). 0 means no limit. Must be the same on all nodes, like "
		 "the next two options." },
	{ "quota.messages", OPTION_NUMBER, AT(quota.messages), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Default quota: number of messages of an account. 0 means no limit." },
	{ "quota.mailboxes", OPTION_NUMBER, AT(quota.mailboxes), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Default quota: number of mailboxes of an account. 0 means no limit." },
	{ "search.index", OPTION_BOOL, AT(search.index), .preset = "true",
	  .doc = "Keep an index of the words of all messages, so that text searches need not read "
		 "them. It is built in the background. false removes it." },
	{ "log.level", OPTION_CHOICE, AT(log.level), .choices = level_choices, .preset = "info",
	  .reloadable = true, .doc = "The lowest severity that is logged." },
	{ "memory.pages", OPTION_SIZE, AT(memory.pages_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .preset = "512M",
	  .doc = "Memory for the message index (flags, UIDs, mod-sequences) of mailboxes in use: "
		 "20 bytes per message." },
	{ "memory.block-cache", OPTION_SIZE, AT(memory.block_cache_bytes), .min = 1024 * 1024,
	  .max = (uint64_t)1 << 44, .preset = "256M",
	  .doc = "Size of the RocksDB block cache, for index rows and small messages." },
	{ "cluster.etcd", OPTION_STRINGS, AT(cluster.etcd), .max = ETCD_ENDPOINTS_MAX,
	  .prefix = "https://", .example = "[\"https://10.0.0.1:2379\"]", .required = true,
	  .apart = true,
	  .doc = "Client URLs of the etcd cluster, which stores the nodes and the leaders of "
		 "partitions. One member is enough; list all of them if you can." },
	{ "cluster.etcd-ca", OPTION_STRING, AT(cluster.etcd_ca),
	  .example = "/etc/tidemark/etcd-ca.pem", .required = true, .apart = true,
	  .doc = "CA certificate of the etcd servers, in PEM." },
	{ "cluster.etcd-cert", OPTION_STRING, AT(cluster.etcd_cert),
	  .example = "/etc/tidemark/etcd.pem", .required = true, .apart = true,
	  .doc = "Client certificate of this node for etcd, in PEM." },
	{ "cluster.etcd-key", OPTION_STRING, AT(cluster.etcd_key),
	  .example = "/etc/tidemark/etcd.key", .required = true, .apart = true,
	  .doc = "Private key of that certificate, in PEM." },
	{ "cluster.key", OPTION_STRING, AT(cluster.key), .example = "/etc/tidemark/cluster.key",
	  .required = true, .apart = true, .reloadable = true,
	  .doc = "File with the cluster key, which encrypts the traffic between nodes: one or two "
		 "lines, each with a generation (a number) and 64 hexadecimal digits. The first "
		 "key encrypts, both decrypt. To change the key, add the new one as the second "
		 "line on all nodes, then move it to the first line on all, then remove the old "
		 "one, with a reload after each step." },
	{ "cluster.bind", OPTION_STRING, AT(cluster.bind), .max = PEER_ADDRESS_MAX_BYTES - 6,
	  .flaw = bind_flaw, .allowed = "*, or an address (IPv6 in brackets)", .preset = "\"*\"",
	  .apart = true,
	  .doc = "Local address to listen on for other nodes; * means all addresses." },
	{ "cluster.advertise", OPTION_STRING, AT(cluster.advertise),
	  .max = PEER_ADDRESS_MAX_BYTES - 6, .flaw = resolve_flaw,
	  .allowed = "a name, or an address (IPv6 in brackets)", .example = "10.0.0.1",
	  .required = true, .apart = true,
	  .doc = "Address or name at which the other nodes reach this one (IPv6 in brackets)." },
	{ "cluster.control-port", OPTION_NUMBER, AT(cluster.control_port), .min = 1,
	  .max = UINT16_MAX, .preset = "7143", .apart = true,
	  .doc = "Port for replication and for requests forwarded between nodes." },
	{ "cluster.bulk-port", OPTION_NUMBER, AT(cluster.bulk_port), .min = 1, .max = UINT16_MAX,
	  .preset = "7144", .apart = true,
	  .doc = "Port for bulk data between nodes: message bodies, snapshots, large results." },
	{ "cluster.heartbeat-port", OPTION_NUMBER, AT(cluster.heartbeat_port), .min = 1,
	  .max = UINT16_MAX, .preset = "7145", .apart = true,
	  .doc = "Port for heartbeats between nodes." },
	{ "cluster.min-insync", OPTION_NUMBER, AT(cluster.min_insync), .min = 1,
	  .max = CLUSTER_COPIES_MAX, .preset = "2", .apart = true,
	  .doc = "Minimum number of nodes that must have a change on disk before it is answered "
		 "OK. "
		 "With fewer available, a partition is read-only." },
	{ "cluster.copies", OPTION_NUMBER, AT(cluster.copies), .min = 1, .max = CLUSTER_COPIES_MAX,
	  .preset = "3", .apart = true,
	  .doc = "Replication factor: number of nodes that hold a copy of each partition, if the "
		 "cluster has that many. Must be the same on all nodes." },
	{ "cluster.zone", OPTION_STRING, AT(cluster.zone), .max = NODE_ZONE_MAX_BYTES,
	  .characters = LETTERS_AND_DIGITS "-._", .example = "rack-1", .apart = true,
	  .doc = "Failure domain of this node, such as its rack or data center. Replicas are "
		 "placed in different zones." },
	{ "cluster.reads", OPTION_CHOICE, AT(cluster.reads), .choices = reads_choices,
	  .preset = "lease", .apart = true,
	  .doc = "How a leader makes sure that it is still the leader before it answers a read. "
		 "lease: by a time-limited lease from its followers. strict: by asking them for "
		 "each read, for machines whose clock may stop, such as virtual machines that are "
		 "paused." },
	{ "cluster.replace-after", OPTION_DURATION, AT(cluster.replace_after_ms), .min = 5000,
	  .max = (uint64_t)30 * 24 * 3600 * 1000, .preset = "10m", .apart = true,
	  .doc = "Time after which an unreachable node is presumed dead and its partitions are "
		 "re-replicated to other nodes. Must be the same on all nodes." },
	{ "cluster.snapshot-bandwidth", OPTION_SIZE, AT(cluster.snapshot_bytes), .min = 64 * 1024,
	  .max = (uint64_t)1 << 40, .preset = "64M", .apart = true,
	  .doc = "Maximum bandwidth, in bytes per second, for copying partitions to other nodes." },
};
const size_t option_count = sizeof(options) / sizeof(options[0]);

/* - and _ are one. */
static bool is_same_path(const char *a, const char *b)
{
	while (*a != '\0' && (*a == '_' ? '-' : *a) == (*b == '_' ? '-' : *b)) {
		a++;
		b++;
	}
	return *a == *b;
}

const struct option *option_find(const char *path)
{
	if (is_same_path("sieve.relay", path)) /* as protocol 5 called it */
		path = "sending.relay";
	for (size_t i = 0; i < option_count; i++)
		if (is_same_path(options[i].path, path))
			return &options[i];
	return NULL;
}

/* What follows `group` and a dot in `path`; `path` itself for the empty group; NULL else. */
static const char *below(const char *path, const char *group)
{
	size_t n = strlen(group);

	if (n == 0)
		return path;
	return strncmp(path, group, n) == 0 && path[n] == '.' ? path + n + 1 : NULL;
}

bool option_is_group(const char *path)
{
	for (size_t i = 0; i < option_count; i++)
		if (path[0] != '\0' && below(options[i].path, path) != NULL)
			return true;
	return false;
}

void option_put_keys(const char *group, struct buf *out)
{
	struct span last = { 0 };

	for (size_t i = 0; i < option_count; i++) {
		const char *key = below(options[i].path, group);
		if (key == NULL)
			continue;
		struct span first = span_of(key, strcspn(key, "."));
		if (span_eq(first, last))
			continue;
		if (last.at != NULL)
			buf_puts(out, ", ");
		buf_put_span(out, first);
		last = first;
	}
}
