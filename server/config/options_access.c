/* The options that decide who may connect, log in and administer. */
#include "server/config/option_flaw.h"
#include "server/config/option_tables.h"
#include "storage/base/limits.h"

static const char *const tls_choices[] = { "1.2", "1.3", NULL };
static const char *const mechanism_choices[] = {
	"PLAIN",   "LOGIN",       "SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-256-PLUS", "EXTERNAL",
	"XOAUTH2", "OAUTHBEARER", NULL
};

/* In the order of AccountRole. */
static const char *const role_choices[] = { "user", "domain-admin", "support", "operator", NULL };

enum { UNIX_PATH_BYTES = 107 };

#define SERVICE_ALLOWED "https://.., or http:// to this machine (127.0.0.1, [::1], localhost)"

static const struct option rows[] = {
	{ "admin.listen", OPTION_LISTENS, AT(admin), .max = 1, .preset = "127.0.0.1:1080",
	  .doc = "Address of the admin port: health checks, metrics and account management over "
		 "HTTP. Health checks and metrics need no authentication. Other requests must come "
		 "from root or this server's user on this machine, or carry the token in the data "
		 "directory (admin-token). There is no TLS: keep this port on loopback." },
	{ "admin.tls", OPTION_LISTENS, AT(admin_tls), .max = 1, .preset = "[]",
	  .doc = "Address of the admin port over TLS, for programs on other machines, such as a "
		 "control panel. Every request needs a token (tidemark token). The port uses the "
		 "first certificate in tls.certificates." },
	{ "admin.metrics", OPTION_LISTENS, AT(metrics), .max = 1, .preset = "[]",
	  .doc = "Address of a second HTTP port with health and metrics only, for monitoring from "
		 "other machines." },
	{ "admin.socket", OPTION_STRING, AT(admin_socket), .example = "/run/tidemarkd/admin.sock",
	  .doc = "The admin port as a Unix socket, for root and this server's user. Under systemd "
		 "it defaults to admin.sock in the service's runtime directory." },
	{ "admin.token-file", OPTION_STRING, AT(admin_token_file), .max = 4000,
	  .example = "/run/secrets/admin-token",
	  .doc = "A file whose first line is the token with all rights, so that all nodes can "
		 "share one. The token has 32 to 256 characters. The file replaces admin-token in "
		 "the data directory, and is read at each "
		 "use." },
	{ "console.listen", OPTION_LISTENS, AT(console.listen), .max = 1, .preset = "[]",
	  .doc = "Address of the web console over plain HTTP, for browsers and reverse proxies on "
		 "this machine. It must be a loopback address, such as 127.0.0.1:1081, unless "
		 "proxy.ingress is set." },
	{ "console.tls", OPTION_LISTENS, AT(console.tls), .max = 1, .preset = "[]",
	  .doc = "Address of the web console over HTTPS. The port uses the first certificate in "
		 "tls.certificates." },
	{ "console.url", OPTION_STRING, AT(console.url), .max = URL_BYTES, .flaw = option_site_flaw,
	  .allowed = "https://HOST[:PORT]", .example = "https://console.example.org",
	  .reloadable = true,
	  .doc = "The URL of a reverse proxy in front of the web console. The proxy must send "
		 "X-Forwarded-For and X-Forwarded-Proto. These headers are trusted only from this "
		 "machine, proxy.ingress and limits.trusted." },
	{ "console.require-second-factor", OPTION_SET, AT(console.second_factor_roles),
	  .choices = role_choices, .preset = "[]", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "The roles whose accounts must set up a second factor before they can use the web "
		 "console. It applies once the cluster is finalized, and not to tokens." },
	{ "console.removable-factor-age", OPTION_DURATION, AT(console.removable_factor_ms),
	  .max = UINT64_C(365) * 86400000, .preset = "0", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "While securing an account without a role, support may remove a second factor "
		 "that is at most this old. With 0, only an operator can remove one." },
	{ "console.session-time", OPTION_DURATION, AT(console.session_ms), .min = 1000,
	  .max = UINT64_C(30) * 86400000, .preset = "8h", .reloadable = true,
	  .doc = "Time after which a user of the web console must sign in again." },
	{ "tls.certificates", OPTION_CERTIFICATES, 0, .max = CONFIG_LIST_MAX, .preset = "[]",
	  .reloadable = true,
	  .doc = "Server certificates (the leaf first, then its chain) and their private keys, in "
		 "PEM. The certificate is selected by the name that the client asks for (SNI), "
		 "else it is the first. Without any, a self-signed certificate is created in the "
		 "data directory, for testing only. Changed files are loaded within seconds." },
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
	  .doc = "The SASL mechanisms that are offered: XOAUTH2 and OAUTHBEARER only if "
		 "oauth.keys, oauth.keys-url or oauth.introspection-url is set." },
	{ "auth.plaintext-on-loopback", OPTION_BOOL, AT(auth.plaintext_on_loopback),
	  .preset = "false", .reloadable = true,
	  .doc = "Allow passwords without TLS from clients on this machine. Other clients always "
		 "need TLS. If false, local clients without TLS can log in only with SCRAM." },
	{ "auth.iterations", OPTION_NUMBER, AT(auth.iterations), .min = SCRAM_ITERATIONS_MIN,
	  .max = SCRAM_ITERATIONS_MAX, .preset = "20000", .reloadable = true,
	  .doc = "PBKDF2 iterations for new passwords. More iterations make stolen hashes harder "
		 "to crack and each login slower: 1,000 take about 0.2 ms of CPU time, or 0.9 ms "
		 "without SHA instructions. The server spends that time with PLAIN and LOGIN (once "
		 "an hour for each correct password), and the client with SCRAM. Existing accounts "
		 "keep the number that their password was hashed with." },
	{ "auth.min-password-length", OPTION_NUMBER, AT(auth.min_password_length), .min = 1,
	  .max = 128, .preset = "1", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Minimum number of characters in a new password. Existing passwords and imported "
		 "hashes are not checked." },
	{ "auth.reject-weak-passwords", OPTION_BOOL, AT(auth.reject_weak_passwords),
	  .preset = "false", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Reject a new password that is the account's name, or is among the first 65,000 "
		 "guesses as zxcvbn estimates them. Existing passwords and imported hashes are not "
		 "checked." },
	{ "auth.notify-owner", OPTION_BOOL, AT(auth.notify_owner), .preset = "false",
	  .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Store a message in an account's INBOX when it gets a new forwarding address, "
		 "application password, second factor or explicit link to an identity provider, "
		 "and when staff resets its password or removes its second factor." },
	{ "auth.failure-delay", OPTION_DURATION, AT(auth.failure_delay_ms), .max = 60000,
	  .preset = "1s", .reloadable = true,
	  .doc = "Delay of a login after several failed ones; it doubles with each further "
		 "failure. Failures are counted per account and address, and more leniently per "
		 "address. The first three failures cause no delay. Up to eight attempts for one "
		 "account and address can wait; further ones are refused." },
	{ "auth.failure-delay-max", OPTION_DURATION, AT(auth.failure_delay_max_ms), .max = 600000,
	  .preset = "15s", .reloadable = true, .doc = "The longest delay after failed logins." },
	{ "auth.administrators", OPTION_STRINGS, AT(auth.administrators), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Accounts that can view and change the quotas of all other accounts by IMAP "
		 "(GETQUOTA, SETQUOTA)." },
	{ "auth.master-users", OPTION_STRINGS, AT(auth.masters), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true, .equal = EQUAL_VALUE,
	  .doc = "Accounts that can log in to all other accounts with their own password, for "
		 "support and migration: as joe*support, or with joe as SASL authorization "
		 "identity. Each such login is logged." },
	{ "users.dovecot-socket", OPTION_STRING, AT(users.dovecot), .max = UNIX_PATH_BYTES,
	  .example = "/run/dovecot/tidemark-client", .flaw = option_path_flaw,
	  .allowed = "the path of a Unix socket",
	  .doc = "Authentication socket of a Dovecot server (its name ends in -client). Dovecot "
		 "checks the passwords of accounts that have no password in Tidemark." },
	{ "users.dovecot-userdb-socket", OPTION_STRING, AT(users.dovecot_find),
	  .max = UNIX_PATH_BYTES, .example = "/run/dovecot/tidemark-userdb",
	  .flaw = option_path_flaw, .allowed = "the path of a Unix socket",
	  .doc = "The userdb socket of the same Dovecot server (its name ends in -userdb), used to "
		 "look up which accounts exist. With users.create-accounts, mail for accounts that "
		 "only Dovecot knows is then accepted." },
	{ "users.url", OPTION_STRING, AT(users.http), .max = URL_BYTES,
	  .example = "https://mail.example.org:9082/", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "URL of an HTTP service that checks the passwords of accounts that have no "
		 "password in Tidemark. The service receives {\"username\", \"password\", "
		 "\"real_rip\", \"service\"} by POST, and answers {\"success\": true} or false, as "
		 "in mailcow. The value of \"service\" is console, imap, jmap, pop3, sieve or "
		 "smtp." },
	{ "users.url-ca", OPTION_STRING, AT(users.http_ca), .example = "/etc/tidemark/users.pem",
	  .doc = "CA certificates for users.url, in PEM, or the service's own certificate if it is "
		 "self-signed. Defaults to the system's CA certificates." },
	{ "users.create-accounts", OPTION_BOOL, AT(users.create), .preset = "false",
	  .doc = "Automatically create accounts that only an external authentication server knows: "
		 "at their first login or, if ldap.servers or users.dovecot-userdb-socket is set, "
		 "at their first delivery." },
	{ "users.follow-userdb", OPTION_BOOL, AT(users.follow_userdb), .preset = "false",
	  .reloadable = true,
	  .doc = "With ldap.servers or users.dovecot-userdb-socket: look up each account that has "
		 "no password in Tidemark when it logs in or receives mail. The account gets the "
		 "quota that its entry specifies, and its groups in LDAP. If it no longer has an "
		 "entry, its mail and logins are refused. Newly generated configurations enable "
		 "this option." },
	{ "users.timeout", OPTION_DURATION, AT(users.timeout_ms), .min = 100, .max = 60000,
	  .preset = "10s",
	  .doc = "Timeout for requests to external authentication servers, including OAuth "
		 "servers. After the timeout, the login fails with [UNAVAILABLE]. Note that "
		 "Dovecot delays its answer to a wrong password by several seconds." },
	{ "users.cache", OPTION_DURATION, AT(users.fresh_ms), .max = 86400000, .preset = "1m",
	  .doc = "How long a correct password is cached for a client address and a service, so "
		 "that the external server is not queried again. After a password is changed or an "
		 "account is blocked on that server, the old password keeps working here for this "
		 "long, unless the new password is used first." },
	{ "users.cache-when-down", OPTION_DURATION, AT(users.down_ms), .max = 2592000000,
	  .preset = "1d",
	  .doc = "How long a cached password stays valid while the external server is down, which "
		 "means that the connection fails or the server has not answered for 30 seconds. "
		 "During an outage, logins with other passwords fail with [UNAVAILABLE]." },
	{ "oauth.introspection-url", OPTION_STRING, AT(oauth.url), .max = URL_BYTES,
	  .example = "https://login.example.org/oauth/introspect", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "URL of the token introspection service (RFC 7662) that validates access "
		 "tokens." },
	{ "oauth.ca", OPTION_STRING, AT(oauth.ca), .example = "/etc/tidemark/oauth.pem",
	  .doc = "CA certificates for oauth.introspection-url and oauth.keys-url, in PEM. Defaults "
		 "to the system's CA certificates." },
	{ "oauth.client-id", OPTION_STRING, AT(oauth.client), .max = 1000, .example = "tidemark",
	  .doc = "The client ID with which Tidemark authenticates to the introspection service." },
	{ "oauth.client-secret-file", OPTION_STRING, AT(oauth.secret_file),
	  .example = "/etc/tidemark/oauth.secret",
	  .doc = "A file whose first line is the client secret for the introspection service." },
	{ "oauth.keys", OPTION_STRING, AT(oauth.keys), .example = "/etc/tidemark/oauth.jwks",
	  .doc = "Public keys of the service that signs access tokens, as JWKS or PEM. JSON Web "
		 "Tokens (RFC 7519) are validated locally with these keys." },
	{ "oauth.keys-url", OPTION_STRING, AT(oauth.keys_url), .max = URL_BYTES,
	  .example = "https://login.example.org/oauth/jwks", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED,
	  .doc = "URL at which the identity provider publishes its public keys (jwks_uri). The "
		 "keys are fetched daily, and at most once a minute when a token names an unknown "
		 "key. While the URL does not answer, the previous keys stay in use." },
	{ "oauth.issuer", OPTION_STRING, AT(oauth.issuer), .max = 1000,
	  .example = "https://login.example.org",
	  .doc = "The issuer (iss) that tokens must have. If this is not set, tokens of other "
		 "tenants of the same identity provider are also accepted." },
	{ "oauth.audience", OPTION_STRING, AT(oauth.audience), .max = 1000, .example = "tidemark",
	  .doc = "The audience (aud) that tokens must have. If this is not set, tokens that were "
		 "issued for other applications are also accepted." },
	{ "oauth.scope", OPTION_STRING, AT(oauth.scope), .max = 1000, .example = "mail",
	  .doc = "A scope that tokens must have, in the claim scope or scp." },
	{ "oauth.account-claim", OPTION_STRING, AT(oauth.claim), .max = 100, .preset = "email",
	  .doc = "The token claim that contains the account name, such as email, username, "
		 "preferred_username or sub. An email that the token marks as unverified "
		 "(email_verified: false) is not accepted." },
	{ "openid.issuer", OPTION_STRING, AT(openid.issuer), .max = 1000,
	  .example = "https://login.example.org", .flaw = option_service_flaw,
	  .allowed = SERVICE_ALLOWED, .equal = EQUAL_VALUE,
	  .doc = "The issuer of an OpenID Connect provider through which users can sign in to the "
		 "web console. Its endpoints and keys are discovered." },
	{ "openid.client-id", OPTION_STRING, AT(openid.client), .max = 1000,
	  .example = "tidemark-console", .equal = EQUAL_VALUE,
	  .doc = "The console's client ID at that provider, which ID tokens must have as their "
		 "audience." },
	{ "openid.client-secret-file", OPTION_STRING, AT(openid.secret_file),
	  .example = "/etc/tidemark/openid.secret",
	  .doc = "A file whose first line is the client secret. Omit it for a public client." },
	{ "openid.ca", OPTION_STRING, AT(openid.ca), .example = "/etc/tidemark/openid.pem",
	  .doc = "CA certificates for the provider, in PEM. Defaults to the system's CA "
		 "certificates." },
	{ "openid.scope", OPTION_STRING, AT(openid.scope), .max = 1000, .preset = "email profile",
	  .doc = "The scopes that the console requests in addition to openid." },
	{ "openid.account-claim", OPTION_STRING, AT(openid.claim), .min = 1, .max = 100,
	  .preset = "email", .equal = EQUAL_VALUE,
	  .doc = "The claim that contains the account name. Users must not be able to change it. "
		 "An email that the provider marks as unverified is not accepted." },
	{ "openid.name", OPTION_STRING, AT(openid.name), .min = 1, .max = 60,
	  .preset = "single sign-on", .reloadable = true,
	  .doc = "The provider's name on the console's buttons, after \"Sign in with\"." },
	{ "limits.connections", OPTION_NUMBER, AT(limits.connections), .min = 1, .max = 10000000,
	  .preset = "20000", .reloadable = true,
	  .doc = "Maximum number of concurrent connections, of all services together." },
	{ "limits.connections-per-address", OPTION_NUMBER, AT(limits.connections_per_address),
	  .min = 1, .max = 10000000, .preset = "15000", .reloadable = true,
	  .doc = "Maximum number of concurrent connections from one address (IPv6: one /64 "
		 "network)." },
	{ "limits.connections-before-login", OPTION_NUMBER, AT(limits.connections_before_login),
	  .min = 1, .max = 10000000, .preset = "100", .reloadable = true,
	  .doc = "Maximum number of connections from one address that have not logged in yet. This "
		 "machine and limits.trusted are exempt." },
	{ "limits.sessions-per-account", OPTION_NUMBER, AT(limits.sessions_per_account), .min = 1,
	  .max = 10000000, .preset = "200", .reloadable = true,
	  .doc = "Maximum number of concurrent sessions of one account on this node, of all "
		 "services; by JMAP each connection is one. A mail client opens one to ten. A "
		 "queue may have 25 times as many." },
	{ "limits.commands", OPTION_NUMBER, AT(limits.commands), .max = 1000000, .preset = "0",
	  .reloadable = true,
	  .doc = "Rate limit: commands per second that all clients of one account together may "
		 "send to one service (IMAP, JMAP, POP3, ManageSieve) on this node, averaged over "
		 "a minute. Responses to clients over the limit are delayed. 0 means no limit. "
		 "Mail clients never reach 1000, and queues are exempt. This limit and "
		 "limits.traffic can be overridden per account (tidemark account limits). Newly "
		 "generated configurations set 2000." },
	{ "limits.traffic", OPTION_SIZE, AT(limits.traffic), .max = (uint64_t)1 << 60,
	  .preset = "0", .reloadable = true,
	  .doc = "Bytes per day (UTC) that all clients of one account together may send and "
		 "receive through one service on this node, for example 200G. Over the limit, "
		 "these clients are throttled to about 64 KB per second in total. 0 means no "
		 "limit. Newly generated configurations set 200G." },
	{ "limits.trusted", OPTION_NETWORKS, AT(limits.trusted), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Networks of webmail servers, from which many users connect: failed logins of one "
		 "user do not delay the others. Also list reverse proxies in front of JMAP and "
		 "the web console here. This machine is always included." },
	{ "limits.message-size", OPTION_SIZE, AT(limits.message_bytes), .min = 1024,
	  .max = MESSAGE_MAX_BYTES, .preset = "64M", .equal = EQUAL_VALUE,
	  .doc = "Maximum size of a message, at most 1G." },
	{ "limits.command-length", OPTION_SIZE, AT(limits.line_bytes),
	  .min = SESSION_LINE_MAX_BYTES, .max = SESSION_LONG_LINE_MAX_BYTES, .preset = "64K",
	  .reloadable = true,
	  .doc = "Maximum length of an IMAP command after login, without its literals. Clients "
		 "send long commands when they list thousands of scattered messages. Newly "
		 "generated configurations set 2M. A longer command gets `BAD Command too long`." },
	{ "limits.login-time", OPTION_DURATION, AT(limits.login_ms), .min = 1000, .max = 3600000,
	  .preset = "3m", .doc = "Time that a client has to log in after connecting." },
	{ "limits.idle-time", OPTION_DURATION, AT(limits.idle_ms), .min = 1000, .max = 24 * 3600000,
	  .preset = "31m",
	  .doc = "Time after which an inactive session is closed (RFC 3501: at least 30m)." },
	{ "limits.idle-notice", OPTION_DURATION, AT(limits.idle_notice_ms), .min = 1000,
	  .max = 3600000, .zero_word = "never", .preset = "never", .reloadable = true,
	  .doc = "Interval at which a client in IDLE gets an untagged OK, so that proxies and NAT "
		 "keep its connection open. All connections from one address get it at the same "
		 "moment, which spares a phone's battery. It does not restart limits.idle-time. "
		 "Newly generated configurations set 2m." },
	{ "proxy.networks", OPTION_NETWORKS, AT(proxy.networks), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Load balancers in front of this node. Each of their connections to a mail "
		 "service must begin with a PROXY header (version 1 or 2), which gives the "
		 "client's address. Limits, logs and delays after failed logins then use that "
		 "address." },
	{ "proxy.ports", OPTION_STRINGS, AT(proxy.ports), .max = CONFIG_LIST_MAX,
	  .flaw = option_port_flaw, .allowed = "a port of a mail service", .preset = "[]",
	  .reloadable = true,
	  .doc = "The ports that load balancers connect to. Set this if other programs on the load "
		 "balancers' machines connect to the remaining ports without a PROXY header. [] "
		 "means all ports." },
	{ "proxy.ingress", OPTION_NETWORKS, AT(proxy.ingress), .max = CONFIG_LIST_MAX,
	  .preset = "[]", .reloadable = true,
	  .doc = "Networks of HTTP proxies that terminate TLS, and forward plain HTTP to "
		 "console.listen and jmap.listen. Their X-Forwarded-For and X-Forwarded-Proto are "
		 "trusted. They get no other rights, and the limits on connections per address "
		 "apply to them." },
	{ "proxy.drain-time", OPTION_DURATION, AT(proxy.drain_ms), .max = 600 * 1000, .preset = "0",
	  .doc = "Time between the moment when a node that is being stopped answers 503 at "
		 "/serving and the moment when it closes its ports: long enough for the load "
		 "balancer to notice." },
};

const struct option_table access_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
